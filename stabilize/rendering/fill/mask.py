"""Masks that mark the source of each output pixel, for external inpainting tools.

White is the frame itself, gray is neighbouring frames, and black is synthetic: a border or an inpainted area.
"""

import os
from dataclasses import replace

import numpy as np

from stabilize.core import Float32, UInt8, WarpField
from stabilize.errors import UsageError
from stabilize.files.reading import PathLike
from stabilize.rendering.compose import Composed, Composer
from stabilize.rendering.warp.sampling import inside_image
from stabilize.rendering.warp.tiles import nodes_to_pixels
from stabilize.settings import EncodeConfig
from stabilize.video.encode.containers import container_of
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.frame import Frame
from stabilize.video.metadata.colour import FULL_RANGE, Colour
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import MediaInfo

OWN, NEIGHBOURS, SYNTHETIC = 255, 128, 0  # the gray levels of a mask
WEIGHT_MIN = 0.9  # the least weight of the frame itself, or of all frames; where they fade out, a pixel is synthetic
ROUNDING_PX = 0.01
LOSSLESS = EncodeConfig(codec="h264", crf=0, preset="veryfast", pix_fmt="yuv444p")  # accepts any size, widely supported


def mask_writer(info: MediaInfo, target: PathLike, size: tuple[int, int], overwrite: bool) -> VideoWriter:
    """Open a writer for masks of (width, height), with the input's timestamps and rotation and no other stream.

    Raises UsageError if the container cannot hold lossless H.264.
    """
    if LOSSLESS.codec not in container_of(target).video:
        raise UsageError(f"{os.fspath(target)}: cannot hold a lossless mask; choose a name that ends in .mkv or .mp4")
    video = replace(info.video, layout=LAYOUTS["gray"], colour=Colour(range=FULL_RANGE), hdr=None)
    config = replace(LOSSLESS, overwrite=overwrite)
    return VideoWriter(replace(info, video=video, is_for_showing=True), target, config, size, alone=True)


def with_masks(composer: Composer, masks: dict[int, Frame]) -> Composer:
    """Wrap a composer so that it stores the mask of each output frame in `masks`, keyed by PTS."""

    def store_mask(composed: Composed) -> None:
        centre, slot, size = composed.window.centre, composed.slot, composed.out.size
        if composed.weights is None:
            levels = _mask_from_field(composed.path.field(centre.index, slot.time_s), centre.frame.size, size)
        else:
            levels = _mask_from_weights(composed.weights, size)
        masks[slot.pts] = Frame(slot.pts, LAYOUTS["gray"], (levels,), slot.duration)

    return composer.then(store_mask)


def _mask_from_weights(weights: Float32, size: tuple[int, int]) -> UInt8:
    """Return the mask from the weights (rows, cols, 2) of the frame itself and of all frames."""
    own, real = np.moveaxis(nodes_to_pixels(weights, size) >= WEIGHT_MIN, 2, 0)
    return np.asarray(np.where(own, OWN, np.where(real, NEIGHBOURS, SYNTHETIC)), np.uint8)


def _mask_from_field(field: WarpField, source_size: tuple[int, int], size: tuple[int, int]) -> UInt8:
    """Return the mask of an output from one frame: white where it is sampled between pixels, without any border."""
    inside = inside_image(nodes_to_pixels(field.source_px, size), source_size, -ROUNDING_PX)
    return np.where(inside, OWN, SYNTHETIC).astype(np.uint8)
