"""Other names for this project's modules, classes and functions: the public spellings, and those of earlier releases.

Importing this package installs the finder that serves them. It runs before the command has taken the current folder off
the search path and before it handles signals, so it imports only what Python has loaded already.
"""

from __future__ import annotations

import os
import sys

from stabilize_aliases.packages import FOLDERS_IN_CLONE, PACKAGE_ALIASES, ROOT

TYPE_CHECKING = False
if TYPE_CHECKING:
    from importlib.machinery import ModuleSpec

_PREFIXES = ("stabilize.", *(f"{alias}." for alias in PACKAGE_ALIASES))


class _AliasFinder:
    """An entry of `sys.meta_path`. It must come first, or Python would load a second copy of an aliased module."""

    @staticmethod
    def find_spec(name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        if name in FOLDERS_IN_CLONE:  # a clone on the search path uses its own code, installed or not
            from importlib.machinery import PathFinder

            return PathFinder.find_spec(name, [os.path.join(ROOT, FOLDERS_IN_CLONE[name])])
        if not name.startswith(_PREFIXES) or name in PACKAGE_ALIASES:
            return None
        if name.startswith("stabilize.") and name.endswith(".__main__"):  # `python -m` needs the file itself
            return None
        from stabilize_aliases.importing import alias_spec

        return alias_spec(name)


sys.meta_path.insert(0, _AliasFinder())
