"""An option that takes one time also takes a frame number or a timecode."""

import tomllib

import numpy as np
import pytest

import stabilize
from stabilize.errors import UsageError
from stabilize.video.probe import probe
from tests.stabilize.counted_clip import NTSC, read_counts, write_counted

DROP = "01:00:59;00"  # the labels ;00 and ;01 of the next minute are dropped


@pytest.fixture(scope="module")
def take(tmp_path_factory):
    return write_counted(tmp_path_factory.mktemp("times") / "take.mov", 70, timecode=DROP)


def settings(cli, *words):
    result = cli(*words, "--print-config")
    assert result.code == 0, result.err
    return tomllib.loads(result.out)


@pytest.mark.parametrize(
    "words, start, end",
    [
        ("--start 10f --end 60f", 10, 60),
        ("--start 01:00:59;10 --end 01:01:00;02", 10, 30),
        ("--start 01:01:00:03 --duration 12f", 31, 43),  # the clip says that its timecode is drop-frame
        ("--start 5f --duration 00:00:01:00", 5, 35),
        ("--start 69f --end 70f", 69, 70),
    ],
)
def test_frames_and_timecodes_become_the_times_of_those_frames(cli, take, words, start, end):
    part = settings(cli, "run", take, *words.split())["part"]
    assert (part["start_s"], part["end_s"]) == pytest.approx((start / NTSC, end / NTSC), abs=1e-6)


def test_a_frame_counts_from_the_start_where_seconds_do_and_a_timecode_never(cli, take):
    config = settings(cli, "run", take, "--start", "10f", "--lock-at", "6f", "--subject", "40,50@01:00:59;25")
    assert config["path"]["lock_at_s"] == pytest.approx(float(6 / NTSC))
    assert float(config["motion"]["subject"].partition("@")[2]) == pytest.approx(float(15 / NTSC), abs=1e-6)


@pytest.mark.parametrize(
    "words, expected",
    [
        ("--start 00:00:01:00", "from 01:00:59;00 to 01:01:01;12"),
        ("--start 01:01:00;00", "drop-frame"),
        ("--start 01:00:59:30", "below 30"),
        ("--end 01:00:75:00", "HH:MM:SS:FF"),
        ("--start 1:2:3:4:5", "60f"),
        ("--duration 2.5f", "60f"),
        ("--start 20f --lock-at 01:00:59;05", "before"),
        ("--start 70f", "ends at"),
    ],
)
def test_a_wrong_time_gets_what_was_expected(cli, take, words, expected, tmp_path):
    result = cli("run", take, "-o", tmp_path / "out.mov", *words.split())
    assert result.code == 2 and expected in result.err


def test_timecode_continues_through_midnight(cli, tmp_path):
    late = write_counted(tmp_path / "late.mov", 30, rate=25, timecode="23:59:59:20")
    assert settings(cli, "run", late, "--start", "00:00:00:05")["part"]["start_s"] == pytest.approx(0.4)


def test_a_frame_number_counts_the_frames_of_a_variable_rate(cli, tmp_path):
    uneven = write_counted(tmp_path / "uneven.mp4", 12, rate=30, pts=[0, 1, 2, 50, 51, 52, 53, 54, 55, 56, 57, 58])
    assert settings(cli, "run", uneven, "--start", "3f")["part"]["start_s"] == pytest.approx(50 / 30)


@pytest.mark.slow
@pytest.mark.parametrize("suffix", [".mov", ".mkv"])  # Matroska rounds the time of frame 32 up, and that of 31 down
@pytest.mark.parametrize("start, timecode", [(31, "01:01:00;03"), (32, "01:01:00;04")])
def test_the_output_has_exactly_those_frames_and_their_timecode(cli, suffix, start, timecode, tmp_path):
    take, out = write_counted(tmp_path / f"take{suffix}", 50, timecode=DROP), tmp_path / "out.mov"
    assert cli("run", take, "-o", out, "--start", timecode, "--duration", "10f").code == 0
    assert read_counts(out) == list(range(start, start + 10))
    assert probe(out).timecode == timecode


def test_each_clip_of_a_batch_counts_its_own_frames(tmp_path):
    clips = [write_counted(tmp_path / f"{rate}.mp4", 12, rate=rate) for rate in (25, 50)]
    jobs = stabilize.find_jobs(clips, tmp_path / "out", start="10f")
    assert [job.config.part.start_s for job in jobs] == pytest.approx([0.4, 0.2])


def test_python_functions_count_the_frames_of_their_input(take):
    assert len(stabilize.analyse(take, start="60f", end="01:01:01;08").timeline) == 6
    frames = np.random.default_rng(0).integers(0, 255, (1, 48, 64, 3), np.uint8).repeat(8, axis=0)
    assert len(stabilize.stabilize_array(frames, fps=24, start="5f").frames) == 3
    with pytest.raises(UsageError, match="seconds"):
        stabilize.with_options(start="60f")
