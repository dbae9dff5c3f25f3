"""Load pickles that were written before a dataclass gained its last fields."""

from __future__ import annotations

from dataclasses import fields
from itertools import zip_longest
from typing import Any, TypeVar

T = TypeVar("T")


def accepts_older_pickles(kind: type[T]) -> type[T]:
    """Decorate a frozen dataclass with slots: the trailing fields that a pickle lacks become None.

    Apply it above `dataclass`, which in early releases of Python 3.11 replaces a class's own `__setstate__`.
    """

    def restore(instance: Any, state: list[object]) -> None:
        for field, value in zip_longest(fields(instance), state):
            object.__setattr__(instance, field.name, value)

    kind.__setstate__ = restore  # type: ignore[attr-defined]
    return kind
