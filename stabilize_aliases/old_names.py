"""Keep the functions, classes, fields and keywords of released versions working after they are renamed.

A name is looked up in the alias tables only if it does not exist today. Each use gives one warning, which is attributed
to the caller's line, so that Python shows it to those who can change it.
"""

from __future__ import annotations

import inspect
import sys
import warnings
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import wraps
from importlib import import_module
from typing import Any, ParamSpec, TypeVar

from stabilize_aliases.packages import PACKAGES

P = ParamSpec("P")
T = TypeVar("T")
SKIPPED_PACKAGES = {*PACKAGES, "dataclasses", "importlib"}  # a warning is attributed to their caller


class OldNameWarning(DeprecationWarning):
    """A name of an earlier version was used."""


def resolve_alias(owner: type | str, name: str, shown: str = "") -> str | None:
    """Return the current name for a released one, with a warning; None if `name` is not an alias.

    `owner` is the class, or the key of `OLD_NAMES`, that has the name. `shown` replaces the name in the warning.
    """
    from stabilize_aliases.names import OLD_NAMES  # imported late: `stabilize --help` needs no alias

    group = owner if isinstance(owner, str) else f"{owner.__module__}.{owner.__qualname__}"
    today = OLD_NAMES.get(group, {}).get(name)
    if today is None:
        return None
    remark = today.remark or f"is now called {today.name.replace(':', '.')}"
    warnings.warn(f"{shown or name} {remark}", OldNameWarning, stacklevel=level_of_caller())
    return today.name


@contextmanager
def redirect_deprecations(tell: Callable[[str], None]) -> Iterator[None]:
    """Within the block, pass the text of each distinct `OldNameWarning` to the callback instead of printing it."""
    names: set[str] = set()
    with warnings.catch_warnings():
        warnings.simplefilter("always", OldNameWarning)
        show = warnings.showwarning

        def show_once(message: Warning | str, category: type[Warning], *place: Any, **more: Any) -> None:
            if not issubclass(category, OldNameWarning):
                show(message, category, *place, **more)
            elif str(message) not in names:
                names.add(str(message))
                tell(str(message))

        warnings.showwarning = show_once
        yield


def keep_old_names(module: str) -> None:
    """Give a module an `__getattr__` for its old names. Type checkers do not see it, and know only today's."""

    def get(name: str) -> Any:
        # `from PACKAGE import NAME` first checks that the name exists, which must not give a second warning.
        is_existence_check = sys._getframe(1).f_code.co_name == "_handle_fromlist"
        if is_existence_check and _is_alias(module, name):
            return None
        today = None if name.startswith("__") else resolve_alias(module, name)
        if today is None:
            raise AttributeError(f"module {module!r} has no attribute {name!r}", name=name, obj=sys.modules[module])
        home, _, attribute = today.rpartition(":")
        return getattr(import_module(home or module), attribute)

    sys.modules[module].__getattr__ = get  # type: ignore[method-assign]


def _is_alias(module: str, name: str) -> bool:
    from stabilize_aliases.names import OLD_NAMES

    return name in OLD_NAMES.get(module, {})


def takes_old_names(kind: type[T]) -> type[T]:
    """Decorate a class: its fields can also be set, by keyword, and read by their names of earlier versions."""
    create: Callable[..., None] = kind.__init__

    @wraps(create)
    def initialise(self: T, *values: Any, **named: Any) -> None:
        renamed = {name: today for name in named if (today := resolve_alias(kind, name))}
        # Old names last: `dataclasses.replace` adds today's, with the values that are to be replaced.
        current = {name: value for name, value in named.items() if name not in renamed}
        create(self, *values, **current | {today: named[name] for name, today in renamed.items()})

    def get(self: T, name: str) -> Any:
        today = resolve_alias(kind, name)
        if today is None:
            raise AttributeError(f"{kind.__name__!r} object has no attribute {name!r}", name=name, obj=self)
        return getattr(self, today)

    kind.__init__ = initialise  # type: ignore[assignment, method-assign]
    kind.__getattr__ = get  # type: ignore[attr-defined]
    return kind


def takes_old_keywords(function: Callable[P, T]) -> Callable[P, T]:
    """Decorate a function: its arguments can also be passed by their keywords of earlier versions."""
    owner = f"{function.__module__}.{function.__qualname__}"

    @wraps(function)
    def call(*values: Any, **named: Any) -> T:
        return function(*values, **{resolve_alias(owner, name) or name: value for name, value in named.items()})

    return call


def positional_fields(latest: str, *earlier: str) -> Callable[[type[T]], type[T]]:
    """Let a keyword-only dataclass take the fields of released versions by position.

    A field that is not listed stays keyword-only, so it can be declared anywhere without moving the others.

    Args:
        latest: The space-separated field names, in the order of the latest release.
        earlier: Different orders of earlier releases, newest first. If the class refuses the values in the latest
            order with a TypeError or ValueError, the first of these that it accepts is used, with a warning.
    """
    orders = [tuple(order.split()) for order in (latest, *earlier)]

    def decorate(kind: type[T]) -> type[T]:
        create: Callable[..., None] = kind.__init__

        @wraps(create)
        def initialise(self: T, *values: Any, **named: Any) -> None:
            errors: list[Exception] = []
            for order in orders if values else orders[:1]:
                try:
                    if len(values) > len(order):
                        raise TypeError(f"{kind.__name__}() takes at most {len(order)} positional arguments")
                    create(self, **dict(zip(order, values, strict=False)), **named)
                except (TypeError, ValueError) as error:
                    errors.append(error)
                    continue
                if errors:
                    names = ", ".join(order[: len(values)])
                    message = f"{kind.__name__}({names}) is the order of an earlier version: pass these by keyword"
                    warnings.warn(message, OldNameWarning, stacklevel=level_of_caller())
                return
            raise errors[0]

        signature = inspect.signature(create)
        rest = dict(signature.parameters)
        first = [rest.pop(name).replace(kind=inspect.Parameter.POSITIONAL_OR_KEYWORD) for name in ("self", *orders[0])]
        required = max((index for index, one in enumerate(first) if one.default is one.empty), default=0)
        first[:required] = [one.replace(default=one.empty) for one in first[:required]]  # Python allows no gap
        signature = signature.replace(parameters=[*first, *rest.values()])
        initialise.__signature__ = signature  # type: ignore[attr-defined]
        kind.__init__ = initialise  # type: ignore[assignment, method-assign]
        kind.__match_args__ = orders[0]  # type: ignore[attr-defined, misc]
        return kind

    return decorate


def level_of_caller() -> int:
    """The `stacklevel`, for the function that calls this one, of the nearest line outside of the packages."""
    frame, level = sys._getframe(1), 1
    while frame.f_back is not None and frame.f_globals.get("__name__", "").partition(".")[0] in SKIPPED_PACKAGES:
        level += "importlib._bootstrap" not in frame.f_code.co_filename  # `warnings` does not count these frames
        frame = frame.f_back
    return level
