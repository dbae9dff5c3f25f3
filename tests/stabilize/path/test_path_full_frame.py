"""Paths that crop nothing: their scale is 1, they reach beyond the frame up to the limit, and are steady within it."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize.errors import UsageError
from stabilize.geometry.similarity import to_complex
from stabilize.path.crop_solver.solve import solve_path
from stabilize.path.solvers import SOLVERS
from stabilize.settings import PathConfig
from tests.stabilize.path.shaking_camera import camera_of, shaky_steps

CORNERS = np.array([[-1, -1], [1, -1], [1, 1], [-1, 1]]) * [319.5, 179.5]  # px from the centre of 640 x 360
STRONG = {"shake": 0.15, "roll": 0.05}  # standard deviations in half widths and radians: no crop holds that


def beyond(crop_pose: np.ndarray) -> np.ndarray:
    """How far the output's corners are outside of the frame in each frame (n, 2), as shares of its width and height."""
    angle, shift = np.arctan2(crop_pose[:, 1], crop_pose[:, 0]), crop_pose[:, 2:] * 320
    turn = np.stack([np.cos(angle), -np.sin(angle), np.sin(angle), np.cos(angle)], axis=1).reshape(-1, 2, 2)
    corners = np.einsum("nij,pj->npi", turn, CORNERS) + shift[:, None]
    return np.asarray((np.abs(corners).max(axis=1) - CORNERS[2]) / (2 * CORNERS[2]))


def acceleration(step: np.ndarray, crop_pose: np.ndarray) -> float:
    """RMS second difference of the world point that the output shows in its centre, in the first frame's units."""
    world, at = [], np.array([1, 0], complex)
    for index, (_, w) in enumerate(to_complex(crop_pose)):
        world.append(at[0] * w + at[1])
        if index < len(step):
            s, d = to_complex(step[index : index + 1])[0]
            at = np.array([at[0] / s, at[1] - at[0] * d / s])
    return float(np.sqrt(np.mean(np.abs(np.diff(world, 2)) ** 2)))


@pytest.mark.slow_after_first
@pytest.mark.parametrize("changes", [{}, {"zoom": "static"}, {"tripod": True}, {"max_crop": 0.0}], ids=str)
@pytest.mark.parametrize("max_fill", [0.05, 0.2])
def test_the_output_keeps_its_scale_and_the_limit(changes: dict[str, object], max_fill: float) -> None:
    config = PathConfig(border="fill", max_fill=max_fill, **changes)  # type: ignore[arg-type]
    path = solve_path(camera_of(shaky_steps(150, 2, **STRONG), 0.01), config)
    np.testing.assert_allclose(np.hypot(path.crop_pose[:, 0], path.crop_pose[:, 1]), 1, rtol=1e-12)
    assert path.border == "fill"
    assert beyond(path.crop_pose).max() <= max_fill + 1e-9


@pytest.mark.slow
def test_a_larger_limit_makes_strong_shake_steadier() -> None:
    step = shaky_steps(150, 2, **STRONG)
    as_filmed = acceleration(step, np.tile([1.0, 0, 0, 0], (150, 1)))
    left = [
        acceleration(step, solve_path(camera_of(step), PathConfig(border="mirror", max_fill=share)).crop_pose)
        / as_filmed
        for share in (0.03, 0.1, 0.3)
    ]
    assert 1 > left[0] > 1.5 * left[1] > 2 * left[2]
    assert left[2] < 0.05


def test_a_pan_needs_no_fill() -> None:
    pan = np.tile([1.0, 0, 0.03, 0], (120, 1))
    path = solve_path(camera_of(pan), PathConfig(border="black"))
    assert beyond(path.crop_pose).max() < 1e-3


def test_a_tilted_horizon_is_levelled_up_to_the_limit() -> None:
    camera = replace(camera_of(shaky_steps(90, 3, 0.002, 0.0)), level=np.full(90, np.radians(4.0)))
    path = solve_path(camera, PathConfig(border="fill", horizon_deg=0.0))
    roll = np.degrees(np.arctan2(path.crop_pose[:, 1], path.crop_pose[:, 0]))
    np.testing.assert_allclose(np.abs(roll), 4, atol=0.1)


@pytest.mark.exhaustive
def test_long_shots_are_solved_in_windows_at_the_same_scale() -> None:
    path = solve_path(camera_of(shaky_steps(3600, 5, 0.03, 0.02)), PathConfig(border="fill"))
    np.testing.assert_allclose(np.hypot(path.crop_pose[:, 0], path.crop_pose[:, 1]), 1, rtol=1e-12)
    assert beyond(path.crop_pose).max() <= 0.2 + 1e-9


def test_the_rotation_solver_refuses_to_reach_beyond_the_frame() -> None:
    camera = camera_of(shaky_steps(20))
    with pytest.raises(UsageError, match="--solver least-squares"):
        SOLVERS["rotation"](camera, None, None, PathConfig(solver="rotation", border="fill"), None)
