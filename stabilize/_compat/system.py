"""The released package `stabilize_system`, earlier `localfiles`, whose modules are now in several packages."""

from importlib import import_module

from stabilize import files
from stabilize._compat.old_names import old_attribute
from stabilize._compat.packages import SYSTEM_MODULES
from stabilize.files import *  # noqa: F403

__all__ = files.__all__
__path__: list[str] = []  # only a package can have submodules


def __getattr__(name: str) -> object:
    return import_module(SYSTEM_MODULES[name]) if name in SYSTEM_MODULES else old_attribute(__name__, name)
