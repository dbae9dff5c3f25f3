"""In tripod mode the ground is measured, not the clouds or the water that drift across it."""

from fractions import Fraction

import cv2
import numpy as np
import pytest

from benchmarks.scenes import drifting_layer, timelapse_shake
from stabilize.core import FrameGeometry
from stabilize.motion.estimate import estimate_motion
from stabilize.motion.layers.drift import CellFlow, drifting_cells
from stabilize.motion.tracking.corners import Corners
from stabilize.settings import MotionConfig

GRID, PAIRS = (18, 32), 75
ROW, COLUMN = np.indices(GRID).reshape(2, -1)
POINT = 20 * (COLUMN + 0.5) + 20j * (ROW + 0.5)
CORNERS = Corners(np.zeros((len(POINT), 2), np.float32), np.arange(len(POINT)), np.ones(len(POINT)), GRID, (640, 360))
SHAKE = np.diff([3 * timelapse_shake(index) @ [1, 1j] for index in range(PAIRS + 1)])[:, None]


def hidden_cells(own, camera=SHAKE, strength=1.0):
    """Cells move by `own` (pairs, cells) px besides the camera, which also rolls. A tenth of the matches fail."""
    rng = np.random.default_rng(0)
    roll = np.diff(rng.normal(0, 0.003, PAIRS + 1))[:, None]
    flow = own + camera + 1j * roll * (POINT - POINT.mean()) + rng.normal(0, 0.05, (PAIRS, len(POINT), 2)) @ [1, 1j]
    found = rng.random(flow.shape) > 0.1
    return drifting_cells(
        [CellFlow(POINT * ok, one * ok, strength * ok) for one, ok in zip(flow, found, strict=True)], CORNERS
    )


def hides_only(hidden, layer):
    """Whether the layer is hidden, and no cell more than two away from it."""
    near = cv2.dilate(layer.reshape(GRID).astype(np.uint8), np.ones((5, 5), np.uint8)).ravel() > 0
    return hidden is not None and hidden[layer].all() and not hidden[~near].any()


@pytest.mark.slow_after_first
@pytest.mark.parametrize("drift_px", [0.05, 0.5, 8, 1j])
@pytest.mark.parametrize("layer", [ROW < 5, ROW < 14, ROW > 4, COLUMN > 9], ids=["strip", "sky", "water", "side"])
def test_the_drifting_layer_is_hidden(layer, drift_px):
    assert hides_only(hidden_cells(layer * drift_px), layer)


def test_clouds_need_not_be_rigid():
    """In perspective they are faster overhead."""
    sky = ROW < 12
    assert hides_only(hidden_cells(sky * (13 - ROW) * (0.2 + 0.005j * COLUMN)), sky)


def test_a_rotating_sky_is_hidden_above_a_narrow_ground():
    sky = ROW < 15
    hidden = hidden_cells(sky * 0.003j * (POINT - 300 - 120j), strength=sky | ((ROW + COLUMN) % 3 > 0))
    assert hides_only(hidden, sky)


def test_contrast_decides_where_the_camera_wanders_with_the_clouds():
    sky, wander = ROW < 12, np.diff(8 * np.sin(np.linspace(0, 4 * np.pi, PAIRS + 1)))[:, None]
    assert hides_only(hidden_cells(sky * 0.1, wander, np.where(sky, 0.05, 1)), sky)


@pytest.mark.parametrize(
    ("own", "camera"),
    [
        (0, SHAKE),
        ((ROW < 12) * 3 * np.sin(np.arange(PAIRS) / 4)[:, None], SHAKE),
        ((ROW > 9) * 1.0, SHAKE + 1),
        ((POINT - 320 - 100j) * np.random.default_rng(3).uniform(0, 0.004, len(POINT)), SHAKE),
        (((abs(ROW - 9) < 5) & (abs(COLUMN - 16) < 6)) * -2.0, SHAKE + 2),
    ],
    ids=["one layer", "a swaying object", "a travelling camera with parallax", "a walk", "a tracked subject"],
)
def test_nothing_is_hidden_without_ground_and_steady_drift(own, camera):
    assert hidden_cells(own, camera) is None


def ground_error_px(drift_px, frames, look_ahead_max=None):
    """(frames,) of the measured position of the ground, under clouds that cover two thirds of the frame."""
    ground = cv2.resize(np.random.default_rng(1).integers(0, 255, (50, 80, 3), np.uint8), (360, 230))
    edit = drifting_layer(2 / 3, drift_px, shake_px=2)
    pictures = [(index, cv2.cvtColor(edit(ground, index), cv2.COLOR_BGR2GRAY)) for index in range(frames)]
    config = MotionConfig(reference=True)
    motion = estimate_motion(pictures, FrameGeometry(320, 200), Fraction(1, 25), config, look_ahead_max=look_ahead_max)
    steps = motion.H_next_prev @ [0, 0.5, 1]
    measured = 160 * np.cumsum(np.vstack([[0, 0], steps[:, :2] / steps[:, 2:] - [0, 0.5]]), axis=0)
    return measured + [2 * (timelapse_shake(index) - timelapse_shake(0)) for index in range(frames)]


@pytest.mark.slow
@pytest.mark.parametrize("drift_px", [2.0, pytest.param(0.2, marks=pytest.mark.slow)])
def test_the_ground_is_measured_from_the_first_frame(drift_px):
    assert np.abs(ground_error_px(drift_px, 30)).max() < 0.3


@pytest.mark.slow
def test_live_video_changes_to_the_ground_after_the_first_decision():
    assert np.ptp(ground_error_px(0.5, 70, look_ahead_max=0)[40:], axis=0).max() < 0.3
