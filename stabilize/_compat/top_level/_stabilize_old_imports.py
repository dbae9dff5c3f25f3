"""The released top-level names, such as `gyro` and `metrics`, which give way to a user's modules of the same name.

Python prefers an installed module to a folder without `__init__.py`, and to anything later on the search path. So each
of these names first looks for what the import would have found if this project were not installed.
A program that imports only its own modules must not load `stabilize`, so this file is installed as a top-level module.
"""

from __future__ import annotations

import os
import sys
import threading
from collections.abc import Iterator
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import find_spec, module_from_spec
from itertools import islice
from types import ModuleType

SEARCHED_FOLDERS_MAX = 100
LIBRARY_PACKAGES = ("gyro", "metrics", "charts", "files", "notes", "runtime", "terminal", "text", "_compat.system")
"""The packages within `stabilize` that the released top-level names need."""
_imported_names: set[str] = set()  # the released top-level names that this process has imported
_loading_project = threading.RLock()


class _SharedPackage(ModuleType):
    """A user's folder without `__init__.py`. It may hold only logs or scores, so the names that it lacks are ours."""

    def __getattr__(self, name: str) -> object:
        is_special = name.startswith("__") and name != "__all__"
        if is_special or find_users_submodule(f"{self.__name__}.{name}") or not _alias_spec(self.__name__):
            raise AttributeError(f"module {self.__name__!r} has no attribute {name!r}")
        return getattr(import_module(_own_name(self.__name__)), name)

    def __setattr__(self, name: str, value: object) -> None:
        # An import binds a submodule in its package, where one of ours could hide our function of the same name.
        if not (_is_our_module(value) and sys.modules.get(f"{self.__name__}.{name}") is value):
            super().__setattr__(name, value)


