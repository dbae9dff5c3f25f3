"""Recovery of a sensor's regular clock from timestamps that were taken when the samples arrived.

A sample arrives after a delay that varies, so a late one is followed by a bunch that catches up. The lateness of the
samples against a regular clock has a floor, which rises for good only where samples were lost. The recovered clock is a
smooth line along that floor. Times may be in any unit: all lengths here are in samples.
"""

from itertools import pairwise

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from stabilize.gyro.arrays import Float, is_increasing
from stabilize.gyro.readers import clock
from stabilize.gyro.readers.clock import Index

NOTE = "the timestamps were taken on arrival: the sensor's regular clock was recovered"
SAMPLES_MIN = 32
SHORT_STEP = 0.75  # of the median step; without a shorter one, no sample catches up
BUNCH_STEP = 1 / 3  # periods; a shorter step lies within a bunch
BLOCK_MIN, BLOCK_MAX = 64, 4096  # samples with one estimate of the floor; no sample is moved by much more than a block
USUAL_MIN = 0.2  # fraction of steps of about one period, below which samples arrive in batches
CORRECTION_MIN = 0.25  # periods; a clock that is nowhere further off is good
CORRECTION_MAX_S = 5.0  # no sample waits longer: such bunches are bursts of samples with pauses between them
RATE_BLOCKS, RATE_CHANGE_MIN = 5, 0.02  # blocks on either side of a change of the sample rate; its smallest log ratio
GAPS_FRACTION_MAX = 0.02  # of the steps; more long ones are the pauses between batches
LOST_MIN = 0.75  # periods by which the floor rises at a gap
RISE_SAMPLES = 16  # before a gap, over which varying delays spread that rise
COUNTED_MAX = 20  # lost samples; a longer pause may have restarted the clock
SIGNIFICANT = 4.0  # standard deviations
SMOOTHING_BLOCKS = (32, 8, 2)  # half widths of the local line, chosen by cross-validation
SMOOTHER_BY = 1.05  # ratio of roughness at which the values decide between the two clocks
TRIPLES_MAX = 30_000  # of neighbouring samples on which roughness is measured


def sample_times(stamps: Float, values: Float) -> Float | None:
    """Return the times (n,) at which samples (n, k) were taken, given their timestamps (n,), in the same unit.

    Returns None where the timestamps are good: regular, merely coarse, or the true times of irregular samples.
    Repeated rows keep equal times, and rows that are out of order keep their timestamps.
    """
    if len(stamps) < SAMPLES_MIN or not _may_catch_up(stamps):
        return None
    repeated, rows = _repeated_rows(stamps, values), clock.ordered_rows(stamps)
    if len(repeated):
        rows = np.setdiff1d(np.arange(len(stamps))[rows], repeated)
    arrival = stamps[rows]
    if len(arrival) < max(SAMPLES_MIN, len(stamps) / 2) or not _may_catch_up(arrival) or _is_coarse(arrival):
        return None
    with np.errstate(all="ignore"):  # absurd times overflow, and then fail the comparisons
        recovered = _recovered(arrival, values[rows])
    if recovered is None or len(recovered) == len(stamps):
        return recovered
    times = stamps.copy()
    times[rows] = recovered
    original = np.arange(len(times))
    original[repeated] = 0
    return np.asarray(times[np.maximum.accumulate(original)])


def _may_catch_up(stamps: Float) -> bool:
    """Whether a short step follows a longer one."""
    stride = (len(stamps) - 1) // TRIPLES_MAX + 1
    usual = np.median(stamps[1::stride] - stamps[:-1:stride])
    short_max = max(SHORT_STEP * usual, BUNCH_STEP * clock.rough_period(stamps))
    are_short = (np.diff(stamps[rows]) <= short_max for rows in clock.row_chunks(len(stamps), overlap=2))
    return any(np.any(short[1:] & ~short[:-1]) for short in are_short)


def _is_coarse(stamps: Float) -> bool:
    """Whether the steps are those of a regular clock that was rounded; `clock.spread_ties` handles it."""
    step = clock.typical_steps(stamps)
    if not np.any(step > 0):
        return True
    tick = float(np.median(step[step > 0]))
    is_tie, is_long = step == 0, step > (2 + clock.STEP_TOLERANCE) * tick
    has_ties = np.mean(is_tie) > clock.EQUAL_TIMES_MIN_SHARE
    # A long step after which no bunch catches up is a gap. It says nothing about the clock.
    is_gap = is_long & (has_ties | np.append(step[1:] >= BUNCH_STEP * tick, True))
    step = step[~is_gap] if np.mean(is_gap[~is_tie]) < GAPS_FRACTION_MAX else step
    lengths = len(np.unique(np.rint(step / step.max() * 1e4)))
    if has_ties:
        return lengths <= clock.CLOCK_STEPS_MAX
    return lengths <= 2 and not 0 < step.min() < BUNCH_STEP * step.max()


