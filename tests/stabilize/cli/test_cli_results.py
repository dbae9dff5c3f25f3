"""Outputs, reports and progress of successful commands."""

import json
import os
import pty
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pytest

from stabilize.terminal.progress import duration
from tests.short_clips import write_small
from tests.stabilize.video import clipmaker, hostile


@pytest.fixture(scope="module")
def shaky(tmp_path_factory):
    """A clip that can be tracked, and is long enough to measure."""
    return write_small("handheld", tmp_path_factory.mktemp("shaky") / "clip.mp4", 36, (256, 144))


def frame_count(path: Path) -> int:
    with av.open(str(path)) as container:
        return sum(1 for _ in container.decode(video=0))


def test_run_prints_one_table(shaky, cli):
    result = cli("run", shaky, "--max-borrow", "0")
    target = shaky.with_name("clip_stabilized.mp4")
    assert result.code == 0
    lines = result.out.splitlines()
    assert lines[0] == str(target)
    labels = [line.strip().split("  ")[0] for line in lines[1:]]
    # That row depends on whether the corners rest, which test_reported_holds.py checks against known motion.
    assert [label for label in labels if label != "held still"] == [
        "summary",
        "frames",
        "smoothing",
        "cropping ratio",
        "predicted vibration",
        "predicted shake",
        "predicted roll",
        "file size",
        "seconds",
    ]
    assert frame_count(target) == 36


@pytest.fixture
def blank(clip):
    """The clip, with nothing in it to track."""
    with av.open(str(clip), "w") as output:
        stream = output.add_stream("libx264", 30, width=96, height=64)
        for _ in range(12):
            output.mux(stream.encode(av.VideoFrame.from_ndarray(np.full((96, 96), 128, np.uint8), "yuv420p")))
        output.mux(stream.encode())


@pytest.mark.usefixtures("blank")
def test_a_full_frame_is_reported_with_what_was_filled(clip, cli):
    result = cli("run", clip, "--border", "blur")
    assert result.code == 0
    lines = [line.strip().split("  ", 1) for line in result.out.splitlines()[1:]]
    assert [label for label, _ in lines][:4] == ["summary", "frames", "cropping ratio", "filled"]
    assert "no crop, 0.0 % filled" in lines[0][1]


@pytest.mark.slow
@pytest.mark.usefixtures("blank")
def test_masks_are_written_beside_a_larger_output(clip, cli):
    mask = clip.with_name("mask.mkv")
    report = json.loads(cli("run", clip, "--frame", "expand", "--mask", mask, "--json").out)
    assert (report["border"], report["margin"], report["mask"]) == ("fill", [0, 0], str(mask))  # it does not move
    assert frame_count(mask) == frame_count(clip.with_name("clip_stabilized.mp4")) == 12
    assert any(
        "larger" in warning for warning in json.loads(cli("info", clip, "--frame=expand", "--json").out)["warnings"]
    )


def test_what_a_cropped_output_cannot_have_is_refused_before_any_work(clip, cli):
    result = cli("run", clip, "--frame", "expand", "--border", "crop")
    assert result.code == 2 and "--frame" in result.err
    assert os.listdir(clip.parent) == ["clip.mp4"]


@pytest.mark.usefixtures("blank")
def test_the_json_report(clip, cli):
    result = cli("run", clip, "--json")
    report = json.loads(result.out)
    assert result.err == ""
    assert report["frames"] == 12 and report["source"] == str(clip)
    assert report["shake_unknown"] == "untracked" and "lower" not in report["verdict"]
    assert [note["kind"] for note in report["notes"]] == ["untracked"] and len(report["warnings"]) == 1
    assert list(report["seconds"]) == ["analyse", "gyro", "solve", "render"]
    assert {"crop_kept", "shake_before", "shake_after", "shots", "unmeasured", "warnings", "target"} <= set(report)


def test_quiet_prints_nothing(shaky, forked, tmp_path):
    result = forked("run", shaky, "-o", tmp_path / "out.mp4", "--quiet")
    assert (result.code, result.out, result.err) == (0, "", "")


@pytest.mark.slow
def test_figures_that_are_not_those_of_the_output_say_so(shaky, cli, tmp_path):
    motion = tmp_path / "m.npz"
    assert cli("analyse", shaky, "-o", motion).code == 0

    def scope_notes(*options):
        result = cli("render", shaky, "--motion", motion, "-o", tmp_path / "a.mp4", "-y", "--json", *options)
        return [note["kind"] for note in json.loads(result.out)["notes"]].count("summary_scope")

    assert (scope_notes(), scope_notes("--end", "0.3"), scope_notes("--speed", "4")) == (0, 1, 1)


