"""Fade the correction out where the tracked motion cannot confirm that it would make the video steadier.

Such steps count as unknown, which raises the price of the crop in the solver's objective, and their wobble is not
corrected. A shot without any confirmed step is left as it is.
"""

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float
from stabilize.geometry.smoothing import true_runs
from stabilize.notes.motion import left_unchanged
from stabilize.path.solvers import is_default_or_plugin
from stabilize.pipeline.stages.fusion import FusedMotion
from stabilize.reporting.doubt import confidence_of_frames
from stabilize.runtime import spool

NOTED_CONFIDENCE = 0.5  # below which the user is told


def confirmed_camera(fused: FusedMotion) -> CameraPath:
    """Return the camera path with its errors and its wobble weighted by the confidence."""
    camera, confidence = fused.camera, _confidence(fused)
    if camera.error is None or confidence.min() == 1:
        return camera
    of_pairs = confidence[:-1]
    error = np.divide(camera.error, of_pairs**2, out=np.full(len(of_pairs), np.inf), where=of_pairs > 0)
    wobble = spool.resized(camera.wobble, len(camera.wobble))  # a copy, disk-backed if it is large
    for chunk in spool.chunks(len(wobble), wobble):
        wobble[chunk] *= confidence[chunk, None, None, None].astype(np.float16)
    return replace(camera, error=error, wobble=wobble)


def confidence_notes(fused: FusedMotion) -> tuple[str, ...]:
    """Return a warning with the times at which the correction has faded out, if there are any."""
    faded = true_runs(_confidence(fused) < NOTED_CONFIDENCE)
    return (left_unchanged(fused.camera.timeline.ranges_s(faded)),) if faded else ()


def _confidence(fused: FusedMotion) -> Float:
    """Return the weight (n,) of each frame's correction. It is 1 with a log, and for what the user has asked for."""
    path, camera = fused.config.path, fused.camera
    is_default_task = is_default_or_plugin(path.solver) and fused.config.render.hyperlapse is None
    is_requested = path.tripod or path.center or path.steady == "subject"
    is_checked = is_default_task and not is_requested and path.output_border == "crop" and fused.rotation is None
    if not is_checked or camera.error is None:
        return np.ones(len(camera.timeline))
    return confidence_of_frames(fused.motion, camera.shots)
