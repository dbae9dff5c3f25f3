"""Live video into pipes and onto the network: with its audio, in time, and without printing a key.

Every listener is this test's own, on the loopback interface.
"""

import json
import os
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from stabilize.config import Config, with_settings
from stabilize.errors import OutputError, UsageError
from stabilize.settings import EncodeConfig
from stabilize.streaming.feed import Feed
from stabilize.streaming.relay import relay
from stabilize.streaming.sources import find_source
from stabilize.video.encode.destinations import find_destination, without_secrets
from stabilize.video.encode.stream_writer import StreamWriter
from stabilize.video.y4m import plain_frame
from tests.stabilize.streaming.flashes import FPS, assert_whole, flashes_and_beeps, write_flashes

pytestmark = pytest.mark.timeout(240)
needs_pipes = pytest.mark.skipif(not hasattr(os, "mkfifo"), reason="needs named pipes")
ROOT = Path(__file__).parents[3]
QUICK = ("--look-ahead", "2", "--set", "motion.mesh=false")


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    return write_flashes(tmp_path_factory.mktemp("clip") / "clip.mp4", 2)


def read_in_thread(read) -> Iterator[bytes]:
    """Start reading now. The result yields the data when that has ended."""
    data = []
    thread = threading.Thread(target=lambda: data.append(read()), daemon=True)
    thread.start()
    return (data[0] for _ in map(thread.join, [60]))


@pytest.mark.slow
@pytest.mark.parametrize("source", [".mp4", ".ts"])
@pytest.mark.parametrize("name", ["mpegts", "matroska", "flv", "mp4", "nut", "webm"])
def test_standard_output_carries_each_container_with_its_audio(name, source, tmp_path, capfdbinary):
    from stabilize.cli.boundary import run

    clip = write_flashes(tmp_path / f"clip{source}", 2)
    assert run(["live", str(clip), "--format", name, *QUICK]) == 0
    assert_whole(capfdbinary.readouterr().out)


@pytest.mark.slow
@needs_pipes
def test_a_named_pipe_gets_the_format_of_its_name_or_y4m(clip, live, tmp_path):
    for name in ("out.ts", "out"):
        os.mkfifo(pipe := tmp_path / name)
        data = read_in_thread(pipe.read_bytes)
        code, _, said = live(clip, "-o", pipe, *QUICK)
        assert code == 0 and ("--format" in said) == (name == "out"), "only Y4M loses the audio"
        if name == "out":
            assert next(data).count(b"FRAME\n") == 2 * FPS
        else:
            assert_whole(next(data))


@pytest.fixture
def server() -> Iterator[socket.socket]:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield listener


def receive_all(listener: socket.socket) -> bytes:
    with listener.accept()[0] as connection, connection.makefile("rb") as stream:
        return stream.read()


@pytest.mark.slow
def test_tcp_gets_the_stream_and_no_output_names_its_key(clip, live, server):
    data, address = read_in_thread(lambda: receive_all(server)), f"127.0.0.1:{server.getsockname()[1]}"
    code, out, said = live(clip, "-o", f"tcp://me:SECRET@{address}/?key=SECRET", "--json", "-vv", *QUICK)
    assert code == 0 and "SECRET" not in out + said and address in json.loads(out)["target"]
    assert_whole(next(data))


@pytest.mark.slow
def test_udp_gets_a_recorded_clip_in_real_time(clip, live):
    with socket.socket(type=socket.SOCK_DGRAM) as receiver:
        receiver.bind(("127.0.0.1", 0))
        data = read_in_thread(lambda: b"".join(iter(lambda: receiver.recv(1 << 16), b"end")))
        code, out, _ = live(clip, "-o", f"udp://127.0.0.1:{receiver.getsockname()[1]}", "--json", *QUICK)
        receiver.sendto(b"end", receiver.getsockname())
        assert code == 0 and json.loads(out)["seconds"] > 1.8
        assert_whole(next(data))


