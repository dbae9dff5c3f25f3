"""The crop stays inside the frame: margins, windows that are blended, one scale for a static zoom."""

import numpy as np
import pytest

from stabilize.geometry.crop import half_span
from stabilize.path.crop_solver.parameters import ObjectiveParameters
from stabilize.path.crop_solver.room import room_of
from stabilize.path.crop_solver.shrink import shrink_into_room
from stabilize.path.crop_solver.solve import solve_path
from stabilize.path.crop_solver.windows import OVERLAP_FRAMES, WINDOW_FRAMES
from stabilize.path.similarity import SimilarityPath
from stabilize.runtime.parallel import THREADS_MAX, cores
from stabilize.settings import PathConfig
from tests.stabilize.path.shaking_camera import (
    HD,
    camera_of,
    field_of_frame,
    over_pixels,
    overshoot,
    shaky_steps,
    stays_inside,
)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("zoom", ["dynamic", "static"])
@pytest.mark.parametrize("shake, wobble", [(0.005, 0.0), (0.05, 0.004), (0.4, 0.006)])
def test_no_pixel_ever_comes_from_outside_the_frame(zoom: str, shake: float, wobble: float) -> None:
    camera = camera_of(shaky_steps(150, 7, shake, 0.02), wobble)
    path = solve_path(camera, PathConfig(zoom=zoom))  # type: ignore[arg-type]
    assert stays_inside(path)


def test_the_margins_measure_the_field_along_the_border() -> None:
    camera = camera_of(shaky_steps(40, 2), 0.006)
    pose = np.tile([0.9, 0.01, 0.02, 0.0], (40, 1))
    outside = overshoot(camera, pose, slice(0, 40))
    path = SimilarityPath(camera, pose)
    fields = np.array([camera.geometry.to_unit(over_pixels(field_of_frame(path, i))) for i in range(40)])
    true = (np.abs(fields) - half_span(HD)).max(axis=(1, 2, 3))
    assert np.abs(outside - true).max() < 0.01


@pytest.mark.parametrize("shake, wobble", [(0.05, 0.004), (0.4, 0.006)])
def test_wobble_and_violent_shake_keep_the_crop_limit_exactly(shake: float, wobble: float) -> None:
    path = solve_path(camera_of(shaky_steps(60, 3, shake, 0.02), wobble), PathConfig(max_crop=0.2))
    assert overshoot(path.camera, path.crop_pose, slice(0, 60)).max() <= 0
    assert path.crop.max() <= 0.2 + 1e-12


@pytest.mark.parametrize("frames", [3, 20, 60, 61, 100])
def test_a_shot_of_any_length_can_be_shrunk_into_the_frame(frames: int) -> None:
    camera = camera_of(shaky_steps(frames, 2), 0.003)
    pose = np.tile([0.97, 0.0, 0.0, 0.0], (frames, 1))
    pose[frames // 2, 2] = 0.06  # a few hundredths outside
    room = room_of(camera, PathConfig(), (0, 0), ObjectiveParameters())
    shrunk = shrink_into_room(camera, slice(0, frames), pose, room.frame, room, uniform=False)
    assert shrunk.shape == pose.shape
    assert overshoot(camera, shrunk, slice(0, frames)).max() <= 0
    assert np.abs(np.diff(np.hypot(shrunk[:, 0], shrunk[:, 1]))).max() < 0.02


def test_the_crop_does_not_jump_where_one_frame_needs_a_tighter_one() -> None:
    camera = camera_of(shaky_steps(120, 4, 0.02))
    for frame in (40, 80):  # whose outermost nodes are bent out of the frame, by 1 % of its width
        camera.wobble[frame, :, -1, 0], camera.wobble[frame, :, 0, 0] = 0.02, -0.02
    scale = np.hypot(*solve_path(camera, PathConfig()).crop_pose[:, :2].T)
    assert np.abs(np.diff(scale)).max() < 0.004
    assert np.abs(np.diff(scale, 2)).max() < 0.001


def test_the_crop_zooms_slowly_into_a_shaky_stretch() -> None:
    step = shaky_steps(900, 5, 0.001)
    step[100:140] = shaky_steps(41, 6, 0.03)
    step[:, 2] += 0.01  # A hold would keep its zoom.
    width = solve_path(camera_of(step), PathConfig()).width_share
    assert np.ptp(width) > 0.05
    assert 30 * np.abs(np.diff(np.log(width))).max() < 0.04


@pytest.mark.slow_after_first
@pytest.mark.parametrize("seed", range(3))
def test_a_crop_that_turns_keeps_to_the_limit(seed: int) -> None:
    path = solve_path(camera_of(shaky_steps(90, seed, 0.04, 0.05), 0.002), PathConfig(max_crop=0.15))
    assert 0.149 < path.crop.max() <= 0.15 + 1e-12
    assert stays_inside(path)


@pytest.mark.parametrize("way_units, left", [(0.05, 0.0), (0.6, 1.0)], ids=["sway", "pan"])
def test_in_a_clip_of_a_second_sway_is_taken_out_and_a_pan_stays(way_units: float, left: float) -> None:
    step = shaky_steps(28, 1, 0.001, 0.0) + np.array([0, 0, way_units / 27, 0])
    path = solve_path(camera_of(step), PathConfig())
    assert np.ptp(path.poses()[1][:, 1].real) / way_units == pytest.approx(left, abs=0.15)
    assert path.width_share.min() > 0.95


def test_a_static_zoom_is_one_number() -> None:
    pose = solve_path(camera_of(shaky_steps(120, 9, 0.02)), PathConfig(zoom="static")).crop_pose
    assert np.ptp(np.hypot(pose[:, 0], pose[:, 1])) < 1e-9


@pytest.mark.slow
def test_long_shots_are_joined_without_a_step() -> None:
    step = shaky_steps(3700, 11, 0.01)
    quick = np.abs(np.diff(solve_path(camera_of(step), PathConfig()).poses()[1][:, 1], 2))
    assert quick[2900:3400].max() < 3 * quick[500:2500].max() + 1e-4


@pytest.mark.slow
def test_a_path_does_not_depend_on_the_number_of_cores(monkeypatch: pytest.MonkeyPatch) -> None:
    assert 1 <= cores() <= THREADS_MAX
    camera, poses = camera_of(shaky_steps(WINDOW_FRAMES + 2 * OVERLAP_FRAMES, 3)), []
    for count in (1, 4):
        monkeypatch.setattr("stabilize.path.crop_solver.windows.cores", lambda count=count: count)
        poses.append(solve_path(camera, PathConfig()).crop_pose)
    np.testing.assert_array_equal(poses[0], poses[1])


@pytest.mark.slow
def test_a_static_zoom_keeps_the_tightest_keyframe_of_any_window() -> None:
    config = PathConfig(zoom="static", max_crop=((90, 0.02), (95, 0.3)))
    assert solve_path(camera_of(shaky_steps(3400, 1, 0.02)), config).crop.max() <= 0.02 + 1e-12
