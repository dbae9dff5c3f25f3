"""When each image was captured, where its timestamp is wrong: frames were dropped or were stamped unevenly.

The offset between video and log is followed from image to image by dynamic programming (Viterbi 1967). It may jump by
whole frame intervals, which is a dropped frame, or creep, as with clock drift or a changing exposure time. A path costs
its jumps and its creep, and the image motion that the log does not explain along it.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial
from itertools import chain

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from stabilize.gyro.arrays import is_increasing
from stabilize.gyro.log import Float, GyroLog
from stabilize.runtime.interpolation import interpolate_columns

from .smoothing import running_mean
from .tracks import Int, Tracks

STEPS = 4  # of the offset, per frame interval
REACH = 8  # frame intervals by which the offset may leave that of the alignment
JUMPS = np.array([1, 2, 3, -1, -2, -3])  # frame intervals; negative ones shorten the interval after a duplicate
MOVES = np.concatenate([[0, -1, 1], STEPS * JUMPS])  # of the offset from one image to the next, in steps
# Negative log likelihoods. A jump costs as much as creeping by one interval, so the motion decides between them.
CREEP_COST, JUMP_COST = 1.75, 7.0
CHANGE_COST = 7.0  # of any other times than the timestamps
MOVE_COSTS = np.concatenate([[0, CREEP_COST, CREEP_COST], JUMP_COST + np.abs(JUMPS) - 1])
NOISE_MIN = 0.1 / 640  # of the image motion, as a fraction of the long side
NOISE_PAIRS = 31  # around a pair, that tell its noise
PARALLAX_PAIRS = 2  # on each side of a pair, that tell its parallax
EVEN_PAIRS = 31  # over which uneven timestamps and the steps of the creep are averaged
UNEVEN_S_MIN = 1e-3
SOURCE_RATES_HZ = (25, 30 / 1.001, 30, 50, 60 / 1.001, 60)  # from which videos are converted to a lower frame rate
CONVERSION_RATIO_MAX, WHOLE_RATIO_TOLERANCE, PHASES = 2.6, 0.02, 10  # a whole ratio leaves the captures even
MEASURED_PAIRS_MIN = 30
ROUNDS = 3
CHUNK_PAIRS = 1024


@dataclass(frozen=True, slots=True)
class Alignment:
    """How a log roughly fits a video: t_log = t_video (1 + drift) + offset_s."""

    offset_s: float
    drift: float
    R_cam_gyro: Float
    """(3, 3), negated for a mirrored log."""


@dataclass(frozen=True, slots=True)
class _Angles:
    """The integral of a log's rates about the camera's axes, over video time."""

    time_s: Float
    """(k,)"""
    angle: Float
    """(3, k) radians, or pixels once scaled to the image motion."""

    def at(self, t_s: Float) -> Float:
        """Return the angles (3, ...) at video times (...); NaN beyond the log."""
        return interpolate_columns(t_s, self.time_s, self.angle.T, outside=np.nan, axis=0)


@dataclass(frozen=True, slots=True)
class _Clock:
    """A hypothesis of the capture times."""

    time_s: Float
    """(n,) on the clock of `angles`."""
    angles: _Angles
    cost: float
    """Of the hypothesis itself."""

    @property
    def logged(self) -> Float:
        """(3, n - 1) motion of each pair by the log, px."""
        return np.diff(self.angles.at(self.time_s))


def capture_times(tracks: Tracks, log: GyroLog, alignment: Alignment) -> Float | None:
    """Return better times (n,) for the images of `tracks`, from 0; None if the log does not contradict their own."""
    if tracks.image_motion_px is None:
        return None
    shown, stamps, reach_s = tracks.image_motion_px.T, tracks.time_s, REACH * tracks.interval_s
    fitted = _scaled_angles(shown, stamps, _angles(log, alignment, stamps[-1], reach_s))
    if fitted is None:
        return None
    searches = [(fitted, False)]
    shift_s = alignment.drift * stamps[-1] / 2
    if tracks.interval_s / STEPS < abs(shift_s) < reach_s:  # the drift may only stand for dropped frames
        searches.append((_Angles(fitted.time_s * (1 + alignment.drift) - shift_s, fitted.angle), False))
    if np.abs(_evened(stamps, np.arange(len(stamps))) - stamps).max() > UNEVEN_S_MIN:
        searches.append((fitted, True))
    best = stated = _Clock(stamps, fitted, -CHANGE_COST)
    for _ in range(ROUNDS):  # the noise is overestimated until the clock is right
        noise = _noise(shown - best.logged, NOISE_MIN * max(tracks.width, tracks.height))
        clocks = [best, *(one for angles, even in searches for one in _clocks(shown, stamps, angles, noise, even))]
        cost = partial(_total_cost, shown, noise)
        better = min(chain(clocks, _converted_clocks(stamps, fitted, tracks.interval_s)), key=cost)
        if cost(best) <= cost(better) + CREEP_COST:
            break
        best = better
    return None if best is stated else best.time_s - best.time_s[0]


def _clocks(shown: Float, stamps: Float, angles: _Angles, noise: Float, evened: bool) -> list[_Clock]:
    """Return the times of the best path from the timestamps, or from an even clock that follows them: with its creep
    smoothed, and with its creep taken for a constant drift."""
    index = np.arange(len(stamps))
    even = _evened(stamps, index) if evened else stamps
    jumps, creep = _best_path(shown, even, angles, noise)
    skipped, interval_s = np.append(0, np.cumsum(jumps)), float(np.median(np.diff(even)))
    path_s = even + (skipped + creep / STEPS) * interval_s
    base = _evened(stamps, index + skipped) if evened else stamps + skipped * interval_s
    cost = JUMP_COST * np.count_nonzero(jumps)
    crept = _evened(path_s - base, index)
    clocks = [_Clock(base + crept, angles, cost + CREEP_COST * np.count_nonzero(np.diff(creep)))]
    if evened or jumps.any():
        rate, start_s = np.polyfit(base, path_s, 1)  # A constant drift belongs to the log's clock.
        clocks.append(_Clock(base, _Angles((angles.time_s - start_s) / rate, angles.angle), cost))
    return [clock for clock in clocks if is_increasing(clock.time_s)]


def _converted_clocks(stamps: Float, angles: _Angles, interval_s: float) -> Iterator[_Clock]:
    """Yield the times of a video that was converted from a higher frame rate by taking the nearest frames."""
    for rate_hz in SOURCE_RATES_HZ:
        ratio = rate_hz * interval_s
        if 1 < ratio < CONVERSION_RATIO_MAX and abs(ratio - round(ratio)) > WHOLE_RATIO_TOLERANCE:
            for phase in (np.arange(PHASES) + 0.5) / PHASES:
                time_s = (np.floor(stamps * rate_hz + phase) - phase + 0.5) / rate_hz
                if is_increasing(time_s):
                    yield _Clock(time_s, angles, JUMP_COST)


def _total_cost(shown: Float, noise: Float, clock: _Clock) -> float:
    residual = shown - clock.logged
    return clock.cost + float(np.sum(_student((residual - _parallax(residual)) / noise)))


def _angles(log: GyroLog, alignment: Alignment, duration_s: float, margin_s: float) -> _Angles:
    time_s = (log.time_s - alignment.offset_s) / (1 + alignment.drift)
    part = slice(*np.searchsorted(time_s, (-2 * margin_s, duration_s + 2 * margin_s)))
    time_s, rate = time_s[part], alignment.R_cam_gyro @ log.gyro_rad_s[part].T
    steps = (rate[:, 1:] + rate[:, :-1]) / 2 * np.diff(time_s)
    return _Angles(time_s, np.pad(np.cumsum(steps, axis=1), ((0, 0), (1, 0))))


def _scaled_angles(shown: Float, time_s: Float, angles: _Angles) -> _Angles | None:
    """Return the angles in pixels of the image motion `shown` (3, n - 1); None if too few pairs are measured.

    The scale is the ratio of both spreads, which unlike a regression does not depend on the alignment.
    """
    if len(angles.time_s) < 2:
        return None
    logged = np.diff(angles.at(time_s))
    both = np.isfinite(shown + logged).all(axis=0)
    if both.sum() < MEASURED_PAIRS_MIN:
        return None
    motions = shown[:, both], logged[:, both]
    in_px, in_rad = (np.mean(np.abs(one - np.median(one, axis=1)[:, None]), axis=1) for one in motions)
    tilt, roll = in_px[:2].sum() / max(in_rad[:2].sum(), 1e-12), in_px[2] / max(in_rad[2], 1e-12)
    return _Angles(angles.time_s, angles.angle * np.array([[tilt], [tilt], [roll]]))


def _evened(time_s: Float, slot: Int) -> Float:
    """Return the times (n,) of an even clock that follows the timestamps slowly; image i was its tick `slot[i]`."""
    even = np.polyval(np.polyfit(slot, time_s, 1), slot)
    length = min(EVEN_PAIRS, len(time_s))
    slow = running_mean(np.pad(time_s - even, length, "reflect")[:, None], length)
    return np.asarray(even + slow[length:-length, 0])


def _parallax(residual: Float, earlier_residual: Float | None = None) -> Float:
    """Return the slow part of residuals (3, m, ...): the median of the neighbours of each pair, without itself.

    The neighbours before a pair are taken from `earlier_residual`, if they belong to another offset.
    """
    reach, count = PARALLAX_PAIRS, residual.shape[1]
    padding = [(0, 0), (reach, reach), *[(0, 0)] * (residual.ndim - 2)]
    later = np.pad(residual, padding, "reflect")
    earlier = later if earlier_residual is None else np.pad(earlier_residual, padding, "reflect")
    before = [earlier[:, first : first + count] for first in range(reach)]
    after = [later[:, first : first + count] for first in range(reach + 1, 2 * reach + 1)]
    near = np.array(before + after)
    return np.asarray((near.sum(axis=0) - near.max(axis=0) - near.min(axis=0)) / (len(near) - 2))


def _noise(residual: Float, floor_px: float) -> Float:
    """Return the robust standard deviation (3, m) of the quick part of residuals (3, m) around each pair."""
    size = np.abs(residual - _parallax(residual))
    known = np.flatnonzero(np.isfinite(size).all(axis=0))
    if not len(known):
        return np.full(residual.shape, np.inf)
    half = NOISE_PAIRS // 2
    windows = sliding_window_view(np.pad(size[:, known], ((0, 0), (half, half)), "symmetric"), NOISE_PAIRS, axis=1)
    local = np.hypot(1.48 * np.median(windows, axis=2), floor_px)
    return interpolate_columns(np.arange(size.shape[1]), known, local.T, axis=0)


def _best_path(shown: Float, time_s: Float, angles: _Angles, noise: Float) -> tuple[Int, Int]:
    """Return the jump of each pair (n - 1,) in frame intervals, and the creep of each image (n,) in steps."""
    interval_s, pairs = float(np.median(np.diff(time_s))), len(time_s) - 1
    offsets_s = np.arange(-REACH * STEPS, REACH * STEPS + 1) * interval_s / STEPS
    states = np.arange(len(offsets_s))
    source = states - MOVES[:, None]  # (moves, states): where each move into a state comes from
    barred = np.where((source >= 0) & (source < len(states)), MOVE_COSTS[:, None], np.inf)
    source = source.clip(0, len(states) - 1)
    total = CREEP_COST * np.abs(states - REACH * STEPS) / STEPS  # without evidence the alignment is right
    chosen = np.empty((pairs, len(states)), np.int8)
    for first in range(0, pairs, CHUNK_PAIRS):
        part = slice(max(first - PARALLAX_PAIRS, 0), min(first + CHUNK_PAIRS + PARALLAX_PAIRS, pairs))
        times = time_s[part.start : part.stop + 1]
        costs = _pair_costs(shown[:, part], angles.at(times[:, None] + offsets_s), noise[:, part], source) + barred
        costs[np.diff(times)[:, None] / interval_s + MOVES / STEPS * (MOVES < -1) < 0.5 * (MOVES < -1)] = np.inf
        for pair in range(first, min(first + CHUNK_PAIRS, pairs)):
            candidates = total[source] + costs[pair - part.start]
            chosen[pair] = best = candidates.argmin(axis=0)
            total = candidates[best, states]
    state = np.full(pairs + 1, total.argmin())
    for pair in range(pairs - 1, -1, -1):
        state[pair] = state[pair + 1] - MOVES[chosen[pair, state[pair + 1]]]
    jumps = np.trunc(np.diff(state) / STEPS).astype(np.int64)
    return jumps, state - STEPS * (REACH + np.append(0, np.cumsum(jumps)))


def _pair_costs(shown: Float, angle: Float, noise: Float, source: Int) -> Float:
    """Return the cost (m, moves, states) of each pair, from the angles (3, m + 1, states) at each offset."""
    shown, noise = shown[..., None], noise[..., None]
    residual = shown - np.diff(angle, axis=1)
    costs = np.empty((shown.shape[1], *source.shape))
    costs[:, :3] = _student((residual - _parallax(residual)) / noise)[:, None]
    for move, jump in enumerate(JUMPS.tolist(), 3):
        parallax = _parallax(residual, residual[..., source[move]])
        error = shown - angle[:, 1:] + angle[:, :-1, source[move]] - max(1 + jump, 1) * parallax
        costs[:, move] = _student(error / noise) + 3 * np.log(max(1 + jump, 1)) / 2
    return costs


def _student(error: Float) -> Float:
    """Return the negative log likelihood of errors (3, ...) in standard deviations, by Student's distribution, so that
    a wrong measurement costs little. What is unmeasured or beyond the log costs as much as a usual error."""
    return np.asarray(3 * np.log1p(np.nan_to_num(np.sum(error**2, axis=0), nan=3.0) / 3))
