"""Compute the output size from the settings, and scale frames and their geometry to it."""

import math
import re
from dataclasses import replace

import cv2
import numpy as np

from stabilize.core import FrameGeometry
from stabilize.core.geometry import NO_BARS
from stabilize.errors import UsageError
from stabilize.geometry.warp import Margin, window_margin
from stabilize.notes.messages import Message, Option
from stabilize.settings import PathConfig, RenderConfig
from stabilize.settings.view import parse_view
from stabilize.video.encode.limits import check_output_size
from stabilize.video.frame import Frame
from stabilize.video.metadata.stereo import one_eye
from stabilize.video.probe import VideoInfo
from stabilize.video.stereo_packing import packed_size

SIZE_PATTERN = re.compile(r"(\d{1,5})?x(\d{1,5})?")
EVEN_PX, ROUNDING_PX = 2, 1e-6  # every pixel format and encoder accepts even sizes
DISTORTION_MAX = 0.01  # the relative change of the aspect ratio that rounding may cause
VIEW_STEP_PX = 32, 18  # the default size of a view is a multiple of this: 16:9 with even sides
WARP_SHRINK_MAX = 1.25  # the factor up to which the warp, which has no low-pass filter, may shrink a sphere


def with_output_aspect(path: PathConfig, config: RenderConfig, geometry: FrameGeometry) -> PathConfig:
    """Return the path settings with the aspect ratio of --output-size, if that differs from the frame's."""
    width, height = _requested_sides(config)
    if path.aspect is not None or geometry.is_sphere or not (width and height):
        return path
    geometry = geometry.whole if keeps_bars(reframed_geometry(geometry, path), config) else geometry
    frame_width, frame_height = geometry.half_extent[::-1] if geometry.lies_on_its_side else geometry.half_extent
    stretch = width / height * frame_height / frame_width
    is_same = max(stretch, 1 / stretch) <= 1 + DISTORTION_MAX
    return path if is_same else replace(path, aspect=f"{width}:{height}")


def reframed_geometry(geometry: FrameGeometry, path: PathConfig) -> FrameGeometry:
    """Return the geometry for settings from `with_output_aspect`: a reframed or expanded output has no bars."""
    if geometry.bars and (path.aspect is not None or path.frame == "expand"):
        return replace(geometry, bars=replace(geometry.bars, kept=False))
    return geometry


def keeps_bars(geometry: FrameGeometry, config: RenderConfig) -> bool:
    """Return whether the output of a path with this geometry has bars."""
    return bool(geometry.bars) and geometry.bars.kept and not (config.remove_bars or config.no_enlarge)


def plans_bars(video: VideoInfo, path: PathConfig, config: RenderConfig) -> bool:
    """Return whether the output will have bars, before its path is known."""
    return keeps_bars(reframed_geometry(video.geometry, with_output_aspect(path, config, video.geometry)), config)


def source_region(video: VideoInfo, with_bars: bool) -> VideoInfo:
    """Return the video to which output sizes refer: one eye, and of that the whole frame or the active area."""
    eye = one_eye(video)
    region = eye.geometry.whole if with_bars else eye.geometry
    return replace(eye, width=region.width, height=region.height, bars=NO_BARS)


def planned_source_region(video: VideoInfo, path: PathConfig, config: RenderConfig) -> VideoInfo:
    """Return `source_region` before the path is known."""
    return source_region(video, plans_bars(video, path, config))


def planned_size(video: VideoInfo, path: PathConfig, config: RenderConfig) -> tuple[int, int]:
    """Return the output's (width, height) in stored px before the path is known. Raises like `scaled_size`."""
    if video.projection is not None:
        return sphere_output_size(video, config)
    eye = planned_source_region(video, path, config)
    size = packed_size(window_size(eye, config, planned_window(eye, path, config)), video.stereo)
    check_output_size(size)
    return size


def planned_window(video: VideoInfo, path: PathConfig, config: RenderConfig) -> Margin:
    """Return the margin that the output's aspect ratio removes from the frame, as `window_size` takes it."""
    return window_margin(video.geometry, with_output_aspect(path, config, video.geometry).width_over_height)


def window_size(video: VideoInfo, config: RenderConfig, window: Margin) -> tuple[int, int]:
    """Return the (width, height) in stored px of an output that is cropped by `window` (px per side, negative)."""
    size = scaled_size(video, config, window)
    if window == (0, 0):
        return size
    if all(requested := _requested_sides(config)):
        return requested[::-1] if video.geometry.lies_on_its_side else requested
    # Both sides get the factor of the one that is not cropped, so that its rounding does not change their ratio.
    stored = video.width + 2 * window[0], video.height + 2 * window[1]
    whole_axis = int(window[0] < window[1])
    even_px = _nearest_even(size[whole_axis] * stored[whole_axis] / (video.width, video.height)[whole_axis])
    factor = even_px / stored[whole_axis]
    return _nearest_even(factor * stored[0]), _nearest_even(factor * stored[1])


def _nearest_even(side_px: float) -> int:
    return max(round(side_px / EVEN_PX), 1) * EVEN_PX


def scaled_size(video: VideoInfo, config: RenderConfig, window: Margin = (0, 0)) -> tuple[int, int]:
    """Return the (width, height) in stored px to which frames are scaled, in whole chroma samples.

    The part of them that the output shows (see `window_size`) then has the requested size. Raises UsageError for a size
    that is invalid or too large, or that would distort the image.
    """
    if config.no_enlarge and (config.size is not None or config.scale > 1):
        option = Option("--scale") if config.size is None else Option("--output-size")
        raise UsageError(
            Message(Option("--no-upscale", True), " sets the output size to the size of the crop: remove ", option)
        )
    scaled = config.scale * video.width, config.scale * video.height
    width, height = scaled if config.size is None else _requested_frame_size(video, config, window)
    return _whole_samples(video, width, height)


