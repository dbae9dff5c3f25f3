"""Frozen dataclasses for groups of thresholds, which are quick to define.

`dataclass` compiles a constructor, a comparison, a hash and a representation for each class. For the dozens of
parameter classes, that would noticeably delay the start of every run, so they share one implementation of each.
They also accept the renamed and retired fields of released versions.
"""

from __future__ import annotations

from dataclasses import MISSING, dataclass, field, fields
from typing import Any, TypeVar, dataclass_transform

T = TypeVar("T")


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def parameter_class(kind: type[T]) -> type[T]:
    """Decorate a class whose fields all have defaults, like `dataclass(frozen=True)`."""
    methods = {"__init__": _init, "__eq__": _eq, "__hash__": _hash, "__repr__": _repr}
    for name, method in (methods | {"__getattr__": _getattr, "__setstate__": _setstate}).items():
        setattr(kind, name, method)
    return dataclass(frozen=True, init=False, eq=False, repr=False)(kind)


def _init(self: Any, *values: object, **named: object) -> None:
    if values or not named.keys() <= self.__dataclass_fields__.keys():
        from stabilize._compat.retiring import current_arguments

        named = current_arguments(type(self), values, named)
    for entry in fields(self):
        if entry.name in named:
            value = named[entry.name]
        else:
            value = entry.default if entry.default_factory is MISSING else entry.default_factory()
        object.__setattr__(self, entry.name, value)


def _getattr(self: Any, name: str) -> object:
    if name.startswith("_"):
        raise AttributeError(name)
    from stabilize._compat.retiring import old_field

    return old_field(self, name)


def _setstate(self: Any, state: dict[str, object]) -> None:
    """Restore a pickle, which may be of a release with other fields."""
    _init(self, **state)


def _eq(self: Any, other: Any) -> bool:
    return type(self) is type(other) and vars(self) == vars(other)


def _hash(self: Any) -> int:
    return hash(tuple(vars(self).values()))


def _repr(self: Any) -> str:
    """Show only the fields that differ from their defaults, which keeps signatures readable in `help`."""
    defaults = vars(type(self)())
    arguments = ", ".join(f"{name}={value!r}" for name, value in vars(self).items() if value != defaults[name])
    return f"{type(self).__name__}({arguments})"
