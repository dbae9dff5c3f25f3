"""Turn a shot with known background motion into labelled windows for the classifier."""

from dataclasses import dataclass
from itertools import pairwise, starmap
from typing import NamedTuple

import cv2
import numpy as np
from numpy.random import Generator

from benchmarks.quality.world.paths import log_uniform
from benchmarks.quality.world.things import RIDERS
from pretraining.layers.shots import RIGID_RECORDINGS, Shot
from stabilize.core import Float32
from stabilize.geometry.coherence import Gradients, coherence
from stabilize.motion.layers.cell_flow import Cells, Flow, pair_cells
from stabilize.motion.layers.classifier import BACKGROUND, MOVER, RIDER
from stabilize.motion.layers.features import describe_cells
from stabilize.motion.layers.window import BEST_FRACTION
from stabilize.motion.parameters import PARAMETERS
from stabilize.motion.sources import SOURCES
from stabilize.motion.tracking.tracks import follow_views
from stabilize.motion.tracking.view import prepare_view

COHERENCE_STEPS = PARAMETERS.classifier.coherence_steps
GENERATED_WINDOWS, RECORDED_WINDOWS = 5, 40  # examples of each shot; only the recordings have real parallax
WINDOW_STEPS = (12, 24, 36, 48, 60, 72, 72, 72)
# The error of a match is measured in the sum of these px, standard errors and fraction of the background's motion.
TOLERANCE = (0.06, 0.7, 0.06)
# Errors of a cell, relative to those of the best, between which it ceases to be background. Parallax is no mover.
RIDER_ERRORS, MOVER_ERRORS = (1.4, 2.4), (2.0, 3.6)
MASKED_FRACTION = 0.12  # of the examples
FIXED_PX = 0.2  # A wrong match that moves less is fixed to the frame, like a real logo.


@dataclass(frozen=True, slots=True)
class TrackedShot:
    """A `Shot` of m pairs without its pixels."""

    steps: Cells
    """(m, rows, cols)"""
    coherence: Float32
    """(m / COHERENCE_STEPS, h, w)"""
    world_flow: Flow
    """(m, rows, cols)"""
    rider_cover: Float32
    """(rows, cols)"""
    clip: str
    things: tuple[str, ...]

    @property
    def window_count(self) -> int:
        """The number of examples to draw. A cockpit whose view hardly moves is not realistic, and gets none."""
        is_calm = np.abs(self.world_flow).mean() < 2 * FIXED_PX
        if "cockpit" in self.things and is_calm:
            return 0
        if "page" in self.things or (is_calm and {"object", "close_person"} & {*self.things}):
            return 2 * GENERATED_WINDOWS  # A mistake on these would add shake to a steady video.
        return RECORDED_WINDOWS if "recording" in self.things else GENERATED_WINDOWS

    @property
    def has_movers(self) -> bool:
        """Whether anything moves in the scene. If not, a wrong match that is on no rider is only parallax."""
        return self.clip not in RIGID_RECORDINGS if "recording" in self.things else not {*self.things} <= {*RIDERS}


class Example(NamedTuple):
    """The a anchors of a `CellGraph`. They receive no messages from other cells, so they form a graph of their own."""

    features: Float32
    """(a, f)"""
    affinity: Float32
    """(4, a, a)"""
    label: Float32
    """(a, 3) probability of each class."""


def label_shot(shot: Shot, rng: Generator) -> list[Example]:
    """Return the examples of a shot."""
    tracked = track_shot(shot)
    return [draw_example(tracked, rng) for _ in range(tracked.window_count)]


def track_shot(shot: Shot) -> TrackedShot:
    """Measure a shot as the analysis would."""
    views = follow_views(map(prepare_view, enumerate(shot.images)), SOURCES["klt"])
    steps = np.array(list(starmap(pair_cells, pairwise(views))))
    coherences = list(starmap(coherence, pairwise(map(Gradients, shot.images[::COHERENCE_STEPS]))))
    world_flow = shot.world_flow.reshape(steps.shape).astype(np.complex64)
    return TrackedShot(
        steps, np.array(coherences), world_flow, shot.rider_cover.astype(np.float32), shot.clip, shot.things
    )


