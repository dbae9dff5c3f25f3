"""Measure the camera's motion between two consecutive frames, with its standard error.

A *layer* is a set of tracks that move together, such as the background or a passing vehicle. Each pair is fitted twice:

- The *direct fit* is the motion of the tracks that are believed to be background. The *reference motion* follows it as
  far as it is precise, and otherwise stays as it was in the previous pair. A track's *residual flow* is its
  displacement minus the reference motion.
- The *acceleration fit* is the common change of the residual flow since the previous pair. It is near zero while the
  reference follows one layer, and shows the difference if it slips onto another. While the background is hidden,
  tracks that move uniformly give the camera's acceleration itself.

`fitting.smoother` combines both into the *offset*: the true motion minus the reference. A motion is a `Field.vector`.
Points are complex numbers x + iy in the unit frame, k is the number of matches, and `matches.pixel` converts pixels to
units.

See "The camera fit" in docs/internals/method.md.
"""

from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float32, MotionModel, PairMotion, PairStatus
from stabilize.geometry.similarity import Complex, complex_points, real_points
from stabilize.motion.fitting.field import Field, FieldFitter
from stabilize.motion.fitting.homography import WeightedMatches
from stabilize.motion.fitting.models import transfer
from stabilize.motion.fitting.rows import RowTerm
from stabilize.motion.fitting.smoother import HOMOGRAPHY_ENTRIES, OffsetSmoother, mean_squared_displacement
from stabilize.motion.layers.model import Index, LayerEvidence, LayerModel
from stabilize.motion.parameters import MotionParameters

STEADINESS_MIN = 1e-3  # Every match keeps some weight, so that no mean divides by zero.


@dataclass(frozen=True, slots=True)
class TrackedPair:
    """The k matches between two consecutive frames, and what is known about their tracks."""

    matches: WeightedMatches
    """The points in both frames."""
    cell: Index
    """(k,) index of the cell of the tracking grid in which each match starts."""
    layers: LayerModel
    """The state of the track in each cell. Measuring the pair updates it."""
    visible_cells: int
    """Number of cells that are not masked."""
    interval_s: float
    """Time between the frames."""
    ambiguity_px: float = 0.0
    """The error that all matches share, and that no fit can show (`PointMatches.ambiguity_px`)."""
    swaying: Float32 | None = None
    """`Assignment.swaying` of all cells; None if they were not classified."""


@dataclass(frozen=True, slots=True)
class _PairFits:
    """The two fits of a pair."""

    direct_fit: Field | None
    """The motion of the background; None if it was not found."""
    background_confidence: float
    """Confidence from 0 to 1 that the direct fit lies on the background."""
    direct_variance: float
    """The variance of the direct fit, which is larger if it may not lie on the background."""
    residual_flow: Complex
    """(k,) displacement of each match minus the reference motion."""
    acceleration_fit: Field | None
    """The common change of the residual flow of the continued tracks; None if it was not found."""
    is_continued: NDArray[np.bool_]
    """(k,) whether each match continues a track of the previous pair."""

    @property
    def acceleration_variance(self) -> float:
        """The variance of the acceleration fit."""
        return np.inf if self.acceleration_fit is None else self.acceleration_fit.global_fit.variance


