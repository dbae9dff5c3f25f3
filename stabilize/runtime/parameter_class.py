"""Frozen dataclasses for groups of thresholds, which are quick to define.

`dataclass` compiles a constructor, a comparison, a hash and a representation for each class. For the dozens of
parameter classes, that would noticeably delay the start of every run, so they share one implementation of each.
"""

from __future__ import annotations

from dataclasses import MISSING, dataclass, field, fields
from typing import Any, TypeVar, dataclass_transform

T = TypeVar("T")


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def parameter_class(kind: type[T]) -> type[T]:
    """Decorate a class whose fields all have defaults, like `dataclass(frozen=True)`."""
    for name, method in (("__init__", _init), ("__eq__", _eq), ("__hash__", _hash), ("__repr__", _repr)):
        setattr(kind, name, method)
    return dataclass(frozen=True, init=False, eq=False, repr=False)(kind)


def _init(self: Any, *values: object, **named: object) -> None:
    positional = list(values)
    for entry in fields(self):
        if positional:
            value = positional.pop(0)
        elif entry.name in named:
            value = named.pop(entry.name)
        else:
            value = entry.default if entry.default_factory is MISSING else entry.default_factory()
        object.__setattr__(self, entry.name, value)
    if unused := [*positional, *named]:
        raise TypeError(f"{type(self).__name__}() got an unexpected argument {unused[0]!r}")


def _eq(self: Any, other: Any) -> bool:
    return type(self) is type(other) and vars(self) == vars(other)


def _hash(self: Any) -> int:
    return hash(tuple(vars(self).values()))


def _repr(self: Any) -> str:
    """Show only the fields that differ from their defaults, which keeps signatures readable in `help`."""
    defaults = vars(type(self)())
    arguments = ", ".join(f"{name}={value!r}" for name, value in vars(self).items() if value != defaults[name])
    return f"{type(self).__name__}({arguments})"
