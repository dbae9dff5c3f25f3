"""`live --gyro` gives the same video for a finished log, a growing one and a pipe, and goes on without a usable one."""

import json
import os
import subprocess
import sys
import threading
import time
import tomllib
from contextlib import suppress
from pathlib import Path

import av
import numpy as np
import pytest

from stabilize import metrics
from stabilize.streaming.tails import open_tail
from tests.recordings import NO_TEST_DATA, TEST_DATA
from tests.short_clips import CLIPS, SMALL, write_small

pytestmark = [pytest.mark.timeout(120), pytest.mark.slow]
needs_pipes = pytest.mark.skipif(not hasattr(os, "mkfifo"), reason="needs named pipes")
LOG = CLIPS / "shutter.csv"
TRUTH = json.loads((CLIPS / "shutter.truth.json").read_text())["spec"]
START_S, READOUT_S = 1.0, TRUTH["shutter"]["readout_s"]
LOSSLESS = ("--codec", "ffv1", "--look-ahead", "3", "--json")


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    return write_small("shutter", tmp_path_factory.mktemp("clip") / "clip.mp4", 90, SMALL)


@pytest.fixture(scope="module")
def profile(clip):
    from stabilize.cli.boundary import run

    assert run(["gyro", "sync", str(clip), "--gyro", str(LOG), "--save-profile", str(clip.with_name("c.toml"))]) == 0
    return clip.with_name("c.toml")


@pytest.fixture
def stabilised(live, clip, profile, tmp_path):
    """Run the command, and return its JSON and its luma."""

    def call(*words):
        code, out, said = live(clip, "-o", tmp_path / "out.mkv", "-y", "--lens", profile, *LOSSLESS, *words)
        assert code == 0, said
        with av.open(str(tmp_path / "out.mkv")) as video:
            return json.loads(out), np.array(
                [frame.to_ndarray(format="gray") for frame in video.decode(video=0)], float
            )

    return call


def unrest(luma):
    return np.abs(np.diff(luma[-25:], 2, axis=0)).mean()


def test_the_start_is_found_and_the_jello_goes(stabilised, live, clip, tmp_path):
    result, luma = stabilised("--gyro", LOG)
    assert result["gyro_start_s"] == pytest.approx(START_S, abs=0.002) and not result["warnings"]
    assert 0.3 < result["gyro_fraction"] < 0.7 and 0.6 < result["cropping_ratio"] < 0.8
    without = json.loads(live(clip, "-o", tmp_path / "plain.mkv", *LOSSLESS)[1])
    assert result["acceleration_ratio"] < without["acceleration_ratio"] < 1 and without["gyro_fraction"] is None
    with av.open(str(tmp_path / "plain.mkv")) as video:
        plain = np.array([frame.to_ndarray(format="gray") for frame in video.decode(video=0)], float)
    assert unrest(luma) < 0.9 * unrest(plain)


def write_in_pieces(path: Path, data: bytes, pieces: int, pause_s: float = 0.02):
    def write():
        # The video may end before the log does, and its reader then closes the pipe.
        with suppress(BrokenPipeError), path.open("ab", buffering=0) as file:
            for piece in np.array_split(np.frombuffer(data, np.uint8), pieces):
                file.write(piece.tobytes())
                time.sleep(pause_s)

    threading.Thread(target=write, daemon=True).start()


@pytest.mark.parametrize("kind", [pytest.param("pipe", marks=needs_pipes), "growing file"])
def test_a_log_that_arrives_in_pieces_gives_the_video_of_the_finished_one(kind, stabilised, tmp_path, monkeypatch):
    monkeypatch.setattr("stabilize.streaming.relay.LOG_START_S", 60)  # however slow this machine is
    monkeypatch.setattr("stabilize.streaming.tails.RECENT_S", 60)
    blind, log = ("--flow", "none", "--gyro-start", START_S), tmp_path / "imu.csv"
    os.mkfifo(log) if kind == "pipe" else log.touch()
    write_in_pieces(log, LOG.read_bytes(), 37)
    (result, luma), (_, expected) = stabilised("--gyro", log, *blind), stabilised("--gyro", LOG, *blind)
    assert result["gyro_fraction"] == 1 and result["acceleration_ratio"] is None
    assert result["shake_unknown"] == "unchecked"
    assert np.abs(luma - expected).mean() < 0.02


