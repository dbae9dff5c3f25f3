"""Find *holds*: the times in which the operator meant the camera to stand still.

The camera's path is divided into holds, whose position is constant, and moves, whose velocity is constant (compare
Gleicher and Liu 2008). What such a segment leaves unexplained is its shake. The division minimises

    sum over segments of  duration * (log(RMS shake) + move_cost if it is a move)  +  segment_cost_s

by optimal partitioning (Jackson et al. 2005). The logarithm is the likelihood of Gaussian shake of unknown size, so a
move is measured against the shake around it: 20 px are a pan on a tripod, and sway in an unsteady hand. A slow pan is
a single move, which is cheaper than a staircase of holds. Only a hold that the crop limit allows is considered.

A *position* is (x, y, roll, log scale), in units of half the long side and in radians.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.geometry.similarity import Complex
from stabilize.geometry.smoothing import running_sum
from stabilize.path.prepare.parameters import HoldParameters
from stabilize.path.shake import ROLL_RADIUS_UNITS

# Shake hardly changes the scale, so a zoom stands out from it more than a shift of the same size does.
ZOOM_EMPHASIS = 3.0
# Squared displacement of the frame's points by one unit of each component of a position, with that emphasis.
SQUARED_DISPLACEMENT = np.array([1.0, 1.0, ROLL_RADIUS_UNITS**2, (ZOOM_EMPHASIS * ROLL_RADIUS_UNITS) ** 2])
MOVE, HOLD = 0, 1
POSITION, TIME_BY_POSITION = slice(4, 8), slice(8, 12)  # columns of `_Blocks.sums`


@dataclass(frozen=True, slots=True)
class _Blocks:
    """Statistics of a shot in m short blocks of frames, so that the search costs the same at any frame rate."""

    start_s: Float
    """(m+1,) time at which each block starts, and that of the last frame."""
    sums: Float
    """(m, 12) sums of 1, time, time², squared displacement, position (4) and time * position (4)."""
    bounds: Float
    """(m, 9) maxima of the eight `_corner_offsets`, and of the negative crop limit."""

    def duration_s(self, blocks: slice) -> float:
        """Return the duration of a range of blocks."""
        return float(self.start_s[blocks.stop] - self.start_s[blocks.start])


@dataclass(frozen=True, slots=True)
class _SegmentFit:
    """The least-squares fits of k segments."""

    position: Float
    """(k, 4) mean position."""
    velocity: Float
    """(k, 4) velocity as a move, per second."""
    shake: Float
    """(2, k) RMS residual as a move and as a hold, in units."""


def find_holds(
    steps: Complex, time_s: Float, crop_limit: Float, half_size: Float, parameters: HoldParameters
) -> NDArray[np.bool_]:
    """Return in which frame pairs (n-1,) of a shot the output should stand still.

    Args:
        steps: (n-1, 2) the camera's steps in complex form.
        time_s: (n,) increasing capture times, from 0.
        crop_limit: (n,) fraction of the width that may be cropped; 0 where nothing may be held.
        half_size: (2,) half the width and height of the frame, in units.
        parameters: The costs and limits of segments.
    """
    assumed_shake = np.interp(time_s[-1], parameters.short_shot_s, (parameters.short_shot_sway, parameters.noise))
    segment_cost_s = parameters.segment_cost_s * min(time_s[-1] / parameters.long_shot_s, 1) ** 0.5
    parameters = replace(parameters, noise=float(assumed_shake), segment_cost_s=segment_cost_s)
    shift, log_rotation = running_sum(steps[:, 1]), running_sum(np.log(steps[:, 0]))
    position = np.column_stack([shift.real, shift.imag, log_rotation.imag, log_rotation.real])
    blocks = _block_statistics(position, time_s, crop_limit, half_size, parameters.block_s)
    is_held = np.zeros(len(steps), bool)
    holds = _absorb_accidents(_cheapest_holds(blocks, half_size, parameters), blocks, half_size, parameters)
    for hold in _without_lulls(_without_margins(holds, len(blocks.sums), parameters), blocks, parameters):
        is_held[slice(*np.searchsorted(time_s, blocks.start_s[[hold.start, hold.stop]]))] = True
    return is_held


def _without_margins(holds: list[slice], block_count: int, parameters: HoldParameters) -> list[slice]:
    """Shorten the holds next to moves, whose gentle ends are hidden by shake. The intended path may rest there too."""
    margin = round(parameters.ease_s / parameters.block_s)
    ends = ((hold.start + margin * (hold.start > 0), hold.stop - margin * (hold.stop < block_count)) for hold in holds)
    return [slice(start, stop) for start, stop in ends if start < stop]


def _absorb_accidents(holds: list[slice], blocks: _Blocks, half_size: Float, parameters: HoldParameters) -> list[slice]:
    """Extend holds over the moves that are too brief or too small to be meant, as far as the crop allows.

    The costs assume that shake is uncorrelated, so they take some slow sway for a move. Ranges are in blocks.
    """
    count = len(blocks.sums)
    if not holds:
        return []

    def is_accident(before: slice, after: slice) -> bool:
        move, longer = slice(before.stop, after.start), max(before, after, key=lambda hold: hold.stop - hold.start)
        if move.start == move.stop:
            return True
        held, both = _fit_range(blocks, longer), slice(before.start, after.stop)
        offset = blocks.sums[move, POSITION] / blocks.sums[move, :1] - held.position
        size = np.sqrt(offset**2 @ SQUARED_DISPLACEMENT).max()
        move_cost, hold_cost = _segment_costs(blocks, both, half_size, parameters)[:, 0]
        is_sway = size < parameters.sway_ratio * (held.shake[HOLD, 0] + parameters.noise) and hold_cost < move_cost
        # Removing a lasting shift crops the whole hold, so the longer that is, the smaller the shift must be.
        neighbours = blocks.sums[[max(move.start - 1, 0), min(move.stop, count - 1)]]
        start, end = neighbours[:, POSITION] / neighbours[:, :1]
        lasting_shift = np.sqrt((end - start) ** 2 @ SQUARED_DISPLACEMENT)
        is_cheap = lasting_shift * blocks.duration_s(both) < parameters.jolt_cost_max_s and np.isfinite(hold_cost)
        return bool(is_sway or (blocks.duration_s(move) < parameters.jolt_s and is_cheap))

    joined = [slice(0, 0)]  # Both ends of the shot count as empty holds.
    for hold in [*holds, slice(count, count)]:
        joined.append(hold)
        while len(joined) > 1 and is_accident(*joined[-2:]):
            joined[-2:] = [slice(joined[-2].start, hold.stop)]
    return [hold for hold in joined if hold.stop > hold.start]


def _without_lulls(holds: list[slice], blocks: _Blocks, parameters: HoldParameters) -> Iterator[slice]:
    """Leave out the holds in which sway only cancels a slow pan: one even move explains them with their neighbours."""
    for index, hold in enumerate(holds):
        start = holds[index - 1].start if index > 0 else 0
        stop = holds[index + 1].stop if index + 1 < len(holds) else len(blocks.sums)
        as_move, as_hold = _fit_range(blocks, slice(start, stop)).shake[:, 0]
        is_pan = hold != slice(start, stop) and as_hold > np.exp(parameters.move_cost) * as_move
        if not (is_pan and as_move < parameters.lull_ratio * _fit_range(blocks, hold).shake[HOLD, 0]):
            yield hold


def _corner_offsets(position: Float, half_size: Float) -> Float:
    """Return how far (k, 8) positions (k, 4) push corners outwards: two each at the right, bottom, left and top."""
    half_width, half_height = half_size
    right_and_bottom = np.array([[1, 0, half_height], [1, 0, -half_height], [0, 1, half_width], [0, 1, -half_width]])
    return np.asarray((np.concatenate([right_and_bottom, -right_and_bottom]) @ position[:, :3].T).T)


def _block_statistics(position: Float, time_s: Float, crop_limit: Float, half_size: Float, block_s: float) -> _Blocks:
    _, first_frame = np.unique(np.floor(time_s[:-1] / block_s + 1e-6), return_index=True)
    moments = [np.ones(len(time_s)), time_s, time_s**2, position**2 @ SQUARED_DISPLACEMENT]
    sums = np.add.reduceat(np.column_stack([*moments, position, time_s[:, None] * position]), first_frame)
    bounds = np.maximum.reduceat(np.column_stack([_corner_offsets(position, half_size), -crop_limit]), first_frame)
    # The search works along the columns, which is faster if they are contiguous.
    return _Blocks(time_s[np.append(first_frame, -1)], np.asfortranarray(sums), np.asfortranarray(bounds))


def _cheapest_holds(blocks: _Blocks, half_size: Float, parameters: HoldParameters) -> list[slice]:
    """Return the blocks of each hold in the cheapest division. A hold never follows a hold."""
    count, blocks_max = len(blocks.sums), round(parameters.segment_max_s / parameters.block_s)
    # For each boundary, and each kind of segment that ends there: the lowest cost so far, and that segment's start.
    total, start_of = np.zeros((2, count + 1)), np.zeros((2, count + 1), np.intp)
    for stop in range(1, count + 1):
        starts = slice(max(stop - blocks_max, 0), stop)
        cost = _segment_costs(blocks, starts, half_size, parameters)
        cost[MOVE] += total[:, starts].min(axis=0)
        cost[HOLD] += total[MOVE, starts]
        total[:, stop], start_of[:, stop] = cost.min(axis=1), starts.start + cost.argmin(axis=1)

    holds, stop, kind = [], count, MOVE
    while stop > 0:
        kind = MOVE if kind == HOLD else int(total[:, stop].argmin())
        start = int(start_of[kind, stop])
        if kind == HOLD:
            holds.append(slice(start, stop))
        stop = start
    return holds[::-1]


def _segment_costs(blocks: _Blocks, starts: slice, half_size: Float, parameters: HoldParameters) -> Float:
    """Return the costs (2, k) of a move and a hold from each of k consecutive blocks to the end of the last one."""
    fit = _fit_segments(np.cumsum(blocks.sums[starts][::-1], axis=0)[::-1])
    log_shake = np.log(np.hypot(fit.shake, parameters.noise))
    log_shake[MOVE] += parameters.move_cost
    duration_s = blocks.start_s[starts.stop] - blocks.start_s[starts]
    cost = duration_s * log_shake + parameters.segment_cost_s

    bounds = np.maximum.accumulate(blocks.bounds[starts][::-1])[::-1]
    beyond_mean_view = bounds[:, :8] - _corner_offsets(fit.position, half_size)
    right, bottom, left, top = np.maximum(beyond_mean_view[:, ::2], beyond_mean_view[:, 1::2]).T
    needed_crop = np.maximum((left + right) / half_size[0], (top + bottom) / half_size[1]) / 2
    crop_limit = -bounds[:, 8]
    fits = (needed_crop < crop_limit) & (crop_limit > 0)
    stands = np.abs(fit.velocity[:, 3]) < parameters.zoom_speed_max
    cost[HOLD, ~(fits & stands)] = np.inf
    return np.asarray(cost)


def _fit_range(blocks: _Blocks, segment: slice) -> _SegmentFit:
    return _fit_segments(blocks.sums[segment].sum(axis=0, keepdims=True))


def _fit_segments(sums: Float) -> _SegmentFit:
    """Fit segments from the totals (k, 12) of their `_Blocks.sums`."""
    means = sums / sums[:, :1]
    time_s, squared_time, squared_position = means[:, 1:4].T
    position = means[:, POSITION]
    time_variance = np.maximum(squared_time - time_s**2, 1e-6)  # A single frame has none.
    velocity = (means[:, TIME_BY_POSITION] - time_s[:, None] * position) / time_variance[:, None]
    hold_variance = squared_position - position**2 @ SQUARED_DISPLACEMENT
    move_variance = hold_variance - time_variance * (velocity**2 @ SQUARED_DISPLACEMENT)
    return _SegmentFit(position, velocity, np.sqrt(np.maximum([move_variance, hold_variance], 0)))
