"""The argument `rotation` that `solve` had in the first release."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from typing import Any, ParamSpec, TypeVar, cast

from stabilize._compat.old_names import resolve_alias
from stabilize.core import Motion
from stabilize.motion.display import displayed

P = ParamSpec("P")
T = TypeVar("T")
PLACE = 2  # of `rotation` among the arguments of `solve` after the motion, from 0


def takes_rotation(solve: Callable[P, T]) -> Callable[P, T]:
    """Decorate `solve`: in the first version an argument `rotation` stood before `gyro`, by name or by position."""

    @wraps(solve)
    def call(motion: Motion, *values: Any, **named: Any) -> T:
        if len(values) > PLACE and isinstance(values[PLACE], int):
            named["rotation"] = values[PLACE]
            values = (*values[:PLACE], *values[PLACE + 1 :])
        if "rotation" in named:
            resolve_alias("stabilize.pipeline.stages.solve", "rotation")
            motion = displayed(motion, named.pop("rotation"))
        return cast("Callable[..., T]", solve)(motion, *values, **named)

    return cast("Callable[P, T]", call)
