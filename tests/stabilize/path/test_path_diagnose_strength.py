"""A strength below 1 keeps the warnings about a path, but the motion that it leaves on purpose causes none."""

import numpy as np
import pytest

from stabilize.config import Config
from stabilize.core import MATCH_PARTS
from stabilize.pipeline.route import solve_motion
from stabilize.settings import AxisStrength, GyroConfig, PathConfig
from tests.stabilize.path.jittering_camera import FRAMES, SHIFT, motion_of
from tests.stabilize.path.pivoting_camera import FOCAL, turning_camera

ALMOST_FULL = AxisStrength(0.99, 0.99, 0.99)
PARTIAL = [ALMOST_FULL, AxisStrength(0.3, 0.3, 0.3), AxisStrength(x=0), AxisStrength(x=((0, 1), (1, 0.2)))]
SOLVERS = ["least-squares", pytest.param("rotation", marks=pytest.mark.slow)]


def note_kinds(motion, **path_settings):
    config = Config(path=PathConfig(**path_settings), gyro=GyroConfig(focal_px=320 * FOCAL))
    return {note.kind for note in solve_motion(motion, config).evidence.notes}


@pytest.mark.parametrize("solver", SOLVERS)
def test_a_pan_that_cannot_be_locked_is_reported(solver):
    motion, _ = turning_camera(np.linspace(0, 0.6, 45))
    assert "view_not_locked" in note_kinds(motion, solver=solver, tripod=True, strength=ALMOST_FULL)


@pytest.mark.slow
@pytest.mark.parametrize("solver", SOLVERS)
@pytest.mark.parametrize("strength", PARTIAL)
@pytest.mark.ci_cases("strength0-least-squares", "strength1-rotation", "strength2-least-squares", "strength3-rotation")
def test_intended_motion_is_not_a_failed_lock(solver, strength):
    motion, _ = turning_camera(np.linspace(0, 0.06, 45))
    assert "view_not_locked" not in note_kinds(motion, solver=solver, tripod=True, strength=strength)


@pytest.mark.slow
@pytest.mark.parametrize("strength", PARTIAL)
def test_intended_shake_gets_no_advice(strength):
    assert note_kinds(motion_of(SHIFT), strength=strength) == note_kinds(motion_of(SHIFT))


def test_a_shaking_layer_that_was_not_tracked_is_reported():
    residual = np.broadcast_to(5 * SHIFT[:, None, None], (FRAMES - 1, *MATCH_PARTS, 2)).astype(np.float16)
    assert "other_layer_shakes" in note_kinds(motion_of(0 * SHIFT, match_residual=residual), strength=ALMOST_FULL)
