"""Shorten the start of a command by compiling the generated methods of dataclasses only when they are called.

Before Python 3.13, `dataclass` compiles six methods for a frozen class, one by one. For the 350 classes of a run, that
is a third of the import time, although few of them are ever compared, hashed or printed. The only way to defer it is a
private function of `dataclasses`, which no longer changes in those versions. Later ones are left alone.
"""

from __future__ import annotations

import dataclasses
import sys
from collections.abc import Callable
from typing import Any

_DEFERRED = frozenset({"__repr__", "__eq__", "__hash__", "__setattr__", "__delattr__"})
_create_method: Any = getattr(dataclasses, "_create_fn", None)


def defer_dataclass_methods() -> None:
    """Apply this to all dataclasses that are defined from now on. It is process-wide, so only a command may call it."""
    if sys.version_info < (3, 13):
        vars(dataclasses)["_create_fn"] = _create_on_first_call


def _create_on_first_call(name: str, *source: Any, **namespaces: Any) -> Any:
    if name not in _DEFERRED:
        return _create_method(name, *source, **namespaces)
    compiled: Callable[..., object] | None = None

    def method(*arguments: object) -> object:
        nonlocal compiled
        if compiled is None:
            compiled = _create_method(name, *source, **namespaces)
        return compiled(*arguments)

    method.__name__ = name
    return method
