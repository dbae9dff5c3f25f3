"""Decide whether a camera has optical image stabilisation (OIS) that is not in its log.

A gain of 0 is a camera without OIS, so the fitted gain of `ois_model` must be significant, and its fit must beat the
best one without it. The fit allows for translation, unless a residual shift per pair explains the matches as well.
Quick fits come first, so that a camera without OIS costs little time.
"""

import logging
from dataclasses import replace
from functools import partial

import numpy as np

from ..model import INDEX, OIS, PARAMETERS, ROTATION, Observations
from ..problem import Problem
from ..residuals import MotionModel, residual_px
from ..solve import ROUGH, Fit, Prior, solve
from ..translation import noise_px
from .model import OisModel

logger = logging.getLogger("stabilize.gyro.estimate")

TYPICAL_LENS = OisModel(gain=0.8)
# Prior standard deviations of `OisModel.vector`. The matches overstate their precision about threefold, so these are a
# third of the spread that is expected among lenses, and the gain's standard error is multiplied again.
LENS_STD = (0.15, 0.3, 0.05, 0.2, 0.001)
GAIN_STD_INFLATION = 3.0
# OIS hides most of the timing in pitch and yaw. A short clip then cannot tell the clock's drift, which is rarely large.
DRIFT_STD = 0.0005
# Real recordings without OIS reach a gain of 0.25, because a walker's translation is correlated with the rotation.
GAIN_MIN = 0.3
GAIN_SIGMAS = 3.0  # standard errors by which the gain must exceed 0; its prior alone reaches nearly 2
QUICK_GAIN_SIGMAS = 2.5  # the same in the quick fit, where parallax counts as noise
NOISE_RATIO_MAX = 0.95  # fraction to which the predicted shift must reduce the residual noise
# A translation per pair can absorb a real lens's whole shift, so that the noise stays. That lens still counts if it
# reduces the noise of the fit without translation to this fraction: a running phone's reaches 0.35 to 0.75.
CLEAR_NOISE_RATIO_MAX = 0.65
# A residual shift must leave at most these multiples of the noise of the fits without and with translation. The first
# is low, because the parallax of a flat scene resembles a shift. The second allows for the overfitting of translation.
SHIFT_NOISE_RATIOS_MAX = (0.5, 1.4)
QUICK_MATCHES, QUICK_ITERATIONS = 10, 4  # matches per pair, and iterations, of the quick fits
QUICK_FIXED = ("readout_columns_s", "k1", "blur", "log_centring_ratio", "log_stroke", "ois_delay_s")  # and the mount


def detect_ois(sample: Observations, problem: Problem, rotation: Fit, translation: Fit) -> tuple[Problem, Fit] | None:
    """Return the problem with free parameters of OIS and its fit to the sample, or None if there is no OIS.

    `rotation` and `translation` are the fits of the same `sample` with those models, and without OIS.
    """
    std = problem.prior.std.copy()
    std[OIS] = LENS_STD
    prior = with_small_drift(Prior(replace(problem.prior.mean, ois=TYPICAL_LENS), std))
    # Those fits have explained a part of the lens's motion by a wrong focal length, so it starts from its prior.
    plain = replace(translation.camera, log_focal=prior.mean.log_focal, k1=prior.mean.k1, blur=0.0)
    start = replace(plain, ois=TYPICAL_LENS)

    few_matches = sample.subsample_matches(QUICK_MATCHES)
    quick_fit = partial(solve, few_matches, problem.log, accuracy=ROUGH, iterations=QUICK_ITERATIONS)
    noise_max_px = min(np.multiply(SHIFT_NOISE_RATIOS_MAX, (rotation.sigma_px, translation.sigma_px)))
    # Translation explains at least as much as a shift, so the shift is fitted only if translation passes its test.
    is_shift = (
        translation.sigma_px < SHIFT_NOISE_RATIOS_MAX[0] * rotation.sigma_px
        and quick_fit(plain, problem.prior, kind=MotionModel.LENS_SHIFT).sigma_px < noise_max_px
    )
    quick_prior = prior.fixed(*PARAMETERS[ROTATION], *QUICK_FIXED)
    is_clear = False
    if not is_shift:
        rotation_with_ois = quick_fit(start, quick_prior, kind=MotionModel.ROTATION)
        if not has_gain(rotation_with_ois, GAIN_MIN, QUICK_GAIN_SIGMAS):
            return None
        is_clear = rotation_with_ois.sigma_px < CLEAR_NOISE_RATIO_MAX * rotation.sigma_px
        is_clear = is_clear and _beats_plain_fit(few_matches, problem, rotation_with_ois)
    kind = MotionModel.LENS_SHIFT if is_shift else MotionModel.TRANSLATION
    fit = solve(sample, problem.log, start, prior, kind=kind, accuracy=ROUGH)
    # Without parallax, a weak lens can be detected too.
    is_quieter = fit.sigma_px < NOISE_RATIO_MAX * translation.sigma_px
    is_significant = has_gain(fit, 0) if is_shift else (is_clear or is_quieter) and has_gain(fit, GAIN_MIN)
    has_ois = is_significant and (is_clear or _beats_plain_fit(sample, problem, fit))
    return (replace(problem, prior=prior), fit) if has_ois else None


def with_small_drift(prior: Prior) -> Prior:
    """Return the prior with the clock drift that is assumed for a camera with OIS."""
    std = prior.std.copy()
    std[INDEX["drift"]] = min(std[INDEX["drift"]], DRIFT_STD)
    return Prior(replace(prior.mean, drift=0.0), std)


def _beats_plain_fit(sample: Observations, problem: Problem, fit: Fit) -> bool:
    """Return whether a fit with OIS is better than the same motion model without OIS, started from its result.

    Otherwise the additional parameters have only led it out of a local minimum.
    """
    start = replace(fit.camera, ois=OisModel())
    plain = solve(sample, problem.log, start, problem.prior, kind=fit.kind, accuracy=ROUGH)
    return _misfit_px(fit) < _misfit_px(plain)


def _misfit_px(fit: Fit) -> float:
    """Return the noise of a fit. With residual shifts, it is the geometric mean of the noise before and after them.

    The shifts absorb most of the error of a predicted shift, so the noise after them says little by itself.
    """
    if fit.kind != MotionModel.LENS_SHIFT:
        return fit.sigma_px
    return float(np.sqrt(fit.sigma_px * noise_px(residual_px(fit.geometry, None))))


def has_gain(fit: Fit, gain_min: float, sigmas: float = GAIN_SIGMAS) -> bool:
    """Return whether the gain is significant. With little rotation, it keeps its prior's mean and deviation."""
    gain, gain_std = fit.camera.ois.gain, GAIN_STD_INFLATION * float(fit.std[INDEX["ois_gain"]])
    logger.debug("the gain of OIS is %.2f +- %.2f, at a residual noise of %.3f px", gain, gain_std, fit.sigma_px)
    return gain >= max(gain_min, sigmas * gain_std)
