"""Decide which of two layers is the world, from all the blocks of a shot in which both appear.

`layers.world_classifier` gives the odds from their traits. The other layer is a *rider* (a mount, a net, drops on
glass) if it stays near one place, however it rattles. The near and far parts of one scene are not distinct layers,
because they move alike where they meet.

See "Layers" in docs/method.md.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, replace

import cv2
import numpy as np

from stabilize.core import Float
from stabilize.motion.layers.split import TINY, Layer
from stabilize.motion.layers.traits import Traits, cell_moments, describe_layer, typical_displacement
from stabilize.motion.layers.world_classifier import bundled_classifier
from stabilize.motion.layers.world_parameters import WorldParameters

LayerPair = tuple[Layer, Layer]


@dataclass(frozen=True, slots=True)
class WorldChoice:
    """The roles of a block's two layers. The numbers run from 0 to 1."""

    is_first: bool
    """Whether the first layer is more likely the world than the second."""
    confidence: float
    """Confidence that the layers are distinct and that this choice is right."""
    rides: float
    """Confidence that the other layer then is a rider, and not something that passes or a subject."""
    ambiguity: float
    """How clearly the layers shake differently while either could be the world."""
    shaking_area: float
    """Fraction of the frame that the other layer covers, if it shakes."""


def distinctness(layers: LayerPair, grid: tuple[int, int], parameters: WorldParameters) -> float:
    """Return from 0 to 1 how clearly two layers have different motions and different shake where they meet."""
    first, second = layers
    near_first, near_second = (
        cv2.GaussianBlur(layer.occupancy.reshape(grid), (0, 0), parameters.border_sigma_cells) for layer in layers
    )
    border = cell_moments(np.multiply(near_first, near_second, dtype=float).ravel(), grid)
    relative = first.motion - second.motion
    sizes = [layer.occupancy.sum() for layer in layers]
    scatter_px = np.exp(np.average(np.log([layer.scatter_px for layer in layers]), weights=sizes))
    relative_px, *own_px = (
        typical_displacement(np.diff(one, axis=0), border) for one in (relative, first.motion, second.motion)
    )
    return (
        _ramp(np.hypot(typical_displacement(relative, border), relative_px) / scatter_px, parameters.separations)
        * _ramp(relative_px / max(*own_px, TINY), parameters.independent_fractions)
        * _ramp(min(sizes), parameters.layer_cells)
    )


def compare_layers(
    layers: LayerPair,
    shot: Collection[tuple[LayerPair, float]],
    grid: tuple[int, int],
    lies_on_its_side: bool,
    parameters: WorldParameters,
) -> tuple[Traits, Traits, float] | None:
    """Return the traits of a block's layers and, from 0 to 1, how distinct they are; None if they are not.

    Args:
        layers: Those of the block.
        shot: The layers and `distinctness` of the blocks around it, in their order and including itself.
        grid: Rows and columns of cells.
        lies_on_its_side: Whether players show the rows as columns.
        parameters: The thresholds.
    """
    if all(value <= parameters.mean_distinctness[0] for _, value in shot):  # the usual case, and a quick test
        return None
    sightings, distinct = [], []
    for others, others_distinct in shot:
        likeness = _likeness(layers, others, parameters)
        if others is layers or abs(likeness) > parameters.likeness_min:
            sightings.append(others if likeness >= 0 else others[::-1])
            distinct.append(others_distinct)
    is_distinct = _ramp(float(np.mean(distinct)), parameters.mean_distinctness)
    if not is_distinct:
        return None
    first, second = (
        describe_layer(one, distinct, grid, lies_on_its_side, parameters) for one in zip(*sightings, strict=True)
    )
    is_distinct *= _can_be_told_apart(first, second, parameters)
    return (first, second, is_distinct) if is_distinct else None


def choose_world(first: Traits, second: Traits, is_distinct: float, parameters: WorldParameters) -> WorldChoice:
    """Return the roles of two layers, from the result of `compare_layers`."""
    log_odds = bundled_classifier().log_odds(first, second)
    log_odds += parameters.graphics_log_odds * (
        _is_graphics(second, first, parameters) - _is_graphics(first, second, parameters)
    )
    log_odds *= max(_move_unlike(first, second, parameters), parameters.alike_weight)
    # Following the calmer layer by mistake leaves the video as it is, whereas following the other one adds shake.
    first_is_calmer = (second.shake_px - first.shake_px) / (first.shake_px + second.shake_px + parameters.shakes_px[0])
    advantage = log_odds + parameters.calm_log_odds * first_is_calmer
    world, other = (first, second) if advantage > 0 else (second, first)
    is_decidable = 1 - _may_be_page(other, parameters)
    is_no_subject = max(
        _ramp(other.reach, parameters.rider_reaches),
        _ramp(other.spread, parameters.full_spreads),
        1 - _ramp(other.opacity, parameters.solid_opacities),
    )
    # The choice hardly changes the output unless one layer shakes and one stays.
    matters = max(_shakes_as_one(first, parameters), _shakes_as_one(second, parameters))
    matters *= max(_stays(first, second, parameters), _stays(second, first, parameters))
    certainty = _ramp(abs(log_odds), parameters.certain_log_odds)
    # An uncertain choice is applied only where it is also reported. Elsewhere, the camera fit decides.
    is_decided = max(certainty, matters * _ramp(abs(advantage), parameters.decisive_log_odds))
    return WorldChoice(
        is_first=advantage > 0,
        confidence=is_distinct * is_decidable * is_decided,
        rides=_stays(other, world, parameters) * is_no_subject,
        ambiguity=is_distinct * (1 - is_decidable * certainty) * matters,
        shaking_area=other.area * _ramp(other.shake_px, parameters.shakes_px),
    )


