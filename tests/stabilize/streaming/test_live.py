"""Live video: every frame comes out when it is due, whatever the source does; nothing is lost, and nothing piles up."""

import gc
import subprocess
import sys
import threading
import time
import tracemalloc
from collections.abc import Iterator
from dataclasses import replace
from fractions import Fraction
from functools import cache
from itertools import pairwise
from pathlib import Path

import av
import numpy as np
import pytest

import stabilize
from stabilize.config import Config, with_settings
from stabilize.errors import UsageError
from stabilize.streaming.frames import routed_frames
from stabilize.streaming.newest import Newest
from stabilize.streaming.route import LiveFormat, LiveRoute
from stabilize.video.frame import Frame
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.y4m import parse_header, read_header, read_y4m
from tests.short_clips import small_pictures, write_small

ROOT = Path(__file__).parents[3]
pytestmark = pytest.mark.timeout(120)  # a frame that does not come would be waited for
SIZE, FRAMES = (160, 96), 40
HEADER = b"YUV4MPEG2 W160 H96 F30:1 Ip A1:1 C420jpeg XCOLORRANGE=FULL\n"


@cache
def pictures() -> tuple[np.ndarray, ...]:
    """RGB pictures of a shaking camera."""
    return tuple(small_pictures("walk", FRAMES, SIZE))


def _y4m(picture: np.ndarray) -> bytes:
    planes = av.VideoFrame.from_ndarray(picture, "rgb24").reformat(format="yuv420p").to_ndarray()
    return b"FRAME\n" + planes.tobytes()


def _frames(count: int = FRAMES) -> Iterator[Frame]:
    for i in range(count):
        yield Frame(i, LAYOUTS["gray"], (np.ascontiguousarray(pictures()[i % FRAMES][..., 1]),))