def test_a_log_gives_the_same_video_in_every_encoding(stabilised, tmp_path):
    blind, log = ("--flow", "none", "--gyro-start", START_S), tmp_path / "imu.csv"
    rows = np.loadtxt(LOG, delimiter=",", skiprows=1, usecols=range(4))
    rows[:, 1:] = np.degrees(rows[:, 1:])

    def video(unit, encoding):
        header = f"time [s],gyro x [{unit}],gyro y [{unit}],gyro z [{unit}]"
        lines = [header, *(",".join(f"{value:.5f}" for value in row) for row in rows), ""]
        log.write_bytes("\r\n".join(lines).encode(encoding))
        result, luma = stabilised("--gyro", log, *blind)
        assert result["gyro_fraction"] == 1
        return luma

    expected = video("deg/s", "ascii")
    for encoding in ("utf-8", "utf-16", "cp1252"):
        np.testing.assert_array_equal(video("°/s", encoding), expected, encoding)


def test_frame_times_give_the_start(stabilised, tmp_path):
    exposure_s = 0.002 + 0.008 * (np.arange(90) % 3)
    first_line_s = np.arange(90) / 30 - (READOUT_S + exposure_s) / 2
    rows = "".join(f"{time_s:.6f},{duration_s}\n" for time_s, duration_s in zip(first_line_s, exposure_s, strict=True))
    (table := tmp_path / "frames.csv").write_text("timestamp [s],exposure [s]\n" + rows)
    blind = ("--gyro", LOG, "--flow", "none", "--readout", 1000 * READOUT_S)
    by_table, by_start = stabilised(*blind, "--frame-times", table)[1], stabilised(*blind, "--gyro-start", START_S)[1]
    assert np.abs(by_table - by_start).mean() < 0.05


@pytest.mark.parametrize("word", ["nan", "inf"])
def test_a_bad_first_frame_time_does_not_move_the_others(word, stabilised, tmp_path):
    rows = [f"{frame / 30 - READOUT_S / 2:.6f}" for frame in range(90)]
    (clean := tmp_path / "clean.csv").write_text("\n".join(["timestamp_s", *rows, ""]))
    (damaged := tmp_path / "damaged.csv").write_text("\n".join(["timestamp_s", word, *rows[1:], ""]))
    (result, luma), (_, expected) = (
        stabilised("--gyro", LOG, "--flow", "none", "--frame-times", table) for table in (damaged, clean)
    )
    assert result["gyro_fraction"] == 1 and np.abs(luma - expected).mean() < 0.02


def test_a_lost_first_sample_does_not_move_the_start(stabilised, tmp_path):
    header, first, *rows = LOG.read_text().splitlines(keepends=True)
    (log := tmp_path / "imu.csv").write_text("".join([header, "#DIV/0!," + first.partition(",")[2], *rows]))
    os.utime(log, (0, 0))
    (result, luma), (_, expected) = (
        stabilised("--gyro", one, "--flow", "none", "--gyro-start", START_S) for one in (log, LOG)
    )
    assert result["gyro_start_s"] == pytest.approx(START_S, abs=1e-4) and np.abs(luma - expected).mean() < 0.02


@pytest.mark.parametrize("text", [(CLIPS / "walk.csv").read_text(), "", "t,gx,gy,gz\n"], ids=["other", "empty", "head"])
def test_a_useless_log_gives_one_warning_and_the_video_of_no_log(text, stabilised, live, clip, tmp_path):
    (log := tmp_path / "imu.csv").write_text(text)
    os.utime(log, (0, 0))
    result, luma = stabilised("--gyro", log)
    assert [note["kind"] for note in result["notes"]] == ["gyro_unused"] and result["gyro_fraction"] == 0
    assert live(clip, "-o", tmp_path / "plain.mkv", *LOSSLESS)[0] == 0
    with av.open(str(tmp_path / "plain.mkv")) as video:
        np.testing.assert_array_equal(luma, [frame.to_ndarray(format="gray") for frame in video.decode(video=0)])


