"""The released top-level names `gyro`, `metrics` and `localfiles`, which give way to a user's modules of the same name.

Python prefers an installed module to a folder without `__init__.py`, and to anything later on the search path. So each
of these names first looks for what the import would have found if this project were not installed.
"""

from __future__ import annotations

import os
import sys
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import module_from_spec
from itertools import islice
from types import ModuleType

from stabilize_aliases.packages import PACKAGES, own_name, substitute_module

SEARCHED_FOLDERS_MAX = 100


class _SharedPackage(ModuleType):
    """A user's folder without `__init__.py`. It may hold only logs or scores, so the names that it lacks are ours."""

    def __getattr__(self, name: str) -> object:
        is_special = name.startswith("__") and name != "__all__"
        if is_special or find_users_submodule(f"{self.__name__}.{name}"):
            raise AttributeError(f"module {self.__name__!r} has no attribute {name!r}")
        return getattr(import_module(own_name(self.__name__)), name)

    def __setattr__(self, name: str, value: object) -> None:
        # An import binds a submodule in its package, where one of ours could hide our function of the same name.
        if not (isinstance(value, ModuleType) and value.__name__ == own_name(f"{self.__name__}.{name}")):
            super().__setattr__(name, value)


def replace_module(name: str) -> None:
    """Replace the top-level module `name`, while it is being imported, by the user's module or else by our package."""
    spec = _find_users_module(name)
    if spec is None:
        substitute_module(name, import_module(own_name(name)))
    elif spec.loader is None:
        substitute_module(name, share_folder(spec))
    else:
        substitute_module(name, module_from_spec(spec))
        spec.loader.exec_module(sys.modules[name])


def run_as_program(name: str) -> None:
    """Carry out `python -m NAME`: run the `__main__.py` of the user's package if there is one, or else ours."""
    from runpy import run_module

    spec = _find_users_module(name)
    folders = (spec.submodule_search_locations if spec else None) or ()
    is_users = any(os.path.isfile(os.path.join(folder, "__main__.py")) for folder in folders)
    run_module(f"{name if is_users else own_name(name)}.__main__", run_name="__main__", alter_sys=is_users)


def share_folder(spec: ModuleSpec) -> ModuleType:
    """Return the package for a user's folder without `__init__.py`, which also offers our names."""
    package = module_from_spec(spec)
    package.__class__ = _SharedPackage
    return package


def belongs_to_user(name: str) -> bool:
    """Return whether a submodule, whose package is already imported, must be left to the user's code."""
    package = sys.modules.get(name.rpartition(".")[0])
    if not isinstance(package, _SharedPackage):
        return getattr(package, "__name__", "").partition(".")[0] not in PACKAGES
    spec = find_users_submodule(name)
    return spec is not None and spec.loader is not None


def find_users_submodule(name: str) -> ModuleSpec | None:
    """Return the spec of a user's file, or folder of Python files, within a shared folder."""
    package = sys.modules.get(name.rpartition(".")[0])
    spec = PathFinder.find_spec(name, package.__path__) if isinstance(package, _SharedPackage) else None
    if spec is None or spec.loader is not None:
        return spec
    return spec if any(map(_holds_modules, spec.submodule_search_locations or ())) else None


def _find_users_module(name: str) -> ModuleSpec | None:
    """Return the spec of a top-level module that is not part of any copy of this project."""
    search_path = [entry for entry in sys.path if isinstance(entry, str)]
    other_folders = list(filter(_may_be_users, search_path))
    for finder in sys.meta_path:  # editable installs have finders of their own
        if not hasattr(finder, "find_spec"):
            continue
        spec = finder.find_spec(name, other_folders if finder is PathFinder else None)
        if spec is not None and not _is_ours(spec):
            return spec
    # Another distribution may have installed a folder of this name beside our module.
    beside_ours = [os.path.join(entry, name) for entry in search_path if _holds_project(entry)]
    folders = [folder for folder in beside_ours if not _is_our_source(folder, name) and _holds_modules(folder)]
    if not folders:
        return None
    spec = ModuleSpec(name, None)
    spec.submodule_search_locations = folders
    return spec


def _is_our_source(folder: str, name: str) -> bool:
    """Return whether a folder is `gyro/` or `metrics/` of a clone, or a package of an earlier release."""
    return any(os.path.exists(os.path.join(folder, entry)) for entry in (own_name(name), "__init__.py"))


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
    if os.path.isfile(os.path.join(folder, "stabilize", "cli", "__init__.py")):
        return True
    try:
        with open(os.path.join(folder, "localfiles.py"), "rb") as file:
            return __name__.encode() in file.read(1024)
    except OSError:
        return False


def _holds_modules(folder: str) -> bool:
    """Return whether there are Python files in or below a folder. A large dataset is not searched to its end."""
    subfolders = islice(os.walk(folder), SEARCHED_FOLDERS_MAX)
    return any(file.endswith(".py") for _, _, files in subfolders for file in files)
