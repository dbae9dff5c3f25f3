"""Align a neighbour to a frame in the band inside a strip, and judge whether it continues that frame.

A strip is thin, so the neighbour's shift and brightness vary only along it. They are fitted at evenly spaced knots by
Gauss-Newton steps from coarse to fine (Lucas and Kanade), with a penalty on their changes from knot to knot. Arrays are
(across, along) here, and lengths are in nodes.
"""

from dataclasses import dataclass, replace

import cv2
import numpy as np

from stabilize.core import Float, Float32
from stabilize.rendering.fill.layers import Placement, ramp, sample_overview
from stabilize.rendering.strips.strip import KNOT_NODES, Strip, usable_depth_px

BLURS = 3.0, 3.0, 1.5, 0.7  # standard deviation in each step; a step finds a shift of up to about twice that
BAND_NODES = 6.0  # depth at which a node's weight has fallen to 1/e, since it is the seam that must fit
OUTLIER_LEVELS = 12.0  # difference in 8-bit levels that halves a node's weight
# Penalties, in squared levels, on the shift (x, y) and the brightness: on their changes between knots, and on their size.
STIFFNESS = np.array([150.0, 150.0, 30.0])
SHRINKAGE = np.array([1.0, 1.0, 0.2])
AGREEMENT_LEVELS = 24.0, 12.0  # remaining RMS difference at which a neighbour is rejected, and fully accepted
AGREEMENT_SIGMA_NODES = 3.0  # of the window along the strip for that difference


@dataclass(frozen=True, slots=True)
class Alignment:
    """A neighbour in a strip. The arrays broadcast to the strip's nodes (rows, cols)."""

    placement: Placement
    """Its corrected position."""
    brightening: Float32
    """The 8-bit levels to add to it."""
    agreement: Float32
    """From 0 to 1, how well it shows what the frame shows beside the strip."""


def align_in_strip(strip: Strip, neighbour: Placement) -> Alignment:
    """Correct the placement of a neighbour's nodes in a strip."""

    def turned(values: Float32) -> Float32:
        return np.ascontiguousarray(values.T if strip.is_upright else values)

    source, depth = neighbour.source, turned(strip.depth)
    own = turned(sample_overview(strip.own.source.overview, strip.own))
    px = np.array([turned(neighbour.source_px[..., axis]) for axis in (0, 1)])
    rows, cols = depth.shape
    px_per_node = np.column_stack(
        [(px[:, 0, -1] - px[:, 0, 0]) / (cols - 1), (px[:, -1, 0] - px[:, 0, 0]) / (rows - 1)]
    )
    # The outermost samples of an overview are not reliable, and gradients need one more.
    in_both = (depth > 1) & (turned(usable_depth_px(neighbour) * neighbour.seen) > source.px_per_sample)
    valid, nearness = in_both.astype(np.float32), np.exp(-np.abs(depth) / np.float32(BAND_NODES))
    slopes = [cv2.Sobel(own, -1, *order, scale=1 / 8) * valid for order in ((1, 0), (0, 1))]

    knots = np.zeros((cols // KNOT_NODES, 3))
    moved, brightening = px, np.zeros(cols, np.float32)
    for sigma in (*BLURS, None):
        shown = sample_overview(source.overview, replace(neighbour, source_px=moved.transpose(1, 2, 0)))
        difference = (shown + brightening - own) * valid
        if sigma is None:
            break
        terms = cv2.GaussianBlur(cv2.merge([*slopes, valid, difference]), (0, 0), sigma)
        knots += _step(knots, terms, valid * nearness / (1 + (terms[..., 3] / OUTLIER_LEVELS) ** 2))
        along = cv2.resize(knots.T.astype(np.float32), (cols, 3))
        moved, brightening = px + (px_per_node @ along[:2])[:, None], along[2]

    weight = valid * nearness**2
    sums = np.array([(weight * difference**2).sum(axis=0), weight.sum(axis=0)])
    squares, total = cv2.GaussianBlur(sums, (0, 1), AGREEMENT_SIGMA_NODES)
    agreement = ramp(np.sqrt(squares / np.maximum(total, 1e-6)), *AGREEMENT_LEVELS) * (total > 1e-6)
    placement = replace(neighbour, source_px=np.dstack([turned(plane) for plane in moved]))
    return Alignment(placement, turned(brightening[None]), turned(agreement[None]))


def _step(knots: Float, terms: Float32, weight: Float32) -> Float:
    """Return the Gauss-Newton step (k, 3) of the knots.

    `terms` (rows, cols, 4) are the derivatives of the difference by a knot's three values, and the difference itself.
    """
    count = len(knots)
    by_knot, weighted = (one.swapaxes(0, 1).reshape(count, -1, 4) for one in (terms, terms * weight[..., None]))
    moments = weighted.swapaxes(1, 2) @ by_knot
    changes = np.diff(np.eye(count), axis=0)
    penalty = np.kron(changes.T @ changes, np.diag(STIFFNESS)) + np.diag(np.tile(SHRINKAGE, count))
    gradient = moments[:, :3, 3].ravel() + penalty @ knots.ravel()
    each = np.arange(count)
    penalty.reshape(count, 3, count, 3)[each, :, each] += moments[:, :3, :3]
    return np.asarray(-np.linalg.solve(penalty, gradient).reshape(count, 3))
