"""Paths towards a target: met where the crop allows it, inside the frame in any case."""

import numpy as np
import pytest

from stabilize.path.crop_solver.target import solve_towards
from stabilize.settings import AxisStrength, PathConfig
from tests.stabilize.path.shaking_camera import camera_of, shaky_steps, stays_inside


@pytest.mark.parametrize("reach", [0.02, 0.5])
def test_a_target_is_met_where_the_crop_allows_it(reach: float) -> None:
    aim = np.tile([1.0, 0.0, reach, 0.0], (60, 1))
    path = solve_towards(camera_of(shaky_steps(60), wobble=0.003), lambda shot: aim[shot], PathConfig())
    assert stays_inside(path)
    scale = np.hypot(path.crop_pose[:, 0], path.crop_pose[:, 1])
    off = np.hypot(*(path.crop_pose[:, 2:] - aim[:, 2:]).T)
    if reach < 0.1:
        assert off.max() < 1e-3
    else:
        assert scale.min() > 0.79 and path.crop_pose[:, 2].min() > 0.1  # as far as it may go that way


def test_the_strength_is_that_of_the_way_to_the_target() -> None:
    aim = np.tile([1.0, 0.0, 0.02, 0.01], (30, 1))
    config = PathConfig(strength=AxisStrength(x=0.5, y=0.0))
    path = solve_towards(camera_of(shaky_steps(30)), lambda shot: aim[shot], config)
    np.testing.assert_allclose(path.crop_pose[:, 2:], np.tile([0.01, 0.0], (30, 1)), atol=1e-3)
