"""Put the shake that a path has removed back into a steady video, after it was edited."""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator
from contextlib import ExitStack, closing
from itertools import repeat
from pathlib import Path

import numpy as np

from localfiles import check_distinct
from stabilize.config import Config
from stabilize.core import StablePath, WarpField
from stabilize.core.geometry import NO_BARS, Bars, FrameGeometry, turned_sides
from stabilize.errors import InputError, MotionError, file_errors
from stabilize.handover import maps
from stabilize.notes import handover as handover_notes
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import Request
from stabilize.rendering.fill.borders import pad_black, pad_for_field
from stabilize.rendering.overlays.bars import scaled_bars
from stabilize.rendering.renderer import MAX_WORKERS, chosen_frames
from stabilize.rendering.warp.backends import open_backend
from stabilize.rendering.warp.size import DISTORTION_MAX
from stabilize.runtime.parallel import cores, map_in_order
from stabilize.runtime.progress import StageProgress
from stabilize.video.buffers import new_frame, plane_views
from stabilize.video.decode.active_area import active_part, align_bars
from stabilize.video.decode.open_input import reopen
from stabilize.video.decode.reader import read_frames
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.frame import Frame
from stabilize.video.metadata.colour import FULL_RANGE, LIMITED_RANGE
from stabilize.video.probe import MediaInfo, VideoInfo
from stabilize.video.span import Span

MATRICES = {1: "ITU709", 5: "ITU601", 6: "ITU601"}  # by AVColorSpace: those that editors convert between
FEATHER_PX = 4  # over which the edited picture fades into the filmed one: as far as its edge disturbs interpolation


def render_inverse(
    edited: MediaInfo,
    path: StablePath,
    target: Path,
    config: Config,
    *,
    filmed: MediaInfo | None = None,
    progress: StageProgress | None = None,
) -> tuple[int, tuple[str, ...]]:
    """Write the edited video in the size and with the motion of the filmed one. Returns its frames, and warnings.

    Frames are counted, for editors give them times of their own. What the crop has cut off is taken from `filmed`, or
    is black. Raises MotionError for a video of another shape than the steady one, or with more frames.
    """
    edited = plan_run(edited, config, Request(target, "inverse")).info
    with file_errors():
        check_distinct([edited.path, None if filmed is None else filmed.path], [target])
    bars = _bars_of_edit(edited, path)
    if not bars:
        _check_shape(edited, path)
    video, total = edited.video, len(path.timeline)
    size = maps.turned_size(maps.filmed_size(path), video.rotation)
    warp = open_backend(config.render, video.colour.chroma_location)

    def shaken(numbered: tuple[int, Frame, Frame | None]) -> Frame:
        index, frame, below = numbered
        frame = active_part(frame, bars)
        back = maps.inverse_map(maps.steady_map(path, index))
        field = maps.stored_field(back, frame.size, video.rotation, video.rotation)
        out = new_frame(frame.layout, *size, frame.pts, frame.duration)
        if below is None or filmed is None:
            warp(*pad_for_field(frame, field, pad_black), out)
            return out
        above = new_frame(frame.layout, *size, frame.pts)
        warp(frame, field, above)
        warp(below, maps.stored_field(maps.identity_map(2, 2), below.size, filmed.video.rotation, video.rotation), out)
        _lay_over(above, out, field, frame.size)
        return out

    with ExitStack() as stack:
        source = stack.enter_context(reopen(edited))
        writer = stack.enter_context(VideoWriter(source, target, config.encode, size))
        reading = stack.enter_context(read_frames(source))
        below = repeat(None) if filmed is None else stack.enter_context(closing(_filmed_frames(filmed, edited, path)))
        frames = ((index, frame, next(below)) for index, frame in _counted(reading, total, edited))
        for frame in map_in_order(shaken, frames, min(cores(), MAX_WORKERS)):
            writer.write(frame)
            if progress:
                progress("render", writer.frames, total)
    fewer = [handover_notes.short_edit(writer.frames, total)] if writer.frames < total else []
    return writer.frames, (*reading.report.warnings, *writer.warnings, *fewer)


