"""Write the frames of a video unchanged to another file."""

from dataclasses import replace
from fractions import Fraction
from itertools import islice
from pathlib import Path
from typing import Any

import av

from stabilize.settings import DecodeConfig, EncodeConfig
from stabilize.video.decode.reader import read_frames
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.metadata.projection import with_projection
from stabilize.video.metadata.stereo import with_stereo
from stabilize.video.probe import probe


def transcode(source: Path, target: Path, count: int | None = None, **config: Any) -> VideoWriter:
    """Write all frames or the first `count`; the other tracks are copied whole in either case."""
    with VideoWriter(source, target, EncodeConfig(**config)) as writer, read_frames(source) as frames:
        for frame in islice(frames, count):
            writer.write(frame)
    return writer


def exact_times(path: Path) -> list[Fraction]:
    with av.open(str(path)) as container:
        scale = container.streams.video[0].time_base
        assert scale is not None
        times = []
        for frame in container.decode(video=0):
            assert frame.pts is not None
            times.append(frame.pts * scale)
        return times


def rewrite(source: Path, target: Path, **config: Any) -> VideoWriter:
    """The same with new frames, as after a warp: those of a decoder carry marks of the input to some encoders."""
    info = with_stereo(with_projection(probe(source), DecodeConfig(), flat=False), DecodeConfig())
    with VideoWriter(info, target, EncodeConfig(**config)) as writer, read_frames(info) as frames:
        for frame in frames:
            writer.write(replace(frame, buffer=None))
    return writer


def copy_video(
    source: Path, target: Path, stop_at: int | None = None, error: BaseException | None = None, **config: Any
) -> None:
    with VideoWriter(source, target, EncodeConfig(**config)) as writer, read_frames(source) as frames:
        for number, frame in enumerate(frames):
            if number == stop_at and error is not None:
                raise error
            writer.write(frame)
