"""Detect and fit the vibration of a rolling-shutter camera, with up to three waves per frame.

A rolling shutter exposes each sensor row at a different time, so vibration shifts each row differently. The *row term*
models that with one shift for each row of mesh nodes, interpolated linearly and fitted together with the homography.
Points are complex numbers x + iy in the unit frame, and k is the number of matches.
"""

from dataclasses import replace

import numpy as np

from stabilize.core import Float
from stabilize.geometry.similarity import Complex, real_points
from stabilize.motion.fitting.homography import RobustFit, WeightedMatches, fit_homography, squared
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.motion.parameters import MotionParameters


class RowTerm:
    """Fits the row terms of consecutive pairs, and decides whether they show a vibration.

    An object that fills some rows fits such a term too. But it keeps its velocity, whereas a vibration has a different
    shape in every pair. `half_extent` is half the width and half the height of the frame, in units.
    """

    def __init__(self, half_extent: tuple[float, float], parameters: MotionParameters) -> None:
        self._half_extent = half_extent
        self._parameters = parameters
        self._previous_term: Float | None = None
        self._evidence = 0.0  # exponential moving average of whether the pairs showed a vibration, from 0 to 1

    def fit(self, matches: WeightedMatches, plain: RobustFit) -> tuple[RobustFit, Float] | None:
        """Fit the next pair with a row term, starting from its `plain` fit, which is a homography alone.

        Returns:
            The new fit, and its row term as a mesh (rows, cols, 2). None if there is no vibration.
        """
        thresholds = self._parameters.vibration
        previous_term, self._previous_term = self._previous_term, None
        self._evidence *= 1 - thresholds.evidence_rate
        total_weight = float(matches.weight.sum())
        outlier_weight = self._outlier_weight(matches, plain)
        vibrated_recently = self._evidence >= thresholds.evidence_rate / 2
        if outlier_weight <= thresholds.outlier_fraction_min * total_weight and not vibrated_recently:
            return None

        readout_axis, basis = self._choose_basis(matches, plain.residual)
        scales_px = [ratio * self._parameters.local_px for ratio in thresholds.scale_ratios]
        fit = fit_homography(matches, plain.residual, self._parameters, basis, scales_px)
        # Only the term's own gain counts: from a wide scale, the homography alone may bend to take in a moving object.
        without_term = replace(fit, residual=fit.residual + fit.term @ basis)
        gained_weight = min(outlier_weight, self._outlier_weight(matches, without_term))
        gained_weight -= self._outlier_weight(matches, fit)
        # Snow or traffic may be most of the outliers, and no row term explains those. So if the inliers are fewer, the
        # gain is compared with them.
        inlier_weight = total_weight - outlier_weight
        if gained_weight <= self._parameters.row_gain * min(outlier_weight, inlier_weight):
            return None

        shifts = np.expand_dims(real_points(fit.term), 1 - readout_axis)
        term = self._previous_term = np.broadcast_to(shifts, (*mesh_shape(self._half_extent), 2))
        if previous_term is not None and _has_changed_shape(term, previous_term):
            self._evidence += thresholds.evidence_rate
        return (fit, term) if self._evidence > 0.5 else None

    def _outlier_weight(self, matches: WeightedMatches, fit: RobustFit) -> float:
        """Return the total weight of the matches that disagree with a fit."""
        agreement = matches.agreement(fit.residual, self._parameters.inlier_px * matches.pixel, self._parameters)
        return float(matches.weight @ (1 - agreement))

    def _choose_basis(self, matches: WeightedMatches, residual: Complex) -> tuple[int, Float]:
        """Return the mesh axis along which the sensor was read (0: down, 1: across), and the basis (nodes, k) on it."""
        rows, cols = mesh_shape(self._half_extent)
        half_width, half_height = self._half_extent
        row_basis = _linear_basis(matches.prev.imag / half_height, rows)
        if half_width >= half_height:
            return 0, row_basis
        # A portrait video may have been rotated after it was recorded: take the axis that explains more residual.
        bases = row_basis, _linear_basis(matches.prev.real / half_width, cols)
        tolerance = self._parameters.local_px * matches.pixel
        weight = matches.weight * matches.agreement(residual, tolerance, self._parameters)
        explained = [np.sum(squared(basis @ (weight * residual)) / (basis @ weight + 1e-3)) for basis in bases]
        axis = int(np.argmax(explained))
        return axis, bases[axis]


def _has_changed_shape(term: Float, previous_term: Float) -> bool:
    """Return whether the difference of two row terms has more than half of their mean energy (sum of squares)."""
    mean_energy = np.sum(term**2 + previous_term**2) / 2
    return bool(2 * np.sum((term - previous_term) ** 2) > mean_energy)


def _linear_basis(position: Float, node_count: int) -> Float:
    """Return the weights (nodes, k) of linear interpolation at positions (k,) from -1 (first node) to 1 (last node)."""
    node_coordinate = (position + 1) / 2 * (node_count - 1)
    return np.asarray(np.maximum(1 - np.abs(node_coordinate - np.arange(node_count)[:, None]), 0))
