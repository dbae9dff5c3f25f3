"""Synchronise a gyro log with a video, and calibrate the camera from both.

1. Cross-correlation of the angular rates gives seeds, which are candidate time offsets.
2. A coarse fit from each strong seed and each plausible mount (the sensor-to-camera rotation) selects the best start.
3. The full fit selects the motion model and the readout direction, detects optical image stabilisation (OIS), and
   estimates all parameters.
4. The evidence for that fit decides whether the log is accepted. A rival, which is another offset that fits about as
   well, makes it ambiguous.

"Noise" is the robust standard deviation of a fit's residuals. See "Synchronisation and self-calibration" in
docs/internals/method.md.
"""

import logging
from dataclasses import replace
from functools import partial

import numpy as np

from stabilize.gyro.errors import SyncError
from stabilize.gyro.log import Float, GyroLog

from .evidence import (
    CORRELATION_MIN,
    EXPLAINED_SHARE_MIN,
    RIVAL_CORRELATION_MAX,
    Evidence,
    is_clearly_stabilized,
    measure_evidence,
)
from .model import INDEX, READOUT, Observations
from .ois.detection import detect_ois, has_gain, with_small_drift
from .outliers import winsorised
from .problem import (
    MATCHES_PER_PAIR_MIN,
    PAIRS_MIN,
    Problem,
    SyncSettings,
    make_problems,
    normalize_points,
    visual_rates,
)
from .residuals import MotionModel
from .result import SyncResult, make_result, measures_focal, with_prior_lens, with_prior_lens_errors
from .seed import Seed, find_seeds
from .slow_logs import sample_rate_notes
from .solve import ROUGH, Fit, solve
from .tracks import Tracks

logger = logging.getLogger("stabilize.gyro.estimate")

# Prior of the focal length's logarithm in the coarse fit. A wider one would explain parallax by a very wide lens.
COARSE_LOG_FOCAL_STD = 0.15
SAMPLE_PAIRS = 150  # number of frame pairs on which seeds and motion models are compared
COARSE_MATCHES = 10  # matches per pair for comparing seeds
SAMPLE_MATCHES = 40  # matches per pair for comparing motion models

# The following thresholds were set on simulated recordings.
CLEAN_CORRELATION_MIN = 0.8  # below this correlation, the search is repeated with outliers clipped
SEED_SCORE_RATIO_MIN = 0.8  # a seed is fitted if it reaches this fraction of the best correlation
PARALLAX_MIN = 0.124  # strength of the parallax from which translation is fitted: it reduces the noise by 6 %
COLUMN_READOUT_SIGMAS_MIN = 5.0  # column readout is tried if its estimate reaches this many standard errors
COLUMN_NOISE_RATIO_MAX = 0.93  # it is selected if its noise is below this fraction of that with row readout
RIVAL_NOISE_RATIO_MIN = 2.0  # an offset whose noise exceeds the best fit's by this factor is not a rival
MIRRORED_NOISE_RATIO = 1.03  # factor by which mirrored ("improper") axes must fit better than right-handed ones

# OIS with a gain of 1 cancels the rotation, so with it any focal length fits a camera that travels. A fit whose focal
# length is off its prior by more than this factor has found that false solution, so the one without OIS is used.
FOCAL_RATIO_MAX = 30.0
# A fit that differs from a known lens by more than this fraction is compared with one that keeps its focal length.
KNOWN_FOCAL_TOLERANCE = 0.04
# The known value is wrong if it raises the noise by more than the first factor, unless it lowers the unexplained shake
# below the second. On a phone's walk, an error of 10 % gives 1.04 and 0.98; a Sony's true lens, 1.02 and 0.87.
KNOWN_FOCAL_NOISE_RATIO_MAX, KNOWN_FOCAL_SHAKE_RATIO = 1.03, 0.92
# The parameters whose estimates in-camera stabilisation would bias. They stay at their priors for such a video.
LENS_PARAMETERS = ("log_focal", "readout_rows_s", "readout_columns_s", "k1", "blur")
READOUTS = ("readout_rows_s", "readout_columns_s")


