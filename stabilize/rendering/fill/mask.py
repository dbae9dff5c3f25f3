"""Masks: where an output frame shows pixels that were filmed, for programs that paint the rest anew.

White is the frame itself, gray other frames, black is made up: a border, or what takes after its surroundings.
"""

from __future__ import annotations

import os
from dataclasses import replace

import numpy as np

from localfiles.old_names import keep_old_names
from localfiles.reading import PathLike
from stabilize.core import Float32, StablePath, UInt8, WarpField
from stabilize.errors import UsageError
from stabilize.rendering.compose import Composer
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.tiles import nodes_to_pixels
from stabilize.settings import EncodeConfig
from stabilize.video.encode.containers import container_of
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.frame import Frame
from stabilize.video.metadata.colour import FULL_RANGE, Colour
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import MediaInfo

OWN, NEIGHBOURS, MADE_UP = 255, 128, 0  # levels of a mask
SHARE_MIN = 0.9  # of a pixel, that the frame itself or all frames must give: where they fade out, it is made up
ROUNDING_PX = 0.01
LOSSLESS = EncodeConfig(codec="h264", crf=0, preset="veryfast", pix_fmt="yuv444p")  # of any size, and widely read


def mask_writer(info: MediaInfo, target: PathLike, size: tuple[int, int], overwrite: bool) -> VideoWriter:
    """Writes masks of (width, height): a video with the times and the rotation of the input, and no other track.

    Raises UsageError for a container that cannot hold it.
    """
    if LOSSLESS.codec not in container_of(target).video:
        raise UsageError(f"{os.fspath(target)}: cannot hold a lossless mask; choose a name that ends in .mkv or .mp4")
    video = replace(info.video, layout=LAYOUTS["gray"], colour=Colour(range=FULL_RANGE), hdr=None)
    config = replace(LOSSLESS, overwrite=overwrite)
    return VideoWriter(replace(info, video=video), target, config, size, alone=True)


def with_masks(composer: Composer, masks: dict[int, Frame]) -> Composer:
    """The same composer; it leaves the mask of each output frame in `masks`, by its pts."""

    def fill(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> Float32 | None:
        weights = composer.fill(window, slot, path, out, warp)
        if weights is None:
            field = path.field(window.centre.index, slot.time_s)
            levels = _levels_of_one(field, window.centre.frame.size, out.size)
        else:
            levels = _levels(weights, out.size)
        masks[slot.pts] = Frame(slot.pts, LAYOUTS["gray"], (levels,), slot.duration)
        return weights

    return replace(composer, fill=fill)


def _levels(weights: Float32, size: tuple[int, int]) -> UInt8:
    """From the weights (rows, cols, 2) of the frame itself and of all frames."""
    own, filmed = np.moveaxis(nodes_to_pixels(weights, size) >= SHARE_MIN, 2, 0)
    return np.where(own, OWN, np.where(filmed, NEIGHBOURS, MADE_UP)).astype(np.uint8)


def _levels_of_one(field: WarpField, source_size: tuple[int, int], size: tuple[int, int]) -> UInt8:
    """Where a frame alone is read between its pixels, without any of the border around them."""
    centre = (np.array(source_size, np.float32) - 1) / 2
    inside = np.abs(nodes_to_pixels(field.source_px, size) - centre) <= centre + ROUNDING_PX
    return np.where(inside.all(axis=2), OWN, MADE_UP).astype(np.uint8)


keep_old_names(__name__)
