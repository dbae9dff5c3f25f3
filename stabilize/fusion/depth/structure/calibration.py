"""The focal length, lens distortion and readout time of a video, from a few of its windows."""

from __future__ import annotations

import numpy as np

from stabilize.core import Float
from stabilize.fusion.depth.structure.bundle import (
    INTRINSICS_MAX,
    INTRINSICS_MIN,
    Prior,
    fit_intrinsics,
    fit_rotation,
    fit_structure,
)
from stabilize.fusion.depth.structure.model import LOG_FOCAL, READOUT, frame_rates
from stabilize.fusion.depth.structure.windows import Observations, gyro_steps
from stabilize.fusion.self_calibration import FOCAL_TYPICAL_UNITS
from stabilize.geometry.rotation import CameraRotation

WINDOWS = 3  # spread over the video; a short one uses every other window, to save time
PRIOR_MEAN = np.array([np.log(FOCAL_TYPICAL_UNITS), 0, 0, 0])
PRIOR_STD = np.array([0.3, 0.05, 0.5, 0.5])
# The errors of neighbouring matches are not independent, so a fit overstates its precision by about this factor.
OVERCONFIDENCE = 3.0
READOUT_FRAMES = 3000  # of the log, from which its readout time is recovered


def calibrate(observations: Observations) -> Float:
    """Return the intrinsics (4,) of `structure.model`: those of the gyro log's camera, or an estimate."""
    if observations.rotation is not None:
        return _of_log(observations.rotation, observations.intervals)
    spans = observations.spans()
    longest = max((span.stop - span.start for span in spans), default=0)
    spans = [span for span in spans if 2 * (span.stop - span.start) > longest]
    count = min(WINDOWS, (len(spans) + 1) // 2)
    belief = Prior(PRIOR_MEAN, np.diag((OVERCONFIDENCE / PRIOR_STD) ** 2))
    for index in range(count):
        window = observations.window(spans[(2 * index + 1) * len(spans) // (2 * count)])
        fit, information = fit_intrinsics(window, fit_structure(window, fit_rotation(window, belief.mean)), belief)
        belief = Prior(fit.state.intrinsics, belief.information + information)
    return belief.mean


def _of_log(rotation: CameraRotation, intervals: Float) -> Float:
    """Return the focal length of the log's lens, and the readout time that its rotation within frames implies."""
    intrinsics = np.zeros(4)
    intrinsics[LOG_FOCAL] = np.log(rotation.lens.focal)
    first = int(np.argmax(rotation.in_use))
    rotation, axis = rotation.part(slice(first, first + READOUT_FRAMES)), 0 if rotation.by_columns else 1
    if len(rotation.known) > 1:
        rate = frame_rates(gyro_steps(rotation)[0], intervals[first : first + READOUT_FRAMES - 1])
        weighted, during = rate * rotation.weight[:, None], rotation.line_turn[:, -1] - rotation.line_turn[:, 0]
        readout = (weighted * during).sum() / max((weighted * rate).sum(), 1e-12) / (2 * rotation.half_extent[axis])
        intrinsics[READOUT][axis] = np.clip(readout, INTRINSICS_MIN[-1], INTRINSICS_MAX[-1])
    return intrinsics
