"""The input and the output in one picture, to compare them."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from localfiles.reading import PathLike
from stabilize.core.geometry import NO_BARS
from stabilize.rendering.warp.size import resize_frame
from stabilize.runtime.parallel import prefetch
from stabilize.runtime.progress import FrameProgress
from stabilize.settings import EncodeConfig
from stabilize.video.buffers import new_frame
from stabilize.video.decode.active_area import active_part
from stabilize.video.decode.reader import read_frames
from stabilize.video.encode.plan import plan_output
from stabilize.video.encode.selection import software_settings
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.frame import Frame
from stabilize.video.metadata.colour import FULL_RANGE
from stabilize.video.probe import MediaInfo, probe

FRAMES_AHEAD = 4  # decoded of each before they are needed
INPUT_FIRST = (0, 270)  # rotations by a player at which the first of the stored pictures is shown at the left
Size = tuple[int, int]


def check_side_by_side(info: MediaInfo, target: PathLike, encode: EncodeConfig) -> None:
    """Raise UsageError for a target that cannot hold such a video, before any work is done."""
    plan_output(info, target, _of_any_size(encode))


def write_side_by_side(  # noqa: PLR0917
    info: MediaInfo,
    output: PathLike,
    target: PathLike,
    encode: EncodeConfig,
    size: Size | None = None,
    progress: FrameProgress | None = None,
) -> None:
    """Write a video with the input at the left and the output, which was made of it, at the right. Sound is kept.

    `size` is that of the input's picture in the output, which may have a margin around it; by default all of it. A
    larger one is made to fit. If `info` has bars, only its active area is shown.
    Raises OutputError.
    """
    made = probe(output)
    video = made.video
    half, axis = (_even(video.width), _even(video.height)), 0 if video.geometry.lies_on_its_side else 1
    inner = half if size is None else _within(half, size)
    both = (half[0] * (1 + axis), half[1] * (2 - axis))
    black = 0 if video.colour.range == FULL_RANGE else 16 << video.layout.bits - 8
    bars = info.video.bars or NO_BARS
    read_size = (info.video.width, info.video.height) if bars else inner
    with (
        VideoWriter(made, target, _of_any_size(encode), both) as writer,
        prefetch(read_frames(info, form=(*read_size, video.layout)), FRAMES_AHEAD) as before,
        prefetch(read_frames(made, form=(*half, video.layout)), FRAMES_AHEAD) as after,
    ):
        for done, (left, right) in enumerate(zip(before, after, strict=False), start=1):
            out = new_frame(right.layout, *both, right.pts, right.duration)
            places = (0, half[axis == 0]) if video.rotation in INPUT_FIRST else (half[axis == 0], 0)
            for frame, place in zip((resize_frame(active_part(left, bars), inner), right), places, strict=True):
                _put(frame, out, half, (place * axis, place * (1 - axis)), black)
            writer.write(out)
            if progress:
                progress(done)


def _of_any_size(encode: EncodeConfig) -> EncodeConfig:
    return replace(software_settings(encode), codec=None, pix_fmt=None)  # twice the width exceeds what devices take


def _within(half: Size, size: Size) -> Size:
    share = min(1.0, half[0] / size[0], half[1] / size[1])
    return min(_even(round(size[0] * share)), half[0]), min(_even(round(size[1] * share)), half[1])


def _even(side: int) -> int:
    return max(side // 2 * 2, 2)


def _put(frame: Frame, out: Frame, half: Size, corner: Size, black: int) -> None:
    """Put a frame into the middle of its half of the output, which begins at a corner (x, y) px."""
    for index, (plane, picture) in enumerate(zip(out.planes, frame.planes, strict=True)):
        layout = out.layout.planes[index]
        x, y = corner[0] >> layout.width_shift, corner[1] >> layout.height_shift
        width, height = half[0] >> layout.width_shift, half[1] >> layout.height_shift
        part = plane[y : y + height, x : x + width]
        rows, cols = picture.shape[:2]
        top, left = (height - rows) // 2, (width - cols) // 2
        if part.shape != picture.shape:
            part[:] = black if index == 0 or layout.is_alpha else 1 << out.layout.bits - 1
        np.copyto(part[top : top + rows, left : left + cols], picture)
