"""Find where a conversion to a lower frame rate has skipped frames, although the timestamps are even.

Everything moves twice as far in such a pair. One long step may be shake, so only a cadence that runs through a whole
shot is believed. It also locates the skips where the camera rests or is measured badly.
"""

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Timeline
from stabilize.geometry.parameters import SkipParameters
from stabilize.geometry.similarity import Complex

# The first interpolates linearly. The others are exact for vibrations with a period of 5 and of 4 frames, whose peaks
# would otherwise pass for skips.
BEND_GAINS = (0.0, 0.618, 1.0)


def skipped_pairs(
    position: Complex, timeline: Timeline, shots: Sequence[slice], parameters: SkipParameters
) -> NDArray[np.bool_]:
    """Return which pairs (n-1,) span a skipped frame, given the camera's position x + iy (n,) in units."""
    step = np.diff(position) / np.maximum(timeline.intervals, 1)  # a gap in the timestamps explains a long step
    is_skip = np.zeros(len(step), bool)
    for shot in shots:
        if shot.stop - shot.start < 2 * max(parameters.periods):
            continue
        shot_step = step[shot.start : shot.stop - 1]
        if _stops_often(shot_step, parameters):
            continue
        evidence = _evidence_of_skip(shot_step, parameters)
        total, pairs = max(_best_cadence(evidence, period, parameters.slip_cost) for period in parameters.periods)
        if total > max(parameters.evidence_min, parameters.evidence_per_skip_min * len(pairs)):
            is_skip[shot][pairs] = True
    return is_skip


def _stops_often(step: Complex, parameters: SkipParameters) -> bool:
    """Return whether the camera often stops for one pair. Duplicate frames displace the skips from their cadence.

    This is a statistic of a shot, from the path alone, which is all that the renderer has. It does not identify
    duplicates as `advice.stutter` does: a camera also stops when it turns back, and two duplicates in a row pass.
    """
    length = np.abs(step)
    stops = length[1:-1] < parameters.stop_ratio * np.minimum(length[:-2], length[2:])
    return bool(stops.mean() > parameters.stop_fraction_max)


def _evidence_of_skip(step: Complex, parameters: SkipParameters) -> Float:
    """Return the log likelihood ratio (m,) that each step spans two intervals instead of one; 0 at both ends."""
    before, own, after = step[:-2], step[1:-1], step[2:]
    padded = np.pad(step, 1, mode="edge")
    outer = np.array([padded[:-4], padded[4:]])
    linear = (before + after) / 2
    bend = linear - outer.mean(axis=0)
    # Neighbours that differ, as beside a duplicate frame, predict little.
    change = np.abs([after - before, outer[0] - before, outer[1] - after])
    variance = np.mean(change**2, axis=0) / 2 + np.abs(parameters.step_error * linear) ** 2 + parameters.noise_units**2

    def log_likelihood(intervals: int) -> Float:
        """Evaluate Student's t distribution, as in `capture_time`, for the best of some interpolations."""
        error = np.min([np.abs(own - intervals * (linear + gain * bend)) for gain in BEND_GAINS], axis=0)
        return np.asarray(-2 * np.log1p(error**2 / (2 * variance)))

    return np.pad(log_likelihood(2) - log_likelihood(1), 1)


def _best_cadence(evidence: Float, period: int, slip_cost: float) -> tuple[float, list[int]]:
    """Return the largest total evidence of pairs that are `period` apart, and those pairs (Viterbi's algorithm)."""
    total, previous = evidence.tolist(), [-1] * len(evidence)
    gaps = (period, 0.0), (period - 1, slip_cost), (period + 1, slip_cost)
    for pair in range(period, len(total)):
        best, previous[pair] = max((total[pair - gap] - cost, pair - gap) for gap, cost in gaps if gap <= pair)
        total[pair] += best
    pairs = [len(total) - period + int(np.argmax(total[-period:]))]
    while previous[pairs[-1]] >= 0:
        pairs.append(previous[pairs[-1]])
    return total[pairs[0]], pairs
