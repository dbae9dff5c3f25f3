"""Describe which of a window's two main layers encloses the other, and with which of them their outline moves.

An outline belongs to the layer in front. A screen or a window is enclosed, and its outline stays with the surround,
whereas an object carries its outline along. A *veil*, such as a net or caustics, has no outline: it has the sharp
detail of its cells, but their shading moves with the scene. These are features for `layers.classifier`, not decisions.

There are m steps (`layers.cell_flow`) and c cells, and lengths are pixels of the analysed frames. A *side* is 1 for the
first layer, -1 for the second one, and 0 where that is not known.
"""

import numpy as np

from stabilize.core import Float32
from stabilize.motion.fitting.models import robust_weight
from stabilize.motion.layers.cell_flow import TINY, Cells, Flow, affine_flow, blur_cells, flow_and_weight
from stabilize.motion.tracking.corners import CELL_PX

DISTINCT_PX = 0.4  # difference of the layers' flows at which a match tells them apart with half of its weight
RELATIVE_DISTINCT = 0.1  # fraction of the flow that is added to that, because parallax and blur grow with it
WEIGHT_MIN = 0.01  # mean weight of the matches at which a cell's side is half known
# Evidence, as a sum of squares, that halves a result. That of the matches is in sides, the other in gray levels.
MATCH_EVIDENCE, SHADING_EVIDENCE = 2.0, 20.0
SHADING_NOISE = 0.5  # gray levels by which the blurred image changes without any motion
VEIL_EVIDENCE = 0.01  # mean fraction of such a change that must be predicted for half of the result


def describe_enclosure(steps: Cells, first: Flow) -> dict[str, Float32]:
    """Return features (c,) of steps (m, rows, cols) with the dominant flow (m, c). All are 0 without a second layer."""
    grid = steps.shape[1:]
    flow, weight = flow_and_weight(steps)
    tolerance_px = DISTINCT_PX + RELATIVE_DISTINCT * np.abs(first)
    deviation = 1 - robust_weight(np.abs(flow - first) / tolerance_px, 1)
    second = affine_flow(flow, weight * deviation * deviation.mean(axis=0) ** 2 + TINY**2, grid)

    midway, half_difference = (first + second) / 2, (first - second) / 2
    squared_half = np.abs(half_difference) ** 2
    match_side = (((flow - midway) * half_difference.conj()).real / (squared_half + TINY)).clip(-1, 1)
    from_layer_px = np.minimum(np.abs(flow - first), np.abs(flow - second))
    distinctness = squared_half / (squared_half + (tolerance_px / 2) ** 2)
    match_weight = weight * distinctness * robust_weight(from_layer_px / tolerance_px, 2)
    sums = np.array([(match_weight * match_side).mean(axis=0), match_weight.mean(axis=0)], np.float32)
    side = sums[0] / (sums[1] + WEIGHT_MIN)
    # Blurring gives a side to the plain cells along the outline too.
    blurred_sum, blurred_weight = blur_cells(sums.reshape(2, *grid))
    side_map = blurred_sum / (blurred_weight + WEIGHT_MIN)
    normal = _gradient(side_map).ravel()

    by_matches = _outline_by_matches(match_side, match_weight, normal, midway, half_difference)
    shading = _shading_changes(steps["level"], steps["change"], midway, half_difference)
    by_shading = _outline_by_shading(shading, normal, half_difference)
    across, down = (_enclosure(side_map, axis) for axis in (1, 0))
    is_first = side > 0
    return {
        "layer_side": side,
        "outline_by_matches": side * by_matches,
        "outline_by_shading": side * by_shading,
        "min_enclosure": np.minimum(across, down),
        "max_enclosure": np.maximum(across, down),
        "edge_contact": side * _edge_side(side_map),
        "rectangularity": np.abs(side) * np.where(is_first, _rectangularity(side_map), _rectangularity(-side_map)),
        "shake_containment": side * _containment(midway, half_difference, match_weight),
        **_describe_veil(steps, side, sums[1], midway, half_difference),
    }


def _gradient(images: Float32) -> Flow:
    """Return the gradient x + iy, per pixel, of one or more images (..., rows, cols) of cells."""
    along_y, along_x = np.gradient(images, CELL_PX, axis=(-2, -1))
    return np.asarray(along_x + 1j * along_y, np.complex64)


def _outline_by_matches(side: Float32, weight: Float32, normal: Flow, midway: Flow, half_difference: Flow) -> float:
    """Return the side of the layer with which the outline moves, from the sides (m, c) of the matches that it crosses.

    An outline that is displaced by d changes the sides by -`normal` . d, where `normal` (c,) is their mean gradient.
    """
    total_weight = weight.sum(axis=0) + TINY
    changes = [side, *((normal.conj() * np.cumsum(one, axis=0)).real for one in (midway, half_difference))]
    observed, by_midway, by_half = (one - (weight * one).sum(axis=0) / total_weight for one in changes)
    return _regress(observed + by_midway, -by_half, weight, MATCH_EVIDENCE)


