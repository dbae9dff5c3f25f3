"""What the steadiness of each frame is weighed against, and how a solution changes that, around where it must.

Where a crop enlarges more shake than it removes, the view counts for more; where the crop breathes, its zoom does; and
where little shake is left, that little does, so that a lightly shaking camera comes out still.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.fields.smoothing import gaussian_mean, in_frames, running_maximum
from stabilize.path.compare import shake_ratios, zoom_ripple
from stabilize.path.terms import SolverInput

VIEW_GROWTH, ZOOM_GROWTH = 4.0, 8.0  # of a factor from one solution to the next
SHAKE_RATIO_MAX = 1.02  # of the input's shake: above, the next solution crops less there
ZOOM_RIPPLE_MAX = 9e-3  # RMS of the crop's log scale about its smooth: above, the next solution zooms less there
SUBJECT_SHARE = 0.05  # of the picture, from which on the background behind a subject is compared by itself as well
GUARD_S = 0.25  # before and after such frames, that are treated like them
FADE_S = 0.5  # standard deviation of the change to and fro
CALM_UNITS = 0.007  # RMS of the shake that is left (2.2 px of 640), below which it counts for more,
CALM_FACTOR_MAX = 4.0  # and by how much at most
CALM_S = 1.0  # standard deviation of the window of that RMS
UNCERTAIN_UNITS = 0.0014  # standard error of a step (0.45 px of 640) from which the view counts for more,
VIEW_FACTOR_MAX = 30.0  # and by how much at most


@dataclass(frozen=True, slots=True)
class Balance:
    """Factors of the parts of the objective for n frames."""

    view: Float
    """(n,) of the reward for the width that is kept."""
    zoom: Float
    """(n,) of the penalty of the crop's breathing."""
    shake: Float
    """(n,) of the penalty of shake."""
    roll: Float
    """(n,) radians, of the crop in the solution before: along it the scale is a linear function of the pose."""

    @classmethod
    def even(cls, frames: int) -> Balance:
        """All factors 1."""
        return cls(np.ones(frames), np.ones(frames), np.ones(frames), np.zeros(frames))


def first_balance(data: SolverInput, frames: slice) -> Balance:
    """Return the balance of a first solution. The view counts for more where the steps are mostly uncertain.

    Such steps wander, and a crop that follows them adds shake. A tripod or a level horizon gets its crop regardless.
    """
    even = Balance.even(frames.stop - frames.start)
    if data.error is None or data.config.tripod or data.config.horizon_deg is not None:
        return even
    certain = 1 / (1 + (data.error[frames.start : frames.stop - 1] / UNCERTAIN_UNITS) ** 4)
    mostly = gaussian_mean(np.append(certain[0], certain), in_frames(CALM_S, data.interval_s))
    return replace(even, view=1 / np.maximum(mostly**2, 1 / VIEW_FACTOR_MAX))


def with_calm(balance: Balance, poses: Float, interval_s: float) -> Balance:
    """With the roll of a solution's crop, and the factor of the shake by what is left of it: crop and smooth path
    (n, 2, 4).
    """
    left = np.sum((poses[:, 0, 2:] - poses[:, 1, 2:]) ** 2, axis=1)
    mean = np.maximum(gaussian_mean(left, in_frames(CALM_S, interval_s)), 1e-12)
    roll = np.arctan2(poses[:, 0, 1], poses[:, 0, 0])
    return replace(balance, shake=(CALM_UNITS**2 / mean).clip(1, CALM_FACTOR_MAX), roll=roll)


def after_solution(balance: Balance, data: SolverInput, frames: slice, pose: Float) -> Balance:
    """The balance for the next solution, from the crop poses (n, 4) of this one; the same object where it may stand."""
    intervals = data.intervals[frames.start : frames.stop - 1]
    shakier = np.maximum(*shake_ratios(data.camera, frames, pose, intervals, data.interval_s)) > SHAKE_RATIO_MAX
    if data.background is not None and data.background.subject is not None:
        _, swaying = shake_ratios(data.background, frames, pose, intervals, data.interval_s)
        shakier |= (swaying > SHAKE_RATIO_MAX) & (data.background.subject.share[frames] > SUBJECT_SHARE)
    restless = shakier | (zoom_ripple(pose, data.interval_s) > ZOOM_RIPPLE_MAX)
    if not restless.any():
        return balance
    return Balance(
        balance.view * VIEW_GROWTH ** faded(shakier, data.interval_s),
        balance.zoom * ZOOM_GROWTH ** faded(restless, data.interval_s),
        balance.shake,
        np.arctan2(pose[:, 1], pose[:, 0]),
    )


def faded(frames: NDArray[np.bool_], interval_s: float) -> Float:
    """1 at the given frames (n,) and GUARD_S around, falling smoothly to 0."""
    guard = 2 * round(in_frames(GUARD_S, interval_s)) + 1
    wide = running_maximum(frames.astype(np.float64), guard + 2 * round(in_frames(2 * FADE_S, interval_s)))
    return np.asarray(gaussian_mean(wide, in_frames(FADE_S, interval_s)).clip(0, 1))
