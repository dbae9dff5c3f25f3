"""A filled border stays within what neighbouring frames show. The oracle rasterises the warp fields."""

from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
import pytest

from stabilize.core import CameraPath, Motion, MotionModel, PairStatus, Timeline
from stabilize.geometry.fill_reach import fill_reach
from stabilize.geometry.frame_selection import select_frames
from stabilize.inspection.timeline_path import output_path
from stabilize.path.crop_solver import windows
from stabilize.path.crop_solver.solve import solve_path
from stabilize.path.crop_solver.target import solve_towards
from stabilize.path.similarity import SimilarityPath
from stabilize.path.solvers import SOLVERS
from stabilize.pipeline.route import solve_motion
from stabilize.settings import PathConfig
from stabilize.settings.config import Config
from stabilize.storage.path_file import load_path, save_path
from tests.stabilize.path.shaking_camera import camera_of, shaky_steps

FILL = PathConfig(border="fill")


def solved(camera: CameraPath, **changes: object) -> SimilarityPath:
    return SOLVERS["least-squares"](camera, None, None, replace(FILL, **changes), None)


def unseen(path: SimilarityPath, index: int) -> float:
    """Return the fraction of an output frame that neither its source nor any neighbour shows."""
    shot = next(shot for shot in path.shots if index < shot.stop)
    seen = np.zeros((180, 320), bool)
    sources = index + np.array([0, *fill_reach(path.timeline.interval_s).offsets(index)])
    for source in sources.clip(shot.start, shot.stop - 1).tolist():
        corners = path.field(source, path.timeline.time_at(index)).source_px[[0, 0, -1], [0, -1, 0]]
        to_source = cv2.getAffineTransform(np.float32([[-0.5, -0.5], [319.5, -0.5], [-0.5, 179.5]]), corners)
        frame = np.ones((360, 640), np.uint8)
        seen |= cv2.warpAffine(frame, to_source, (320, 180), flags=cv2.WARP_INVERSE_MAP | cv2.INTER_NEAREST) > 0
    return 1 - seen.mean()


def worst(path: SimilarityPath) -> float:
    ends = [index for shot in path.shots for index in (shot.start, shot.stop - 1)]
    return max(unseen(path, index) for index in [*ends, *range(5, len(path.timeline), 11)])


def swaying_pan(frames: int = 121, fps: int = 30, sway: float = 1.0) -> CameraPath:
    """Return a pan that starts and ends slowly in its sway, so that an even pan would overshoot both ends."""
    time_s = np.arange(frames) / fps
    step = shaky_steps(frames, shake=0.001, roll=0.001)
    step[:, 2] += np.diff(0.4 * time_s + sway * 0.08 * np.cos(2 * np.pi * 0.625 * time_s))
    step[:, 3] += np.diff(0.25 * time_s + sway * 0.05 * np.cos(2 * np.pi * 0.625 * time_s))
    return replace(camera_of(step), timeline=Timeline(np.arange(frames), Fraction(1, fps)))


def motion_of(camera: CameraPath, **changes: object) -> Motion:
    pairs = len(camera.step)
    H = np.array([[[a, -b, x], [b, a, y], [0, 0, 1]] for a, b, x, y in camera.step])
    status, model = (np.full(pairs, code, np.uint8) for code in (PairStatus.OK, MotionModel.HOMOGRAPHY))
    ones = np.ones(pairs, np.float32)
    motion = Motion(camera.timeline, camera.geometry, H, camera.wobble[1:], status, model, ones, ones * 1e-4)
    return replace(motion, **{"texture": ones, "error": ones * 1e-5, **changes})