def synchronize(tracks: Tracks, log: GyroLog, settings: SyncSettings | None = None) -> SyncResult:
    """Estimate the time offset, clock drift, axes, bias, focal length and readout time of a log and its video.

    Cross-correlation gives candidate offsets. The best are refined by a robust least-squares fit of all parameters,
    with and without camera translation.

    Args:
        tracks: Feature matches of the video.
        log: The gyroscope log.
        settings: Prior knowledge of the parameters; None for the defaults.

    Returns:
        The estimates and their standard errors. `accepted` is false if the log does not match the video, or there is
            too little rotation to tell.

    Raises:
        SyncError: There are too few matches, or the log and the video cannot overlap in time.
    """
    settings = settings or SyncSettings()
    matched_pairs = len(np.unique(tracks.pair))
    if matched_pairs < PAIRS_MIN:
        raise SyncError(f"only {matched_pairs} frame pairs have matches; {PAIRS_MIN} are needed to synchronise")
    points = normalize_points(tracks, settings)
    seeds = search_offsets(visual_rates(points), tracks.interval_s, log, settings)
    for seed in seeds:
        logger.debug(
            "candidate offset %.3f s: drift %.0f ppm, correlation %.3f, %s axes",
            seed.offset_s,
            seed.drift * 1e6,
            seed.score,
            "mirrored" if seed.improper else "right-handed",
        )
    strong_seeds = [seed for seed in seeds if seed.score > SEED_SCORE_RATIO_MIN * seeds[0].score]
    problems = [problem for seed in strong_seeds for problem in make_problems(points, log, seed, settings)]
    problems = [problem for problem in problems if problem.stated] or problems  # prefer a known mount
    coarse = [_fit_coarse(problem) for problem in problems]
    best = int(np.argmin([_start_cost(*one) for one in zip(problems, coarse, strict=True)]))
    chosen = problems[best]
    uncorrelated = chosen.seed.score < CORRELATION_MIN
    if uncorrelated:  # one iteration, only to have numbers to report with the refusal
        fit = solve(chosen.obs, chosen.log, coarse[best].camera, chosen.prior, kind=MotionModel.ROTATION, iterations=1)
        parallax = 0.0
    else:
        chosen, fit, parallax = _fit_full(chosen, coarse[best])
    evidence = measure_evidence(chosen.obs, chosen.log, fit, tracks.interval_s, chosen.seed.score)
    # `steadied` means unlogged stabilisation, of which a log that does not correlate with the video says nothing.
    if log.ois is not None or uncorrelated:
        evidence = replace(evidence, steadied=False)
    elif not fit.has_ois and (evidence.steadied or evidence.explained < EXPLAINED_SHARE_MIN):
        # Stabilisation that is just too weak to be detected still leads self-calibration to a wrong lens.
        chosen, fit, evidence = _refit_stabilized_video(chosen, fit, evidence, parallax)
    result = make_result(chosen, fit, evidence, parallax)
    if result.accepted:  # rivals cost time, so they are fitted only if nothing else refuses the log
        evidence = replace(evidence, rival=_rival_correlation(problems, coarse, best, fit))
        result = make_result(chosen, fit, evidence, parallax)
    if result.accepted and not measures_focal(result, chosen):
        result = _refit_with_prior_lens(chosen, fit, result, parallax)[0]
    elif result.accepted and settings.lens is not None and not fit.has_ois:
        result = _prefer_known_lens(chosen, fit, result, parallax)
    logger.debug("offset %.4f s: %s", result.offset_s, result.refusal or "accepted")
    return replace(result, notes=(*result.notes, *sample_rate_notes(log)))


def _prefer_known_lens(problem: Problem, fit: Fit, free: SyncResult, parallax: float) -> SyncResult:
    """Return the result with the focal length of the known lens, unless the video fits clearly better without it.

    In front of a near, flat scene, a camera that moves as it rotates looks like one with a longer lens. The errors of
    all matches then agree, so they outweigh the prior, although they do not measure the focal length.
    """
    if abs(fit.camera.log_focal - problem.prior.mean.log_focal) <= KNOWN_FOCAL_TOLERANCE:
        return free
    result, refit = _refit_with_prior_lens(problem, fit, free, parallax)
    known = measure_evidence(problem.obs, problem.log, refit, problem.obs.interval_s, problem.seed.score)
    is_noisier = known.noise_px > KNOWN_FOCAL_NOISE_RATIO_MAX * free.evidence.noise_px
    leaves_less_shake = 1 - known.explained_shake < KNOWN_FOCAL_SHAKE_RATIO * (1 - free.evidence.explained_shake)
    return free if is_noisier and not leaves_less_shake else result


def _refit_with_prior_lens(problem: Problem, fit: Fit, free: SyncResult, parallax: float) -> tuple[SyncResult, Fit]:
    """Repeat a fit with the lens of the prior. Whether the log matches the video remains as the `free` fit found."""
    held = with_prior_lens(problem)
    start = replace(fit.camera, log_focal=held.prior.mean.log_focal, k1=held.prior.mean.k1)
    refit = solve(held.obs, held.log, start, held.prior, kind=fit.kind)
    result = with_prior_lens_errors(make_result(held, refit, free.evidence, parallax), problem)
    return replace(result, refusal=free.refusal), refit


