"""The rotation of a camera and the shift of its lens, at any time on the log's clock."""

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.arrays import Float
from stabilize.gyro.estimate.ois import model as ois_model

from .camera import StreamCamera
from .samples import RateSeries, Series

EXTRAPOLATED_S = 0.01  # before the first sample and after the newest one, in which the middle of a frame may lie
SIMULATED_MAX_S = 600.0  # of the lens at once
ERROR_SIGMAS = np.linspace(-2.5, 2.5, 21)  # at which a normally distributed error of the time is sampled
TIMING_ERROR_MAX_S = 0.04  # A larger error comes from frames that one clip has lost, and says little about the next.


class Sensors:
    """Combines the samples with the calibration. Without OIS samples, the profile's model predicts the lens."""

    def __init__(self, camera: StreamCamera, rates: RateSeries, ois: Series) -> None:
        self.rates = rates
        self.bias_rad_s = np.zeros(3)
        """About the camera's axes."""
        self.unit_factor = 1.0
        """Corrects a unit of the rates that was guessed wrongly."""
        self._camera, self._logged, self._predicted = camera, ois, Series(2)

    @property
    def newest_s(self) -> float:
        """The time up to which all sensors have samples."""
        ois_s = self._logged.newest_s + self._camera.ois_shift_s if self._has_logged_ois else np.inf
        return min(self.rates.newest_s, ois_s)

    @property
    def _has_logged_ois(self) -> bool:
        return self._camera.ois_scale is not None and len(self._logged.time_s) > 1

    def covers(self, time_s: Float) -> NDArray[np.bool_]:
        """Return at which times all sensors have samples. The rates alone would undo what the lens has corrected."""
        is_covered = self.rates.covers(time_s, EXTRAPOLATED_S)
        if self._has_logged_ois:
            is_covered &= self._logged.covers(time_s - self._camera.ois_shift_s, EXTRAPOLATED_S)
        return is_covered

    def poses(self, time_s: Float) -> Float:
        """Return (..., 5): the integral of the rates about the camera's axes, and the shift of the image in pixels.

        Only differences between nearby times have a meaning.
        """
        poses = np.zeros((*time_s.shape, 5))
        poses[..., :3] = self._angle(time_s) - (time_s[..., None] - self.rates.first_s) * self.bias_rad_s
        camera = self._camera
        if camera.ois_scale is not None and self._has_logged_ois:
            poses[..., 3:] = self._logged.at(time_s - camera.ois_shift_s) @ camera.ois_scale.T
        elif camera.ois_model is not None:
            self._simulate_lens(camera.ois_model)
            if len(self._predicted.time_s) > 1:
                poses[..., 3:] = camera.lens.K[0, 0] * self._predicted.at(time_s - camera.ois_model.delay_s)
        return poses

    def expected_poses(self, time_s: Float) -> Float:
        """Return the mean of the `poses` over the error of the times.

        A vibration that is corrected more than a sixth of its period off its time gets stronger. The mean is the
        estimate with the least squared error: it keeps slow motion, and leaves out what cannot be timed.
        """
        error_s = min(self._camera.timing_error_s, TIMING_ERROR_MAX_S)
        if not error_s:
            return self.poses(time_s)
        weights = np.exp(-0.5 * ERROR_SIGMAS**2)
        return np.asarray(weights / weights.sum() @ self.poses(time_s[..., None] + error_s * ERROR_SIGMAS))

    def _angle(self, time_s: Float) -> Float:
        return np.asarray(self.rates.angle(time_s) @ (self.unit_factor * self._camera.mount.T))

    def _simulate_lens(self, model: ois_model.OisModel) -> None:
        """Continue the predicted shift up to the newest rate."""
        sample_s, last_s = self.rates.time_s, self._predicted.newest_s
        if sample_s[-1] < last_s + ois_model.STEP_S:
            return
        earliest_s = sample_s[np.searchsorted(sample_s, sample_s[-1] - SIMULATED_MAX_S)]
        is_continued = last_s >= earliest_s
        time_s = np.arange(max(last_s, earliest_s), sample_s[-1] + 1e-6, ois_model.STEP_S)
        start = self._predicted.at(np.array(last_s)) if is_continued else None
        self._predicted.append(time_s, model.simulate(time_s, np.diff(self._angle(time_s), axis=0).T, start).T)
