"""Interlaced video is read as whole pictures, each of one moment: in full, in parts, and whatever the flags say."""

import hashlib
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from stabilize.settings import DecodeConfig
from stabilize.video.decode.interlace_detection import with_interlacing
from stabilize.video.decode.reader import read_frames, read_luma
from stabilize.video.probe import MediaInfo, probe
from stabilize.video.span import Span
from tests.stabilize.video import interlaced

FIELD, FRAME = DecodeConfig(deinterlace="field"), DecodeConfig(deinterlace="frame")
SD = (96, 480)
UNEVEN = [number + number // 5 + 3 * (number // 10) for number in range(interlaced.FRAMES)]
KINDS: dict[str, tuple[str, dict[str, Any]]] = {
    "H.264 in MP4": ("x.mp4", {}),
    "H.264, bottom field first": ("x.mkv", {"shown": "bff", "flagged": "bff"}),
    "H.264, uneven times": ("x.mp4", {"pts": UNEVEN}),
    "MPEG-2": ("x.ts", {"codec": "mpeg2video", "options": {"g": "6", "bf": "2"}}),
    "all frames for themselves": ("x.mov", {"codec": "prores_ks", "pix_fmt": "yuv422p10le"}),
    "Motion JPEG without a flag": ("x.avi", {"codec": "mjpeg", "pix_fmt": "yuvj420p", "flagged": "prog", "size": SD}),
}


def opened(path: Path, config: DecodeConfig = FRAME) -> MediaInfo:
    return with_interlacing(probe(path), config)


def hashes(info: MediaInfo, span: Span) -> list[tuple[int, int, str]]:
    return [
        (frame.pts, frame.duration, hashlib.sha256(b"".join(plane.tobytes() for plane in frame.planes)).hexdigest())
        for frame in read_frames(info, span)
    ]


def moment_of(luma: np.ndarray) -> int:
    """Of which moment a picture is; -1 where it is of none alone."""
    shown = luma[4:36, 4:-4].astype(float)
    errors = [
        float(np.abs(shown - interlaced.scene(moment, (luma.shape[1], 32))[:, 4:-4]).mean())
        for moment in range(2 * interlaced.FRAMES)
    ]
    return int(np.argmin(errors)) if min(errors) < 3 else -1


@pytest.mark.slow
@pytest.mark.parametrize("name", KINDS)
@pytest.mark.parametrize("config", [FRAME, FIELD], ids=["frame", "field"])
@pytest.mark.ci_cases(
    "frame-H.264 in MP4",
    "frame-MPEG-2",
    "frame-Motion JPEG without a flag",
    "field-H.264, bottom field first",
    "field-H.264, uneven times",
    "field-MPEG-2",
)
def test_pictures_are_of_one_moment_and_a_part_has_those_of_the_whole(name, config, tmp_path):
    file, options = KINDS[name]
    info = opened(interlaced.write(tmp_path / file, **options), config)
    step = 1 if config is FIELD else 2
    whole = hashes(info, Span())
    if "JPEG" not in name:  # levels of another range
        shown = [moment_of(luma) for _, luma in read_luma(info, interlaced.SIZE)]
        assert shown == list(range(0, 2 * interlaced.FRAMES, step))
    times = [pts for pts, _, _ in whole]
    assert len(whole) == info.video.frames == 2 * interlaced.FRAMES // step and times == sorted({*times})
    for first, last in ((1, 2), (6, 9), (13, 14), (18, None), (-1, None)):
        assert hashes(info, Span(times[first], times[last] if last else None)) == whole[first:last], (first, last)


def test_fields_are_shown_halfway_between_frames(tmp_path):
    info = opened(interlaced.write(tmp_path / "x.mp4"), FIELD)
    seconds = [float(frame.pts * info.video.time_base) for frame in read_frames(info)]
    assert np.allclose(np.diff(seconds), 1 / 50) and info.video.average_rate == 50


def test_the_chroma_format_of_dv_is_no_defect_of_half_of_the_fields(tmp_path):
    reading = read_frames(opened(interlaced.write(tmp_path / "x.mkv", codec="ffv1", pix_fmt="yuv411p"), FIELD))
    assert len(list(reading)) == reading.report.converted == 2 * interlaced.FRAMES
    assert [note.severity for note in reading.report.warnings] == ["note"]


@pytest.mark.slow_after_first
@pytest.mark.parametrize("size", [interlaced.SIZE, SD])
def test_whole_pictures_that_are_flagged_as_interlaced_stay_as_they_are(size, tmp_path):
    path = interlaced.write(tmp_path / "x.mp4", shown="prog", flagged="tff", size=size)
    before, info = probe(path), opened(path)
    assert before.video.interlaced and info.video.interlacing and not info.video.interlacing.made_whole
    assert info.video.interlacing.note.kind == "not_deinterlaced"
    for a, b in zip(read_frames(before), read_frames(info), strict=True):
        assert all((p == q).all() for p, q in zip(a.planes, b.planes, strict=True))


@pytest.mark.slow
@pytest.mark.parametrize("order", ["tff", "bff"])
def test_interlaced_pictures_without_a_flag_are_found(order, tmp_path):
    info = opened(interlaced.write(tmp_path / "x.mp4", shown=order, flagged="prog", size=SD), FIELD)
    assert info.video.interlacing and "flagged as progressive" in info.video.interlacing.note
    assert [moment_of(luma) for _, luma in read_luma(info, SD)] == list(range(2 * interlaced.FRAMES))


@pytest.mark.slow_after_first
@pytest.mark.parametrize(("shown", "flagged"), [("tff", "bff"), ("bff", "tff"), ("tff", "tff"), ("bff", "bff")])
def test_a_detected_field_order_overrules_the_flag(shown, flagged, tmp_path):
    info = opened(interlaced.write(tmp_path / "x.mp4", shown=shown, flagged=flagged), FIELD)
    assert ("opposite field order" in info.video.interlacing.note) == (shown != flagged)
    assert [moment_of(luma) for _, luma in read_luma(info, interlaced.SIZE)] == list(range(2 * interlaced.FRAMES))


def test_whole_pictures_without_a_flag_are_left_alone(tmp_path):
    info = opened(interlaced.write(tmp_path / "x.mp4", shown="prog", flagged="prog", size=SD))
    assert info.video.interlacing is not None
    assert (info.video.interlacing.made_whole, info.video.interlacing.note) == (False, "")
