"""Import a module by another name. Both names give the same module, so they share classes and state."""

from __future__ import annotations

import sys
import warnings
from dataclasses import dataclass
from functools import partial
from importlib import import_module
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from types import ModuleType
from typing import Any

from stabilize._compat.modules import OLD_MODULES, OLD_PACKAGES
from stabilize._compat.old_names import OldNameWarning
from stabilize._compat.packages import own_name, substitute_module
from stabilize._compat.retiring import held_retired_class, retired_class
from stabilize.runtime.callers import level_of_caller


def alias_spec(name: str) -> ModuleSpec | None:
    """Return the import spec of a module's alias, or None if the name is not an alias."""
    if name in OLD_PACKAGES:
        return ModuleSpec(name, None, is_package=True)  # an empty package
    current = OLD_MODULES.get(name) or own_name(name)
    if current == name:
        loader: Any = _RetiredModuleLoader()
        return ModuleSpec(name, loader, is_package=True) if held_retired_class(name) else None
    try:
        spec = find_spec(current)
    except ModuleNotFoundError:  # its package does not exist either
        return None
    return spec and ModuleSpec(name, _AliasLoader(current), origin=spec.origin)  # type: ignore[arg-type]


class _RetiredModuleLoader:
    """Load a deleted module as one that has only its retired parameter classes."""

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        vars(module)["__getattr__"] = partial(retired_class, module.__name__)


@dataclass(frozen=True, slots=True)
class _AliasLoader:
    """Load a module by its current name, and put it in the place of its alias."""

    current: str

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def get_code(self, name: str) -> object:
        """Return the module's code, for `python -m`."""
        return find_spec(self.current).loader.get_code(self.current)  # type: ignore[union-attr]

    def exec_module(self, module: ModuleType) -> None:
        alias = module.__name__
        substitute_module(alias, import_module(self.current))
        if alias in OLD_MODULES:
            warnings.warn(f"{alias} is now called {self.current}", OldNameWarning, stacklevel=level_of_caller())
            return
        # The first import of a submodule binds it in its package. Importing `gyro.lens.calibrate` would thus replace
        # the function `calibrate`, unless the submodules that the package has loaded count as imported already.
        for name, submodule in sys.modules.copy().items():
            if name.startswith(f"{self.current}."):
                sys.modules[alias + name.removeprefix(self.current)] = submodule
