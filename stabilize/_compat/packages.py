"""The top-level packages of released versions, and where their modules are today. These names give no warning."""

import sys
from types import ModuleType

PACKAGE_ALIASES = {
    "gyro": "stabilize.gyro",
    "localfiles": "stabilize._compat.system",
    "metrics": "stabilize.metrics",
    "stabilize_aliases": "stabilize._compat",
    "stabilize_gyro": "stabilize.gyro",
    "stabilize_metrics": "stabilize.metrics",
    "stabilize_system": "stabilize._compat.system",
}
"""Released top-level name -> current package. Each name has a file in `top_level/`."""

SYSTEM_MODULES = {
    "charts": "stabilize.charts.panels",
    "charts_context": "stabilize.charts.context",
    "charts_svg": "stabilize.charts.svg",
    "child": "stabilize.runtime.child",
    "collisions": "stabilize.files.collisions",
    "datasets": "stabilize.files.datasets",
    "encoding": "stabilize.files.encoding",
    "errors": "stabilize.files.errors",
    "frame_arrays": "stabilize.files.frame_arrays",
    "installing": "stabilize.terminal.installing",
    "leftovers": "stabilize.files.leftovers",
    "lists": "stabilize.files.lists",
    "locks": "stabilize.files.locks",
    "log_records": "stabilize.runtime.log_records",
    "memory": "stabilize.runtime.memory",
    "messages": "stabilize.text.messages",
    "processes": "stabilize.runtime.processes",
    "reading": "stabilize.files.reading",
    "recording": "stabilize.files.recording",
    "rectangles": "stabilize.text.rectangles",
    "resources": "stabilize.runtime.resources",
    "shell": "stabilize.terminal.shell",
    "streams": "stabilize.terminal.streams",
    "terminal": "stabilize.terminal.printing",
    "text": "stabilize.text.escaping",
    "verbose_commands": "stabilize.terminal.verbose_commands",
    "videos": "stabilize.files.videos",
    "writing": "stabilize.files.writing",
}
"""Module of `localfiles` and `stabilize_system` -> current import path."""


def own_name(path: str) -> str:
    """Return a dotted path without a released top-level name: `gyro.log` -> `stabilize.gyro.log`."""
    first, *rest = path.split(".")
    package = PACKAGE_ALIASES.get(first, first)
    if package == "stabilize._compat.system" and rest and rest[0] in SYSTEM_MODULES:
        package = SYSTEM_MODULES[rest.pop(0)]
    return ".".join([package, *rest])


def substitute_module(name: str, module: ModuleType) -> None:
    """Make the running import of `name` yield another module. An import returns what it then finds in `sys.modules`."""
    # A thread that is waiting for the same import keeps the placeholder, so that must forward to the module.
    placeholder = sys.modules[name]
    vars(placeholder)["__getattr__"] = lambda attribute: getattr(module, attribute)
    sys.modules[name] = module
