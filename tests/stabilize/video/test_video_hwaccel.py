"""`decode.hwaccel`: the real fallback, and the success path with a software decoder that acts like a device."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize.errors import InputError
from stabilize.settings import DecodeConfig
from stabilize.streaming.sources import find_source
from stabilize.video.decode.hwaccel import with_hwaccel
from stabilize.video.decode.reader import read_frames, read_rgb
from stabilize.video.probe import HardwareDecoding, probe
from stabilize.video.span import Span
from tests.stabilize.video.clipmaker import write
from tests.stabilize.video.decoding_device import ABSENT, install

X265 = {"codec": "libx265", "options": {"x265-params": "log-level=none:keyint=4"}}


def contents(frames):
    return [(frame.pts, frame.duration, frame.layout, [plane.tobytes() for plane in frame.planes]) for frame in frames]


def full_range(_, stream):
    stream.codec_context.color_range, stream.codec_context.colorspace = 2, 1


def test_auto_gives_the_same_frames_on_this_machine_and_says_how(tmp_path, capfd):
    info = probe(write(tmp_path / "in.mp4"))
    chosen = with_hwaccel(info, "auto")
    assert chosen.decoder_note.kind == ("hardware_decoder" if chosen.video.hwaccel else "software_decoder")
    assert contents(read_frames(chosen)) == contents(read_frames(info))
    assert capfd.readouterr().err == ""


def test_named_device_that_is_missing_is_an_error(tmp_path):
    with pytest.raises(InputError, match=rf"in.mp4: {ABSENT} cannot decode.*PyAV lacks it.*--hwaccel auto"):
        with_hwaccel(probe(write(tmp_path / "in.mp4")), ABSENT)


def test_other_codecs_are_decoded_in_software(tmp_path):
    info = probe(write(tmp_path / "in.mkv", codec="ffv1"))
    assert "supports only h264" in with_hwaccel(info, "auto").decoder_note
    with pytest.raises(InputError, match="this ffv1 video"):
        with_hwaccel(info, "cuda")


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "name, clip",
    [
        ("in.mp4", {"options": {"g": "4"}}),
        ("in.ts", {"pix_fmt": "yuvj420p", "setup": full_range}),
        ("in.mp4", X265 | {"pix_fmt": "yuv420p10le"}),
        ("in.mkv", X265 | {"pix_fmt": "yuv420p10le", "setup": full_range}),
        ("in.webm", {"codec": "libvpx-vp9", "setup": full_range, "options": {"cpu-used": "8"}}),
    ],
)
def test_readers_get_the_frames_of_the_software_decoder(tmp_path, monkeypatch, name, clip):
    install(monkeypatch, decoded=(decoded := []))
    info = probe(write(tmp_path / name, **clip))
    chosen, expected = with_hwaccel(info, "cuda"), contents(read_frames(info))
    decoded.clear()
    reader = read_frames(chosen)
    assert contents(reader) == expected and len(decoded) == len(expected) and not reader.report.warnings
    assert contents(read_frames(chosen, Span(expected[6][0]))) == expected[6:]
    assert np.array_equal(next(read_rgb(chosen, (48, 32)))[1], next(read_rgb(info, (48, 32)))[1])


def test_device_that_loses_bit_depth_is_refused(tmp_path, monkeypatch):
    install(monkeypatch, pix_fmt="nv12")
    info = probe(write(tmp_path / "in.mp4", pix_fmt="yuv420p10le"))
    assert with_hwaccel(info, "auto").video.hwaccel is None
    with pytest.raises(InputError, match="nv12 frames differ"):
        with_hwaccel(info, "cuda")


def test_worker_without_the_device_falls_back_only_for_auto(tmp_path):
    info = probe(write(tmp_path / "in.mp4"))
    auto, named = (
        replace(info, video=replace(info.video, hwaccel=HardwareDecoding(ABSENT, "nv12", is_required)))
        for is_required in (False, True)
    )
    assert contents(read_frames(auto)) == contents(read_frames(info))
    with pytest.raises(InputError, match="cannot decode"):
        next(read_frames(named))


def test_trial_consumes_no_frame_of_a_stream(tmp_path, monkeypatch):
    install(monkeypatch, decoded=(decoded := []))
    source = write(tmp_path / "in.mkv")
    opened = find_source(str(source), follow=True, decode=DecodeConfig(hwaccel="cuda")).open()
    decoded.clear()
    frames = [next(opened.frames) for _ in range(6)]
    assert contents(frames) == contents(read_frames(source))[:6] and len(decoded) >= 6
    opened.frames.close()
    opened.input.container.close()
