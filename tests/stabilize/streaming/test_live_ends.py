"""Whatever ends live video: the output is whole, the exit code tells, and the process is gone."""

import fcntl
import signal
import socket
import subprocess
import sys
import termios
import threading
import time
from collections.abc import Iterator
from fractions import Fraction
from itertools import islice
from pathlib import Path
from typing import IO

import av
import numpy as np
import pytest

from stabilize.cli.boundary import run
from stabilize.video.y4m import read_header, read_y4m
from tests.stabilize.cli.result import ROOT
from tests.stabilize.video import clipmaker
from tests.stabilize.video.hostile import INTRA

LIVE = [sys.executable, "-m", "stabilize", "live"]
QUICK = ["--look-ahead", "2", "--set", "motion.mesh=false", "--set", "motion.long_side=64"]
HEADER, FRAMES = b"YUV4MPEG2 W96 H64 F25:1 C420jpeg\n", 12
pytestmark = [pytest.mark.timeout(180), pytest.mark.slow]  # a process that does not end would be waited for


def _y4m() -> bytes:
    pictures = (clipmaker.picture(number).to_ndarray().tobytes() for number in range(FRAMES))
    return HEADER + b"".join(b"FRAME\n" + picture for picture in pictures)


def _transmission(folder: Path) -> bytes:
    """Eight seconds, in which every frame can be the first."""
    return clipmaker.write(folder / "clip.ts", frames=200, time_base=Fraction(1, 90000), options=INTRA).read_bytes()


def _unread(pipe: IO[bytes]) -> int:
    """Bytes that the program has not taken yet."""
    return int(np.frombuffer(fcntl.ioctl(pipe, termios.FIONREAD, bytes(4)), np.int32)[0])


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
@pytest.mark.ci_cases("15")
def test_a_stop_signal_completes_the_file_with_all_that_came(number: signal.Signals, tmp_path: Path) -> None:
    """The source still holds the pipe open, and the last frames wait for others that will not come."""
    target = tmp_path / "out.mkv"
    command = [*LIVE, "-", "-o", str(target), *QUICK]
    with subprocess.Popen(command, cwd=ROOT, stdin=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert process.stdin and process.stderr
        process.stdin.write(_y4m())
        process.stdin.flush()
        while _unread(process.stdin):
            time.sleep(0.1)
        process.send_signal(number)
        said = process.stderr.read().decode()
        assert process.wait() == 0
    assert said.splitlines()[-1].startswith("live: ") and "latency" in said
    assert len(clipmaker.decoded(target)) >= FRAMES - 1  # the last one may not have been whole yet
    assert [file.name for file in tmp_path.iterdir()] == ["out.mkv"]


def test_a_growing_file_is_followed_until_the_stop(tmp_path: Path) -> None:
    clip, growing = _transmission(tmp_path), tmp_path / "growing.ts"
    growing.write_bytes(clip[: len(clip) // 2])
    with subprocess.Popen([*LIVE, str(growing), "--follow", *QUICK], cwd=ROOT, stdout=subprocess.PIPE) as process:
        assert process.stdout
        came = read_y4m(process.stdout, read_header(process.stdout))  # type: ignore[arg-type]
        assert len(list(islice(came, 80))) == 80
        with growing.open("ab") as more:
            more.write(clip[len(clip) // 2 :])
        assert len(list(islice(came, 80))) == 80
        process.send_signal(signal.SIGINT)
        assert len(list(came)) < 40
        assert process.wait() == 0


def test_a_reader_that_has_gone_ends_it_although_nothing_comes() -> None:
    with subprocess.Popen([*LIVE, "-"], cwd=ROOT, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdin and process.stdout
        process.stdin.write(HEADER)
        process.stdin.flush()
        assert process.stdout.readline() == HEADER
        process.stdout.close()
        assert process.wait() == 0


def test_an_error_after_the_first_frame_has_its_own_exit_code(tmp_path: Path) -> None:
    clip = clipmaker.write(tmp_path / "clip.mp4", frames=60)
    with open("/dev/full", "wb") as full:
        done = subprocess.run([*LIVE, str(clip), *QUICK], cwd=ROOT, stdout=full, stderr=subprocess.PIPE, check=False)
    assert (done.returncode, done.stderr) == (4, b"stabilize: standard output: cannot be written (the disk is full)\n")


@pytest.fixture
def server(tmp_path: Path) -> Iterator[str]:
    """A camera in the network that falls silent in the middle of its first transmission."""
    data = _transmission(tmp_path)
    with socket.create_server(("127.0.0.1", 0)) as listening:
        over = threading.Event()

        def serve() -> None:
            connection, _ = listening.accept()
            connection.sendall(data[: len(data) // 2])
            again, _ = listening.accept()
            again.sendall(data)
            again.close()
            over.wait()
            connection.close()

        thread = threading.Thread(target=serve, daemon=True)
        thread.start()
        yield f"tcp://127.0.0.1:{listening.getsockname()[1]}"
        over.set()
        thread.join()


def test_a_silent_connection_is_opened_again(server: str, tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    assert run(["live", server, "-o", str(tmp_path / "out.mkv"), "--timeout", "5", *QUICK]) == 0
    assert f"{server}: no video was received for 5 s; reconnecting" in capfd.readouterr().err
    with av.open(str(tmp_path / "out.mkv")) as container:
        times = [float(frame.time or 0) for frame in container.decode(video=0)]
    assert times == sorted(times) and times[-1] > 5
