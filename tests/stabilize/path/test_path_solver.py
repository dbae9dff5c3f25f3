"""What the solver does with still, panning and shaking cameras, with shots it cannot solve, and with strengths."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize.core import CameraPath, field_nodes
from stabilize.errors import SolveError
from stabilize.path.crop_solver.solve import solve_path
from stabilize.path.measure import shake
from stabilize.settings import AxisStrength, PathConfig
from tests.stabilize.path.shaking_camera import HD, camera_of, shaky_steps, stays_inside


def test_a_still_camera_keeps_the_whole_picture() -> None:
    still = np.tile([1.0, 0, 0, 0], (90, 1))
    pose = solve_path(camera_of(still), PathConfig()).crop_pose
    assert pose[:, 0].min() > 0.998
    assert np.ptp(pose, axis=0).max() < 1e-3


@pytest.mark.slow
def test_less_is_cropped_where_the_steps_are_uncertain() -> None:
    step = np.tile([1.0, 0, 0, 0], (599, 1))
    step[:, 2] = 0.004 * np.sin(np.arange(599) / 8)  # a sway of 10 px at 0.6 Hz
    camera = camera_of(step)
    exact = solve_path(camera, PathConfig()).crop
    crop = solve_path(camera, PathConfig(), error=np.where(np.arange(599) < 300, 1e-4, 0.02)).crop
    np.testing.assert_allclose(crop[:100], exact[:100], atol=0.005)
    assert crop[450:].mean() < 0.7 * exact[450:].mean()
    locked = (solve_path(camera, PathConfig(tripod=True), error=error) for error in (None, np.full(599, 0.02)))
    np.testing.assert_allclose(*(path.crop_pose for path in locked))


def test_a_constant_pan_is_kept() -> None:
    pan = np.tile([1.0, 0, 0.03, 0], (120, 1))
    pose = solve_path(camera_of(pan), PathConfig()).crop_pose
    assert np.abs(pose[5:-5, 2]).max() < 0.01


def test_shake_is_removed_where_the_crop_allows() -> None:
    step = shaky_steps(200, 4, 0.006, 0.002)
    camera = camera_of(step)
    before, after = (np.diff(poses[:, 1], 2).std() for poses in solve_path(camera, PathConfig()).poses())
    assert after < 0.05 * before


@pytest.mark.slow_after_first
@pytest.mark.parametrize("frames", [1, 2, 3, 4, 5])
def test_the_shortest_clips_have_a_path(frames: int) -> None:
    camera = camera_of(shaky_steps(max(frames, 2), 1)[: frames - 1])
    assert np.isfinite(solve_path(camera, PathConfig()).crop_pose).all()


@pytest.mark.slow
@pytest.mark.parametrize("frames", [3, 4, 5, 6])
@pytest.mark.ci_cases("3")
def test_short_shots_are_no_shakier_than_filmed(frames: int) -> None:
    """By what a report says, and by their distance from a straight line."""
    t = np.arange(frames)
    for seed in range(12):
        step = shaky_steps(60, seed)[20 : 19 + frames]
        path = solve_path(camera_of(step), PathConfig())
        before, after = shake(path)
        assert after.shift_percent <= before.shift_percent * (1 + 1e-9)
        bends = [np.polyfit(t, np.c_[pose[:, 1].real, pose[:, 1].imag], 1, full=True)[1].sum() for pose in path.poses()]
        assert bends[1] <= bends[0] * (1 + 1e-6)


@pytest.mark.slow
def test_shots_are_solved_independently() -> None:
    step = shaky_steps(100, 6)
    parts = camera_of(step, shots=(slice(0, 50), slice(50, 100)))
    alone = camera_of(step[:49], shots=(slice(0, 50),))
    together = solve_path(parts, PathConfig()).crop_pose[:50]
    np.testing.assert_allclose(together, solve_path(alone, PathConfig()).crop_pose, atol=2e-3)


def test_an_axis_without_strength_is_left_as_filmed() -> None:
    config = PathConfig(strength=AxisStrength(x=0.0))
    pose = solve_path(camera_of(shaky_steps(100, 8, 0.01, 0.0)), config).crop_pose
    assert np.abs(pose[:, 2]).max() < 2e-3
    assert np.abs(pose[:, 3]).max() > 5e-3


def test_settings_out_of_range_are_refused() -> None:
    for bad in ({"smoothness_s": 0.0}, {"max_crop": 0.9}, {"zoom": "none"}):
        with pytest.raises(ValueError):
            PathConfig(**bad)


def _with_bent_shot(shots: tuple[slice, ...], bent: slice) -> CameraPath:
    """Shots of which one is bent beyond any crop."""
    camera = camera_of(shaky_steps(90, 3), 0.003, shots=shots)
    camera.wobble[bent] = np.where(np.arange(17) % 2, 0.9, -0.9)[:, None]
    return camera


@pytest.mark.slow
@pytest.mark.parametrize("max_crop", [0.0, 0.01, 0.04])
def test_wobble_yields_to_the_crop_limit_gradually(max_crop: float) -> None:
    camera = camera_of(shaky_steps(90, 3))
    camera.wobble[:] = 0.004
    camera.wobble[45] = 0.03
    path = solve_path(camera, PathConfig(max_crop=max_crop))
    weight = path.camera.wobble[:, 4, 8, 0] / camera.wobble[:, 4, 8, 0]
    assert path.crop.max() < max(max_crop + 1e-4, 0.0015)
    assert stays_inside(path)
    assert np.abs(np.diff(weight)).max() < 0.12
    assert weight[0] == pytest.approx(float(max_crop > 0))


@pytest.fixture
def unlimited_wobble(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make a bent shot unsolvable."""
    monkeypatch.setattr("stabilize.path.crop_solver.solve.within_crop_limit", lambda camera, *_: camera)


