"""The layer of each track: how likely it is background, and how it moves against the camera.

A track that is not background is *steady* if it keeps its velocity, like a vehicle, falling snow or the ground in
parallax. It shakes with the camera, so it still measures the camera's acceleration. A dancer, a face in a selfie and
anything fixed to the frame are not steady, and measure nothing.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, FrameGeometry
from stabilize.geometry.similarity import Complex
from stabilize.motion.parameters import MotionParameters

Index = NDArray[np.intp]
PRIOR_CENTRE, PRIOR_BORDER = 0.3, 0.9  # people put what they film in the middle
PRIOR_BOTTOM = 0.5  # less at the bottom edge, where bodies, bonnets and near ground are
DISPUTED = 0.1  # fraction of the tracks that must move otherwise for a pair to tell layers apart in full


@dataclass(frozen=True, slots=True)
class LayerEvidence:
    """What one pair shows of the layers of k tracks. All values are 0 to 1."""

    agreement: Float
    """(k,) with the camera's motion."""
    weight: Float
    """(k,) of the matches."""
    visible: float
    """Confidence that this motion was measured on the background."""
    extensive: float
    """How far the tracks that agree are spread like a background."""


class LayerModel:
    """The state of the track in each cell of a grid, through one shot. A new track inherits the layer of its cell."""

    def __init__(self, grid: tuple[int, int], geometry: FrameGeometry, parameters: MotionParameters) -> None:
        places = np.dstack(np.meshgrid(np.linspace(-1, 1, grid[1]), np.linspace(-1, 1, grid[0]))).reshape(-1, 2)
        down = np.diff(geometry.displayed_to_unit(np.array([[0.0, 0], [0, 1]])), axis=0)[0]
        lower = np.maximum(places @ down / np.hypot(*down), 0)
        outer = (PRIOR_BORDER - PRIOR_CENTRE) * np.abs(places).max(axis=1) ** 2
        self._prior = PRIOR_CENTRE + np.maximum(outer - PRIOR_BOTTOM * lower, 0)
        self._parameters, self._visible = parameters, 0.0
        self.background: Float = self._prior.copy()
        """(cells,) probability."""
        self.velocity: Complex = np.full(len(places), np.nan, complex)
        """(cells,) against the motion that was fitted to the last pair, units; NaN for a new track."""
        self._acceleration2: Float = np.full(len(places), np.nan)

    def follow(self, origin: Index | None) -> None:
        """Move the state along with the tracks; see `Corners.origin`."""
        origin = np.full(len(self._prior), -1) if origin is None else origin
        continues = origin >= 0
        self.background = np.where(continues, self.background[origin], self.background)
        self.velocity = np.where(continues, self.velocity[origin], np.nan)
        self._acceleration2 = np.where(continues, self._acceleration2[origin], np.nan)

    def rigid(self, cell: Index) -> Float:
        """Return how far the tracks of some cells may bend the mesh, 0 to 1: foreground is no parallax."""
        return np.clip(self.background[cell] / self._parameters.foreground - 0.5, 0, 1)

    def steadiness(self, cell: Index) -> Float:
        """Return how uniformly the tracks of some cells have moved, 0 to 1; a new one counts as rather unsteady."""
        ratio = self._acceleration2[cell] / (self._parameters.inlier_px / 2) ** 2
        return np.asarray(1 / (1 + np.where(np.isnan(ratio), 2, ratio)))

    def observe_motion(self, cell: Index, velocity: Complex, interval_s: float) -> None:
        """Record how the tracks of some cells moved against a pair's motion, and let the pair's time pass."""
        self.velocity[:] = np.nan
        self.velocity[cell] = velocity
        self.background -= np.expm1(-interval_s / self._parameters.forget_s) * (self._prior - self.background)

    def observe_acceleration(self, cell: Index, acceleration_px: Float, interval_s: float) -> None:
        """Record by how much the velocity of some tracks changed, apart from the camera's."""
        before, now = self._acceleration2[cell], np.minimum(acceleration_px, self._parameters.local_px) ** 2
        self._acceleration2[cell] = np.where(np.isnan(before), now, before + self._rate(interval_s) * (now - before))

    def observe_layers(self, cell: Index, evidence: LayerEvidence, interval_s: float) -> None:
        """Learn from some tracks. Disagreement counts only while the background is visible, or soon after."""
        agreement, weight = evidence.agreement, evidence.weight
        self._visible = max(evidence.visible, self._visible * np.exp(-interval_s / self._parameters.hidden_s))
        disputed = min(float(weight @ (1 - agreement) / weight.sum()) / DISPUTED, 1)
        change, rate = agreement - self.background[cell], self._rate(interval_s) * disputed * np.sqrt(weight)
        self.background[cell] += rate * change * np.where(change > 0, evidence.extensive, self._visible)

    def _rate(self, interval_s: float) -> float:
        """One pair never decides, however long it is."""
        return min(-float(np.expm1(-interval_s / self._parameters.learn_s)), 0.5)
