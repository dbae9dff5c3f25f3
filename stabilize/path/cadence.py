"""Tell stutter from shake: the motion that an output has once its duplicate and skipped frames are evened out.

Stutter is an error of timing, so it is removed by moving the frames along their own path, as frame interpolation does
(`rendering.retiming`). Shake is a departure from that path, and stays.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.geometry.similarity import Complex
from stabilize.geometry.smoothing import local_mean, running_sum
from stabilize.runtime.interpolation import interpolate_columns

SPREAD_SIGMA_FRAMES = 4.0  # The renderer spreads a duplicate's time over about as many frames, at any frame rate.
CATCH_UP_RATIO = 1.5  # A step after a duplicate that is this much longer than its neighbours spans a lost frame.
PROGRESS_MIN, PROGRESS_MAX = 1e-3, 4.0  # in intervals: the clock must advance, and at most three frames are replaced


@dataclass(frozen=True, slots=True)
class Cadence:
    """The pairs of n frames whose motion does not match their timestamps."""

    is_duplicate: NDArray[np.bool_]
    """(n-1,) the pair ends in a duplicate frame."""
    is_skip: NDArray[np.bool_]
    """(n-1,) the pair spans a skipped frame."""

    @property
    def is_even(self) -> bool:
        """Whether there is no such pair."""
        return not (self.is_duplicate | self.is_skip).any()


def without_stutter(steps: Complex, runs: list[slice], intervals: Float, cadence: Cadence | None) -> Complex:
    """Return steps (n-1, 2) that are evened out within some ranges of pairs. `intervals` are `path_intervals`."""
    if cadence is None:
        return steps
    steps = steps.copy()
    for run in runs:
        progress = _progress(steps[run, 1] / intervals[run], cadence.is_duplicate[run], cadence.is_skip[run])
        if (progress == 1).all():
            continue
        clock = running_sum(progress * intervals[run])
        even = running_sum(local_mean(progress[:, None], SPREAD_SIGMA_FRAMES)[:, 0] * intervals[run])
        even *= clock[-1] / even[-1]
        changes = np.column_stack([np.log(steps[run, 0]), steps[run, 1]])
        even_positions = interpolate_columns(even, clock, running_sum(changes))
        log_rotation, shift = np.diff(even_positions, axis=0).T
        steps[run] = np.column_stack([np.exp(log_rotation), shift])
    return steps


def _progress(velocity: Complex, is_duplicate: NDArray[np.bool_], is_skip: NDArray[np.bool_]) -> Float:
    """Return how many intervals' worth of motion (m,) each pair shows: 1 unless it stops or jumps with the cadence."""
    distinct = np.flatnonzero(~is_duplicate)
    speed = np.pad(np.abs(velocity[distinct]), 1)
    follows_duplicate = np.diff(distinct, prepend=-1) > 1
    is_long = is_skip.copy()
    is_long[distinct] |= follows_duplicate & (speed[1:-1] > CATCH_UP_RATIO * np.maximum(speed[:-2], speed[2:]))
    regular = np.flatnonzero(~is_duplicate & ~is_long)
    if not len(regular):
        return np.ones(len(velocity))
    usual = np.interp(np.arange(len(velocity)), regular, velocity[regular])
    ratio = np.divide(velocity, usual, out=np.ones_like(velocity), where=usual != 0).real
    return np.asarray(ratio.clip(np.where(is_duplicate, PROGRESS_MIN, 1), np.where(is_long, PROGRESS_MAX, 1)))
