"""The rotation of a camera away from its smoothed orientation.

The orientation is smoothed as a Gaussian mean of quaternions. Unlike Euler angles, they have neither a seam nor poles,
and by symmetry the mean follows a steady turn about any axis exactly.
"""

from dataclasses import dataclass
from itertools import accumulate
from operator import mul

import numpy as np
from scipy.spatial.transform import Rotation, Slerp

from stabilize.metrics.model import Series
from stabilize.metrics.robust.departure import SMOOTH_S
from stabilize.metrics.robust.path import CLOSE_SHARE, MIN_WINDOW_S, in_frames, integrate
from stabilize.metrics.robust.series import TRUNCATE, gaussian, usual_interval_s

CLOCK_ERROR_S = 0.002  # Matroska rounds timestamps to 1 ms, which would be shake in a fast turn
MEAN_LENGTH_MIN = 0.2  # the quaternions cancel to less than this in a spin of over 400 degrees per second
INTERVAL_FRAMES_MAX = 100.0  # limits the samples that a damaged clock can ask for


@dataclass(frozen=True)
class Shake:
    """The shake of one video in each of its frames, in degrees; NaN where it is unknown."""

    t_s: Series
    angles: Series
    """Rotation vectors (N, 3) as yaw (to the right), pitch (up) and roll (clockwise)."""
    jerk: Series
    """Change of the rotation from one frame pair to the next, (N,)."""
    failures: int
    """Number of pairs without a measured rotation."""


def measure_shake(t_s: Series, steps: Series) -> Shake:
    """Return the shake from the camera's rotation vectors (N-1, 3) between frames at t_s (N,); NaN is a failed pair."""
    angles, jerk = np.full((len(t_s), 3), np.nan), np.full(len(t_s), np.nan)
    if len(t_s) >= 3:
        jerk[1:-1] = np.linalg.norm(np.diff(steps / _frame_intervals(t_s)[:, None], axis=0), axis=1)
        for times_s, sums in integrate(t_s, steps).pieces:
            if times_s[-1] - times_s[0] >= MIN_WINDOW_S - 1e-6:
                first = np.searchsorted(t_s, times_s[0], side="right") - 1
                angles[first : first + len(times_s)] = _deviations(times_s, np.diff(sums, axis=0))
    return Shake(t_s, np.degrees(angles[:, [1, 0, 2]]), np.degrees(jerk), int(np.isnan(steps[:, 0]).sum()))


def _frame_intervals(t_s: Series) -> Series:
    """Return the intervals (N-1,) as multiples of the usual one. A repeated timestamp counts as a whole frame."""
    usual_s = usual_interval_s(t_s)
    intervals = np.minimum(np.diff(t_s) / usual_s, INTERVAL_FRAMES_MAX)
    is_whole = (abs(intervals - intervals.round()) * usual_s < CLOCK_ERROR_S) | (intervals < CLOSE_SHARE)
    return np.where(is_whole, np.maximum(intervals.round(), 1), intervals)


def _deviations(t_s: Series, steps: Series) -> Series:
    """Return the rotation vectors (N, 3) from the smoothed to the actual orientations of a continuous path."""
    actual = Rotation.concatenate(list(accumulate(Rotation.from_rotvec(np.vstack([np.zeros(3), steps])), mul)))
    clock = np.append(0, np.cumsum(_frame_intervals(t_s)))
    even_clock = np.linspace(0, clock[-1], round(clock[-1]) + 1)
    sigma = in_frames(SMOOTH_S, np.linspace(t_s[0], t_s[-1], len(even_clock)))
    means = _mean_quaternions(Slerp(clock, actual)(even_clock), sigma)
    is_defined = np.interp(clock, even_clock, np.linalg.norm(means, axis=1)) > MEAN_LENGTH_MIN
    smooth = Slerp(even_clock, Rotation.from_quat(means))(clock)
    return np.where(is_defined[:, None], (smooth.inv() * actual).as_rotvec(), np.nan)


def _mean_quaternions(path: Rotation, sigma: float) -> Series:
    """Return the Gaussian means (N, 4) over `sigma` rows. The ends are mirrored through their last orientation."""
    count, padding = len(path), 0
    while padding <= TRUNCATE * sigma:
        padding += len(path) - 1
        first, last, backwards = path[0], path[-1], path[::-1].inv()
        path = Rotation.concatenate([first * backwards[:-1] * first, path, last * backwards[1:] * last])
    quaternions = path.as_quat()
    is_flipped = (quaternions[1:] * quaternions[:-1]).sum(axis=1) < 0
    quaternions[1:] *= np.cumprod(np.where(is_flipped, -1, 1))[:, None]
    return np.asarray(gaussian(quaternions, sigma)[padding : padding + count])
