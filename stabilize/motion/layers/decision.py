"""Decide which matches of a window show the background. See "Layers" in docs/internals/method.md.

`layers.classifier` gives each cell a prior for the whole window, from which the background's motion is fitted. A cell
at the edge of a mount, or behind a net, shows now one layer and now the other. So each match updates the prior of its
cell by Bayes' rule, with its deviation from that motion. There are m steps (`layers.cell_flow`) and c cells.
"""

from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float, Float32
from stabilize.motion.fitting.models import robust_weight
from stabilize.motion.layers.cell_flow import TINY, Cells, Flow, affine_flow, flow_and_weight
from stabilize.motion.layers.classifier import BACKGROUND, MOVER, RIDER, bundled_weights, classify_cells
from stabilize.motion.layers.doubt import weigh_doubt
from stabilize.motion.layers.features import RELATIVE_TOLERANCE, TOLERANCE_PX, CellGraph, describe_cells
from stabilize.motion.layers.parameters import ClassifierParameters
from stabilize.motion.layers.riders import Separation, separate_rider
from stabilize.motion.tracking.view import Mask

BEST_FRACTION = 0.05  # The classifier is trained to take at least this fraction of the cells for background.
SUREST_POWER = 10  # of the probability of background, which leaves out the cells that only might be


@dataclass(frozen=True, slots=True)
class WindowLayers:
    """What the matches of a window show."""

    prior: Float32
    """(3, c) probability of each class of `layers.classifier` in each cell."""
    posterior: Float32
    """(m, 3, c) the same for each match."""
    ambiguity: float
    """From 0 to 1, how open it is which of two layers is the background."""
    rattle: float
    """Fraction of the frame that is covered by riders which move in it."""
    overlay: Mask
    """The blocks of `geometry.coherence` that show a rider which is fixed to the frame."""
    separated: Float
    """(m,) from 0 to 1, how far the matches of each step were assigned by `layers.riders` instead of by their cells."""
    sway: Float32
    """(c,) from 0 to 1, how clearly each cell moves to and fro by itself, instead of passing the background."""
    inertia: Float32
    """(c,) from 0 to 1, how clearly that motion continues from one step to the next, unlike noise or jello."""
    sliding: Float32
    """(c,) from 0 to 1, how clearly each cell's layer slides through an outline that stays with the other layer."""


def decide_layers(
    steps: Cells,
    coherence: Float32,
    scene_shakes: bool,
    parameters: ClassifierParameters,
    *,
    separates_riders: bool = True,
    previous: WindowLayers | None = None,
) -> WindowLayers:
    """Classify steps (m, rows, cols) as `describe_cells` takes them. With `scene_shakes`, calm cells are riders.

    With `separates_riders`, `layers.riders` may assign single matches where a rider and the scene share their cells.
    `previous` is the result of the shot's previous window.
    """
    grid = steps.shape[1:]
    flow, weight = flow_and_weight(steps)
    graph = describe_cells(steps, coherence)
    logits = classify_cells(graph, bundled_weights())
    prior = _normalise(np.asarray(np.exp(logits - logits.max(axis=0)) + TINY, np.float32))
    best = np.quantile(prior[:, graph.anchors], 1 - BEST_FRACTION, axis=1)
    doubt = weigh_doubt(graph, prior[BACKGROUND], float(best[BACKGROUND]), parameters.doubt)
    if not scene_shakes:
        prior[BACKGROUND] *= np.exp(doubt.log_odds)
    # The fraction of the time in which each cell accelerates.
    shakes = np.average(np.abs(np.diff(flow, axis=0)) > parameters.noise_px, 0, weight[1:] * weight[:-1])
    # Unless the user says otherwise, a calm layer is preferred: following it by mistake at least adds no shake.
    relative_shake = (shakes - shakes[graph.anchors].mean()) / (shakes[graph.anchors].max() + TINY)
    shaking_log_odds = parameters.shaking_log_odds if scene_shakes else -parameters.calm_log_odds
    prior[BACKGROUND] *= np.exp(shaking_log_odds * relative_shake.clip(-1, 1))
    prior = _normalise(prior)
    # Some layer must be the background. If neither the classifier nor that preference finds one, the evidence against
    # all is discounted.
    best_background = max(best[BACKGROUND], np.quantile(prior[BACKGROUND, graph.anchors], 1 - BEST_FRACTION))
    # It must also have enough matches to be measured, which the noise of a plain sky around an aircraft has not. Cells
    # that stand still gain nothing from that, because a logo in the dark says nothing about the camera.
    measurable = min(best_background, _least_of_best(prior[BACKGROUND], weight.mean(axis=0), parameters))
    raised = np.where(2 * shakes > 1, measurable, best_background)
    prior[BACKGROUND] *= np.maximum(parameters.best_odds_min * (1 - raised) / raised, 1)
    prior = _normalise(prior)

    is_rider, posterior = np.zeros(len(shakes), bool), np.tile(prior, (len(steps), 1, 1))
    if prior[RIDER].max() > parameters.certain_range[0]:  # Otherwise the fit would change nothing.
        is_outlier = _outliers(steps, prior[BACKGROUND] ** 3) * (weight > 2 * TINY)  # 0 without a match
        # An outlier may also lie on a mover, so it is evidence of a rider only as far as the window has a large one.
        has_riders = np.interp(best[RIDER], parameters.certain_range, (0, 1))
        posterior[:, RIDER] *= parameters.outlier_odds ** (has_riders * (2 * is_outlier - 1))
        is_rider = (prior[RIDER] > parameters.certain_range[0]) & (2 * np.average(is_outlier, 0, weight) > 1)
    posterior = _normalise(posterior)
    may_have_rider = np.quantile(prior[RIDER, graph.anchors], 1 - BEST_FRACTION) > parameters.riders.prior_min
    separation = separate_rider(steps, prior, parameters.riders) if separates_riders and may_have_rider else None
    if separation is not None:
        posterior = _apply_separation(prior, posterior, separation, flow)
    is_fixed = is_rider & (2 * np.average(np.abs(flow) < 2 * parameters.noise_px, 0, weight) > 1)
    fixed_blocks = cv2.resize(is_fixed.reshape(grid).astype(np.uint8), coherence.shape[:0:-1]) > 0
    rider_doubt = float(np.interp(min(1 - best[BACKGROUND], best[RIDER]), parameters.ambiguity_range, (0, 1)))
    # Without a certain background, what seems to sway may be the scene.
    is_sure = float(np.interp(best[BACKGROUND], parameters.doubt.sure_range, (0, 1)))
    sway, inertia = _sway(steps, prior[BACKGROUND], parameters)
    return WindowLayers(
        prior,
        posterior,
        ambiguity=max(rider_doubt, doubt.amount),
        rattle=float(np.mean(is_rider & (2 * shakes > 1))),
        overlay=fixed_blocks & (np.median(coherence, axis=0) > parameters.coherence_min),
        separated=np.zeros(len(steps)) if separation is None else separation.confidence,
        sway=is_sure * sway,
        inertia=inertia,
        sliding=_sliding(graph, previous, parameters),
    )


