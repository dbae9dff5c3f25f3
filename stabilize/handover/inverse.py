"""Restore the original camera motion in a stabilised video that has been edited (`render --inverse`)."""

from collections.abc import Generator, Iterable, Iterator
from contextlib import ExitStack, closing
from fractions import Fraction
from itertools import repeat
from pathlib import Path

import numpy as np

from stabilize.core import StablePath, WarpField
from stabilize.core.geometry import NO_BARS, Bars, FrameGeometry, Sides, turned_sides
from stabilize.errors import InputError, MotionError, file_errors
from stabilize.files import check_distinct
from stabilize.handover import maps
from stabilize.notes import handover as handover_notes
from stabilize.notes.messages import Message, Option
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.source import with_saved_projection
from stabilize.rendering.fill.borders import pad_black, pad_for_field
from stabilize.rendering.overlays.bars import scaled_bars
from stabilize.rendering.renderer import MAX_WORKERS, chosen_frames
from stabilize.rendering.scaling import at_input_scale
from stabilize.rendering.warp.backends import open_backend
from stabilize.rendering.warp.size import DISTORTION_MAX
from stabilize.runtime.parallel import cores, map_in_order
from stabilize.runtime.progress import StageProgress
from stabilize.settings.config import Config
from stabilize.video.buffers import new_frame, plane_views
from stabilize.video.decode.active_area import active_part, align_bars
from stabilize.video.decode.open_input import reopen
from stabilize.video.decode.reader import read_frames
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.frame import Frame
from stabilize.video.metadata.colour import FULL_RANGE, LIMITED_RANGE
from stabilize.video.probe import MediaInfo, VideoInfo
from stabilize.video.span import Span

MATRICES = {1: "ITU709", 5: "ITU601", 6: "ITU601"}  # swscale's names of the common matrices, by AVColorSpace
FEATHER_PX = 4  # width of the fade from the edit to the original; it hides interpolation artefacts at the edge


def render_inverse(
    edited: MediaInfo,
    path: StablePath,
    target: Path,
    config: Config,
    *,
    original: MediaInfo | None = None,
    progress: StageProgress | None = None,
) -> tuple[int, tuple[str, ...]]:
    """Write the edited video with the size and the camera motion of the original.

    Frames are matched to the path by their index, because editors assign new timestamps.

    Args:
        edited: The stabilised video after editing, at any resolution.
        path: The path with which it was stabilised.
        target: The output file.
        config: The settings for rendering and encoding.
        original: The unstabilised video, which fills the area that the crop removed. Without it, that area is black.
        progress: Called with the stage, the number of finished frames and their total.

    Returns:
        The number of frames written, and the warnings.

    Raises:
        MotionError: The edit has more frames than the path, or another aspect ratio than its output.
        InputError: The original has fewer frames than the path.
    """
    edited = plan_run(edited, with_saved_projection(config, path.geometry), RunRequest(target, "inverse")).info
    with file_errors():
        check_distinct([edited.path, None if original is None else original.path], [target])
    path = _as_rendered(path, edited)
    bars = _bars_of_edit(edited, path)
    lost_px = np.array(NO_BARS.sides if bars else _lost_sides(edited, path))
    if not (bars or lost_px.any()):
        _check_aspect_ratio(edited, path)
    # The corners of the part of the path's output that the edit shows, as fractions of its size.
    shown_from, shown_to = lost_px[:2] / maps.output_size(path), 1 - lost_px[2:] / maps.output_size(path)
    video, total = edited.video, len(path.timeline)
    size = maps.rotated_size(maps.input_size(path), video.rotation)
    warp = open_backend(config.render, video.colour.chroma_location)

    def restore_motion(item: tuple[int, Frame, Frame | None]) -> Frame:
        index, frame, background = item
        frame = active_part(frame, bars)
        inverse_map = (maps.invert_map(maps.warp_map(path, index)) - shown_from) / (shown_to - shown_from)
        field = maps.map_to_warp_field(inverse_map, frame.size, video.rotation, video.rotation)
        out = new_frame(frame.layout, *size, frame.pts, frame.duration)
        if background is None or original is None:
            warp(*pad_for_field(frame, field, pad_black), out)
            return out
        foreground = new_frame(frame.layout, *size, frame.pts)
        warp(frame, field, foreground)
        identity = maps.identity_map(2, 2)
        reorientation = maps.map_to_warp_field(identity, background.size, original.video.rotation, video.rotation)
        warp(background, reorientation, out)
        _composite(foreground, out, field, frame.size)
        return out

    with ExitStack() as stack:
        source = stack.enter_context(reopen(edited))
        writer = stack.enter_context(VideoWriter(source, target, config.encode, size))
        reader = stack.enter_context(read_frames(source))
        backgrounds: Iterator[Frame | None] = repeat(None)
        if original is not None:
            backgrounds = stack.enter_context(closing(_original_frames(original, edited, path)))
        frames = ((index, frame, next(backgrounds)) for index, frame in _enumerate_frames(reader, total, edited))
        for frame in map_in_order(restore_motion, frames, min(cores(), MAX_WORKERS)):
            writer.write(frame)
            if progress:
                progress("render", writer.frames, total)
    length_warnings = [handover_notes.short_edit(writer.frames, total)] if writer.frames < total else []
    return writer.frames, (*reader.report.warnings, *writer.warnings, *length_warnings)