@pytest.mark.slow
@pytest.mark.parametrize(
    "camera, changes",
    [
        (swaying_pan(), {}),
        (swaying_pan(241, 60), {}),
        (replace(swaying_pan(), shots=(slice(0, 73), slice(73, 121))), {}),
        (select_frames(swaying_pan(), np.arange(145) * 5 // 6, Timeline(np.arange(145), Fraction(1, 30))), {}),
        (camera_of(np.tile([1, 0, 0, 0.002], (300, 1))), {"tripod": True}),
        (swaying_pan(sway=1.3), {"aspect": "3:2"}),
    ],
    ids=["plain", "60 fps", "cut", "duplicates", "tripod that cannot lock", "reframed"],
)
@pytest.mark.ci_cases("plain", "cut", "duplicates", "tripod that cannot lock")
def test_the_path_stays_within_what_was_recorded(camera: CameraPath, changes: dict[str, object]) -> None:
    assert worst(solved(camera, **changes)) < 0.02 < worst(solved(camera, max_invented=1.0, **changes))


@pytest.mark.slow
def test_time_windows_and_a_networks_target_keep_the_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(windows, "WINDOW_FRAMES", 60)
    monkeypatch.setattr(windows, "OVERLAP_FRAMES", 20)
    assert worst(solve_towards(swaying_pan(), lambda _: np.tile([1, 0, 0.1, -0.1], (121, 1)), FILL)) < 0.02


def test_other_borders_have_no_corridor() -> None:
    free = solved(swaying_pan(), max_invented=1.0).crop_pose
    for changes in ({"border": "mirror"}, {"frame": "expand"}):
        np.testing.assert_array_equal(solved(swaying_pan(), **changes).crop_pose, free)


@pytest.mark.slow
def test_only_an_explicit_limit_overrules_a_locked_view() -> None:
    drift = camera_of(np.tile([1, 0, 0, 0.001], (200, 1)))
    drift = replace(drift, mismatch=np.arange(201, dtype=np.float32)[:, None] / 30)  # rules out a mosaic
    np.testing.assert_allclose(np.diff(solved(drift, tripod=True).crop_pose[:, 3]), 0.001, atol=1e-9)
    assert worst(solved(drift, tripod=True, max_invented=0.02)) < 0.02


@pytest.mark.slow
@pytest.mark.parametrize(
    "changes",
    [
        {"coverage": np.full(120, 0.15, np.float32)},
        {"error": np.full(120, 0.005, np.float32)},
        {"match_residual": np.full((120, 6, 8, 2), 0.03, np.float16)},
    ],
    ids=["foreground", "uncertain motion", "parallax"],
)
@pytest.mark.ci_cases("foreground", "parallax")
def test_unreliable_neighbours_narrow_the_corridor(changes: dict[str, object]) -> None:
    motions = motion_of(swaying_pan()), motion_of(swaying_pan(), **changes)
    wide, narrow = (solve_motion(motion, Config(path=FILL)).path.coverage.radius for motion in motions)
    assert narrow.mean() - 1 < 0.7 * (wide.mean() - 1)


@pytest.mark.slow
def test_a_hold_stands_still_with_a_mosaic_and_moves_gently_without_one() -> None:
    step = shaky_steps(300, shake=0.01, roll=0)
    step[:, 3] += np.diff(0.04 * np.sin(np.arange(300) * 2 * np.pi / 200))
    step[:, 2] += np.diff(0.06 * np.sin(np.arange(300) * 2 * np.pi / 30))
    held = solved(camera_of(step), max_invented=0.01)
    assert np.ptp(held.poses()[1][:, 1].imag) * 320 < 0.5
    assert worst(held) > 0.01  # the neighbours within reach would not suffice

    changing = replace(camera_of(step), mismatch=np.arange(300, dtype=np.float32)[:, None] / 30)
    assert np.ptp(solved(changing).poses()[1][:, 1].imag) * 320 < 0.5  # only a limit set by the user ends this hold
    limited = replace(FILL, max_invented=0.02)
    y_px = solve_path(changing, limited).poses()[1][:, 1].imag * 320
    assert np.ptp(y_px) > 2
    assert np.abs(np.diff(y_px, 2)).max() < 0.02


def test_jitter_is_removed_even_without_usable_neighbours() -> None:
    camera = camera_of(shaky_steps(90, shake=0.03, roll=0))
    path = solved(replace(camera, mismatch=np.arange(90, dtype=np.float32)[:, None] * 100))
    before, after = (np.diff(poses[:, 1], 2).std() for poses in path.poses())
    assert after < 0.1 * before


@pytest.mark.slow
def test_the_plotted_corridor_of_a_saved_path_ends_where_the_recording_does(tmp_path: Path) -> None:
    solution = solve_motion(motion_of(swaying_pan()), Config(path=FILL))
    save_path(solution.path, solution.evidence, tmp_path / "path.npz")
    path = load_path(tmp_path / "path.npz")[0]
    drawn = output_path(path)
    for edge, outwards in ((drawn.low, -1), (drawn.high, 1)):
        for beyond_px in (-4, 12):
            pose = path.crop_pose.copy()
            pose[:, 3] += ((edge - drawn.position)[:, 1] + outwards * beyond_px) / 320
            assert (unseen(replace(path, crop_pose=pose), 60) > path.coverage.budget[60]) == (beyond_px > 0)
