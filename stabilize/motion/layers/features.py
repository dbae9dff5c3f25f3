"""Describe how the cells of the tracking grid move during a few seconds, as the input of `layers.classifier`.

Nothing here is a decision. After any change, train the classifier again: `python -m pretraining layers`.
There are m steps (`layers.cell_flow`) and c cells, and lengths are pixels of the analysed frames.

Evidence is collected per cell, because tracks merge or end under shake while a mount stays in its region.
"""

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
    blur_cells,
    flow_and_weight,
    sample_cells,
)
from stabilize.motion.layers.enclosure import describe_enclosure
from stabilize.motion.tracking.corners import CELL_PX

ANCHORS = 96  # number of cells with which every cell is compared
NOISE_PX = 0.05  # Shorter lengths count as nearly equal.
TOLERANCE_PX, RELATIVE_TOLERANCE = 0.3, 0.1  # within which a cell follows a motion
SWAY_STEPS = 8  # A tremor or a rattle averages out within this time.
AFFINITY_SHARPNESS = 8  # An affinity falls by the factor e at the inverse of this squared distance.

# The columns of `CellGraph.features`. The classifier's weights depend on this order.
FEATURE_NAMES = (
    # The cell's own flow: see `_describe_motion`.
    "own_travel",
    "own_speed",
    "own_lateral_speed",
    "own_acceleration",
    "own_lateral_acceleration",
    # Its residual: its flow minus the dominant affine motion of the frame.
    "residual_travel",
    "residual_speed",
    "residual_lateral_speed",
    "residual_acceleration",
    "residual_lateral_acceleration",
    # The mean flow of its layer, which consists of the cells that move like it.
    "layer_travel",
    "layer_speed",
    "layer_lateral_speed",
    "layer_acceleration",
    "layer_lateral_acceleration",
    # How noisy its flow is, and how often it is nearly zero.
    "deviation_from_layer",
    "tracking_error",
    "resting_fraction",
    # Whether it, or any part of the frame, shows two layers in turn: see `_describe_alternation`.
    "own_alternation",
    "residual_alternation",
    "peak_own_alternation",
    "peak_residual_alternation",
    # Which motion explains the blurred image: see `_describe_shading`.
    "shading_error_at_rest",
    "shading_error_own_flow",
    "shading_error_dominant_flow",
    "shading_contrast",
    # Whether its corners stay at the same pixels, and how well it is tracked.
    "mean_coherence",
    "min_coherence",
    "tracking_weight",
    # The groups of cells that have its velocity, have its shake, or are near it: see `_describe_groups`.
    "velocity_group_size",
    "shake_group_size",
    "nearby_group_size",
    "velocity_group_min_spread",
    "shake_group_min_spread",
    "velocity_group_max_spread",
    "shake_group_max_spread",
    # Its distance from the centre along x and y, sorted so that a rotated frame gives the same values.
    "min_squared_offset",
    "max_squared_offset",
    # The amount of evidence, which is the same for all cells.
    "log_step_count",
    "log_cell_count",
    # How far its layer strays, and how smoothly: see `_describe_sway`.
    "layer_excursion",
    "layer_sway_speed",
    "relative_excursion",
    "relative_sway_speed",
    # The part of its layer in the outline between the two main layers: see `layers.enclosure`.
    "layer_side",
    "outline_by_matches",
    "outline_by_shading",
    "min_enclosure",
    "max_enclosure",
    "edge_contact",
    "rectangularity",
    "shake_containment",
    # Whether its layer is a veil, or the scene behind one: see `layers.enclosure`.
    "nearby_shading_agreement",
    "layer_shading_agreement",
    "other_shading_agreement",
    "relative_purity",
)
type Features = dict[str, Float32]
"""Some features (c,), by their names in FEATURE_NAMES."""
BY_VELOCITY, BY_SHAKE, BY_PLACE = range(3)  # indices into the first axis of `CellGraph.affinity`


@dataclass(frozen=True, slots=True)
class CellGraph:
    """The cells of a window, and how they are related."""

    features: Float32
    """(c, f) how each cell moves, and how far the cells that move like it extend: see FEATURE_NAMES."""
    anchors: NDArray[np.intp]
    """(ANCHORS,) a sample of the tracked cells. Comparing with all would take a time in the square of their number."""
    affinity: Float32
    """(4, c, ANCHORS) weights of a mean over the anchors that move like a cell, shake like it, are near it, or all."""

    def feature(self, name: str) -> Float32:
        """Return the column (c,) of the features with this name."""
        return self.features[:, FEATURE_NAMES.index(name)]


