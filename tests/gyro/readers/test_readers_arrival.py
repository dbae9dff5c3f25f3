"""Timestamps taken on arrival: the sensor's clock is recovered, and good timestamps are left alone."""

import numpy as np
import pytest

from stabilize.gyro.readers import read_log
from stabilize.gyro.readers.arrival import sample_times

PERIOD_S = 0.005
REGULAR = np.arange(4000) * PERIOD_S


def rates(time_s):
    noise = np.random.default_rng(0).normal(0, 0.002, (len(time_s), 3))
    return np.sin(2 * np.pi * time_s[:, None] * [1.3, 4.1, 7.7]) * [0.5, 0.3, 0.2] + noise


def arrivals(time_s, stall_s=0.03, catch_up_s=3e-6):
    """Delays of about 1 ms, and a stall every 200 samples, behind which the next ones queue."""
    rng = np.random.default_rng(1)
    delay = rng.exponential(0.001, len(time_s)) + (rng.random(len(time_s)) < 0.005) * stall_s
    queue = np.arange(len(time_s)) * catch_up_s
    return np.maximum.accumulate(time_s + delay - queue) + queue


def read(tmp_path, stamps_s, values):
    rows = np.column_stack([stamps_s, values])
    np.savetxt(tmp_path / "log.csv", rows, "%.7f", ",", header="t_s,gx (rad/s),gy (rad/s),gz (rad/s)", comments="")
    return read_log(tmp_path / "log.csv")


@pytest.mark.parametrize(
    ("time_s", "stall_s"),
    [
        (REGULAR, 0.03),
        (REGULAR, 0.4),
        (REGULAR[:150], 0.03),
        (REGULAR * (1 + 1e-4 * REGULAR), 0.03),
        (np.cumsum(np.repeat([0.005, 0.01, 0.0025], [1500, 1100, 1400])), 0.03),
        (np.cumsum(np.repeat([0.005, 0.0054], 2000)), 0.03),
        (np.delete(REGULAR, np.r_[700, 1500:1503, 1530, 2500:2800]), 0.03),
    ],
    ids=["bunches", "long stalls", "short", "drift", "rate changes", "small rate change", "gaps"],
)
def test_the_sample_times_are_recovered(time_s, stall_s):
    error = np.abs(sample_times(arrivals(time_s, stall_s), rates(time_s)) - time_s)
    assert np.quantile(error, 0.99) < 0.0005 and error.max() < PERIOD_S


def test_only_lost_samples_are_gaps(tmp_path):
    time_s = np.delete(REGULAR, np.r_[700, 2500:2800])
    log = read(tmp_path, arrivals(time_s), rates(time_s))
    np.testing.assert_allclose(log.gaps_s, REGULAR[[[699, 701], [2499, 2800]]], atol=0.0005)
    assert any("taken on arrival" in note for note in log.notes)


@pytest.mark.parametrize(("batch", "step_s"), [(1, 0.0), (20, 0.0), (20, 1e-6)])
def test_batches_and_equal_timestamps_keep_their_samples(tmp_path, batch, step_s):
    stamps = (arrivals(REGULAR, catch_up_s=0)[batch - 1 :: batch, None] + np.arange(batch) * step_s).ravel()
    log = read(tmp_path, stamps, rates(REGULAR))
    np.testing.assert_allclose(log.time_s, REGULAR, atol=0.001)
    assert not len(log.gaps_s)


def test_a_repeated_row_and_a_wrong_time_cost_only_their_rows(tmp_path):
    rows = np.insert(np.arange(len(REGULAR)), 1000, 1000)
    stamps = arrivals(REGULAR)[rows]
    stamps[3001] = 1.0
    log = read(tmp_path, stamps, rates(REGULAR)[rows])
    np.testing.assert_allclose(log.time_s, np.delete(REGULAR, 3000), atol=0.0005)


def test_delays_that_the_recorder_interpolated_are_removed():
    packets = np.arange(0, len(REGULAR), 5)
    delay = np.random.default_rng(2).normal(0, 0.004, len(packets))
    stamps = REGULAR + np.interp(np.arange(len(REGULAR)), packets, delay)
    assert np.abs(sample_times(stamps, rates(REGULAR)) - REGULAR).max() < 0.001


@pytest.mark.parametrize(
    "time_s",
    [
        REGULAR,
        np.delete(REGULAR, np.s_[5::17]),
        arrivals(REGULAR),
        REGULAR + np.random.default_rng(3).uniform(-0.002, 0.002, len(REGULAR)),
        np.random.default_rng(4).uniform(0.001, 0.009, len(REGULAR)).cumsum(),
    ],
    ids=["regular", "lost samples", "polled late", "polled with jitter", "sleeping loop"],
)
def test_true_timestamps_are_left_alone(time_s):
    assert sample_times(time_s, rates(time_s)) is None