@pytest.mark.slow
@pytest.mark.parametrize("look_ahead", [10, pytest.param(0, marks=pytest.mark.slow)])
@pytest.mark.ci_cases("10")
def test_a_frame_comes_before_one_more_is_sent_than_it_may_wait_for(look_ahead: int) -> None:
    """The source withholds frame k + L + 1 until frame k has come out of the whole program."""
    command = [sys.executable, "-m", "stabilize", "live", "-", "--look-ahead", str(look_ahead), "--quiet"]
    with subprocess.Popen(command, cwd=ROOT, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdin and process.stdout
        process.stdin.write(HEADER)
        for i in range(look_ahead):
            process.stdin.write(_y4m(pictures()[i]))
        process.stdin.flush()
        header = read_header(process.stdout)  # type: ignore[arg-type]
        assert header.line + b"\n" == HEADER, "what the source says of colours goes through"
        came = read_y4m(process.stdout, header)  # type: ignore[arg-type]
        for i in range(look_ahead, FRAMES):
            process.stdin.write(_y4m(pictures()[i]))
            process.stdin.flush()
            assert next(came).pts == i - look_ahead
        process.stdin.close()
        assert len(list(came)) == look_ahead
        assert process.wait(30) == 0


@pytest.mark.slow
def test_a_pipe_that_ends_in_mid_frame_gives_all_whole_ones() -> None:
    data = HEADER + b"".join(map(_y4m, pictures()[:12]))
    command = [sys.executable, "-m", "stabilize", "live", "-", "--quiet"]
    done = subprocess.run(command, cwd=ROOT, input=data[:-100], capture_output=True, check=False)
    assert done.returncode == 0, done.stderr
    assert done.stdout.count(b"FRAME\n") == 11


@pytest.mark.slow
def test_a_stream_of_another_format_is_whole_and_a_file_never_replaces_itself(tmp_path: Path) -> None:
    clip = write_small("walk", tmp_path / "clip.ts", FRAMES, SIZE)
    command = [sys.executable, "-m", "stabilize", "live", "-", "-o", str(tmp_path / "out.mkv")]
    assert subprocess.run(command, cwd=ROOT, input=clip.read_bytes(), capture_output=True, check=False).returncode == 0
    with av.open(str(tmp_path / "out.mkv")) as container:
        assert sum(1 for _ in container.decode(video=0)) == FRAMES
    command = [sys.executable, "-m", "stabilize", "live", str(clip), "-o", str(clip), "-y"]
    assert subprocess.run(command, cwd=ROOT, capture_output=True, check=False).returncode == 2


@pytest.mark.exhaustive
def test_a_recording_is_complete_when_it_is_stopped(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "stabilize", "live", "-", "--look-ahead", "0", "-o", str(tmp_path / "out.mkv")]
    with subprocess.Popen(command, cwd=ROOT, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        assert process.stdin
        process.stdin.write(HEADER + b"".join(map(_y4m, pictures())))
        process.stdin.flush()
        deadline = time.monotonic() + 60
        while not list(tmp_path.glob(".*")) and time.monotonic() < deadline:
            time.sleep(0.1)
        time.sleep(3)  # the source stalls: the program waits for the next frame
        process.terminate()
        assert process.wait(30) == 0
    with av.open(str(tmp_path / "out.mkv")) as container:
        assert sum(1 for _ in container.decode(video=0)) > FRAMES // 2
    assert [file.name for file in tmp_path.iterdir()] == ["out.mkv"]


@pytest.mark.slow
@pytest.mark.parametrize("channels", [1, 3])
@pytest.mark.ci_cases("3")
def test_arrays_in_and_out(channels: int) -> None:
    shown = [picture if channels == 3 else np.ascontiguousarray(picture[..., 1]) for picture in pictures()]
    steady = list(stabilize.live(iter(shown), look_ahead=5))
    assert len(steady) == FRAMES and {one.shape for one in steady} == {shown[0].shape}
    assert _unrest(steady) < 0.8 * _unrest(shown)
    with pytest.raises(UsageError, match="uint8"):
        list(stabilize.live([np.zeros((9, 9), np.float32)]))


def _unrest(shown: list[np.ndarray]) -> float:
    """Mean difference between neighbours in the middle."""
    middle = [one.reshape(SIZE[1], SIZE[0], -1)[20:-20, 30:-30].astype(float) for one in shown]
    return float(np.mean([np.abs(b - a).mean() for a, b in pairwise(middle)]))


@pytest.mark.slow
def test_a_pause_and_another_size_begin_anew() -> None:
    config = with_settings(Config(), ["path.look_ahead=3"])

    def changing() -> Iterator[Frame]:
        for frame in _frames():
            if frame.pts >= 20:
                plane = frame.planes[0] if frame.pts < 30 else frame.planes[0][:80]
                yield replace(frame, pts=frame.pts + 100, planes=(np.ascontiguousarray(plane),))
            else:
                yield frame

    came = list(routed_frames(LiveRoute(LiveFormat(Fraction(1, 30), config)), changing()))
    assert [frame.pts for frame in came] == [*range(20), *range(120, 140)]
    assert [frame.size[1] for frame in came] == [96] * 30 + [80] * 10


def test_a_source_that_does_not_wait_loses_its_oldest_frames_only() -> None:
    taken, sent = threading.Event(), threading.Event()

    def burst() -> Iterator[int]:
        yield 0
        taken.wait()
        yield from range(1, 100)
        sent.set()

    newest = Newest(burst(), waiting_max=2)
    assert next(newest) == 0
    taken.set()
    sent.wait()
    assert [next(newest), next(newest)] == [98, 99]
    with pytest.raises(StopIteration):
        next(newest)


@pytest.mark.parametrize(
    "line", [b"YUV4MPEG2 W0 H9 F30:1", b"YUV4MPEG2 W9", b"YUV4MPEG2 W9 H9 F30:0", b"YUV4MPEG2 W99999 H99999 F1:1"]
)
def test_a_damaged_header_is_refused_before_memory_is_taken(line: bytes) -> None:
    with pytest.raises(stabilize.errors.InputError):
        parse_header(line)


@pytest.mark.slow
def test_memory_is_flat() -> None:
    """Live video may run for days, so a frame must leave nothing behind once the windows are full."""
    config = with_settings(Config(), ["path.look_ahead=0", "motion.mesh=false"])
    traced_bytes = []
    try:
        for i, _ in enumerate(routed_frames(LiveRoute(LiveFormat(Fraction(1, 30), config)), _frames(141))):
            if i == 40:
                tracemalloc.start()  # it sees NumPy's buffers too
            elif i in (100, 140):
                gc.collect()
                traced_bytes.append(tracemalloc.get_traced_memory()[0])
    finally:
        tracemalloc.stop()
    assert traced_bytes[1] - traced_bytes[0] < 40 * 1000, "a frame has 15 kB"


def test_a_camera_that_reports_no_frame_rate_is_refused() -> None:
    with pytest.raises(UsageError, match="fps"):
        next(stabilize.live([np.zeros((64, 64), np.uint8)], fps=0))


def test_high_quality_is_refused_for_arrays() -> None:
    with pytest.raises(UsageError, match=r"quality=.high. is not possible with live video"):
        next(stabilize.live([np.zeros((64, 64), np.uint8)], with_settings(Config(), ["fuse.quality=high"])))
