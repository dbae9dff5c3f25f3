"""Schedules, which give the timestamps of the output frames for each source frame and the next."""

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
    """The timing of an output frame that is to be rendered."""

    pts: int
    """Its timestamp, in units of the video's time base."""
    duration: int
    """Its duration in the same units; 0 means until the next frame."""
    time_s: float
    """The time on the path that it shows, in seconds since the first frame."""


# Maps a source frame and the next one (None after the last) to the slots whose windows are centred on that frame: those
# from its own time up to the next one's. Their PTS increase strictly over the whole video.
type Schedule = Callable[[SourceFrame, SourceFrame | None], Sequence[Slot]]


def source_schedule(source: SourceFrame, following: SourceFrame | None) -> tuple[Slot, ...]:
    """Schedule one output frame for each source frame, with the same timestamp."""
    return (Slot(source.frame.pts, source.frame.duration, source.time_s),)


@dataclass(frozen=True, slots=True)
class _Clock:
    """Converts to the times of a retimed output (`video.retiming`), in its time base, since a timeline's start."""

    shown: MediaInfo
    timeline: Timeline

    def __post_init__(self) -> None:
        frames = len(self.timeline)
        check_output_length(self.shown, frames, self.timeline.time_at(frames - 1) + self.timeline.interval_s)

    @property
    def step(self) -> int:
        """The frame interval at the output's rate, in its time base."""
        return int(1 / (self.shown.video.average_rate * self.shown.video.time_base))

    def span(self, source: SourceFrame, following: SourceFrame | None) -> tuple[Time, Time]:
        """Return the output times of a frame and of the next. The last frame keeps its duration from the input."""
        start_s, unit = self._capture_s(source), self.timeline.time_base
        if following is None:
            stop_s = start_s + (source.frame.duration or round(self.timeline.interval_s / unit)) * unit
        else:
            stop_s = self._capture_s(following)
        first = self._ticks(self._first_s)
        return self._ticks(start_s) - first, self._ticks(stop_s) - first

    def slot(self, start: Time, stop: Time) -> Slot:
        """Return the slot of the output frame that is displayed between two times."""
        first = self._ticks(self._first_s)
        input_s = self.shown.pace.filmed((first + start) * self.shown.video.time_base)
        return Slot(round(first) + round(start), round(stop) - round(start), float(input_s - self._first_s))

    @property
    def _first_s(self) -> Fraction:
        return int(self.timeline.pts[0]) * self.timeline.time_base

    def _capture_s(self, source: SourceFrame) -> Fraction:
        shift_s = source.time_s - self.timeline.time_at(source.index)  # by `rendering.retiming.duplicates`
        return source.frame.pts * self.timeline.time_base + Fraction(shift_s)

    def _ticks(self, input_s: Fraction) -> Time:
        return self.shown.pace.shown(input_s) / self.shown.video.time_base


def constant_rate_schedule(shown: MediaInfo, timeline: Timeline) -> Schedule:
    """Return the schedule at the constant rate of an output (`video.retiming`), from the timeline's first frame."""
    clock = _Clock(shown, timeline)
    step = clock.step

    def slots(source: SourceFrame, following: SourceFrame | None) -> list[Slot]:
        start, stop = clock.span(source, following)
        return [clock.slot(n * step, (n + 1) * step) for n in range(ceil(start / step), ceil(stop / step))]

    return slots


def variable_rate_schedule(shown: MediaInfo, timeline: Timeline) -> Schedule:
    """Return a schedule that keeps each frame's time and adds evenly spaced frames to reach the output's rate.

    Where the source frames exceed that rate, some are dropped.
    """
    clock = _Clock(shown, timeline)

    def slots(source: SourceFrame, following: SourceFrame | None) -> list[Slot]:
        start, stop = map(round, clock.span(source, following))
        count = round((stop - start) / clock.step) or ceil(stop / clock.step) - ceil(start / clock.step)
        ends = [start + Fraction((stop - start) * k, max(count, 1)) for k in range(count + 1)]
        result = [clock.slot(*pair) for pair in pairwise(ends)]
        return [replace(slot, time_s=source.time_s) for slot in result[:1]] + result[1:]

    return slots


def hyperlapse_schedule(shown: MediaInfo, timeline: Timeline, first_index: int) -> Schedule:
    """Return the schedule of a hyperlapse (`path.crop_solver.hyperlapse`): its frames at the output's constant rate.

    `first_index` is the frame of the timeline with which the output begins.
    """
    step = _Clock(shown, timeline).step
    return lambda source, following: [Slot(shown.origin + (source.index - first_index) * step, step, source.time_s)]
