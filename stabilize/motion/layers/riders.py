"""Tell a rider from the scene by its own rigid motion, where the two share their cells.

Behind a net or dirty glass, no cell shows only the scene, so the classifier's most probable background still follows
the rider half of the time. But a rider is flat and sharp, and its motion is easily fitted. The matches that do not
follow it then give the motion of the scene, and each match belongs to the nearer of the two.

There are m steps (`layers.cell_flow`) and c cells, and lengths are pixels of the analysed frames.
"""

from dataclasses import dataclass

import numpy as np

from stabilize.core import Float, Float32
from stabilize.geometry.similarity import real_points
from stabilize.geometry.smoothing import gaussian_mean
from stabilize.motion.fitting.models import robust_weight
from stabilize.motion.layers.cell_flow import TINY, Flow, affine_flow, blur_cells
from stabilize.motion.layers.classifier import BACKGROUND, RIDER
from stabilize.motion.layers.parameters import RiderParameters
from stabilize.motion.layers.window import Window


@dataclass(frozen=True, slots=True)
class Layer:
    """The matches of a window that move together."""

    flow: Flow
    """(m, c) their affine motion."""
    weight: Float32
    """(m, c) the weight with which each match belongs to them."""


@dataclass(frozen=True, slots=True)
class Separation:
    """How the matches of a window divide between a rider and the scene."""

    rider: Float32
    """(m, c) probability that each match shows the rider."""
    scene_flow: Flow
    """(m, c) the affine motion of the scene."""
    confidence: Float
    """(m,) from 0 to 1, how far this division holds in each step."""
    is_confused: bool
    """Whether the classifier took the rider for the background."""


def separate_rider(window: Window, prior: Float32, parameters: RiderParameters) -> Separation | None:
    """Divide the matches, given the classes' probabilities (3, c). None without two such layers."""
    grid, flow, weight, rider_prior = window.grid, window.flow, window.weight, prior[RIDER]
    slowness = robust_weight(np.abs(flow), parameters.rattle_px)
    rider_flow = affine_flow(flow, weight * rider_prior**2 * slowness, grid)
    from_rider_px = np.abs(flow - rider_flow)
    follows = robust_weight(from_rider_px, parameters.tolerance_px)
    rider_weight, scene_weight = weight * follows**2 + TINY, weight * (1 - follows) ** 2 + TINY
    mingling = _mingling(rider_weight, scene_weight, grid, parameters)
    if mingling == 0:
        return None

    # A tracking window that shows both layers gives a mixture of their motions, most often near the sharper rider's.
    usual_px = np.exp(np.average(np.log(from_rider_px + TINY), axis=1, weights=scene_weight, keepdims=True))
    purity = 1 - robust_weight(from_rider_px / usual_px, 1)
    scene_flow = affine_flow(flow, scene_weight * purity * (1 - rider_prior), grid)
    shake_px = _common_acceleration_px(flow - rider_flow, scene_weight, grid)
    shake_apart = np.interp(shake_px, parameters.shake_range_px, (0, 1))
    rides = _rides(Layer(rider_flow, rider_weight), Layer(scene_flow, scene_weight), rider_prior, parameters)
    confidence = mingling * shake_apart * rides
    if confidence == 0:
        return None

    # Where the classifier's background is not the rider, it is the better choice: the other matches include movers.
    background_weight = weight * prior[BACKGROUND] ** 3 + TINY**2
    background_flow = affine_flow(flow, background_weight, grid)
    background_px = _mean_length_px(background_flow - rider_flow, background_weight)
    scene_px = _mean_length_px(scene_flow - rider_flow, scene_weight)
    has_slipped = background_px < scene_px / 3  # at least twice as near to the rider as to the scene
    is_confused = np.median(scene_px) > parameters.distinct_px and has_slipped.mean() > parameters.slipped_fraction
    if not is_confused:
        scene_flow, scene_px = background_flow, background_px

    # The scene's fit may jump to a passing vehicle. Without a limit, the real scene would then go to the rider.
    reach_px = max(parameters.reach_fraction * float(np.median(scene_px)), parameters.tolerance_px)
    from_scene_px = np.minimum(np.abs(flow - scene_flow), reach_px)
    # The likelihood of a deviation from either motion is that of a Cauchy distribution.
    rider_likelihood = 1 / (from_rider_px**2 + parameters.noise_px**2)
    scene_likelihood = 1 / (from_scene_px**2 + parameters.noise_px**2)
    odds = parameters.match_odds * rider_likelihood / scene_likelihood
    # In a step in which both layers happen to move alike, the remaining matches are only noise.
    step_confidence = np.interp(scene_weight.sum(axis=1), parameters.step_weight_range, (0, 1))
    step_confidence *= scene_px > 2 * parameters.noise_px
    return Separation(odds / (1 + odds), scene_flow, confidence * step_confidence, bool(is_confused))