RTMP_SERVER = """
import av, sys
with av.open(sys.argv[1], options={"listen": "1"}) as stream, av.open(sys.argv[2], "w") as out:
    tracks = {track.index: out.add_stream_from_template(track) for track in stream.streams}
    try:
        for packet in stream.demux():
            if packet.size:
                packet.stream = tracks[packet.stream_index]
                out.mux(packet)
    except av.FFmpegError:  # the publisher has left
        pass
"""


@pytest.mark.slow
def test_an_rtmp_server_gets_the_stream(clip, live, server, tmp_path):
    url = f"rtmp://127.0.0.1:{server.getsockname()[1]}/live/SECRET.flv"
    server.close()
    with subprocess.Popen([sys.executable, "-c", RTMP_SERVER, url, tmp_path / "got.mkv"], cwd=ROOT) as process:
        while (result := live(clip, "-o", url, *QUICK))[0] and process.poll() is None:  # until it listens
            assert result[0] == 4 and "connection refused" in result[2] and "SECRET" not in result[2]
        assert result[0] == 0 and process.wait(60) == 0
    assert_whole((tmp_path / "got.mkv").read_bytes())


@pytest.mark.slow
@pytest.mark.parametrize("scheme", ["rtmp", "rtsp", "rtmps", "rtmpt", "https"])
@pytest.mark.ci_cases("rtmp", "rtsp")
def test_a_server_that_never_answers_is_given_up(scheme, clip, server):
    """It runs in a child, because a wait inside FFmpeg would also block this test's own time limit."""
    url = f"{scheme}://127.0.0.1:{server.getsockname()[1]}/live/SECRET|x"
    command = [sys.executable, "-m", "stabilize", "live", clip, "-o", url, "--timeout", "0.2", *QUICK]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=200, check=False)
    assert result.returncode == 4 and "SECRET" not in result.stderr and "Traceback" not in result.stderr


@pytest.mark.slow
@pytest.mark.parametrize(
    ("leaves", "reason"), [(True, "gone away"), pytest.param(False, "taken no data", marks=pytest.mark.exhaustive)]
)
def test_an_rtmp_server_that_leaves_or_stalls_is_an_error(leaves, reason, clip, server):
    url = f"rtmp://127.0.0.1:{server.getsockname()[1]}/live/key"
    server.close()
    program = "import av, sys; stream = av.open(sys.argv[1], options={'listen': '1'})" + "; input()" * (not leaves)
    with subprocess.Popen([sys.executable, "-c", program, url], stdin=subprocess.PIPE) as process:
        try:
            while True:  # until it listens
                with pytest.raises(OutputError) as caught:
                    send_noise(clip, url, "flv", patience_s=60 if leaves else 5)
                if "connection refused" not in str(caught.value) or process.poll() is not None:
                    break
        finally:
            process.kill()
    assert reason in str(caught.value)


def send_noise(clip: Path, target: str, name: str, patience_s: float = 60) -> None:
    """Write until the destination fails."""
    source, size = find_source(str(clip)).open().input, (640, 480)
    config, rng = EncodeConfig(crf=1, preset="ultrafast"), np.random.default_rng(0)
    destination = find_destination(target, name)
    with StreamWriter(source, destination, config, size, patience_s=patience_s, is_over=lambda: False) as writer:
        for number in range(1000):
            frame = plain_frame(source.info.video.layout, *size, round(number / (FPS * source.info.video.time_base)))
            for plane in frame.planes:
                plane[:] = rng.integers(0, 256, plane.shape, np.uint8)
            writer.write(frame)


@pytest.mark.slow
def test_a_reader_that_goes_away_is_an_error_without_the_key(clip, server):
    read_in_thread(lambda: server.accept()[0].close())  # noqa: PLW0108 - it must not accept in this thread
    with pytest.raises(OutputError, match="gone away") as caught:
        send_noise(clip, f"tcp://127.0.0.1:{server.getsockname()[1]}?key=SECRET", "mpegts")
    assert "SECRET" not in str(caught.value) and caught.value.__suppress_context__


