"""Load the pickles of frozen dataclasses that had other fields in an earlier release."""

from __future__ import annotations

from dataclasses import MISSING, fields
from types import ModuleType
from typing import Any, TypeVar

T = TypeVar("T")


def accept_older_pickles_in(module: ModuleType) -> None:
    """Adapt the frozen dataclasses of a module, except those that restore themselves. Our importer calls this."""
    for kind in vars(module).values():
        if isinstance(kind, type) and kind.__module__ == module.__name__:
            is_frozen = getattr(vars(kind).get("__dataclass_params__"), "frozen", False)
            restore = getattr(kind, "__setstate__", None)
            if is_frozen and (restore is None or restore.__module__ == "dataclasses"):
                accepts_older_pickles(kind)


def accepts_older_pickles(kind: type[T]) -> type[T]:
    """Give the fields that a frozen dataclass's pickle lacks their defaults, or None if they have none."""
    kind.__setstate__ = _restore  # type: ignore[attr-defined]
    return kind


def redirect_pickles(module: ModuleType, name: str, successor: str) -> None:
    """Load the pickles that name a protocol as the class `successor`, which is given as "module:name"."""
    protocol = vars(module)[name]

    def create(kind: type, *values: object, **named: object) -> object:
        from pkgutil import resolve_name

        if kind is protocol and not (values or named):
            return object.__new__(resolve_name(successor))
        later_bases = kind.__mro__[kind.__mro__.index(protocol) + 1 :]
        inherited = next(vars(base)["__new__"] for base in later_bases if "__new__" in vars(base))
        return inherited(kind) if inherited is object.__new__ else inherited(kind, *values, **named)

    protocol.__new__ = staticmethod(create)


def _restore(instance: Any, state: list[object] | dict[str, object]) -> None:
    """Set the fields from a pickle, which has their names only if the class has no slots."""
    names = [field.name for field in fields(instance)]
    if len(state) != len(names) or (isinstance(state, dict) and list(state) != names):
        from stabilize._compat.pickled_fields import name_values

        state = name_values(type(instance), state)
        state = _implied_settings(instance, state) | state
        for field in fields(instance):
            if field.name not in state:
                default = field.default if field.default_factory is MISSING else field.default_factory()
                state[field.name] = None if default is MISSING else default
    for name, value in state.items() if isinstance(state, dict) else zip(names, state, strict=True):
        object.__setattr__(instance, name, value)


def _implied_settings(instance: Any, state: dict[str, object]) -> dict[str, object]:
    """Return what the user's choices imply for newer settings: a chosen smoothing time must not become automatic."""
    if not hasattr(type(instance), "with_implied"):
        return {}
    defaults = {field.name: field.default for field in fields(instance)}
    return dict(instance.with_implied({name: value for name, value in state.items() if value != defaults.get(name)}))
