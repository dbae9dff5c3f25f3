"""Decide which of two layers is the world, from all the blocks of a shot in which both appear.

The world spans the frame and reaches its edges. Unless the camera is on a tripod, it also shakes as one and travels
through the frame over seconds. A *rider* (a mount, a net, drops on glass) stays near one place, however it rattles.
The near and far parts of one scene are not distinct layers, because they move alike where they meet.

See "Layers" in docs/method.md.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from itertools import permutations

import cv2
import numpy as np

from stabilize.core import Float
from stabilize.motion.layers.split import TINY, Layer
from stabilize.motion.layers.traits import Traits, cell_moments, describe_layer, typical_displacement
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


def choose_world(
    layers: LayerPair,
    shot: Iterable[tuple[LayerPair, float]],
    grid: tuple[int, int],
    lies_on_its_side: bool,
    parameters: WorldParameters,
) -> WorldChoice | None:
    """Return the roles of a block's layers, or None if they are not distinct.

    Args:
        layers: Those of the block.
        shot: The layers and `distinctness` of the blocks around it, in their order and including itself.
        grid: Rows and columns of cells.
        lies_on_its_side: Whether players show the rows as columns.
        parameters: The weights of the evidence.
    """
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
    if not is_distinct:
        return None
    log_odds = _world_score(first, second, parameters) - _world_score(second, first, parameters)
    world, other = (first, second) if log_odds > 0 else (second, first)
    doubt = max(_may_be_hidden_scene(other, world, parameters), _may_be_still_scene(other, world, parameters))
    margin = abs(log_odds) * max(_move_unlike(first, second, parameters), parameters.alike_weight)
    is_decided = _ramp(margin, parameters.decisive_log_odds) * (1 - doubt)
    is_no_subject = max(_ramp(other.reach, parameters.rider_reaches), _ramp(other.spread, parameters.full_spreads))
    # Without any shake, snow before a tripod looks just like a smooth flight behind dirty glass.
    has_shake = _ramp(max(first.shake_px, second.shake_px), parameters.shakes_px)
    matters = max(
        max(_shakes_as_one(layer, parameters) * _stays(rest, parameters), _rattles(layer, parameters))
        for layer, rest in permutations((first, second))
    )
    return WorldChoice(
        is_first=log_odds > 0,
        confidence=is_distinct * is_decided * has_shake,
        rides=_stays(other, parameters) * is_no_subject,
        ambiguity=is_distinct * (1 - is_decided) * matters,
        shaking_area=other.area * _ramp(other.shake_px, parameters.shakes_px),
    )


def _world_score(layer: Traits, other: Traits, parameters: WorldParameters) -> float:
    """Return the logarithm of the odds that a layer is the world, up to a constant."""
    extent = (
        parameters.spread_weight * np.log(np.clip(layer.spread, TINY, 1))
        + parameters.reach_weight * np.log(np.clip(layer.reach, TINY, parameters.wide_reaches[1]))
        + parameters.area_weight * np.log(min(layer.area, parameters.area_max))
    )
    is_object = _is_object(layer, other, parameters)
    may_be_scene = _ramp(layer.spread, parameters.wide_spreads) * (1 - is_object)

    travels = _outruns(layer, other, parameters)
    # A large layer that stands perfectly still may be a tripod's view, behind swaying branches or a rocking boat.
    is_larger = _ramp(layer.area / other.area, parameters.area_ratios)
    outweighs = max(is_larger, _ramp(layer.shake_px, parameters.strong_shakes_px), _rattles(other, parameters))
    travel_weight = np.interp(_shakes_as_one(layer, parameters), (0, 1), parameters.travel_weights)
    # If neither travels, the other one may be a vibrating scene behind an overlay, unless this one fills the frame.
    fills_frame = is_larger * _ramp(layer.spread, parameters.full_spreads) * _stays(layer, parameters)
    travel = travel_weight * travels * outweighs * _reaches_edges(layer, parameters)
    # If the camera itself vibrated, whatever travels past would vibrate too, however small it is.
    lacks_rattle = _ramp(other.shake_px / (layer.shake_px + layer.scatter_px), parameters.unlike_ratios)
    beats_rattle = max(may_be_scene * max(travels, fills_frame), lacks_rattle * travels)
    rattle = parameters.rattle_weight * _rattles(other, parameters) * beats_rattle
    # A rattling cockpit explains why the view through its window is small.
    cockpit = parameters.cockpit_weight * _rattles(other, parameters) * _may_be_hidden_scene(layer, other, parameters)
    return float(extent + may_be_scene * travel + rattle + cockpit - parameters.object_weight * is_object)


def _reaches_edges(layer: Traits, parameters: WorldParameters) -> float:
    """Return how likely a layer extends to the edges. Behind dirt, only its most textured parts are tracked."""
    reaches, spans = _ramp(layer.reach, parameters.wide_reaches), _ramp(layer.width, parameters.wide_widths)
    return max(reaches, spans, layer.interleaved)


def _is_object(layer: Traits, other: Traits, parameters: WorldParameters) -> float:
    """Return how clearly a layer moves in front of the other. A still border proves nothing: hills cover clouds."""
    covers = _ramp(layer.in_front, parameters.covering) * (layer.speed_px > other.speed_px)
    # Faint dirt is tracked only against the sky, so a skyline seems to cover it.
    return covers * _ramp(other.area, parameters.large_areas) * (1 - _ramp(layer.width, parameters.skyline_widths))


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


def _may_be_hidden_scene(layer: Traits, other: Traits, parameters: WorldParameters) -> float:
    """Return how much a layer looks like a shaky scene that shows through the other, as in a window or a player."""
    is_scattered = _ramp(layer.spread, parameters.full_spreads) * (1 - _is_object(layer, other, parameters))
    is_behind = max(_ramp(-layer.in_front, parameters.covering), is_scattered)
    is_shaky_scene = _shakes_as_one(layer, parameters) * _outruns(layer, other, parameters)
    return is_behind * is_shaky_scene * _ramp(layer.area, parameters.large_areas)


def _may_be_still_scene(layer: Traits, other: Traits, parameters: WorldParameters) -> float:
    """Return how much a layer looks like a tripod's view behind a rattling one. An overlay would keep to the edges."""
    is_still = 1 - _ramp(layer.speed_px, parameters.rider_travels_px)
    is_central = 1 - _ramp(layer.reach, parameters.rider_reaches)
    return is_still * is_central * _ramp(layer.area, parameters.large_areas) * _rattles(other, parameters)


