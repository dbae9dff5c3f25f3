"""Plan the size of the output, and the scaling of the frames and the path to it."""

from dataclasses import dataclass
from typing import cast

from stabilize.core import StablePath
from stabilize.core.stable_path import without_bars
from stabilize.rendering.overlays.bars import BarLayout, bar_layout
from stabilize.rendering.uncropped import uncropped_path
from stabilize.rendering.warp.size import (
    cropped_size,
    keeps_bars,
    scaled_geometry,
    scaled_size,
    source_region,
    sphere_output_size,
    sphere_reading_size,
    window_size,
)
from stabilize.settings import RenderConfig
from stabilize.video.decode.active_area import within
from stabilize.video.decode.frame_reader import FrameFormat
from stabilize.video.probe import MediaInfo, VideoInfo
from stabilize.video.stereo_packing import packed_size


@dataclass(frozen=True, slots=True)
class Scaling:
    """The output size, and how frames are scaled to it."""

    size: tuple[int, int]
    """(width, height) of the output."""
    path: StablePath
    """The path for the scaled frames."""
    form: FrameFormat | None = None
    """The format in which frames are read; None means that of the video."""
    framing: BarLayout | None = None
    """How their active area is cropped and scaled; None: they have no bars."""


def plan_scaling(info: MediaInfo, path: StablePath, config: RenderConfig) -> Scaling:
    geometry, stereo = path.geometry, info.video.stereo
    if geometry.is_sphere:
        return _sphere_scaling(info.video, path, config)
    with_bars = keeps_bars(geometry, config) and not any(path.margin)
    video = source_region(within(info, geometry.bars).video, with_bars)
    window = path.margin if min(path.margin) < 0 else (0, 0)
    size, output_size = scaled_size(video, config, window), window_size(video, config, window)
    framing = bar_layout(geometry, video.layout, size, with_bars) if geometry.bars else None
    area_size, form = size if framing is None else framing.area_size, None
    if area_size != (geometry.width, geometry.height):
        path = path.resized(scaled_geometry(geometry, area_size))
        form = (*packed_size(size, stereo), video.layout) if framing is None else None
    path = without_bars(path)  # `framing` takes them off the frames
    if config.uncropped:
        path = uncropped_path(path)
    if config.no_enlarge and config.scale == 1 and (exact := at_input_scale(path)) is not None:
        path, output_size = exact, size_with_margin(area_size, exact)
    elif config.no_enlarge and path.border == "crop":
        output_size = cropped_size(output_size, float(path.width_share.min()))
    elif not any(window):
        output_size = size_with_margin(size, path)
    return Scaling(packed_size(output_size, stereo), path, form, framing)


def at_input_scale(path: StablePath) -> StablePath | None:
    """Return `SimilarityPath.at_input_scale`, or None for a type of path without that method."""
    method = getattr(path, "at_input_scale", None)
    return None if method is None else cast("StablePath | None", method())


def _sphere_scaling(video: VideoInfo, path: StablePath, config: RenderConfig) -> Scaling:
    size, output_size = sphere_reading_size(video, config), sphere_output_size(video, config)
    if size == (video.width, video.height):
        return Scaling(output_size, path)
    return Scaling(output_size, path.resized(scaled_geometry(path.geometry, size)), (*size, video.layout))


def size_with_margin(size: tuple[int, int], path: StablePath) -> tuple[int, int]:
    """Return the output's (width, height) for frames of this size."""
    return size[0] + 2 * path.margin[0], size[1] + 2 * path.margin[1]
