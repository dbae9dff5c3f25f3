"""Everything that keeps the Python names of released versions working, so that other modules need not mention them.

Importing this package installs the finder of all modules below `stabilize`. The tables of old names are loaded only
after a module, attribute or keyword was not found. This file runs before the command has taken the current folder off
the search path and before it handles signals, so it imports next to nothing.
"""

from __future__ import annotations

import os
import sys
from importlib.machinery import ModuleSpec, PathFinder

from stabilize._compat.adapted import FORMER_CLASSES, WITH_ADDED_PARAMETERS, WITH_OLD_NAMES
from stabilize.runtime.import_path import ROOT, ROOT_PACKAGES

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Sequence
    from importlib.abc import Loader
    from types import ModuleType


class _Finder:
    """An entry of `sys.meta_path`. It must come first, or Python would load a second copy of an aliased module."""

    @staticmethod
    def find_spec(name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        if not name.startswith("stabilize.") or path is None:
            return None
        package = name.rpartition(".")[0]
        is_in_aliased_package = getattr(sys.modules.get(package), "__name__", package) != package
        folders = [*path, ROOT] if name in ROOT_PACKAGES else path  # a clone uses its own code, installed or not
        spec = None if is_in_aliased_package else PathFinder.find_spec(name, folders)
        if spec is None or spec.loader is None:
            from stabilize._compat.importing import alias_spec

            return alias_spec(name)
        spec.loader = _AdaptingLoader(spec, spec.loader)  # type: ignore[assignment]
        return spec


class _TopLevelFinder:
    """The last entry of `sys.meta_path`. It finds the released top-level modules in a clone that is not installed."""

    @staticmethod
    def find_spec(name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        if path is not None or name.startswith("__"):
            return None
        return PathFinder.find_spec(name, [os.path.join(__path__[0], "top_level")])


class _AdaptingLoader:
    """Run a module with its ordinary loader, and then make it accept its released names and pickles."""

    def __init__(self, spec: ModuleSpec, loader: Loader) -> None:
        self._spec, self._loader = spec, loader

    def __getattr__(self, name: str) -> object:
        return getattr(self._loader, name)

    def exec_module(self, module: ModuleType) -> None:
        module.__loader__ = self._spec.loader = self._loader
        self._loader.exec_module(module)
        keep_old_names(module.__name__)
        if vars(module).keys() & {"dataclass", "dataclasses"}:
            from stabilize._compat.pickling import accept_older_pickles_in

            accept_older_pickles_in(module)
        if module.__name__ in FORMER_CLASSES:
            from stabilize._compat.pickling import redirect_pickles

            redirect_pickles(module, *FORMER_CLASSES[module.__name__])
        if module.__name__ in WITH_OLD_NAMES or module.__name__ in WITH_ADDED_PARAMETERS:
            from stabilize._compat.adapting import adapt_definitions

            adapt_definitions(module)


def keep_old_names(module: str) -> None:
    """Give a module an `__getattr__` for its old names. Type checkers do not see it, and know only today's."""
    namespace = vars(sys.modules[module])

    def get(name: str) -> object:
        # `from PACKAGE import MODULE` asks for the attribute before it imports the module.
        if name.startswith("_") or PathFinder.find_spec(f"{module}.{name}", namespace.get("__path__", [])):
            raise AttributeError(f"module {module!r} has no attribute {name!r}")
        from stabilize._compat.old_names import old_attribute

        try:
            return old_attribute(module, name)
        except AttributeError:
            if not name.endswith("Parameters"):
                raise
        from stabilize._compat.retiring import retired_class

        return retired_class(module, name)

    namespace.setdefault("__getattr__", get)


sys.meta_path.insert(0, _Finder())
sys.meta_path.append(_TopLevelFinder())
