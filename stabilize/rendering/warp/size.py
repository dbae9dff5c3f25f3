"""The size of the output, and a path for frames that are scaled to it when they are read."""

from __future__ import annotations

import math
import re
from dataclasses import replace

import cv2
import numpy as np

from stabilize.core import FrameGeometry
from stabilize.core.geometry import NO_BARS
from stabilize.errors import UsageError
from stabilize.fields.warp import Margin, window_margin
from stabilize.settings import PathConfig, RenderConfig
from stabilize.video.encode.limits import check_output_size
from stabilize.video.frame import Frame
from stabilize.video.metadata.stereo import one_eye
from stabilize.video.probe import VideoInfo
from stabilize.video.stereo_packing import packed_size

SIZE_PATTERN = re.compile(r"(\d{1,5})?x(\d{1,5})?")
EVEN_PX, ROUNDING_PX = 2, 1e-6  # every pixel format and encoder takes even sizes
DISTORTION_MAX = 0.01  # of the picture's shape, by rounding


def shaped(path: PathConfig, config: RenderConfig, geometry: FrameGeometry) -> PathConfig:
    """The settings of the path, with the shape that --output-size gives the output where it is not the frame's."""
    width, height = _sides(config)
    if path.aspect is not None or not (width and height):
        return path
    geometry = geometry.whole if keeps_bars(reframed(geometry, path), config) else geometry
    own_width, own_height = geometry.half_extent[::-1] if geometry.lies_on_its_side else geometry.half_extent
    stretch = width / height * own_height / own_width
    is_same = max(stretch, 1 / stretch) <= 1 + DISTORTION_MAX
    return path if is_same else replace(path, aspect=f"{width}:{height}")


def reframed(geometry: FrameGeometry, path: PathConfig) -> FrameGeometry:
    """Return the geometry for a path with these `shaped` settings: an output of another shape has no bars."""
    if geometry.bars and (path.aspect is not None or path.frame == "expand"):
        return replace(geometry, bars=replace(geometry.bars, kept=False))
    return geometry


def keeps_bars(geometry: FrameGeometry, config: RenderConfig) -> bool:
    """Return whether the output of a path with this geometry has bars."""
    return bool(geometry.bars) and geometry.bars.kept and not (config.remove_bars or config.no_enlarge)


def plans_bars(video: VideoInfo, path: PathConfig, config: RenderConfig) -> bool:
    """Return whether the output will have bars, before its path is known."""
    return keeps_bars(reframed(video.geometry, shaped(path, config, video.geometry)), config)


def shown_part(video: VideoInfo, with_bars: bool) -> VideoInfo:
    """Return the video to which output sizes refer: one eye, and of that the whole frame or the active area."""
    eye = one_eye(video)
    shown = eye.geometry.whole if with_bars else eye.geometry
    return replace(eye, width=shown.width, height=shown.height, bars=NO_BARS)


def planned_part(video: VideoInfo, path: PathConfig, config: RenderConfig) -> VideoInfo:
    """Return `shown_part` before the path is known."""
    return shown_part(video, plans_bars(video, path, config))


def planned_size(video: VideoInfo, path: PathConfig, config: RenderConfig) -> tuple[int, int]:
    """(width, height) in stored px of the output, before its path is known. Raises like `scaled_size`."""
    eye = planned_part(video, path, config)
    size = packed_size(window_size(eye, config, planned_window(eye, path, config)), video.stereo)
    check_output_size(size)
    return size


def planned_window(video: VideoInfo, path: PathConfig, config: RenderConfig) -> Margin:
    """What the output shows less of the frame by its shape, as `window_size` takes it."""
    return window_margin(video.geometry, shaped(path, config, video.geometry).width_over_height)


def window_size(video: VideoInfo, config: RenderConfig, window: Margin) -> tuple[int, int]:
    """(width, height) in stored px of an output that shows less of the frame, at each side, by `window` px, below 0."""
    size = scaled_size(video, config, window)
    if window == (0, 0):
        return size
    if all(asked := _sides(config)):
        return (asked[1], asked[0]) if video.geometry.lies_on_its_side else (asked[0], asked[1])
    width, height = (
        max(round(scaled * (1 + 2 * less / own) / EVEN_PX), 1) * EVEN_PX
        for scaled, own, less in zip(size, (video.width, video.height), window, strict=True)
    )
    return width, height


