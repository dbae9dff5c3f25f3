"""A log's rotation and rolling shutter are used in the frames around which the image shows them."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize import Config, solve
from stabilize.core import MotionModel, PairStatus
from stabilize.fusion.gyro.rotation_fields import rotation_fields
from stabilize.fusion.rotation_from_motion import blend_with_visual_rotation
from stabilize.fusion.sync.agreement import weigh_by_agreement
from stabilize.settings import FuseConfig, PathConfig, SolverName
from tests.stabilize.fusion.shifting_camera import COLS, FRAMES, ROWS, FarLens, log, motion, shake

TURNED = shake(np.random.default_rng(3))


def last_line(rate: np.ndarray) -> np.ndarray:
    """How far the last line (n, 2) of each frame is shifted by the rolling shutter of a camera that turns so."""
    return np.concatenate([rate, rate[-1:]]) / 3


def bent(lag: np.ndarray) -> np.ndarray:
    """The motion (n-1, rows, cols, 2) of nodes by that alone."""
    line = np.linspace(-1, 1, ROWS)[None, :, None, None]
    return np.broadcast_to(np.diff(lag, axis=0)[:, None, None] * line, (FRAMES - 1, ROWS, COLS, 2)).astype(np.float16)


def test_a_log_that_the_image_confirms_is_used_fully() -> None:
    found, notes = weigh_by_agreement(
        replace(motion(TURNED), mesh=bent(last_line(TURNED))), log(TURNED, last_line(TURNED))
    )
    assert found is not None and (found.weight == 1).all() and notes == ()


@pytest.mark.parametrize("gain", [0.15, -1.0])
def test_a_log_that_the_picture_contradicts_is_left_out(gain: float) -> None:
    found, notes = weigh_by_agreement(motion(gain * TURNED), log(TURNED, last_line(TURNED)))
    assert found is None
    assert [note.kind for note in notes] == ["gyro_unused"]


def test_a_spike_of_the_log_costs_its_own_frames() -> None:
    spiked = TURNED.copy()
    spiked[[20, 60]] += 0.8
    found, notes = weigh_by_agreement(motion(TURNED), log(spiked))
    assert found is not None and np.flatnonzero(~found.in_use).tolist() == [20, 21, 60, 61] and notes == ()


@pytest.mark.parametrize("status", [PairStatus.CUT, PairStatus.OK], ids=["shot", "stretch"])
def test_a_part_that_the_camera_has_stabilised_is_left_out(status: PairStatus) -> None:
    half, shown = FRAMES // 2, TURNED.copy()
    shown[half:] *= 0.05
    picture = motion(shown)
    picture.status[half - 1] = status
    found, notes = weigh_by_agreement(picture, log(TURNED, last_line(0.01 * TURNED)))
    assert found is not None and found.in_use[: half - 5].all() and not found.in_use[half + 10 : -1].any()
    assert not rotation_fields(found, (ROWS, COLS)).shutter(slice(half + 10, FRAMES - 1)).any()
    assert [note.kind for note in notes] == ["gyro_disagrees"] and 1 <= notes[0].ranges_s[0][0] < 2


@pytest.mark.parametrize("gain", [1.0, 0.05])
def test_dark_frames_are_judged_like_the_rest_of_their_shot(gain: float) -> None:
    picture = motion(gain * TURNED)
    picture.status[20:70], picture.model[20:70] = PairStatus.DARK, MotionModel.NONE
    found, _ = weigh_by_agreement(picture, log(TURNED))
    assert found is None if gain < 1 else found is not None and found.in_use.all()


def test_the_rotation_solver_follows_the_image_through_a_spike_and_a_gap() -> None:
    wrong = TURNED.copy()
    wrong[20] += 0.8
    wrong[50:70] = 0
    camera = log(wrong)
    camera.known[50:71] = False
    found = blend_with_visual_rotation(motion(TURNED), weigh_by_agreement(motion(TURNED), camera)[0], FuseConfig())
    assert found.known.all()
    np.testing.assert_allclose(found.orientation, log(TURNED).orientation, atol=0.1 / 320 / FarLens.FOCAL)


@pytest.mark.slow
@pytest.mark.parametrize("solver", ["least-squares", "rotation"])
def test_no_solver_turns_by_a_log_that_the_picture_contradicts(solver: SolverName) -> None:
    """A camera that steadies the picture from the second shot on: the log still has all of its body's shake."""
    half, shown = FRAMES // 2, TURNED.copy()
    shown[half:] *= 0.2
    picture = motion(shown)
    picture.status[half - 1], picture.model[half - 1] = PairStatus.CUT, MotionModel.NONE
    found, _ = weigh_by_agreement(picture, log(TURNED))
    path = solve(picture, Config(path=PathConfig(solver=solver, max_crop=0.4)), None, found)
    middle = np.array([path.field(i, path.timeline.time_at(i)).source_px.mean(axis=(0, 1)) for i in range(FRAMES)])
    filmed = -np.cumsum(np.concatenate([np.zeros((1, 2)), shown]), axis=0)  # where the middle of each frame looks
    steadied = filmed + picture.geometry.to_unit(middle)
    for shot in picture.shots:
        before, after = (np.std(np.diff(looks[shot], axis=0)) for looks in (filmed, steadied))
        assert after < 0.3 * before