def _as_rendered(path: StablePath, edited: MediaInfo) -> StablePath:
    """Return the path with its window trimmed as by `--no-upscale`, if the edit has exactly that size or shape."""
    trimmed = at_input_scale(path)
    if trimmed is None:
        return path
    size = maps.rotated_size((edited.video.width, edited.video.height), edited.video.rotation)
    trimmed_size = maps.output_size(trimmed)
    has_shape = Fraction(*size) == Fraction(*trimmed_size) != Fraction(*maps.output_size(path))
    return trimmed if has_shape or size == trimmed_size else path


def _lost_sides(edited: MediaInfo, path: StablePath) -> Sides:
    """Return the pixels at the left, top, right and bottom of the path's displayed output that the edit lacks.

    A codec that needs even sizes loses an odd last column or row of the stored frame. The edit's shape reveals that.
    """
    rotation_deg, whole = path.geometry.rotation or 0, maps.output_size(path)
    size = maps.rotated_size((edited.video.width, edited.video.height), edited.video.rotation)
    odd_x, odd_y = (side % 2 for side in maps.rotated_size(whole, rotation_deg))
    for stored_sides in ((0, 0, odd_x, odd_y), (0, 0, odd_x, 0)):  # in 4:2:0, and in 4:2:2
        left, top, right, bottom = sides = turned_sides(stored_sides, rotation_deg)
        width, height = whole[0] - left - right, whole[1] - top - bottom
        is_rescaled = width * size[1] == height * size[0] and Fraction(*size) != Fraction(*whole)
        if size == (width, height) or is_rescaled:
            return sides
    return NO_BARS.sides


def _bars_of_edit(edited: MediaInfo, path: StablePath) -> Bars:
    """Return the original's black bars at the size of the edit, if the edit's aspect ratio shows that it has them."""
    video, geometry, size = edited.video, path.geometry, (edited.video.width, edited.video.height)
    if not (geometry.bars and geometry.bars.kept):
        return NO_BARS
    width, height = maps.rotated_size(size, video.rotation)
    sizes = maps.input_size(path), maps.output_size(path)
    error_with_bars, error_without_bars = (abs(width * h / (height * w) - 1) for w, h in sizes)
    if error_with_bars > min(error_without_bars, DISTORTION_MAX):
        return NO_BARS
    rotation_deg = (geometry.rotation or 0) - video.rotation
    bars = Bars(turned_sides(geometry.bars.sides, rotation_deg))
    stored = FrameGeometry(*maps.rotated_size(maps.input_size(path), video.rotation)).inside(bars)
    return align_bars(scaled_bars(stored, size, video.layout), size, video.layout)


def _check_aspect_ratio(edited: MediaInfo, path: StablePath) -> None:
    video, (output_width, output_height) = edited.video, maps.output_size(path)
    width, height = maps.rotated_size((video.width, video.height), video.rotation)
    if abs(width * output_height / (height * output_width) - 1) > DISTORTION_MAX:
        raise MotionError(
            f"{edited.path}: is {width}x{height}, but this path's output is {output_width}x{output_height}; "
            "export the edit with that aspect ratio"
        )


def _enumerate_frames(frames: Iterable[Frame], total: int, edited: MediaInfo) -> Iterator[tuple[int, Frame]]:
    """Yield (index, frame), and raise MotionError if there are more than `total` frames."""
    for index, frame in enumerate(frames):
        if index == total:
            raise MotionError(
                Message(
                    f"{edited.path}: has more than the {total} frames of the path; "
                    "export the edit with the same frames as the stabilised video, or select them with ",
                    Option("--start"),
                    " and ",
                    Option("--end"),
                )
            )
        yield index, frame


def _original_frames(original: MediaInfo, edited: MediaInfo, path: StablePath) -> Generator[Frame]:
    """Yield the original frames of the path, in the pixel format and the colours of the edit."""
    source, target = original.video, edited.video
    with read_frames(original, Span(int(path.timeline.pts[0]), None)) as frames:
        is_hyperlapse = path.timeline.time_base != source.time_base
        for frame in chosen_frames(frames, path.timeline) if is_hyperlapse else frames:
            yield _convert_colours(frame, source, target)
    raise InputError(Message(f"{original.path}: has fewer frames than the path; remove ", Option("--video")))


def _convert_colours(frame: Frame, source: VideoInfo, target: VideoInfo) -> Frame:
    """Convert a frame to the pixel format and range of `target`, and to its matrix if both videos state one."""
    ranges = [FULL_RANGE if video.colour.range == FULL_RANGE else LIMITED_RANGE for video in (source, target)]
    matrices = [MATRICES.get(video.colour.matrix) for video in (source, target)]
    converted = frame.buffer.reformat(
        format=target.layout.name,
        src_colorspace=matrices[0] if all(matrices) else None,
        dst_colorspace=matrices[1] if all(matrices) else None,
        src_color_range=ranges[0],
        dst_color_range=ranges[1],
        interpolation="BICUBIC",
    )
    return Frame(frame.pts, target.layout, plane_views(converted, target.layout), buffer=converted)


def _composite(foreground: Frame, out: Frame, field: WarpField, source_size: maps.Size) -> None:
    """Blend the warped `foreground` into `out` wherever `field` samples inside its source, with a feathered edge."""
    from_centre = field.source_px + 0.5 - np.array(source_size) / 2
    for foreground_plane, out_plane in zip(foreground.planes, out.planes, strict=True):
        x, y = np.abs(maps.upsample_map(from_centre, (out_plane.shape[1], out_plane.shape[0])))
        alpha = (np.minimum(source_size[0] / 2 - x, source_size[1] / 2 - y) / FEATHER_PX).clip(0, 1)
        alpha = alpha[..., None] if out_plane.ndim == 3 else alpha
        out_plane[:] = np.rint(alpha * foreground_plane + (1 - alpha) * out_plane)