def _shading_changes(level: Float32, change: Float32, midway: Flow, half_difference: Flow) -> tuple[Float32, Float32]:
    """Return the residual brightness change (m, c) after compensating `midway`, and the first layer's prediction of it.

    This is brightness constancy (Horn and Schunck 1981) in gray levels (m, rows, cols). The second layer predicts the
    opposite.
    """
    gradient = _gradient(np.asarray(level + change / 2, np.float32)).reshape(midway.shape)
    by_midway, by_half = ((gradient.conj() * one).real for one in (midway, half_difference))
    return change.reshape(midway.shape) + by_midway, -by_half


def _outline_by_shading(shading: tuple[Float32, Float32], normal: Flow, half_difference: Flow) -> float:
    """Return the same side from the `_shading_changes` of the cells on the outline."""
    is_outline = (CELL_PX * np.abs(normal)) ** 2
    # A step in which a layer moves far would outweigh all others, and the test is not linear there.
    weight = is_outline / (1 + np.abs(half_difference) ** 2)
    return _regress(*shading, weight, SHADING_EVIDENCE)


def _describe_veil(
    steps: Cells, side: Float32, side_weight: Float32, midway: Flow, half_difference: Flow
) -> dict[str, Float32]:
    """Return how far the blurred image moves with each cell's layer: near the cell, in that layer, and in the other.

    For an opaque layer, these are 1, 1 and -1. For a veil, all are -1, and for the scene behind it, all are 1.
    """
    observed, predicted = _shading_changes(
        blur_cells(steps["level"]), blur_cells(steps["change"]), midway, half_difference
    )
    # Every step of a cell has a limited say, because light that changes by itself fits neither layer.
    weight = 1 / (observed**2 + predicted**2 + SHADING_NOISE**2)
    sums = np.array([(weight * predicted * one).mean(axis=0) for one in (observed, predicted)], np.float32)
    nearby, nearby_evidence = blur_cells(sums.reshape(2, *steps.shape[1:])).reshape(2, -1)

    membership = side_weight * np.array([side, -side]).clip(0)
    membership /= membership.sum(axis=1, keepdims=True) + TINY
    total, evidence = sums @ membership.T
    in_layer = total / (evidence + VEIL_EVIDENCE)
    # A veil shares its cells with the scene, so they change sides.
    purity = membership @ np.abs(side)
    own = np.where(side > 0, 0, 1)
    return {
        "nearby_shading_agreement": side * (nearby / (nearby_evidence + VEIL_EVIDENCE)).clip(-1, 1),
        "layer_shading_agreement": side * in_layer.clip(-1, 1)[own],
        "other_shading_agreement": side * in_layer.clip(-1, 1)[1 - own],
        "relative_purity": side * (purity[0] - purity[1]),
    }


def _regress(observed: Float32, predicted: Float32, weight: Float32, evidence: float) -> float:
    """Return the factor from -1 to 1 on a prediction that best gives the observation; 0 with little evidence."""
    weighted = weight * predicted
    return float(np.clip(np.sum(weighted * observed) / (np.sum(weighted * predicted) + evidence), -1, 1))


def _containment(midway: Flow, half_difference: Flow, weight: Float32) -> float:
    """Return the side of the layer whose shake the other one has too, besides its own.

    Whatever is in the scene shares the camera's shake, and a rider does not. The result is the factor on the half
    difference (m, c) that gives the motion with the least acceleration.
    """
    cell_weight = weight.mean(axis=0) / (weight.mean(axis=0).sum() + TINY)
    by_midway, by_half = (np.diff(one @ cell_weight).view(np.float32) for one in (midway, half_difference))
    # Without this limit, one step with a wrong fit would decide.
    step_weight = 1 / (by_midway**2 + by_half**2 + np.median(by_midway**2 + by_half**2) + DISTINCT_PX**2 / 16)
    return _regress(by_midway, -by_half, np.asarray(step_weight, np.float32), 1.0)


def _enclosure(side_map: Float32, axis: int) -> Float32:
    """Return from 0 to 1 how clearly the other layer lies both before and after each cell (c,) along an axis."""
    enclosure = np.zeros_like(side_map)
    for own in (side_map, -side_map):
        other = (-own).clip(0)
        before = np.maximum.accumulate(other, axis)
        after = np.flip(np.maximum.accumulate(np.flip(other, axis), axis), axis)
        enclosure += own.clip(0) * np.minimum(before, after)
    return enclosure.ravel()


def _edge_side(side_map: Float32) -> float:
    """Return the mean side of the cells at the edges of the frame."""
    return float(np.concatenate([side_map[[0, -1]], side_map[1:-1, [0, -1]]], axis=None).mean())


def _rectangularity(side_map: Float32) -> float:
    """Return the fraction of its bounding box that the first layer fills; a soft box, from the maxima along x and y."""
    cover = side_map.clip(0)
    box = np.minimum.outer(cover.max(axis=1), cover.max(axis=0))
    return float(cover.sum() / (box.sum() + 1))
