"""Align neighbouring frames to an output frame on a grid of nodes, and estimate their visibility and confidence.

A neighbour is placed by the path's warp field, then refined by dense optical flow against the frame itself. The flow
and the confidence are extrapolated smoothly beyond the frame's edge (motion inpainting, Matsushita et al. 2006).
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from stabilize import kernels
from stabilize.core import Float32, UInt8, WarpField
from stabilize.rendering.fill.push_pull import push_pull
from stabilize.rendering.frames.matching import OVERVIEW_PX, SourceFrame
from stabilize.rendering.warp.tiles import resample

NODES_LONG_SIDE = OVERVIEW_PX
EDGE_PX = 1.0  # the ignored margin of a frame: its outermost pixel is often dark or mixed with the border
FLOW_MAX_NODES = 12.0  # a neighbour that is off by more is not refined there
RESIDUAL_LEVELS = 8.0  # the residual after alignment, in 8-bit levels, that halves the weight of the flow there
DESCENT_STEPS, REFINEMENT_STEPS = 8, 3  # DIS iterations, about half its preset; no refinement costs up to 0.4 dB
BLOCK_NODES = 4  # side of a block, as in kernels.h: flow and fit are smooth, so each block has one estimate
BLOCKS_MIN = 16  # along each side of the images that DIS gets; smaller ones are padded
SIMILARITY_WINDOW = np.array([0.1, 0.8 / 3, 0.8 / 3, 0.8 / 3, 0.1], np.float32)  # weights of blocks: 15 nodes wide
SIMILARITY_RAMP = (
    0.4,
    0.7,
)  # similarity: below the first value a neighbour shows something else, above the second it matches
OVERLAP_RAMP = 0.4, 0.6  # fraction of the overlap that matches: below the first value, a neighbour is rejected


@dataclass(frozen=True, slots=True)
class Placement:
    """The position and visibility of the output's nodes (rows, cols) in one source frame."""

    source: SourceFrame
    """The source frame."""
    source_px: Float32
    """(rows, cols, 2) the position of each node in it."""
    seen: Float32
    """(rows, cols) 1 where the node is visible in it, else 0."""
    mask: Float32 | None = None
    """A mask of the frame's overview that is 1 where nodes count as visible; None means all 1."""


def node_grid(size: tuple[int, int]) -> tuple[int, int]:
    """Return the rows and columns of the node grid that spans a frame of (width, height) from edge to edge."""
    scale = (NODES_LONG_SIDE - 1) / max(size)
    return max(3, round(size[1] * scale) + 1), max(3, round(size[0] * scale) + 1)


def locate_nodes(
    source: SourceFrame, field: WarpField, grid: tuple[int, int], mask: Float32 | None = None
) -> Placement:
    """Locate the output's nodes in a source frame by its warp field. Only nodes inside `mask` count as visible."""
    return _placement(source, resample_nodes(field.source_px, grid), mask)


def resample_nodes(values: Float32, grid: tuple[int, int]) -> Float32:
    """Resample values (rows, cols, channels) on an edge-to-edge node grid to another grid of (rows, cols)."""
    rows, cols = values.shape[:2]
    step = (cols - 1) / (grid[1] - 1), (rows - 1) / (grid[0] - 1)
    return resample(values, (0, 0), step, (grid[1], grid[0]))


def luma_at_nodes(at: Placement) -> Float32:
    """Return a frame's downscaled luma at the nodes (rows, cols), in 8-bit levels."""
    return sample_overview(at.source.overview, at)


def sample_overview(small: Float32, at: Placement) -> Float32:
    """Sample an image of the size of a frame's overview at the nodes (rows, cols), clamped at its edges."""
    scale = 1 / at.source.px_per_sample
    return _sample_bilinear(small, at.source_px[..., 0], at.source_px[..., 1], scale, (scale - 1) / 2)


def align_neighbour(neighbour: Placement, own: Placement, own_luma: Float32) -> tuple[Placement, Float32]:
    """Align a neighbour to the frame by optical flow. Return it and its confidence (rows, cols), from 0 to 1."""
    neighbour_luma = luma_at_nodes(neighbour)
    # Outside the overlap both images are the same, which holds uncertain flow at the edge close to the path's field.
    first = neighbour_luma + own.seen * (own_luma - neighbour_luma)
    second = first + neighbour.seen * (neighbour_luma - first)
    flow = _flow(first, second, own.seen * neighbour.seen)
    refined = _placement(neighbour.source, _displace(neighbour.source_px, flow), neighbour.mask)
    moments = _block_moments(own_luma, luma_at_nodes(refined), own.seen * refined.seen)
    overlap = moments[0]
    similarity = push_pull(_similarity(moments)[..., None], overlap)[..., 0]
    confidence = _ramp(
        (_ramp(similarity, *SIMILARITY_RAMP) * overlap).sum() / max(overlap.sum(), BLOCK_NODES**-2), *OVERLAP_RAMP
    )
    return refined, confidence * _ramp(_blocks_to_nodes(similarity, own.seen.shape), *SIMILARITY_RAMP)


def _block_means(values: Float32) -> Float32:
    """Average values (rows, cols) over blocks of nodes."""
    scale = 1 / BLOCK_NODES
    return np.asarray(cv2.resize(values, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA), np.float32)


