"""Leave in the roll that is a part of a pan.

A camera that looks up or down and pans about the vertical rolls in its own axes, although its horizon stays level. The
crop has no room to spread a large pan over time. If it spread the pan's roll, it would tilt the scene before and after.
"""

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float
from stabilize.geometry.similarity import to_complex, to_real
from stabilize.geometry.smoothing import in_frames, mirrored_mean, smoothstep
from stabilize.path.prepare.parameters import PanRollParameters


def without_pan_roll(camera: CameraPath, *, parameters: PanRollParameters) -> CameraPath:
    """Return the camera path whose steps lack the roll that is proportional to the speed of a pan."""
    step, interval_s = to_complex(camera.step.copy()), camera.timeline.interval_s
    for shot in camera.shots:
        if shot.stop - shot.start > 2:
            factor, shift = step[shot.start : shot.stop - 1].T
            pan = shift.imag if camera.geometry.lies_on_its_side else shift.real
            factor *= np.exp(-1j * _roll_of_pan(np.angle(factor), pan, interval_s, parameters))
    return replace(camera, step=to_real(step))


def _roll_of_pan(roll: Float, pan: Float, interval_s: float, parameters: PanRollParameters) -> Float:
    """Return the part (m,) of the rolls of m steps that a local regression on their horizontal shifts explains."""
    speed_sigma, window_sigma = (in_frames(sigma_s, interval_s) for sigma_s in parameters.sigmas_s)
    roll, pan = mirrored_mean(roll, speed_sigma), mirrored_mean(pan, speed_sigma)
    pan = pan * smoothstep(np.abs(pan) / interval_s, *parameters.pan_speeds)
    ridge = (parameters.pan_speeds[0] * interval_s) ** 2
    ratio = mirrored_mean(roll * pan, window_sigma) / (mirrored_mean(pan**2, window_sigma) + ridge)
    return np.asarray(ratio.clip(-parameters.ratio_max, parameters.ratio_max) * pan)