def draw_example(shot: TrackedShot, rng: Generator) -> Example:
    """Label a random window, at a random speed, and often of only a part of the frame."""
    length = min(int(rng.choice(WINDOW_STEPS)) // COHERENCE_STEPS, len(shot.coherence))
    first = rng.integers(len(shot.coherence) - length + 1)
    time = slice(first * COHERENCE_STEPS, (first + length) * COHERENCE_STEPS)
    grid = shot.rider_cover.shape
    trimmed = (rng.uniform(0, 0.2, (2, 2)) * grid * rng.integers(2) * ("page" not in shot.things)).astype(int)
    rows, cols = map(slice, trimmed[0], grid - trimmed[1], strict=True)
    steps = shot.steps[time, rows, cols].copy()
    if rng.random() < MASKED_FRACTION and "page" not in shot.things:  # like a blank sky, or what the user excludes
        weight = np.rot90(steps["weight"], int(rng.integers(4)), axes=(1, 2))
        weight[:, : round(rng.uniform(0.2, 0.75) * weight.shape[1])] = 0
    label = label_cells(steps, shot.world_flow[time, rows, cols], shot.rider_cover[rows, cols])
    if not shot.has_movers:
        label[:, BACKGROUND], label[:, MOVER] = 1 - label[:, RIDER], 0
    if "scrolling_page" in shot.things:  # It mostly rests, so only its two fastest steps give the label.
        fastest = np.argsort(np.abs(steps["flow"]).mean(axis=(1, 2)))[-2:]
        label = label_cells(steps[fastest], 0 * steps["flow"][fastest], shot.rider_cover[rows, cols])
    if "page" in shot.things:  # Either answer may be right.
        label = np.mean([label, label_cells(steps, 0 * steps["flow"], 0 * shot.rider_cover[rows, cols])], axis=0)

    speed, contrast = log_uniform(rng, 0.7, 2.2), log_uniform(rng, 0.5, 2)
    steps["flow"] *= speed
    steps["level"] *= contrast
    steps["change"] *= speed * contrast
    steps["error"] *= log_uniform(rng, 0.55, 1.4)
    coherences = [cv2.resize(one, grid[::-1], interpolation=cv2.INTER_AREA) for one in shot.coherence[first:][:length]]
    graph = describe_cells(steps, np.array(coherences)[:, rows, cols])
    return Example(
        graph.features[graph.anchors], graph.affinity[:, graph.anchors].astype(np.float16), label[graph.anchors]
    )


def label_cells(steps: Cells, world_flow: Flow, rider_cover: Float32) -> Float32:
    """Return the classes (c, 3) of the cells. Whatever moves like the background counts as background."""
    flow, weight = steps["flow"], steps["weight"] + 1e-6
    tolerance_px = TOLERANCE[0] + TOLERANCE[1] * steps["error"] + TOLERANCE[2] * np.abs(world_flow)
    log_error = np.log(np.hypot(1, np.abs(flow - world_flow) / tolerance_px))
    error = np.exp(np.average(log_error, 0, weight))
    error /= np.quantile(error, BEST_FRACTION, weights=np.sqrt(weight.mean(axis=0)), method="inverted_cdf")
    is_fixed = np.average(np.abs(flow) < FIXED_PX, 0, weight * log_error + 1e-9) > 0.5
    rides = is_fixed | (cv2.dilate(rider_cover, np.ones((3, 3), np.uint8)) > 0.02)
    is_other = np.where(rides, np.interp(error, RIDER_ERRORS, (0, 1)), np.interp(error, MOVER_ERRORS, (0, 1)))
    return np.stack([1 - is_other, is_other * rides, is_other * ~rides], axis=-1, dtype=np.float32).reshape(-1, 3)
