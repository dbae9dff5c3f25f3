"""Estimate the scene's motion between two images, and evaluate it at any time between them.

Dense flow is measured in both directions. Each pixel's flow is forward-splatted to its position at the requested time;
where several pixels arrive, they are weighted by the confidence of their flow, as in Niklaus and Liu 2020. The splatted
flow then locates that position in both images. A position that is reached from only one image is occluded in the other,
and is taken from where it is visible.
"""

from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float32, UInt8
from stabilize.geometry.flow import dense_flow, forward_backward_error
from stabilize.rendering.fill.layers import ramp
from stabilize.rendering.fill.push_pull import push_pull

FLOW_MIN_PX = 32  # the shortest side of an image in which flow is measured; smaller ones get zero flow
HALF_CONFIDENCE_PX = 0.5  # the forward-backward error at which a pixel's confidence is 0.5
WEIGHT_FLOOR = 1e-3  # the weight of a pixel with wrong flow, which matters only where no other pixel arrives
DENSITY_RAMP = 0.3, 0.7  # splatted density: below the first value a position is occluded, above the second visible
OCCLUDED_WEIGHT = 0.1  # the weight of an image in which a position seems occluded
CELL_PX = 3  # the side of the cells that are splatted: the flow has no finer detail


@dataclass(frozen=True, slots=True)
class CellFlow:
    """The flow of an image's cells, with its confidence."""

    flow: Float32
    """(h, w, 2) the flow to the other image, in cells."""
    sure: Float32
    """(h, w) its confidence, from 0 to 1."""


type SceneMotion = tuple[CellFlow, CellFlow]


def estimate_scene_motion(first: UInt8, second: UInt8) -> SceneMotion:
    """Return the forward and the backward flow between two gray images (h, w)."""
    if min(first.shape) < FLOW_MIN_PX:
        still = CellFlow(np.zeros((*first.shape, 2), np.float32), np.ones(first.shape, np.float32))
        return still, still
    forward, backward = (dense_flow(*pair, is_quick=True) for pair in ((first, second), (second, first)))
    return _cell_flow(forward, backward), _cell_flow(backward, forward)


def _cell_flow(flow: Float32, back: Float32) -> CellFlow:
    confidence = 1 / (1 + np.square(forward_backward_error(flow, back) / np.float32(HALF_CONFIDENCE_PX)))
    flow = push_pull(flow, confidence)
    size = np.array(confidence.shape[::-1])
    cells = size // CELL_PX
    flow, confidence = (
        cv2.resize(one, cells.tolist(), interpolation=cv2.INTER_AREA).astype(np.float32) for one in (flow, confidence)
    )
    return CellFlow((flow * cells / size).astype(np.float32), confidence)


def motion_at(motion: SceneMotion, share: float) -> Float32:
    """Return the motion of each cell at the fraction `share` (0 to 1) of the time between both images.

    The result (h, w, 3) holds the flow (x, y) from the first image to the second, in cells, and the blending weight of
    the second, from 0 to 1. Both images use this one flow, or their disagreements would appear as double images.
    """
    forward, backward = _splat_flow(motion[0], share), _splat_flow(motion[1], 1 - share)
    weight = (1 - share) * forward[2] + share * backward[2]
    flow = np.dstack(
        [((1 - share) * forward[i] - share * backward[i]) / np.maximum(weight, WEIGHT_FLOOR**2) for i in (0, 1)]
    )
    first, second = (
        near * (ramp(count, *DENSITY_RAMP) + OCCLUDED_WEIGHT)
        for near, count in ((1 - share, forward[3]), (share, backward[3]))
    )
    return np.dstack([push_pull(flow, (forward[3] + backward[3]).clip(0, 1)), second / (first + second)]).astype(
        np.float32
    )


def _splat_flow(cells: CellFlow, fraction: float) -> Float32:
    """Splat cells along a `fraction` of their flow. Return sums (4, h, w): weighted flow x and y, weight, count."""
    flow, weight = cells.flow, cells.sure + np.float32(WEIGHT_FLOOR)
    values = np.stack([flow[..., 0] * weight, flow[..., 1] * weight, weight, np.ones_like(weight)])
    return _splat(np.float32(fraction) * flow, values)


def _splat(flow: Float32, values: Float32) -> Float32:
    """Forward-splat values (channels, h, w) along a flow, bilinearly onto the four pixels around each target."""
    channels, height, width = values.shape
    y, x = np.indices((height, width), np.float32)
    x, y = (x + flow[..., 0] + 1).clip(0, width + 1), (y + flow[..., 1] + 1).clip(0, height + 1)
    left, top = x.astype(np.int64), y.astype(np.int64)
    shape = height + 3, width + 3  # a margin collects what leaves the image
    sums = np.zeros((channels, shape[0] * shape[1]))
    for column, row in ((0, 0), (1, 0), (0, 1), (1, 1)):
        weight = (1 - np.abs(x - left - column)) * (1 - np.abs(y - top - row))
        indices = ((top + row) * shape[1] + left + column).ravel()
        for c in range(channels):
            sums[c] += np.bincount(indices, (weight * values[c]).ravel(), sums.shape[1])
    return sums.reshape(channels, *shape)[:, 1:-2, 1:-2].astype(np.float32)
