"""The rotation that players apply to a picture, for motions of the first version, which do not say it."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import wraps
from typing import Any, ParamSpec, TypeVar, cast

from stabilize.core import Motion
from stabilize_aliases.old_names import resolve_alias

P = ParamSpec("P")
T = TypeVar("T")
PLACE = 2  # of `rotation` among the arguments of `solve` after the motion, from 0


def displayed(motion: Motion, rotation_deg: int) -> Motion:
    """The motion with the display rotation of its video, where it does not say one itself."""
    if motion.geometry.rotation is not None:
        return motion
    return replace(motion, geometry=replace(motion.geometry, rotation=rotation_deg % 360))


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
