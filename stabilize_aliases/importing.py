"""Import a module by another name. Both names give the same module, so they share classes and state."""

from __future__ import annotations

import sys
import warnings
from dataclasses import dataclass
from importlib import import_module
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from types import ModuleType

from stabilize_aliases.generic_names import belongs_to_user, find_users_submodule, share_folder
from stabilize_aliases.modules import OLD_MODULES, OLD_PACKAGES
from stabilize_aliases.old_names import OldNameWarning, keep_old_names, level_of_caller
from stabilize_aliases.packages import own_name


def alias_spec(name: str) -> ModuleSpec | None:
    """Return the import spec of a module's alias, or None if the name is not an alias."""
    if name in OLD_PACKAGES:
        return ModuleSpec(name, None, is_package=True)  # an empty package
    current = OLD_MODULES.get(name) or own_name(name)
    if current == name or belongs_to_user(name) or not _exists(current):
        return None
    return ModuleSpec(name, _AliasLoader(current))  # type: ignore[arg-type]


def _exists(name: str) -> bool:
    try:
        return find_spec(name) is not None
    except ModuleNotFoundError:  # its package does not exist either
        return False


@dataclass(frozen=True, slots=True)
class _AliasLoader:
    """Replace the alias in `sys.modules`. An import returns what it finds there after the loader has run."""

    current: str

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        alias = module.__name__
        if users_folder := find_users_submodule(alias):
            sys.modules[alias] = share_folder(users_folder)
            return
        sys.modules[alias] = import_module(self.current)
        if alias in OLD_MODULES:
            keep_old_names(self.current)
            warnings.warn(f"{alias} is now called {self.current}", OldNameWarning, stacklevel=level_of_caller())
            return
        # The first import of a submodule binds it in its package. Importing `gyro.lens.calibrate` would thus replace
        # the function `calibrate`, unless the submodules that the package has loaded count as imported already.
        for name, submodule in sys.modules.copy().items():
            if name.startswith(f"{self.current}."):
                sys.modules[alias + name.removeprefix(self.current)] = submodule
