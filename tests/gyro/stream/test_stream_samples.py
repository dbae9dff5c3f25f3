"""The buffer of a live log keeps what is in order, survives what is not, and stays bounded."""

import numpy as np
import pytest

from stabilize.gyro.estimate.ois.model import OisModel
from stabilize.gyro.stream.samples import SAMPLES_MAX, Inbox, RateSeries
from tests.gyro.stream.moving_camera import MovingCamera

CAMERA = MovingCamera(0)
TIME_S = 1.7e9 + np.arange(800) / 200  # Unix time, whose digits are scarce
RATE = CAMERA.rate(TIME_S - TIME_S[0])
ERROR_MAX_RAD = 2e-5  # a hundredth of a pixel


def filled(time_s, rate, batch=7):
    series = RateSeries()
    for first in range(0, len(time_s), batch):
        series.inbox.add(time_s[first : first + batch], rate[first : first + batch])
        series.update()
    return series


def step_error_rad(series):
    frame_s = np.arange(0.5, 3.5, 1 / 30)
    return np.abs(np.diff(series.angle(TIME_S[0] + frame_s) - CAMERA.angle(frame_s), axis=0)).max()


@pytest.mark.parametrize("batch", [3, 64, 800])
def test_the_integral_is_the_true_angle_however_the_samples_are_batched(batch):
    assert step_error_rad(filled(TIME_S, RATE, batch)) < ERROR_MAX_RAD


@pytest.mark.parametrize("damage", ["nan", "far future", "far past", "repeated", "resent", "swapped", "glitch"])
def test_damage_leaves_the_angle_as_it_was(damage):
    time_s, rate, rows = TIME_S.copy(), RATE.copy(), np.arange(800)
    if damage == "nan":
        rate[300, 1] = time_s[400] = np.nan
    elif damage.startswith("far"):
        time_s[300] += 1000 if damage == "far future" else -1000
    elif damage == "glitch":
        rate[300] += 8
    else:
        middle = {"repeated": [300, 300, 301], "resent": [300, 301, *range(200, 302)], "swapped": [301, 300]}[damage]
        rows = np.r_[:300, middle, 302:800]
    series = filled(time_s[rows], rate[rows])
    assert step_error_rad(series) < 2 * ERROR_MAX_RAD and series.covers(TIME_S[1:-1]).all()


def test_timestamps_that_were_taken_on_arrival_are_made_regular():
    delay_s = np.random.default_rng(0).exponential(0.0005, 800) + 0.03 * (np.arange(800) % 90 == 50)
    late_s = TIME_S[0] + np.maximum.accumulate(TIME_S - TIME_S[0] + delay_s - 1e-4 * np.arange(800))
    stamps_s = late_s + 1e-4 * np.arange(800)
    assert np.abs(stamps_s - TIME_S).max() > 0.03
    assert np.abs(filled(stamps_s, RATE).time_s - TIME_S)[:-10].max() < 0.0015


@pytest.mark.parametrize("late_rows", [25, 60])
def test_a_batch_that_is_delivered_late_is_no_restart(late_rows):
    rows = np.r_[:300, 310 : 300 + late_rows, 300:310, 300 + late_rows : 800]
    series = filled(TIME_S[rows], RATE[rows])
    assert not series.has_restarted and series.covers(TIME_S[1:-1]).all()


def test_a_pause_is_not_covered_and_the_samples_after_it_are():
    kept = np.r_[:300, 400:800]
    assert filled(TIME_S[kept], RATE[kept]).covers(TIME_S[[250, 350, 450]]).tolist() == [True, False, True]


def test_a_clock_that_restarts_gives_no_samples_for_the_times_that_follow():
    series = filled(np.r_[TIME_S[:400], TIME_S[:400]], RATE)
    assert len(series.time_s) == 800 and (np.diff(series.time_s) > 0).all()
    assert series.covers(TIME_S[1:398]).all() and not series.covers(TIME_S[410:]).any()


def test_samples_that_nobody_takes_are_bounded():
    inbox, block_s = Inbox(3), np.arange(50_000) / 1000
    for number in range(8):
        inbox.add(50 * number + block_s, np.zeros((len(block_s), 3)))
    rows = inbox.take()
    assert len(rows) == SAMPLES_MAX and rows[-1, 0] == pytest.approx(399.999)


def test_a_lens_that_is_simulated_in_parts_moves_as_in_one():
    model, time_s = OisModel(0.9, stroke_rad=0.003), np.arange(600) * 0.004
    step_rad = np.diff(CAMERA.angle(time_s), axis=0).T
    whole = model.simulate(time_s, step_rad)
    np.testing.assert_allclose(
        model.simulate(time_s[250:], step_rad[:, 250:], whole[:, 250]), whole[:, 250:], atol=1e-6
    )
