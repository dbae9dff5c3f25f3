"""Fit a field of motion to matches: a homography, a row term where the sensor vibrates, and a mesh."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from stabilize.core import Float, possible
from stabilize.geometry.grid import sample
from stabilize.geometry.similarity import Complex
from stabilize.motion.fitting.homography import Hypotheses, RobustFit, WeightedMatches, fit_homography
from stabilize.motion.fitting.mesh import fit_mesh, mesh_shape
from stabilize.motion.fitting.models import as_complex, as_points, transfer
from stabilize.motion.fitting.rows import RowTerm
from stabilize.motion.parameters import MotionParameters

EXTENT_POWER = 3.0  # in a frame with hardly any tracks


@dataclass(frozen=True, slots=True)
class Field:
    """A motion in the unit frame, `next = H(prev) + mesh(prev)`, and how it fits k matches."""

    global_fit: RobustFit
    """The homography with the row term."""
    mesh: Float
    """(rows, cols, 2), including the row term."""
    row_term: Float | None
    """(rows, cols, 2) the part of the mesh that depends only on the sensor's row, if there is one."""
    agreement: Float
    """(k,) of each match with `global_fit`, 0 to 1."""

    @property
    def vector(self) -> Float:
        """The entries of H - I and of the mesh. Small motions add up in this form."""
        return np.concatenate([self.global_fit.H_next_prev - np.eye(3), self.mesh], axis=None)


@dataclass(frozen=True, slots=True)
class FieldFitter:
    """Fits fields in frames of one shape."""

    half_extent: tuple[float, float]
    parameters: MotionParameters
    has_mesh: bool = True

    def fit(
        self, matches: WeightedMatches, vote: Float, mesh_weight: Float, rows: RowTerm | None = None, sparse: float = 0
    ) -> Field | None:
        """Return the motion with the most votes (k,), or None if no camera can move that way.

        `mesh_weight` (k,) is 0 for matches that must not bend the mesh. As `sparse` goes from 0 to 1, the extent
        of a motion's support counts more than its votes.
        """
        settings, mesh, row_term = self.parameters, np.zeros((*mesh_shape(self.half_extent), 2)), None
        fit = self._best_homography(matches, vote, sparse)
        if self.has_mesh and rows is not None and (bent := rows.fit(matches, fit)):
            fit, row_term = bent
            mesh += row_term
        if not possible(fit.H_next_prev[None])[0]:
            return None
        if self.has_mesh:
            weight = mesh_weight / (1 + matches.variance / (2 * settings.model_error_px * matches.pixel) ** 2)
            points, residual = as_points(matches.prev), as_points(fit.residual)
            mesh += fit_mesh(points, residual, weight, self.half_extent, settings.local_px * matches.pixel)
        return Field(fit, mesh, row_term, matches.agreement(fit.residual, settings.inlier_px * matches.pixel))

    def moved(self, points: Complex, H_next_prev: Float, mesh: Float) -> Complex:
        """Return where a homography and a mesh take points (k,)."""
        at = as_points(points)
        return as_complex(transfer(H_next_prev, at) + sample(mesh[None], at[None], self.half_extent)[0])

    def _best_homography(self, matches: WeightedMatches, vote: Float, sparse: float) -> RobustFit:
        settings, hypotheses = self.parameters, Hypotheses(matches, vote, self.parameters)
        tolerance = settings.inlier_px * matches.pixel
        best = fit_homography(matches, hypotheses.best(vote), settings)
        if not sparse:
            return best
        rival = hypotheses.best(np.maximum(vote, 0) * (1 - matches.agreement(best.residual, tolerance)))

        def merit(fit: RobustFit) -> float:
            agreement = matches.agreement(fit.residual, tolerance)
            return float(vote @ agreement * matches.extent2(agreement * matches.weight) ** (EXTENT_POWER * sparse))

        return max(best, fit_homography(matches, rival, settings), key=merit)
