"""The trajectory that `handover` exports, against the ground truth of a rendered walk."""

import json
from pathlib import Path

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from samples import CLIPS, truth
from stabilize.cli.boundary import run
from tests.short_clips import CLIPS as FOLDER
from tests.short_clips import copy_start, write_small

pytestmark = pytest.mark.slow


def export(capsys: pytest.CaptureFixture[str], video: Path, target: Path, *options: str) -> tuple[np.ndarray, dict]:
    assert run(["handover", str(video), "-o", str(target), "--json", *options], False) == 0
    return np.loadtxt(target), {note["kind"]: note for note in json.loads(capsys.readouterr().out)["notes"]}


def test_poses_are_camera_to_world_in_displayed_axes(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    video = copy_start(FOLDER / "walk.mp4", tmp_path / "portrait.mp4", 50, 90)
    rows, notes = export(capsys, video, tmp_path / "camera.tum", "--start", "0.2", "--end", "1.4")
    true, frames = truth(CLIPS["walk"]), slice(6, 42)
    R = true.R_world_cam[frames]
    # After a clockwise quarter turn, the stored frame's top is on the right.
    R = np.stack([-R[..., 1], R[..., 0], R[..., 2]], axis=2)
    position = (true.position_m[frames] - true.position_m[frames][0]) @ R[0]
    scale = np.linalg.norm(position[-1]) / np.linalg.norm(rows[-1, 1:4])
    assert rows[:, 0] == pytest.approx(true.time_s[frames], abs=1e-5)
    assert np.abs(scale * rows[:, 1:4] - position).max() < 0.01 * np.linalg.norm(position[-1])
    assert (
        np.degrees((Rotation.from_quat(rows[:, 4:]).inv() * Rotation.from_matrix(R[0].T @ R)).magnitude()).max() < 0.1
    )
    assert not {"trajectory_no_translation", "trajectory_parts"} & notes.keys()


def test_with_a_log_the_world_is_upright(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    video = write_small("walk", tmp_path / "small.mp4", 75, (320, 180))
    rows, _ = export(capsys, video, tmp_path / "camera.tum", "--gyro", str(FOLDER / "walk.csv"))
    assert (Rotation.from_quat(rows[:, 4:]).apply([0, -1, 0])[:, 2] > 0.99).all()
    assert abs(rows[-1, 3]) < 0.1 * np.linalg.norm(rows[-1, 1:3])


def test_a_camera_that_only_rotates_is_reported(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    video = write_small("handheld", tmp_path / "small.mp4", 16, (320, 180))
    rows, notes = export(capsys, video, tmp_path / "camera.tum")
    assert not rows[:, 1:4].any()
    assert notes["trajectory_no_translation"]["ranges_s"] == [[0, pytest.approx(0.5)]]
