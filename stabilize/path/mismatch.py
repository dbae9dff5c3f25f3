"""Predict from the measured motion where the renderer will reject a neighbouring frame as a source for the border.

The frames themselves cannot be used, because `solve` need not have the video. Counting only the neighbours that are
almost certain to align would leave more shake than cropping does.
"""

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float, Motion
from stabilize.geometry.crop import place
from stabilize.geometry.frame_rate import rate_factor
from stabilize.geometry.grid import sample
from stabilize.geometry.visual_motion import moved_points
from stabilize.path.coverage import RAYS, ray_points
from stabilize.path.crop_solver.parameters import CoverageParameters
from stabilize.path.residual import tracked_points
from stabilize.runtime import spool

PAIR_MISMATCH_MAX = 4.0  # rules out all neighbours beyond the pair, and keeps the sum finite


def with_mismatch(camera: CameraPath, motion: Motion, parameters: CoverageParameters) -> CameraPath:
    """Return the camera path with `CameraPath.mismatch`, from the motion that it was fused from."""
    whole_frame = np.zeros(len(camera.step))
    if camera.error is not None:
        # At a higher frame rate there are more pairs, but the error of their sum is about the same.
        whole_frame += camera.error / (parameters.step_error * rate_factor(camera.timeline.interval_s))
    if motion.texture is not None:
        disagreeing_area = np.maximum(motion.texture - motion.coverage, 0)
        whole_frame += disagreeing_area * camera.timeline.interval_s / parameters.foreground_s

    total = spool.zeros((len(camera.timeline), RAYS), np.float32)
    for pairs in spool.chunks(len(camera.step), total, camera.wobble, motion.mesh, motion.match_residual):
        growth = whole_frame[pairs, None] + _unexplained_motion(camera, motion, pairs) / parameters.parallax
        total[1:][pairs] = total[pairs.start] + np.cumsum(np.fmin(growth, PAIR_MISMATCH_MAX), axis=0)
    return replace(camera, mismatch=total)


def _unexplained_motion(camera: CameraPath, motion: Motion, pairs: slice) -> Float:
    """Return how far (m, RAYS) the tracks along the frame's outline depart from step and wobble, in units."""
    points = np.broadcast_to(ray_points(camera.geometry), (pairs.stop - pairs.start, RAYS, 2))
    tracked = tracked_points(motion, pairs, points)
    tracked = np.where(np.isnan(tracked), moved_points(motion, pairs, points), tracked)
    before, after = (sample(camera.wobble[later:][pairs], points, camera.geometry.half_extent) for later in (0, 1))
    return np.asarray(np.linalg.norm(tracked - place(points - before, camera.step[pairs]) - after, axis=-1))