@pytest.mark.slow
@pytest.mark.usefixtures("unlimited_wobble")
def test_a_shot_without_a_solution_is_left_as_filmed() -> None:
    shots = slice(0, 30), slice(30, 60), slice(60, 90)
    camera = _with_bent_shot(shots, shots[1])
    before = camera.wobble.copy()
    path = solve_path(camera, PathConfig())
    np.testing.assert_array_equal(path.crop_pose[shots[1]], np.tile([1.0, 0, 0, 0], (30, 1)))
    assert not path.camera.wobble[shots[1]].any()
    np.testing.assert_array_equal(path.camera.wobble[shots[0], 1:-1, 1:-1], before[shots[0], 1:-1, 1:-1])
    np.testing.assert_array_equal(camera.wobble, before)  # an argument is never changed
    assert np.abs(path.crop_pose[shots[2]] - [1, 0, 0, 0]).max() > 0.01
    assert stays_inside(path)
    (note,) = path.notes
    assert "1.00 to 1.97 s" in note and "--set fuse.wobble_limit=0" in note and "--max-crop" in note


@pytest.mark.usefixtures("unlimited_wobble")
def test_no_solution_in_any_shot_is_an_error() -> None:
    with pytest.raises(SolveError, match=r"--set fuse\.wobble_limit=0"):
        solve_path(_with_bent_shot((slice(0, 1), slice(1, 90)), slice(1, 90)), PathConfig())


@pytest.mark.slow
def test_a_single_frame_is_left_as_filmed() -> None:
    """It has no path, and so no crop that its wobble could use up."""
    shots = slice(0, 45), slice(45, 46), slice(46, 90)
    path = solve_path(camera_of(shaky_steps(90, 3), 0.004, shots=shots), PathConfig())
    field = path.field(45, path.timeline.time_at(45)).source_px
    x, y = np.meshgrid(field_nodes(field.shape[1], 640), field_nodes(field.shape[0], 360))
    np.testing.assert_allclose(field, np.stack([x, y], axis=-1), atol=1e-4)
    assert path.camera.wobble[44].any() and path.notes == ()


@pytest.mark.slow
def test_strengths_refer_to_the_displayed_picture() -> None:
    """A picture that players turn by a quarter has its rows shown as columns."""
    camera = camera_of(shaky_steps(90, 5))
    aside = replace(camera, geometry=replace(HD, rotation=90))
    upside_down = replace(camera, geometry=replace(HD, rotation=180))
    across, along = (PathConfig(strength=AxisStrength(*share)) for share in ((0, 1), (1, 0)))
    pose = solve_path(camera, across).crop_pose
    np.testing.assert_array_equal(solve_path(aside, along).crop_pose, pose)
    np.testing.assert_array_equal(solve_path(upside_down, across).crop_pose, pose)
    assert np.abs(solve_path(aside, across).crop_pose - pose).max() > 0.005


def test_the_crop_does_not_breathe_with_the_camera() -> None:
    """A camera whose scale is noisy, or whose lens zooms, is no reason for the crop to change."""
    rng = np.random.default_rng(4)
    for zoom in (np.exp(rng.normal(0, 0.02, 61)), np.geomspace(1, 1.6, 61)):
        step = np.column_stack([zoom[1:] / zoom[:-1], np.zeros((60, 3))])
        pose = solve_path(camera_of(step), PathConfig()).crop_pose
        assert np.ptp(pose[:, 0]) < 1e-3


@pytest.mark.slow
def test_sway_in_x_and_y_does_not_turn_a_step_in_roll_into_a_lasting_tilt() -> None:
    time_s, step = np.arange(300) / 30, shaky_steps(300, 1, 0.003, 0)
    step[:, 2:] += np.diff(0.05 * np.sin(np.outer(time_s, (3, 4))), axis=0)
    roll = np.diff(np.radians(6) * np.tanh(time_s - 5))
    step[:, 0], step[:, 1] = np.cos(roll), np.sin(roll)
    pose = solve_path(camera_of(step), PathConfig(smoothness_s=1.5, max_crop=0.3)).crop_pose
    assert np.degrees(np.abs(np.arctan2(pose[:, 1], pose[:, 0]))).mean() < 2