def _refit_stabilized_video(
    problem: Problem, fit: Fit, evidence: Evidence, parallax: float
) -> tuple[Problem, Fit, Evidence]:
    """Repeat the fit without self-calibration, for a video that may be stabilised in the camera.

    Stabilisation attenuates fast motion, which a free fit would explain by a wrong lens. So focal length, distortion,
    readout time and blur stay at their priors. Parallax and a slow log give similar signs, so stabilisation is reported
    only if they are significant. Otherwise the better of both fits is returned.
    """
    prior, assumed, interval_s = problem.prior.fixed(*LENS_PARAMETERS), problem.prior.mean, problem.obs.interval_s
    start = replace(fit.camera, log_focal=assumed.log_focal, readout_s=assumed.readout_s, k1=assumed.k1, blur=0.0)
    prior_lens_fit = solve(problem.obs, problem.log, start, prior, kind=MotionModel.TRANSLATION)
    prior_lens_evidence = measure_evidence(problem.obs, problem.log, prior_lens_fit, interval_s, problem.seed.score)
    is_stabilized = evidence.steadied and is_clearly_stabilized(problem.obs, fit, interval_s)
    uncalibrated = replace(problem, prior=prior), prior_lens_fit, replace(prior_lens_evidence, steadied=is_stabilized)
    if is_stabilized:
        return uncalibrated
    calibrated = problem, fit, replace(evidence, steadied=False)
    has_failed = fit.sigma_px > prior_lens_fit.sigma_px or not make_result(*calibrated, parallax).accepted
    return uncalibrated if has_failed and make_result(*uncalibrated, parallax).accepted else calibrated


def search_offsets(rates: tuple[Float, Float], step_s: float, log: GyroLog, settings: SyncSettings) -> list[Seed]:
    """Find candidate time offsets by cross-correlation, best first.

    `rates` holds the visual angular rates (k, 3) and their times (k,), and `step_s` is the frame interval. If the
    correlation is low, the search is repeated with the outliers of both signals clipped, and the better result is used.
    """
    rate_cam, time_s = rates
    search = partial(find_seeds, step_s=step_s, max_drift=settings.max_drift, offset_range_s=settings.offset_range_s)
    search = partial(search, mount=settings.known_mount)
    seeds = search(rate_cam, time_s, log)
    if seeds[0].score >= CLEAN_CORRELATION_MIN:
        return seeds
    clipped_cam, clipped_log = winsorised(rate_cam, step_s), winsorised(log.gyro_rad_s, 1 / log.rate_hz)
    if clipped_cam is rate_cam and clipped_log is log.gyro_rad_s:
        return seeds
    return max(seeds, search(clipped_cam, time_s, replace(log, gyro_rad_s=clipped_log)), key=lambda one: one[0].score)


def _fit_coarse(problem: Problem) -> Fit:
    """Fit the rotation model to a small sample of the matches, so that seeds can be compared by their noise."""
    prior = problem.prior.fixed("readout_columns_s", "k1", "blur")  # a copy, which may be changed
    prior.std[INDEX["log_focal"]] = min(prior.std[INDEX["log_focal"]], COARSE_LOG_FOCAL_STD)
    sample = problem.obs.subsample_pairs(SAMPLE_PAIRS).subsample_matches(COARSE_MATCHES)
    return solve(sample, problem.log, problem.prior.mean, prior, kind=MotionModel.ROTATION, accuracy=ROUGH)


def _start_cost(problem: Problem, fit: Fit) -> float:
    """Score a starting point by its noise divided by its correlation, with a penalty if mirrored; lower is better."""
    return fit.sigma_px / problem.seed.score * (MIRRORED_NOISE_RATIO if problem.seed.improper else 1.0)


def _rival_correlation(problems: list[Problem], coarse: list[Fit], best: int, fit: Fit) -> float:
    """Return the highest correlation at another offset that cannot be ruled out, or 0.

    A periodic shake correlates at many offsets, but the rest of the motion fits at only one. An offset whose
    correlation is close enough to make the log ambiguous is therefore ruled out if its fit is much noisier.
    """
    best_seed = problems[best].seed
    highest = 0.0
    for problem, coarse_fit in zip(problems, coarse, strict=True):
        score = problem.seed.score
        if problem.seed.offset_s == best_seed.offset_s or score <= highest:
            continue
        if score > RIVAL_CORRELATION_MAX * best_seed.score:
            if coarse_fit.sigma_px > RIVAL_NOISE_RATIO_MIN * coarse[best].sigma_px:
                continue
            _, rival_fit, _ = _fit_full(problem, coarse_fit)
            if rival_fit.sigma_px > RIVAL_NOISE_RATIO_MIN * fit.sigma_px:
                continue
        highest = score
    return highest


