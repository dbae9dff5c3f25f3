"""Synchronisation of a log with a video: offset, axes, bias, focal length and readout, or a refusal."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

import numpy as np

from stabilize_gyro.errors import SyncError
from stabilize_gyro.log import Float, GyroLog

from .evidence import CORRELATION_MIN, RIVAL_CORRELATION_MAX, is_surely_steadied, measure_evidence
from .model import INDEX, Observations
from .outliers import winsorised
from .problem import (
    MATCHES_PER_PAIR_MIN,
    PAIRS_MIN,
    Problem,
    SyncSettings,
    make_problems,
    normalize_points,
    picture_rates,
)
from .residuals import Kind
from .result import SyncResult, make_result
from .seed import Seed, find_seeds
from .solve import ROUGH, Fit, solve
from .tracks import Tracks

COARSE_LOG_FOCAL_STD = 0.15
# By which seeds are compared, and a camera that translates is told from one that turns
SOME_PAIRS = 150
COARSE_MATCHES, SOME_MATCHES = 10, 40  # of each pair
# Ratios of correlation or of residual noise between hypotheses, set on simulated recordings.
CLEAN_CORRELATION_MIN = 0.8  # below it, outliers may have hidden the right offset
SEED_SCORE_RATIO_MIN = 0.8  # of the best correlation, above which a seed is fitted
PARALLAX_NOISE_RATIO_MIN = 1.06  # noise of pure rotation over that with translation, beyond chance, for parallax
LENS_SHIFT_NOISE_RATIO_MIN = 2.0  # noise of pure rotation over that with lens shift: a flat scene shifts a little, too
SHIFT_NOISE_RATIO_MAX = 1.5  # noise with lens shift over that with translation, where something steadies the picture
COLUMN_READOUT_SIGMAS_MIN = 5.0  # of a readout along the columns, for which columns are tried
COLUMN_NOISE_RATIO_MAX = 0.93  # noise of column readout over that of row readout, for columns
RIVAL_NOISE_RATIO_MIN = 2.0  # noise at another offset over that at the best, above which it is no rival
MIRRORED_NOISE_RATIO = 1.03  # penalty of a mirrored log
LENS = ("log_focal", "readout_rows_s", "readout_columns_s", "k1", "blur")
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
    moving_pairs = len(np.unique(tracks.pair))
    if moving_pairs < PAIRS_MIN:
        raise SyncError(f"only {moving_pairs} frame pairs have matches; {PAIRS_MIN} are needed to synchronise")
    points = normalize_points(tracks, settings)
    seeds = search_offsets(picture_rates(points), tracks.interval_s, log, settings)
    strong_seeds = [seed for seed in seeds if seed.score > SEED_SCORE_RATIO_MIN * seeds[0].score]
    problems = [problem for seed in strong_seeds for problem in make_problems(points, log, seed, settings)]
    problems = [problem for problem in problems if problem.stated] or problems
    coarse = [_fit_coarse(problem) for problem in problems]
    best = int(np.argmin([_start_cost(*one) for one in zip(problems, coarse, strict=True)]))
    chosen = problems[best]
    uncorrelated = chosen.seed.score < CORRELATION_MIN
    fit, parallax = (_fit_one_step(chosen, coarse[best]), 0.0) if uncorrelated else _fit_full(chosen, coarse[best])
    evidence = measure_evidence(chosen.obs, chosen.log, fit, tracks.interval_s, chosen.seed.score)
    if log.ois is not None:  # what the lens did is known: `ois.synchronize_with_ois`
        evidence = replace(evidence, steadied=False)
    elif evidence.steadied and not uncorrelated:
        plain = chosen, fit, replace(evidence, steadied=False)
        is_sure = is_surely_steadied(chosen.obs, fit, tracks.interval_s)
        chosen, fit = _with_assumed_lens(chosen, fit)
        evidence = measure_evidence(chosen.obs, chosen.log, fit, tracks.interval_s, chosen.seed.score)
        evidence = replace(evidence, steadied=True)
        if not (is_sure or make_result(chosen, fit, evidence, parallax).accepted):
            # A doubtful suspicion must not refuse a log that fits without it.
            chosen, fit, evidence = plain if make_result(*plain, parallax).accepted else (chosen, fit, evidence)
    result = make_result(chosen, fit, evidence, parallax)
    if result.accepted:  # rivals cost time, so they are fitted only if nothing else refuses the log
        evidence = replace(evidence, rival=_rival_correlation(problems, coarse, best, fit))
        result = make_result(chosen, fit, evidence, parallax)
    return result


def search_offsets(rates: tuple[Float, Float], step_s: float, log: GyroLog, settings: SyncSettings) -> list[Seed]:
    """Return the seeds for the camera's rates and their times; without outliers, if these spoil the correlation."""
    rate_cam, time_s = rates
    search = partial(find_seeds, step_s=step_s, max_drift=settings.max_drift, offset_range_s=settings.offset_range_s)
    seeds = search(rate_cam, time_s, log)
    if seeds[0].score >= CLEAN_CORRELATION_MIN:
        return seeds
    bounded_cam, bounded_log = winsorised(rate_cam, step_s), winsorised(log.gyro_rad_s, 1 / log.rate_hz)
    if bounded_cam is rate_cam and bounded_log is log.gyro_rad_s:
        return seeds
    return max(seeds, search(bounded_cam, time_s, replace(log, gyro_rad_s=bounded_log)), key=lambda one: one[0].score)


