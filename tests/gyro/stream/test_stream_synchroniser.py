"""A live log finds and keeps its true offset, and is not trusted where it is wrong."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize.gyro.lens import simple_lens
from stabilize.gyro.stream.camera import StreamCamera
from stabilize.gyro.stream.samples import RateSeries, Series
from stabilize.gyro.stream.synchroniser import ImageMotion, Synchroniser
from tests.gyro.stream.moving_camera import CENTRE_PX, FOCAL_PX, POINTS_PX, READOUT_S, SIZE, MovingCamera

MOUNT = np.array([[0.0, -1, 0], [-1, 0, 0], [0, 0, -1]])
CAMERA = StreamCamera(simple_lens(*SIZE, FOCAL_PX), MOUNT, READOUT_S)
BIAS_RAD_S, NOISE_PX = np.array([0.01, -0.02, 0.005]), 0.05


def replay(
    seconds, log_time, *, seed=0, fps=30, camera=CAMERA, captured=lambda t: t, is_dark=lambda t: False, **faults
):
    """Return the synchroniser, the error of its offset in each frame, and its weights.

    `log_time` converts true time to the log's, and `captured` a frame's timestamp to true time.
    """
    rng, moving = np.random.default_rng(seed), MovingCamera(seed)
    true_s = np.arange(faults.get("log_from_s", -1), seconds + 1, 1 / 200)
    logged = np.concatenate([faults.get("logged", moving).rate(part) for part in np.array_split(true_s, 20)])
    logged = faults.get("scale", 1) * (logged + BIAS_RAD_S + rng.normal(0, 0.002, logged.shape)) @ MOUNT
    rates, log_s = RateSeries(), log_time(true_s)
    sync, sent, errors_s, weights = Synchroniser(camera, rates, Series(2), POINTS_PX), 0, [], []
    for time_s in np.arange(round(seconds * fps)) / fps:
        arrived = np.searchsorted(true_s, captured(time_s) + 0.05)
        rates.inbox.add(log_s[sent:arrived], logged[sent:arrived])
        rates.update()
        sent = arrived
        displacement = moving.displacement(captured(time_s - 1 / fps), captured(time_s)) + rng.normal(0, NOISE_PX, 2)
        displacement += faults.get("travel", 0) / fps * (0.15 * (POINTS_PX - CENTRE_PX) + 20 * np.sin(9 * time_s))
        weights.append(sync.add(time_s, None if is_dark(time_s) else ImageMotion(displacement, NOISE_PX)))
        errors_s.append(time_s + sync.offset_s - log_time(np.array(captured(time_s))))
    return sync, np.abs(errors_s), np.array(weights)


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 10))])
def test_an_unknown_start_is_found_within_four_seconds_of_a_walk(seed):
    start_s = np.linspace(1, -1, 10)[seed]
    _, errors_s, weights = replay(4, lambda t: t + 5000, seed=seed, log_from_s=-start_s, travel=1)
    assert errors_s[-1] < 0.005 and weights[-1] > 0.5
    assert np.diff(weights).max() < 0.2, "the log is faded in"


@pytest.mark.slow
@pytest.mark.parametrize("fps", [15, 60, 120])
def test_the_frame_rate_does_not_matter(fps):
    _, errors_s, weights = replay(4, lambda t: t + 3, fps=fps)
    assert errors_s[3 * fps :].max() < 0.002 and weights[3 * fps :].mean() > 0.9


@pytest.mark.slow
@pytest.mark.parametrize(("seconds", "drift"), [(60, 1e-3), pytest.param(600, 1e-4, marks=pytest.mark.exhaustive)])
def test_the_drift_and_the_bias_are_followed(seconds, drift):
    sync, errors_s, weights = replay(seconds, lambda t: t * (1 + drift))
    assert errors_s[120:].max() < 0.002 and weights[120:].mean() > 0.98
    np.testing.assert_allclose(sync.sensors.bias_rad_s, BIAS_RAD_S, atol=0.002)


@pytest.mark.slow
def test_the_drift_that_was_learned_holds_the_offset_in_the_dark():
    errors_s = replay(150, lambda t: t * 1.0003, fps=15, is_dark=lambda t: t > 120)[1]
    assert errors_s[-1] < 0.005, "uncorrected, it would be 9 ms"


@pytest.mark.slow
def test_a_dropped_frame_that_the_timestamps_hide_is_followed():
    _, errors_s, weights = replay(5, lambda t: t, captured=lambda t: t + (t > 3.01) / 30)
    assert errors_s[105:].max() < 0.003 and weights[110:].min() > 0.5


@pytest.mark.slow
@pytest.mark.parametrize("jump_s", [-50, -0.4, 0.07, 3])
def test_a_clock_that_jumps_is_synchronised_again(jump_s):
    weights = replay(9, lambda t: 100 + t + jump_s * (t > 3))[2]
    assert weights[75:88].min() > 0.9 and weights[-30:].min() > 0.9


@pytest.mark.slow
@pytest.mark.parametrize("stated_s", [None, 0.0])
def test_the_log_of_another_clip_gets_no_weight(stated_s):
    sync, _, weights = replay(10, lambda t: t, camera=replace(CAMERA, offset_s=stated_s), logged=MovingCamera(99))
    assert not weights[1:].any() and sync.state == "unsynchronised"


@pytest.mark.slow
def test_a_wrong_stated_start_and_a_wrongly_guessed_unit_are_corrected():
    camera = replace(CAMERA, offset_s=0.3, unit_factors=(1.0, np.pi / 180, 1e-3))
    _, errors_s, weights = replay(5, lambda t: t, camera=camera, scale=180 / np.pi)
    assert not weights[1:30].any() and weights[-30:].min() > 0.9 and errors_s[-1] < 0.002


@pytest.mark.slow
@pytest.mark.parametrize("stated_s", [-1000, -3, 3, 1000])
def test_a_stated_clock_that_is_far_off_is_replaced(stated_s):
    assert replay(4, lambda t: t, camera=replace(CAMERA, offset_s=stated_s))[1][-1] < 0.002


def test_a_stated_start_is_trusted_where_the_image_shows_nothing():
    weights = replay(1, lambda t: t, camera=replace(CAMERA, offset_s=0.0), is_dark=lambda t: True)[2]
    assert weights.all() and weights[-1] == 1
