"""Find the public Python names of a version: those that its manual shows.

`docs/reference/compatibility.md` states the rule.
"""

import importlib
import inspect
import pkgutil
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

from tests.source_tree import PACKAGES, module_name, source_files

ROOT = Path(__file__).parents[2]
DOTTED = r"stabilize(?:\.\w+)*"
# Examples in the documentation use these members without naming their classes.
IN_EXAMPLES = {
    "stabilize.training.task": "Entry Entry.held_out Task Task.val_metric_name",
    "stabilize.video.frame": "Frame Frame.planes",
}

type Found = Iterator[tuple[str, str]]
"""A module, and a name in it: `function`, `Class` or `Class.member`."""


def public_names() -> dict[str, set[str]]:
    """Return the public names of each module."""
    found = {module: set(names.split()) for module, names in IN_EXAMPLES.items()}
    for module, name in (*_of_module("stabilize"), *_of_module("stabilize.gyro"), *_in_reference(), *_in_pages()):
        found.setdefault(module, set()).add(name)
    return dict(sorted(found.items()))


def module_paths() -> set[str]:
    """Return the import path of every module, public or not."""
    return set(map(module_name, source_files(*PACKAGES)))


def reference_entries() -> dict[str, dict[str, Any]]:
    """Return the import path and the options of each mkdocstrings directive in the API reference."""
    text = "\n".join(map(_text, sorted((ROOT / "docs" / "api").glob("*.md"))))
    directives = re.findall(r"^::: (\S+)\n((?:    .*\n)*)", text, re.MULTILINE)
    return {path: yaml.safe_load(block)["options"] if block else {} for path, block in directives}


def members(kind: Any) -> set[str]:
    """Return the public fields, properties and methods of a class, except those that it has from other libraries."""
    own = [base for base in getattr(kind, "__mro__", ()) if base.__module__.partition(".")[0] == "stabilize"]
    return {name for base in own for name in (*vars(base), *inspect.get_annotations(base)) if name[0] != "_"}


def _in_reference() -> Found:
    modules = module_paths()
    for path, options in reference_entries().items():
        yield from _of_module(path) if path in modules else _of_object(path, options)


def _in_pages() -> Found:
    manual = (page for page in sorted((ROOT / "docs").rglob("*.md")) if page.parent.name != "api")
    pages = [ROOT / "README.md", *manual, *(ROOT / "docs").glob("*.ipynb")]
    text = "\n".join(map(_text, pages))
    imports = re.findall(rf"from ({DOTTED}) import ([\w, ]+)", text)
    paths = {f"{module}.{name.strip()}" for module, names in imports for name in names.split(",")}
    modules = module_paths()
    for path in (paths | set(re.findall(rf"(?<![\w./]){DOTTED}", text))) - modules:
        module, _, name = path.rpartition(".")
        # Files (`stabilize.md`) look like Python names; `hasattr` tells them apart.
        if module in modules and hasattr(importlib.import_module(module), name):
            yield from _of_object(path, {}) if path in paths else [(module, name)]


def _of_module(path: str) -> Found:
    module = importlib.import_module(path)
    own = (name for name, value in vars(module).items() if name[0] != "_" and getattr(value, "__module__", "") == path)
    for name in getattr(module, "__all__", None) or list(own):
        yield path, name
        yield from ((path, f"{name}.{member}") for member in members(getattr(module, name)))


def _of_object(path: str, options: dict[str, Any]) -> Found:
    """Yield a name with the members that the `members` and the excluding `filters` of mkdocstrings leave."""
    module, _, name = path.rpartition(".")
    shown = members(pkgutil.resolve_name(f"{module}:{name}"))
    if "members" in options:
        shown &= set(options["members"])
    for pattern in options.get("filters", ()):
        if pattern.startswith("!"):
            shown = {member for member in shown if not re.search(pattern[1:], member)}
    yield module, name
    yield from ((module, f"{name}.{member}") for member in shown)


def _text(file: Path) -> str:
    return file.read_text(encoding="utf-8")