def test_what_is_missing_is_a_warning_with_the_image_and_an_error_without(live, clip, tmp_path):
    code, _, said = live(clip, "-o", tmp_path / "a.mkv", "--gyro", LOG, "--encoder-preset", "ultrafast")
    assert code == 0 and "--gyro-axes" in said and "--save-profile" in said
    code, _, said = live(clip, "-o", tmp_path / "b.mkv", "--gyro", LOG, "--flow", "none")
    assert code and "--gyro-start" in said and not (tmp_path / "b.mkv").exists()
    code, _, said = live(clip, "-o", tmp_path / "c.mkv", "--gyro", tmp_path / "typo.csv")
    assert code == 3 and "typo.csv" in said


def test_a_log_beside_the_video_is_named(live, tmp_path):
    clip = write_small("shutter", tmp_path / "clip.mp4", 5, SMALL)
    (tmp_path / "clip.csv").write_bytes(LOG.read_bytes())
    assert f"--gyro {tmp_path / 'clip.csv'}" in " ".join(live(clip, "-o", tmp_path / "out.mkv")[2].split())


def read_until(tail, wanted):
    """Return what a tail gives, with | where a writer has left."""
    text = b""
    while len(text) < len(wanted):
        data = tail.read()
        text += b"|" if data is None else data
        time.sleep(0.005)
    return text


@pytest.mark.parametrize("kind", [pytest.param("pipe", marks=needs_pipes), "file"])
def test_a_writer_may_start_anew(kind, tmp_path):
    path = tmp_path / "log"
    os.mkfifo(path) if kind == "pipe" else path.touch()
    tail = open_tail(path)
    path.write_bytes(b"first,1\nhal")
    text = read_until(tail, b"first,1\nhal" + b"|" * (kind == "pipe"))
    path.write_bytes(b"new\n")
    text += read_until(tail, b"|" * (kind == "file") + b"new\n")
    tail.close()
    assert text.startswith(b"first,1\nhal|new\n")


@needs_pipes
def test_a_live_source_does_not_wait_for_a_silent_logger(profile, tmp_path):
    """The clip would take 1000 s in real time."""
    os.mkfifo(log := tmp_path / "imu")
    video = b"YUV4MPEG2 W256 H144 F1:100 Cmono\n" + (b"FRAME\n" + bytes(256 * 144)) * 10
    command = [sys.executable, "-m", "stabilize", "live", "-", "--gyro", log, "--lens", profile]
    assert subprocess.run(command, input=video, capture_output=True, check=True).stdout.count(b"FRAME") == 10


def test_the_log_alone_is_said_to_be_unchecked(stabilised, profile):
    result, _ = stabilised("--gyro", LOG, "--flow", "none", "--gyro-start", START_S)
    assert [note["kind"] for note in result["notes"]] == ["gyro_unchecked"]
    assert "timestamp_error_ms" not in profile.read_text(), "this camera's log is used in full"


@pytest.mark.timeout(600)
@pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)
def test_the_log_alone_adds_no_jerk_to_a_phone_with_wandering_timestamps(live, tmp_path):
    from stabilize.cli.boundary import run

    phone, profile, output = TEST_DATA / "real_gyro" / "phone", tmp_path / "phone.toml", tmp_path / "out.mkv"
    video, log = phone / "walk301.mp4", phone / "imu.csv"
    assert run(["gyro", "sync", str(video), "--gyro", str(log), "--save-profile", str(profile)]) == 0
    assert 10 < tomllib.loads(profile.read_text())["timestamp_error_ms"]["value"] < 22
    blind = ("--gyro", log, "--lens", profile, "--gyro-start", 9.953, "--flow", "none")
    assert live(video, "-o", output, *blind, "--encoder-preset", "ultrafast")[0] == 0
    jerk = metrics.judge(output, video)["worst_jerk"]
    assert jerk.value < jerk.input + jerk.input_uncertainty
