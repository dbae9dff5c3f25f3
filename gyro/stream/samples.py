"""Buffer the samples of a sensor that is still running: take them from any thread, order them, and integrate them."""

import threading
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.arrays import Float
from stabilize.gyro.estimate.integrate import GAP_MIN_S, increments
from stabilize.gyro.readers import arrival, clock
from stabilize.gyro.readers.clock import RUN_MIN
from stabilize.gyro.readers.glitches import repaired
from stabilize.runtime.row_queue import RowQueue

SAMPLES_MAX = 131_072  # of each sensor that are kept: 11 minutes at 200 Hz, or 2 at 1 kHz
VALUE_MAX, TIME_MAX_S = 1e9, 1e11  # beyond any sensor and any clock
RESTART_MIN_S = 0.5  # for which samples must agree that the clock went back; less is a batch that was delivered late
# A clock that has gone back is continued this much later. No frame falls among its samples until it is synchronised.
RESTART_GAP_S = 1e5
CONTEXT_SAMPLES, REVISED_SAMPLES = 1024, 256  # of the earlier ones that new samples are compared with, and may change


class Inbox:
    """Rows of a timestamp and k values, which any thread may add. Of too many, the oldest are dropped."""

    def __init__(self, value_count: int) -> None:
        self._rows, self._lock = RowQueue((1 + value_count,)), threading.Lock()

    def add(self, time_s: Float, values: Float) -> None:
        """Add timestamps (n,) and values (n, k). Rows that are not finite are left out."""
        is_usable = (np.abs(time_s) < TIME_MAX_S) & (np.abs(values) < VALUE_MAX).all(axis=1)
        rows = np.column_stack([time_s, values])[is_usable]
        with self._lock:
            self._rows.extend(rows[-SAMPLES_MAX:])
            self._rows.keep_last(SAMPLES_MAX)

    def take(self) -> Float:
        """Remove and return all rows (n, 1 + k)."""
        with self._lock:
            rows = self._rows.rows.copy()
            self._rows.keep_last(0)
        return rows