def scaled_size(video: VideoInfo, config: RenderConfig, window: Margin = (0, 0)) -> tuple[int, int]:
    """(width, height) in stored px that frames are scaled to, in whole pixels of chroma, so that what the output shows
    of them (see `window_size`) has the size that is asked for.

    Raises UsageError for a size that is invalid or too large, or that would distort the picture.
    """
    if config.no_enlarge and (config.size is not None or config.scale > 1):
        option = "--scale" if config.size is None else "--output-size"
        raise UsageError(f"--no-upscale sets the output size to the size of the crop: remove {option}")
    scaled = config.scale * video.width, config.scale * video.height
    width, height = scaled if config.size is None else _wanted(video, config, window)
    if (round(width), round(height)) == (video.width, video.height):
        return video.width, video.height
    step_x, step_y = (max(1 << shift for shift in shifts) for shifts in _chroma_shifts(video))
    size = max(round(width / step_x), 1) * step_x, max(round(height / step_y), 1) * step_y
    check_output_size(size)
    return size


def kept_size(size: tuple[int, int], share: float) -> tuple[int, int]:
    """(width, height) in px of a share of a frame, in whole pixels of chroma and no larger."""
    width, height = (max(math.floor(side * share / EVEN_PX + ROUNDING_PX), 1) * EVEN_PX for side in size)
    return size if share >= 1 else (width, height)


def _sides(config: RenderConfig) -> tuple[int, int]:
    """(width, height) of the output that the settings name, as a player shows it; 0 for a side that they leave out."""
    if config.size is None:
        return 0, 0
    found = SIZE_PATTERN.fullmatch(config.size)
    width, height = (0, 0) if found is None else (int(found[1] or 0), int(found[2] or 0))
    if not (width or height):
        raise UsageError(f"--output-size {config.size}: give 1280x for a width, x720 for a height, or 1280x720")
    return width, height


def _wanted(video: VideoInfo, config: RenderConfig, window: Margin) -> tuple[float, float]:
    """The stored size of the frames that the settings ask for; a side that they leave out follows the other."""
    asked = _sides(config)
    if config.scale != 1:
        raise UsageError("--scale and --output-size both set the output size: remove one of them")
    on_side = video.geometry.lies_on_its_side
    stored = video.width + 2 * window[0], video.height + 2 * window[1]
    shown = stored[::-1] if on_side else stored
    factors = [side / own for side, own in zip(asked, shown, strict=True) if side]
    rounding = 2 * EVEN_PX / min(stored) if any(window) else 0  # a window has whole pixels of chroma at each side
    if min(factors) < DISTORTION_MAX or max(factors) / min(factors) > 1 + max(DISTORTION_MAX, rounding):
        fitting = f"{asked[0]}x" if asked[0] else f"x{asked[1]}"
        advice = f"{fitting} keeps its aspect ratio"
        raise UsageError(f"--output-size {config.size}: the video is {shown[0]}x{shown[1]}; {advice}")
    across, down = (factors[-1], factors[0]) if on_side else (factors[0], factors[-1])
    return across * video.width, down * video.height


def _chroma_shifts(video: VideoInfo) -> tuple[list[int], list[int]]:
    planes = video.layout.planes
    return [plane.width_shift for plane in planes], [plane.height_shift for plane in planes]


def scaled_geometry(geometry: FrameGeometry, size: tuple[int, int]) -> FrameGeometry:
    """That of the same picture in another size: whatever rounding changes of its shape, the pixels make up for."""
    width, height = size
    aspect = geometry.pixel_aspect * (geometry.width / geometry.height) * (height / width)
    return FrameGeometry(width, height, aspect, geometry.rotation)


def resized(frame: Frame, size: tuple[int, int]) -> Frame:
    """The same picture in another size (width, height) in px, plane by plane."""
    if frame.size == size:
        return frame
    kernel = cv2.INTER_AREA if size[0] < frame.size[0] else cv2.INTER_CUBIC
    shapes = (frame.layout.plane_shape(i, *size) for i in range(len(frame.planes)))
    planes = tuple(
        cv2.resize(plane, shape[1::-1], interpolation=kernel) for plane, shape in zip(frame.planes, shapes, strict=True)
    )
    if frame.layout.bits > 8:  # the cubic kernel overshoots
        planes = tuple(np.minimum(plane, frame.layout.max_value) for plane in planes)
    return replace(frame, planes=planes)  # its buffer still tells the range of the levels
