"""Released shortcuts to `routed_frames`, which the package no longer calls."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from fractions import Fraction

from stabilize.core.geometry import Bars
from stabilize.pipeline.plan import RunPlan
from stabilize.settings.config import Config
from stabilize.streaming.frames import routed_frames
from stabilize.streaming.route import Gray, LiveFormat, LiveRoute, TurnOf, luma, planned_format
from stabilize.video.frame import Frame


def planned_frames(
    plan: RunPlan, frames: Iterable[Frame], *, fixed_size: bool = True, gray: Gray = luma, turn_of: TurnOf | None = None
) -> Iterator[Frame]:
    """Return `routed_frames` in the `planned_format`."""
    return routed_frames(LiveRoute(planned_format(plan, fixed_size=fixed_size, gray=gray), turn_of=turn_of), frames)


def steady_frames(
    frames: Iterable[Frame],
    time_base: Fraction,
    config: Config,
    *,
    pixel_aspect: float = 1.0,
    siting: str = "left",
    rotation: int = 0,
    size: tuple[int, int] | None = None,
    output_size: tuple[int, int] | None = None,
    bars: Bars | None = None,
    gray: Gray = luma,
    turn_of: TurnOf | None = None,
) -> Iterator[Frame]:
    """Return `routed_frames` for the fields of a `LiveFormat`."""
    form = LiveFormat(time_base, config, pixel_aspect, siting, rotation, size, output_size, bars, gray)
    return routed_frames(LiveRoute(form, turn_of=turn_of), frames)