def _mingling(one: Float32, other: Float32, grid: tuple[int, ...], parameters: RiderParameters) -> float:
    """Return from 0 to 1 how far two layers with these weights (m, c) are both measurable, and in the same places."""
    weights = np.array([blur_cells(weight.reshape(-1, *grid).astype(np.float32)) for weight in (one, other)])
    totals = weights.sum(axis=(2, 3), keepdims=True)
    measurability = np.interp(np.median(totals, axis=1).min(), parameters.layer_weight_range, (0, 1))
    overlap = np.median((weights / totals).min(axis=0).sum(axis=(1, 2)))
    return float(measurability * np.interp(overlap, parameters.overlap_range, (0, 1)))


def _rides(rider: Layer, scene: Layer, rider_prior: Float32, parameters: RiderParameters) -> float:
    """Return from 0 to 1 how sure it is that the first layer travels with the camera, and not the second."""
    rider_travel_px, scene_travel_px = _travel_px(rider, parameters), _travel_px(scene, parameters)
    stays = np.interp(rider_travel_px, parameters.travel_range_px, (1, 0))
    scene_travels = np.interp(scene_travel_px, parameters.scene_travel_range_px, (0, 1))
    log_odds = _mean_log_odds(rider_prior, rider) - _mean_log_odds(rider_prior, scene)
    log_odds += parameters.travel_log_odds * scene_travels
    if _speed_px(scene) > _speed_px(rider):  # Without travel, this could as well be a mount before a still scene.
        log_odds -= parameters.calm_log_odds * (1 - scene_travels)
    preference = np.interp(log_odds, parameters.log_odds_range, (0, 1))
    return float(stays * preference)


def _mean_log_odds(probability: Float32, layer: Layer) -> float:
    """Return the log odds of the mean of a probability (c,) over the matches of a layer."""
    mean = np.average(probability, weights=layer.weight.sum(axis=0))
    return float(np.log((mean + TINY) / (1 - mean + TINY)))


def _speed_px(layer: Layer) -> float:
    """Return the median speed of a layer."""
    return float(np.median(_mean_length_px(layer.flow, layer.weight)))


def _mean_length_px(flow: Flow, weight: Float32) -> Float:
    """Return the weighted mean length (m,) of a flow (m, c)."""
    return np.asarray(np.average(np.abs(flow), axis=1, weights=weight))


def _travel_px(layer: Layer, parameters: RiderParameters) -> float:
    """Return the median speed of a layer, after its rattle has been averaged out."""
    velocity = np.average(layer.flow, axis=1, weights=layer.weight).astype(np.complex128)
    smooth_velocity = gaussian_mean(real_points(velocity), parameters.travel_sigma_steps)
    return float(np.median(np.linalg.norm(smooth_velocity, axis=1)))


def _common_acceleration_px(flow: Flow, weight: Float32, grid: tuple[int, ...]) -> float:
    """Return the median acceleration that most of a weighted flow (m, c) shares. Snow and crowds share none."""
    pair_weight = np.minimum(weight[1:], weight[:-1])
    acceleration = affine_flow(np.diff(flow, axis=0), pair_weight, grid)
    return float(np.median(np.abs(np.average(acceleration, axis=1, weights=pair_weight))))
