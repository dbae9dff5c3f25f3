"""Readout time and lens in the header of a GoPro's video, as recent models write them."""

import struct
from collections.abc import Callable
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pytest

from stabilize.gyro.estimate.known.priors import prior_settings
from stabilize.gyro.lens import project
from stabilize.gyro.readers import read_log
from stabilize.gyro.readers.cameras.gopro_header import read_header
from stabilize.gyro.readers.cameras.gopro_payloads import VideoTrack
from stabilize.gyro.readers.discovery import stated_by_camera
from tests.gyro.readers.gpmf_writer import bursts, element, nest, remux

WIDTH, HEIGHT, READOUT_MS = 5312, 2988, 15.3
POLY = (0.0, 1.8229533, 0.1068096, -0.6631866, 0.3563110, 0.0, 0.0)  # of a HERO11
ZMPL = 0.6548828


def angle(distance: float) -> float:
    """Of the ray at a distance from the middle of the picture; 1 is the corner."""
    return sum(factor * (distance * ZMPL) ** power for power, factor in enumerate(POLY))


def floats(key: str, *values: float) -> bytes:
    return element(key, "f", 4 * len(values), struct.pack(f">{len(values)}f", *values))


def settings_of(readout_ms: float = READOUT_MS) -> bytes:
    size = element("VRES", "L", 4, struct.pack(">2L", WIDTH, HEIGHT))
    return nest("DEVC", element("DVNM", "c", 1, b"Global Settings"), floats("SROT", readout_ms), size)


def lens_of(field_deg: float = 2 * np.degrees(angle(1.0)), poly: tuple[float, ...] = POLY, zmpl: float = ZMPL) -> bytes:
    shape = (floats("ZFOV", field_deg), floats("POLY", *poly), floats("ZMPL", zmpl))
    return nest("DEVC", element("DVID", "F", 4, b"FOVL"), *shape)


def box(kind: bytes, content: bytes) -> bytes:
    return struct.pack(">I", 8 + len(content)) + kind + content


def with_header(video: Path, gpmf: bytes) -> Path:
    """The video with a box moov/udta/GPMF instead of its own udta: the index is at the end, so nothing moves."""
    data = video.read_bytes()
    start = data.rindex(b"moov") - 4
    moov = data[start + 8 :]
    if b"udta" in moov:
        moov = moov.replace(b"udta", b"free")
    video.write_bytes(data[:start] + box(b"moov", moov + box(b"udta", box(b"free", b"1234") + box(b"GPMF", gpmf))))
    return video


@pytest.fixture
def video(tmp_path: Path) -> Path:
    path = tmp_path / "clip.mp4"
    with av.open(str(path), "w") as container:
        stream = container.add_stream("mpeg4", rate=Fraction(25))
        stream.cctx.width, stream.cctx.height = 64, 36
        for packet in (*stream.encode(av.VideoFrame(64, 36, "yuv420p")), *stream.encode(None)):
            container.mux(packet)
    return path


def test_readout_and_lens_are_read_from_the_header(video: Path) -> None:
    """The lens shows a ray of each angle where the camera's polynomial says."""
    header = read_header(with_header(video, settings_of() + lens_of()))
    assert header.readout_ms == pytest.approx(READOUT_MS) and header.notes == ()
    lens = header.lens
    assert lens is not None and (lens.width, lens.height) == (WIDTH, HEIGHT)
    corner = np.array([WIDTH, HEIGHT]) / 2
    for share in (0.1, 0.5, 0.8, 1.0):
        theta = angle(share)
        ray = np.append(np.sin(theta) * corner / np.linalg.norm(corner), np.cos(theta))
        shown = (np.array([WIDTH, HEIGHT]) - 1) / 2 + share * corner
        np.testing.assert_allclose(project(lens, ray), shown, atol=1)


def test_the_log_of_a_video_states_them(tmp_path: Path, recording: Callable[[str], Path]) -> None:
    path = tmp_path / "video.mp4"
    remux(recording("karma.mp4"), path, bursts(12, False))
    assert read_log(path).readout_s is None
    log = read_log(with_header(path, settings_of() + lens_of()))
    assert log.readout_s == 0 and any(f"{READOUT_MS} ms" in note for note in log.notes)  # corrected in the camera
    settings = prior_settings(replace(log, camera_stabilization=False), (1920, 1080))
    assert settings.readout_s == 0 and settings.readout_std_s > READOUT_MS / 1000  # but the video may show otherwise
    assert settings.lens is not None and settings.lens.width == 1920
    assert settings.lens.K[0, 0] == pytest.approx(1920 / WIDTH * 2542, rel=1e-2)


@pytest.mark.parametrize(
    "lenses",
    [
        lens_of(field_deg=141.0),  # HyperView, which stretches the picture
        lens_of() + lens_of(field_deg=110.0),  # one for either end of a changing field of view
        lens_of(poly=(0.0, 1.0, -3.0)),  # two points of the picture with the same ray
        lens_of(poly=(0.0, float("nan"))),
        lens_of(zmpl=1e30),
    ],
)
def test_a_lens_that_does_not_describe_the_picture_is_left_out(video: Path, lenses: bytes) -> None:
    header = read_header(with_header(video, settings_of() + lenses))
    assert header.lens is None and header.readout_ms == pytest.approx(READOUT_MS)
    assert "lens" in header.notes[0]


