"""Estimate the true intervals between frames where the timestamps are wrong.

Recorders write uneven timestamps for evenly captured frames, and containers round them. A path that is smooth in those
timestamps would stutter. An unusual interval is therefore believed only if the image moved in proportion to it.
"""

from __future__ import annotations

import numpy as np

from stabilize.core import CameraPath, Float
from stabilize.geometry.similarity import Complex, to_complex
from stabilize.geometry.smoothing import in_frames, running_median

LOCAL_PAIRS = 31  # whose median is the usual interval around a pair: a change of rate is no odd interval
SAME_RATE_RATIO = 1.15  # between medians, which wander where all stamps are uneven: 25 to 30 frames a second are 1.2
NEIGHBOUR_PAIRS = 3  # on each side, that predict the motion of a pair
PREDICTION_PRIOR_PAIRS = 10  # of evidence for the plain mean of the neighbours as their best weights
NOISE_UNITS = 3e-4  # of a measured motion, 0.1 px of 640
EVIDENCE_SIGMA_S = 1.0  # within which intervals are judged together,
PAIR_EVIDENCE_MAX, NEAR_EVIDENCE_MAX = 4.0, 8.0  # log likelihood ratios that a neighbour, and all, may contribute
PRIOR = -0.5  # log odds that an unusual interval is true; in real recordings, few are
PASSES = 4  # each uses the intervals of the previous one
INTERVAL_MIN, INTERVAL_MAX = 0.25, 4.0  # relative to the median interval


def capture_intervals(camera: CameraPath) -> Float:
    """Return the times (n-1,) between the captures of neighbouring frames, relative to the median interval."""
    intervals = camera.timeline.intervals.clip(INTERVAL_MIN, INTERVAL_MAX)
    sigma = in_frames(EVIDENCE_SIGMA_S, camera.timeline.interval_s)
    shift = to_complex(camera.step)[:, 1]
    for shot in camera.shots:
        pairs = slice(shot.start, max(shot.stop - 1, shot.start))
        if shot.stop - shot.start > 2 and np.ptp(intervals[pairs]):
            intervals[pairs] = _shot_intervals(intervals[pairs], shift[pairs], sigma)
    return np.asarray(intervals)


def _shot_intervals(intervals: Float, shift: Complex, sigma: float) -> Float:
    usual = _typical_interval(intervals)
    ratio, factor = intervals / usual, np.ones(len(usual))
    for _ in range(PASSES):
        factor = ratio ** _probability(_evidence(ratio, shift / usual, factor), sigma)
    return np.asarray(usual * factor)


def _typical_interval(intervals: Float) -> Float:
    """Return the typical interval (n,) around each pair: a mean of the running medians that have the same rate."""
    median = running_median(intervals, LOCAL_PAIRS, "symmetric")
    padded = np.pad(median, LOCAL_PAIRS // 2, mode="reflect")
    total, count = np.zeros(len(median)), np.zeros(len(median))
    for first in range(LOCAL_PAIRS):
        near = padded[first : first + len(median)]
        same_rate = np.abs(np.log(near / median)) < np.log(SAME_RATE_RATIO)
        total += near * same_rate
        count += same_rate
    return np.asarray(total / count)


def _probability(evidence: Float, sigma: float) -> Float:
    """Return the probability (n,) that each interval is true, from its own and its neighbours' evidence."""
    bounded = evidence.clip(-PAIR_EVIDENCE_MAX, PAIR_EVIDENCE_MAX)
    radius = round(4 * sigma)
    bell = np.exp(-0.5 * (np.arange(-radius, radius + 1) / sigma) ** 2)
    near = np.convolve(np.pad(bounded, radius), bell, "valid") - bounded
    log_odds = PRIOR + evidence + near.clip(-NEAR_EVIDENCE_MAX, NEAR_EVIDENCE_MAX)
    return np.asarray(1 / (1 + np.exp(-log_odds.clip(-50, 50))))


def _evidence(ratio: Float, shift: Complex, factor: Float) -> Float:
    """Return the log likelihood ratio (n,) of each stated interval against the typical one.

    The neighbours' speeds predict each `shift` (n,); `factor` (n,) is the current estimate of their relative intervals.
    The errors follow Student's distribution with 2 degrees of freedom, because a camera sometimes jerks.
    """
    speed = shift / factor
    predicted = _predict_speed(speed)
    # The median of |error|^2 is ln 2 times its mean where errors are Gaussian.
    spread = running_median(np.abs(speed - predicted) ** 2, LOCAL_PAIRS, "symmetric") / np.log(2)
    as_usual, as_stated = (
        _log_likelihood(np.abs(shift - predicted * f) ** 2, spread * f**2 + NOISE_UNITS**2) for f in (1.0, ratio)
    )
    return np.asarray(as_stated - as_usual)


def _log_likelihood(error2: Float, variance: Float) -> Float:
    return np.asarray(-np.log(variance) - 2 * np.log1p(error2 / (2 * variance)))


def _predict_speed(speed: Complex) -> Complex:
    """Predict the speed (n,) of each pair from its neighbours, with weights fitted to the shot."""
    padded = np.pad(speed, NEIGHBOUR_PAIRS, mode="reflect")
    n, middle = len(speed), NEIGHBOUR_PAIRS
    both = np.stack(
        [padded[middle - k : middle - k + n] + padded[middle + k : middle + k + n] for k in range(1, middle + 1)]
    )
    gram, target = (both @ both.conj().T).real, (both @ speed.conj()).real
    prior = PREDICTION_PRIOR_PAIRS * (np.trace(gram) / both.size + NOISE_UNITS**2)
    plain = np.full(middle, 0.5 / middle)
    return np.asarray(np.linalg.solve(gram + prior * np.eye(middle), target + prior * plain) @ both)
