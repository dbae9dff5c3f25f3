"""Decide which matches of a window show the background. See "Layers" in docs/internals/method.md.

`layers.classifier` gives each cell the probability of each class, and `layers.rules` corrects that. There are m steps
(`layers.cell_flow`) and c cells.
"""

from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float, Float32
from stabilize.motion.layers import rules
from stabilize.motion.layers.cell_flow import Cells
from stabilize.motion.layers.classifier import BACKGROUND, RIDER, class_probabilities, normalise
from stabilize.motion.layers.parameters import ClassifierParameters
from stabilize.motion.layers.window import describe_window
from stabilize.motion.tracking.view import Mask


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
    window = describe_window(steps, coherence)
    odds = class_probabilities(window.graph)
    best_background, best_rider = window.best(odds[BACKGROUND]), window.best(odds[RIDER])
    log_odds, doubt = rules.prefer_calm_layer(window.graph, odds[BACKGROUND], best_background, parameters.doubt)
    if scene_shakes:
        log_odds = rules.prefer_shaking_layer(window, parameters)
    odds[BACKGROUND] *= np.exp(log_odds)
    prior = rules.ensure_background(window, normalise(odds), best_background, parameters)
    posterior, is_outlier = rules.weigh_outliers(window, prior, best_rider, parameters)
    separated = np.zeros(len(steps))
    if separates_riders:
        posterior, separated = rules.separate_mingled_rider(window, prior, posterior, parameters.riders)
    sway, inertia = rules.find_sway(window, prior[BACKGROUND], parameters)
    # Without a certain background, what seems to sway may be the scene.
    is_sure = float(np.interp(best_background, parameters.doubt.sure_range, (0, 1)))

    # The rest is only reported.
    is_rider = (prior[RIDER] > parameters.certain_range[0]) & (2 * np.average(is_outlier, 0, window.weight) > 1)
    is_fixed = is_rider & (2 * np.average(np.abs(window.flow) < 2 * parameters.noise_px, 0, window.weight) > 1)
    fixed_blocks = cv2.resize(is_fixed.reshape(window.grid).astype(np.uint8), coherence.shape[:0:-1]) > 0
    rider_doubt = float(np.interp(min(1 - best_background, best_rider), parameters.ambiguity_range, (0, 1)))
    return WindowLayers(
        prior,
        posterior,
        ambiguity=max(rider_doubt, doubt),
        rattle=float(np.mean(is_rider & (2 * window.shaking_fraction(parameters.noise_px) > 1))),
        overlay=fixed_blocks & (np.median(coherence, axis=0) > parameters.coherence_min),
        separated=separated,
        sway=is_sure * sway,
        inertia=inertia,
        sliding=rules.find_screen(window.graph, None if previous is None else previous.sliding, parameters),
    )
