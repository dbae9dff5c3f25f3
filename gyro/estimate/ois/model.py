"""Predict the shift of a lens with optical image stabilisation (OIS) from the gyro's angular rates.

The lens is a controller that the same gyro drives. It moves against pitch and yaw, returns to its centre so that a pan
can pass, and cannot leave its housing. Along each image axis, that is a leaky integrator with an end stop:

    d shift / dt = gain * rate - shift / centring_time,    |shift| <= stroke

Shifts are in focal lengths, which for such small values equal radians. See "Optical image stabilisation" in
docs/internals/method.md.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.log import Float
from stabilize.runtime.interpolation import interpolate_columns

# Rows that turn a rotation about the camera's axes into the shift (right, down) that keeps the image in place.
SHIFT_PER_ROTATION = np.array([[0.0, 1, 0], [-1, 0, 0]])
STEP_S = 0.004  # time step of the simulation, about that of a lens's own position sensor
SETTLING_S = 2  # whole seconds that are simulated before a shift is needed
MEMORY_CENTRING_TIMES = 8  # The lens has forgotten its position after this many centring times.
DIFFERENCE_STEP = 1e-4
CENTRING_RANGE_S = (0.01, 10.0)  # bounds that keep the simulation stable and its memory finite


@dataclass(frozen=True, slots=True)
class OisModel:
    """The controller of a stabilising lens. The default is a camera without OIS."""

    gain: float = 0.0
    """Fraction of a fast rotation that the lens cancels."""
    centring_s: tuple[float, float] = (0.2, 0.2)
    """Time constants with which it returns to the centre, horizontally and vertically."""
    stroke_rad: float = 0.025
    """Largest shift from the centre along each axis."""
    delay_s: float = 0.0
    """Time by which the lens lags behind the logged rates."""

    @property
    def vector(self) -> Float:
        """The unknowns (5,) of a fit: the gain, three logarithms and the delay.

        The two centring times are similar, so they are given as the mean and half the difference of their logarithms.
        """
        horizontal, vertical = np.log(self.centring_s)
        logarithms = (horizontal + vertical) / 2, (horizontal - vertical) / 2, np.log(self.stroke_rad)
        return np.array([self.gain, *logarithms, self.delay_s])

    def plus(self, delta: Float) -> OisModel:
        """Apply an update (5,) of `vector`."""
        if not delta.any():
            return self
        gain, mean, half_difference, log_stroke, delay_s = (self.vector + delta).tolist()
        log_centring = np.clip([mean + half_difference, mean - half_difference], *np.log(CENTRING_RANGE_S))
        horizontal_s, vertical_s = np.exp(log_centring).tolist()
        return OisModel(gain, (horizontal_s, vertical_s), float(np.exp(min(log_stroke, 0))), delay_s)

    def simulate(self, time_s: Float, step_rad: Float, start: Float | None = None) -> Float:
        """Return the shift (2, n) to the right and down, `delay_s` after some times (n,).

        `step_rad` (3, n - 1) is the camera's rotation between those times, about its own axes. `start` (2,) is the
        first shift; None for the centre.

        One step maps the shift s to clip(decay * s + drive, low, high). Two such maps in a row form another one, so
        all steps are composed in a logarithmic number of array operations (Hillis and Steele 1986).
        """
        decay = np.exp(-np.diff(time_s) / np.array(self.centring_s)[:, None])
        drive = self.gain * (SHIFT_PER_ROTATION @ step_rad) * np.sqrt(decay)  # it acts in the middle of the step
        limits = np.multiply.outer([-1, 1], np.full_like(drive, self.stroke_rad))
        span = 1  # the number of steps that each map covers
        while span < drive.shape[1] and decay[:, span:].max() > np.exp(-MEMORY_CENTRING_TIMES):
            earlier, later = np.s_[..., :-span], np.s_[..., span:]
            limits[later] = np.clip(decay[later] * limits[earlier] + drive[later], *limits[later])
            drive[later] += decay[later] * drive[earlier]
            decay[later] = decay[later] * decay[earlier]
            span *= 2
        first = np.zeros((2, 1)) if start is None else start[:, None]
        return np.hstack([first, (decay * first + drive).clip(*limits)])


@dataclass(frozen=True, slots=True)
class LensDrive:
    """The camera's rotation that drives the lens, during the parts of a video in which its shift is needed."""

    time_s: Float
    """(n,) video times, from `simulation_times`."""
    step_rad: Float
    """(3, n - 1) rotation between those times, about the camera's axes."""

    def shift(self, model: OisModel, t_s: Float) -> Float:
        """Return the shift (2, ...) of a lens at video times of any shape."""
        path = model.simulate(self.time_s, self.step_rad)
        return interpolate_columns(t_s - model.delay_s, self.time_s, path.T, axis=0)

    def shift_derivatives(self, model: OisModel, t_s: Float, is_needed: NDArray[np.bool_]) -> Float:
        """Return the derivatives (8, 2, ...) of `shift` by finite differences; 0 for those (8,) that are not needed.

        The first five are with respect to `OisModel.vector`, and the others to a rotation of the camera's axes.
        """
        shift = self.shift(model, t_s)
        derivatives = np.zeros((len(is_needed), *shift.shape))
        for index in np.flatnonzero(is_needed):
            model_step, angle = np.split(DIFFERENCE_STEP * np.eye(len(is_needed))[index], [-3])
            rotated = LensDrive(self.time_s, self.step_rad + np.cross(angle, self.step_rad, axis=0))
            derivatives[index] = (rotated.shift(model.plus(model_step), t_s) - shift) / DIFFERENCE_STEP
        return derivatives


def simulation_times(needed_s: Float) -> Float:
    """Return times at every STEP_S that cover the given ones. Long intervals between those are skipped."""
    seconds = np.unique(np.unique(np.floor(needed_s))[:, None] + np.arange(-SETTLING_S, 2))
    return np.ravel(seconds[:, None] + np.arange(0, 1, STEP_S))
