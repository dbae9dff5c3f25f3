"""Which output frames there are, and when: a plain function of each source frame and the next."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from itertools import pairwise
from math import ceil

from stabilize.core import Timeline
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.video.encode.limits import check_output_length
from stabilize.video.probe import MediaInfo
from stabilize.video.speed import Time


@dataclass(frozen=True, slots=True)
class Slot:
    """An output frame that is to be made."""

    pts: int
    """When it is shown, in units of the video's time base."""
    duration: int
    """How long, in the same units; 0: until the next one."""
    time_s: float
    """What moment of the path it shows, in seconds since the first frame."""


# From a source frame and the next one (None after the last) to the slots whose windows have that source frame in the
# centre: those from its own time up to the next one's. Their pts increase strictly over the whole video.
Schedule = Callable[[SourceFrame, SourceFrame | None], Sequence[Slot]]


def as_filmed(source: SourceFrame, following: SourceFrame | None) -> tuple[Slot, ...]:
    """One output frame for each source frame, at its own time."""
    return (Slot(source.frame.pts, source.frame.duration, source.time_s),)


@dataclass(frozen=True, slots=True)
class _Clock:
    """The times of an output (`video.retiming`), in its time base, since the first frame of a timeline."""

    shown: MediaInfo
    timeline: Timeline

    def __post_init__(self) -> None:
        frames = len(self.timeline)
        check_output_length(self.shown, frames, self.timeline.time_at(frames - 1) + self.timeline.interval_s)

    @property
    def step(self) -> int:
        """From one frame to the next, at the output's rate."""
        return int(1 / (self.shown.video.average_rate * self.shown.video.time_base))

    def span(self, source: SourceFrame, following: SourceFrame | None) -> tuple[Time, Time]:
        """From a frame to the next. The last one is shown for as long as in the input."""
        start_s, unit = self._taken_s(source), self.timeline.time_base
        if following is None:
            stop_s = start_s + (source.frame.duration or round(self.timeline.interval_s / unit)) * unit
        else:
            stop_s = self._taken_s(following)
        first = self._ticks(self._first_s)
        return self._ticks(start_s) - first, self._ticks(stop_s) - first

    def slot(self, start: Time, stop: Time) -> Slot:
        """The output frame that is shown between two times."""
        first = self._ticks(self._first_s)
        filmed_s = self.shown.pace.filmed((first + start) * self.shown.video.time_base)
        return Slot(round(first) + round(start), round(stop) - round(start), float(filmed_s - self._first_s))

    @property
    def _first_s(self) -> Fraction:
        return int(self.timeline.pts[0]) * self.timeline.time_base

    def _taken_s(self, source: SourceFrame) -> Fraction:
        moved_s = source.time_s - self.timeline.time_at(source.index)  # by `rendering.retiming.duplicates`
        return source.frame.pts * self.timeline.time_base + Fraction(moved_s)

    def _ticks(self, filmed_s: Fraction) -> Time:
        return self.shown.pace.shown(filmed_s) / self.shown.video.time_base


def at_even_times(shown: MediaInfo, timeline: Timeline) -> Schedule:
    """Frames at the constant rate of an output (`video.retiming`), from the first frame of the path's timeline on."""
    clock = _Clock(shown, timeline)
    step = clock.step

    def slots(source: SourceFrame, following: SourceFrame | None) -> list[Slot]:
        start, stop = clock.span(source, following)
        return [clock.slot(n * step, (n + 1) * step) for n in range(ceil(start / step), ceil(stop / step))]

    return slots


def at_own_times(shown: MediaInfo, timeline: Timeline) -> Schedule:
    """Each frame at its own time, and evenly after it as many pictures as bring the output to its rate.

    Where frames come faster than that, some are left out.
    """
    clock = _Clock(shown, timeline)

    def slots(source: SourceFrame, following: SourceFrame | None) -> list[Slot]:
        start, stop = map(round, clock.span(source, following))
        count = round((stop - start) / clock.step) or ceil(stop / clock.step) - ceil(start / clock.step)
        ends = [start + Fraction((stop - start) * k, max(count, 1)) for k in range(count + 1)]
        made = [clock.slot(*pair) for pair in pairwise(ends)]
        return [replace(slot, time_s=source.time_s) for slot in made[:1]] + made[1:]

    return slots


def one_after_another(shown: MediaInfo, timeline: Timeline) -> Schedule:
    """The frames of a hyperlapse (`path.crop_solver.hyperlapse`), at the constant rate of its output."""
    step = _Clock(shown, timeline).step
    return lambda source, following: [Slot(shown.origin + source.index * step, step, source.time_s)]
