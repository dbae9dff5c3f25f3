"""Frames warped into one view, with the residual flow between them: see `nets.fill.neighbours`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float32, UInt8
from stabilize.rendering.fill.layers import MISFIT_LEVELS
from stabilize.rendering.fill.push_pull import spread

GUARD_PX = 4  # at the edge of what both frames show, where flow is guessed
SIDE_MIN_PX = 32  # of pictures in which DIS finds flow
WHOLE = 0.99  # valid fraction that a warped pixel needs to extend the frame


def with_flow(views: Float32, steps: Sequence[int], *, chained: bool = False) -> Float32:
    """Layers (n, h, w, 8) of views (n, h, w, 4): RGB, and 1 where a frame shows something.

    The first is the frame itself, the others are `steps` frames from it. What a frame does not show is not looked at.
    Flow is measured against the frame. If `chained`, each neighbour then extends the frame for those after it, so that
    the neighbours are also aligned with each other beyond the frame's edge, and the last channel is the step.
    """
    layers = np.zeros((*views.shape[:3], 8), np.float32)
    own, own_seen = spread(views[0, ..., :3], views[0, ..., 3]), views[0, ..., 3]
    layers[..., 3], layers[0, ..., :3], layers[0, ..., 6] = views[..., 3], own, own_seen
    mosaic, covered = _gray(own), own_seen
    for layer, view, step in zip(layers[1:], views[1:], steps, strict=True):
        layer[..., :3] = picture = np.where(view[..., 3:] > 0, view[..., :3], own)
        gray, seen = _gray(picture), np.ascontiguousarray(view[..., 3])
        flow, known = _flow(mosaic, gray, covered * seen)
        layer[..., 4:6], layer[..., 6], layer[..., 7] = flow, known, step if chained else np.log(max(abs(step), 1))
        if chained:
            new = (_warp(seen, flow) > WHOLE) & (covered == 0)
            mosaic, covered = np.where(new, _warp(gray, flow), mosaic), covered + new
    return layers


def _warp(image: NDArray[Any], flow: Float32) -> NDArray[Any]:
    y, x = np.indices(image.shape, np.float32)
    return cv2.remap(image, x + flow[..., 0], y + flow[..., 1], cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)


def _flow(first: UInt8, second: UInt8, both: Float32) -> tuple[Float32, Float32]:
    """Flow (h, w, 2), spread from where `both` pictures show something, and (h, w) how well it fits there, 0 to 1."""
    if min(both.shape) < SIDE_MIN_PX:
        return np.zeros((*both.shape, 2), np.float32), both
    # The rest is made smooth: whatever stood there in both would draw the flow at the edge to 0.
    first, second = np.moveaxis(spread(np.dstack([first, second]).astype(np.float32), both), 2, 0).astype(np.uint8, "C")
    search = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_FAST)
    search.setFinestScale(1)
    flow = search.calc(first, second, None)  # type: ignore[call-overload]
    misfit = cv2.absdiff(_warp(second, flow), first).astype(np.float32) / MISFIT_LEVELS
    known = np.asarray(cv2.erode(both, np.ones((2 * GUARD_PX + 1,) * 2, np.uint8)) / (1 + misfit**2), np.float32)
    return spread(flow, known), known


def _gray(picture: Float32) -> UInt8:
    return np.asarray(cv2.convertScaleAbs(cv2.cvtColor(picture, cv2.COLOR_RGB2GRAY), alpha=255), np.uint8)
