"""The rotation that a live log gives for frames whose times are uncertain."""

import numpy as np
import pytest

from stabilize.gyro.lens import simple_lens
from stabilize.gyro.stream.camera import StreamCamera
from stabilize.gyro.stream.samples import RateSeries, Series
from stabilize.gyro.stream.sensors import Sensors

ERROR_S = 0.025


def remaining_shake(hz: float, known_error_s: float) -> float:
    """Return the fraction of a vibration that is left if every frame is `ERROR_S` off its time."""
    omega, sample_s, frame_s = 2 * np.pi * hz, np.arange(0, 4, 0.002), 1 + np.arange(60) / 30
    rates = RateSeries()
    rates.inbox.add(sample_s, np.outer(0.01 * omega * np.cos(omega * sample_s), [1, 1, 1]))
    rates.update()
    camera = StreamCamera(simple_lens(640, 360, 500), np.eye(3), timing_error_s=known_error_s)
    logged = Sensors(camera, rates, Series(2)).expected_poses(frame_s + ERROR_S)[:, 0]
    true = 0.01 * np.sin(omega * frame_s)
    return np.std(true - logged) / np.std(true)


@pytest.mark.parametrize("hz", [10, 14, 22])
def test_a_vibration_that_cannot_be_timed_is_left_as_it_is(hz):
    assert remaining_shake(hz, 0) > 1.35 and remaining_shake(hz, ERROR_S) == pytest.approx(1, abs=0.07)


def test_slow_shake_is_still_corrected():
    assert remaining_shake(1, ERROR_S) == pytest.approx(2 * np.pi * ERROR_S, rel=0.02)
