"""Align a neighbour to a frame in the band inside a strip, and judge whether it continues that frame.

A strip is thin, so the neighbour's shift and brightness vary only along it. They are fitted at evenly spaced knots by
Gauss-Newton steps from coarse to fine (Lucas and Kanade), with a penalty on their changes from knot to knot. Arrays are
(across, along) here, and lengths are in nodes.
"""

from dataclasses import dataclass, replace

import cv2
import numpy as np

from stabilize.core import Float, Float32
from stabilize.geometry import banded
from stabilize.rendering.fill.layers import Placement, ramp, sample_overview
from stabilize.rendering.fill.lighting import chroma_at_nodes
from stabilize.rendering.fill.stretch import CHROMA_WEIGHT
from stabilize.rendering.strips.strip import KNOT_NODES, Strip, usable_depth_px

POOLS = 4, 2, 2, 1  # side of the blocks of nodes in each step, which finds a shift of up to about 1.5 times that
SHIFT_NODES_MAX = 8.0  # A neighbour that seems to be off by more shows something else.
BAND_NODES = 6.0  # depth at which a node's weight has fallen to 1/e, since it is the seam that must fit
OUTLIER_LEVELS = 12.0  # difference in 8-bit levels that halves a node's weight
# Penalties on a knot's shift (x, y) and brightness, in squared levels: on their change to the next, and on their size.
STIFFNESS = np.array([150.0, 150.0, 100.0])
SHRINKAGE = np.array([1.0, 1.0, 0.2])
# The remaining RMS difference at which a neighbour is rejected, and fully accepted. A rough fit beats a stretched edge.
AGREEMENT_LEVELS = 36.0, 16.0
AGREEMENT_SIGMA_NODES = 3.0  # of the window along the strip for that difference
TINT_SIGMA_NODES = 8.0  # of the window for the difference in chroma, which is corrected
TINT_NOISE_LEVELS = 1.0  # Smaller differences in chroma come from the codec.


@dataclass(frozen=True, slots=True)
class Alignment:
    """A neighbour in a strip. The arrays broadcast to the strip's nodes (rows, cols)."""

    placement: Placement
    """Its corrected position."""
    levels: Float32
    """(channels, ...) the 8-bit levels to add to its luma and chroma."""
    agreement: Float32
    """From 0 to 1, how well it shows what the frame shows beside the strip."""


def align_in_strip(strip: Strip, neighbour: Placement) -> Alignment:
    """Correct the placement of a neighbour's nodes in a strip."""

    def turned(values: Float32) -> Float32:
        return np.ascontiguousarray(values.mT if strip.is_upright else values)

    source, depth = neighbour.source, turned(strip.depth)
    own = turned(strip.colours[0])
    px = turned(neighbour.source_px.transpose(2, 0, 1))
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
    for pool in (*POOLS, None):
        shown = sample_overview(source.overview, replace(neighbour, source_px=moved.transpose(1, 2, 0)))
        difference = (shown + brightening - own) * valid
        if pool is None:
            break
        terms = _pooled(np.asarray(cv2.merge([*slopes, valid, difference]), np.float32), pool)
        node_weight = _pooled(valid * nearness, pool) * pool**2
        knots = _step(knots, terms, node_weight * _inlier_weight(terms[..., 3]))
        knots[:, :2] = knots[:, :2].clip(-SHIFT_NODES_MAX, SHIFT_NODES_MAX)
        along = cv2.resize(knots.T.astype(np.float32), (cols, 3))
        moved, brightening = px + (px_per_node @ along[:2])[:, None], along[2]

    placement = replace(neighbour, source_px=turned(moved).transpose(1, 2, 0))
    weight = valid * nearness**2
    chroma = turned(strip.colours[1:] - chroma_at_nodes(placement))
    tint = _mean_along(chroma, weight * _inlier_weight(difference), TINT_SIGMA_NODES)
    squares = difference**2 + CHROMA_WEIGHT**2 * np.square(chroma - tint[:, None]).sum(axis=0)
    mean_square, is_compared = _mean_along(np.array([squares, valid]), weight, AGREEMENT_SIGMA_NODES)
    agreement = ramp(np.sqrt(mean_square)[None], *AGREEMENT_LEVELS) * is_compared
    levels = np.vstack([brightening, tint - tint.clip(-TINT_NOISE_LEVELS, TINT_NOISE_LEVELS)])
    return Alignment(placement, turned(levels[:, None]), turned(agreement))


def _pooled(values: Float32, side: int) -> Float32:
    """Return the blurred means of values (across, along, c) in square blocks. The last row completes them."""
    padded = cv2.copyMakeBorder(values, 0, -len(values) % side, 0, 0, cv2.BORDER_REPLICATE)
    means = cv2.resize(padded, (padded.shape[1] // side, len(padded) // side), interpolation=cv2.INTER_AREA)
    return np.asarray(cv2.GaussianBlur(means, (3, 3), 0), np.float32)


def _inlier_weight(difference: Float32) -> Float32:
    """Return a weight from 0 to 1 for each difference in 8-bit levels (Cauchy's)."""
    return np.asarray(1 / (1 + (difference / OUTLIER_LEVELS) ** 2), np.float32)


def _mean_along(values: Float32, weight: Float32, sigma: float) -> Float32:
    """Return the weighted means (c, along) of values (c, across, along) in a window; 0 where it has no weight."""
    sums = cv2.GaussianBlur(np.vstack([weight.sum(axis=0), (values * weight).sum(axis=1)]), (0, 1), sigma)
    return np.asarray(sums[1:] / np.maximum(sums[0], 1e-6), np.float32)


def _step(knots: Float, terms: Float32, weight: Float32) -> Float:
    """Return the knots (k, 3) after a Gauss-Newton step.

    `terms` (across, along, 4) are the derivatives of the difference by a knot's three values, and the difference.
    """
    by_knot = terms.swapaxes(0, 1).reshape(len(knots), -1, 4)
    moments = (by_knot * weight.T.reshape(len(knots), -1, 1)).swapaxes(1, 2) @ by_knot
    right_side = np.matvec(moments[:, :3, :3], knots) - moments[:, :3, 3]
    band = np.zeros((len(knots), 3, 4))  # each unknown's entries from the diagonal downwards
    for below in range(3):
        band[:, : 3 - below, below] = moments[:, :3, :3].diagonal(below, 1, 2)
    band[:, :, 0] += SHRINKAGE
    band[:-1, :, 0] += STIFFNESS
    band[1:, :, 0] += STIFFNESS
    band[:-1, :, 3] = -STIFFNESS
    return banded.solve(banded.factorise(band.reshape(-1, 4).T), right_side.ravel()).reshape(-1, 3)
