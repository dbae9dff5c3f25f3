"""Fit a motion field to k matches: a homography, a row term if the sensor vibrates, and a mesh for what remains.

The row term is a shift that depends only on the sensor row (`fitting.rows`). The mesh is a coarse grid of
displacements (`fitting.mesh`). Points are complex numbers x + iy in the unit frame.
"""

from dataclasses import dataclass

import numpy as np

from stabilize.core import Float, is_plausible_motion
from stabilize.geometry.grid import node_positions, sample
from stabilize.geometry.similarity import Complex, complex_points, real_points
from stabilize.motion.fitting.homography import RobustFit, WeightedMatches, best_similarity, fit_homography, squared
from stabilize.motion.fitting.mesh import fit_mesh, mesh_shape
from stabilize.motion.fitting.models import transfer
from stabilize.motion.fitting.rows import Vibration, fit_row_term
from stabilize.motion.fitting.smoother import HOMOGRAPHY_ENTRIES
from stabilize.motion.parameters import MotionParameters

IDENTITY = np.eye(3)


@dataclass(frozen=True, slots=True)
class Field:
    """A motion in the unit frame, `next = H(prev) + mesh(prev)`, and how well it fits k matches."""

    global_fit: RobustFit
    """The homography H, fitted together with the row term if there is one."""
    mesh: Float
    """(rows, cols, 2) displacement of each node, including the row term."""
    row_term: Float | None
    """(rows, cols, 2) the part of the mesh that depends only on the sensor row; None without vibration."""
    agreement: Float
    """(k,) how well each match agrees with `global_fit`, from 0 (outlier) to 1 (inlier)."""

    @property
    def vector(self) -> Float:
        """The entries of H - I followed by those of the mesh. Small motions can be added in this form."""
        return np.concatenate([self.global_fit.H_next_prev - IDENTITY, self.mesh], axis=None)