@pytest.mark.slow
@pytest.mark.parametrize("command", ["run", "analyse"])
@pytest.mark.usefixtures("blank")
def test_quiet_still_warns_that_nothing_was_tracked(clip, cli, command):
    result = cli(command, clip, "--quiet")
    assert (result.code, result.out) == (0, "") and result.err.startswith("warning: ") and "--gyro" in result.err


@pytest.mark.parametrize(
    "name, codec, suffix",
    [
        ("a.mp4", None, ".mp4"),
        ("a.MOV", None, ".MOV"),
        ("a.mp4", "prores", ".mov"),
        ("a.mp4", "ffv1", ".mkv"),
        ("a.mov", "av1", ".mp4"),
        ("a.wmv", None, ".mkv"),
    ],
)
def test_the_default_output_is_beside_the_input_in_a_container_that_can_hold_the_codec(name, codec, suffix):
    from stabilize.video.encode.containers import default_output

    assert default_output(Path("/x") / name, codec) == Path(f"/x/a_stabilized{suffix}")


def test_analyse_and_render_give_the_output_of_run(clip, cli):
    motion, run, stages = clip.with_name("m.npz"), clip.with_name("run.mkv"), clip.with_name("stages.mkv")
    report = json.loads(cli("analyse", clip, "-o", motion, "--json").out)
    assert report["frames"] == 12 and sum(report["pairs"].values()) == 11
    assert cli("render", clip, "--motion", motion, "-o", stages, "-q", "--codec", "ffv1").code == 0
    assert cli("run", clip, "-o", run, "-q", "--codec", "ffv1").code == 0
    with av.open(str(run)) as run_output, av.open(str(stages)) as stages_output:
        pairs = zip(run_output.decode(video=0), stages_output.decode(video=0), strict=True)
        assert all((a.to_ndarray() == b.to_ndarray()).all() and a.pts == b.pts for a, b in pairs)


@pytest.mark.slow
def test_the_output_does_not_depend_on_what_the_heap_held(clip):
    outputs = []
    for fill in ("1", "200"):  # glibc fills each allocation with the complement of this byte
        output = clip.with_name(f"{fill}.mp4")
        command = [sys.executable, "-m", "stabilize", "run", clip, "-o", output, "-q"]
        subprocess.run(command, env=os.environ | {"MALLOC_PERTURB_": fill}, check=True)
        with av.open(str(output)) as container:
            outputs.append([frame.to_ndarray() for frame in container.decode(video=0)])
    np.testing.assert_array_equal(*outputs)


@pytest.mark.slow
def test_the_default_output_of_analyse_is_not_replaced(clip, cli):
    assert cli("analyse", clip).code == 0
    assert clip.with_name("clip_motion.npz").exists()
    assert cli("analyse", clip).code == 4
    assert cli("analyse", clip, "--overwrite", "-q").code == 0


@pytest.mark.slow
def test_analyse_warns_of_damage(clip, cli):
    data = bytearray(clip.read_bytes())
    middle = data.index(b"mdat") + 4 + (len(data) - data.index(b"mdat")) // 3
    data[middle : middle + 400] = bytes(400)
    scratched = clip.with_name("scratched.mp4")
    scratched.write_bytes(data)
    assert any("damaged" in warning for warning in json.loads(cli("analyse", scratched, "--json").out)["warnings"])
    assert "damaged" in cli("analyse", scratched, "--overwrite", "-q").err


def test_a_motion_of_another_video_is_refused(clip, cli):
    other = clipmaker.write(clip.with_name("other.mp4"), frames=10)
    motion = clip.with_name("m.npz")
    assert cli("analyse", clip, "-o", motion, "-q").code == 0
    result = cli("render", other, "--motion", motion)
    assert result.code == 5
    assert str(other) in result.err and str(motion) in result.err
    assert not clip.with_name("other_stabilized.mp4").exists()


@pytest.mark.parametrize("data", [b"", b"PK\x03\x04 no archive", b"text"])
def test_files_that_are_not_motions_are_refused(data, clip, cli):
    motion = clip.with_name("m.npz")
    motion.write_bytes(data)
    result = cli("render", clip, "--motion", motion)
    assert result.code == 5 and result.err.count("\n") == 1


