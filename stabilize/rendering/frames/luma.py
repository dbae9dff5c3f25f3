"""Brightness of a picture, and of a frame in its place in the output, to be looked at."""

from __future__ import annotations

from dataclasses import replace

import cv2
import numpy as np

from stabilize.core import Float32, WarpField
from stabilize.rendering.warp.backends import Warp
from stabilize.video.frame import Frame

LOOKED_AT_PX = 960  # long side of the pictures, at most


def shown_levels(
    source: Frame, source_px: Float32, out: Frame, warp: Warp, long_side_px: int = LOOKED_AT_PX
) -> Float32:
    """The `levels` of an output that shows a frame alone: at `source_px` (rows, cols, 2), for nodes edge to edge."""
    layout = replace(out.layout, planes=out.layout.planes[:1])
    shown = Frame(out.pts, layout, (np.empty_like(out.planes[0]),))
    warp(Frame(out.pts, layout, source.planes[:1]), WarpField(source_px), shown)
    return levels(shown, long_side_px)


def levels(frame: Frame, long_side_px: int = LOOKED_AT_PX) -> Float32:
    """Its luma (rows, cols) in 8-bit levels, made smaller by a whole factor where its long side is above that."""
    plane, width = frame.planes[0], -(-max(frame.size) // long_side_px)
    size = max(1, frame.size[0] // width), max(1, frame.size[1] // width)
    small = cv2.resize(plane, size, interpolation=cv2.INTER_AREA) if width > 1 else plane
    return np.asarray(small * np.float32(255 / frame.layout.max_value), np.float32)
