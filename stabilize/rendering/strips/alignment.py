"""Align a neighbour to a frame in the band inside a strip, and judge whether it continues that frame.

A strip is thin, so the neighbour's shift and brightness vary only along it. They are fitted at its knots by
Gauss-Newton steps from coarse to fine (Lucas and Kanade), with a penalty on their changes from knot to knot. Arrays are
(across, along), and lengths are in nodes. They are so small that the time goes into the number of calls.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import lru_cache

import cv2
import numpy as np

from stabilize.core import Float, Float32
from stabilize.geometry import banded
from stabilize.rendering.fill.layers import ramp
from stabilize.rendering.fill.stretch import CHROMA_WEIGHT
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.strips.strip import (
    BAND,
    BAND_DEPTHS,
    SEAM,
    TILE,
    Strip,
    between_lines,
    interpolation,
    sample_chroma,
    sample_small,
    usable_depth,
)

POOLS = 4, 2, 1, 1, 1  # the scale of the blur in each step, which finds a shift of up to about 1.5 times that
BLUR_PER_POOL = 0.75  # its standard deviation
SETTLED_NODES = 0.4  # A step at the finest scale that shifts no knot further is the last.
KNOT_LIMITS = np.array([8.0, 8.0, np.inf])  # A neighbour that seems to be shifted by more shows something else.
BAND_NODES = 6.0  # depth at which a node's weight has fallen to 1/e, since it is the seam that must fit
OUTLIER_LEVELS = 12.0  # difference in 8-bit levels that halves a node's weight
# Penalties on a knot's shift (along, across) and brightness, in squared levels: on their change to the next, and on
# their size.
STIFFNESS = 100.0, 100.0, 300.0
SHRINKAGE = 1.0, 1.0, 0.2
# The remaining RMS difference at which a neighbour is rejected, and fully accepted. A rough fit beats a stretched edge.
AGREEMENT_LEVELS = 36.0, 16.0
AGREEMENT_SIGMA_NODES = 3.0  # of the window along the strip for that difference
TINT_SIGMA_NODES = 8.0  # of the window for the difference in chroma, which is corrected
TINT_NOISE_LEVELS = 1.0  # Smaller differences in chroma come from the codec.
# The corner between two strips has no band beside it. To serve it, both windows reach this far with this weight.
CORNER_NODES, CORNER_WEIGHT = 24, 1e-4
SOBEL_ORDERS = (1, 0), (0, 1)  # along, and across
# A knot has 3 x 4 moments, and as many entries in the banded matrix: those of each unknown from the diagonal onwards.
BAND_ENTRIES = np.array([0, 1, 2, 0, 5, 6, 0, 0, 10, 0, 0, 0])
IS_MOMENT = np.array([1.0, 1, 1, 0, 1, 1, 0, 0, 1, 0, 0, 0])


@dataclass(frozen=True, slots=True)
class Neighbour:
    """Another frame, as the path places it in a strip of k knots."""

    source: SourceFrame
    knots_px: Float32
    """(2, 4, k) the positions of `Strip.knots` in it."""
    mask: Float32 | None
    """A mask of its overview that is 1 where it may be used; None means all 1."""


@dataclass(frozen=True, slots=True)
class Alignment:
    """The correction of a neighbour in a strip of k knots and n nodes."""

    tile_px: Float32
    """(2, 2, k) the corrected positions of the tile's knots."""
    levels: Float32
    """(channels, n) the 8-bit levels to add to its luma and chroma."""
    agreement: Float32
    """(n,) from 0 to 1, how well it shows what the frame shows beside the strip."""