@dataclass(frozen=True, slots=True)
class FieldFitter:
    """Fits motion fields in frames of one aspect ratio."""

    half_extent: tuple[float, float]
    """Half the width and half the height of the frame, in units."""
    parameters: MotionParameters
    """The thresholds of the fit."""
    has_mesh: bool = True
    """False fits only the homography."""
    spans_turn: bool = False
    """Whether the frames may be a large turn apart, which adds a keystone, and a radial term with a fisheye.

    Between consecutive frames both are small, and that freedom would let the fit follow parallax and subjects.
    """

    def fit(self, matches: WeightedMatches, vote: Float, mesh_weight: Float) -> Field | None:
        """Return the motion whose inliers have the most votes, or None if no camera can move that way.

        Args:
            matches: The k matches.
            vote: (k,) the weight of each match in the choice between motions; it may be negative.
            mesh_weight: (k,) the weight of each match in the mesh; 0 for one that must not bend it.
        """
        global_fit, radial_term = self._fit_global(matches, vote)
        return self._with_mesh(matches, global_fit, mesh_weight, radial_term)

    def fit_scene(
        self, matches: WeightedMatches, vote: Float, mesh_weight: Float, before: Vibration
    ) -> tuple[Field | None, Vibration]:
        """Like `fit`, but allow for a slanted plane and a vibrating sensor. Also return `before` with this pair."""
        global_fit, term = self._fit_global(matches, vote)
        global_fit = self._extend_to_plane(matches, vote, global_fit)
        rows = fit_row_term(matches, global_fit, before, self.half_extent, self.parameters) if self.has_mesh else None
        vibration = before.after(None if rows is None else rows[1], self.parameters)
        if rows is None or not vibration.is_confirmed:
            return self._with_mesh(matches, global_fit, mesh_weight, term), vibration
        global_fit, row_term = rows
        return self._with_mesh(matches, global_fit, mesh_weight, term + row_term, row_term), vibration

    def split(self, vector: Float) -> tuple[Float, Float]:
        """Return the homography (3, 3) and the mesh (rows, cols, 2) of a motion in the form of `Field.vector`."""
        H_change, mesh = vector[:HOMOGRAPHY_ENTRIES], vector[HOMOGRAPHY_ENTRIES:]
        return IDENTITY + H_change.reshape(3, 3), mesh.reshape(*mesh_shape(self.half_extent), 2)

    def map_points(self, points: Complex, H_next_prev: Float, mesh: Float) -> Complex:
        """Return the positions to which a homography and a mesh move points (k,)."""
        xy = real_points(points)
        local_motion = sample(mesh[None], xy[None], self.half_extent)[0]
        return complex_points(transfer(H_next_prev, xy) + local_motion)

    def _fit_global(self, matches: WeightedMatches, vote: Float) -> tuple[RobustFit, Float]:
        """Return the homography, and its radial term as a mesh (rows, cols, 2), which is flat unless `spans_turn`."""
        mesh = np.zeros((*mesh_shape(self.half_extent), 2))
        radial = squared(matches.prev)[None] if self.has_mesh and self.spans_turn else None
        keystone = self.parameters.turn_keystone if self.spans_turn else 0.0
        residual = best_similarity(matches, vote, self.parameters)
        global_fit = fit_homography(matches, residual, self.parameters, radial, keystone=keystone)
        if radial is not None:
            nodes = complex_points(node_positions(*mesh.shape[:2], self.half_extent))
            mesh += real_points(global_fit.term * squared(nodes))
        return global_fit, mesh

    def _with_mesh(
        self, matches: WeightedMatches, fit: RobustFit, mesh_weight: Float, term: Float, row_term: Float | None = None
    ) -> Field | None:
        """Complete a global fit and its `term` (rows, cols, 2) with a mesh; None if no camera can move that way."""
        if not is_plausible_motion(fit.H_next_prev[None])[0]:
            return None
        mesh = term + self._fit_residual_mesh(matches, fit.residual, mesh_weight) if self.has_mesh else term
        return Field(fit, mesh, row_term, self._agreement(matches, fit))

    def _extend_to_plane(self, matches: WeightedMatches, vote: Float, fit: RobustFit) -> RobustFit:
        """Refit from a wide robust scale if most matches are outliers, and keep the result if it is much better.

        RANSAC's similarity fits only a strip of a slanted plane, such as a road, and IRLS stalls there. The comparison
        is strict, so that a compromise between two layers loses it.
        """
        thresholds = self.parameters.homography
        if matches.weight @ self._agreement(matches, fit) > thresholds.refit_inlier_fraction * matches.weight.sum():
            return fit
        refit = fit_homography(matches, fit.residual, self.parameters, scales_px=thresholds.refit_scales_px)
        tolerance = 2 * self.parameters.model_error_px * matches.pixel
        before, after = (vote @ matches.agreement(one.residual, tolerance, self.parameters) for one in (fit, refit))
        return refit if after > thresholds.refit_gain_min * max(float(before), self.parameters.support_min) else fit

    def _fit_residual_mesh(self, matches: WeightedMatches, residual: Complex, mesh_weight: Float) -> Float:
        """Fit a mesh (rows, cols, 2) to the residuals (k,) of the homography, with less weight on imprecise matches."""
        half_weight_error = 2 * self.parameters.model_error_px * matches.pixel
        weight = mesh_weight / (1 + matches.variance / half_weight_error**2)
        outlier_distance = self.parameters.local_px * matches.pixel
        points = real_points(matches.prev)
        return fit_mesh(points, real_points(residual), weight, self.half_extent, outlier_distance, self.parameters)

    def _agreement(self, matches: WeightedMatches, fit: RobustFit) -> Float:
        """Return how well each match (k,) agrees with a fit, from 0 to 1."""
        return matches.agreement(fit.residual, self.parameters.inlier_px * matches.pixel, self.parameters)
