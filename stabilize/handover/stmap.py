"""Export the exact warp as STmaps: images in which each pixel holds its source position.

Red is x as a fraction of the width, and green is y as a fraction of the height, from the bottom. Blue is 1 where the
position is inside the source frame and 0 elsewhere, because PNG clamps positions to the frame.
"""

from collections.abc import Iterator
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import cv2
import numpy as np

from stabilize.core import Float32
from stabilize.errors import OutputError
from stabilize.files.image_names import numbered
from stabilize.handover.footage import Footage
from stabilize.handover.maps import input_size, invert_map, output_size, upsample_map, warp_map
from stabilize.runtime.parallel import cores, map_in_order

WORKERS_MAX = 4  # limits memory: each thread holds several floating-point images
PNG_MAX = 0xFFFF


def stmap_names(footage: Footage, pattern: Path) -> list[Path]:
    """Return each frame's file name for a pattern like stmap.%04d.exr. The video's first frame is number 1."""
    timeline = footage.solve().timeline
    first = 1 + footage.skipped_frames(timeline)
    return [numbered(pattern, first + frame) for frame in range(len(timeline))]


def stmaps(footage: Footage, suffix: str, inverse: bool) -> Iterator[bytes]:
    """Yield the contents of one STmap file per frame.

    Args:
        footage: The video and its path.
        suffix: The image format, ".exr" or ".png".
        inverse: Whether the maps restore the original motion instead of removing it.

    Raises:
        OutputError: The frame is too large for PNG.
    """
    path = footage.solve()

    def encode_frame(frame: int) -> bytes:
        nodes = warp_map(path, frame)
        if inverse:
            positions = upsample_map(invert_map(nodes), input_size(path))
        else:
            positions = upsample_map(nodes, output_size(path))
        inside = (np.abs(positions - 0.5) <= 0.5).all(axis=0)
        return ENCODERS[suffix](np.dstack([positions[0], 1 - positions[1], inside]))

    return map_in_order(encode_frame, range(len(path.timeline)), min(cores(), WORKERS_MAX))


def _encode_exr(rgb: Float32) -> bytes:
    encoder: Any = av.CodecContext.create("exr", "w")
    encoder.height, encoder.width = rgb.shape[:2]
    encoder.pix_fmt, encoder.time_base, encoder.thread_count = "gbrpf32le", Fraction(1), 1
    encoder.options = {"compression": "zip16", "format": "float"}  # half would be wrong by up to a pixel in 4K
    packets = [*encoder.encode(av.VideoFrame.from_ndarray(rgb, "gbrpf32le")), *encoder.encode(None)]
    return bytes(packets[0])


def _encode_png(rgb: Float32) -> bytes:
    succeeded, data = cv2.imencode(".png", np.rint(rgb[..., ::-1].clip(0, 1) * PNG_MAX).astype(np.uint16))
    if not succeeded:
        raise OutputError("an STmap of this size cannot be written as PNG; use .exr")
    return data.tobytes()


ENCODERS = {".exr": _encode_exr, ".png": _encode_png}
