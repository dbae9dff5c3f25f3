"""The summary says when the output shakes most, and whether it was deblurred."""

import json

import numpy as np
import pytest

from stabilize.cli.boundary import run
from stabilize.reporting.summary import evidence_rows
from stabilize.storage.path_file import load_path, save_path
from tests.metrics import scenes
from tests.stabilize.inspection.eventful_clip import solved
from tests.stabilize.path.jittering_camera import FRAMES, PX, motion_of

pytestmark = pytest.mark.slow


def bumped(frame, size_px):
    position = np.zeros((FRAMES, 2))
    position[frame, 1] = size_px * PX
    return motion_of(np.diff(position, axis=0))


@pytest.mark.parametrize("frame", [24, 63])
def test_a_bump_that_the_crop_cannot_remove_is_the_worst_moment(frame, tmp_path):
    solution = solved(bumped(frame, 20), "path.max_crop=0")
    save_path(solution.path, solution.evidence, tmp_path / "path.npz")
    evidence = load_path(tmp_path / "path.npz")[1]
    assert evidence.worst_moment.time_s == pytest.approx(frame / 30)
    assert evidence.worst_moment.shake_percent == pytest.approx(100 * 20 / 640, rel=0.05)
    assert f"{frame / 30:.2f} s" in dict(evidence_rows(evidence, "", FRAMES, 1))["worst moment"]


def test_a_steady_output_has_no_worst_moment():
    evidence = solved(bumped(24, 3)).evidence
    assert evidence.worst_moment is None and "worst moment" not in dict(evidence_rows(evidence, "", FRAMES, 1))


@pytest.mark.parametrize("words", [[], ["--deblur"]])
def test_the_summary_names_deblurring(words, tmp_path, capsys):
    clip = scenes.write(tmp_path / "in.mkv", map(scenes.small_view, scenes.walk_cameras()[:6]))
    assert run(["run", str(clip), "--json", *words]) == 0
    report = json.loads(capsys.readouterr().out)
    assert ("--deblur" in report["verdict"]) == report["deblur"] == bool(words)