def align_in_strip(strip: Strip, neighbours: Sequence[Neighbour]) -> list[Alignment]:
    """Align m neighbours to a strip's frame. Each has its own fit, and they share the calls."""
    own, sources = strip.luma, [one.source for one in neighbours]
    rows, cols = own.shape
    knots_px = np.array([one.knots_px for one in neighbours])
    placed_px = band_px = between_lines(knots_px[:, :, BAND], rows)  # (m, 2, rows, cols)
    along_px = (placed_px[..., 0, -1] - placed_px[..., 0, 0]) / (cols - 1)
    across_px = placed_px[..., 1, cols // 2] - placed_px[..., 0, cols // 2]
    px_per_node = np.array([along_px, across_px]).transpose(1, 2, 0)
    valid = np.array([_is_comparable(strip, *pair) for pair in zip(neighbours, band_px, strict=True)], np.float32)

    terms = np.empty((len(sources), 4, rows, cols), np.float32)
    terms[:, :2] = [cv2.Sobel(own, -1, *order, scale=1 / 8, borderType=cv2.BORDER_REPLICATE) for order in SOBEL_ORDERS]
    terms[:, 2] = 1
    terms[:, :3] *= valid[:, None]
    knots = np.zeros((len(sources), knots_px.shape[-1], 3), np.float32)
    difference = np.multiply(_luma(sources, band_px) - own, valid, out=terms[:, 3])
    for pool in POOLS:
        before, knots = knots, _step(knots, terms, pool)
        at_nodes = knots.mT @ interpolation(knots.shape[1], cols)
        band_px, brightening = placed_px + (px_per_node @ at_nodes[:, :2])[:, :, None], at_nodes[:, 2:]
        np.multiply(_luma(sources, band_px) + brightening - own, valid, out=difference)
        if pool == 1 and np.abs(knots - before)[..., :2].max() < SETTLED_NODES:
            break

    chroma = np.array([sample_chroma(one, px[:, SEAM]) for one, px in zip(sources, band_px, strict=True)], np.float32)
    tint, agreement = _compare(strip, difference[:, None, SEAM], strip.chroma - chroma, valid[:, None, SEAM])
    levels = np.concatenate([brightening, tint - tint.clip(-TINT_NOISE_LEVELS, TINT_NOISE_LEVELS)], axis=1)
    tile_px = knots_px[:, :, TILE] + (px_per_node @ knots.mT[:, :2])[:, :, None]
    return list(map(Alignment, tile_px, levels, agreement, strict=True))


def _luma(sources: Sequence[SourceFrame], band_px: Float32) -> Float32:
    """Return the luma (m, rows, n) of m frames at their positions (m, 2, rows, n)."""
    return np.array([sample_small(one, one.overview, px) for one, px in zip(sources, band_px, strict=True)])


def _is_comparable(strip: Strip, neighbour: Neighbour, band_px: Float32) -> np.ndarray:
    """Return the nodes of the band that both frames show."""
    # The outermost samples of an overview are not reliable, and gradients need one more.
    in_both = np.minimum(strip.band_depth, usable_depth(neighbour.source, band_px)) > 1
    if neighbour.mask is not None:
        in_both &= sample_small(neighbour.source, neighbour.mask, band_px) > 0.5
    return np.asarray(in_both)


def _compare(strip: Strip, luma: Float32, chroma: Float32, valid: Float32) -> tuple[Float32, Float32]:
    """Return the tint (m, channels, n) and the agreement (m, n) from differences (m, channels, rows, n) at the seam.

    The alternative to a neighbour is the stretched edge, which is about as wrong as the frame's own colours change
    from the edge inwards. Only the difference beyond that counts. Otherwise, a highlight or foliage that is misaligned
    by a pixel would be rejected, and drawn out into a streak.
    """
    weight = valid * _nearness(2 * BAND_DEPTHS[SEAM, None])
    tint = _mean_along(chroma, weight * _inlier_weight(luma), TINT_SIGMA_NODES)
    squares = luma**2 + CHROMA_WEIGHT**2 * np.square(chroma - tint[:, :, None]).sum(axis=1, keepdims=True)
    own = np.concatenate([strip.luma[None, SEAM], CHROMA_WEIGHT * strip.chroma])
    excess = squares - np.square(own - own[:, :1]).sum(axis=0)
    means = _mean_along(np.concatenate([excess, valid], axis=1), weight, AGREEMENT_SIGMA_NODES)
    mean_excess, is_compared = means.swapaxes(0, 1)
    return tint, ramp(np.sqrt(np.maximum(mean_excess, 0)), *AGREEMENT_LEVELS) * is_compared


def _nearness(depths: Float32) -> Float32:
    return np.asarray(np.exp(-depths / np.float32(BAND_NODES)))


def _inlier_weight(difference: Float32) -> Float32:
    """Return a weight from 0 to 1 for each difference in 8-bit levels (Cauchy's)."""
    return np.asarray(OUTLIER_LEVELS**2 / (OUTLIER_LEVELS**2 + difference * difference), np.float32)


def _mean_along(values: Float32, weight: Float32, sigma: float) -> Float32:
    """Return the weighted means (m, c, n) of values (m, c, rows, n) in a window along; 0 where it has no weight."""
    sums = np.concatenate([weight, values * weight], axis=1).sum(axis=2)
    sums = _filter_along(sums, _gaussian(sigma, CORNER_NODES) + CORNER_WEIGHT)
    return np.asarray(sums[:, 1:] / np.maximum(sums[:, :1], 1e-6), np.float32)


def _filter_along(values: Float32, taps: Float32) -> Float32:
    return np.asarray(cv2.filter2D(values.reshape(-1, values.shape[-1]), -1, taps), np.float32).reshape(values.shape)


@lru_cache
def _gaussian(sigma: float, reach: int) -> Float32:
    return np.asarray(cv2.getGaussianKernel(2 * reach + 1, sigma).T, np.float32)


def _step(knots: Float32, terms: Float32, pool: int) -> Float32:
    """Return the knots (m, k, 3) after a Gauss-Newton step.

    `terms` (m, 4, rows, n) are the derivatives of the difference by a knot's three values, and the difference.
    """
    (to_rows, row_weight), (neighbours, count, _), cols = _pooling(pool), knots.shape, terms.shape[-1]
    blurred = _filter_along(to_rows @ terms, _gaussian(BLUR_PER_POOL * pool, round(1.5 * pool)))
    weighted = blurred[:, :3] * (row_weight * _inlier_weight(blurred[:, 3:]))
    by_node = np.einsum("mirn,mjrn->mijn", weighted, blurred).reshape(neighbours, 12, cols)
    moments = (interpolation(count, cols) @ by_node.mT).astype(np.float64)
    by_value = moments.reshape(neighbours, count, 3, 4)
    right_side = np.matvec(by_value[..., :3], knots) - by_value[..., 3]
    band = moments.take(BAND_ENTRIES, axis=2) * IS_MOMENT + _penalties(count)
    solution = banded.solve(banded.factorise(band.reshape(-1, 4).T), right_side.ravel()).reshape(knots.shape)
    return np.asarray(np.minimum(np.maximum(solution, -KNOT_LIMITS), KNOT_LIMITS), np.float32)


@lru_cache(maxsize=64)
def _penalties(knots: int) -> Float:
    """Return the entries (knots, 12) of the penalties in the banded matrix."""
    band = np.zeros((knots, 3, 4))
    band[:, :, 0] = SHRINKAGE
    band[:-1, :, 0] += STIFFNESS
    band[1:, :, 0] += STIFFNESS
    band[:-1, :, 3] -= STIFFNESS
    return band.reshape(knots, 12)


@lru_cache
def _pooling(pool: int) -> tuple[Float32, Float32]:
    """Return the matrix (r, rows) that blurs the band's rows and keeps one in `pool`, and their weights (r, 1)."""
    depths = BAND_DEPTHS[1 + pool // 2 :: pool]
    distances = (depths[:, None] - BAND_DEPTHS) / (BLUR_PER_POOL * pool)
    to_rows = np.exp(-0.5 * distances**2).round(3)  # denormal numbers would be slow
    return np.asarray(to_rows / to_rows.sum(axis=1, keepdims=True), np.float32), pool * _nearness(depths)[:, None]