@pytest.mark.parametrize(
    "gpmf",
    [
        b"",
        b"DEVC" + b"\xff" * 40,
        settings_of(float("inf")),
        nest("DEVC", nest("STRM", nest("STRM", nest("STRM", nest("STRM", nest("STRM", floats("SROT", 9.0))))))),
        settings_of() + b"\0" * (1 << 20),
    ],
    ids=["empty", "damaged", "infinite", "nested", "large"],
)
def test_a_header_that_cannot_be_one_states_nothing(video: Path, gpmf: bytes) -> None:
    header = read_header(with_header(video, gpmf))
    assert header.readout_ms is None and header.lens is None


@pytest.mark.parametrize("model, camera", [(b"HERO9 Black", "GoPro HERO9 Black"), (b"GoPro Max", "GoPro Max")])
def test_the_make_is_named_once(tmp_path, model, camera):
    (tmp_path / "header.gpmf").write_bytes(nest("DEVC", element("MINF", "c", 1, model)))
    assert stated_by_camera(tmp_path / "header.gpmf").camera == camera


@pytest.mark.parametrize(
    "enabled, applied, expected",
    [("Y", "HS EIS", True), ("N", "N/A", False), ("Y", "N/A", True), ("Y", "N", False), ("", "", None)],
)
def test_the_applied_stabilisation_counts_before_the_setting(video, enabled, applied, expected):
    stated = [element(key, "c", 1, text.encode()) for key, text in (("EISE", enabled), ("EISA", applied))]
    assert read_header(with_header(video, nest("DEVC", *stated))).stabilization is expected


@pytest.mark.parametrize("applied", [b"N/A", b"n/a"])
def test_a_mode_that_is_not_available_leaves_the_setting(video, applied):
    stated = nest("DEVC", element("EISE", "c", 1, b"N"), element("EISA", "c", 1, applied))
    header = read_header(with_header(video, stated))
    assert (header.stabilization, header.stabilization_mode) == (False, "NO-EIS")


@pytest.mark.parametrize(
    "name, stabilization, called, first_frame_s",
    [
        ("hero7_eis.mp4", True, "HyperSmooth", 0),
        ("karma.mp4", False, "electronic image stabilisation", 0),
        ("hero11.raw", True, "HyperSmooth", None),
        ("hero5.raw", None, None, None),
    ],
)
def test_real_cameras_state_their_stabilisation(recording, name, stabilization, called, first_frame_s):
    log = read_log(recording(name))
    assert log.camera_stabilization is stabilization
    assert (log.camera_stabilization_name, log.first_frame_s) == (called, first_frame_s)


@pytest.mark.parametrize(
    "size, changes, half_field_deg",
    [
        ((640, 480), {}, 61),
        ((848, 480), {}, 59),
        ((480, 480), {}, None),
        ((640, 480), {"EISE": "Y"}, None),
        ((640, 480), {"VFOV": "S"}, None),
        ((640, 480), {"MINF": "HERO7 Silver"}, None),
    ],
)
def test_the_wide_lens_of_a_hero7_is_known(video, size, changes, half_field_deg):
    stated = {"MINF": "HERO7 Black", "VFOV": "W", "EISE": "N"} | changes
    gpmf = nest("DEVC", *(element(key, "c", 1, text.encode()) for key, text in stated.items()))
    header = read_header(with_header(video, gpmf), VideoTrack(0.0, size, 60.0))
    assert (header.lens is None) == (header.usual_readout_s is None) == (half_field_deg is None)
    if half_field_deg:
        edge = project(header.lens, np.array([np.tan(np.radians(half_field_deg)), 0, 1]))
        assert edge[0] == pytest.approx(header.lens.width, rel=0.005)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("shift_s", [-2.5, 1.5])
def test_the_first_frame_follows_edit_lists(tmp_path, recording, shift_s):
    """An edit list hides what precedes time 0, or delays the tracks; the first frame shown keeps its sample."""
    source, path = recording("karma.mp4"), tmp_path / "edited.mp4"
    with av.open(str(source)) as inside, av.open(str(path), "w") as outside:
        tracks = [s for s in inside.streams if s.type == "video" or "MET" in s.metadata["handler_name"]]
        copies = {s.index: outside.add_stream_from_template(s) for s in tracks}
        for packet in (packet for packet in inside.demux(tracks) if packet.size):
            shift = round(shift_s / packet.time_base)
            packet.pts, packet.dts, packet.stream = packet.pts + shift, packet.dts + shift, copies[packet.stream.index]
            outside.mux(packet)
    whole, edited = read_log(source), read_log(path)
    (same,) = np.flatnonzero((whole.gyro_rad_s == edited.gyro_rad_s[0]).all(axis=1))
    shown_s = whole.time_s[same] + edited.first_frame_s - edited.time_s[0]
    assert shown_s == pytest.approx(max(-shift_s, 0), abs=0.034)


@pytest.mark.parametrize("length", [0, 1, 7, 8, 2**31, 2**32 - 1])
def test_boxes_of_any_length_end(video: Path, length: int) -> None:
    """A length of 0 is that of the rest of the file, 1 says that it follows; others reach beyond it."""
    path = with_header(video, settings_of())
    data = path.read_bytes()
    place = data.index(b"GPMF") - 4
    path.write_bytes(data[:place] + struct.pack(">I", length) + data[place + 4 :])
    assert read_header(path).readout_ms == (pytest.approx(READOUT_MS) if length == 0 else None)
