"""The coarse search for a log's time offset."""

import numpy as np
import pytest

from stabilize.gyro.estimate.seed import find_seeds
from stabilize.gyro.log import GyroLog


@pytest.mark.parametrize("log_start_s", [50.0, 80.0])
def test_a_log_that_starts_late_is_found_in_a_late_excerpt_of_the_video(log_start_s):
    frequencies_hz, phases = np.random.default_rng(0).uniform(0.3, 4, (2, 3, 12))

    def rates(time_s):
        return 0.05 * np.sin(2 * np.pi * (time_s[:, None, None] * frequencies_hz + phases)).sum(axis=-1)

    video_s, log_s = np.arange(85, 100, 1 / 30), np.arange(0, 101 - log_start_s, 1 / 200)
    log = GyroLog("late.csv", "delimited", log_s, rates(log_s + log_start_s))
    best = find_seeds(rates(video_s), video_s, log, 1 / 30, max_drift=0.0, offset_range_s=None)[0]
    assert best.offset_s == pytest.approx(-log_start_s, abs=0.01)


def test_the_correlation_does_not_exceed_one():
    """The camera rests in the second that has no visual rates, which lowers the log's mean energy."""
    time_s = np.arange(0, 3, 1 / 120)
    moves = np.abs(time_s - 1.5) > 0.5
    rates = np.sin(time_s[:, None] * [7, 11, 17]) * moves[:, None]
    log = GyroLog("g.csv", "delimited", time_s, rates)
    best = find_seeds(rates[moves][::4], time_s[moves][::4], log, 1 / 30, max_drift=0.0, offset_range_s=None)[0]
    assert 0.95 < best.score <= 1


def test_a_match_about_three_axes_is_found_among_many_weaker_matches_about_one():
    """The true offset has a correlation of 0.8. Each decoy repeats only the pitch, which gives 0.58."""
    video_s = np.arange(0, 3, 1 / 30)

    def rates(time_s, first_harmonic):
        harmonics = first_harmonic + np.arange(3)
        return np.sin(2 * np.pi * time_s[:, None] * harmonics / 3)

    log_s = np.arange(0, 600, 1 / 100)
    logged = rates(log_s, 1) * (1, 0, 0)
    is_filmed = (log_s >= 300) & (log_s < 303)
    logged[is_filmed] = rates(log_s[is_filmed], 1)
    logged[is_filmed] += 0.75 * rates(log_s[is_filmed], 7)
    seeds = find_seeds(
        rates(video_s, 1),
        video_s,
        GyroLog("g.csv", "delimited", log_s, logged),
        1 / 30,
        max_drift=0,
        offset_range_s=None,
    )
    assert seeds[0].offset_s == pytest.approx(300, abs=0.02)
