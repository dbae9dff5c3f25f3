"""The vertical and the bias of a simulated sensor, against the ground truth."""

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize.gyro.estimate.attitude import estimate_attitude

INTERVAL_S = 0.02
UP = np.array([0.0, 0.0, 1.0])


def walk(seconds, mount):
    """Return orientations, rates and specific forces of a camera that sways, bounces and looks around."""
    t = np.arange(0, seconds, INTERVAL_S)[:, None]
    R_world_body = Rotation.from_euler("ZYX", [1.0, 0.6, 0.1] * np.sin(t * [0.13, 0.31, 5.6])) * mount
    step = (R_world_body[:-1].inv() * R_world_body[1:]).as_rotvec()
    force = R_world_body.inv().apply([1.0, 0.7, 2.0] * np.sin(t * [11.3, 5.6, 11.3] + 1) + 9.81 * UP)
    return R_world_body, np.vstack([step[:1], step]) / INTERVAL_S, force


def tilt_error_deg(found, true):
    return np.degrees(np.linalg.norm(found.inv().apply(UP) - true.inv().apply(UP), axis=-1))


@pytest.mark.slow
@pytest.mark.parametrize("mount_deg", [(0, 0), (90, 30), (180, 0)])
def test_the_bias_is_found_without_any_rest_while_the_sensor_warms_up(mount_deg):
    true, rate, force = walk(300, Rotation.from_euler("xy", mount_deg, degrees=True))
    bias = np.radians(np.linspace([0.6, -0.8, 0.4], [0.8, -0.7, 0.4], len(rate)))
    found, found_bias = estimate_attitude(rate + bias, force, INTERVAL_S)
    error_deg = tilt_error_deg(found, true)  # the accelerometer alone is off by up to 8 degrees
    assert error_deg.mean() < 0.1
    assert error_deg.max() < 1  # at the ends, the velocity of the last stride does not average out
    assert np.degrees(np.abs(found_bias - bias)).max() < 0.3  # its vertical part shows only as the camera tilts


def test_an_even_pan_is_neither_bias_nor_slowed():
    rate = np.tile(np.radians(3) * UP, (501, 1))
    found, _ = estimate_attitude(rate, np.tile(9.81 * UP, (501, 1)), INTERVAL_S)
    assert (found[0].inv() * found[-1]).as_rotvec(degrees=True) == pytest.approx(30 * UP, abs=0.01)


@pytest.mark.parametrize(("samples", "interval_s"), [(2, 1e-9), (2, 0.02), (3, 100.0), (51, 0.02)])
@pytest.mark.parametrize("force", [(0, 0, -9.8), (3, 4, 0), (0, 0, 0)])
def test_a_constant_force_points_up_in_any_log(samples, interval_s, force):
    forces = np.tile(np.array(force, float), (samples, 1))
    found, _ = estimate_attitude(np.zeros((samples, 3)), forces, interval_s)
    np.testing.assert_allclose(found.apply(forces) - np.linalg.norm(force) * UP, 0, atol=1e-6)
