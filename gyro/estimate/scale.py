"""The unit of a log's rates by the video: how fast the picture turns is known, so the scale is one more unknown."""

from dataclasses import dataclass, replace

import numpy as np

from stabilize.gyro.errors import SyncError
from stabilize.gyro.log import Float, GyroLog

from .evidence import CORRELATION_MIN
from .integrate import integrals
from .problem import SyncSettings, normalize_points, visual_rates
from .result import signed_mount
from .seed import Seed
from .sync import search_offsets, synchronize
from .tracks import Tracks

GAIN_REL_STD = 0.03  # of a gain beyond its noise: the offset is that of a coarse grid, the exposure smooths the picture
OUTLIER_SHARE = 0.1  # of the pairs, which fit least
# Long sides per second: 0.2 px per frame at 640 px and 30 fps. A fence that is fixed to the camera shows such a trace
# of the scene's motion, which correlates with the log but says nothing about its unit.
SPEED_MIN, MOVING_PAIRS_MIN = 0.01, 15


NEAR_UNITS = 0.25  # relative difference below which only the full synchronisation tells units apart
# Of units that are taken for one another: rad/s, deg/s, tenths of deg/s, thousandths of either
UNIT_RATIOS = (180 / np.pi, np.pi / 180, 10.0, 1e3, 1e-3)
UNIT_RATIO_TOLERANCE = 0.3


@dataclass(frozen=True, slots=True)
class Gain:
    """The picture's rates over the log's, which is the unit of the log in rad/s."""

    roll: float
    """About the optical axis, where the focal length does not matter."""
    roll_rel_std: float
    tilt: float
    """About the axes across it, for the assumed focal length."""

    def deviation(self, factor: float, focal_rel_std: float) -> float:
        """Return the squared deviation of a unit from both values, in standard errors."""
        roll, tilt = (abs(np.log(max(value, 1e-300) / factor)) for value in (self.roll, self.tilt))
        return float(
            (roll / np.hypot(self.roll_rel_std, GAIN_REL_STD)) ** 2
            + (tilt / np.hypot(focal_rel_std, GAIN_REL_STD)) ** 2
        )


def in_unit_of_video(tracks: Tracks, log: GyroLog, settings: SyncSettings) -> GyroLog:
    """Return the log with its rates in rad/s where its file does not say their unit: of the possible units the one that
    fits the picture. Unchanged where log and video do not correlate."""
    if not log.possible_units:
        return log
    gain = measure_gain(tracks, log, settings)
    if gain is None:
        return log
    factors = dict(log.possible_units)
    name = min(factors, key=lambda unit: gain.deviation(factors[unit], settings.focal_rel_std))
    if sum(abs(np.log(factor / factors[name])) < NEAR_UNITS for factor in factors.values()) > 1:
        name = _nearest_unit(tracks, log, settings, name)
    note = f"the log does not state the unit of its angular rates; the video shows that they are in {name}"
    rate = log.gyro_rad_s if factors[name] == 1 else log.gyro_rad_s * factors[name]
    return replace(log, gyro_rad_s=rate, possible_units=(), notes=(*log.notes, note))


def in_other_unit(tracks: Tracks, log: GyroLog, settings: SyncSettings) -> GyroLog | None:
    """Return the log with other rates where the picture turns so much faster or slower than the log that only its unit
    can be wrong, as that of a header or an option; None otherwise.

    A camera that steadies its picture leaves a part of the turning, but no thirtieth that still correlates.
    """
    gain = measure_gain(tracks, log, settings)
    if gain is None:
        return None
    ratio = min(UNIT_RATIOS, key=lambda one: gain.deviation(one, settings.focal_rel_std))
    if abs(np.log(max(gain.roll, 1e-300) / ratio)) > UNIT_RATIO_TOLERANCE:
        return None
    note = f"the stated unit of the angular rates is wrong; the video shows that they are {ratio:.3g} times as large"
    return replace(log, gyro_rad_s=log.gyro_rad_s * ratio, notes=(*log.notes, note))


def _nearest_unit(tracks: Tracks, log: GyroLog, settings: SyncSettings, name: str) -> str:
    """Return the unit nearest to the scale that a full synchronisation finds, which starts from the unit `name`."""
    factors = dict(log.possible_units)
    scaled = replace(log, gyro_rad_s=log.gyro_rad_s * factors[name], possible_units=())
    try:
        result = synchronize(tracks, scaled, replace(settings, scale_rel_std=NEAR_UNITS))
    except SyncError:
        return name
    found = factors[name] * result.rate_scale
    return min(factors, key=lambda unit: abs(np.log(factors[unit] / found))) if result.accepted else name


def measure_gain(tracks: Tracks, log: GyroLog, settings: SyncSettings) -> Gain | None:
    """Compare the picture's rates with the log's at the best offset; None where they do not correlate."""
    points = normalize_points(tracks, settings)
    if not points.matches.any():
        return None
    rate_cam, time_s = visual_rates(points)
    speed = np.linalg.norm(rate_cam, axis=1) * settings.prior_focal_px(tracks) / max(tracks.width, tracks.height)
    if np.count_nonzero(speed > SPEED_MIN) <= min(OUTLIER_SHARE * len(speed), MOVING_PAIRS_MIN):
        return None
    try:
        seed = search_offsets((rate_cam, time_s), tracks.interval_s, log, settings)[0]
    except SyncError:
        return None
    if seed.score < CORRELATION_MIN:
        return None
    turned = _log_rates(log, seed, time_s, tracks.interval_s)
    roll, roll_std = _slope(rate_cam[:, 2:], turned[:, 2:])
    tilt, _ = _slope(rate_cam[:, :2], turned[:, :2])
    return Gain(roll, roll_std / max(abs(roll), 1e-300), tilt)


def _log_rates(log: GyroLog, seed: Seed, time_s: Float, step_s: float) -> Float:
    """Return the log's mean rates (k, 3) between the frames, in camera axes."""
    at = time_s + seed.offset_s + seed.drift * (time_s - seed.mid_s)
    rate = integrals(log.time_s, log.gyro_rad_s, at - step_s / 2, at + step_s / 2) / step_s
    return np.asarray(rate @ signed_mount(seed).T)


def _slope(shown: Float, logged: Float) -> tuple[float, float]:
    """Return the slope of the picture's rates over the log's, both (k, n), and its standard error."""
    shown, logged = shown - np.median(shown, axis=0), logged - np.median(logged, axis=0)
    good = np.ones(len(shown), bool)
    for _ in range(5):
        slope = float(np.sum(shown[good] * logged[good]) / max(float(np.sum(logged[good] ** 2)), 1e-300))
        error = np.sum((shown - slope * logged) ** 2, axis=1)
        good = error <= np.quantile(error, 1 - OUTLIER_SHARE)
    noise = float(np.sqrt(np.mean(error[good]) / shown.shape[1]))
    return slope, noise / max(float(np.sqrt(np.sum(logged[good] ** 2))), 1e-300)
