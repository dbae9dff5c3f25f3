"""Keep released calls of internal functions working, now that these require the keyword `parameters`."""

from __future__ import annotations

import warnings
from collections.abc import Callable
from functools import wraps
from typing import Any, ParamSpec, TypeVar

from stabilize._compat.old_names import OldNameWarning
from stabilize.runtime.callers import level_of_caller

P = ParamSpec("P")
T = TypeVar("T")


def released_without_parameters(kind: type[Any]) -> Callable[[Callable[P, T]], Callable[P, T]]:
    """Decorate a function: a call without the keyword `parameters` gets the defaults `kind()`, with a warning.

    Type checkers still require the keyword, so our own code cannot lose the caller's parameters unnoticed.
    """

    def decorate(function: Callable[P, T]) -> Callable[P, T]:
        @wraps(function)
        def call(*values: Any, **named: Any) -> T:
            if "parameters" not in named:
                message = f"{function.__qualname__} now takes the keyword parameters={kind.__name__}()"
                warnings.warn(message, OldNameWarning, stacklevel=level_of_caller())
                named["parameters"] = kind()
            return function(*values, **named)

        return call

    return decorate