def _is_graphics(layer: Traits, other: Traits, parameters: WorldParameters) -> float:
    """Return how clearly a layer is a small still patch in a frame that otherwise shakes as one.

    The classifier has seen few cameras that only vibrate, and takes such a scene for a rattling mount.
    """
    size_ratio = max(layer.match_fraction / (other.match_fraction + TINY), layer.spread / (other.spread + TINY))
    is_small = 1 - _ramp(size_ratio, parameters.graphics_size_ratios)
    is_still = 1 - _ramp(layer.speed_px, parameters.rider_travels_px)
    is_solid = _ramp(other.opacity, parameters.solid_opacities)
    return is_small * is_still * is_solid * _ramp(other.shake_px / other.scatter_px, parameters.clean_ratios)


def favour_shaking(parameters: WorldParameters) -> WorldParameters:
    """Return the parameters for a video whose scene is known to shake: no still layer is the world, or a page."""
    return replace(parameters, calm_log_odds=-parameters.shaking_log_odds, page_areas=(1.0, 2.0))


def _may_be_page(layer: Traits, parameters: WorldParameters) -> float:
    """Return how much a layer looks like a still page around a video. No motion tells that from a rigid cockpit."""
    surrounds = _ramp(layer.spread, parameters.page_spreads) * (1 - layer.interleaved)
    is_solid = _ramp(layer.coarse_area, parameters.page_areas) * _ramp(layer.opacity, parameters.solid_opacities)
    return surrounds * is_solid * (1 - _ramp(layer.speed_px, parameters.rider_travels_px))


def _can_be_told_apart(first: Traits, second: Traits, parameters: WorldParameters) -> float:
    """Return from 0 to 1 whether the motions of two layers allow a choice.

    The bands of a vibrating sensor move alike and blend into each other. Where both layers cross the frame, a cell
    shows neither for long, and the camera fit knows more from its tracks.
    """
    are_clean = _ramp(min(one.shake_px / one.scatter_px for one in (first, second)), parameters.clean_ratios)
    both_cross = _ramp(min(first.travel_px, second.travel_px), parameters.crossing_travels_px)
    return max(_move_unlike(first, second, parameters), are_clean) * (1 - both_cross)


def _move_unlike(first: Traits, second: Traits, parameters: WorldParameters) -> float:
    travels_px, shakes_px = (first.travel_px, second.travel_px), (first.shake_px, second.shake_px)
    ratio = max(max(both) / (min(both) + parameters.shakes_px[0]) for both in (travels_px, shakes_px))
    return _ramp(ratio, parameters.unlike_ratios)


def _stays(layer: Traits, other: Traits, parameters: WorldParameters) -> float:
    """Return how clearly a layer keeps its place. The other one drags the matches whose windows show both."""
    dragged_px = parameters.drag_fraction * layer.interleaved * other.travel_px
    return 1 - _ramp(layer.travel_px - dragged_px, parameters.rider_travels_px)


def _shakes_as_one(layer: Traits, parameters: WorldParameters) -> float:
    is_rigid = _ramp(layer.shake_px / layer.scatter_px, parameters.shake_scatter_ratios)
    return is_rigid * _ramp(layer.shake_px, parameters.shakes_px)


def _likeness(layers: LayerPair, others: LayerPair, parameters: WorldParameters) -> float:
    """Return 1 if two blocks show the same layers, -1 if they do so in the other order, and 0 if neither."""
    one, other = (first.occupancy - second.occupancy for first, second in (layers, others))
    by_border = _cosine(one - one.mean(), other - other.mean())
    if abs(by_border) > parameters.likeness_min:
        return by_border
    # Dirt is tracked wherever the scene behind it is plain, so in a pan only its low speed and rough place remain.
    speeds_px = np.array([[np.abs(layer.motion[:, 0]).mean() for layer in pair] for pair in (layers, others)]) + TINY
    slower, others_slower = speeds_px.argmin(axis=1)
    is_much_slower = _ramp((speeds_px.max(axis=1) / speeds_px.min(axis=1)).min(), parameters.travel_ratios)
    by_speed = is_much_slower * _cosine(layers[slower].occupancy, others[others_slower].occupancy)
    return by_speed if slower == others_slower else -by_speed


def _cosine(one: Float, other: Float) -> float:
    return float(one @ other / (np.linalg.norm(one) * np.linalg.norm(other) + TINY))


def _ramp(value: float, ends: tuple[float, float]) -> float:
    return float(np.interp(value, ends, (0, 1)))