def sphere_output_size(video: VideoInfo, config: RenderConfig) -> tuple[int, int]:
    """Return the (width, height) of a sphere or its view, which take any aspect ratio. Raises like `scaled_size`."""
    width, height = video.width, video.height
    if view := parse_view(config.view):  # its centre has the resolution of the sphere's equator
        focal_px = video.width / (2 * math.pi)
        steps = max(round(min(2 * view.half_width * focal_px, video.width) / VIEW_STEP_PX[0]), 1)
        width, height = steps * VIEW_STEP_PX[0], steps * VIEW_STEP_PX[1]
    factors = [side / default for side, default in zip(_requested_sides(config), (width, height), strict=True) if side]
    if factors:
        _check_no_scale(config)
    factors = factors or [config.scale]
    return _whole_samples(video, factors[0] * width, factors[-1] * height)


def sphere_reading_size(video: VideoInfo, config: RenderConfig) -> tuple[int, int]:
    """Return the (width, height) at which a sphere is read: its own, unless the warp would shrink it and alias."""
    needed: tuple[float, float] = sphere_output_size(video, config)
    if view := parse_view(config.view):
        focal_px = needed[0] / 2 / view.half_width
        needed = 2 * math.pi * focal_px, math.pi * focal_px
    sides = zip((video.width, video.height), needed, strict=True)
    return _whole_samples(video, *(side if side <= WARP_SHRINK_MAX * enough else enough for side, enough in sides))


def cropped_size(size: tuple[int, int], share: float) -> tuple[int, int]:
    """Return the (width, height) in px of the fraction `share` of each side, rounded down to even numbers."""
    width, height = (max(math.floor(side * share / EVEN_PX + ROUNDING_PX), 1) * EVEN_PX for side in size)
    return size if share >= 1 else (width, height)


def _requested_sides(config: RenderConfig) -> tuple[int, int]:
    """Return the (width, height) that --output-size requests, in display orientation; 0 for an omitted side."""
    if config.size is None:
        return 0, 0
    found = SIZE_PATTERN.fullmatch(config.size)
    width, height = (0, 0) if found is None else (int(found[1] or 0), int(found[2] or 0))
    if not (width or height):
        raise UsageError(
            Message(Option("--output-size", config.size), ": give 1280x for a width, x720 for a height, or 1280x720")
        )
    if width and height:
        check_output_size((width, height))
    return width, height


def _requested_frame_size(video: VideoInfo, config: RenderConfig, window: Margin) -> tuple[float, float]:
    """Return the stored frame size that --output-size requires; an omitted side keeps the aspect ratio."""
    requested = _requested_sides(config)
    _check_no_scale(config)
    on_side = video.geometry.lies_on_its_side
    stored = video.width + 2 * window[0], video.height + 2 * window[1]
    displayed = stored[::-1] if on_side else stored
    factors = [side / actual for side, actual in zip(requested, displayed, strict=True) if side]
    rounding = 2 * EVEN_PX / min(stored) if any(window) else 0  # a window has whole chroma samples on each side
    if min(factors) < DISTORTION_MAX or max(factors) / min(factors) > 1 + max(DISTORTION_MAX, rounding):
        fitting = f"{requested[0]}x" if requested[0] else f"x{requested[1]}"
        advice = f"{fitting} keeps its aspect ratio"
        subject = "the reframed part of the video" if any(window) else "the video"
        raise UsageError(
            Message(Option("--output-size", config.size), f": {subject} is {displayed[0]}x{displayed[1]}; {advice}")
        )
    across, down = (factors[-1], factors[0]) if on_side else (factors[0], factors[-1])
    return across * video.width, down * video.height


def _check_no_scale(config: RenderConfig) -> None:
    if config.scale != 1:
        raise UsageError(
            Message(
                Option("--scale"), " and ", Option("--output-size"), " both set the output size: remove one of them"
            )
        )


def _whole_samples(video: VideoInfo, width: float, height: float) -> tuple[int, int]:
    """Round a size to whole chroma samples, unless it is the video's own. Raises UsageError if it is too large."""
    if (round(width), round(height)) == (video.width, video.height):
        return video.width, video.height
    step_x, step_y = (1 << shift for shift in video.layout.chroma_shifts)
    size = max(round(width / step_x), 1) * step_x, max(round(height / step_y), 1) * step_y
    check_output_size(size)
    return size


def scaled_geometry(geometry: FrameGeometry, size: tuple[int, int]) -> FrameGeometry:
    """Return the geometry of a scaled frame. The pixel aspect ratio compensates for the rounding of `size`."""
    width, height = size
    aspect = geometry.pixel_aspect * (geometry.width / geometry.height) * (height / width)
    return FrameGeometry(width, height, aspect, geometry.rotation)


def resize_frame(frame: Frame, size: tuple[int, int]) -> Frame:
    """Resize a frame to (width, height) in px, plane by plane."""
    if frame.size == size:
        return frame
    kernel = cv2.INTER_AREA if size[0] < frame.size[0] else cv2.INTER_CUBIC
    shapes = frame.layout.plane_shapes(*size)
    planes = tuple(
        cv2.resize(plane, shape[1::-1], interpolation=kernel) for plane, shape in zip(frame.planes, shapes, strict=True)
    )
    if frame.layout.bits > 8:  # the cubic kernel overshoots
        planes = tuple(np.minimum(plane, frame.layout.max_value) for plane in planes)
    return replace(frame, planes=planes)  # its buffer still holds the colour range
