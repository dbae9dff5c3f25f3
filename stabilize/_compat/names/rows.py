"""The rows of the tables of released names."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Today:
    """The replacement of a released name."""

    name: str
    """The current name in the same place, or `module:name` for one in another module."""
    remark: str = ""
    """What has changed, for the warning, where that is more than the name."""


Table = Mapping[str, Mapping[str, Today]]
"""A module, class or function (by its current path) -> released name in it -> its replacement."""


def renamed(**names: str) -> dict[str, Today]:
    """Return the rows for names that changed in place, given as `old="new"`."""
    return {old: Today(new) for old, new in names.items()}


def moved(module: str, names: str) -> dict[str, Today]:
    """Return the rows for space-separated names that are now in `module`."""
    return {name: Today(f"{module}:{name}") for name in names.split()}
