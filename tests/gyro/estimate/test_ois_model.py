"""The model of a stabilising lens, against closed forms and a step-by-step integration."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize.gyro.estimate import synchronize
from stabilize.gyro.estimate.ois.model import LensDrive, OisModel, simulation_times
from tests.gyro.estimate import simulate

TIME_S = np.arange(1001) / 250


def steps(rates_rad_s):
    return np.broadcast_to(np.asarray(rates_rad_s, float).reshape(3, -1) / 250, (3, len(TIME_S) - 1))


def test_a_slow_pan_moves_the_lens_to_a_constant_shift_against_the_image():
    right, down = OisModel(0.8, (0.1, 0.3), stroke_rad=1).simulate(TIME_S, steps([0.01, 0.02, 0.5]))
    np.testing.assert_allclose(right, 0.8 * 0.02 * 0.1 * -np.expm1(-TIME_S / 0.1), rtol=2e-3)
    np.testing.assert_allclose(down, -0.8 * 0.01 * 0.3 * -np.expm1(-TIME_S / 0.3), rtol=2e-3)


def test_the_end_stops_match_a_fine_integration():
    frequencies, model = np.array([[7.0], [11.0], [3.0]]), OisModel(0.9, (0.4, 0.4), stroke_rad=0.02)
    shift, expected = np.zeros(2), []
    for t_s in np.arange(0, 4.0001, 0.0002):
        expected.append(shift)
        pitch_rate, yaw_rate, _ = 0.4 * np.cos(frequencies[:, 0] * t_s)
        shift = (shift + 0.0002 * (0.9 * np.array([yaw_rate, -pitch_rate]) - shift / 0.4)).clip(-0.02, 0.02)
    found = model.simulate(TIME_S, np.diff(0.4 / frequencies * np.sin(frequencies * TIME_S)))
    assert np.mean(np.abs(found) == 0.02) > 0.1
    np.testing.assert_allclose(found.T, expected[::20], atol=1e-4)


def test_skipping_the_time_between_excerpts_changes_no_shift():
    def shift(time_s, at_s):
        angle = 0.02 * np.sin(np.outer([5, 8, 3], time_s))
        return LensDrive(time_s, np.diff(angle)).shift(OisModel(0.8, delay_s=0.003), at_s)

    needed_s = np.r_[10.2:11.5:0.1, 50.9:52:0.1]
    times_s = simulation_times(needed_s)
    assert len(times_s) < 3000
    np.testing.assert_allclose(shift(times_s, needed_s), shift(np.arange(0, 60, 0.004), needed_s), atol=2e-5)


@pytest.mark.slow
def test_damped_roll_is_attributed_to_electronic_stabilisation():
    scene = simulate.Scene("hand", 4.0, translate=False, features=40)
    tracks, log = simulate.tracks(scene), simulate.log(scene)
    assert not synchronize(tracks, log).evidence.damps_roll
    damped = synchronize(tracks, replace(log, gyro_rad_s=log.gyro_rad_s * (1, 1, 2)))
    assert damped.evidence.damps_roll
    assert "electronic stabilisation" in " ".join([*damped.notes, damped.refusal_text])
