"""`--tripod` on motions with a known camera: where the scene's points appear in the output."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize.config import Config, with_settings
from stabilize.path.crop_solver import windows
from stabilize.pipeline.route import solve_motion
from stabilize.reporting.summary import verdict
from tests.stabilize.path.pivoting_camera import FOCAL, turning_camera
from tests.stabilize.path.shaking_camera import stays_inside


def solved(filmed, *settings):
    return solve_motion(filmed, with_settings(Config(), ["path.tripod=true", *settings]))


def drift_px(path, to_world, frames, nodes=np.s_[:, :]):
    """Return the largest angle, in px, between what a node of the output shows in some frames and in their first."""
    rays = []
    for index in frames:
        points = path.geometry.to_unit(path.field(index, index / 30).source_px[nodes])
        ray = np.concatenate([points, np.ones_like(points[..., :1])], axis=-1) @ to_world[index].T
        rays.append(ray / np.linalg.norm(ray, axis=-1, keepdims=True))
    return 320 * FOCAL * np.linalg.norm(np.array(rays) - rays[0], axis=-1).max()


def lock_warnings(solution):
    return [note for note in solution.evidence.notes if note.kind == "view_not_locked"]


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["path.max_crop=0.35", "path.border=black"])
def test_every_point_stays_within_a_pixel_if_the_motion_fits(setting):
    """The camera drifts by 60 px, which also changes the perspective by several px at the corners."""
    filmed, to_world = turning_camera(np.linspace(0, 0.12, 240), sway=0.02)
    solution = solved(filmed, setting)
    inside = np.s_[:, :] if "crop" in setting else np.s_[4:-4, 4:-4]
    assert drift_px(solution.path, to_world, range(0, 240, 6), inside) < 1
    assert not lock_warnings(solution)
    if "crop" in setting:
        assert stays_inside(solution.path)
        assert solution.evidence.crop_kept > 0.65  # the limit would allow 0.42


@pytest.mark.slow
def test_a_lock_spans_the_windows_of_a_long_shot(monkeypatch):
    monkeypatch.setattr(windows, "WINDOW_FRAMES", 60)
    monkeypatch.setattr(windows, "OVERLAP_FRAMES", 20)
    filmed, to_world = turning_camera(np.linspace(0, 0.1, 240))
    assert drift_px(solved(filmed).path, to_world, range(0, 240, 6)) < 1


@pytest.mark.slow
def test_a_bump_at_the_end_is_locked_too():
    filmed, to_world = turning_camera(np.interp(np.arange(120), (110, 119), (0, 0.13)))
    assert drift_px(solved(filmed, "path.max_crop=0.3").path, to_world, range(120)) < 1


@pytest.mark.slow
def test_the_holds_of_a_pan_are_locked_and_a_warning_names_the_pan():
    creep = np.linspace(0, 0.04, 360)
    filmed, to_world = turning_camera(np.interp(np.arange(360), (150, 210), (0, 0.8)) + creep)
    solution = solved(filmed, "path.max_crop=0.4")
    rows, cols = solution.path.field(0, 0).source_px.shape[:2]
    for hold in (range(0, 110, 5), range(250, 360, 5)):
        assert drift_px(solution.path, to_world, hold, (rows // 2, cols // 2)) < 1
    assert solution.evidence.crop_kept > 0.7  # no crop is spent on shortening the pan
    [warning] = lock_warnings(solution)
    [(start_s, end_s)] = warning.ranges_s
    assert warning.severity == "warning" and 3.5 < start_s < 5 and 7 < end_s < 8.5
    assert "--max-crop" not in warning


@pytest.mark.slow
def test_the_crop_limit_that_a_warning_names_locks_the_view():
    filmed, to_world = turning_camera(np.linspace(0, 0.25, 150))
    [warning] = lock_warnings(solved(filmed, "path.max_crop=0.1"))
    better = solved(filmed, f"path.max_crop={warning.remedy.split()[1]}")
    assert not lock_warnings(better)
    assert drift_px(better.path, to_world, range(0, 150, 5)) < 1


def test_the_perspective_is_left_alone_without_wobble_correction():
    filmed, _ = turning_camera(np.linspace(0, 0.12, 60))
    assert not solved(filmed, "fuse.wobble_limit=0").path.camera.wobble.any()


@pytest.mark.slow
def test_a_zoom_that_cannot_be_locked_gets_a_warning():
    filmed, _ = turning_camera(np.zeros(150))
    filmed = replace(filmed, H_next_prev=np.diag([1.003, 1.003, 1]) @ filmed.H_next_prev)
    [warning] = lock_warnings(solved(filmed))
    assert not lock_warnings(solved(filmed, f"path.max_crop={warning.remedy.split()[1]}"))
    [warning] = lock_warnings(solved(filmed, "path.zoom=static"))
    assert "--max-crop" not in warning


def test_parallax_gets_a_warning_although_the_mean_of_the_scene_is_locked():
    filmed, _ = turning_camera(np.zeros(150))
    mesh = np.zeros_like(filmed.mesh)
    mesh[..., 0] = 0.001 * np.cos(np.linspace(0, 2 * np.pi, mesh.shape[1]))[:, None]
    [warning] = lock_warnings(solved(replace(filmed, mesh=mesh)))
    assert "--max-crop" not in warning


@pytest.mark.slow
def test_the_summary_names_no_other_crop_limit_than_the_warning():
    solution = solved(turning_camera(np.zeros(150), sway=0.08)[0], "path.max_crop=0.1")
    assert solution.evidence.at_crop_limit > 0.5 and lock_warnings(solution)
    assert "--max-crop" not in verdict(solution.evidence)


@pytest.mark.slow
def test_the_online_solver_holds_the_view_more_but_is_promised_no_lock():
    filmed, to_world = turning_camera(np.zeros(120), sway=0.01)
    held, free = (solved(filmed, "path.solver=online", f"path.tripod={tripod}") for tripod in ("true", "false"))
    assert drift_px(held.path, to_world, range(0, 120, 5)) < drift_px(free.path, to_world, range(0, 120, 5))
    assert not any("--max-crop" in warning for warning in lock_warnings(held))
