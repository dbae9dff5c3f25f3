"""Calls that worked in 0.4 and failed in 0.5.0, although every name remained. Programs of both releases must work."""

import json
import shutil
import subprocess
import sys
from pathlib import Path

import av
import numpy as np
import pytest

import stabilize
from stabilize._compat.job_keys import key_in_version_0_4
from stabilize.cli.boundary import run
from stabilize.config import Config, with_preset, with_settings
from stabilize.metrics import judge
from stabilize.metrics.names import FLAT_SPHERE_NOTE
from tests.metrics.sphere_clip_files import T_S, tag, write
from tests.metrics.spheres import film, rotations, shake_degrees
from tests.released.records import SAVED

pytestmark = pytest.mark.slow
SPHERE, TAGGED, SMALL = (SAVED / "0eb8903" / f"{name}.mp4" for name in ("sphere", "sphere_tagged", "small"))
# The orders of 0.6.0. New scores and columns are appended.
COLUMNS = (
    "t_s x_out_px y_out_px roll_out_deg zoom_out_percent itf_db x_in_px y_in_px roll_in_deg zoom_in_percent visible "
    "empty distortion sharpness crop_left crop_right crop_top crop_bottom rest travel mean_zoom_speed "
    "yaw_shake_out_deg pitch_shake_out_deg roll_shake_out_deg yaw_shake_in_deg pitch_shake_in_deg roll_shake_in_deg"
)
ROTATIONAL_SCORES = "rotational_shake yaw_shake pitch_shake roll_shake rotational_jerk rotational_jerk_time"
FLAT_SCORES = (
    "stability shake shake_without_pans roll breathing zoom_speed vibration vibration_walk vibration_tremor "
    "acceleration worst_jerk worst_jerk_time added_jerk rest travel mean_zoom_speed wobble itf itf_aligned visible "
    "visible_min empty empty_max black_max edge_hits distortion distortion_min sharpness crop_left crop_right "
    "crop_top crop_bottom"
)


@pytest.fixture
def command(tmp_path, monkeypatch, capsys):
    """Run a command in an empty folder, and return its JSON."""
    monkeypatch.chdir(tmp_path)

    def call(*words):
        assert run([*map(str, words), "--json"]) == 0
        return json.loads(capsys.readouterr().out)

    return call


def decode(file):
    with av.open(str(file)) as video:
        return [frame.to_ndarray(format="rgb24") for frame in video.decode(video=0)]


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


@pytest.mark.parametrize(
    "results, start_s, end_s, code",
    [
        ("trimmed_batch", 0.2, 0.6, 0),
        ("trimmed_batch", 0.2, 0.4, 7),
        ("trimmed_batch", 0.3, 0.7, 7),
        ("one_batch/out", 0.2, 0.6, 7),
    ],
)
def test_a_trimmed_batch_runs_again_but_loses_no_footage(results, start_s, end_s, code, tmp_path):
    out = shutil.copytree(SAVED / "7e37de3" / results, tmp_path / "out")
    source, before = shutil.copy(SAVED / "7e37de3/one_batch/a.mp4", tmp_path), (out / "a.mp4").read_bytes()
    part = ["--set", f"part.start_s={start_s}", "--set", f"part.end_s={end_s}"]
    assert run(["batch", source, "-o", str(out), "--crf", "30", *part, "-q"]) == code
    assert ((out / "a.mp4").read_bytes() == before) == bool(code)


@pytest.mark.parametrize(
    "preset, key",
    [
        ("handheld", "3de21aed3e2e17a6"),
        ("walk", "10b277879470461d"),
        ("action", "06c480738c4101a6"),
        ("drone", "44dcd044093c0862"),
        ("tripod", "23766e1758394aa1"),
    ],
)
def test_a_trimmed_job_is_recognised_with_every_preset(preset, key, tmp_path):
    """Version 0.4 computed these keys. If a default or a preset changes, `job_keys.py` must try its old value too."""
    config = with_preset(with_settings(Config(), ["part.end_s=0.6"]), preset)
    (job,) = stabilize.find_jobs([SAVED / "7e37de3/one_batch/a.mp4"], tmp_path, config)
    assert key_in_version_0_4(job).startswith(key)


PLUGIN_SCRIPT = """
import sys
import stabilize
from localfiles.processes import process_pool
from stabilize.motion.sources import SOURCES
from stabilize.pipeline import stabilize_in_parts
from stabilize.rendering.warp.backends import BACKENDS

SOURCES.register("mylab.flow")(SOURCES["dis"])

@BACKENDS.register("mylab.grey")
def grey(config, siting):
    return lambda source, field, out: [plane.fill(128) for plane in out.planes]

if __name__ == "__main__":
    config = stabilize.with_options(None, flow="mylab.flow", backend="mylab.grey")
    with process_pool(2) as pool:
        stabilize_in_parts(sys.argv[1], "out.mp4", config, pool, segments=2)
"""


def test_a_scripts_own_plugins_work_in_parts(tmp_path):
    (tmp_path / "script.py").write_text(PLUGIN_SCRIPT)
    subprocess.run([sys.executable, "script.py", SMALL], cwd=tmp_path, check=True)
    frames = decode(tmp_path / "out.mp4")
    assert len(frames) == len(decode(SMALL)) and np.ptp(frames) <= 2


@pytest.mark.parametrize("is_moving", [False, True])
def test_a_list_of_frames_is_unchanged_without_any_crop(is_moving):
    frames, config = decode(SMALL), with_settings(Config(), ["path.max_crop=0"])
    frames = frames if is_moving else frames[:1] * 10
    np.testing.assert_array_equal([image for _, image in stabilize.steady_frames(frames, config)], frames)
    assert stabilize.stabilize_array(frames, config=config).report.crop_kept == pytest.approx(1, abs=1e-9)
