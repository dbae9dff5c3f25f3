"""Estimate the true intervals between frames where the timestamps are wrong.

Recorders write uneven timestamps for evenly captured frames, and containers round them. A path that is smooth in those
timestamps would stutter. An unusual interval is therefore believed only if the image moved in proportion to it.
"""

from collections.abc import Sequence

import numpy as np

from stabilize.core import CameraPath, Float, Timeline
from stabilize.core.capture_time import CaptureTimeParameters
from stabilize.geometry.similarity import Complex, to_complex
from stabilize.geometry.smoothing import in_frames, running_median

INTERVAL_MIN, INTERVAL_MAX = 0.25, 4.0  # limits relative to the median interval, which guard against damaged timestamps


def capture_intervals(camera: CameraPath) -> Float:
    """Return the times (n-1,) between the captures of neighbouring frames, relative to the median interval."""
    shift = to_complex(camera.step)[:, 1]
    return intervals_from_shifts(shift, camera.timeline, camera.shots, camera.capture_time)


def intervals_from_shifts(
    shift: Complex, timeline: Timeline, shots: Sequence[slice], parameters: CaptureTimeParameters
) -> Float:
    """Return the `capture_intervals` (n-1,), given the translation x + iy (n-1,) of each pair."""
    intervals = timeline.intervals.clip(INTERVAL_MIN, INTERVAL_MAX)
    sigma_frames = in_frames(parameters.evidence_sigma_s, timeline.interval_s)
    for shot in shots:
        pairs = slice(shot.start, shot.stop - 1)
        if shot.stop - shot.start > 2 and np.ptp(intervals[pairs]):
            intervals[pairs] = _shot_intervals(intervals[pairs], shift[pairs], sigma_frames, parameters)
    return np.asarray(intervals)


def newest_interval(
    stated: Float, earlier: Float, shift: Complex, interval_s: float, parameters: CaptureTimeParameters
) -> float:
    """Return the true interval of the newest of n pairs of a stream, relative to the typical `interval_s`.

    `stated` (n,) are the relative intervals by the timestamps, `earlier` (n-1,) the estimates for the earlier pairs,
    and `shift` (n,) the image's translations x + iy.
    """
    stated = stated.clip(INTERVAL_MIN, INTERVAL_MAX)
    evidence = _log_likelihood_ratio(stated, np.append(earlier, 1), shift, parameters)
    probability = _probability_of_stated(evidence, in_frames(parameters.evidence_sigma_s, interval_s), parameters)
    return float(stated[-1] ** probability[-1])


def _shot_intervals(stated: Float, shift: Complex, sigma_frames: float, parameters: CaptureTimeParameters) -> Float:
    """Estimate one shot's intervals (n,) from those that its timestamps state and from the image's shifts (n,).

    Each is interpolated geometrically from the typical to the stated interval, by the probability of the latter.
    """
    typical = _typical_interval(stated, parameters)
    stated_ratio = stated / typical
    estimated_ratio = np.ones(len(typical))
    for _ in range(parameters.passes):
        evidence = _log_likelihood_ratio(stated_ratio, estimated_ratio, shift / typical, parameters)
        estimated_ratio = stated_ratio ** _probability_of_stated(evidence, sigma_frames, parameters)
    return np.asarray(typical * estimated_ratio)


def _typical_interval(intervals: Float, parameters: CaptureTimeParameters) -> Float:
    """Return the typical interval (n,) around each pair.

    A running median follows a change of frame rate, but fluctuates where all timestamps are uneven. It is therefore
    averaged with those neighbouring medians that belong to the same frame rate.
    """
    length = parameters.median_pairs
    median = running_median(intervals, length, "symmetric")
    padded = np.pad(median, length // 2, mode="reflect")
    total, count = np.zeros(len(median)), np.zeros(len(median))
    for first in range(length):
        neighbour = padded[first : first + len(median)]
        same_rate = np.abs(np.log(neighbour / median)) < np.log(parameters.same_rate_ratio)
        total += neighbour * same_rate
        count += same_rate
    return np.asarray(total / count)


def _probability_of_stated(evidence: Float, sigma_frames: float, parameters: CaptureTimeParameters) -> Float:
    """Return the probability (n,) that each stated interval is real.

    `evidence` (n,) holds log likelihood ratios. A recorder's timestamps tend to be all right or all wrong, so a bounded
    amount of the neighbours' evidence is added to each pair's own.
    """
    bounded = evidence.clip(-parameters.pair_evidence_max, parameters.pair_evidence_max)
    radius = round(4 * sigma_frames)  # the Gaussian is negligible beyond four standard deviations
    kernel = np.exp(-0.5 * (np.arange(-radius, radius + 1) / sigma_frames) ** 2)
    from_neighbours = np.convolve(np.pad(bounded, radius), kernel, "valid") - bounded
    from_neighbours = from_neighbours.clip(-parameters.window_evidence_max, parameters.window_evidence_max)
    log_odds = parameters.prior_log_odds + evidence + from_neighbours
    return np.asarray(1 / (1 + np.exp(-log_odds.clip(-50, 50))))  # the logistic function, clipped against overflow


def _log_likelihood_ratio(
    stated_ratio: Float, estimated_ratio: Float, shift: Complex, parameters: CaptureTimeParameters
) -> Float:
    """Return how much better (n,) the stated interval explains each shift than the typical interval does.

    The arrays (n,) are the stated intervals, their current estimates and the image's shifts, all divided by the typical
    interval. The expected shift is the velocity that the neighbours predict, times the interval.
    """
    velocity = shift / estimated_ratio
    predicted = _predict_velocity(velocity, parameters)
    # For Gaussian errors in two dimensions, the median of |error|^2 is ln 2 times its mean.
    median_squared_error = running_median(np.abs(velocity - predicted) ** 2, parameters.median_pairs, "symmetric")
    velocity_variance = median_squared_error / np.log(2)

    def log_likelihood(ratio: Float | float) -> Float:
        """Evaluate Student's t distribution with 2 degrees of freedom, whose heavy tails allow for sudden jerks."""
        squared_error = np.abs(shift - predicted * ratio) ** 2
        variance = velocity_variance * ratio**2 + parameters.noise_units**2
        return np.asarray(-np.log(variance) - 2 * np.log1p(squared_error / (2 * variance)))

    return np.asarray(log_likelihood(stated_ratio) - log_likelihood(1.0))


def _predict_velocity(velocity: Complex, parameters: CaptureTimeParameters) -> Complex:
    """Predict the velocity (n,) of each pair from its neighbours, with a symmetric linear filter.

    The filter's weights are fitted to the shot by ridge regression towards equal weights.
    """
    count, radius = len(velocity), parameters.neighbour_pairs
    padded = np.pad(velocity, radius, mode="reflect")
    # Each row is the sum of the two neighbours at one distance.
    sums = np.stack([padded[radius - k :][:count] + padded[radius + k :][:count] for k in range(1, radius + 1)])
    gram = (sums @ sums.conj().T).real
    target = (sums @ velocity.conj()).real
    ridge = parameters.prediction_prior_pairs * (np.trace(gram) / sums.size + parameters.noise_units**2)
    equal_weights = np.full(radius, 0.5 / radius)
    weights = np.linalg.solve(gram + ridge * np.eye(radius), target + ridge * equal_weights)
    return np.asarray(weights @ sums)