def _outruns(layer: Traits, other: Traits, parameters: WorldParameters) -> float:
    """Return how clearly a layer travels while the other stays."""
    ratio = layer.travel_px / (other.travel_px + parameters.travel_noise_px)
    # A ticker or rolling credits keep their direction more exactly than even a gimbal does.
    sways = _ramp(layer.sway_px / min(layer.speed_px + TINY, parameters.sway_speed_max_px), parameters.sway_fractions)
    travels = sways * _ramp(ratio, parameters.travel_ratios) * (1 - _rattles(layer, parameters))
    return travels * _stays(other, parameters)


def _stays(layer: Traits, parameters: WorldParameters) -> float:
    return 1 - _ramp(layer.travel_px, parameters.rider_travels_px)


def _rattles(layer: Traits, parameters: WorldParameters) -> float:
    """Return how clearly a layer shakes without getting anywhere, which the view of a hand-held camera rarely does."""
    wanders = _ramp(layer.travel_px / (layer.shake_px + TINY), parameters.travel_shake_ratios)
    return _shakes_as_one(layer, parameters) * _stays(layer, parameters) * (1 - wanders)


def _shakes_as_one(layer: Traits, parameters: WorldParameters) -> float:
    is_rigid = _ramp(layer.shake_px / layer.scatter_px, parameters.shake_scatter_ratios)
    return is_rigid * _ramp(layer.shake_px, parameters.shakes_px)


def _likeness(layers: LayerPair, others: LayerPair, parameters: WorldParameters) -> float:
    """Return 1 if two blocks show the same layers, -1 if they do so in the other order, and 0 if neither."""
    one, other = (first.occupancy - second.occupancy for first, second in (layers, others))
    by_border = _cosine(one - one.mean(), other - other.mean())
    # Dirt is tracked wherever the scene behind it is plain, so in a pan only its low speed and rough place remain.
    speeds_px = np.array([[np.abs(layer.motion[:, 0]).mean() for layer in pair] for pair in (layers, others)]) + TINY
    slower, others_slower = speeds_px.argmin(axis=1)
    is_much_slower = _ramp((speeds_px.max(axis=1) / speeds_px.min(axis=1)).min(), parameters.travel_ratios)
    by_speed = is_much_slower * _cosine(layers[slower].occupancy, others[others_slower].occupancy)
    if abs(by_border) > parameters.likeness_min:
        return by_border
    return by_speed if slower == others_slower else -by_speed


def _cosine(one: Float, other: Float) -> float:
    return float(one @ other / (np.linalg.norm(one) * np.linalg.norm(other) + TINY))


def _ramp(value: float, ends: tuple[float, float]) -> float:
    return float(np.interp(value, ends, (0, 1)))
