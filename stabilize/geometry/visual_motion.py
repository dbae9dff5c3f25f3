"""Apply the motion that was measured in the images to points, and interpolate it where it was not measured.

A background point p of one frame appears at `H_next_prev(p) + mesh(p)` in the next. Coordinates are in the unit frame.
"""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Motion
from stabilize.geometry.grid import sample
from stabilize.geometry.parameters import GapParameters
from stabilize.geometry.smoothing import in_frames, local_mean

CORRELATION_MAX = 0.99  # limit of the correlation between neighbouring steps; at 1, the interpolation divides by zero


def nodes_in_next_frame(motion: Motion, part: slice, nodes: Float) -> Float:
    """Return the positions (m, k, 2) of all k mesh nodes (k, 2) in the next frame, for the m pairs in `part`."""
    homogeneous = np.column_stack([nodes, np.ones(len(nodes))]) @ motion.H_next_prev[part].transpose(0, 2, 1)
    return np.asarray(homogeneous[..., :2] / homogeneous[..., 2:] + motion.mesh[part].reshape(-1, len(nodes), 2))


def moved_points(motion: Motion, pairs: slice, points: Float) -> Float:
    """Return the positions in the next frame of k arbitrary background points (m, k, 2) for each of m pairs."""
    local = sample(motion.mesh[pairs], points, motion.geometry.half_extent)
    return apply_homographies(motion.H_next_prev[pairs], points) + local


def apply_homographies(H_next_prev: Float, points: Float) -> Float:
    """Map each of m sets of points (m, k, 2) by its homography (m, 3, 3)."""
    homogeneous = points @ H_next_prev[:, :, :2].transpose(0, 2, 1) + H_next_prev[:, None, :, 2]
    return np.asarray(homogeneous[..., :2] / homogeneous[..., 2:])


def bridge_gaps(
    values: Float, known: NDArray[np.bool_], interval_s: float = 1 / 30, parameters: GapParameters | None = None
) -> None:
    """Fill the unmeasured steps of one shot with their expected values.

    The motion is modelled as a pan plus shake. The pan is interpolated linearly. The shake is a first-order
    autoregressive process, so its expected value decays from both ends of a gap towards zero.

    Args:
        values: (n, c) steps, that is, c components of the motion of each pair. They are changed in place.
        known: (n,) whether each step was measured. If none was, nothing changes.
        interval_s: Time between frames.
        parameters: Thresholds; None selects the defaults.
    """
    if known.all() or not known.any():
        return
    measured, missing = np.flatnonzero(known), np.flatnonzero(~known)
    shake = _extract_shake(values, known, interval_s, parameters or GapParameters())
    pan = values[measured] - shake
    interpolated_pan = np.column_stack([np.interp(missing, measured, component) for component in pan.T])
    values[missing] = interpolated_pan + _expected_shake(shake, measured, missing)


def _extract_shake(values: Float, known: NDArray[np.bool_], interval_s: float, parameters: GapParameters) -> Float:
    """Return the shake of the known steps: their deviation from the local mean.

    A deviation far above the usual one is a whip pan, so a soft threshold leaves it out. The threshold is based on the
    change from step to step, which a pan hardly affects.
    """
    steps = values[known]
    deviation = steps - local_mean(values, in_frames(parameters.pan_sigma_s, interval_s), known)
    median_change = np.median(np.abs(np.diff(steps, axis=0)), axis=0) if len(steps) > 1 else 0.0
    limit = parameters.shake_medians * median_change
    return np.asarray(deviation * limit**4 / np.maximum(limit**4 + deviation**4, np.finfo(float).tiny))


def _expected_shake(shake: Float, measured: NDArray[np.intp], missing: NDArray[np.intp]) -> Float:
    """Return the conditional mean of the shake at the indices `missing`, given its values at the indices `measured`."""
    adjacent = np.diff(measured) == 1
    first, second = shake[:-1][adjacent], shake[1:][adjacent]
    power = np.maximum((first**2 + second**2).sum(axis=0) / 2, np.finfo(float).tiny)
    correlation = ((first * second).sum(axis=0) / power).clip(0, CORRELATION_MAX)

    # `left` and `right` are the correlations with the nearest measured steps. At the ends of the shot, an index wraps
    # around. Its distance is then negative, and that step has no influence.
    position = np.searchsorted(measured, missing)
    before, after = position - 1, position % len(measured)
    left, right = (
        np.where(distance[:, None] > 0, correlation ** np.abs(distance)[:, None], 0)
        for distance in (missing - measured[before], measured[after] - missing)
    )
    from_before = left * (1 - right**2) * shake[before]
    from_after = right * (1 - left**2) * shake[after]
    return np.asarray((from_before + from_after) / (1 - (left * right) ** 2))
