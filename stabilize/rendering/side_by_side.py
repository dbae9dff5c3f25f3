"""Write a comparison video with the input and the output side by side."""

from collections.abc import Generator
from dataclasses import replace

import numpy as np

from stabilize.core.geometry import NO_BARS
from stabilize.files.reading import PathLike
from stabilize.rendering.fill.borders import black_levels
from stabilize.rendering.warp.cpu_backend import CpuWarp
from stabilize.rendering.warp.size import resize_frame, sphere_reading_size
from stabilize.rendering.warp.sphere_view import view_field
from stabilize.runtime.parallel import prefetch
from stabilize.runtime.progress import FrameProgress
from stabilize.settings import EncodeConfig, RenderConfig
from stabilize.settings.view import parse_view
from stabilize.video.buffers import in_layout, new_frame
from stabilize.video.decode.active_area import active_part
from stabilize.video.decode.reader import read_frames
from stabilize.video.encode.plan import plan_output
from stabilize.video.encode.selection import software_settings
from stabilize.video.encode.track_trial import with_tried_tracks
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.frame import Frame
from stabilize.video.metadata.colour import FULL_RANGE
from stabilize.video.probe import MediaInfo, VideoInfo, probe
from stabilize.video.stereo_packing import Packing, packed_size
from stabilize.video.upright import AS_STORED, Orientation

FRAMES_AHEAD = 4  # frames of each video that are decoded in advance
QUICK_PRESET = "superfast"  # At the same CRF, it takes half the time of veryfast, for a file half as large again.
INPUT_FIRST = (0, 270)  # display rotations at which the first stored half appears on the left
type Size = tuple[int, int]


def check_side_by_side(info: MediaInfo, target: PathLike, encode: EncodeConfig) -> None:
    """Raise UsageError for a target that cannot hold such a video, before any work is done."""
    with_tried_tracks(plan_output(replace(info, is_for_showing=True), target, _software_encoding(encode)))


def write_side_by_side(  # noqa: PLR0917
    info: MediaInfo,
    output: PathLike,
    target: PathLike,
    encode: EncodeConfig,
    size: Size | None = None,
    progress: FrameProgress | None = None,
    render: RenderConfig | None = None,
) -> None:
    """Write a video with the input on the left and its output on the right. Of the rest, only audio is kept.

    `size` is the size of the input's image within the output, which may have a margin around it; the default is the
    whole output. A larger size is scaled down to fit. If `info` has bars, only its active area is shown. The input gets
    the LUT and the colour filters of `render`, since both halves share their colour tags, and its view of a sphere.
    Raises OutputError.
    """
    stabilised = replace(probe(output), is_recorded_in_output=False, is_for_showing=True)
    video = stabilised.video
    half = _even(video.width), _even(video.height)
    packing = Packing(not video.geometry.lies_on_its_side, right_first=video.rotation not in INPUT_FIRST)
    orientation = AS_STORED if video.display_matrix else Orientation.of(info.video)  # that the output's pixels got
    stored_half = orientation.size(half)
    inner = stored_half if size is None else _fit_within(stored_half, size)
    both = packed_size(half, packing)
    bars = info.video.bars or NO_BARS
    read_size = (info.video.width, info.video.height) if bars else inner
    if render is not None and render.view is not None:
        read_size = sphere_reading_size(info.video, render)
    with (
        VideoWriter(stabilised, target, _quick_encoding(stabilised, target, encode), both) as writer,
        prefetch(_input_frames(info, read_size, video, render), FRAMES_AHEAD) as before,
        prefetch(read_frames(stabilised, form=(*half, video.layout)), FRAMES_AHEAD) as after,
    ):
        for done, (left, right) in enumerate(zip(before, after, strict=False), start=1):
            out = new_frame(right.layout, *both, right.pts, right.duration)
            out_left, out_right = packing.eyes(out)
            black = black_levels(right)
            image = orientation.apply(_input_image(left, info, inner, render))
            _paste_centred(in_layout(image, right.layout, video.colour.range == FULL_RANGE), out_left, black)
            _paste_centred(right, out_right, black)
            writer.write(out)
            if progress:
                progress(done)


def _input_frames(info: MediaInfo, size: Size, output: VideoInfo, render: RenderConfig | None) -> Generator[Frame]:
    """Yield the input's frames in the pixel format and the colours of the output."""
    if render is None or not render.has_filters:
        with read_frames(info, form=(*size, output.layout)) as frames:
            yield from frames
        return
    from stabilize.rendering.filters.stage import FilterStage, colour_settings

    filters = FilterStage(info, size, colour_settings(render))
    with read_frames(info, form=(*size, info.video.layout)) as frames:
        yield from (filters.convert(frame, output.layout, output.colour) for frame in filters.apply(frames))


def _input_image(frame: Frame, info: MediaInfo, size: Size, render: RenderConfig | None) -> Frame:
    """Return the part of an input frame that is compared: its active area, or the view of a sphere."""
    if render is None or (view := parse_view(render.view)) is None:
        return resize_frame(active_part(frame, info.video.bars or NO_BARS), size)
    out = new_frame(frame.layout, *size, frame.pts)
    field = view_field(view, info.video.marks.pose_deg, np.eye(3), frame.size, size)
    CpuWarp(render, info.video.colour.chroma_location)(frame, field, out)
    return out


def _software_encoding(encode: EncodeConfig) -> EncodeConfig:
    return replace(software_settings(encode), codec=None, pix_fmt=None)  # twice the width exceeds hardware limits


def _quick_encoding(info: MediaInfo, target: PathLike, encode: EncodeConfig) -> EncodeConfig:
    """Return the settings with QUICK_PRESET, if the encoder has it and a constant quality makes up for it."""
    software = _software_encoding(encode)
    if software.bitrate is not None or software.preset == "ultrafast":
        return software
    presets = plan_output(info, target, software).encoding.encoder.presets
    return replace(software, preset=QUICK_PRESET) if QUICK_PRESET in presets else software


def _fit_within(half: Size, size: Size) -> Size:
    scale = min(1.0, half[0] / size[0], half[1] / size[1])
    return min(_even(round(size[0] * scale)), half[0]), min(_even(round(size[1] * scale)), half[1])


def _even(side: int) -> int:
    return max(side // 2 * 2, 2)


def _paste_centred(frame: Frame, out: Frame, black: tuple[int, ...]) -> None:
    """Copy a frame into the centre of its half of the output. `black` has the margin's level in each plane."""
    for plane, source, level in zip(out.planes, frame.planes, black, strict=True):
        rows, cols = source.shape[:2]
        top, left = (plane.shape[0] - rows) // 2, (plane.shape[1] - cols) // 2
        if plane.shape != source.shape:
            plane[:] = level
        np.copyto(plane[top : top + rows, left : left + cols], source)
