"""A step leaves out what the mesh adds slowly, but not what it adds to the shake."""

import numpy as np
import pytest

from stabilize.core import MotionModel
from stabilize.fusion.camera_path import camera_path
from stabilize.settings import FuseConfig
from tests.stabilize.path.jittering_camera import FRAMES, PX, SHIFT, motion_of

GROUND = np.linspace(-1, 1, 10).clip(0)[:, None, None] * (1, 0)  # (10, 1, 2) sideways, growing towards the bottom


def travel_px(shift, mesh, **options):
    motion = motion_of(shift, mesh=np.broadcast_to(mesh, (FRAMES - 1, 10, 17, 2)).astype(np.float16))
    return camera_path(motion, FuseConfig(), **options).step[:, 2:].sum(axis=0) / PX


def test_the_ground_that_runs_past_a_side_window_does_not_move_the_background():
    assert travel_px(SHIFT, PX * GROUND) == pytest.approx(SHIFT.sum(axis=0) / PX, abs=0.3)


def test_a_camera_that_has_stopped_stays_exactly_still():
    moves = np.arange(FRAMES - 1) < 50
    mesh = (moves[:, None, None, None] * PX * GROUND * np.ones((17, 1))).astype(np.float16)
    model = np.where(moves, MotionModel.HOMOGRAPHY, MotionModel.STILL).astype(np.uint8)
    step = camera_path(motion_of(SHIFT * moves[:, None], mesh=mesh, model=model), FuseConfig(wobble_s=0)).step
    assert not step[~moves, 1:].any()


def test_a_locked_view_keeps_the_whole_motion():
    expected = SHIFT[:, 0].sum() / PX + (FRAMES - 1) * GROUND[..., 0].mean()
    assert travel_px(SHIFT, PX * GROUND, tripod=True)[0] == pytest.approx(expected, abs=1)


def test_what_a_wide_lens_adds_to_a_pan_stays():
    shift, gain = SHIFT + np.array([PX, 0]), 0.3 * np.linspace(-1, 1, 17)[:, None] ** 2
    expected = (1 + gain.mean()) * shift.sum(axis=0) / PX
    assert travel_px(shift, gain * shift[:, None, None]) == pytest.approx(expected, abs=0.5)
