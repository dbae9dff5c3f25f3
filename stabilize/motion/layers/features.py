"""Describe how the cells of the tracking grid move during a few seconds, as the input of `layers.classifier`.

Nothing here is a decision. After any change, train the classifier again: `python -m benchmarks.quality.world --save`.
There are m steps (`layers.cell_flow`) and c cells, and lengths are pixels of the analysed frames.

Evidence is collected per cell, because tracks merge or end under shake while a mount stays in its region.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float32
from stabilize.motion.layers.cell_flow import (
    TINY,
    Cells,
    Flow,
    affine_basis,
    affine_flow,
    flow_and_weight,
    sample_cells,
)
from stabilize.motion.tracking.corners import CELL_PX

ANCHORS = 96  # number of cells with which every cell is compared
NOISE_PX = 0.05  # Shorter lengths count as nearly equal.
TOLERANCE_PX, RELATIVE_TOLERANCE = 0.3, 0.1  # within which a cell follows a motion
AFFINITY_SHARPNESS = 8  # An affinity falls by the factor e at the inverse of this squared distance.


@dataclass(frozen=True, slots=True)
class CellGraph:
    """The cells of a window, and how they are related."""

    features: Float32
    """(c, f) how each cell moves, and how far the cells that move like it extend."""
    anchors: NDArray[np.intp]
    """(ANCHORS,) a sample of the tracked cells. Comparing with all would take a time in the square of their number."""
    affinity: Float32
    """(4, c, ANCHORS) weights of a mean over the anchors that move like a cell, shake like it, are near it, or all."""


def describe_cells(steps: Cells, coherence: Float32) -> CellGraph:
    """Describe three or more steps (m, rows, cols), given the `geometry.coherence` (k, h, w) of their frames."""
    grid, cells = steps.shape[1:], steps.reshape(len(steps), -1)
    flow, weight = flow_and_weight(steps)
    pair_weight, cell_weight = np.minimum(weight[1:], weight[:-1]), weight.mean(axis=0)
    dominant = affine_flow(flow, weight, grid)

    anchors = sample_cells(np.sqrt(cell_weight), ANCHORS)
    _, x, y = basis = affine_basis(grid)
    by_velocity = _squared_distances(flow, dominant, weight, anchors)
    by_shake = _squared_distances(np.diff(flow, axis=0), np.diff(dominant, axis=0), pair_weight, anchors)
    by_place = (x[:, None] - x[anchors]) ** 2 + (y[:, None] - y[anchors]) ** 2
    affinity = np.exp(-AFFINITY_SHARPNESS * np.array([by_velocity, by_shake, by_place, 0 * by_place])) + TINY
    areas = affinity[:3].mean(axis=2)
    affinity /= affinity.sum(axis=2, keepdims=True)

    # The cells that move like a cell are its layer. Their mean flow has less noise than its own.
    layer_flow = (weight * flow)[:, anchors] @ affinity[0].T / (weight[:, anchors] @ affinity[0].T)
    spreads = np.abs(affinity[:2] @ basis[1:, anchors].T ** 2 - (affinity[:2] @ basis[1:, anchors].T) ** 2)
    alternations = np.array([_alternation(one, weight) for one in (flow, flow - dominant)])
    features = [
        *(size for one in (flow, flow - dominant, layer_flow) for size in _describe_motion(one, weight, pair_weight)),
        _log_size(flow - layer_flow, weight),
        _log_size(cells["error"], weight),
        _mean(np.abs(flow) < TOLERANCE_PX / 2, weight),
        *alternations,
        # The few cells on a border would be lost in a mean, so all cells also get the third largest value.
        *(np.full_like(x, value) for value in np.sort(alternations[:, anchors])[:, -3]),
        *_describe_shading(steps, (0, flow, dominant)),
        *(cv2.resize(one, grid[::-1], interpolation=cv2.INTER_AREA).ravel() for one in _lasting(coherence)),
        *np.sqrt([cell_weight, *areas, *spreads.min(axis=2), *spreads.max(axis=2)]),
        *np.sort([x**2, y**2], axis=0),  # Sorted values do not depend on how the frame is rotated.
        *(np.full_like(x, np.log(count)) for count in cells.shape),
    ]
    return CellGraph(np.stack(features, axis=1, dtype=np.float32), anchors, affinity)


def _describe_motion(flow: Flow, weight: Float32, pair_weight: Float32) -> list[Float32]:
    """Return the logarithms (c,) of the travel, speed and acceleration, and of the last two across the travel.

    A mount rattles without travelling. A train travels, but unlike a hand-held camera, it does not sway.
    """
    travel, acceleration = (
        _mean(flow, weight * np.hanning(len(flow) + 2)[1:-1, None].astype(np.float32)),
        np.diff(flow, axis=0),
    )
    to_travel_axes = np.exp(-1j * np.angle(travel)).astype(np.complex64)
    return [
        np.log(np.abs(travel) + NOISE_PX),
        *(_log_size(one, weight) for one in (flow, (flow * to_travel_axes).imag)),
        *(_log_size(one, pair_weight) for one in (acceleration, (acceleration * to_travel_axes).imag)),
    ]


def _describe_shading(steps: Cells, flows: tuple[Flow | int, ...]) -> list[Float32]:
    """Return how badly (c,) each flow (m, c) explains the change of the blurred image, and that image's contrast.

    Tracks favour sharp detail, so a net or dirt can have most of them. Those vanish in the blur, whereas the shading
    of a plain wall remains. The test is brightness constancy (Horn and Schunck 1981).
    """
    level, change = _blur(steps["level"]), _blur(steps["change"])
    down, across = np.reshape(np.gradient(level + change / 2, CELL_PX, axis=(1, 2)), (2, len(steps), -1))
    change = change.reshape(down.shape)
    errors = (change + flow.real * across + flow.imag * down for flow in flows)
    return [_log_size(one, np.ones_like(change)) for one in (*errors, np.hypot(across, down))]


def _blur(images: Float32) -> Float32:
    """Filter each image (m, rows, cols) with the binomial kernel of 3x3 taps."""
    padded = np.pad(images, ((0, 0), (1, 1), (1, 1)), "reflect")
    across = padded[..., :-2] + 2 * padded[..., 1:-1] + padded[..., 2:]
    return np.asarray((across[:, :-2] + 2 * across[:, 1:-1] + across[:, 2:]) / 16, np.float32)


def _alternation(flow: Flow, weight: Float32) -> Float32:
    """Return how much (c,) the size of a flow (m, c) varies over time, apart from noise: its autocovariance.

    The border between two layers moves with the front one, and the cells that it crosses show each in turn.
    """
    deviation = np.log(np.abs(flow) + NOISE_PX) - _log_size(flow, weight)
    return np.asarray(np.sqrt(_mean(deviation[2:] * deviation[:-2], weight[2:] * weight[:-2]).clip(0)))


def _lasting(coherence: Float32) -> tuple[Float32, Float32]:
    return coherence.clip(0).mean(axis=0), coherence.clip(0).min(axis=0)


def _squared_distances(flow: Flow, dominant: Flow, weight: Float32, anchors: NDArray[np.intp]) -> Float32:
    """Return how differently (c, ANCHORS) cells and anchors deviate from a dominant flow (m, c), from 0 to 4."""
    residual = flow - dominant
    squared_tolerance = (TOLERANCE_PX + RELATIVE_TOLERANCE * np.abs(dominant)) ** 2
    x, y = np.array([residual.real, residual.imag]) / np.sqrt(np.abs(residual) ** 2 + squared_tolerance)
    weighted, energy = np.vstack([weight * x, weight * y]), weight * (x * x + y * y)
    total = energy.T @ weight[:, anchors] + weight.T @ energy[:, anchors] - 2 * weighted.T @ weighted[:, anchors]
    return np.asarray(total / (weight.T @ weight[:, anchors]))


def _log_size(values: Flow | Float32, weight: Float32) -> Float32:
    """Return the mean logarithm (c,) of the magnitudes (m, c), on which a few wrong matches have little effect."""
    return _mean(np.log(np.abs(values) + NOISE_PX), weight)


def _mean(values: NDArray[Any], weight: Float32) -> Float32:
    return np.asarray((weight * values).sum(axis=0) / weight.sum(axis=0))