class SampleOrder:
    """Passes on the rows of a stream with timestamps that never decrease.

    A sample that is slightly out of order is dropped. After a larger jump, samples wait until a few of them agree.
    """

    def __init__(self, value_count: int) -> None:
        self._passed = RowQueue((1 + value_count,))  # the latest rows, with their own timestamps
        self._doubtful = np.zeros((0, 1 + value_count))
        self.shift_s = 0.0
        """The time that the restarts of the clock have added."""

    def ordered(self, rows: Float) -> Float:
        """Return those of the next rows (n, 1 + k), and of the waiting ones, that are in order."""
        rows, self._doubtful = np.vstack([self._doubtful, rows]), self._doubtful[:0]
        jumps = np.flatnonzero(np.abs(np.diff(rows[:, 0])) > GAP_MIN_S) + 1
        passed = [rows[:0]]
        for start, stop in pairwise([0, *jumps, len(rows)] if len(rows) else []):
            run = rows[start:stop]
            jump_s = run[0, 0] - self._passed.rows[-1, 0] if len(self._passed) else np.inf
            is_restart = jump_s < -GAP_MIN_S and not self._is_repeated(run[:RUN_MIN]) and not self._catches_up(run)
            is_short = len(run) < RUN_MIN or (is_restart and np.ptp(run[:, 0]) < RESTART_MIN_S)
            if abs(jump_s) > GAP_MIN_S and is_short:
                self._doubtful = run[-SAMPLES_MAX // 8 :] if stop == len(rows) else self._doubtful
                continue
            if is_restart:
                self.shift_s += RESTART_GAP_S - jump_s
                self._passed.keep_last(0)
            passed.append(self._pass(run))
        return np.vstack(passed)

    def _is_repeated(self, run: Float) -> bool:
        """Whether rows are a second copy of earlier ones, as after a transmission was retried."""
        earlier = self._passed.rows
        return np.array_equal(earlier[np.searchsorted(earlier[:, 0], run[:, 0]).clip(max=len(earlier) - 1)], run)

    def _catches_up(self, run: Float) -> bool:
        """Whether rows that begin in the past leap forward to where the clock was."""
        step_s, resumed = np.diff(run[:, 0]), int(np.argmax(run[:, 0] > self._passed.rows[-1, 0]))
        return bool(resumed and step_s[resumed - 1] > RUN_MIN * np.median(step_s))

    def _pass(self, run: Float) -> Float:
        last = self._passed.rows[-1:] if len(self._passed) else np.full_like(run[:1], -np.inf)
        before = np.vstack([last, run[:-1]])
        # A coarse clock gives several samples the same timestamp, so only an exact copy is left out.
        run = run[(run[:, 0] >= np.maximum.accumulate(before[:, 0])) & (run != before).any(axis=1)]
        self._passed.extend(run)
        self._passed.keep_last(SAMPLES_MAX // 8)
        run[:, 0] += self.shift_s
        return np.asarray(run)


class Series:
    """The latest samples of a sensor. Only `inbox` may be used by other threads; `update` takes in what it holds."""

    def __init__(self, value_count: int) -> None:
        self.inbox = Inbox(value_count)
        self._order = SampleOrder(value_count)
        self._time_s, self._values = RowQueue(), RowQueue((value_count,))

    @property
    def time_s(self) -> Float:
        """(n,) increasing times of the samples."""
        return self._time_s.rows

    @property
    def newest_s(self) -> float:
        """The time of the last sample; minus infinity before the first."""
        return float(self.time_s[-1]) if len(self._time_s) > 1 else -np.inf

    @property
    def has_restarted(self) -> bool:
        """Whether the sensor's clock has gone back."""
        return self._order.shift_s > 0

    def update(self) -> None:
        """Take in the samples that have arrived."""
        if len(rows := self.inbox.take()) and len(rows := self._order.ordered(rows)):
            self.append(rows[:, 0], rows[:, 1:])

    def append(self, time_s: Float, values: Float) -> None:
        """Add samples that are in order. Of those with equal times, the first is kept."""
        is_new = np.diff(time_s, prepend=self.time_s[-1] if len(self._time_s) else -np.inf) > 0
        for queue, new in ((self._time_s, time_s), (self._values, values)):
            queue.extend(new[is_new])
            queue.keep_last(SAMPLES_MAX)

    def covers(self, time_s: Float, beyond_s: float = 0.0) -> NDArray[np.bool_]:
        """Return which times lie between two samples without a gap, or at most `beyond_s` outside of all samples."""
        if len(self._time_s) < 2:
            return np.zeros(np.shape(time_s), bool)
        known_s, left = self.time_s, self._left_samples(time_s)
        is_inside = (time_s >= known_s[0] - beyond_s) & (time_s <= known_s[-1] + beyond_s)
        return np.asarray(is_inside & (known_s[left + 1] - known_s[left] <= GAP_MIN_S))

    def at(self, time_s: Float) -> Float:
        """Interpolate the values (..., k) linearly. They are constant beyond both ends."""
        left = self._left_samples(time_s)
        before_s, before = self.time_s[left], self._values.rows[left]
        fraction = ((time_s - before_s) / (self.time_s[left + 1] - before_s)).clip(0, 1)[..., None]
        return np.asarray(before + fraction * (self._values.rows[left + 1] - before))

    def _left_samples(self, time_s: Float) -> NDArray[np.intp]:
        return (np.searchsorted(self.time_s, time_s) - 1).clip(0, len(self._time_s) - 2)


class RateSeries(Series):
    """Angular rates and their integral. As in a whole log, glitches are repaired and a regular clock is recovered."""

    def __init__(self) -> None:
        super().__init__(3)
        self._raw, self._angle = RowQueue((4,)), RowQueue((3,))  # the latest samples as they came; the integral
        self.first_s = np.nan
        """The time of the log's first sample. It may change slightly while the first ones arrive."""

    def append(self, time_s: Float, values: Float) -> None:
        """Add samples that are in order, and revise those just before them."""
        kept = max(len(self._raw) - REVISED_SAMPLES, 0)  # of the context; these stay as they are
        revised = len(self._raw) - kept
        self._raw.extend(np.column_stack([time_s, values]))
        raw = self._raw.rows
        time_s, rate = _sample_times(raw[:, 0], raw[:, 1:])[kept:], repaired(raw[:, 1:])[0][kept:]
        self._raw.keep_last(CONTEXT_SAMPLES)
        queues = self._time_s, self._values, self._angle
        for queue in queues:
            queue.drop_last(revised)
        if not kept:
            self.first_s = float(time_s[0])
        # The integral continues from the last sample that stays, whose slope needs the one before it.
        earlier_s, earlier_rate, earlier_angle = (queue.rows[-2:] for queue in queues)
        time_s, rate = _strictly_increasing(np.append(earlier_s, time_s)), np.vstack([earlier_rate, rate])
        step = increments(time_s, rate) * (np.diff(time_s) <= GAP_MIN_S)[:, None]
        angle = np.vstack([np.zeros(3), step]).cumsum(axis=0)
        if len(earlier_s):
            angle += earlier_angle[-1] - angle[len(earlier_s) - 1]
        for queue, new in zip(queues, (time_s, rate, angle), strict=True):
            queue.extend(new[len(earlier_s) :])
            queue.keep_last(SAMPLES_MAX)

    def angle(self, time_s: Float) -> Float:
        """Return the integral (..., 3) of the rates by Hermite interpolation. Beyond the ends, the rate continues."""
        left = self._left_samples(time_s)
        since_s, width_s = time_s - self.time_s[left], self.time_s[left + 1] - self.time_s[left]
        inside_s = since_s.clip(0, width_s)
        fraction, beyond_s = (
            (inside_s / width_s)[..., None],
            (since_s - inside_s).clip(-GAP_MIN_S, GAP_MIN_S)[..., None],
        )
        angle, rate_before, rate_after = self._angle.rows[left], self._values.rows[left], self._values.rows[left + 1]
        step, rest = self._angle.rows[left + 1] - angle, 1 - fraction
        bend = (width_s * (width_s <= GAP_MIN_S))[..., None] * (rate_before * rest - rate_after * fraction)
        continued = beyond_s * np.where(beyond_s < 0, rate_before, rate_after)
        return np.asarray(angle + fraction * (step * fraction * (1 + 2 * rest) + bend * rest) + continued)


def _sample_times(stamps_s: Float, rate: Float) -> Float:
    recovered = arrival.sample_times(stamps_s, rate)
    is_plausible = recovered is not None and np.abs(recovered - stamps_s).max() <= arrival.CORRECTION_MAX_S
    return recovered if recovered is not None and is_plausible else clock.spread_ties(stamps_s)


def _strictly_increasing(time_s: Float) -> Float:
    """Delay samples that do not follow the one before. A microsecond is still resolved in Unix time."""
    ramp_s = 1e-6 * np.arange(len(time_s))
    return np.asarray(np.maximum.accumulate(time_s - ramp_s) + ramp_s)
