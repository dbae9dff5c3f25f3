"""What moves in a scene between two pictures of it, and where that is at any moment in between.

Dense flow, there and back, says where each pixel goes. Its motion is carried to where it is at the moment in question
(forward splatting; where several arrive, those that the flow is sure of count, as in Niklaus and Liu 2020), and there
says where both pictures show it. What arrives from one alone is hidden in the other, and is shown from that one.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float32, UInt8
from stabilize.fields.flow import dense_flow, forward_backward_error
from stabilize.rendering.fill.push_pull import push_pull

FLOW_MIN_PX = 12  # side of a picture in which flow is found; in smaller ones nothing moves
DOUBT_PX = 0.5  # between a pixel and where it ends after both flows, at which it counts half
UNSURE = 1e-3  # weight of a pixel whose flow is wrong, where no other one arrives
ARRIVED = 0.3, 0.7  # of a pixel: below the first a place is hidden, above the second it is seen. Both frames then count
UNSEEN = 0.1  # weight of a picture in which a place seems hidden
CELL_PX = 2  # side of what is carried as one: the flow has no finer detail (docs/decisions.md)


@dataclass(frozen=True, slots=True)
class Departure:
    """Where the cells of a picture go."""

    flow: Float32
    """(h, w, 2) to the other picture, in cells."""
    sure: Float32
    """(h, w) how surely, 0 to 1."""


SceneMotion = tuple[Departure, Departure]


def scene_motion(first: UInt8, second: UInt8) -> SceneMotion:
    """From one picture (h, w) to another, and back."""
    if min(first.shape) < FLOW_MIN_PX:
        still = Departure(np.zeros((*first.shape, 2), np.float32), np.ones(first.shape, np.float32))
        return still, still
    flows = dense_flow(first, second, 0), dense_flow(second, first, 0)
    return _departure(*flows), _departure(*flows[::-1])


def _departure(flow: Float32, back: Float32) -> Departure:
    sure = 1 / (1 + np.square(forward_backward_error(flow, back) / np.float32(DOUBT_PX)))
    flow = push_pull(flow, sure)
    size = np.array(sure.shape[::-1])
    cells = size // CELL_PX
    flow, sure = (
        cv2.resize(one, cells.tolist(), interpolation=cv2.INTER_AREA).astype(np.float32) for one in (flow, sure)
    )
    return Departure((flow * cells / size).astype(np.float32), sure)


def moving_at(motion: SceneMotion, share: float) -> Float32:
    """What is at each cell after a `share` of the time between both pictures, 0 to 1.

    Returns (h, w, 3): its way (x, y) from the first picture to the second, in cells, and how much the second one is to
    count, 0 to 1. There is one way for both: else what they disagree on would be shown twice.
    """
    there, back = _arrived(motion[0], share), _arrived(motion[1], 1 - share)
    weight = (1 - share) * there[2] + share * back[2]
    way = np.dstack([((1 - share) * there[i] - share * back[i]) / np.maximum(weight, UNSURE**2) for i in (0, 1)])
    first, second = (
        near * (((count - ARRIVED[0]) / (ARRIVED[1] - ARRIVED[0])).clip(0, 1) + UNSEEN)
        for near, count in ((1 - share, there[3]), (share, back[3]))
    )
    return np.dstack([push_pull(way, (there[3] + back[3]).clip(0, 1)), second / (first + second)]).astype(np.float32)


def _arrived(departure: Departure, share: float) -> Float32:
    """Sums (4, h, w) over the cells that arrive after a `share` of their way: weighted flow x and y, weight, number."""
    flow, weight = departure.flow, departure.sure + np.float32(UNSURE)
    values = np.stack([flow[..., 0] * weight, flow[..., 1] * weight, weight, np.ones_like(weight)])
    return _splat(np.float32(share) * flow, values)


def _splat(moved: Float32, values: Float32) -> Float32:
    """Values (channels, h, w) added up where their pixels arrive, shared among the four pixels around each place."""
    channels, height, width = values.shape
    y, x = np.indices((height, width), np.float32)
    x, y = (x + moved[..., 0] + 1).clip(0, width + 1), (y + moved[..., 1] + 1).clip(0, height + 1)
    left, top = x.astype(np.int64), y.astype(np.int64)
    shape = height + 3, width + 3  # what leaves the picture arrives beside it
    sums = np.zeros((channels, shape[0] * shape[1]))
    for column, row in ((0, 0), (1, 0), (0, 1), (1, 1)):
        part = (1 - np.abs(x - left - column)) * (1 - np.abs(y - top - row))
        places = ((top + row) * shape[1] + left + column).ravel()
        for c in range(channels):
            sums[c] += np.bincount(places, (part * values[c]).ravel(), sums.shape[1])
    return sums.reshape(channels, *shape)[:, 1:-2, 1:-2].astype(np.float32)
