"""Measure the camera's motion in consecutive pairs of frames, and carry what each teaches on to the next.

`fitting.two_fits` fits a pair without any state. All that a pair leaves for the next one is updated here: the memory of
the tracks (`layers.model`), the reference motion, the evidence of vibration, and the smoother. That combines both fits
into the *offset*: the true motion minus the reference.

See "The camera fit" in docs/internals/method.md.
"""

from dataclasses import dataclass

import numpy as np

from stabilize.core import Float, MotionModel, PairMotion, PairStatus
from stabilize.geometry.similarity import complex_points, real_points
from stabilize.motion.fitting.field import Field, FieldFitter
from stabilize.motion.fitting.homography import WeightedMatches
from stabilize.motion.fitting.models import transfer
from stabilize.motion.fitting.smoother import OffsetSmoother, mean_squared_displacement
from stabilize.motion.fitting.two_fits import PairFits, PairPrior, Reference, fit_pair
from stabilize.motion.layers.model import Index, LayerEvidence, LayerModel
from stabilize.motion.parameters import MotionParameters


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


class PairEstimator:
    """Measures consecutive pairs in their order, and adds one entry to the `smoother` for each."""

    def __init__(self, fitter: FieldFitter, smoother: OffsetSmoother, parameters: MotionParameters) -> None:
        self._fitter = fitter
        self._smoother = smoother
        self._parameters = parameters
        self._reference = Reference.at_rest(len(smoother.offset))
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
        layers, cell = pair.layers, pair.cell
        velocity = layers.velocity[cell] if self._smoother.is_anchored else None
        prior = PairPrior(layers.background[cell], layers.rigidity(cell), velocity, self._reference)
        fits = fit_pair(pair.matches, prior, self._fitter)
        self.direct_fit, self._reference = fits.direct_fit, fits.reference
        self._update_smoother(pair, fits)
        # If parallax can explain their difference, the direct fit and the smoother follow the same layer.
        is_confirmed = self._squared_deviation(fits.direct_fit) < (self._parameters.local_px * pair.matches.pixel) ** 2
        background_fit = fits.direct_fit if is_confirmed else None
        is_best = fits.direct_variance <= fits.acceleration_variance
        self.H_background = background_fit.global_fit.H_next_prev if background_fit and is_best else None
        layers.observe_motion(cell, fits.residual_flow, pair.interval_s)
        main_fit = fits.direct_fit or fits.acceleration_fit
        if main_fit is None:
            return None
        self._update_layers(pair, fits, background_fit)
        return self._build_motion(pair, fits, main_fit), main_fit.row_term

    def _update_smoother(self, pair: TrackedPair, fits: PairFits) -> None:
        """Give the smoother both measurements of the pair."""
        acceleration = None if fits.acceleration_fit is None else fits.acceleration_fit.vector
        measured = 0.0 if fits.direct_fit is None else fits.direct_fit.vector - self._reference.motion
        direct_variance = fits.direct_variance * self._parameters.drift_ratio**2
        relative_duration = pair.interval_s / self._parameters.forget_s
        self._smoother.add(acceleration, fits.acceleration_variance, direct_variance, relative_duration, measured)

    def _update_layers(self, pair: TrackedPair, fits: PairFits, background_fit: Field | None) -> None:
        """Tell the layer model how well each track agrees with `background_fit`, or without it with the smoother."""
        matches, parameters = pair.matches, self._parameters
        if background_fit is not None:
            agreement, confidence = background_fit.agreement, fits.background_confidence
        else:
            H_filtered, _ = self._fitter.split(self._reference.motion + self._smoother.offset)
            predicted = complex_points(transfer(H_filtered, real_points(matches.prev)))
            # The prediction drifts. The tolerance grows with it, so that the background is recognised when it is back.
            drift = parameters.homography.inlier_sigmas * np.sqrt(self._smoother.variance)
            tolerance = np.hypot(2 * parameters.inlier_px * matches.pixel, drift)
            agreement, confidence = matches.agreement(matches.next - predicted, tolerance, parameters), 0.0
        pair.layers.observe_layers(pair.cell, LayerEvidence(agreement, matches.weight, confidence), pair.interval_s)

    def _build_motion(self, pair: TrackedPair, fits: PairFits, main_fit: Field) -> PairMotion:
        """Return the reference motion and its quality. `main_fit` is the direct fit, or else the acceleration fit."""
        H_next_prev, mesh = self._fitter.split(self._reference.motion)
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

    def _squared_deviation(self, direct_fit: Field | None) -> float:
        """Return the mean squared distance of the direct fit from the smoother's motion; infinite without that fit."""
        if direct_fit is None:
            return np.inf
        return mean_squared_displacement(self._reference.motion + self._smoother.offset - direct_fit.vector)
