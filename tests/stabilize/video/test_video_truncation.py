"""A truncated file gives a warning however few frames it loses, and a complete one gives none."""

import io
from fractions import Fraction
from types import SimpleNamespace

import av
import pytest

from stabilize.video.decode.reader import read_luma
from stabilize.video.probe import probe
from stabilize.video.span import WHOLE, Span
from stabilize.video.y4m import read_header, read_y4m
from tests.stabilize.video.clipmaker import write

FRAMES = 50
INTRA = {"g": "1", "bf": "0", "preset": "ultrafast"}
CONTAINERS = {
    "mkv": (".mkv", {}),
    "live mkv": (".mkv", {"container_options": {"live": "1"}}),
    "avi": (".avi", {"time_base": Fraction(1, 25)}),
    "fragmented mp4": (".mp4", {"container_options": {"movflags": "frag_keyframe+empty_moov"}}),
    "ts": (".ts", {"time_base": Fraction(1, 90000)}),
    "m2ts": (".m2ts", {"time_base": Fraction(1, 90000)}),
    "ogg": (".ogv", {"codec": "libvpx", "options": {"deadline": "realtime"}, "time_base": Fraction(1, 25)}),
}


def clip(folder, kind):
    suffix, changes = CONTAINERS[kind]
    return write(
        folder / f"a{suffix}", **{"frames": FRAMES, "time_base": Fraction(1, 1000), "options": INTRA} | changes
    )


def report(path, span=WHOLE):
    reading = read_luma(path, (48, 32), span)
    list(reading)
    return reading.report


def packet_positions(path):
    with av.open(str(path)) as container:
        return [packet.pos for packet in container.demux(video=0) if packet.size]


@pytest.mark.slow_after_first
@pytest.mark.parametrize("kind", CONTAINERS)
def test_a_cut_in_the_last_frames_is_reported(tmp_path, kind):
    path = clip(tmp_path, kind)
    assert (report(path).frames, report(path).warnings) == (FRAMES, ())
    path.write_bytes(path.read_bytes()[: packet_positions(path)[-3] + 40])
    cut = report(path)
    assert cut.frames < FRAMES
    assert any(warning.kind == "truncated_input" and "truncated" in warning for warning in cut.warnings)


@pytest.mark.parametrize("kind", ["mkv", "avi"])
@pytest.mark.parametrize("fraction", [0.5, 0.93])
def test_the_lost_frames_are_counted(tmp_path, kind, fraction):
    path = clip(tmp_path, kind)
    path.write_bytes(path.read_bytes()[: round(fraction * path.stat().st_size)])
    cut = report(path)
    assert cut.missing > 0 and cut.frames + cut.lost + cut.missing == FRAMES


@pytest.mark.parametrize("cut_bytes, frames, is_cut", [(0, 3, 0), (1, 2, 1), (384, 2, 1), (387, 2, 1), (390, 2, 0)])
def test_a_y4m_file_or_pipe_that_ends_inside_a_frame_is_reported(tmp_path, cut_bytes, frames, is_cut):
    whole = b"YUV4MPEG2 W16 H16 F25:1 C420jpeg\n" + 3 * (b"FRAME\n" + bytes(384))
    path = tmp_path / "a.y4m"
    path.write_bytes(whole[: len(whole) - cut_bytes])
    assert (report(path).frames, sum("truncated" in text for text in report(path).warnings)) == (frames, is_cut)
    pipe, calls = io.BytesIO(path.read_bytes()), []
    assert (len(list(read_y4m(pipe, read_header(pipe), lambda: calls.append(1)))), len(calls)) == (frames, is_cut)


def test_an_avi_that_was_written_to_a_pipe_has_no_false_length(tmp_path):
    path = tmp_path / "piped.avi"
    with (
        path.open("wb") as file,
        av.open(str(clip(tmp_path, "avi"))) as source,
        av.open(SimpleNamespace(write=file.write), "w", format="avi") as piped,
    ):
        stream = piped.add_stream_from_template(source.streams.video[0])
        for packet in source.demux():
            if packet.size:
                packet.stream = stream
                piped.mux(packet)
    assert (report(path).frames, report(path).warnings) == (FRAMES, ())
    assert (probe(path).video.frames, probe(path).duration_s) == (0, 0)


def test_only_a_part_that_reaches_the_cut_is_warned(tmp_path):
    path = clip(tmp_path, "mkv")
    path.write_bytes(path.read_bytes()[: packet_positions(path)[40]])
    assert report(path, Span(0, 1000)).warnings == ()
    assert report(path, Span(0, 1900)).warnings[-1].kind == "truncated_input"


def test_a_cut_in_the_matroska_index_loses_nothing(tmp_path):
    path = clip(tmp_path, "mkv")
    path.write_bytes(path.read_bytes()[:-5])
    assert (report(path).frames, report(path).warnings) == (FRAMES, ())


@pytest.mark.slow_after_first
@pytest.mark.parametrize("kind", ["mkv", "avi", "fragmented mp4", "ogg"])
def test_a_trailer_is_no_truncation(tmp_path, kind):
    path = clip(tmp_path, kind)
    path.write_bytes(path.read_bytes() + b"appended by a camera")
    assert (report(path).frames, report(path).warnings) == (FRAMES, ())
