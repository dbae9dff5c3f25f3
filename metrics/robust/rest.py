"""Rest, travel and mean zoom speed: the gradual camera motion that shake and vibration do not count.

All three compare frames a third of a second apart. Between consecutive frames, a slow object cannot be told from the
scene, and its motion adds up to a drift. So key frames are also tracked directly, which corrects the sum of the steps.
"""

from collections.abc import Iterable
from dataclasses import dataclass

import numpy as np

from stabilize.metrics.robust.cells import detect_corners
from stabilize.metrics.robust.motion import Mask, between, similarity
from stabilize.metrics.robust.path import integrate
from stabilize.metrics.robust.series import Signal, resample_linearly
from stabilize.metrics.video import GrayFrame

SPAN_S = 1 / 3  # between the frames that are compared
TIME_TOLERANCE_S = 0.002  # Containers round timestamps to milliseconds.
# Lengths are fractions of the long side. The first two define rest, and are a convention.
REST_RADIUS = 300 / 640
REST_SPEED_MAX = 1.5 / 640  # per second
# A vibration can return to its start within a span, so the frames inside it must stay this close to the first.
EXCURSION_MAX, EXCURSION_SAMPLES = 1 / 640, 11
# The largest drift of one step. A key step that differs by more has followed another layer or a repeating texture.
STEP_DRIFT_MAX = 0.15 / 640


@dataclass(frozen=True)
class KeyStep:
    """The motion that was tracked directly between two key frames."""

    start_s: float
    end_s: float
    step: Signal
    """(dx, dy, roll, log scale), with the shift as a fraction of the long side."""


@dataclass(frozen=True)
class Speeds:
    """The motion in the span around each of N frames. The arrays are (N,), and NaN where it is not known."""

    rest: Signal
    """1 at rest, otherwise 0."""
    travel: Signal
    """Speed of the frame's centre, in long sides per second."""
    zoom_speed: Signal
    """Absolute change of the log scale per second."""
    duration_s: Signal
    """The time that the frame stands for."""

    def mean(self, values: Signal) -> float | None:
        """Return the mean of one of the arrays over the time in which it is known; None if there is none."""
        known = np.isfinite(values)
        return float(np.average(values[known], weights=self.duration_s[known])) if known.any() else None


class KeyFrames:
    """Chooses frames a span apart from the frames of one video."""

    def __init__(self) -> None:
        self._last: GrayFrame | None = None

    def advance(self, frame: GrayFrame) -> GrayFrame | None:
        """Take the next frame. If it is a key frame, return the key frame before it."""
        if self._last is not None and frame.t_s - self._last.t_s < SPAN_S - TIME_TOLERANCE_S:
            return None
        previous, self._last = self._last, frame
        return previous


def track_key_step(first: GrayFrame, last: GrayFrame, excluded: Mask | None = None) -> KeyStep | None:
    """Track one key frame into the next, outside the `excluded` pixels; None if that fails."""
    motion = between(first.gray, last.gray, detect_corners(first.gray, excluded).reliable)
    if motion is None:
        return None
    size = first.gray.shape[1], first.gray.shape[0]
    return KeyStep(first.t_s, last.t_s, similarity(motion, size) / (max(size), max(size), 1, 1))


def measure_speeds(t_s: Signal, step: Signal, key_steps: Iterable[KeyStep]) -> Speeds:
    """Measure a video from its steps (N-1, 4) between frames at t_s (N,), as `path.integrate` takes them.

    No span crosses a cut or a long tracking failure: near one, and at the video's ends, it is shifted inward.
    """
    columns = np.full((4, len(t_s)), np.nan)
    pieces = integrate(t_s, _remove_drift(t_s, step, key_steps)).pieces if len(t_s) >= 3 else ()
    for times_s, position in pieces:
        if times_s[-1] - times_s[0] >= SPAN_S - TIME_TOLERANCE_S:
            first = np.searchsorted(t_s, times_s[0], side="right") - 1
            first = min(first, len(t_s) - len(times_s))  # `integrate` may have moved a timestamp
            columns[:, first : first + len(times_s)] = _measure_piece(times_s, position)
    return Speeds(*columns)


def _remove_drift(t_s: Signal, step: Signal, key_steps: Iterable[KeyStep]) -> Signal:
    """Return the steps, changed evenly so that those between two key frames add up to their key step."""
    corrected = step.copy()
    for key in key_steps:
        first, last = np.searchsorted(t_s, (key.start_s, key.end_s))
        drift = step[first:last].mean(axis=0) - key.step / (last - first)
        if _displacement(drift) < STEP_DRIFT_MAX:  # false if a pair failed or is a cut
            corrected[first:last] -= drift
    return corrected


def _measure_piece(t_s: Signal, position: Signal) -> Signal:
    """Return the arrays of `Speeds` (4, N) for an unbroken path (N, 4)."""

    def position_at(times_s: Signal) -> Signal:
        return resample_linearly(t_s, position, times_s).T

    start_s = np.clip(t_s - SPAN_S / 2, t_s[0], t_s[-1] - SPAN_S)
    start = position_at(start_s)
    velocity = (position_at(start_s + SPAN_S) - start) / SPAN_S
    rest = _displacement(velocity) < REST_SPEED_MAX
    for offset_s in np.linspace(0, SPAN_S, EXCURSION_SAMPLES, endpoint=False):
        rest &= _displacement(position_at(start_s + offset_s) - start) < EXCURSION_MAX
    return np.array([rest, np.hypot(*velocity[:2]), np.abs(velocity[3]), np.gradient(t_s)])


def _displacement(step: Signal) -> Signal:
    """Return the furthest that steps (4, ...) move a point at `REST_RADIUS` from the centre."""
    return np.asarray(np.hypot(*step[:2]) + REST_RADIUS * np.hypot(*step[2:]))