class PairEstimator:
    """Measures consecutive pairs in their order, and adds one entry to the `smoother` for each."""

    def __init__(self, fitter: FieldFitter, smoother: OffsetSmoother, parameters: MotionParameters) -> None:
        self._fitter = fitter
        self._smoother = smoother
        self._parameters = parameters
        self._row_term = RowTerm(fitter.half_extent, parameters)
        self._reference = np.zeros_like(smoother.offset)
        self._row_shifts = np.zeros_like(smoother.offset)  # the part of the reference that is the latest row term
        self.direct_fit: Field | None = None
        """The direct fit of the latest pair, for observers."""
        self.H_background: Float | None = None
        """Its homography, if the smoother confirms that it lies on the background and it is the more precise fit."""

    def measure(self, pair: TrackedPair) -> tuple[PairMotion, Float | None] | None:
        """Measure the next pair, and update the smoother and the layer model with the result.

        Returns:
            The reference motion, and its row term (rows, cols, 2) if the sensor vibrates.
            None if both fits have failed.
        """
        pair = self._discount_swaying(pair)
        fits = self._fit_pair(pair)
        self.direct_fit = fits.direct_fit
        self._update_smoother(pair, fits)
        # If parallax can explain their difference, the direct fit and the smoother follow the same layer.
        is_confirmed = self._squared_deviation(fits.direct_fit) < (self._parameters.local_px * pair.matches.pixel) ** 2
        background_fit = fits.direct_fit if is_confirmed else None
        is_best = fits.direct_variance <= fits.acceleration_variance
        self.H_background = background_fit.global_fit.H_next_prev if background_fit and is_best else None
        pair.layers.observe_motion(pair.cell, fits.residual_flow, pair.interval_s)
        main_fit = fits.direct_fit or fits.acceleration_fit
        if main_fit is None:
            return None
        self._update_layers(pair, fits, background_fit)
        return self._build_motion(pair, fits, main_fit), main_fit.row_term

    def _fit_pair(self, pair: TrackedPair) -> _PairFits:
        """Compute the direct fit, update the reference motion, and fit the acceleration of the remaining flow."""
        matches = pair.matches
        # `layers.velocity` is each track's residual flow in the previous pair, and NaN for a new track.
        is_continued = np.isfinite(pair.layers.velocity[pair.cell])
        direct_fit, confidence = self._fit_background(pair)
        self._reference = self._reference - self._row_shifts  # A vibration has another shape in every pair.
        variance, self._row_shifts = np.inf, np.zeros_like(self._reference)
        if direct_fit is not None:
            variance = direct_fit.global_fit.variance / confidence**2
            if direct_fit.row_term is not None:
                self._row_shifts[HOMOGRAPHY_ENTRIES:] = direct_fit.row_term.ravel()
                self._reference += self._row_shifts
            # Following an imprecise fit would add its jumps to the acceleration, which is then measured badly too.
            relative_variance = variance / (self._parameters.inlier_px * matches.pixel) ** 2
            gain = 1 / (1 + relative_variance**2) if self._smoother.is_anchored else 1
            self._reference += gain * (direct_fit.vector - self._reference)
        residual_flow = matches.next - self._fitter.map_points(matches.prev, *self._fitter.split(self._reference))
        acceleration_fit = self._fit_acceleration(pair, residual_flow, is_continued)
        return _PairFits(direct_fit, confidence, variance, residual_flow, acceleration_fit, is_continued)

    def _fit_background(self, pair: TrackedPair) -> tuple[Field | None, float]:
        """Return the direct fit and the confidence, 0 to 1, that it lies on the background; (None, 0) on failure."""
        weight = pair.matches.weight
        if weight.sum() < self._parameters.consensus_min:
            return None, 0.0
        background_probability = pair.layers.background[pair.cell]
        background_matches = replace(pair.matches, weight=weight * background_probability)
        # A track that is known to be foreground has a negative vote: it counts against the motion that it follows.
        vote = weight * (background_probability - self._parameters.foreground)
        fit = self._fitter.fit(background_matches, vote, weight * pair.layers.rigidity(pair.cell), self._row_term)
        if fit is None or not self._has_consensus(fit, weight):
            return None, 0.0
        mean_probability_of_inliers = background_matches.weight @ fit.agreement / (weight @ fit.agreement)
        confidence = float(mean_probability_of_inliers / self._parameters.foreground - 1)
        return (fit, min(confidence, 1.0)) if confidence > 0 else (None, 0.0)

    def _fit_acceleration(
        self, pair: TrackedPair, residual_flow: Complex, is_continued: NDArray[np.bool_]
    ) -> Field | None:
        """Fit the change of the continued tracks' residual flow (k,) since the previous pair; None on failure."""
        matches, layers = pair.matches, pair.layers
        weight = matches.weight[is_continued]
        if not self._smoother.is_anchored or weight.sum() < self._parameters.consensus_min:
            return None
        cell = pair.cell[is_continued]
        # A vehicle, snow or the ground in parallax keeps its velocity, so it shows the camera's acceleration as well.
        other_weight = self._parameters.steady_weight
        vote = weight * (layers.background[cell] ** 2 + other_weight / 2)

        # The change is fitted like a motion, as matches from each point to that point plus its change. It is the
        # difference of two measurements, so it has twice their variance.
        start = matches.prev[is_continued]
        end = start + residual_flow[is_continued] - layers.velocity[cell]
        changes = WeightedMatches(start, end, 2 * matches.variance[is_continued], vote, matches.pixel)

        mesh_weight = 2 * weight * np.maximum(layers.rigidity(cell), other_weight)  # 2 makes up for that variance
        fit = self._fitter.fit(changes, vote, mesh_weight)
        return fit if fit is not None and self._has_consensus(fit, weight) else None

    def _discount_swaying(self, pair: TrackedPair) -> TrackedPair:
        """Return the pair with less weight on the matches of foreground that moves to and fro.

        A screen or a swaying object shows neither the camera's motion nor its acceleration, and passes for parallax
        whenever it reverses direction. So it counts only as far as too little of the background is left.
        """
        if pair.swaying is None:
            return pair
        matches, swaying = pair.matches, pair.swaying[pair.cell]
        background_weight = matches.weight * pair.layers.rigidity(pair.cell) * (1 - swaying)
        is_visible = np.interp(background_weight.sum(), self._parameters.visible_weight_range, (0, 1))
        steadiness = np.maximum(1 - is_visible * swaying, STEADINESS_MIN)
        return replace(pair, matches=replace(matches, weight=matches.weight * steadiness**2))

    def _update_smoother(self, pair: TrackedPair, fits: _PairFits) -> None:
        """Give the smoother both measurements of the pair."""
        acceleration = None if fits.acceleration_fit is None else fits.acceleration_fit.vector
        measured = 0.0 if fits.direct_fit is None else fits.direct_fit.vector - self._reference
        direct_variance = fits.direct_variance * self._parameters.drift_ratio**2
        relative_duration = pair.interval_s / self._parameters.forget_s
        self._smoother.add(acceleration, fits.acceleration_variance, direct_variance, relative_duration, measured)

    def _update_layers(self, pair: TrackedPair, fits: _PairFits, background_fit: Field | None) -> None:
        """Tell the layer model how well each track agrees with `background_fit`, or without it with the smoother."""
        matches, parameters = pair.matches, self._parameters
        if background_fit is not None:
            agreement, confidence = background_fit.agreement, fits.background_confidence
        else:
            H_filtered, _ = self._fitter.split(self._reference + self._smoother.offset)
            predicted = complex_points(transfer(H_filtered, real_points(matches.prev)))
            # The prediction drifts. The tolerance grows with it, so that the background is recognised when it is back.
            drift = parameters.homography.inlier_sigmas * np.sqrt(self._smoother.variance)
            tolerance = np.hypot(2 * parameters.inlier_px * matches.pixel, drift)
            agreement, confidence = matches.agreement(matches.next - predicted, tolerance, parameters), 0.0
        pair.layers.observe_layers(pair.cell, LayerEvidence(agreement, matches.weight, confidence), pair.interval_s)

    def _build_motion(self, pair: TrackedPair, fits: _PairFits, main_fit: Field) -> PairMotion:
        """Return the reference motion and its quality. `main_fit` is the direct fit, or else the acceleration fit."""
        H_next_prev, mesh = self._fitter.split(self._reference)
        weight = pair.matches.weight if fits.direct_fit else pair.matches.weight[fits.is_continued]
        direct_variance = fits.direct_variance + self._squared_deviation(fits.direct_fit)
        shared_variance = (pair.ambiguity_px * pair.matches.pixel) ** 2
        standard_error = float(np.sqrt(min(direct_variance, fits.acceleration_variance) + shared_variance))
        is_precise = standard_error < self._parameters.faint_px * pair.matches.pixel
        supporting_cells = float(main_fit.agreement @ np.minimum(weight / self._parameters.tracking.cell_weight, 1))
        return PairMotion(
            status=PairStatus.OK if is_precise else PairStatus.FAINT,
            model=MotionModel.HOMOGRAPHY,
            H_next_prev=H_next_prev,
            mesh=mesh.astype(np.float16),
            coverage=min(supporting_cells / pair.visible_cells, 1.0),
            residual=main_fit.global_fit.spread,
            error=standard_error,
        )

    def _has_consensus(self, fit: Field, weight: Float) -> bool:
        """Return whether a fit has enough inliers to be determined, and more than would agree by chance."""
        parameters, support = self._parameters, weight @ fit.agreement
        is_determined = fit.agreement.sum() >= parameters.support_min or support >= parameters.precise_support_min
        return bool(is_determined and support**2 >= parameters.consensus_min * weight.sum())

    def _squared_deviation(self, direct_fit: Field | None) -> float:
        """Return the mean squared distance of the direct fit from the smoother's motion; infinite without that fit."""
        if direct_fit is None:
            return np.inf
        return mean_squared_displacement(self._reference + self._smoother.offset - direct_fit.vector)
