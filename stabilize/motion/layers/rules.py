"""The rules that correct the layer classifier.

"Rules of the layers" in docs/internals/decisions.md says what is lost without each, apart from `prefer_shaking_layer`,
which is a setting. A new failure needs training examples (`pretraining.layers`), not another rule.

A `prior` (3, c) is the probability of each class in each cell, and a `posterior` (m, 3, c) that of each match.
"""

import cv2
import numpy as np

from stabilize.core import Float, Float32
from stabilize.motion.fitting.models import robust_weight
from stabilize.motion.layers.cell_flow import TINY, Flow
from stabilize.motion.layers.classifier import BACKGROUND, MOVER, RIDER, normalise
from stabilize.motion.layers.features import RELATIVE_TOLERANCE, TOLERANCE_PX, CellGraph
from stabilize.motion.layers.parameters import ClassifierParameters, DoubtParameters, RiderParameters
from stabilize.motion.layers.riders import separate_rider
from stabilize.motion.layers.window import Window

SUREST_POWER = 10  # of the probability of background, which leaves out the cells that only might be
NEIGHBOURS = np.ones((3, 3), np.uint8)


def prefer_calm_layer(
    graph: CellGraph, background: Float32, best: float, parameters: DoubtParameters
) -> tuple[Float32, float]:
    """Where either of two layers could be the background, prefer the calmer one if it surrounds the other.

    A screen or an object in the scene has the camera's shake and its own, so the calmer layer has the shake that both
    share, and removing that harms neither. Inside a rigid frame it is none, and the video stays as it was.

    Args:
        graph: Gives the two layers of `layers.enclosure`.
        background: (c,) the classifier's probability of background.
        best: The `Window.best` of that.
        parameters: The ramps of the rule.

    Returns:
        What to add to each cell's log odds (c,) of background, and from 0 to 1 how open the choice was.
    """
    side = graph.feature("layer_side")
    membership = np.array([side, -side]).clip(0) ** 2
    area = membership.mean(axis=1)
    weight = membership * graph.feature("tracking_weight") + TINY**2
    weight /= weight.sum(axis=1, keepdims=True)
    log_shake = weight @ (graph.feature("layer_acceleration") + graph.feature("layer_sway_speed")) / 2
    calm, shaky = np.argsort(log_shake)
    probability = weight @ background

    are_distinct = np.interp(area.min(), parameters.area_range, (0, 1))
    are_distinct *= np.interp(np.exp(log_shake[shaky] - log_shake[calm]), parameters.shake_ratio_range, (0, 1))
    is_calm_plausible = np.interp(probability[calm] / (probability.sum() + TINY), parameters.plausible_range, (0, 1))
    # Faint matches that stand still may be blocks that an encoder has left in place.
    calm_weight = weight[calm] @ graph.feature("tracking_weight") ** 2
    is_calm_plausible *= np.interp(calm_weight, parameters.match_weight_range, (0, 1))
    # A screen or an object has the scene on both sides. A calm layer along one edge is more likely a dashboard.
    is_calm_plausible *= np.interp(weight[shaky] @ graph.feature("max_enclosure"), parameters.enclosure_range, (0, 1))
    is_unsure = np.interp(best, parameters.sure_range, (1, 0))
    amount = float(are_distinct * is_calm_plausible * is_unsure)
    return amount * parameters.log_odds * (membership[calm] - membership[shaky]), amount


def prefer_shaking_layer(window: Window, parameters: ClassifierParameters) -> Float32:
    """Return what to add to each cell's log odds (c,) of background if the user or a log says that the scene shakes."""
    shakes = window.shaking_fraction(parameters.noise_px)
    tracked = shakes[window.graph.anchors]
    relative_shake = np.clip((shakes - tracked.mean()) / (tracked.max() + TINY), -1, 1)
    return np.asarray(parameters.shaking_log_odds * relative_shake, np.float32)


def ensure_background(
    window: Window, prior: Float32, classifiers_best: float, parameters: ClassifierParameters
) -> Float32:
    """Return the prior with some layer as the background. If there is none, the evidence against all is discounted.

    That layer must also have enough matches to be measured, which the noise of a plain sky around an aircraft has not.
    `classifiers_best` is the `Window.best` of background before any rule, so that no rule's effect is undone here.
    """
    best, weight = max(classifiers_best, window.best(prior[BACKGROUND])), window.weight.mean(axis=0)
    order = np.argsort(-prior[BACKGROUND])
    needed_weight = min(parameters.background_weight_min, float(weight.sum()) / 2)
    last_needed = order[np.searchsorted(np.cumsum(weight[order]), needed_weight)]
    # Cells that stand still gain nothing from being needed, because a logo in the dark says nothing about the camera.
    is_shaking = 2 * window.shaking_fraction(parameters.noise_px) > 1
    raised = np.where(is_shaking, min(best, prior[BACKGROUND, last_needed]), best)
    odds = prior.copy()
    odds[BACKGROUND] *= np.maximum(parameters.best_odds_min * (1 - raised) / raised, 1)
    return normalise(odds)


def weigh_outliers(
    window: Window, prior: Float32, best_rider: float, parameters: ClassifierParameters
) -> tuple[Float32, Float32]:
    """Update the odds of a rider for each match by Bayes' rule, with its deviation from the background's motion.

    A cell at the edge of a mount, or behind a net, shows now one layer and now the other. `best_rider` is the
    `Window.best` of a rider before any rule.

    Returns:
        The posterior, and from 0 to 1 how clearly each match (m, c) is an outlier.
    """
    posterior = np.tile(prior, (len(window.flow), 1, 1))
    if prior[RIDER].max() <= parameters.certain_range[0]:  # The fit would change nothing.
        return posterior, np.zeros_like(window.weight)
    has_match = window.weight > 2 * TINY
    is_outlier = _deviation(window.flow, window.layer_flow(prior[BACKGROUND])) * has_match
    # An outlier may also lie on a mover, so it is evidence of a rider only as far as the window has a large one.
    has_riders = np.interp(best_rider, parameters.certain_range, (0, 1))
    posterior[:, RIDER] *= parameters.outlier_odds ** (has_riders * (2 * is_outlier - 1))
    return normalise(posterior), is_outlier