@pytest.mark.slow
def test_info_shows_which_tracks_are_kept(tmp_path, cli):
    path = clipmaker.write(
        tmp_path / "clip.mkv", audio=[{"language": "deu"}], time_base=Fraction(1, 1000), subtitle="subrip"
    )
    report = json.loads(cli("info", path, "-o", tmp_path / "out.flv", "--json").out)
    assert {t["kind"]: t["kept"] for t in report["tracks"]} == {"audio": True, "subtitle": False}
    assert "subrip" in next(t["reason"] for t in report["tracks"] if not t["kept"])
    assert report["video"]["time_base"] == "1/1000"
    assert report["output"]["codec"] == "h264" and report["output"]["encoder"] == "libx264"
    text = cli("info", path, "-o", tmp_path / "out.flv").out
    assert "LEFT OUT" in text and "kept" in text and "libx264" in text
    assert os.listdir(tmp_path) == ["clip.mkv"]


@pytest.mark.slow
def test_output_is_printable_ascii(tmp_path, cli):
    def set_chapter(out, _):
        out.set_chapters(
            [{"id": 1, "start": 0, "end": 400, "time_base": Fraction(1, 1000), "metadata": {"title": EVIL}}]
        )

    path = clipmaker.write(tmp_path / f"e{EVIL}vil.mkv", time_base=Fraction(1, 1000), setup=set_chapter)
    for words in (["info", path], ["run", path], ["run", path], ["analyse", path], ["info", path, "--json"]):
        result = cli(*words)
        assert not re.search(r"[^\n -~]", result.out + result.err), words


EVIL = "\x1b]0;owned\x07\x1b[31m\u202e[bold]\n"


def test_info_shows_metadata_that_is_not_utf_8(tmp_path, cli):
    report = json.loads(cli("info", hostile.wild_metadata(tmp_path), "--json").out)
    assert any(key.lower() == "title" for key in report["metadata"])


@pytest.mark.slow
def test_an_unexpected_exception_is_an_internal_error(clip, cli, monkeypatch):
    def broken(*_, **__):
        raise RuntimeError("a\nb")

    monkeypatch.setattr("stabilize.path.solvers.solve_path", broken)
    result = cli("run", clip, "-q")
    assert result.code == 70
    assert (
        result.err == "stabilize: internal error: RuntimeError: a\\nb; run it with --debug and report the traceback\n"
    )
    assert os.listdir(clip.parent) == ["clip.mp4"]
    assert "Traceback" in cli("run", clip, "-q", debug=True).err


@pytest.mark.parametrize("position", [0, 1, 2])
def test_debug_is_allowed_anywhere(position, forked):
    words = ["run", "/nowhere.mp4"]
    result = forked(*words[:position], "--debug", *words[position:])
    assert result.code == 3
    assert "Traceback" in result.err and result.err.splitlines()[-1].startswith("stabilize: /nowhere.mp4")


@pytest.mark.parametrize("words, code", [(("gyro", "info"), 1), (("metrics",), 3)])
def test_errors_of_other_packages_are_one_line(words, code, tmp_path, cli):
    result = cli(*words, hostile.text(tmp_path))
    assert result.code == code
    assert result.err.count("\n") == 1 and "Traceback" not in result.err


def test_a_broken_pipe_is_not_an_error(clip, forked):
    result = forked("run", clip, "--quiet", "--json", out="gone")
    assert (result.code, result.err) == (0, "")


def test_a_progress_bar_on_a_terminal(clip, forked):
    terminal, stderr = pty.openpty()
    with ThreadPoolExecutor(1) as reader:
        drawing = reader.submit(_read_terminal, terminal)
        result = forked("run", clip, err=os.ttyname(stderr), env={"TERM": "xterm", "COLUMNS": "100"})
        os.close(stderr)
        drawn = drawing.result()
    assert result.code == 0
    assert b"analyse" in drawn and b"render" in drawn
    assert result.out.startswith(str(clip.with_name("clip_stabilized.mp4")))


def _read_terminal(terminal: int) -> bytes:
    drawn = b""
    while True:
        try:
            drawn += os.read(terminal, 4096)
        except OSError:  # the other end is closed
            return drawn


def test_durations():
    assert [duration(s) for s in (0, 59.6, 61, 3723)] == ["0:00", "1:00", "1:01", "1:02:03"]
