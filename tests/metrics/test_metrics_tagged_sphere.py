"""A video that is tagged as a sphere gets the flat and the rotational scores."""

import json
from pathlib import Path

import numpy as np
import pytest

from stabilize.cli.boundary import run
from stabilize.metrics import judge
from stabilize.metrics.names import FLAT_SPHERE_NOTE
from tests.metrics.sphere_clip_files import T_S, tag, write
from tests.metrics.spheres import film, rotations, shake_degrees
from tests.released.saved import SAVED

pytestmark = pytest.mark.slow
SPHERE, TAGGED = (SAVED / "0eb8903" / f"{name}.mp4" for name in ("sphere", "sphere_tagged"))
# New scores and columns are appended.
COLUMNS = (
    "t_s x_out_px y_out_px roll_out_deg zoom_out_percent itf_db x_in_px y_in_px roll_in_deg zoom_in_percent visible "
    "empty distortion sharpness crop_left crop_right crop_top crop_bottom rest travel mean_zoom_speed "
    "yaw_shake_out_deg pitch_shake_out_deg roll_shake_out_deg yaw_shake_in_deg pitch_shake_in_deg roll_shake_in_deg"
)
ROTATIONAL_SCORES = "rotational_shake yaw_shake pitch_shake roll_shake rotational_jerk rotational_jerk_time"
FLAT_SCORES = (
    "stability shake shake_without_pans roll breathing zoom_speed vibration vibration_walk vibration_tremor "
    "acceleration worst_jerk worst_jerk_time added_jerk rest travel mean_zoom_speed wobble itf itf_aligned pulse "
    "soft_frames visible visible_min empty empty_max black_max edge_hits distortion distortion_min sharpness "
    "crop_left crop_right crop_top crop_bottom"
)


@pytest.fixture
def command(tmp_path, monkeypatch, capsys):
    """Run a command in an empty folder, and return its JSON."""
    monkeypatch.chdir(tmp_path)

    def call(*words):
        assert run([*map(str, words), "--json"]) == 0
        return json.loads(capsys.readouterr().out)

    return call


@pytest.mark.parametrize("ref", [SPHERE, None])
@pytest.mark.usefixtures("cached_sift")
@pytest.mark.ci_cases("None")
def test_a_tagged_sphere_has_the_flat_and_the_rotational_scores(ref):
    both, flat, sphere = (judge(TAGGED, ref, **choice) for choice in ({}, {"flat": True}, {"projection": "equirect"}))
    assert set(both.scores) == {*flat.scores, *sphere.scores}
    assert [score.name for score in flat.scores[:4]] == FLAT_SCORES.split()[:4]
    assert both.projection == "equirect" and FLAT_SPHERE_NOTE in both.notes
    np.testing.assert_equal(both.frames, flat.frames | sphere.frames)


@pytest.mark.usefixtures("cached_sift", "score_in_process")
def test_the_commands_measure_a_tagged_sphere(command):
    scores = command("metrics", TAGGED, "--ref", SPHERE, "--report", "a.html", "--csv", "a.csv")["scores"]
    assert scores["distortion"]["value"] > 0.9 and scores["rotational_shake"]["value"] < 0.1
    assert " ".join(scores).startswith(f"{ROTATIONAL_SCORES} {FLAT_SCORES}")
    assert Path("a.csv").read_text().startswith(COLUMNS.replace(" ", ","))
    assert Path("a.html").stat().st_size
    assert {"yaw_shake_out_deg", "crop_left"} <= {*Path("a.csv").read_text().split(",")}
    words = "metrics", TAGGED, "--ref", SPHERE, "--mode", "difrint"
    result = command(*words)
    assert result["scores"] == command(*words, "--flat")["scores"] and FLAT_SPHERE_NOTE in result["says"]
    Path("clips.csv").write_text(f"input,output\n{SPHERE},{TAGGED}\n")
    command("score", "clips.csv", "-o", "scores", "-j", "1")
    (stored,) = Path("scores/finished").iterdir()
    assert json.loads(stored.read_text())["scores"]["distortion"] == scores["distortion"]


@pytest.mark.usefixtures("cached_sift")
@pytest.mark.exhaustive
def test_a_sphere_that_was_stabilised_as_flat_is_measured_as_flat(command):
    sphere = tag(write(Path("sphere.mp4"), film(rotations(3 * shake_degrees(T_S)))))
    # The parts of a sphere move unlike any flat scene, so only the dominant motion is sure to need a crop.
    assert command("run", sphere, "--flat", "--set", "motion.overlays=off", "-o", "flat.mp4")["cropping_ratio"] < 0.9
    words = "metrics", "flat.mp4", "--ref", str(sphere)
    result = command(*words)
    assert result["projection"] == "flat" and result["scores"] == command(*words, "--flat")["scores"]
    assert run(["metrics", str(sphere), *words[1:]]) == 0  # one table for a sphere and a flat video