def separate_mingled_rider(
    window: Window, prior: Float32, posterior: Float32, parameters: RiderParameters
) -> tuple[Float32, Float]:
    """Where a rider and the scene share all their cells, give each match to the nearer of their motions.

    Returns:
        The new posterior, and from 0 to 1 how far each step (m,) was divided in this way.
    """
    may_have_rider = window.best(prior[RIDER]) > parameters.prior_min
    separation = separate_rider(window, prior, parameters) if may_have_rider else None
    if separation is None:
        return posterior, np.zeros(len(posterior))
    if separation.is_confused:  # Then the classifier has taken the scene for a rider or a mover.
        deviation = _deviation(window.flow, separation.scene_flow)
        rider = np.maximum(separation.rider, prior[RIDER] * deviation)
        mover = posterior[:, MOVER] * deviation
    else:
        rider = np.maximum(separation.rider, posterior[:, RIDER])
        mover = posterior[:, MOVER] / (posterior[:, MOVER] + posterior[:, BACKGROUND])
    separated = np.empty_like(posterior)
    separated[:, RIDER] = rider
    separated[:, MOVER] = (1 - rider) * mover
    separated[:, BACKGROUND] = (1 - rider) * (1 - mover)
    blended = posterior + separation.confidence[:, None, None] * (separated - posterior)
    return np.asarray(blended, np.float32), separation.confidence


def find_sway(window: Window, background: Float32, parameters: ClassifierParameters) -> tuple[Float32, Float32]:
    """Measure how each cell moves against the background, whose probability (c,) is given.

    Returns:
        From 0 to 1, how clearly each cell (c,) moves to and fro by itself, instead of passing the background; and how
        clearly that motion continues from one step to the next, unlike noise or jello.
    """
    if background.min() > 1 - parameters.apart_range[0]:  # It matters only for foreground.
        return np.zeros_like(background), np.zeros_like(background)
    flow, weight = window.flow, window.weight
    relative = weight * (flow - window.layer_flow(background))
    straightness = np.abs(relative.sum(axis=0)) / (np.abs(relative).sum(axis=0) + TINY)
    # Parallax goes to and fro as well, but in step with the camera, and hardly further than the scene moves.
    surest = weight * (background / background.max()) ** SUREST_POWER
    camera_flow = weight * np.average(flow, 1, surest, keepdims=True)
    # Each step has the same say, so that a few wrong matches do not decide.
    norms = np.abs(relative) * np.maximum(np.abs(relative), np.abs(camera_flow))
    correlation = np.abs(np.average(relative * camera_flow.conj() / (norms + TINY**2), 0, weight))
    reverses = np.interp(straightness, parameters.straightness_range, (1, 0))
    sway = reverses * np.interp(correlation, parameters.parallax_range, (1, 0))
    direction = relative / (np.abs(relative) + TINY)
    mean_cosine = np.average((direction[1:] * direction[:-1].conj()).real, 0, weight[1:] * weight[:-1])
    inertia = np.interp(mean_cosine, parameters.inertia_range, (0, 1))
    return sway.astype(np.float32), inertia.astype(np.float32)


def discount_sway(swaying: Float32, background_weight: Float32, parameters: ClassifierParameters) -> Float32:
    """Return the factor (c,) on the weight of each match in the camera fit, given how clearly it sways (rows, cols).

    A screen or a swaying object shows neither the camera's motion nor its acceleration, and passes for parallax
    whenever it reverses direction. So it counts only as far as too little of the `background_weight` (c,) is left.
    """
    with_outline = np.maximum(swaying, parameters.outline_sway * cv2.dilate(swaying, NEIGHBOURS)).ravel()
    is_visible = np.interp(background_weight @ (1 - with_outline), parameters.visible_weight_range, (0, 1))
    return np.asarray((1 - is_visible * with_outline) ** 2, np.float32)


def find_screen(graph: CellGraph, previous: Float32 | None, parameters: ClassifierParameters) -> Float32:
    """Return from 0 to 1 how clearly each cell's layer (c,) slides through an outline that stays with the other layer.

    Such an image is no subject. While it hardly moves, a window has little evidence. So the result of the `previous`
    window holds until that is reversed.
    """
    outline_stays = -graph.feature("outline_by_matches")
    # The outline of a runner changes as if it stayed behind, but a screen also has the scene on both sides.
    is_enclosed = np.interp(graph.feature("max_enclosure"), parameters.screen_enclosure_range, (0, 1))
    sliding = is_enclosed * np.interp(outline_stays, parameters.sliding_range, (0, 1))
    if previous is not None:
        is_consistent = np.interp(outline_stays, parameters.still_sliding_range, (0, 1))
        sliding = np.maximum(sliding, is_consistent * previous)
    return np.asarray(sliding, np.float32)


def _deviation(flow: Flow, layer_flow: Flow) -> Float32:
    """Return from 0 to 1 how clearly each match (m, c) deviates from the motion (m, c) of a layer."""
    tolerance_px = TOLERANCE_PX + 2 * RELATIVE_TOLERANCE * np.abs(layer_flow)  # parallax and blur grow with the motion
    return np.asarray(1 - robust_weight(np.abs(flow - layer_flow) / tolerance_px, 1), np.float32)
