"""The path while frames still come: inside the crop, steady, and blind to what comes later than it may know."""

from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest

from stabilize.config import Config, with_settings
from stabilize.core import Float, FrameGeometry, Motion, MotionModel, Timeline
from stabilize.errors import UsageError
from stabilize.geometry.similarity import compose, inverse
from stabilize.motion.estimate import estimate_motion
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.pipeline import solve
from tests.short_clips import small_pictures
from tests.stabilize.path.shaking_camera import overshoot

GEOMETRY, TIME_BASE = FrameGeometry(240, 136), Fraction(1, 30)


@pytest.fixture(scope="module")
def motion() -> Motion:
    """Three seconds of walking, a cut, and two seconds of another scene."""
    frames = [*small_pictures("walk", 90, (240, 136)), *small_pictures("handheld", 60, (240, 136))]
    grays = (np.ascontiguousarray(frame[..., 1]) for frame in frames)
    found = estimate_motion(enumerate(grays), GEOMETRY, TIME_BASE, Config().motion)
    assert len(found.shots) == 2
    return found


def _shaken(frames: int) -> Motion:
    """A camera that jumps about, ten frames a second."""
    H = np.tile(np.eye(3), (frames - 1, 1, 1))
    H[:, :2, 2] = np.random.default_rng(0).normal(0, 0.02, (frames - 1, 2))
    pairs, sure = np.zeros(frames - 1, np.uint8), np.ones(frames - 1, np.float32)
    timeline = Timeline(3 * np.arange(frames), TIME_BASE)
    mesh = np.zeros((frames - 1, *mesh_shape(GEOMETRY.half_extent), 2), np.float16)
    return Motion(timeline, GEOMETRY, H, mesh, pairs, np.full_like(pairs, MotionModel.SIMILARITY), sure, 0 * sure)


def _online(motion: Motion, look_ahead: int, *settings: str) -> tuple[Float, Float]:
    """Crop poses, and RMS accelerations in the input and the output."""
    path = solve(motion, with_settings(Config(), ["path.solver=online", f"path.look_ahead={look_ahead}", *settings]))
    assert overshoot(path.camera, path.crop_pose, slice(0, len(path.timeline))).max() <= 0, "the crop is hard"
    return path.crop_pose, _accelerations(path)


def _accelerations(path: object) -> Float:
    values = []
    for poses in path.poses():  # type: ignore[attr-defined]
        shots = [poses[shot] for shot in path.shots]  # type: ignore[attr-defined]
        steps = [compose(inverse(shot[1:]), shot[:-1])[:, 1] for shot in shots]
        values.append(np.sqrt(np.mean(np.abs(np.concatenate([np.diff(one) for one in steps])) ** 2)))
    return np.array(values)


@pytest.mark.exhaustive
def test_more_look_ahead_is_steadier_and_the_crop_is_never_left(motion: Motion) -> None:
    """With a crop limit that binds: with enough room, the output stands still at any look-ahead."""
    before, ahead_30 = _online(motion, 30, "path.max_crop=0.03", "path.zoom=static")[1]
    at_once = _online(motion, 0, "path.max_crop=0.03", "path.zoom=static")[1][1]
    assert at_once < 0.45 * before and ahead_30 < min(0.23 * before, 0.6 * at_once)


@pytest.mark.parametrize("look_ahead", [0, 12])
@pytest.mark.exhaustive
def test_later_frames_change_nothing(motion: Motion, look_ahead: int) -> None:
    known = 50
    shorter = Motion(
        replace(motion.timeline, pts=motion.timeline.pts[:known]),
        GEOMETRY,
        **{name: getattr(motion, name)[: known - 1] for name in ("H_next_prev", "mesh", "status", "model", "coverage")},
        residual=motion.residual[: known - 1],
    )
    poses, of_shorter = _online(motion, look_ahead)[0], _online(shorter, look_ahead)[0]
    decided = known - look_ahead
    np.testing.assert_array_equal(of_shorter[:decided], poses[:decided])
    assert look_ahead == 0 or not np.array_equal(of_shorter, poses[:known]), "the test could not fail"


def test_a_full_frame_is_refused() -> None:
    with pytest.raises(UsageError, match=r"solver=.least-squares"):
        solve(_shaken(9), with_settings(Config(), ["path.solver=online", "path.border=fill"]))


@pytest.mark.slow
def test_key_frames_count_from_the_first_frame() -> None:
    """More may be cropped from the second half on, and so it is."""
    shaken = _shaken(60)
    keys = "path.max_crop=[[0, 0.01], [3, 0.01], [3.1, 0.3]]"
    path = solve(shaken, with_settings(Config(), ["path.solver=online", "path.look_ahead=3", keys]))
    before, after = path.crop[shaken.timeline.time_s < 2.9], path.crop[shaken.timeline.time_s > 4]
    assert before.max() < 0.02 and after.mean() > 0.04