def _bars_of_edit(edited: MediaInfo, path: StablePath) -> Bars:
    """Return the bars of the path's video in the edit, if that has the shape of its whole frames."""
    video, geometry, size = edited.video, path.geometry, (edited.video.width, edited.video.height)
    if not (geometry.bars and geometry.bars.kept):
        return NO_BARS
    width, height = maps.turned_size(size, video.rotation)
    shapes = maps.filmed_size(path), maps.steady_size(path)
    with_bars, without = (abs(width * down / (height * across) - 1) for across, down in shapes)
    if with_bars > min(without, DISTORTION_MAX):
        return NO_BARS
    turn_deg = (geometry.rotation or 0) - video.rotation
    bars = Bars(turned_sides(geometry.bars.sides, turn_deg))
    stored = FrameGeometry(*maps.turned_size(maps.filmed_size(path), video.rotation)).inside(bars)
    return align_bars(scaled_bars(stored, size, video.layout), size, video.layout)


def _check_shape(edited: MediaInfo, path: StablePath) -> None:
    video, (steady_width, steady_height) = edited.video, maps.steady_size(path)
    width, height = maps.turned_size((video.width, video.height), video.rotation)
    if abs(width * steady_height / (height * steady_width) - 1) > DISTORTION_MAX:
        raise MotionError(
            f"{edited.path}: is {width}x{height}, but this path's output is {steady_width}x{steady_height}; "
            "export the edit with that aspect ratio"
        )


def _counted(frames: Iterable[Frame], total: int, edited: MediaInfo) -> Iterator[tuple[int, Frame]]:
    for index, frame in enumerate(frames):
        if index == total:
            raise MotionError(
                f"{edited.path}: has more than the {total} frames of the path; export the edit with the same frames "
                "as the stabilised video, or select them with --start and --end"
            )
        yield index, frame


def _filmed_frames(filmed: MediaInfo, edited: MediaInfo, path: StablePath) -> Generator[Frame, None, None]:
    """Yield the original frames of the path, in the pixel format and the colours of the edit."""
    own, wanted = filmed.video, edited.video
    with read_frames(filmed, Span(int(path.timeline.pts[0]), None)) as frames:
        is_hyperlapse = path.timeline.time_base != own.time_base
        for frame in chosen_frames(frames, path.timeline) if is_hyperlapse else frames:
            yield _recoloured(frame, own, wanted)
    raise InputError(f"{filmed.path}: has fewer frames than the path; remove --video")


def _recoloured(frame: Frame, own: VideoInfo, wanted: VideoInfo) -> Frame:
    """Editors write other pixel formats and ranges; a matrix that is not stated is taken to have stayed."""
    ranges = [FULL_RANGE if video.colour.range == FULL_RANGE else LIMITED_RANGE for video in (own, wanted)]
    matrices = [MATRICES.get(video.colour.matrix) for video in (own, wanted)]
    converted = frame.buffer.reformat(
        format=wanted.layout.name,
        src_colorspace=matrices[0] if all(matrices) else None,
        dst_colorspace=matrices[1] if all(matrices) else None,
        src_color_range=ranges[0],
        dst_color_range=ranges[1],
        interpolation="BICUBIC",
    )
    return Frame(frame.pts, wanted.layout, plane_views(converted, wanted.layout), buffer=converted)


def _lay_over(above: Frame, out: Frame, field: WarpField, source_size: maps.Size) -> None:
    """Blend `above` into `out`, as far as the field that made it has read inside its source."""
    from_centre = field.source_px + 0.5 - np.array(source_size) / 2
    for upper, lower in zip(above.planes, out.planes, strict=True):
        x, y = np.abs(maps.at_pixels(from_centre, (lower.shape[1], lower.shape[0])))
        share = (np.minimum(source_size[0] / 2 - x, source_size[1] / 2 - y) / FEATHER_PX).clip(0, 1)
        share = share[..., None] if lower.ndim == 3 else share
        lower[:] = np.rint(share * upper + (1 - share) * lower)
