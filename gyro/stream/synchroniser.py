"""Keep a live log synchronised with its video, and decide how far it is trusted in each frame.

The log is trusted while subtracting its prediction makes the image's motion smoother. Each pair adds the logarithm of
that ratio to the log odds. When they reach their lower bound, the offset is given up and searched again.
Steps repeat, so a stated start that is wrong by a stride is trusted too. It is therefore compared with a search.
"""

from typing import Literal, NamedTuple

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.arrays import Float

from .camera import StreamCamera
from .image_motion import BAND_POSITIONS, RotationBasis
from .offset import REFERENCE_INTERVAL_S, Comparison, OffsetFilter
from .samples import RateSeries, Series
from .search import HISTORY_S, RIVAL_DISTANCE_S, STEP_S, Found, MotionHistory
from .sensors import Sensors

NOISE_SIGMAS, TOLERANCE_PX = 3.0, 0.1  # A residual is noise within so many standard errors, plus this tolerance.
EVIDENCE_GAIN = 2.0  # from the logarithm of a ratio of energies to log odds
TRUSTED_LOG_ODDS, LOG_ODDS_MIN, LOG_ODDS_MAX = 4.0, -12.0, 16.0
ENERGY_MEMORY_S = 0.25
FADE_IN_S = 0.2
SEARCH_INTERVAL_S, SEARCH_SAMPLES_PER_S = 0.25, 20_000  # of video between two searches; longer in a long log
SAME_OFFSET_S = 0.015
CHECK_INTERVAL_S = 1.0  # between two searches that check a stated start, until one of them has a clear result
GAIN_RANGE = 0.4, 2.0  # of the image's motion over the log's; OIS lowers it
BIAS_PRIOR_RAD_S, BIAS_MAX_RAD_S = 0.02, 0.1  # standard deviation, and limit
BIAS_WALK_RAD_S, BIAS_NOISE_RAD_S = 3e-4, 0.003  # its change in a second, and the error of a second's measurement
PARALLAX_MEMORY_S, HIDDEN_PARALLAX = 0.5, 3.0  # So many times the parallax that is seen may pass for rotation.

type State = Literal["in use", "unconfirmed", "unsynchronised", "late"]


class ImageMotion(NamedTuple):
    """The measured motion of the image from the previous frame."""

    displacement_px: Float
    """(k, 2) of the synchroniser's points."""
    error_px: float
    """Its standard error."""


