"""Convert to a constant frame rate, for formats without timestamps (Y4M)."""

from collections.abc import Iterable, Iterator
from fractions import Fraction

import numpy as np

from stabilize.core import Timeline
from stabilize.notes import output as output_notes
from stabilize.notes.note import Note
from stabilize.video.frame import Frame

LATE_FRAMES_MAX = 0.8  # by which a frame may be off; more than half, so that timestamp jitter changes nothing
PAUSE_STEPS_MIN = 1.5  # an interval longer than so many usual ones is a pause
SAME_RATE = 0.01  # by which the usual interval may differ from the average one in a video of constant rate


class ConstantRateFrames:
    """An iterable that duplicates and drops `frames` to reach `rate`, in frames/s."""

    def __init__(self, frames: Iterable[Frame], time_base: Fraction, rate: Fraction) -> None:
        self._frames = frames
        self._per_tick = float(time_base * rate)
        self._first: int | None = None
        self._last: Frame | None = None
        self._shown = self.repeated = self.left_out = 0

    def __iter__(self) -> Iterator[Frame]:
        return (due for frame in self._frames for due in self.feed(frame))

    def feed(self, frame: Frame) -> Iterator[Frame]:
        """Take the next frame, and yield those that are due up to it."""
        self._first = frame.pts if self._first is None else self._first
        due = (frame.pts - self._first) * self._per_tick
        while self._last is not None and due - self._shown > LATE_FRAMES_MAX:
            yield self._last
            self._shown, self.repeated = self._shown + 1, self.repeated + 1
        if self._shown - due > LATE_FRAMES_MAX:
            self.left_out += 1
        else:
            yield frame
            self._last, self._shown = frame, self._shown + 1

    @property
    def warnings(self) -> tuple[Note, ...]:
        """A warning with the numbers of frames duplicated and dropped so far."""
        if not (self.repeated or self.left_out):
            return ()
        return (output_notes.y4m_resampled(self.repeated, self.left_out),)


def constant_frame_rate(timeline: Timeline, average: Fraction) -> Fraction:
    """Return the output rate in frames/s: the average, or the typical rate if pauses lower the average."""
    steps = np.diff(timeline.pts)
    if not len(steps):
        return average
    even = steps[steps < PAUSE_STEPS_MIN * np.median(steps)]
    usual = len(even) / (int(even.sum()) * timeline.time_base)
    return average if abs(usual / average - 1) < SAME_RATE else usual.limit_denominator(1001)