@pytest.mark.slow
@needs_pipes
@pytest.mark.parametrize("name", ["matroska", "y4m"])
def test_so_is_the_reader_of_a_named_pipe(name, live, tmp_path):
    os.mkfifo(pipe := tmp_path / "pipe")
    read_in_thread(lambda: pipe.open("rb").close())
    code, _, said = live(write_flashes(tmp_path / "clip.mp4", 20), "-o", pipe, "--format", name, *QUICK)
    assert code == 4 and "gone away" in said


@pytest.mark.slow
def test_a_network_reader_that_stalls_is_given_up(clip, server):
    with pytest.raises(OutputError, match="taken no data"):
        send_noise(clip, f"tcp://127.0.0.1:{server.getsockname()[1]}", "mpegts", patience_s=1)


@pytest.mark.slow
@pytest.mark.parametrize("seconds", [30, pytest.param(600, marks=pytest.mark.exhaustive)])
def test_audio_stays_in_time_when_frames_are_dropped(seconds, server, tmp_path):
    source = find_source(str(write_flashes(tmp_path / "clip.mp4", seconds)))

    def open_lossy():
        opened = source.open()
        return replace(
            opened, frames=(frame for number, frame in enumerate(opened.frames) if number % FPS in (0, 4, 5))
        )

    data = read_in_thread(lambda: receive_all(server))
    destination = find_destination(f"tcp://127.0.0.1:{server.getsockname()[1]}", None)
    config = with_settings(Config(), ["path.look_ahead=2", "motion.mesh=false"])
    relay(Feed(replace(source, open=open_lossy), 60, print, lambda: False), destination, config, lambda _: None)
    flashes, beeps, frames = flashes_and_beeps(next(data))
    assert frames == 3 * seconds and len(flashes) == seconds
    np.testing.assert_allclose(beeps, flashes, atol=0.03)


@pytest.mark.parametrize(
    "url",
    [
        "rtmp://host/app/SECRET",
        "rtmp://me:SECRET@host:1935/app",
        "rtmp://me:SECRET/x@host/app",
        "rtmp://me:SECRET@SECRET@host/app",
        "rtmp://me:123/SECRET@host/app",
        "rtmp://host/app/key@SECRET",
        "rtmp://host live=1 token=SECRET",
        "srt://host:9000?passphrase=SECRET",
        "udp://[::1]:9000#SECRET",
    ],
)
def test_a_url_is_shown_without_its_secrets(url):
    assert "SECRET" not in without_secrets(url) and "123" not in without_secrets(url)


@pytest.mark.parametrize(
    ("target", "name"), [("file:///out.ts", None), ("out.mp4", "mpegts"), ("-", "avi"), ("rtmp://host/key", "mpegts")]
)
def test_an_impossible_destination_is_refused(target, name):
    with pytest.raises(UsageError):
        find_destination(target, name)


@pytest.mark.parametrize("words", [["rtmp://{}/SECRET"], ["-o", "rtmp:/{}/SECRET"]], ids=["no -o", "one slash"])
def test_a_slip_of_the_hand_prints_no_key(words, live, forbidden_host):
    code, _, said = live("clip.mp4", *(word.format(forbidden_host) for word in words))
    assert code == 2 and "SECRET" not in said


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="needs signals")
def test_a_stop_ends_a_stream_whose_reader_stalls(tmp_path):
    command = [
        sys.executable,
        "-m",
        "stabilize",
        "live",
        "-",
        "--format",
        "nut",
        "--codec",
        "ffv1",
        "--look-ahead",
        "0",
    ]
    noise = np.random.default_rng(0).bytes(640 * 480)
    (clip := tmp_path / "noise.y4m").write_bytes(b"YUV4MPEG2 W640 H480 F30:1 Cmono\n" + (b"FRAME\n" + noise) * 30)
    with (
        clip.open("rb") as video,
        subprocess.Popen(command, cwd=ROOT, stdin=video, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process,
    ):
        process.stdout.read(400_000)  # more than a frame; the pipe cannot hold the others
        time.sleep(1)
        process.terminate()
        process.wait(60)
        assert b"Traceback" not in process.stderr.read()
