"""Encode the frames of a clip unchanged, in segments or in one piece."""

from itertools import pairwise
from pathlib import Path

from stabilize.settings import EncodeConfig
from stabilize.video.decode.reader import read_frames
from stabilize.video.encode.plan import plan_output
from stabilize.video.encode.segments import SegmentWriter
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.probe import MediaInfo
from stabilize.video.span import Span

BORDERS = (13, 14)  # the middle segment is a single frame


def encode_segments(
    info: MediaInfo, target: Path, config: EncodeConfig, borders: tuple[int, ...] = BORDERS
) -> list[Path]:
    """Encode the frames of the input unchanged to segments, each from its span."""
    plan = plan_output(info, target, config)
    times = [frame.pts for frame in read_frames(info)]
    segments = []
    for number, (a, b) in enumerate(pairwise([None, *(times[i] for i in borders), None])):
        segments.append(target.with_name(f"{number}.segment"))
        with SegmentWriter(segments[-1], plan) as writer, read_frames(info, Span(a, b)) as frames:
            for frame in frames:
                writer.write(frame)
    return segments


def encode_whole(info: MediaInfo, target: Path, config: EncodeConfig) -> tuple[str, ...]:
    with VideoWriter(info, target, config) as writer, read_frames(info) as frames:
        for frame in frames:
            writer.write(frame)
    return writer.warnings
