"""Detect and fit the vibration of a rolling-shutter camera, with up to three waves per frame.

A rolling shutter exposes each sensor row at a different time, so vibration shifts each row differently. The *row term*
models that with one shift for each row of mesh nodes, interpolated linearly and fitted together with the homography.
Points are complex numbers x + iy in the unit frame, and k is the number of matches.
"""

from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import Float
from stabilize.geometry.similarity import Complex, real_points
from stabilize.motion.fitting.homography import RobustFit, WeightedMatches, fit_homography, squared
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.motion.parameters import MotionParameters


@dataclass(frozen=True, slots=True)
class Vibration:
    """What the pairs so far have shown of a vibration.

    An object that fills some rows fits a row term too. But it keeps its velocity, whereas a vibration has a different
    shape in every pair.
    """

    evidence: float = 0.0
    """Exponential moving average of whether the pairs showed a vibration, from 0 to 1."""
    term: Float | None = None
    """(rows, cols, 2) the row term of the latest pair, if it explained enough matches."""

    def after(self, term: Float | None, parameters: MotionParameters) -> Vibration:
        """Return what is known after another pair with this row term."""
        rate = parameters.vibration.evidence_rate
        has_changed = term is not None and self.term is not None and _has_changed_shape(term, self.term)
        return Vibration((1 - rate) * self.evidence + rate * has_changed, term)

    @property
    def is_confirmed(self) -> bool:
        """Whether the latest row term is a vibration."""
        return self.evidence > 0.5


def fit_row_term(
    matches: WeightedMatches,
    plain: RobustFit,
    before: Vibration,
    half_extent: tuple[float, float],
    parameters: MotionParameters,
) -> tuple[RobustFit, Float] | None:
    """Fit a pair with a row term, starting from its `plain` fit, which is a homography alone.

    Returns:
        The new fit, and its row term as a mesh (rows, cols, 2). None if such a term explains too little.
    """
    thresholds = parameters.vibration
    total_weight = float(matches.weight.sum())
    outlier_weight = _outlier_weight(matches, plain, parameters)
    vibrated_recently = before.after(None, parameters).evidence >= thresholds.evidence_rate / 2
    if outlier_weight <= thresholds.outlier_fraction_min * total_weight and not vibrated_recently:
        return None

    readout_axis, basis = _choose_basis(matches, plain.residual, half_extent, parameters)
    scales_px = [ratio * parameters.local_px for ratio in thresholds.scale_ratios]
    fit = fit_homography(matches, plain.residual, parameters, basis, scales_px)
    # Only the term's own gain counts: from a wide scale, the homography alone may bend to take in a moving object.
    without_term = replace(fit, residual=fit.residual + fit.term @ basis)
    gained_weight = min(outlier_weight, _outlier_weight(matches, without_term, parameters))
    gained_weight -= _outlier_weight(matches, fit, parameters)
    # Snow or traffic may be most of the outliers, and no row term explains those. So if the inliers are fewer, the
    # gain is compared with them.
    inlier_weight = total_weight - outlier_weight
    if gained_weight <= parameters.row_gain * min(outlier_weight, inlier_weight):
        return None

    shifts = np.expand_dims(real_points(fit.term), 1 - readout_axis)
    return fit, np.broadcast_to(shifts, (*mesh_shape(half_extent), 2))


def _outlier_weight(matches: WeightedMatches, fit: RobustFit, parameters: MotionParameters) -> float:
    """Return the total weight of the matches that disagree with a fit."""
    agreement = matches.agreement(fit.residual, parameters.inlier_px * matches.pixel, parameters)
    return float(matches.weight @ (1 - agreement))


def _choose_basis(
    matches: WeightedMatches, residual: Complex, half_extent: tuple[float, float], parameters: MotionParameters
) -> tuple[int, Float]:
    """Return the mesh axis along which the sensor was read (0: down, 1: across), and the basis (nodes, k) on it."""
    rows, cols = mesh_shape(half_extent)
    half_width, half_height = half_extent
    row_basis = _linear_basis(matches.prev.imag / half_height, rows)
    if half_width >= half_height:
        return 0, row_basis
    # A portrait video may have been rotated after it was recorded: take the axis that explains more residual.
    bases = row_basis, _linear_basis(matches.prev.real / half_width, cols)
    weight = matches.weight * matches.agreement(residual, parameters.local_px * matches.pixel, parameters)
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
