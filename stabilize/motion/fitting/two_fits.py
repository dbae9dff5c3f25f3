"""Fit the matches of one pair of frames twice. Nothing here has a state: `PairPrior` holds what earlier pairs left.

A *layer* is a set of tracks that move together, such as the background or a passing vehicle.

- The *direct fit* is the motion of the tracks that are believed to be background. The *reference motion* follows it as
  far as it is precise, and otherwise stays as it was in the previous pair. A track's *residual flow* is its
  displacement minus the reference motion.
- The *acceleration fit* is the common change of the residual flow since the previous pair. It is near zero while the
  reference follows one layer, and shows the difference if it slips onto another. While the background is hidden,
  tracks that move uniformly give the camera's acceleration itself.

A motion is a `Field.vector`. Points are complex numbers x + iy in the unit frame, k is the number of matches, and
`matches.pixel` converts pixels to units. See "The camera fit" in docs/internals/method.md.
"""

from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.geometry.similarity import Complex
from stabilize.motion.fitting.field import Field, FieldFitter
from stabilize.motion.fitting.homography import WeightedMatches
from stabilize.motion.fitting.rows import Vibration
from stabilize.motion.fitting.smoother import HOMOGRAPHY_ENTRIES
from stabilize.motion.parameters import MotionParameters


@dataclass(frozen=True, slots=True)
class Reference:
    """The reference motion of a pair."""

    motion: Float
    row_shifts: Float
    """The part of the motion that is the pair's row term."""
    vibration: Vibration

    @classmethod
    def at_rest(cls, size: int) -> Reference:
        """Return the reference before the first pair, for motions of `size` entries."""
        return cls(np.zeros(size), np.zeros(size), Vibration())


@dataclass(frozen=True, slots=True)
class PairPrior:
    """All that the fit of k matches needs to know of earlier pairs."""

    background: Float
    """(k,) probability that each match shows the background."""
    rigidity: Float
    """(k,) from 0 to 1, how far each match may bend the mesh."""
    velocity: Complex | None
    """(k,) residual flow in the previous pair, NaN for a new track. None until a direct fit has given a velocity."""
    reference: Reference
    """That of the previous pair."""


@dataclass(frozen=True, slots=True)
class PairFits:
    """The two fits of a pair."""

    direct_fit: Field | None
    """The motion of the background; None if it was not found."""
    background_confidence: float
    """Confidence from 0 to 1 that the direct fit lies on the background."""
    direct_variance: float
    """The variance of the direct fit, which is larger if it may not lie on the background."""
    reference: Reference
    residual_flow: Complex
    """(k,) displacement of each match minus the reference motion."""
    acceleration_fit: Field | None
    """The common change of the residual flow of the continued tracks; None if it was not found."""
    is_continued: NDArray[np.bool_]
    """(k,) whether each match has a velocity from the previous pair."""

    @property
    def acceleration_variance(self) -> float:
        """The variance of the acceleration fit."""
        return np.inf if self.acceleration_fit is None else self.acceleration_fit.global_fit.variance


def fit_pair(matches: WeightedMatches, prior: PairPrior, fitter: FieldFitter) -> PairFits:
    """Compute the direct fit, move the reference motion towards it, and fit the acceleration of the remaining flow."""
    direct_fit, confidence, vibration = fit_background(matches, prior, fitter)
    motion = prior.reference.motion - prior.reference.row_shifts  # A vibration has another shape in every pair.
    variance, row_shifts = np.inf, np.zeros_like(motion)
    if direct_fit is not None:
        variance = direct_fit.global_fit.variance / confidence**2
        if direct_fit.row_term is not None:
            row_shifts[HOMOGRAPHY_ENTRIES:] = direct_fit.row_term.ravel()
            motion += row_shifts
        # Following an imprecise fit would add its jumps to the acceleration, which is then measured badly too.
        relative_variance = variance / (fitter.parameters.inlier_px * matches.pixel) ** 2
        gain = 1 if prior.velocity is None else 1 / (1 + relative_variance**2)
        motion += gain * (direct_fit.vector - motion)
    reference = Reference(motion, row_shifts, vibration)

    residual_flow = matches.next - fitter.map_points(matches.prev, *fitter.split(motion))
    change = residual_flow - (np.nan if prior.velocity is None else prior.velocity)
    acceleration_fit = fit_acceleration(matches, change, prior, fitter)
    return PairFits(direct_fit, confidence, variance, reference, residual_flow, acceleration_fit, np.isfinite(change))


def fit_background(
    matches: WeightedMatches, prior: PairPrior, fitter: FieldFitter
) -> tuple[Field | None, float, Vibration]:
    """Return the direct fit or None, the confidence from 0 to 1 that it lies on the background, and the vibration."""
    weight, parameters, vibration = matches.weight, fitter.parameters, prior.reference.vibration
    if weight.sum() < parameters.consensus_min:
        return None, 0.0, vibration
    background_matches = replace(matches, weight=weight * prior.background)
    # A track that is known to be foreground has a negative vote: it counts against the motion that it follows.
    vote = weight * (prior.background - parameters.background_min)
    fit, vibration = fitter.fit_scene(background_matches, vote, weight * prior.rigidity, vibration)
    if fit is None or not _has_consensus(fit, weight, parameters):
        return None, 0.0, vibration
    mean_probability_of_inliers = background_matches.weight @ fit.agreement / (weight @ fit.agreement)
    confidence = float(np.clip(mean_probability_of_inliers / parameters.background_min - 1, 0, 1))
    return fit if confidence > 0 else None, confidence, vibration


def fit_acceleration(matches: WeightedMatches, change: Complex, prior: PairPrior, fitter: FieldFitter) -> Field | None:
    """Fit the change (k,) of the residual flow since the previous pair, NaN for new tracks; None on failure."""
    is_continued, parameters = np.isfinite(change), fitter.parameters
    weight = matches.weight[is_continued]
    if weight.sum() < parameters.consensus_min:
        return None
    # A vehicle, snow or the ground in parallax keeps its velocity, so it shows the camera's acceleration as well.
    other_weight = parameters.steady_weight
    vote = weight * (prior.background[is_continued] ** 2 + other_weight / 2)

    # The change is fitted like a motion, as matches from each point to that point plus its change. It is the
    # difference of two measurements, so it has twice their variance.
    start, variance = matches.prev[is_continued], 2 * matches.variance[is_continued]
    changes = WeightedMatches(start, start + change[is_continued], variance, vote, matches.pixel)

    mesh_weight = 2 * weight * np.maximum(prior.rigidity[is_continued], other_weight)  # 2 makes up for that variance
    fit = fitter.fit(changes, vote, mesh_weight)
    return fit if fit is not None and _has_consensus(fit, weight, parameters) else None


def _has_consensus(fit: Field, weight: Float, parameters: MotionParameters) -> bool:
    """Return whether a fit has enough inliers to be determined, and more than would agree by chance."""
    support = weight @ fit.agreement
    is_determined = fit.agreement.sum() >= parameters.support_min or support >= parameters.precise_support_min
    return bool(is_determined and support**2 >= parameters.consensus_min * weight.sum())