def _repeated_rows(stamps: Float, values: Float) -> Index:
    """Return the rows that repeat both time and values of the row before."""
    tied = np.flatnonzero(stamps[1:] == stamps[:-1]) + 1
    return tied[np.all(values[tied] == values[tied - 1], axis=1)]


def _recovered(arrival: Float, values: Float) -> Float | None:
    """Return the regular clock (n,) of ordered arrival times (n,), where it explains the values (n, k) better."""
    block = _block_length(arrival)
    period = clock.median_period(arrival, block)
    times, catches_up = np.empty(len(arrival)), 0
    for first, stop in pairwise([0, *_rate_changes(arrival, block), len(arrival)]):
        times[first:stop], steady = _regular_clock(arrival[first:stop], block)
        catches_up += steady * (stop - first)
    _keep_increasing(times, period / 10)
    if not (is_increasing(times) and np.abs(times - arrival).max() > CORRECTION_MIN * period):
        return None
    # Samples that were polled at irregular times can have the same timestamps. Only their values tell.
    margin = SMOOTHER_BY if catches_up > len(times) / 2 else 1 / SMOOTHER_BY
    regular, stamped = _roughness((times, arrival), values)
    return times if regular <= margin * stamped else None


def _block_length(arrival: Float) -> int:
    """Return a number of samples that is sure to include some that arrived without waiting."""
    period, step = clock.rough_period(arrival), np.diff(arrival)
    ends_bunch = step > BUNCH_STEP * period
    usual = ends_bunch & (step < 2 * period)
    # One stall may follow another before the queue is empty. Only a sensor that is read in batches has no usual steps.
    apart = np.flatnonzero(usual if usual.mean() > USUAL_MIN else ends_bunch)
    longest_bunch = int(np.diff(apart, prepend=-1, append=len(arrival) - 1).max())
    return min(max(BLOCK_MIN, 2 * longest_bunch), BLOCK_MAX, len(arrival) // 4)


def _rate_changes(arrival: Float, block: int) -> list[int]:
    """Return the samples at which the sensor switches to another rate."""
    period = np.diff(arrival[::block]) / block
    if len(period) <= 2 * RATE_BLOCKS:
        return []
    # Measure again between samples that did not wait, so that a stall is not taken for a slower rate.
    rough = np.median(sliding_window_view(np.pad(period, RATE_BLOCKS // 2, "reflect"), RATE_BLOCKS), axis=1)
    halves = arrival[: len(period) * block].reshape(-1, block)[:, : block // 2]
    at = (halves - np.arange(block // 2) * rough[:, None]).argmin(axis=1) + np.arange(len(period)) * block
    period = np.diff(arrival[at]) / np.diff(at)
    usual = np.median(sliding_window_view(period, RATE_BLOCKS), axis=1)
    before, after = usual[:-RATE_BLOCKS], usual[RATE_BLOCKS:]
    least = max(RATE_CHANGE_MIN, SIGNIFICANT * float(np.median(np.abs(np.diff(np.log(period))))))
    edges = np.flatnonzero(np.diff(np.abs(np.log(after / before)) > least, prepend=False, append=False))
    changes = [0]
    for first, stop in edges.reshape(-1, 2).tolist():
        old, new = before[first], after[stop - 1]
        low = (first + RATE_BLOCKS - 1) * block
        near = arrival[low : (stop + RATE_BLOCKS + 1) * block]
        # Against the mean of both rates, the times form a V with its tip at the change.
        tip = low + int(np.argmin(np.sign(new - old) * (near - np.arange(len(near)) * (old + new) / 2)))
        if abs(np.log(new / old)) > least and changes[-1] + SAMPLES_MIN <= tip <= len(arrival) - SAMPLES_MIN:
            changes.append(tip)
    return changes[1:]


def _regular_clock(arrival: Float, block: int) -> tuple[Float, bool]:
    """Return the clock (n,) of samples at one nominal rate, and whether late samples are caught up with.

    If they are not, the lateness is a random walk, as that of a loop that sleeps between two samples.
    """
    block = min(block, len(arrival) // 4)
    lateness, period = _lateness(arrival, block)
    # The floor is sharp where delays are one-sided. Where the recorder has smoothed them, their mean is steadier.
    at, level = min(_floor(lateness, block), _mean(lateness, block), key=lambda found: _scatter(found[1]))
    tolerance = max(SIGNIFICANT * _scatter(level), period / 2)
    line = np.clip(_local_line(at, level), level - tolerance, level + tolerance)
    slope = np.diff(line)[[0, -1]] / np.diff(at)[[0, -1]]
    ends = np.array([-1, len(arrival)])
    beyond = line[[0, -1]] + slope * (ends - at[[0, -1]])
    steady = _scatter(level) < np.abs(np.diff(lateness)).mean() * np.sqrt(block) / 8
    lateness -= np.interp(np.arange(len(arrival)), np.r_[ends[0], at, ends[1]], np.r_[beyond[0], line, beyond[1]])
    return arrival - lateness, bool(steady)


def _lateness(arrival: Float, block: int) -> tuple[Float, float]:
    """Return how late samples (n,) are against a regular clock that skips the gaps, and the period of that clock."""
    period = clock.median_period(arrival, block)
    lateness = arrival - arrival[len(arrival) // 2] - np.arange(len(arrival)) * period
    for _ in range(2):
        at, level = _floor(lateness, block)
        slope = float(np.median(np.diff(level) / np.diff(at)))
        period += slope
        lateness -= np.arange(len(arrival)) * slope
    lateness -= _lost_time(lateness, period, block)
    return lateness, period


def _floor(lateness: Float, block: int) -> tuple[Float, Float]:
    """Return the sample number and the lateness of the earliest sample in each block."""
    blocks = lateness[: len(lateness) // block * block].reshape(-1, block)
    at = blocks.argmin(axis=1) + np.arange(len(blocks)) * block
    return at.astype(float), lateness[at]


def _mean(lateness: Float, block: int) -> tuple[Float, Float]:
    """Return the middle and the mean lateness of each block."""
    blocks = lateness[: len(lateness) // block * block].reshape(-1, block)
    return np.arange(len(blocks), dtype=np.float64) * block + (block - 1) / 2, blocks.mean(axis=1)


def _scatter(level: Float) -> float:
    """Return the standard deviation of levels about their trend, robustly."""
    return float(np.quantile(np.abs(np.diff(level, 2)), 0.68) / np.sqrt(6))


def _lost_time(lateness: Float, period: float, block: int) -> Float:
    """Return the time (n,) that gaps have taken before each sample: long steps after which the floor stays higher."""
    from scipy.ndimage import minimum_filter1d  # loaded on demand: it takes time

    long = np.flatnonzero(np.diff(lateness) > period / 2)
    ahead = minimum_filter1d(lateness, block, mode="nearest", origin=-(block // 2))
    since = np.maximum(long - RISE_SAMPLES, np.append(0, long[:-1] + 1))
    rise = ahead[long + 1] - ahead[since]
    noise = np.median(np.abs(np.diff(_floor(lateness, block)[1])))
    least = np.maximum(LOST_MIN * period, min(SIGNIFICANT * noise, COUNTED_MAX * period))
    is_gap = (rise > least) & (lateness[long + 1] - lateness[long] > rise / 2)
    # A log may end within a bunch that is still catching up.
    is_gap &= lateness[long + 1] - lateness[-1] <= (len(lateness) - 2 - long) * period / 2
    lost = np.zeros(len(lateness))
    lost[long[is_gap] + 1] = np.where(rise < COUNTED_MAX * period, np.rint(rise / period) * period, rise)[is_gap]
    return np.cumsum(lost, out=lost)


def _local_line(at: Float, level: Float) -> Float:
    """Return the levels (m,) smoothed by local linear regression, at the width that predicts left-out ones best."""
    fits = []
    for half in SMOOTHING_BLOCKS:
        x, y = (sliding_window_view(np.pad(one, half), 2 * half + 1) for one in (at, level))
        weight = sliding_window_view(np.pad(np.ones(len(at)), half), 2 * half + 1) * np.hanning(2 * half + 3)[1:-1]
        fit, error = np.empty(len(at)), 0.0
        for first in range(0, len(at), BLOCK_MAX):
            part = slice(first, first + BLOCK_MAX)
            dx, w = x[part] - at[part, None], weight[part]
            wx = w * dx
            s0, s1, s2 = w.sum(axis=1), wx.sum(axis=1), np.einsum("ij,ij->i", wx, dx)
            determinant = s0 * s2 - s1**2
            fit[part] = (s2 * np.einsum("ij,ij->i", w, y[part]) - s1 * np.einsum("ij,ij->i", wx, y[part])) / determinant
            error += np.abs((level[part] - fit[part]) / (1 - s2 / determinant)).sum()
        fits.append((error, fit))
    least = min(error for error, _ in fits)
    return next((fit for error, fit in fits if error <= 2 * least), level)  # clocks are stable: prefer a wide window


def _keep_increasing(times: Float, step_min: float) -> None:
    """Move samples back, in place, where the clocks of two sample rates overlap."""
    if np.diff(times).min() < step_min:
        ramp = np.arange(len(times)) * step_min
        times[:] = np.minimum.accumulate((times - ramp)[::-1])[::-1] + ramp


def _roughness(clocks: tuple[Float, Float], values: Float) -> tuple[float, float]:
    """Return for two clocks how far samples are from the line between their neighbours, where the clocks disagree.

    White noise gives the same for any clock.
    """
    i = np.arange(1, len(values) - 1, len(values) // TRIPLES_MAX + 1)
    places = [np.nan_to_num((t[i] - t[i - 1]) / (t[i + 1] - t[i - 1]), nan=0.5)[:, None] for t in clocks]
    rise, span, weight = values[i] - values[i - 1], values[i + 1] - values[i - 1], np.abs(places[0] - places[1])
    first, second = (float(np.sum(weight * np.abs(rise - s * span) / np.sqrt(1 - s + s**2))) for s in places)
    return first, second