class Synchroniser:
    """Takes the frames of a video in their order. Their times are those of `StreamCamera.middle_s`.

    Args:
        camera: The calibration.
        rates: The gyroscope's samples.
        ois: The samples of the lens, if there are any.
        points_px: (k, 2) points of the frame, whose motion is measured. None if the image is not tracked.
    """

    def __init__(self, camera: StreamCamera, rates: RateSeries, ois: Series, points_px: Float | None) -> None:
        self.sensors = Sensors(camera, rates, ois)
        self.state: State = "unsynchronised"
        """Of the last frame."""
        self._camera = camera
        self._basis = None if points_px is None else RotationBasis(camera.lens, points_px, by_columns=camera.by_columns)
        self._filter = None if camera.offset_s is None else OffsetFilter(camera.offset_s, camera.drift)
        self._is_from_first_sample = camera.is_from_first_sample
        self._is_unchecked, self._next_check_s = camera.is_from_first_sample, -np.inf
        self._history, self._next_search_s = MotionHistory(), -np.inf
        self._last_s = -np.inf
        self._log_odds, self._mean_energy = 0.0, 0.0
        self._weight = 1.0 if points_px is None else 0.0
        self._bias_variance = BIAS_PRIOR_RAD_S**2
        self._parallax: Float | float = 0.0  # the mean velocity that no rotation explains

    @property
    def offset_s(self) -> float:
        """The log's time minus a frame's; NaN while it is unknown."""
        if self._filter is None:
            return np.nan
        return self._filter.offset_s + (self.sensors.rates.first_s if self._is_from_first_sample else 0.0)

    @property
    def is_timed(self) -> bool:
        """Whether there is an offset, even if the image has not confirmed it."""
        return self._filter is not None

    def add(self, time_s: float, image: ImageMotion | None) -> float:
        """Return the log's weight in the next frame, from 0 to 1. `image` is None if no motion was measured."""
        interval_s, self._last_s = time_s - self._last_s, time_s
        if not 0 < interval_s < HISTORY_S:  # the first frame, or a jump of the frames' own clock
            interval_s, image = REFERENCE_INTERVAL_S, None
            self._history, self._next_search_s = MotionHistory(), -np.inf
        if self._filter is not None:
            self._filter.advance(interval_s)
        shown = None
        if self._basis is not None:
            shown = self._split(image, interval_s)
            self._history.add(time_s, shown)
            is_lost = self.state in ("unsynchronised", "late")
            if is_lost and time_s >= self._next_search_s:
                self._search(time_s)
            elif not is_lost and self._is_unchecked and time_s >= self._next_check_s:
                self._check_stated_start(time_s)

        is_covered = self.sensors.covers(time_s + self.offset_s - np.array([interval_s, 0]))
        if self._filter is None or not is_covered[1]:
            if self.state == "in use":
                self._history.keep_last(0)
            self.state = "unsynchronised" if self._filter is None else "late"
            self._log_odds, target = min(self._log_odds, 0.0), 0.0
        elif image is None or shown is None or not is_covered[0]:
            # Where the image shows nothing, the log is all there is, unless it has just been wrong.
            target = float(self._log_odds >= 0) if image is None else self._weight
        else:
            target = self._compare(shown, image.error_px, time_s, interval_s)
        if self._filter is not None and (image is None or not is_covered.all()):
            self._filter.interrupt()
        if self._filter is not None and is_covered[1]:
            self.state = "in use" if target > 0 else "unconfirmed"
        self._weight = min(target, self._weight + interval_s / FADE_IN_S)
        return self._weight

    def _split(self, image: ImageMotion | None, interval_s: float) -> Float | None:
        """Return the motion (3,) that a rotation may have caused, and average the rest."""
        if image is None or self._basis is None:
            return None
        shown, rest = self._basis.split(image.displacement_px)
        self._parallax += (rest / interval_s - self._parallax) * min(interval_s / PARALLAX_MEMORY_S, 1)
        return shown

    def _compare(self, shown: Float, error_px: float, time_s: float, interval_s: float) -> float:
        """Update the offset, the bias and the log odds by one pair, and return the weight that it deserves."""
        assert self._filter is not None and self._basis is not None
        frames = min(interval_s / REFERENCE_INTERVAL_S, 1.0)
        noise = (NOISE_SIGMAS * self._basis.per_px * error_px) ** 2 + (frames * TOLERANCE_PX) ** 2
        log_s = time_s + self.offset_s + (self._filter.candidates_s - self._filter.offset_s)
        before, after = self._position(np.array([log_s - interval_s, log_s]))
        pair = self._filter.compare(shown, after - before, noise, interval_s)
        if pair is None:
            return float(self._log_odds > 0) * self._weight

        def evidence(baseline: float) -> float:
            return EVIDENCE_GAIN * float(np.log((noise + baseline) / (noise + pair.unexplained_energy)))

        # One pair cannot decide: it may be a duplicate frame, or the tracker may have failed.
        change = frames * float(np.clip(evidence(pair.shown_energy), -TRUSTED_LOG_ODDS, TRUSTED_LOG_ODDS))
        self._log_odds = min(self._log_odds + change, LOG_ODDS_MAX)
        if self._log_odds < LOG_ODDS_MIN:
            self._filter, self.state = None, "unsynchronised"
            self._history.keep_last(2 * ENERGY_MEMORY_S)  # what came before belongs to the old offset
            return 0.0
        # The image's acceleration passes through zero now and then, which must not count against the log.
        own_evidence = min(evidence(max(pair.shown_energy, self._mean_energy)), 0.0)
        self._mean_energy += (pair.shown_energy - self._mean_energy) * min(interval_s / ENERGY_MEMORY_S, 1)
        weight = float(np.clip(min(self._log_odds / TRUSTED_LOG_ODDS - 1, 1) + own_evidence / TRUSTED_LOG_ODDS, 0, 1))
        if self._log_odds > TRUSTED_LOG_ODDS:
            self._update_bias(pair, noise, interval_s)
        return weight

    def _update_bias(self, pair: Comparison, noise: float, interval_s: float) -> None:
        """Apply a Kalman filter to the residual, which measures the bias unless the camera also travels."""
        assert self._basis is not None
        px_per_rad = float(np.abs(self._basis.per_rad[0, 0]))
        parallax_rad_s = HIDDEN_PARALLAX * float(np.linalg.norm(self._parallax)) / px_per_rad
        outlier = max(pair.unexplained_energy / noise, 1.0)
        variance = (outlier * BIAS_NOISE_RAD_S**2 + parallax_rad_s**2) / interval_s
        self._bias_variance += BIAS_WALK_RAD_S**2 * interval_s
        gain = self._bias_variance / (self._bias_variance + variance)
        self._bias_variance *= 1 - gain
        error_rad_s = -np.linalg.solve(self._basis.per_rad.T, pair.residual) / interval_s
        self.sensors.bias_rad_s = (self.sensors.bias_rad_s + gain * error_rad_s).clip(-BIAS_MAX_RAD_S, BIAS_MAX_RAD_S)

    def _position(self, log_s: Float) -> Float:
        """Return the position (..., 3) of the image that the log predicts for frames at some times."""
        assert self._basis is not None
        poses = self.sensors.poses(log_s[..., None] + self._camera.readout_s * BAND_POSITIONS)
        return np.asarray(poses.reshape(*log_s.shape, -1) @ self._basis.per_band.reshape(-1, 3))

    def _grid_position(self, log_s: Float) -> tuple[Float, NDArray[np.bool_]]:
        """Return `_position` on the even grid of the search, where each band is a whole number of steps away."""
        assert self._basis is not None
        poses, steps = self.sensors.poses(log_s), np.rint(self._camera.readout_s * BAND_POSITIONS / STEP_S).astype(int)
        bands = [
            np.roll(poses @ matrix, -step, axis=0) for matrix, step in zip(self._basis.per_band, steps, strict=True)
        ]
        return np.sum(bands, axis=0), self.sensors.covers(log_s)

    def _search(self, time_s: float) -> None:
        sample_s = self.sensors.rates.time_s
        if self.sensors.rates.newest_s > time_s + self.offset_s:
            # The frame lies in a gap, so the clock may have jumped. What earlier frames have used is no rival.
            sample_s = sample_s[np.searchsorted(sample_s, time_s + self.offset_s - self._history.duration_s) :]
        self._next_search_s = time_s + max(SEARCH_INTERVAL_S, len(sample_s) / SEARCH_SAMPLES_PER_S)
        found = self._history.search(sample_s, self._grid_position)
        if found is not None and not abs(found.offset_s - self.offset_s) < SAME_OFFSET_S:
            self._adopt(found)

    def _check_stated_start(self, time_s: float) -> None:
        sample_s = self.sensors.rates.time_s
        self._next_check_s = time_s + max(CHECK_INTERVAL_S, len(sample_s) / SEARCH_SAMPLES_PER_S)
        if (found := self._history.search(sample_s, self._grid_position)) is None:
            return
        self._is_unchecked = False
        if abs(found.offset_s - self.offset_s) > RIVAL_DISTANCE_S:  # nearer, the filter is more exact than the search
            self._adopt(found)

    def _adopt(self, found: Found) -> None:
        """Continue with an offset from a search, unless its gain fits none of the possible units."""
        factors = [factor / self.sensors.unit_factor for factor in self._camera.unit_factors or (1.0,)]
        factor = min(factors, key=lambda one: abs(np.log(found.gain / one)))
        if GAIN_RANGE[0] < found.gain / factor < GAIN_RANGE[1]:
            self.sensors.unit_factor *= factor
            self._filter, self._is_from_first_sample = OffsetFilter(found.offset_s, self._camera.drift), False
            self._log_odds, self._is_unchecked = TRUSTED_LOG_ODDS, False
