"""Where this project's packages are, and under which names they can be imported."""

import os
import sys
from types import ModuleType

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
"""The folder that holds the packages: `site-packages`, or a clone of the repository."""

FOLDERS_IN_CLONE = {"stabilize_gyro": "gyro", "stabilize_metrics": "metrics"}
"""The packages that a clone keeps in a folder below its root."""

PACKAGES = ("stabilize", "stabilize_gyro", "stabilize_metrics", "stabilize_system", "stabilize_aliases")

PACKAGE_ALIASES = {
    "stabilize.gyro": "stabilize_gyro",
    "stabilize.metrics": "stabilize_metrics",
    "gyro": "stabilize_gyro",
    "metrics": "stabilize_metrics",
    "localfiles": "stabilize_system",
}
"""A name under which a whole package can be imported, with all its modules -> the package's own name."""


def own_name(path: str) -> str:
    """Return a dotted path with its package's own name in place of an alias: `gyro.log` -> `stabilize_gyro.log`."""
    for alias, package in PACKAGE_ALIASES.items():
        if path == alias or path.startswith(f"{alias}."):
            return package + path.removeprefix(alias)
    return path


def substitute_module(name: str, module: ModuleType) -> None:
    """Make the running import of `name` yield another module. An import returns what it then finds in `sys.modules`."""
    # A thread that is waiting for the same import keeps the placeholder, so that must forward to the module.
    placeholder = sys.modules[name]
    vars(placeholder)["__getattr__"] = lambda attribute: getattr(module, attribute)
    sys.modules[name] = module


def leave_current_folder() -> None:
    """Remove the current folder from the module search path, where `python -m` puts it first.

    A `numpy.py` in a folder of videos would be imported in place of the real package. The folder stays if it is the
    clone that this project was imported from.
    """
    if not sys.flags.safe_path and os.path.realpath(sys.path[0]) != os.path.realpath(ROOT):
        del sys.path[0]
