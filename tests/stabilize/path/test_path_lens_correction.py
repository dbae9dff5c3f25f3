"""The picture of a corrected lens against OpenCV's models of lenses."""

from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize.core import Motion, MotionModel, PairStatus
from stabilize.errors import SolveError
from stabilize.fusion.corrected_frames import correct_frames
from stabilize.fusion.gyro.lens import UnitFrameLens
from stabilize.geometry.crop import border_points, half_span
from stabilize.geometry.grid import node_positions
from stabilize.geometry.lens_correction import correct_lens
from stabilize.geometry.visual_motion import nodes_in_next_frame
from stabilize.gyro.lens import Lens, save_lens
from stabilize.path.crop_solver.solve import solve_path
from stabilize.pipeline.stated_lens import read_stated_lens
from stabilize.settings import GyroConfig, PathConfig
from tests.stabilize.path.shaking_camera import HD, camera_of, shaky_steps, stays_inside

HALF_PX, MIDDLE = 320.0, np.array([319.5, 179.5])


def _lens(focal_px: float, *coefficients: float, model: str = "polynomial", off_px: float = 0.0) -> UnitFrameLens:
    K = np.array([[focal_px, 0, MIDDLE[0] + off_px], [0, focal_px, MIDDLE[1] - off_px / 2], [0, 0, 1]])
    return UnitFrameLens(Lens(640, 360, K, model, coefficients), HALF_PX)


LENSES = {
    "barrel": _lens(400, -0.17, 0, 0, 0),
    "barrel without rays in the corners": _lens(400, -0.28, 0, 0, 0),
    "pincushion": _lens(500, 0.1, 0, 0, 0),
    "off the middle": _lens(400, -0.2, 0.02, 0.001, -0.001, off_px=25),
    "fisheye of 120 degrees": _lens(305, 0, 0, 0, 0, model="opencv_fisheye"),
    "fisheye of 170 degrees": _lens(216, 0, 0, 0, 0, model="opencv_fisheye"),
}
lenses = pytest.mark.parametrize("lens", LENSES.values(), ids=LENSES.keys())


def _straight(lens: UnitFrameLens, points: np.ndarray) -> np.ndarray:
    """x / z and y / z of the rays of points (k, 2) of the frame, by OpenCV."""
    model, K, d = lens.lens.model, lens.lens.K, np.array(lens.lens.coefficients, float)
    pixels = (points * HALF_PX + MIDDLE).reshape(-1, 1, 2)
    stop = (cv2.TERM_CRITERIA_EPS | cv2.TERM_CRITERIA_MAX_ITER, 500, 1e-12)
    if model == "opencv_fisheye":
        return np.asarray(cv2.fisheye.undistortPoints(pixels, K, d, criteria=stop)).reshape(-1, 2)
    return np.asarray(cv2.undistortPoints(pixels, K, d, criteria=stop)).reshape(-1, 2)


@pytest.mark.slow_after_first
@lenses
def test_straight_lines_of_the_picture_are_straight_in_the_world(lens: UnitFrameLens) -> None:
    correction = correct_lens(lens, HD, 1.0)
    for height in (-0.5, 0.1, 0.5):
        line = np.column_stack([np.linspace(-0.95, 0.95, 30), np.linspace(height, height / 2, 30)])
        world = _straight(lens, correction.to_frame(line))
        off = (world - world.mean(axis=0)) @ np.linalg.svd(world - world.mean(axis=0))[2][1]
        assert np.abs(off).max() < 1e-4


@pytest.mark.slow_after_first
@lenses
@pytest.mark.parametrize("share", [0.0, 0.4, 1.0])
def test_the_picture_fills_the_frame_and_no_more(lens: UnitFrameLens, share: float) -> None:
    reach = np.abs(correct_lens(lens, HD, share).to_frame(border_points(half_span(HD)))) / half_span(HD)
    assert reach.max() <= 1 + 1e-6
    assert reach.max() > 0.99 or lens is LENSES["fisheye of 170 degrees"]  # which would be stretched too far


@pytest.mark.slow_after_first
@lenses
def test_points_of_the_frame_are_found_in_the_picture(lens: UnitFrameLens) -> None:
    correction, points = correct_lens(lens, HD, 0.7), border_points(half_span(HD)) * 0.9
    moved = points + np.random.default_rng(0).normal(0, 0.03, (5, *points.shape))
    np.testing.assert_allclose(correction.from_frame(correction.to_frame(moved), points), moved, atol=1e-4)


def test_a_lens_whose_picture_is_folded_is_refused() -> None:
    with pytest.raises(SolveError, match="--lens"):
        correct_lens(_lens(400, -500.0, 0, 0, 0), HD, 1.0)


@pytest.mark.slow_after_first
@lenses
def test_a_path_of_similarities_stays_inside_the_frame(lens: UnitFrameLens) -> None:
    path = solve_path(camera_of(shaky_steps(50, 2, 0.03), 0.004), PathConfig())
    assert stays_inside(replace(path, correction=correct_lens(lens, HD, 1.0)))


def test_corrected_frames_move_as_those_of_a_pinhole_camera(tmp_path: Path) -> None:
    """A camera that turns by 2 degrees behind a barrel lens."""
    lens, turn = LENSES["barrel"], Rotation.from_euler("xyz", [1.0, -1.5, 1.0], degrees=True)
    nodes = node_positions(10, 17, HD.half_extent).reshape(-1, 2)
    plane = _straight(lens, nodes)
    K, d = lens.lens.K, np.array(lens.lens.coefficients, float)
    seen = cv2.projectPoints(np.column_stack([plane, np.ones(len(plane))]), turn.as_rotvec(), np.zeros(3), K, d)[0]
    moved = (np.asarray(seen).reshape(-1, 2) - MIDDLE) / HALF_PX - nodes
    motion = Motion(
        timeline=camera_of(shaky_steps(2)).timeline,
        geometry=HD,
        H_next_prev=np.eye(3)[None],
        mesh=moved.reshape(1, 10, 17, 2).astype(np.float16),
        status=np.array([PairStatus.OK], np.uint8),
        model=np.array([MotionModel.HOMOGRAPHY], np.uint8),
        coverage=np.ones(1, np.float32),
        residual=np.zeros(1, np.float32),
    )
    save_lens(lens.lens, tmp_path / "lens.json")
    lens = read_stated_lens(GyroConfig(lens=str(tmp_path / "lens.json")), motion, None)
    corrected, _, correction = correct_frames(motion, None, lens, 1.0)
    rays = turn.apply(np.column_stack([nodes / correction.focal, np.ones(len(nodes))]))
    pinhole = correction.focal * rays[:, :2] / rays[:, 2:]
    as_filmed, error = (
        HALF_PX * np.abs(nodes_in_next_frame(m, slice(0, 1), nodes)[0] - pinhole) for m in (motion, corrected)
    )
    assert np.median(as_filmed) > 0.3 and as_filmed.max() > 5
    assert np.median(error) < 0.03 and error.max() < 0.5  # of 17 px; in the corners, where a mesh is coarse for a lens
