"""Predict from the measured motion where the renderer will reject a neighbouring frame as a source for the border.

The frames themselves cannot be used, because `solve` need not have the video. Counting only the neighbours that are
almost certain to align would leave more shake than cropping does.
"""

from collections.abc import Callable

import numpy as np

from stabilize.core import CameraPath, Float, Float32, Motion
from stabilize.core.motion import EDGE_LAG_S, EDGE_UNKNOWN
from stabilize.geometry.crop import place
from stabilize.geometry.frame_rate import rate_factor
from stabilize.geometry.grid import sample
from stabilize.geometry.smoothing import running_maximum
from stabilize.geometry.visual_motion import moved_points
from stabilize.path.coverage import RAYS, ray_points
from stabilize.path.crop_solver.parameters import CoverageParameters
from stabilize.path.residual import tracked_points
from stabilize.runtime import spool

PAIR_MISMATCH_MAX = 4.0  # rules out all neighbours beyond the pair, and keeps the sum finite


def border_mismatch(camera: CameraPath, motion: Motion, parameters: CoverageParameters) -> Float32:
    """Return `CameraPath.mismatch` for a filled border, from the motion that the path was fused from.

    Such a border is wide, so parallax counts too. The camera path must have no lens.
    """

    def growth(pairs: slice) -> Float:
        return (
            _seen_growth(motion, pairs, parameters) + _unexplained_motion(camera, motion, pairs) / parameters.parallax
        )

    return _running_total(camera, motion, growth, parameters)


def strip_mismatch(camera: CameraPath, motion: Motion, parameters: CoverageParameters) -> Float32 | None:
    """Return `CameraPath.mismatch` for the strips of a crop; None if the analysis has not looked at the edge."""
    if motion.edge_change is None:
        return None
    return _running_total(camera, motion, lambda pairs: _seen_growth(motion, pairs, parameters), parameters)


def _running_total(
    camera: CameraPath, motion: Motion, growth: Callable[[slice], Float], parameters: CoverageParameters
) -> Float32:
    """Return the sum (n, RAYS) of the `growth` (m, RAYS) in all earlier pairs, and of their uncertainty."""
    # At a higher frame rate there are more pairs, but the error of their sum is about the same.
    error_unit = parameters.step_error * rate_factor(camera.timeline.interval_s)
    uncertain = np.zeros(len(camera.step)) if camera.error is None else camera.error / error_unit
    total: Float32 = spool.zeros((len(camera.timeline), RAYS), np.float32)
    for pairs in spool.chunks(len(camera.step), total, camera.wobble, motion.mesh, motion.match_residual):
        added = np.fmin(uncertain[pairs, None] + growth(pairs), PAIR_MISMATCH_MAX)
        total[1:][pairs] = total[pairs.start] + np.cumsum(added, axis=0, dtype=np.float64)
    return total


def _seen_growth(motion: Motion, pairs: slice, parameters: CoverageParameters) -> Float:
    """Return the mismatch (m, RAYS) that things in the scene add in m pairs, by moving or changing."""
    interval_s, count = motion.timeline.interval_s, pairs.stop - pairs.start
    if motion.edge_change is None:  # All that is known is how much of the frame has tracks that disagree.
        disagreeing = 0 * motion.coverage if motion.texture is None else np.maximum(motion.texture - motion.coverage, 0)
        return np.tile(disagreeing[pairs, None] * interval_s / parameters.foreground_s, RAYS).astype(np.float64)
    # A pair lies within the comparisons of several later frames. One that failed says nothing about the earlier pairs.
    lag = max(int(EDGE_LAG_S / interval_s), 1)
    change = motion.edge_change[pairs.start : pairs.stop + lag].astype(np.float64)
    is_unknown = change == EDGE_UNKNOWN
    change = running_maximum(np.where(is_unknown, 0, change), lag, before=0)
    growth = np.maximum(change - parameters.edge_noise_levels, 0) / parameters.edge_levels / lag
    return np.where(is_unknown, PAIR_MISMATCH_MAX, growth)[:count]


def _unexplained_motion(camera: CameraPath, motion: Motion, pairs: slice) -> Float:
    """Return how far (m, RAYS) the tracks along the frame's outline depart from step and wobble, in units."""
    points = np.broadcast_to(ray_points(camera.geometry), (pairs.stop - pairs.start, RAYS, 2))
    tracked = tracked_points(motion, pairs, points)
    tracked = np.where(np.isnan(tracked), moved_points(motion, pairs, points), tracked)
    before, after = (sample(camera.wobble[later:][pairs], points, camera.geometry.half_extent) for later in (0, 1))
    return np.asarray(np.linalg.norm(tracked - place(points - before, camera.step[pairs]) - after, axis=-1))
