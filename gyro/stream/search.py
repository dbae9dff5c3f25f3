"""Find the time offset between the last seconds of a video and a buffered log, by correlating their accelerations.

Parallax and the gyroscope's bias change slowly, so they hardly affect an acceleration.
"""

from collections import deque
from collections.abc import Callable
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.arrays import Float
from stabilize.runtime.interpolation import interpolate_columns

STEP_S = 1 / 120  # of the grid on which both signals are compared
SPAN_STEPS = 6  # between the three positions of an acceleration, unless frames are further apart
HISTORY_S, HISTORY_MIN_S = 4.0, 1.5  # of measured video
MEMORY_S = 2.0  # time constant with which older frames count less
LOG_MAX_S = 1200.0  # of the newest samples that are searched
CORRELATION_MIN = 0.7
# Steps repeat, so another offset may fit too. It must leave this many times the unexplained energy of the best one.
RIVAL_RATIO_MIN, RIVAL_DISTANCE_S = 1.8, 0.12
SHAKE_MIN_PX = 0.1  # RMS acceleration, below which the video has nothing to synchronise by
SPIKE_MEDIANS = 6.0  # An acceleration with more energy counts less, because it may be a duplicate frame.

type Predict = Callable[[Float], tuple[Float, NDArray[np.bool_]]]
"""Returns the log's position (n, 3) of the image at times (n,) on the grid, and which of those it covers."""


class Found(NamedTuple):
    """An offset at which the log clearly explains the video."""

    offset_s: float
    gain: float
    """The image's motion divided by the log's."""


class MotionHistory:
    """The motion of the image in the last seconds."""

    def __init__(self) -> None:
        # For each frame: its time, the number of unmeasured pairs so far, and the sum of the measured motions.
        self._rows: deque[Float] = deque()

    def add(self, time_s: float, motion: Float | None) -> None:
        """Add a frame, and the motion (3,) into it if that was measured."""
        before = self._rows[-1] if self._rows else np.zeros(5)
        self._rows.append(
            np.array([time_s, before[1] + (motion is None), *(before[2:] + (0 if motion is None else motion))])
        )
        self.keep_last(HISTORY_S)

    @property
    def duration_s(self) -> float:
        """The time from the first frame to the last."""
        return float(self._rows[-1][0] - self._rows[0][0]) if self._rows else 0.0

    def keep_last(self, duration_s: float) -> None:
        """Forget the earlier frames."""
        while self._rows and self._rows[0][0] < self._rows[-1][0] - duration_s:
            self._rows.popleft()

    def search(self, sample_s: Float, predict: Predict) -> Found | None:
        """Compare the history with a log whose samples have the times `sample_s` (m,)."""
        rows = np.array(self._rows)
        if len(sample_s) < 2 or self.duration_s < HISTORY_MIN_S:
            return None
        span = max(SPAN_STEPS, round(float(np.median(np.diff(rows[:, 0]))) / STEP_S))
        video_s = np.arange(rows[0, 0], rows[-1, 0], STEP_S)
        resampled = interpolate_columns(video_s, rows[:, 0], rows[:, 1:])
        shown, is_measured = _acceleration(resampled[:, 1:], resampled[:, 0], span)
        energy = np.sum(shown**2, axis=1)
        if is_measured.sum() * STEP_S < HISTORY_MIN_S or energy[is_measured].mean() < SHAKE_MIN_PX**2:
            return None
        weight = is_measured * np.exp((video_s[span:-span] - video_s[-1]) / MEMORY_S)
        weight /= 1 + energy / (SPIKE_MEDIANS * np.median(energy[is_measured]) + SHAKE_MIN_PX**2)

        log_s = _grid(sample_s)
        position, is_covered = predict(log_s)
        logged, is_logged = _acceleration(position, np.cumsum(~is_covered), span)
        logged *= is_logged[:, None]
        if len(logged) < len(shown):
            return None
        product = _correlate(logged, weight[:, None] * shown)
        log_energy = _correlate(np.sum(logged**2, axis=1)[:, None], weight[:, None])
        log_energy = np.maximum(log_energy, 1e-9 * log_energy.max() + 1e-30)  # above the rounding error of the FFT
        correlation = product / np.sqrt(log_energy * (weight @ energy))

        best = int(correlation.argmax())
        is_rival = np.abs(np.arange(len(correlation)) - best) * STEP_S > RIVAL_DISTANCE_S
        rival = correlation[is_rival].max(initial=0.0)
        if correlation[best] < CORRELATION_MIN or 1 - rival**2 < RIVAL_RATIO_MIN * (1 - correlation[best] ** 2):
            return None
        last = len(video_s) - 1  # the newest frame lies among samples, whereas the oldest may lie in a gap
        return Found(float(log_s[best + last] - video_s[last]), float(product[best] / log_energy[best]))


def _grid(sample_s: Float) -> Float:
    """Return even times from before the samples to after them, without the middle of long gaps."""
    without_gaps_s = np.append(0, np.cumsum(np.minimum(np.diff(sample_s), 2 * HISTORY_S)))
    end_s = without_gaps_s[-1]
    even_s = np.arange(max(end_s - LOG_MAX_S, 0) - HISTORY_S, end_s + HISTORY_S / 4, STEP_S)
    nearest = np.rint(np.interp(even_s, without_gaps_s, np.arange(len(sample_s)))).astype(np.intp)
    return np.asarray(even_s + (sample_s - without_gaps_s)[nearest])


def _acceleration(position: Float, failures: NDArray[np.int64], span: int) -> tuple[Float, NDArray[np.bool_]]:
    """Return the second differences (n - 2 span, 3), and over which of them a count of failures (n,) is constant."""
    twice = 2 * span
    return position[twice:] - 2 * position[span:-span] + position[:-twice], failures[twice:] == failures[:-twice]


def _correlate(long: Float, short: Float) -> Float:
    """Return the sum of the products of `short` (m, k) with each window of `long` (n, k)."""
    from scipy import fft  # loaded on demand: it takes time

    size = fft.next_fast_len(len(long), real=True)
    spectrum = np.sum(fft.rfft(long, size, axis=0) * fft.rfft(short, size, axis=0).conj(), axis=1)
    return np.asarray(fft.irfft(spectrum, size)[: len(long) - len(short) + 1])
