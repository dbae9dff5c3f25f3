"""The frame rate at which a video fits its log, where the container states another: slow motion, or a recorder that
writes a nominal rate."""

import numpy as np

from stabilize.gyro.errors import SyncError
from stabilize.gyro.log import GyroLog

from .problem import PAIRS_MIN, SyncSettings, normalize_points, visual_rates
from .seed import Seed
from .sync import search_offsets
from .tracks import Tracks

USUAL_RATES_HZ = (10, 12, 15, 20, 24, 25, 30, 48, 50, 60, 90, 100, 120, 200, 240)  # NTSC rates are within the drift
RATES_HZ = 5.0, 1000.0  # between which a rate is possible
LOG_SPAN_MAX_S = 600.0  # each rate is another search; in a longer log they would take minutes, and find chance fits
DURATION_RATIO_MAX = 1.5  # of the video over the log
ADVANTAGE_MIN = 1.15  # of the correlation at another rate over that at the stated one


def fitting_time_scale(tracks: Tracks, log: GyroLog, settings: SyncSettings) -> tuple[float, Seed] | None:
    """Return the factor of the video's times at which it correlates best with the log, and the seed at that factor.

    It is 1 unless a usual frame rate, or the one at which both last equally long, is clearly better. None if they
    cannot be compared at any.
    """
    if len(np.unique(tracks.pair)) < PAIRS_MIN:
        return None
    rate_cam, time_s = visual_rates(normalize_points(tracks, settings))
    found = []
    for scale in _scales(tracks, float(log.time_s[-1] - log.time_s[0]), settings.max_drift):
        try:
            seed = search_offsets((rate_cam / scale, time_s * scale), tracks.interval_s * scale, log, settings)[0]
        except SyncError:
            continue
        found.append((seed.score * (ADVANTAGE_MIN if scale == 1 else 1), scale, seed))
    return max(found, key=lambda one: one[0])[1:] if found else None


def _scales(tracks: Tracks, log_span_s: float, drift: float) -> list[float]:
    scales, duration_s = [1.0], max(float(tracks.time_s[-1]), 1e-9)
    if log_span_s > LOG_SPAN_MAX_S:
        return scales
    for scale in (*(1 / (rate * tracks.interval_s) for rate in USUAL_RATES_HZ), log_span_s / duration_s):
        possible = RATES_HZ[0] <= 1 / (scale * tracks.interval_s) <= RATES_HZ[1]
        is_new = np.abs(scale / np.array(scales) - 1).min() > drift
        if possible and is_new and scale * duration_s < DURATION_RATIO_MAX * log_span_s:
            scales.append(scale)
    return scales