def describe_cells(steps: Cells, coherence: Float32) -> CellGraph:
    """Describe three or more steps (m, rows, cols), given the `geometry.coherence` (k, h, w) of their frames."""
    grid = steps.shape[1:]
    flow, weight = flow_and_weight(steps)
    step_count, cell_count = flow.shape
    cell_weight = np.sqrt(weight.mean(axis=0))
    error_px = steps["error"].reshape(flow.shape)
    positions = affine_basis(grid)[1:]
    dominant = affine_flow(flow, weight, grid)
    residual = flow - dominant

    anchors = sample_cells(cell_weight, ANCHORS)
    similarity = _similarities(flow, dominant, weight, positions, anchors)
    affinity = similarity / similarity.sum(axis=2, keepdims=True)

    # The cells that move like a cell are its layer. Their mean flow has less noise than its own.
    membership = affinity[BY_VELOCITY].T
    layer_weight = weight[:, anchors] @ membership
    layer_flow = (weight * flow)[:, anchors] @ membership / layer_weight
    layer_residual = (weight * residual)[:, anchors] @ membership / layer_weight

    features: Features = {
        **_describe_motion("own", flow, weight),
        **_describe_motion("residual", residual, weight),
        **_describe_motion("layer", layer_flow, weight),
        "deviation_from_layer": _log_size(flow - layer_flow, weight),
        "tracking_error": _log_size(error_px, weight),
        "resting_fraction": _mean(np.abs(flow) < TOLERANCE_PX / 2, weight),
        **_describe_alternation("own", flow, weight, anchors),
        **_describe_alternation("residual", residual, weight, anchors),
        **_describe_shading(steps, flow, dominant),
        "mean_coherence": _average_per_cell(coherence.clip(0).mean(axis=0), grid),
        "min_coherence": _average_per_cell(coherence.clip(0).min(axis=0), grid),
        "tracking_weight": cell_weight,
        **_describe_groups(similarity, affinity, positions[:, anchors].T),
        "min_squared_offset": np.min(positions**2, axis=0),
        "max_squared_offset": np.max(positions**2, axis=0),
        "log_step_count": np.full(cell_count, np.log(step_count), np.float32),
        "log_cell_count": np.full(cell_count, np.log(cell_count), np.float32),
        **_describe_sway("layer", layer_flow),
        **_describe_sway("relative", layer_residual),
        **describe_enclosure(steps, dominant),
    }
    columns = [features[name] for name in FEATURE_NAMES]
    return CellGraph(np.stack(columns, axis=1, dtype=np.float32), anchors, affinity)


def _similarities(
    flow: Flow, dominant: Flow, weight: Float32, positions: Float32, anchors: NDArray[np.intp]
) -> Float32:
    """Return `CellGraph.affinity` before its normalisation, from 0 to 1, for cells at the positions (2, c)."""
    x, y = positions
    acceleration = np.diff(flow, axis=0)
    dominant_acceleration = np.diff(dominant, axis=0)
    by_velocity = _squared_distances(flow, dominant, weight, anchors)
    by_shake = _squared_distances(acceleration, dominant_acceleration, _acceleration_weight(weight), anchors)
    by_place = (x[:, None] - x[anchors]) ** 2 + (y[:, None] - y[anchors]) ** 2
    squared_distances = np.array([by_velocity, by_shake, by_place, np.zeros_like(by_place)])
    return np.asarray(np.exp(-AFFINITY_SHARPNESS * squared_distances) + TINY)


def _describe_motion(name: str, flow: Flow, weight: Float32) -> Features:
    """Return the logarithms of the travel (mean velocity), speed and acceleration. Lateral means across the travel.

    A mount rattles without travelling. A train travels, but unlike a hand-held camera, it does not sway.
    """
    taper = np.hanning(len(flow) + 2)[1:-1, None].astype(np.float32)
    travel = _mean(flow, weight * taper)
    acceleration = np.diff(flow, axis=0)
    acceleration_weight = _acceleration_weight(weight)
    to_travel_axes = np.exp(-1j * np.angle(travel)).astype(np.complex64)
    return {
        f"{name}_travel": np.log(np.abs(travel) + NOISE_PX),
        f"{name}_speed": _log_size(flow, weight),
        f"{name}_lateral_speed": _log_size((flow * to_travel_axes).imag, weight),
        f"{name}_acceleration": _log_size(acceleration, acceleration_weight),
        f"{name}_lateral_acceleration": _log_size((acceleration * to_travel_axes).imag, acceleration_weight),
    }


