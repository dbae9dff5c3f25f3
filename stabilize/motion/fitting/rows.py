"""A shift for each row of the mesh, for a rolling shutter that vibrates with up to three waves per frame."""

from __future__ import annotations

import numpy as np

from stabilize.core import Float
from stabilize.geometry.similarity import Complex
from stabilize.motion.fitting.homography import RobustFit, WeightedMatches, fit_homography, squared
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.motion.fitting.models import as_points
from stabilize.motion.parameters import MotionParameters

SCALES = 3.0, 1.2, 0.5, 0.3  # times `local_px`: the homography alone may have followed one slope of a wave
OUTLIERS_MIN = 0.15  # fraction of the matches; with fewer, no vibration is looked for
EVIDENCE_RATE = 0.4  # per pair, so that two in a row must show a vibration


class RowTerm:
    """Fits the shifts of consecutive pairs, and decides whether they are a vibration.

    An object that fills some rows fits such a term too. But it keeps its velocity, whereas a vibration has another
    shape in every pair.
    """

    def __init__(self, half_extent: tuple[float, float], parameters: MotionParameters) -> None:
        self._half_extent, self._parameters = half_extent, parameters
        self._last: Float | None = None
        self._evidence = 0.0

    def fit(self, matches: WeightedMatches, plain: RobustFit) -> tuple[RobustFit, Float] | None:
        """Return the fit with the term, and the term (rows, cols, 2); None if the `plain` homography is to be used."""
        last, self._last = self._last, None
        self._evidence *= 1 - EVIDENCE_RATE
        total, outliers = float(matches.weight.sum()), self._outliers(matches, plain)
        if outliers <= OUTLIERS_MIN * total and self._evidence < EVIDENCE_RATE / 2:
            return None
        axis, basis = self._basis(matches, plain.residual)
        scales_px = [scale * self._parameters.local_px for scale in SCALES]
        fit = fit_homography(matches, plain.residual, self._parameters, basis, scales_px)
        # Snow or traffic may be most of the outliers, and no row term explains those.
        if outliers - self._outliers(matches, fit) <= self._parameters.row_gain * min(outliers, total - outliers):
            return None
        term = np.broadcast_to(np.expand_dims(as_points(fit.term), 1 - axis), (*mesh_shape(self._half_extent), 2))
        self._last = term
        if last is not None and 2 * np.sum((term - last) ** 2) > np.sum(term**2 + last**2) / 2:
            self._evidence += EVIDENCE_RATE
        return (fit, term) if self._evidence > 0.5 else None

    def _outliers(self, matches: WeightedMatches, fit: RobustFit) -> float:
        return float(matches.weight @ (1 - matches.agreement(fit.residual, self._parameters.inlier_px * matches.pixel)))

    def _basis(self, matches: WeightedMatches, residual: Complex) -> tuple[int, Float]:
        """Return the axis of the mesh along which the sensor was read, and the basis (nodes, k) along it."""
        shape, (width, height) = mesh_shape(self._half_extent), self._half_extent
        rows = _hats(matches.prev.imag / height, shape[0])
        if width >= height:
            return 0, rows
        bases = rows, _hats(matches.prev.real / width, shape[1])  # an upright video may have been turned
        weight = matches.weight * matches.agreement(residual, self._parameters.local_px * matches.pixel)
        axis = int(np.argmax([np.sum(squared(one @ (weight * residual)) / (one @ weight + 1e-3)) for one in bases]))
        return axis, bases[axis]


def _hats(position: Float, nodes: int) -> Float:
    """Return the weights (nodes, k) of linear interpolation at positions (k,) from -1 to 1."""
    return np.asarray(np.maximum(1 - np.abs((position + 1) / 2 * (nodes - 1) - np.arange(nodes)[:, None]), 0))