def _fit_full(problem: Problem, start: Fit) -> tuple[Problem, Fit, float]:
    """Select the motion model and detect OIS on a sample of the matches, then fit all of them.

    A prior with a gain of OIS, as from a camera profile, counts as a detection.

    Returns:
        The problem, in which the parameters of OIS are free if it was detected; the fit; and the strength of the
            parallax, as in `_select_model`.
    """
    sample = problem.obs.subsample_pairs(SAMPLE_PAIRS).subsample_matches(SAMPLE_MATCHES)
    rough_fit = partial(solve, sample, problem.log, accuracy=ROUGH)
    is_ois_known = bool(problem.prior.mean.ois.gain)
    if is_ois_known:
        problem = replace(problem, prior=with_small_drift(problem.prior))
    rotation_fit = rough_fit(start.camera, problem.prior, kind=MotionModel.ROTATION)
    fit = rough_fit(rotation_fit.camera, problem.prior, kind=MotionModel.TRANSLATION)
    if is_ois_known:
        fit, parallax = _select_model_with_ois(sample, problem, fit)
        return problem, _select_readout_axis(problem, fit), parallax
    found = detect_ois(sample, problem, rotation_fit, fit) if problem.may_have_ois else None
    if found:
        ois_problem, ois_fit = found
        ois_fit, parallax = _select_model_with_ois(sample, ois_problem, ois_fit)
        if has_gain(ois_fit, 0):  # Translation can imitate a lens, so the gain must survive the choice of the model.
            ois_fit = _select_readout_axis(ois_problem, ois_fit)
            if abs(ois_fit.camera.log_focal - problem.prior.mean.log_focal) <= np.log(FOCAL_RATIO_MAX):
                return ois_problem, ois_fit, parallax
    fit, parallax = _select_model(sample, rotation_fit, fit)
    return problem, _select_readout_axis(problem, fit), parallax


def _select_model_with_ois(sample: Observations, problem: Problem, fit: Fit) -> tuple[Fit, float]:
    """Apply `_select_model` to a camera with OIS, which has the lens's residual shift even if it only rotates."""
    shift_fit = solve(sample, problem.log, fit.camera, problem.prior, kind=MotionModel.LENS_SHIFT, accuracy=ROUGH)
    return _select_model(sample, shift_fit, fit)


def _select_model(sample: Observations, without_translation: Fit, with_translation: Fit) -> tuple[Fit, float]:
    """Return the better of two fits, and the strength of the parallax.

    That is the variance that translation explains beyond overfitting, divided by that of the remaining noise.
    """
    parallax = (without_translation.sigma_px / (_overfit_noise_ratio(sample) * with_translation.sigma_px)) ** 2 - 1
    return with_translation if parallax > PARALLAX_MIN else without_translation, parallax


def _select_readout_axis(problem: Problem, fit: Fit) -> Fit:
    """Return the final fit with row readout, or with column readout if that has clearly less noise.

    Rows are preferred because column readout is rare, and errors of the model can resemble a little of it.
    A prior that fixes one of the two readout times at 0 selects the other.
    """
    no_rows, no_columns = ~problem.prior.free[READOUT] & (problem.prior.mean.readout_s == 0)
    if no_rows or no_columns:
        return _fit_with_readout_axis(problem, fit, 0 if no_columns else 1)
    rows = _fit_with_readout_axis(problem, fit, 0)
    if abs(fit.camera.readout_s[1]) < COLUMN_READOUT_SIGMAS_MIN * fit.std[INDEX[READOUTS[1]]]:
        return rows
    columns = _fit_with_readout_axis(problem, fit, 1)
    return columns if columns.sigma_px < COLUMN_NOISE_RATIO_MAX * rows.sigma_px else rows


def _fit_with_readout_axis(problem: Problem, fit: Fit, axis: int) -> Fit:
    """Fit all matches with a shutter that reads out only rows (`axis` 0) or only columns (1)."""
    prior = problem.prior.fixed(READOUTS[1 - axis])
    camera = replace(fit.camera, readout_s=fit.camera.readout_s * np.eye(2)[axis])
    return solve(problem.obs, problem.log, camera, prior, kind=fit.kind)


def _overfit_noise_ratio(obs: Observations) -> float:
    """Return the factor by which the translation model reduces the noise through overfitting alone.

    In simulations without translation, the best direction for k matches removes the fraction 1.65 / sqrt(k) of it.
    The noise is taken over all matches, so each pair counts as often as it has matches.
    """
    matches = np.maximum(obs.pairs.matches, MATCHES_PER_PAIR_MIN)
    removed_fraction = np.average(1.65 / np.sqrt(matches), weights=matches)
    return float(1 / (1 - removed_fraction))
