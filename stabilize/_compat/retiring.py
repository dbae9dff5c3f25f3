"""Keep the renamed and retired fields of parameter classes readable and accepted, with a warning.

A group is identified by its path from `Parameters`, such as "path.objective". A retired group is represented by a
frozen dataclass with the released name, fields and defaults, which can also be imported from the released module.
"""

from __future__ import annotations

import json
import warnings
from collections.abc import Iterator
from dataclasses import field, fields, is_dataclass, make_dataclass
from functools import cache
from pathlib import Path
from pkgutil import resolve_name
from typing import Any

from stabilize._compat.modules import OLD_MODULES
from stabilize._compat.old_names import OldNameWarning, resolve_alias, takes_old_names
from stabilize._compat.retired_parameters import RETIRED
from stabilize.runtime.callers import level_of_caller

RECORD_FILE = Path(__file__).with_name("released_parameters.json")


@cache
def released_groups() -> dict[str, Any]:
    """Return, for the path of each released group, its "class" and the defaults of its "fields" in their order."""
    return dict(json.loads(RECORD_FILE.read_bytes()))


def group_classes(kind: type, path: str = "") -> Iterator[tuple[str, type]]:
    """Yield the path and the class of a current group, and of all groups within it."""
    yield path, kind
    defaults = kind()
    for entry in fields(defaults):
        if is_dataclass(value := getattr(defaults, entry.name)):
            yield from group_classes(type(value), f"{path}.{entry.name}".lstrip("."))


def is_retired(path: str) -> bool:
    """Return whether a field or group is retired, by itself or with a group that contains it."""
    return any(f"{path}.".startswith(f"{retired}.") for retired in RETIRED)


def current_arguments(kind: type, values: tuple[object, ...], named: dict[str, object]) -> dict[str, object]:
    """Convert the arguments of a released call of a parameter class to today's keywords. Raises TypeError."""
    current = [entry.name for entry in fields(kind)]
    order = next((list(released_groups()[path]["fields"]) for path in _released_paths(kind)), current)
    positional = dict(zip(order, values, strict=False))
    if len(values) > len(order):
        raise TypeError(f"{kind.__name__}() takes at most {len(order)} positional arguments")
    if repeated := positional.keys() & named:
        raise TypeError(f"{kind.__name__}() got multiple values for the argument {min(repeated)!r}")
    arguments = positional | named
    for old in [name for name in arguments if name not in current]:
        name, value = resolve_alias(kind, old) or old, arguments.pop(old)
        if name in current:
            arguments[name] = value
        elif group := _group_that_retired(kind, name):
            _warn(f"{group}.{name}")
        else:
            raise TypeError(f"{kind.__name__}() got an unexpected argument {old!r}")
    return arguments


def old_field(parameters: object, name: str) -> object:
    """Return the value of a renamed field, or the released default of a retired one. Raises AttributeError."""
    kind = type(parameters)
    if today := resolve_alias(kind, name):
        return getattr(parameters, today)
    if group := _group_that_retired(kind, name):
        _warn(f"{group}.{name}")
        return _released_default(group, name)
    raise AttributeError(f"{kind.__name__!r} object has no attribute {name!r}", name=name, obj=parameters)


def retired_class(module: str, name: str) -> type:
    """Return the class of a retired group that a module defined or imported. Raises AttributeError."""
    for path in filter(is_retired, released_groups()):
        home, class_name = _class_of(path)
        parent_home, _ = _class_of(path.rpartition(".")[0])
        if name == class_name and module in (home, parent_home):
            _warn(path)
            return _group_class(path)
    raise AttributeError(f"module {module!r} has no attribute {name!r}")


def held_retired_class(module: str) -> bool:
    """Return whether the class of a retired group was defined in a module or package."""
    return any(f"{_class_of(path)[0]}.".startswith(f"{module}.") for path in filter(is_retired, released_groups()))


def _warn(path: str) -> None:
    warnings.warn(f"the parameter {path} no longer has any effect", OldNameWarning, stacklevel=level_of_caller())


def _class_of(path: str) -> tuple[str, str]:
    module, name = released_groups()[path]["class"].split(":")
    return OLD_MODULES.get(module, module), name


@cache
def _current_classes() -> dict[str, type]:
    return dict(group_classes(resolve_name(released_groups()[""]["class"])))


def _released_paths(kind: type) -> list[str]:
    """Return the released groups that have this class today. Some classes serve several stages."""
    return [path for path, used in _current_classes().items() if issubclass(kind, used) and path in released_groups()]


def _group_that_retired(kind: type, name: str) -> str | None:
    return next((path for path in _released_paths(kind) if f"{path}.{name}" in RETIRED), None)


def _released_default(group: str, name: str) -> object:
    if (path := f"{group}.{name}") in released_groups():
        return _group_class(path)()
    return _with_tuples(released_groups()[group]["fields"][name])


def _with_tuples(value: object) -> object:
    return tuple(map(_with_tuples, value)) if isinstance(value, list) else value


def _group_class(path: str) -> type:
    """Return the class of a retired group: its own if that still exists, and otherwise a substitute."""
    for kind in _current_classes().values():
        if (kind.__module__, kind.__name__) == _class_of(path):
            return kind
    return _substitute_class(next(first for first in released_groups() if _class_of(first) == _class_of(path)))


@cache
def _substitute_class(path: str) -> type:
    module, class_name = _class_of(path)
    entries = [(name, Any, field(default=_released_default(path, name))) for name in released_groups()[path]["fields"]]
    kind = make_dataclass(class_name, entries, frozen=True)
    kind.__module__ = module
    return takes_old_names(kind)
