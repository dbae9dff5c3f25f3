"""Predict from the measured motion how badly a neighbouring frame will fit beyond a frame's edge.

The frames themselves cannot be used, because `solve` need not have the video.
"""

import numpy as np

from stabilize.core import CameraPath, Float, Float32, Motion
from stabilize.core.motion import EDGE_LAG_S, EDGE_UNKNOWN
from stabilize.geometry.crop import place
from stabilize.geometry.frame_rate import rate_factor
from stabilize.geometry.grid import sample
from stabilize.geometry.similarity import complex_points
from stabilize.geometry.smoothing import running_maximum
from stabilize.geometry.visual_motion import moved_points
from stabilize.path.coverage import RAYS, ray_points
from stabilize.path.crop_solver.parameters import MismatchParameters
from stabilize.path.residual import tracked_points
from stabilize.runtime import spool

PAIR_MISMATCH_MAX = 4.0  # rules out all neighbours beyond the pair, and keeps the sum finite


def edge_mismatch(camera: CameraPath, motion: Motion, parameters: MismatchParameters) -> Float32:
    """Return `CameraPath.mismatch` for a camera path without a lens, from the motion that it was fused from."""
    # At a higher frame rate there are more pairs, but the error of their sum is about the same.
    error_unit = parameters.step_error * rate_factor(camera.timeline.interval_s)
    uncertain = np.zeros(len(camera.step)) if camera.error is None else camera.error / error_unit
    total: Float32 = spool.zeros((len(camera.timeline), RAYS), np.float32)
    for pairs in spool.chunks(len(camera.step), total, camera.wobble, motion.mesh, motion.match_residual):
        growth = uncertain[pairs, None] + _scene_change(motion, pairs, parameters)
        growth += _unexplained_motion(camera, motion, pairs, parameters) / parameters.parallax
        total[1:][pairs] = total[pairs.start] + np.cumsum(np.fmin(growth, PAIR_MISMATCH_MAX), axis=0)
    return total


def _scene_change(motion: Motion, pairs: slice, parameters: MismatchParameters) -> Float:
    """Return the mismatch (m, RAYS) that things in the scene add in m pairs, by moving or changing."""
    interval_s, count = motion.timeline.interval_s, pairs.stop - pairs.start
    if motion.edge_change is None:  # All that is known is how much of the frame has tracks that disagree.
        disagreeing = np.zeros(count) if motion.texture is None else motion.texture[pairs] - motion.coverage[pairs]
        return np.outer(np.maximum(disagreeing, 0) * interval_s / parameters.foreground_s, np.ones(RAYS))
    # A pair lies within the comparisons of several later frames. One that failed says nothing about the earlier pairs.
    lag = max(int(EDGE_LAG_S / interval_s), 1)
    change = motion.edge_change[pairs.start : pairs.stop + lag].astype(np.float64)
    is_unknown = change == EDGE_UNKNOWN
    change = running_maximum(np.where(is_unknown, 0, change), lag, before=0)
    growth = (np.maximum(change - parameters.noise_levels, 0) / parameters.change_levels) ** 2 / lag
    return np.where(is_unknown, PAIR_MISMATCH_MAX, growth)[:count]


def _unexplained_motion(camera: CameraPath, motion: Motion, pairs: slice, parameters: MismatchParameters) -> Float:
    """Return how far (m, RAYS) the tracks along the frame's outline depart from step and wobble, in units."""
    points = np.broadcast_to(ray_points(camera.geometry), (pairs.stop - pairs.start, RAYS, 2))
    tracked = tracked_points(motion, pairs, points)
    tracked = np.where(np.isnan(tracked), moved_points(motion, pairs, points), tracked)
    before, after = (sample(camera.wobble[later:][pairs], points, camera.geometry.half_extent) for later in (0, 1))
    distance = np.abs(complex_points(tracked - place(points - before, camera.step[pairs]) - after))
    return np.asarray(np.maximum(distance - parameters.track_noise, 0))