class _SubmoduleImporter:
    """Find `gyro.log` and the like. As a loader, share a user's subfolder in the same way as its parent."""

    @classmethod
    def find_spec(cls, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        package, _, submodule = name.partition(".")
        if package not in _imported_names or not submodule or belongs_to_user(name):
            return None
        if users_folder := find_users_submodule(name):
            return ModuleSpec(name, cls, loader_state=users_folder)  # type: ignore[arg-type]
        return _alias_spec(name)

    @staticmethod
    def create_module(spec: ModuleSpec) -> None:
        return None

    @staticmethod
    def exec_module(module: ModuleType) -> None:
        assert module.__spec__ is not None
        _substitute_module(module.__name__, share_folder(module.__spec__.loader_state))


def stand_in(running_as: str, name: str) -> None:
    """Act as the top-level module `name`, whose `__name__` tells whether it is imported or run as a program."""
    if running_as == "__main__":
        run_as_program(name)
    else:
        replace_module(running_as)


def replace_module(name: str) -> None:
    """Replace the top-level module `name`, while it is being imported, by the user's module or else by our package."""
    _imported_names.add(name)
    if _SubmoduleImporter not in sys.meta_path:
        sys.meta_path.insert(0, _SubmoduleImporter)
    spec = _find_users_module(name)
    if spec is None:
        _substitute_module(name, import_module(_own_name(name)))
    elif spec.loader is None:
        _substitute_module(name, share_folder(spec))
    else:
        _substitute_module(name, module_from_spec(spec))
        spec.loader.exec_module(sys.modules[name])


def run_as_program(name: str) -> None:
    """Carry out `python -m NAME`: run the `__main__.py` of the user's package if there is one, or else ours."""
    from runpy import run_module

    spec = _find_users_module(name)
    folders = (spec.submodule_search_locations if spec else None) or ()
    is_users = any(os.path.isfile(os.path.join(folder, "__main__.py")) for folder in folders)
    run_module(f"{name if is_users else _own_name(name)}.__main__", run_name="__main__", alter_sys=is_users)


def share_folder(spec: ModuleSpec) -> ModuleType:
    """Return the package for a user's folder without `__init__.py`, which also offers our names."""
    package = module_from_spec(spec)
    package.__class__ = _SharedPackage
    return package


def belongs_to_user(name: str) -> bool:
    """Return whether a submodule, whose package is already imported, must be left to the user's code."""
    package = sys.modules.get(name.rpartition(".")[0])
    if not isinstance(package, _SharedPackage):
        return not _is_our_module(package)
    spec = find_users_submodule(name)
    return spec is not None and spec.loader is not None


def find_users_submodule(name: str) -> ModuleSpec | None:
    """Return the spec of a user's file, or folder of Python files, within a shared folder."""
    package = sys.modules.get(name.rpartition(".")[0])
    spec = PathFinder.find_spec(name, package.__path__) if isinstance(package, _SharedPackage) else None
    if spec is None or spec.loader is not None:
        return spec
    return spec if any(map(_holds_modules, spec.submodule_search_locations or ())) else None


def _load_project() -> None:
    """Import our package `stabilize`, even if the user has a script or module called `stabilize.py`.

    A module that the user has already imported keeps that name. Python needs only the direct parent to import a
    submodule, so our code works without the name once `LIBRARY_PACKAGES` are loaded.
    """
    with _loading_project:
        if "stabilize._compat" in sys.modules:
            return
        our_folders = [entry for entry in sys.path if isinstance(entry, str) and _holds_project(entry)]
        spec = next(filter(_is_ours, _find_specs("stabilize", our_folders)), None)
        users_module = sys.modules.get("stabilize")
        visible_spec = users_module.__spec__ if users_module else find_spec("stabilize")
        if spec and spec.loader and spec.origin != getattr(visible_spec, "origin", None):
            sys.modules["stabilize"] = module_from_spec(spec)
            spec.loader.exec_module(sys.modules["stabilize"])
            if users_module:
                for package in LIBRARY_PACKAGES:
                    import_module(f"stabilize.{package}")
                sys.modules["stabilize"] = users_module


def _own_name(name: str) -> str:
    _load_project()
    from stabilize._compat.packages import own_name

    return own_name(name)


def _alias_spec(name: str) -> ModuleSpec | None:
    _load_project()
    from stabilize._compat.importing import alias_spec

    return alias_spec(name)


def _is_our_module(value: object) -> bool:
    return isinstance(value, ModuleType) and value.__name__.startswith("stabilize.")


def _substitute_module(name: str, module: ModuleType) -> None:
    """Do the same as `packages.substitute_module`, without loading `stabilize`."""
    vars(sys.modules[name])["__getattr__"] = lambda attribute: getattr(module, attribute)
    sys.modules[name] = module


def _find_specs(name: str, folders: list[str]) -> Iterator[ModuleSpec]:
    """Yield a top-level module as each finder sees it, with `folders` as the search path."""
    for finder in sys.meta_path.copy():  # editable installs have finders of their own
        if hasattr(finder, "find_spec") and (spec := finder.find_spec(name, folders if finder is PathFinder else None)):
            yield spec


def _find_users_module(name: str) -> ModuleSpec | None:
    """Return the spec of a top-level module that is not part of any copy of this project."""
    search_path = [entry for entry in sys.path if isinstance(entry, str)]
    for spec in _find_specs(name, list(filter(_may_be_users, search_path))):
        if not _is_ours(spec):
            return spec
    # Another distribution may have installed a folder of this name beside our module.
    beside_ours = [os.path.join(entry, name) for entry in search_path if _holds_project(entry)]
    folders = [folder for folder in beside_ours if not _is_our_source(folder) and _holds_modules(folder)]
    if not folders:
        return None
    spec = ModuleSpec(name, None)
    spec.submodule_search_locations = folders
    return spec


def _is_our_source(folder: str) -> bool:
    """Return whether a folder is `gyro/` or `metrics/` of a clone, or a package of an earlier release."""
    entries = ("__init__.py", "stabilize_gyro", "stabilize_metrics")
    return any(os.path.exists(os.path.join(folder, entry)) for entry in entries)


def _may_be_users(folder: str) -> bool:
    # Some libraries add their own subfolders to the search path; one of ONNX Runtime's holds a `metrics.py`.
    parents = os.path.normpath(folder).split(os.sep)[:-1]
    is_inside_library = "site-packages" in parents or "dist-packages" in parents
    return not is_inside_library and not _holds_project(folder)


def _is_ours(spec: ModuleSpec) -> bool:
    locations = spec.submodule_search_locations or [spec.origin or ""]
    return any(_holds_project(os.path.dirname(location)) for location in locations if location)


def _holds_project(folder: str) -> bool:
    """Return whether a folder holds some version of this project, or the top-level modules of an editable install."""
    markers = ("stabilize/cli/__init__.py", os.path.basename(__file__))
    return any(os.path.isfile(os.path.join(folder, marker)) for marker in markers)


def _holds_modules(folder: str) -> bool:
    """Return whether there are Python files in or below a folder. A large dataset is not searched to its end."""
    subfolders = islice(os.walk(folder), SEARCHED_FOLDERS_MAX)
    return any(file.endswith(".py") for _, _, files in subfolders for file in files)