def _blocks_to_nodes(values: Float32, grid: tuple[int, ...]) -> Float32:
    """Interpolate values (rows, cols) of blocks at the nodes of a grid of (rows, cols)."""
    padded = cv2.copyMakeBorder(values, 0, 1, 0, 1, cv2.BORDER_REPLICATE)  # the last nodes may not make up a block
    return np.asarray(cv2.resize(padded, None, fx=BLOCK_NODES, fy=BLOCK_NODES), np.float32)[: grid[0], : grid[1]]


def _displace(source_px: Float32, flow: Float32) -> Float32:
    """Displace the source positions (rows, cols, 2) of the nodes by the flow of their blocks, to first order."""
    displaced = np.empty((2, *source_px.shape[:2]), np.float32)
    for axis, target in enumerate(displaced):
        px = source_px[..., axis]
        here, right, below = (one[::BLOCK_NODES, ::BLOCK_NODES] for one in (px[:-1, :-1], px[:-1, 1:], px[1:, :-1]))
        blocks = np.s_[: flow.shape[0], : flow.shape[1]]
        shift = (right - here)[blocks] * flow[..., 0] + (below - here)[blocks] * flow[..., 1]
        np.add(px, _blocks_to_nodes(shift, px.shape), out=target)
    return displaced.transpose(1, 2, 0)


def _ramp(values: Float32, none: float, full: float) -> Float32:
    return np.asarray(((values - none) / (full - none)).clip(0, 1), np.float32)


def _placement(source: SourceFrame, source_px: Float32, mask: Float32 | None) -> Placement:
    width, height = source.frame.size
    x, y = source_px[..., 0], source_px[..., 1]
    seen = (x >= EDGE_PX) & (x <= width - 1 - EDGE_PX) & (y >= EDGE_PX) & (y <= height - 1 - EDGE_PX)
    whole = Placement(source, source_px, seen.astype(np.float32))
    return (
        whole if mask is None else Placement(source, source_px, whole.seen * (sample_overview(mask, whole) > 0.5), mask)
    )


def _flow(first: Float32, second: Float32, both: Float32) -> Float32:
    """Return the flow (x, y) in nodes from one image to the other, for each block.

    It is measured where `both` are valid, and extrapolated from there.
    """
    before, after, overlap = _block_means(first), _block_means(second), _block_means(both)
    flow = _dense_flow(before, after)
    y, x = np.indices(overlap.shape, np.float32)
    residual = _sample_bilinear(after, x + flow[..., 0], y + flow[..., 1]) - before
    flow = flow * np.float32(BLOCK_NODES)
    near = np.hypot(flow[..., 0], flow[..., 1]) < FLOW_MAX_NODES
    return push_pull(flow, overlap * near / (1 + (residual / RESIDUAL_LEVELS) ** 2))


def _dense_flow(first: Float32, second: Float32) -> Float32:
    """Return the DIS flow (rows, cols, 2) between two small images in 8-bit levels, at their full resolution."""
    rows, cols = first.shape
    padding = 0, max(0, BLOCKS_MIN - rows), 0, max(0, BLOCKS_MIN - cols)
    before, after = (cv2.copyMakeBorder(_gray(one), *padding, cv2.BORDER_REPLICATE) for one in (first, second))
    dis = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_FAST)
    dis.setFinestScale(0)
    dis.setGradientDescentIterations(DESCENT_STEPS)
    dis.setVariationalRefinementIterations(REFINEMENT_STEPS)
    return np.asarray(dis.calc(before, after, None), np.float32)[:rows, :cols]  # type: ignore[call-overload]


def _block_moments(first: Float32, second: Float32, both: Float32) -> Float32:
    """Return block means (5, rows, cols) over the area where `both` images are valid.

    They are of `both` itself, of each image, of the sum of their squares and of their squared difference.
    """
    if kernels.USED:
        rows, cols = (round(nodes / BLOCK_NODES) for nodes in both.shape)
        moments = np.empty((5 * rows, cols), np.float32)
        kernels.compiled.block_moments(first, second, both, moments)
        return moments.reshape(5, rows, cols)
    first, second = first * both, second * both
    return np.array([_block_means(one) for one in (both, first, second, first**2 + second**2, (first - second) ** 2)])


def _similarity(moments: Float32) -> Float32:
    """Return the similarity of two images around each block, 0 to 1, from their `_block_moments`.

    It compares their difference with their contrast, so textures that are a fraction of a pixel apart are similar.
    """
    sums = np.array([cv2.sepFilter2D(means, -1, SIMILARITY_WINDOW, SIMILARITY_WINDOW) for means in moments])
    mean_first, mean_second, squares, difference = sums[1:] / np.maximum(sums[0], 1e-3)
    contrast = squares - mean_first**2 - mean_second**2
    return np.asarray((1 - difference / (contrast + RESIDUAL_LEVELS**2)).clip(0, 1), np.float32)


def _sample_bilinear(values: Float32, x: Float32, y: Float32, scale: float = 1.0, offset: float = 0.0) -> Float32:
    """Sample a grid (rows, cols) bilinearly at x and y, times `scale` plus `offset`; it is clamped at its edges."""
    values, x, y = (np.ascontiguousarray(one, np.float32) for one in (values, x, y))
    if kernels.USED and min(values.shape) >= 2:
        out = np.empty_like(x)
        kernels.compiled.sample_bilinear(values, x, y, out, scale, offset)
        return out
    x, y = (one * np.float32(scale) + np.float32(offset) for one in (x, y))
    return np.asarray(cv2.remap(values, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE), np.float32)


def _gray(levels: Float32) -> UInt8:
    return np.asarray(cv2.convertScaleAbs(levels), np.uint8)
