"""Read what is recorded of the released versions."""

from __future__ import annotations

import importlib
import json
import tomllib
from pathlib import Path
from typing import Any

import pytest

SAVED = Path(__file__).parent
VERSIONS = sorted(file.parent.name for file in SAVED.glob("*/record.json"))
GONE = {"track_frames", "track_video"}  # of gyro.estimate, without documentation: `gyro` decodes no video any more
REMOVED: dict[str, str] = tomllib.loads((SAVED / "removed.toml").read_text())
Names = dict[str, set[str]]


def recorded(version: str, kind: str) -> Names:
    """Return one kind of names of a version; none if it did not record that kind."""
    text = (SAVED / version / "record.json").read_text()
    return {where: set(names.split()) for where, names in json.loads(text).get(kind, {}).items()}


def released_definitions() -> Names:
    """Return the functions and classes that each module has had up to 0.5.0, including internal ones."""
    definitions: Names = {}
    for file in (SAVED / "0b6750e" / "modules.json", *SAVED.glob("*/definitions.json")):
        for module, names in json.loads(file.read_text()).items():
            definitions.setdefault(module, set()).update(names.split())
    return definitions


def lost_before_0_3() -> set[str]:
    """Return the dotted paths of the internal modules and names that were dropped before any test covered them."""
    lines = (SAVED / "lost_before_0_3.txt").read_text().splitlines()
    paths = set()
    for module, *names in (line.split() for line in lines if not line.startswith("#")):
        paths.update([f"{module}.{name}" for name in names] or [module])
    return paths


def saved(pattern: str) -> list[Any]:
    """The files of all versions."""
    files = sorted(SAVED.glob(pattern))
    assert files, pattern
    return [pytest.param(file, id=f"{file.parent.name}/{file.name}") for file in files]


def is_within(path: str, outer: str) -> bool:
    """Whether a dotted path is `outer` or something in it."""
    return f"{path}.".startswith(f"{outer}.")


def is_removed(path: str) -> bool:
    """Whether `removed.toml` lists a dotted path or something that contains it."""
    return any(is_within(path, removed) for removed in REMOVED)


def resolve(path: str) -> Any:
    """Return the module or attribute with a dotted path. Raises AttributeError; skips the test if it needs PyTorch."""
    first, *rest = path.split(".")
    value, module = importlib.import_module(first), first
    for count, part in enumerate(rest):
        try:
            value, module = importlib.import_module(f"{module}.{part}"), f"{module}.{part}"
        except ModuleNotFoundError as error:
            if error.name != f"{module}.{part}":
                pytest.importorskip("torch")
                raise
            for name in rest[count:]:
                value = getattr(value, name)
            break
    return value


def exists(path: str) -> bool:
    """Whether a dotted path leads to a module or attribute, if need be through an alias."""
    try:
        resolve(path)
    except AttributeError:
        return False
    return True
