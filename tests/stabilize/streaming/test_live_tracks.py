"""A stream carries only what its receivers can take. Every listener is this test's own, on the loopback interface."""

import io
import socket
import subprocess
import sys
import time
from fractions import Fraction

import av
import numpy as np
import psutil
import pytest

from stabilize.cli.boundary import run
from tests.stabilize.video import clipmaker

pytestmark = [pytest.mark.slow, pytest.mark.timeout(240)]
QUICK = ("--look-ahead", "2", "--set", "motion.mesh=false")
RTSP_SERVER = """
import av, sys
seconds = {}
with av.open(sys.argv[1], options={"rtsp_flags": "listen", "listen_timeout": "120"}) as stream:
    try:
        for frame in stream.decode():
            is_audio = isinstance(frame, av.AudioFrame)
            seconds[is_audio] = seconds.get(is_audio, 0) + (frame.samples / frame.sample_rate if is_audio else 1 / 25)
    except av.FFmpegError:  # the publisher has left
        pass
    print(len(stream.streams), seconds[False], seconds[True])
"""


def write_with_audio(path, codec, rate_hz, layout):
    """Write a second of video with a tone and a subtitle track."""
    frames = clipmaker.write(path.with_name("frames.mkv"), frames=25, subtitle="subrip", time_base=Fraction(1, 1000))
    with av.open(frames) as source, av.open(path, "w") as out:
        copies = [out.add_stream_from_template(stream) for stream in source.streams]
        audio = out.add_stream(codec, rate=rate_hz, layout=layout)
        tone = np.tile(0.3 * np.sin(np.arange(rate_hz, dtype=np.float32) / 8), (audio.cctx.layout.nb_channels, 1))
        sound = av.AudioFrame.from_ndarray(tone, "fltp", layout)
        sound.sample_rate, sound.pts = rate_hz, 0
        out.mux([*audio.encode(sound), *audio.encode(None)])
        for packet in (packet for packet in source.demux() if packet.size):
            packet.stream = copies[packet.stream_index]
            out.mux(packet)
    return path


def test_rtsp_gets_converted_audio_and_no_subtitles(live, tmp_path):
    source = write_with_audio(tmp_path / "in.mkv", "ac3", 48000, "5.1(side)")
    with socket.create_server(("127.0.0.1", 0)) as free:
        url = f"rtsp://127.0.0.1:{free.getsockname()[1]}/live"
    with psutil.Popen([sys.executable, "-c", RTSP_SERVER, url], stdout=subprocess.PIPE) as server:
        try:
            while not any(one.status == psutil.CONN_LISTEN for one in server.net_connections()):
                assert server.poll() is None
                time.sleep(0.05)
            code, _, said = live(source, "-o", url, *QUICK)
            assert code == 0 and "subrip" in said
            tracks, video_s, audio_s = map(float, server.communicate(timeout=60)[0].split())
        finally:
            if server.poll() is None:
                server.kill()
    assert tracks == 2 and video_s > 0.8 and audio_s > 0.8


@pytest.mark.parametrize(
    "form, written",
    [(("mp3", 32000, "mono"), ("aac", 1)), (("mp3", 44100, "mono"), ("mp3", 1)), (("aac", 48000, "5.1"), ("aac", 2))],
)
def test_flv_gets_audio_that_every_reader_takes(form, written, tmp_path, capfdbinary):
    source, file = write_with_audio(tmp_path / "in.mkv", *form), tmp_path / "out.flv"
    assert run(["live", str(source), "--format", "flv", *QUICK]) == 0
    piped = capfdbinary.readouterr().out
    assert run(["run", str(source), "-o", str(file), "--set", "motion.mesh=false"]) == 0
    for data in (piped, file.read_bytes()):
        with av.open(io.BytesIO(data)) as container:
            (audio,) = container.streams.audio
            assert (audio.cctx.codec.canonical_name, audio.cctx.layout.nb_channels) == written
            assert sum(frame.samples / frame.rate for frame in container.decode(audio)) == pytest.approx(1, abs=0.1)


def test_a_stream_does_not_spend_what_a_still_scene_has_saved(tmp_path, capfdbinary):
    source, rate_hz, bit_rate = tmp_path / "in.mkv", 10, 100_000
    noise = np.random.default_rng(0).integers(0, 256, (2 * rate_hz, 96, 128), np.uint8)
    with av.open(source, "w") as out:
        video = out.add_stream("ffv1", rate=rate_hz, width=128, height=96)
        for image in (*np.full((5 * rate_hz, 96, 128), 128, np.uint8), *noise):
            out.mux(video.encode(av.VideoFrame.from_ndarray(image, "gray")))
        out.mux(video.encode(None))
    assert run(["live", str(source), "--format", "flv", "--bitrate", str(bit_rate), *QUICK]) == 0
    with av.open(io.BytesIO(capfdbinary.readouterr().out)) as stream:
        bits = [8 * packet.size for packet in stream.demux(video=0)]
    assert 0.7 * bit_rate < np.convolve(bits, np.ones(rate_hz)).max() <= 1.5 * bit_rate
