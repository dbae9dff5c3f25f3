"""Pass an iterator of frames through the stages of live video, which run side by side. No stage holds a frame back."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from fractions import Fraction

from stabilize.core.geometry import Bars
from stabilize.pipeline.plan import RunPlan
from stabilize.runtime.parallel import prefetch
from stabilize.settings.config import Config
from stabilize.streaming.route import PAUSE_S as PAUSE_S  # noqa: PLC0414 - a released name of this module
from stabilize.streaming.route import Arrival, Decision, Gray, LiveFormat, LiveRoute, TurnOf, luma, planned_format
from stabilize.video.frame import Frame


def routed_frames(route: LiveRoute, frames: Iterable[Frame]) -> Iterator[Frame]:
    """Yield the stabilised frames. Frame k does not wait for any frame after k + `look_ahead`."""

    def decisions(arrivals: Iterator[Arrival]) -> Iterator[Decision]:
        for arrival in arrivals:
            yield from route.decide(arrival)
        yield from route.finish()

    with (
        prefetch(map(route.track, map(route.prepare, frames)), 1, wait=False) as tracked,
        prefetch(decisions(tracked), 1, wait=False) as decided,
    ):
        yield from map(route.render, decided)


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
