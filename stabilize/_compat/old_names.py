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

from stabilize.runtime.callers import level_of_caller

P = ParamSpec("P")
T = TypeVar("T")


class OldNameWarning(DeprecationWarning):
    """A name of an earlier version was used."""


def resolve_alias(owner: type | str, name: str, shown: str = "") -> str | None:
    """Return the current name for a released one, with a warning; None if `name` is not an alias.

    `owner` is the class, or the key of `OLD_NAMES`, that has the name. `shown` replaces the name in the warning.
    """
    from stabilize._compat.names import OLD_NAMES  # imported late: `stabilize --help` needs no alias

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


def old_attribute(module: str, name: str) -> Any:
    """Return the object that a module had under a released name, with a warning. Its `__getattr__` calls this."""
    # `from PACKAGE import NAME` first checks that the name exists, which must not give a second warning.
    is_existence_check = sys._getframe(2).f_code.co_name == "_handle_fromlist"
    if is_existence_check and _is_alias(module, name):
        return None
    today = resolve_alias(module, name)
    if today is None:
        raise AttributeError(f"module {module!r} has no attribute {name!r}", name=name, obj=sys.modules[module])
    home, _, attribute = today.rpartition(":")
    return getattr(import_module(home or module), attribute)


def _is_alias(owner: str, name: str) -> bool:
    from stabilize._compat.names import OLD_NAMES

    return name in OLD_NAMES.get(owner, {})


def takes_old_names(kind: type[T]) -> type[T]:
    """Decorate a class: its fields can also be set, by keyword, and read by their names of earlier versions."""

    def get(self: T, name: str) -> Any:
        today = None if name.startswith("_") else resolve_alias(kind, name)
        if today is None:
            raise AttributeError(f"{kind.__name__!r} object has no attribute {name!r}", name=name, obj=self)
        return getattr(self, today)

    owner = f"{kind.__module__}.{kind.__qualname__}"
    kind.__init__ = _translate_keywords(kind.__init__, owner)  # type: ignore[method-assign]
    kind.__getattr__ = get  # type: ignore[attr-defined]
    return kind


def takes_old_keywords(function: Callable[P, T]) -> Callable[P, T]:
    """Decorate a function: its arguments can also be passed by their keywords of earlier versions."""
    return _translate_keywords(function, f"{function.__module__}.{function.__qualname__}")


def _translate_keywords(function: Callable[P, T], owner: str) -> Callable[P, T]:
    @wraps(function)
    def call(*values: Any, **named: Any) -> T:
        try:
            return function(*values, **named)
        except TypeError:  # an old keyword is refused before the function does anything
            old = {name: named.pop(name) for name in list(named) if _is_alias(owner, name)}
            if not old:
                raise
        # Old names win: `dataclasses.replace` adds today's, with the values that are to be replaced.
        named.update({resolve_alias(owner, name) or name: value for name, value in old.items()})
        return function(*values, **named)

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
        owner = f"{kind.__module__}.{kind.__qualname__}"
        create: Callable[..., None] = _translate_keywords(kind.__init__, owner)  # an earlier order may have old names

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
