"""Measure the residual flow between frames that are warped into one view. See `nets.fill.neighbours`."""

from collections.abc import Sequence

import cv2
import numpy as np

from stabilize.core import Float32, UInt8
from stabilize.geometry.flow import warp_by_flow
from stabilize.rendering.fill.layers import RESIDUAL_LEVELS
from stabilize.rendering.fill.push_pull import push_pull

GUARD_PX = 4  # the margin at the edge of the overlap, where flow is unreliable
SIDE_MIN_PX = 32  # the shortest side of an image on which DIS is run
VALID_MIN = 0.99  # valid fraction that a warped pixel needs to extend the frame


def build_flow_layers(views: Float32, steps: Sequence[int], *, chained: bool = False) -> Float32:
    """Build the layers (n, h, w, 8) of a fill network from views (n, h, w, 4) of RGB and a validity mask.

    The first view is the frame itself, and the others are `steps` frames from it. Invalid pixels are ignored. Flow is
    measured against the frame. If `chained`, each neighbour then extends the frame for those after it, so that the
    neighbours are also aligned with each other beyond the frame's edge, and the last channel is the step.
    """
    layers = np.zeros((*views.shape[:3], 8), np.float32)
    own, own_valid = push_pull(views[0, ..., :3], views[0, ..., 3]), views[0, ..., 3]
    layers[..., 3], layers[0, ..., :3], layers[0, ..., 6] = views[..., 3], own, own_valid
    mosaic, covered = _gray(own), own_valid
    for layer, view, step in zip(layers[1:], views[1:], steps, strict=True):
        layer[..., :3] = image = np.where(view[..., 3:] > 0, view[..., :3], own)
        gray, valid = _gray(image), np.ascontiguousarray(view[..., 3])
        flow, confidence = _flow(mosaic, gray, covered * valid)
        layer[..., 4:6], layer[..., 6], layer[..., 7] = flow, confidence, step if chained else np.log(max(abs(step), 1))
        if chained:
            new = (warp_by_flow(valid, flow) > VALID_MIN) & (covered == 0)
            mosaic, covered = np.where(new, warp_by_flow(gray, flow), mosaic), covered + new
    return layers


def _flow(first: UInt8, second: UInt8, both: Float32) -> tuple[Float32, Float32]:
    """Return the flow (h, w, 2), extrapolated from where `both` images are valid, and its confidence (h, w), 0 to 1."""
    if min(both.shape) < SIDE_MIN_PX:
        return np.zeros((*both.shape, 2), np.float32), both
    # Inpaint outside the overlap: texture that both images share there would pull the flow at the edge towards 0.
    first, second = np.moveaxis(push_pull(np.dstack([first, second]).astype(np.float32), both), 2, 0).astype(
        np.uint8, "C"
    )
    dis = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_FAST)
    dis.setFinestScale(1)
    flow = dis.calc(first, second, None)  # type: ignore[call-overload]
    residual = cv2.absdiff(warp_by_flow(second, flow), first).astype(np.float32) / RESIDUAL_LEVELS
    confidence = np.asarray(cv2.erode(both, np.ones((2 * GUARD_PX + 1,) * 2, np.uint8)) / (1 + residual**2), np.float32)
    return push_pull(flow, confidence), confidence


def _gray(image: Float32) -> UInt8:
    return np.asarray(cv2.convertScaleAbs(cv2.cvtColor(image, cv2.COLOR_RGB2GRAY), alpha=255), np.uint8)
