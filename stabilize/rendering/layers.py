"""Neighbouring frames laid over an output frame, on a grid of nodes: where each can be seen, and how surely it fits.

A neighbour comes by the path's own field, then by dense flow against what the frame itself shows. Both the flow and the
doubt whether it is the same scene go on smoothly beyond the frame's edge (motion inpainting, Matsushita et al. 2006).
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float32, UInt8, WarpField
from stabilize.rendering.matching import OVERVIEW_PX, SourceFrame
from stabilize.rendering.spread import spread
from stabilize.rendering.tiles import resample

NODES_LONG_SIDE = OVERVIEW_PX
EDGE_PX = 1.0  # of a frame: the outermost pixel is often dark or mixed with the border
FLOW_MAX_NODES = 12.0  # a neighbour that is off by more is not refined there
MISFIT_LEVELS = 8.0  # difference after alignment at which a place counts half for the flow around it
FLOW_GUARD_NODES = 2  # at the edge of what both show, where flow is guessed
LIKENESS_NODES = 15  # side of the window in which two pictures are compared
ALIKE = 0.4, 0.7  # below the first a neighbour shows something else, above the second it fits
FITTING = 0.4, 0.6  # share of what both show that fits: below the first a neighbour is in the wrong place altogether


@dataclass(frozen=True, slots=True)
class Place:
    """Where one frame shows the output's nodes (rows, cols)."""

    source: SourceFrame
    """The frame itself."""
    source_px: Float32
    """(rows, cols, 2) where each node is found in it."""
    seen: Float32
    """(rows, cols) 1 where the frame shows it, else 0."""
    mask: Float32 | None = None
    """1 where the frame's overview shows what counts as seen, else 0; None: all of it does."""


def node_grid(size: tuple[int, int]) -> tuple[int, int]:
    """Rows and columns of nodes over a picture of (width, height), edge to edge."""
    scale = (NODES_LONG_SIDE - 1) / max(size)
    return max(3, round(size[1] * scale) + 1), max(3, round(size[0] * scale) + 1)


def place(source: SourceFrame, field: WarpField, grid: tuple[int, int], mask: Float32 | None = None) -> Place:
    """A frame, or the part of it in a `mask`, over the output's nodes, by its field."""
    return _placed(source, on_grid(field.source_px, grid), mask)


def on_grid(values: Float32, grid: tuple[int, int]) -> Float32:
    """Values (rows, cols, channels) at nodes spread edge to edge, for a grid of other (rows, cols)."""
    rows, cols = values.shape[:2]
    step = (cols - 1) / (grid[1] - 1), (rows - 1) / (grid[0] - 1)
    return resample(values, (0, 0), step, (grid[1], grid[0]))


def luma(at: Place) -> Float32:
    """(rows, cols) what a frame shows at the nodes, about as coarse as they are, in 8-bit levels."""
    return at_nodes(at.source.overview, at)


def at_nodes(small: Float32, at: Place) -> Float32:
    """(rows, cols) values of the size of a frame's overview at the nodes; beyond the frame, those of its edge."""
    px_per_sample = np.float32(at.source.px_per_sample)
    x, y = np.moveaxis((at.source_px + np.float32(0.5)) / px_per_sample - np.float32(0.5), 2, 0)
    return _read(small, x, y)


def aligned(neighbour: Place, own: Place, own_luma: Float32) -> tuple[Place, Float32]:
    """A neighbour moved onto what the frame itself shows, and (rows, cols) how surely it fits there, 0 to 1."""
    shown = luma(neighbour)
    first = np.where(own.seen > 0, own_luma, shown)
    second = np.where(neighbour.seen > 0, shown, first)
    y, x = np.indices(first.shape, np.float32) + _flow(first, second, own.seen * neighbour.seen)
    source_px = np.dstack([_read(axis, x, y) for axis in np.moveaxis(neighbour.source_px, 2, 0)])
    moved = _placed(neighbour.source, source_px, neighbour.mask)
    both = own.seen * moved.seen
    alike = spread(_likeness(own_luma, luma(moved), both)[..., None], both)[..., 0]
    fit = _ramp(alike, *ALIKE)
    return moved, fit * _ramp((fit * both).sum() / max(both.sum(), 1), *FITTING)


def _ramp(values: Float32, none: float, full: float) -> Float32:
    return np.asarray(((values - none) / (full - none)).clip(0, 1), np.float32)


def _placed(source: SourceFrame, source_px: Float32, mask: Float32 | None) -> Place:
    width, height = source.frame.size
    x, y = source_px[..., 0], source_px[..., 1]
    seen = (x >= EDGE_PX) & (x <= width - 1 - EDGE_PX) & (y >= EDGE_PX) & (y <= height - 1 - EDGE_PX)
    whole = Place(source, source_px, seen.astype(np.float32))
    return whole if mask is None else Place(source, source_px, whole.seen * (at_nodes(mask, whole) > 0.5), mask)


def _flow(first: Float32, second: Float32, both: Float32) -> Float32:
    """(2, rows, cols) down and across, from the nodes of one picture to the other's; known where `both` show something,
    and spread from there.
    """
    search = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_FAST)
    flow = np.asarray(search.calc(_gray(first), _gray(second), None), np.float32)  # type: ignore[call-overload]
    y, x = np.indices(first.shape, np.float32)
    misfit = _read(second, x + flow[..., 0], y + flow[..., 1]) - first
    near = np.hypot(flow[..., 0], flow[..., 1]) < FLOW_MAX_NODES
    known = cv2.erode(both, np.ones((2 * FLOW_GUARD_NODES + 1,) * 2, np.uint8)) * near
    return np.moveaxis(spread(flow, known / (1 + (misfit / MISFIT_LEVELS) ** 2)), 2, 0)[::-1]


def _likeness(first: Float32, second: Float32, both: Float32) -> Float32:
    """How alike two pictures (rows, cols) are around each node, 0 to 1, by what `both` show: how much smaller than
    their own contrast their difference is. Textures a fraction of a pixel apart are alike, however much that changes.
    """
    window = (LIKENESS_NODES, LIKENESS_NODES)
    share = np.maximum(cv2.blur(both, window), 1e-3)

    def mean(values: Float32) -> Float32:
        return np.asarray(cv2.blur(values * both, window) / share, np.float32)

    contrast = sum(mean(picture**2) - mean(picture) ** 2 for picture in (first, second))
    return np.asarray((1 - mean((first - second) ** 2) / (contrast + MISFIT_LEVELS**2)).clip(0, 1), np.float32)


def _read(values: Float32, x: Float32, y: Float32) -> Float32:
    """Bilinear values of a grid (rows, cols) at x and y; clamped at its edges."""
    found = cv2.remap(np.ascontiguousarray(values), x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
    return np.asarray(found, np.float32)


def _gray(levels: Float32) -> UInt8:
    return np.asarray(levels.clip(0, 255), np.uint8)
