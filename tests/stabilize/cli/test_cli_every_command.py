"""The default suite runs each command to its end on a small input. Their details are tested in the slow suite."""

import json
import shutil
from pathlib import Path

import av
import pytest

from stabilize.cli.boundary import run
from stabilize.cli.pages import COMMANDS
from tests.recordings import NO_TEST_DATA, TEST_DATA
from tests.short_clips import CLIPS, SMALL, write_small

FRAMES = 8
CHESSBOARDS = TEST_DATA / "calibration"
WRITES = {
    "analyze in/a.mp4 -o out.npz": "out.npz",
    "solve motion.npz -o out.npz": "out.npz",
    "render in/a.mp4 --path path.npz -o out.mp4": "out.mp4",
    "batch in/a.mp4 -o out": "out/a.mp4",
    "live in/a.mp4 -o out.mp4": "out.mp4",
    "handover in/a.mp4 --path path.npz -o out.csv": "out.csv",
    "metrics in/a_copy.mp4 --ref in/a.mp4 --report out.html": "out.html",
    "score in -o out -j 1": "out/robust.md",
    "inspect in/a.mp4 --panel-size 160 -o out.mp4": "out.mp4",
    "plot path.npz -o out.html": "out.html",
    "gyro export walk.csv -o out.gcsv": "out.gcsv",
}
PRINTS = {"info in/a.mp4": "192", "weights list": "pwc-small"}
# The server of `tune` is tested in ../tuning. The other two need PyTorch: see ../training and ../nets.
ELSEWHERE = {"tune", "train", "export"}


@pytest.fixture(scope="module")
def inputs(tmp_path_factory):
    folder = tmp_path_factory.mktemp("inputs")
    (folder / "in").mkdir()
    clip = write_small("walk", folder / "in/a.mp4", FRAMES, (192, 108))
    shutil.copy(clip, folder / "in/a_copy.mp4")
    shutil.copy(CLIPS / "walk.csv", folder)
    assert run(["analyze", str(clip), "-o", str(folder / "motion.npz"), "-q"]) == 0
    assert run(["solve", str(folder / "motion.npz"), "-o", str(folder / "path.npz"), "-q"]) == 0
    return folder


@pytest.fixture(autouse=True)
def in_a_copy(inputs, tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(inputs, tmp_path / "work"))


def frame_count(video):
    with av.open(video) as container:
        return sum(1 for _ in container.decode(video=0))


def test_no_command_is_left_out():
    assert {line.split()[0] for line in (*WRITES, *PRINTS)} | {"run", "calibrate"} | ELSEWHERE == set(COMMANDS)


@pytest.mark.parametrize(("line", "output"), WRITES.items())
def test_a_command_writes_its_output(line, output, cli):
    assert cli(*line.split()).code == 0
    assert frame_count(output) == FRAMES if output.endswith(".mp4") else Path(output).stat().st_size > 0


@pytest.mark.parametrize(("line", "fact"), PRINTS.items())
def test_a_command_prints_its_result(line, fact, cli):
    result = cli(*line.split())
    assert result.code == 0 and fact in result.out


def test_run_stabilises_a_clip_with_its_log(cli):
    write_small("walk", Path("walk.mp4"), 90, SMALL)
    report = json.loads(cli("run", "walk.mp4", "--gyro", "walk.csv", "-o", "out.mp4", "--json").out)
    assert report["gyro_used"] and frame_count("out.mp4") == 90
    assert report["shake_after"]["shift_percent"] < report["shake_before"]["shift_percent"] / 3


@pytest.mark.skipif(not CHESSBOARDS.is_dir(), reason=NO_TEST_DATA)
def test_calibrate_finds_the_focal_length_of_opencvs_sample_camera(cli):
    assert cli("calibrate", CHESSBOARDS, "-o", "lens.json").code == 0
    camera_matrix = json.loads(Path("lens.json").read_text())["fisheye_params"]["camera_matrix"]
    assert camera_matrix[0][0] == pytest.approx(536, rel=0.02)
