"""Keep for each track the probability that it is background, and how it moves relative to the camera.

A *layer* is a set of tracks that move together. Each cell of the tracking grid has at most one track, so the state is
stored by cell, and an argument `cell` (k,) selects k tracks.

Tracks at the top and the sides start as the likeliest background, which finds it behind a large person.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float32, FrameGeometry
from stabilize.geometry.grid import node_points
from stabilize.geometry.similarity import Complex
from stabilize.motion.parameters import MotionParameters

type Index = NDArray[np.intp]


@dataclass(frozen=True, slots=True)
class LayerEvidence:
    """What one pair of frames shows about the layers of k tracks. All values are from 0 to 1."""

    agreement: Float
    """(k,) how well each track agrees with the camera's motion."""
    weight: Float
    """(k,) the weight of each track's match."""
    background_confidence: float
    """Confidence that the camera's motion was measured on the background; 0 while that is hidden."""


class LayerModel:
    """The state of the track in each cell of a `grid` of (rows, cols) cells, during one shot."""

    def __init__(self, grid: tuple[int, int], geometry: FrameGeometry, parameters: MotionParameters) -> None:
        self._parameters = parameters
        self._prior = _background_prior(grid, geometry, parameters)
        self.background: Float = self._prior.copy()
        """(cells,) probability that each track is background."""
        self.velocity: Complex = np.full(len(self._prior), np.nan, complex)
        """(cells,) residual flow x + iy in the last pair: displacement minus the fit, in units. NaN for a new track."""
        self._recent_confidence = 0.0  # decaying maximum of `LayerEvidence.background_confidence`

    def follow(self, origin: Index | None) -> None:
        """Move the state of each track to its new cell. A new track inherits the background probability of its cell.

        `origin` (cells,) is the cell that each track comes from, or -1 for a new track; None if all are new.
        """
        origin = np.full(len(self._prior), -1) if origin is None else origin
        is_continued = origin >= 0
        self.background = np.where(is_continued, self.background[origin], self.background)
        self.velocity = np.where(is_continued, self.velocity[origin], np.nan)

    def exclude(self, foreground: Float32) -> None:
        """Lower the probabilities as far as the classifier takes each cell (cells,) for foreground, from 0 to 1.

        This applies in every pair, so even a small value that persists outweighs the track's agreement.
        """
        self.background *= 1 - foreground

    def rigidity(self, cell: Index) -> Float:
        """Return 1 for tracks on the rigid scene, whose parallax may bend the mesh, and down to 0 for foreground."""
        # The result rises linearly between background probabilities of 0.5 and 1.5 times `background_min`.
        return np.clip(self.background[cell] / self._parameters.background_min - 0.5, 0, 1)

    def observe_motion(self, cell: Index, velocity: Complex, interval_s: float) -> None:
        """Store the residual flow (k,) of a pair, and decay all probabilities towards the prior for its duration."""
        self.velocity[:] = np.nan
        self.velocity[cell] = velocity
        decay = -np.expm1(-interval_s / self._parameters.forget_s)
        self.background += decay * (self._prior - self.background)

    def observe_layers(self, cell: Index, evidence: LayerEvidence, interval_s: float) -> None:
        """Move the background probability of some tracks towards their agreement with the camera's motion."""
        decayed_confidence = self._recent_confidence * np.exp(-interval_s / self._parameters.hidden_s)
        self._recent_confidence = max(evidence.background_confidence, decayed_confidence)
        # The weight of this pair in a moving average. It is at most 0.5, so that no single pair decides.
        rate = min(-np.expm1(-interval_s / self._parameters.learn_s), 0.5) * np.sqrt(evidence.weight)
        change = evidence.agreement - self.background[cell]
        # Disagreement counts only if the background was seen recently.
        credibility = np.where(change > 0, 1, self._recent_confidence)
        self.background[cell] += rate * change * credibility


def _background_prior(grid: tuple[int, int], geometry: FrameGeometry, parameters: MotionParameters) -> Float:
    """Return the prior probability (cells,) of background: high at the top and sides, low at the centre and bottom."""
    priors = parameters.layers
    positions = node_points(grid, (1, 1))
    # The stored frame may be rotated for display, so find the direction that the viewer sees as down.
    down = np.diff(geometry.displayed_to_unit(np.array([[0.0, 0], [0, 1]])), axis=0)[0]
    distance_below_centre = np.maximum(positions @ down / np.hypot(*down), 0)
    border_bonus = (priors.border_prior - priors.centre_prior) * np.abs(positions).max(axis=1) ** 2
    bottom_penalty = priors.bottom_penalty * distance_below_centre
    return np.asarray(priors.centre_prior + np.maximum(border_bonus - bottom_penalty, 0))