def _sliding(graph: CellGraph, previous: WindowLayers | None, parameters: ClassifierParameters) -> Float32:
    """Return `WindowLayers.sliding`.

    While a screen's image hardly moves, a window has little evidence. So it remains a screen until that is reversed.
    """
    outline_stays = -graph.feature("outline_by_matches")
    # The outline of a runner changes as if it stayed behind, but a screen also has the scene on both sides.
    is_enclosed = np.interp(graph.feature("max_enclosure"), parameters.screen_enclosure_range, (0, 1))
    sliding = is_enclosed * np.interp(outline_stays, parameters.sliding_range, (0, 1))
    if previous is not None:
        is_consistent = np.interp(outline_stays, parameters.still_sliding_range, (0, 1))
        sliding = np.maximum(sliding, is_consistent * previous.sliding)
    return np.asarray(sliding, np.float32)


def _sway(steps: Cells, background: Float32, parameters: ClassifierParameters) -> tuple[Float32, Float32]:
    """Return `WindowLayers.sway` and `inertia`, given each cell's probability (c,) of background."""
    if background.min() > 1 - parameters.apart_range[0]:  # It matters only for foreground.
        return np.zeros_like(background), np.zeros_like(background)
    flow, weight = flow_and_weight(steps)
    relative = weight * (flow - affine_flow(flow, weight * background**3, steps.shape[1:]))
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


def _apply_separation(prior: Float32, posterior: Float32, separation: Separation, flow: Flow) -> Float32:
    """Blend the probabilities (m, 3, c) of some matches (m, c) with those that a separation gives them."""
    if separation.is_confused:  # Then the classifier has taken the scene for a rider or a mover.
        deviation = _deviation(flow, separation.scene_flow)
        rider = np.maximum(separation.rider, prior[RIDER] * deviation)
        mover = posterior[:, MOVER] * deviation
    else:
        rider = np.maximum(separation.rider, posterior[:, RIDER])
        mover = posterior[:, MOVER] / (posterior[:, MOVER] + posterior[:, BACKGROUND])
    separated = np.empty_like(posterior)
    separated[:, RIDER] = rider
    separated[:, MOVER] = (1 - rider) * mover
    separated[:, BACKGROUND] = (1 - rider) * (1 - mover)
    return np.asarray(posterior + separation.confidence[:, None, None] * (separated - posterior), np.float32)


def _least_of_best(probability: Float32, weight: Float32, parameters: ClassifierParameters) -> float:
    """Return the probability (c,) down to which cells are needed for `background_weight_min`, or half of all weight."""
    order = np.argsort(-probability)
    cumulative_weight = np.cumsum(weight[order])
    needed = np.minimum(parameters.background_weight_min, cumulative_weight[-1] / 2)
    return float(probability[order[np.searchsorted(cumulative_weight, needed)]])


def _outliers(steps: Cells, membership: Float32) -> Float32:
    """Return from 0 to 1 how clearly each match (m, c) deviates from the layer to which some cells (c,) belong."""
    flow, weight = flow_and_weight(steps)
    return _deviation(flow, affine_flow(flow, weight * membership, steps.shape[1:]))


def _deviation(flow: Flow, layer_flow: Flow) -> Float32:
    """Return from 0 to 1 how clearly each match (m, c) deviates from the motion (m, c) of a layer."""
    tolerance_px = TOLERANCE_PX + 2 * RELATIVE_TOLERANCE * np.abs(layer_flow)  # parallax and blur grow with the motion
    return np.asarray(1 - robust_weight(np.abs(flow - layer_flow) / tolerance_px, 1), np.float32)


def _normalise(odds: Float32) -> Float32:
    return np.asarray(odds / odds.sum(axis=-2, keepdims=True))