def _fit_coarse(problem: Problem) -> Fit:
    """A cheap fit by rotation alone on some of the pairs, to compare seeds by the noise that they leave."""
    prior = problem.prior.fixed("readout_columns_s", "k1", "blur")
    std = prior.std.copy()
    std[INDEX["log_focal"]] = min(
        std[INDEX["log_focal"]], COARSE_LOG_FOCAL_STD
    )  # or parallax hides behind a very wide lens
    prior = replace(prior, std=std)
    some = problem.obs.some(SOME_PAIRS).thinned(COARSE_MATCHES)
    return solve(some, problem.log, problem.prior.mean, prior, kind="turns", accuracy=ROUGH)


def _start_cost(problem: Problem, fit: Fit) -> float:
    """Return residual noise over correlation: a start with less correlation must fit better, a mirrored log clearly."""
    return fit.sigma_px / problem.seed.score * (MIRRORED_NOISE_RATIO if problem.seed.improper else 1.0)


def _rival_correlation(problems: list[Problem], coarse: list[Fit], best: int, fit: Fit) -> float:
    """Return the best correlation of another offset that explains the video about as well: a periodic shake correlates
    at many offsets, but the rest of the motion fits at one. The full fit is for close cases only."""
    best_seed = problems[best].seed
    highest = 0.0
    for problem, coarse_fit in zip(problems, coarse, strict=True):
        score = problem.seed.score
        if problem.seed.offset_s == best_seed.offset_s or score <= highest:
            continue
        close = score > RIVAL_CORRELATION_MAX * best_seed.score
        out = coarse_fit.sigma_px > RIVAL_NOISE_RATIO_MIN * coarse[best].sigma_px
        if close and (out or _fit_full(problem, coarse_fit)[0].sigma_px > RIVAL_NOISE_RATIO_MIN * fit.sigma_px):
            continue
        highest = score
    return highest


def _with_assumed_lens(problem: Problem, fit: Fit) -> tuple[Problem, Fit]:
    """Return the problem and its fit with focal length, distortion and readout as they were assumed: where something
    has steadied the picture, all that is quick looks as if seen through another lens."""
    prior, assumed = problem.prior.fixed(*LENS), problem.prior.mean
    camera = replace(fit.camera, log_focal=assumed.log_focal, readout_s=assumed.readout_s, k1=assumed.k1, blur=0.0)
    kinds: tuple[Kind, ...] = ("moves", "shifts")
    fits = [solve(problem.obs, problem.log, camera, prior, kind=kind) for kind in kinds]
    moves, shifts = fits
    return replace(problem, prior=prior), shifts if shifts.sigma_px < SHIFT_NOISE_RATIO_MAX * moves.sigma_px else moves


def _fit_one_step(problem: Problem, start: Fit) -> Fit:
    """Take one step of the simplest fit, for the evidence of a log that its correlation already refuses."""
    return solve(problem.obs, problem.log, start.camera, problem.prior, kind="turns", iterations=1)


def _fit_full(problem: Problem, start: Fit) -> tuple[Fit, float]:
    """Return the full fit and its parallax: a camera that rotates, translates or has a shifting lens, with readout of
    rows or columns.

    A lens shift is selected where it explains the video as well as a free translation does, for it has no depth to
    adapt. What kind of camera it is shows in some of the pairs; only the last fit needs them all.
    """
    some, log, prior = problem.obs.some(SOME_PAIRS).thinned(SOME_MATCHES), problem.log, problem.prior
    turns = solve(some, log, start.camera, prior, kind="turns", accuracy=ROUGH)
    moves = solve(some, log, turns.camera, prior, kind="moves", accuracy=ROUGH)
    chance = _chance_noise_ratio(some)
    excess = turns.sigma_px / (chance * moves.sigma_px)
    fit = moves if excess > PARALLAX_NOISE_RATIO_MIN else turns
    if excess > np.sqrt(LENS_SHIFT_NOISE_RATIO_MIN):
        shifts = solve(some, log, prior.mean, prior, kind="shifts", accuracy=ROUGH)
        if shifts.sigma_px < min(
            turns.sigma_px / LENS_SHIFT_NOISE_RATIO_MIN, PARALLAX_NOISE_RATIO_MIN * chance * moves.sigma_px
        ):
            fit = shifts
    return _select_readout_axis(problem, fit), excess**2 - 1


def _select_readout_axis(problem: Problem, fit: Fit) -> Fit:
    """Return the fit with readout of rows, or of columns where that leaves clearly less noise: column readout is rare,
    and model errors can resemble a little of it."""
    rows = _fit_with_readout_axis(problem, fit, 0)
    std = float(np.sqrt(fit.covariance[INDEX[READOUTS[1]], INDEX[READOUTS[1]]]))
    if abs(fit.camera.readout_s[1]) < COLUMN_READOUT_SIGMAS_MIN * std:
        return rows
    columns = _fit_with_readout_axis(problem, fit, 1)
    return columns if columns.sigma_px < COLUMN_NOISE_RATIO_MAX * rows.sigma_px else rows


def _fit_with_readout_axis(problem: Problem, fit: Fit, axis: int) -> Fit:
    prior = problem.prior.fixed(READOUTS[1 - axis])
    camera = replace(fit.camera, readout_s=fit.camera.readout_s * np.eye(2)[axis])
    return solve(problem.obs, problem.log, camera, prior, kind=fit.kind)


def _chance_noise_ratio(obs: Observations) -> float:
    """Return the ratio of the noise without and with translation where there is none: the best direction fits the noise
    of k matches better by about 1.65 / sqrt(k) (simulated)."""
    per_pair = max(float(obs.pairs.matches.mean()), MATCHES_PER_PAIR_MIN)
    return float(1 / (1 - 1.65 / np.sqrt(per_pair)))