def _describe_sway(name: str, flow: Flow) -> Features:
    """Return the logarithms of how far a flow (m, c) strays from a uniform motion, and of its speed without tremor.

    A hand sways, whereas a mount returns to its place within a few steps. Parallax is uniform, and a crowd is not.
    """
    position = np.cumsum(flow - flow.mean(axis=0), axis=0)
    lag = min(SWAY_STEPS, len(flow) - 1)
    excursion_px = np.abs(position - position.mean(axis=0)).mean(axis=0)
    sway_speed_px = np.abs(position[lag:] - position[:-lag]).mean(axis=0) / lag
    return {
        f"{name}_excursion": np.log(excursion_px + TOLERANCE_PX),
        f"{name}_sway_speed": np.log(sway_speed_px + NOISE_PX),
    }


def _describe_alternation(name: str, flow: Flow, weight: Float32, anchors: NDArray[np.intp]) -> Features:
    """Return how much the size of a flow (m, c) varies over time, apart from noise: the root of its autocovariance.

    The border between two layers moves with the front one, and the cells that it crosses show each in turn.
    """
    deviation = np.log(np.abs(flow) + NOISE_PX) - _log_size(flow, weight)
    autocovariance = _mean(deviation[2:] * deviation[:-2], weight[2:] * weight[:-2])
    alternation = np.sqrt(autocovariance.clip(0))
    # The few cells on a border would be lost in a mean, so all cells also get the third largest value.
    peak = np.sort(alternation[anchors])[-3]
    return {f"{name}_alternation": alternation, f"peak_{name}_alternation": np.full_like(alternation, peak)}


def _describe_shading(steps: Cells, flow: Flow, dominant: Flow) -> Features:
    """Return how badly rest and each flow (m, c) explain the change of the blurred image, and that image's contrast.

    Tracks favour sharp detail, so a net or dirt can have most of them. Those vanish in the blur, whereas the shading
    of a plain wall remains. The test is brightness constancy (Horn and Schunck 1981).
    """
    change = blur_cells(steps["change"])
    midway_level = blur_cells(steps["level"]) + change / 2
    gradients = np.gradient(midway_level, CELL_PX, axis=(1, 2))
    gradient_y, gradient_x = np.reshape(gradients, (2, *flow.shape))
    error_at_rest = change.reshape(flow.shape)
    own_error = error_at_rest + flow.real * gradient_x + flow.imag * gradient_y
    dominant_error = error_at_rest + dominant.real * gradient_x + dominant.imag * gradient_y
    equal_weight = np.ones_like(error_at_rest)
    return {
        "shading_error_at_rest": _log_size(error_at_rest, equal_weight),
        "shading_error_own_flow": _log_size(own_error, equal_weight),
        "shading_error_dominant_flow": _log_size(dominant_error, equal_weight),
        "shading_contrast": _log_size(np.hypot(gradient_x, gradient_y), equal_weight),
    }


def _describe_groups(similarity: Float32, affinity: Float32, anchor_positions: Float32) -> Features:
    """Return the extent of the groups of anchors that resemble each cell.

    A group's size is the root of the fraction of the anchors in it. Its two spreads are the standard deviations of
    their positions (ANCHORS, 2) along x and y.
    """
    size = np.sqrt(similarity.mean(axis=2))
    centroid = affinity @ anchor_positions
    variance = affinity @ anchor_positions**2 - centroid**2
    spread = np.sqrt(np.abs(variance))  # Rounding can make a variance negative.
    return {
        "velocity_group_size": size[BY_VELOCITY],
        "shake_group_size": size[BY_SHAKE],
        "nearby_group_size": size[BY_PLACE],
        "velocity_group_min_spread": spread[BY_VELOCITY].min(axis=1),
        "shake_group_min_spread": spread[BY_SHAKE].min(axis=1),
        "velocity_group_max_spread": spread[BY_VELOCITY].max(axis=1),
        "shake_group_max_spread": spread[BY_SHAKE].max(axis=1),
    }


def _average_per_cell(image: Float32, grid: tuple[int, ...]) -> Float32:
    """Return the mean (c,) of an image (h, w) in each cell of a grid of (rows, cols)."""
    means = cv2.resize(image, grid[::-1], interpolation=cv2.INTER_AREA)
    return np.asarray(means, np.float32).ravel()


def _acceleration_weight(weight: Float32) -> Float32:
    """Return the weight (m - 1, c) of the difference between consecutive steps, which is that of the weaker one."""
    return np.minimum(weight[1:], weight[:-1])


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
