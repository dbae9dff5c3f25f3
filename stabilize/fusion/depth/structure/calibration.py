"""Estimate a camera's intrinsics for the bundle adjustment.

They are four numbers: the log of the focal length in units, a coefficient of radial distortion, and the rolling
shutter's delay along x and y in frame intervals per unit.
"""

import numpy as np

from stabilize.core import Float
from stabilize.fusion.depth.structure.bundle import fit_intrinsics, fit_rotation, fit_structure
from stabilize.fusion.depth.structure.gauss_newton import INTRINSICS_MAX, INTRINSICS_MIN, Prior
from stabilize.fusion.depth.structure.model import LOG_FOCAL, READOUT, frame_rates
from stabilize.fusion.depth.structure.windows import Observations, gyro_steps
from stabilize.fusion.gyro.parameters import DEFAULT_LOG_PARAMETERS
from stabilize.geometry.rotation import CameraRotation

FOCAL_TYPICAL_UNITS = DEFAULT_LOG_PARAMETERS.self_calibration.focal_typical_units
PRIOR_MEAN = np.array([np.log(FOCAL_TYPICAL_UNITS), 0, 0, 0])  # a typical lens without distortion, and a global shutter
READOUT_FRAMES = 3000  # largest number of frames from which the readout time of a gyro log is recovered


def calibrate(observations: Observations) -> Float:
    """Return the intrinsics (4,), from the gyro log if there is one, and otherwise from the tracks.

    A few long windows, evenly spread over the video, are fitted in turn. Each result is the prior of the next fit.
    """
    if observations.rotation is not None:
        return _intrinsics_from_log(observations.rotation, observations.intervals)
    parameters = observations.parameters.calibration
    spans = observations.spans()  # the range of pairs of each window
    longest = max((span.stop - span.start for span in spans), default=0)
    spans = [span for span in spans if 2 * (span.stop - span.start) > longest]
    count = min(parameters.windows, (len(spans) + 1) // 2)  # at most every other window, to save time
    # The fits overstate their precision, so the prior is strengthened by the same factor.
    belief = Prior(PRIOR_MEAN, np.diag((parameters.overconfidence / np.array(parameters.prior_std)) ** 2))
    for index in range(count):
        middle = (2 * index + 1) * len(spans) // (2 * count)  # the middle of one of `count` equal parts of the list
        window = observations.window(spans[middle])
        fit = fit_structure(window, fit_rotation(window, belief.mean))
        fit, information = fit_intrinsics(window, fit, belief)
        belief = Prior(fit.state.intrinsics, belief.information + information)
    return belief.mean


def _intrinsics_from_log(rotation: CameraRotation, intervals: Float) -> Float:
    """Return the intrinsics (4,) of a gyro log's camera, given the relative frame intervals (n-1,).

    The distortion is 0, because the log's lens model has removed it from the matches. The readout time is the
    least-squares ratio of the rotation between the first and the last scan line to the angular velocity.
    """
    intrinsics = np.zeros(4)
    intrinsics[LOG_FOCAL] = np.log(rotation.lens.focal)
    first = int(np.argmax(rotation.in_use))
    rotation = rotation.part(slice(first, first + READOUT_FRAMES))
    axis = 0 if rotation.by_columns else 1
    if len(rotation.known) > 1:
        rate = frame_rates(gyro_steps(rotation)[0], intervals[first : first + READOUT_FRAMES - 1])
        weighted_rate = rate * rotation.weight[:, None]
        readout_rotation = rotation.line_turn[:, -1] - rotation.line_turn[:, 0]
        readout_intervals = (weighted_rate * readout_rotation).sum() / max((weighted_rate * rate).sum(), 1e-12)
        readout = readout_intervals / (2 * rotation.half_extent[axis])
        intrinsics[READOUT][axis] = np.clip(readout, INTRINSICS_MIN[-1], INTRINSICS_MAX[-1])
    return intrinsics
