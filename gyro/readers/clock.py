"""Clock of a log: rows with increasing times, gaps, and damage.

No single timestamp or gap may decide anything about the clock. `ordered_rows` therefore removes the stray timestamps
before the unit, the origin or the resolution is estimated, and those estimates use only steps that recur.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterator

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.arrays import is_increasing, positions_in_blocks
from stabilize.gyro.errors import LogError
from stabilize.gyro.log import Damage, Float
from stabilize.notes.messages import Message, Option

type Index = NDArray[np.intp]
type Lines = NDArray[np.int32]
"""Line numbers of rows, starting at 1."""
type Rows = Index | slice
"""Some rows in their order; a slice stands for all of them, and selects them without a copy."""
# Length of a gap in median steps: a regular clock shows one lost sample; phones jitter by a factor of 2 or 3.
GAP_MIN_STEPS = 1.6
GAP_MAX_STEPS = 4.0
EQUAL_TIMES_MIN_SHARE = 0.1  # of equal neighbours, above which the clock is coarse; below, rows are duplicates
CLOCK_STEPS_MAX = 8  # different lengths of step that a coarse clock shows
# A length of step belongs to the clock if so many steps have it, and this fraction of them.
RECURRING_STEPS_MIN, RECURRING_FRACTION_MIN = 3, 0.01
STEP_TOLERANCE = 1e-3  # of the typical step; lengths that differ by less do so through floating-point rounding
RUN_MIN = 4  # different timestamps in a row that must agree on a jump of the clock; fewer are stray
PERIOD_SPAN_MAX = 4096  # samples over which a rough period is measured
MAX_DAMAGE = 1000
RATE_MIN_HZ = 2.0  # of a gyroscope that can show a camera's motion
RATE_MAX_HZ = 1e6
# Resampling needs memory in proportion to the span, so a log may span SPAN_RATIO_MAX times what its samples fill, and
# SPAN_ALLOWANCE_S for breaks. Of a clock that jumps further the larger part is used.
SPAN_RATIO_MAX = 20.0
SPAN_ALLOWANCE_S = 3600.0
CLOCK_JUMP_MIN_S = 600.0
RESTART_ROWS = 100  # sample intervals by which a clock must step back to restart, and of the gap that is left there
JUMP_FRACTION = 0.1  # of that length, from which a step changes the clock's offset
CHUNK_ROWS = 1 << 13  # rows that are processed at once, so that a long log needs no temporary arrays of its length
STEP_WINDOWS, WINDOW_STEPS = 400, 500  # evenly spaced runs of steps that represent the clock of a long log


def row_chunks(count: int, overlap: int = 0) -> Iterator[slice]:
    """Yield slices that cover `count` rows. Each also has the first `overlap` rows of the next one."""
    for start in range(0, count - overlap, CHUNK_ROWS):
        yield slice(start, min(start + CHUNK_ROWS + overlap, count))


def typical_steps(time: Float) -> Float:
    """Return the steps between times (n,) for statistics: all of them, or evenly spaced runs of a long log."""
    if len(time) <= STEP_WINDOWS * WINDOW_STEPS:
        return np.diff(time)
    starts = np.linspace(0, len(time) - WINDOW_STEPS - 1, STEP_WINDOWS).astype(int)
    return np.concatenate([np.diff(time[start : start + WINDOW_STEPS + 1]) for start in starts])


def median_period(time: Float, span: int) -> float:
    """Return the sample period of times (n,), measured over spans of `span` samples, within which they may bunch."""
    return float(np.median(np.diff(time[::span]))) / span


def rough_period(time: Float) -> float:
    """Return the sample period of times (n,) over spans that are longer than bunches: most steps may lie in those."""
    return median_period(time, int(np.clip(len(time) // 8, 1, PERIOD_SPAN_MAX)))


def believed_rows(time: Float) -> Rows:
    """Return the rows of times (n,) without the stray ones, such as a torn first line or a row of zeros.

    Jumps of the clock divide the rows into runs. A short run is stray unless it lies near a long one beside it.
    """
    steps = typical_steps(time)
    if not np.any(steps > 0):
        return slice(None)
    jump_min = RESTART_ROWS * max(float(np.median(steps[steps > 0])), rough_period(time))
    chunks = row_chunks(len(time), overlap=1)
    jumps = np.concatenate([rows.start + np.flatnonzero(np.abs(np.diff(time[rows])) > jump_min) for rows in chunks])
    if not len(jumps):
        return slice(None)
    starts, stops = np.append(0, jumps + 1), np.append(jumps + 1, len(time))
    is_new_time = np.append(True, time[1:] != time[:-1])
    is_long = np.add.reduceat(is_new_time, starts, dtype=np.intp) >= RUN_MIN
    if not is_long.any():
        return slice(None)
    long_before = np.cumsum(is_long)  # the number of long runs up to each run
    previous_end = np.append(np.inf, time[stops[is_long] - 1])[long_before]
    next_start = np.append(time[starts[is_long]], np.inf)[long_before]
    distance = np.minimum(np.abs(time[starts] - previous_end), np.abs(next_start - time[stops - 1]))
    is_believed = is_long | (distance <= jump_min)
    return slice(None) if is_believed.all() else np.flatnonzero(np.repeat(is_believed, stops - starts))


def ordered_rows(time: Float) -> Rows:
    """Return the largest set of `believed_rows` whose times (n,) never decrease. They describe the clock."""
    rows = believed_rows(time)
    believed = time[rows]
    if is_increasing(believed) or np.all(believed[1:] >= believed[:-1]):
        return rows
    return rows_among(rows, increasing_rows(believed, allow_ties=True))


def rows_among(rows: Rows, chosen: Rows) -> Rows:
    """Return the rows of a table that were `chosen` from a selection of its `rows`."""
    if isinstance(rows, slice):
        return chosen
    return rows[chosen]


def spread_ties(time: Float) -> Float:
    """Spread runs of equal times, of a clock coarser than the sample rate, evenly up to the next time.

    A clock shows the time of its last step, so the first row of a run is half a row later than that in the mean.

    Times (n,) in any unit are returned unchanged where less than a tenth of the neighbours are equal.
    """
    if is_increasing(time):
        return time
    is_tie = time[1:] == time[:-1]
    if np.count_nonzero(is_tie) <= EQUAL_TIMES_MIN_SHARE * len(is_tie):
        return time
    first = np.flatnonzero(np.concatenate([[True], ~is_tie]))
    if len(first) < 2:
        return time
    counts, durations = np.diff(first, append=len(time)), np.diff(time[first])
    # A run before a gap has no next time, and neither has the last one. Both continue at the usual rate.
    excess = durations - counts[:-1] * np.median(durations / counts[:-1])
    has_next = np.abs(excess) <= GAP_MIN_STEPS * np.median(np.abs(durations))
    usual_per_row = durations[has_next].sum() / max(counts[:-1][has_next].sum(), 1)
    per_row = np.append(np.where(has_next, durations / counts[:-1], usual_per_row), usual_per_row)
    return np.asarray(time + positions_in_blocks(counts) * np.repeat(per_row, counts) + usual_per_row / 2)


def recurring_steps(step: Float) -> Float:
    """Return the different lengths, in increasing order, that the positive steps (n,) of a clock have again and again.

    A regular clock that was rounded has two, which differ by its resolution. Gaps are left out.
    """
    step = step[step > 0]
    if not len(step):
        return step
    typical = float(np.median(step, overwrite_input=True))
    quantum = STEP_TOLERANCE * typical
    step.sort()
    step = step[: np.searchsorted(step, 2 * typical + quantum, "right")]  # the resolution is at most the shorter step
    quanta = step / quantum
    np.rint(quanta, out=quanta)
    starts = np.flatnonzero(np.append(True, quanta[1:] != quanta[:-1]))
    counts = np.diff(starts, append=len(step))
    return np.asarray(step[starts[counts >= max(RECURRING_STEPS_MIN, RECURRING_FRACTION_MIN * len(step))]])


def common_error(time: Float) -> float:
    """Return the standard error that all ordered times (n,) of a coarse clock share, in their unit.

    Equal times are off by half a row to either side once they are spread. Others are a step late at most.
    """
    step = typical_steps(time)
    lengths = recurring_steps(step)
    if not 0 < len(lengths) <= CLOCK_STEPS_MAX:
        return 0.0
    if np.mean(step == 0) > EQUAL_TIMES_MIN_SHARE:
        return float(np.mean(step[step <= GAP_MIN_STEPS * lengths[-1]]) / np.sqrt(12))
    return float(np.diff(lengths).min() / np.sqrt(3)) if len(lengths) > 1 else 0.0


def join_restarts(table: Float) -> Index:
    """Continue a clock that restarts, as it does between the flights of a drone's log, and return those rows.

    `table` (n, k) holds the times in its first column. They are delayed in place, so that they follow the earlier ones
    after a gap. A restart is a large step back, after which the clock never returns to an offset that it had before.
    If it does, the rows between are damage, as is a second copy of some rows.
    """
    if is_increasing(table[:, 0]):
        return np.zeros(0, np.intp)
    believed = np.arange(len(table))[believed_rows(table[:, 0])]
    time = table[believed, 0]
    step, tolerance = np.diff(time), RESTART_ROWS * abs(_median_step(time))
    jumps = np.flatnonzero(np.abs(step) > JUMP_FRACTION * tolerance)
    if len(jumps) > MAX_DAMAGE:  # not a clock
        return np.zeros(0, np.intp)
    offsets = np.cumsum(np.append(0, step[jumps]))  # of the clock, before each jump and after the last one
    restarts = []
    for number, row in enumerate(jumps + 1, 1):
        if step[row - 1] < -tolerance and RESTART_ROWS <= row <= len(time) - RESTART_ROWS:
            returns = np.abs(offsets[:number, None] - offsets[number:]).min() < tolerance
            is_copy = np.all(table[believed[:row][time[:row] == time[row]]] == table[believed[row]], axis=1).any()
            if not returns and not is_copy:
                restarts.append(row)
    for row in restarts:
        table[believed[row] :, 0] += tolerance - step[row - 1]
    return believed[np.array(restarts, np.intp)]


def padding_rows(table: Float) -> int:
    """Return how many dropped rows (n, k) hold only zeros. They show an empty buffer, not a lost sample."""
    return int(np.count_nonzero(~table.any(axis=1)))


def lost_lead_s(lost_rows: int, stamped_lead_s: float, time_s: Float) -> float:
    """Return the time from the first row of a log to its first usable sample.

    Args:
        lost_rows: The number of rows before that sample.
        stamped_lead_s: The result according to the first row's own timestamp, which may be damaged too, or NaN.
        time_s: (n,) times of the usable samples.
    """
    if not lost_rows:
        return 0.0
    counted_s = lost_rows * _median_step(time_s)
    return float(stamped_lead_s) if 0 <= stamped_lead_s <= GAP_MAX_STEPS * counted_s else counted_s


def increasing_rows(time: Float, *, allow_ties: bool = False) -> Index:
    """Return the largest set of rows whose times increase, so that one wrong time costs one row only."""
    if is_increasing(time):
        return np.arange(len(time))
    # Rows above all earlier and below all later ones belong to every longest sequence; only the others are searched.
    follows = np.greater_equal if allow_ties else np.greater
    is_kept = np.ones(len(time), bool)
    is_kept[1:] &= follows(time[1:], np.maximum.accumulate(time)[:-1])
    is_kept[:-1] &= follows(np.minimum.accumulate(time[::-1])[::-1][1:], time[:-1])
    disputed = np.flatnonzero(~is_kept)
    chosen = disputed[_longest_increasing(time[disputed].tolist(), allow_ties)]
    is_kept[chosen] = True
    return np.flatnonzero(is_kept)


def _longest_increasing(values: list[float], allow_ties: bool) -> list[int]:
    """Return the indices of a longest increasing subsequence (patience sorting, Fredman 1975)."""
    bisect = bisect_right if allow_ties else bisect_left
    tails: list[float] = []
    tail_index: list[int] = []
    previous = [-1] * len(values)
    for i, value in enumerate(values):
        place = bisect(tails, value)
        previous[i] = tail_index[place - 1] if place else -1
        if place == len(tails):
            tails.append(value)
            tail_index.append(i)
        else:
            tails[place], tail_index[place] = value, i
    chain = []
    i = tail_index[-1] if tail_index else -1
    while i >= 0:
        chain.append(i)
        i = previous[i]
    return chain[::-1]


def plausible_rows(time_s: Float) -> slice:
    """Return the rows of times (n,) whose span is plausible: all, or the longest part between two jumps.

    With a clock that is set after the first samples, the log would span decades.
    """
    if _is_plausible_span(time_s):
        return slice(0, len(time_s))
    cuts = np.flatnonzero(np.diff(time_s) > CLOCK_JUMP_MIN_S) + 1
    ends = np.concatenate([[0], cuts, [len(time_s)]])
    longest = int(np.argmax(np.diff(ends)))
    return slice(int(ends[longest]), int(ends[longest + 1]))


def check_clock(time_s: Float, name: str, *, is_unit_known: bool = False) -> None:
    """Raise LogError where times (n,) cannot be those of a gyroscope: too slow, too fast, or too sparse.

    `is_unit_known` says that the format fixes the unit of time, so that the user cannot correct it.
    """
    rate_hz = 1 / max(_median_step(time_s), 1e-300)
    if not RATE_MIN_HZ <= rate_hz <= RATE_MAX_HZ:
        advice = (
            "the log cannot be used"
            if is_unit_known
            else Message("set the unit of the timestamps with ", Option("--time-unit"))
        )
        raise LogError(
            Message(
                f"{name}: the sample rate would be {rate_hz:.7g} samples per second, outside {RATE_MIN_HZ:g} to "
                f"{RATE_MAX_HZ:g}; ",
                advice,
            )
        )
    if not _is_plausible_span(time_s):
        span_s = float(time_s[-1] - time_s[0])
        raise LogError(f"{name}: {len(time_s)} samples over {span_s:.3g} s; cut the log to the length of the video")


def _is_plausible_span(time_s: Float) -> bool:
    span_s = time_s[-1] - time_s[0]
    return bool(span_s <= SPAN_RATIO_MAX * _median_step(time_s) * len(time_s) + SPAN_ALLOWANCE_S)


def _median_step(time_s: Float) -> float:
    return float(np.median(typical_steps(time_s), overwrite_input=True)) if len(time_s) > 1 else 0.0


def dropped_rows(time: Float, rows: Rows) -> tuple[Index, NDArray[np.bool_]]:
    """Return the rows that were dropped, and which of them repeat the time of the row beside them."""
    if isinstance(rows, slice):
        return np.zeros(0, np.intp), np.zeros(0, bool)
    is_dropped = np.ones(len(time), bool)
    is_dropped[rows] = False
    dropped = np.flatnonzero(is_dropped)
    place = np.searchsorted(rows, dropped)
    earlier = rows.take(place - 1, mode="clip")
    later = rows.take(place, mode="clip")
    return dropped, (time[dropped] == time[earlier]) | (time[dropped] == time[later])


def ordering_damage(time_s: Float, line: Lines, rows: Rows) -> list[Damage]:
    """Return one entry with the first line of each run of rows that is not in `rows`."""
    if isinstance(rows, slice):
        return []
    dropped, repeats = dropped_rows(time_s, rows)
    damage = []
    starts = np.flatnonzero(np.diff(dropped, prepend=-2) > 1)
    for start, end in zip(starts[:MAX_DAMAGE], [*starts[1:], len(dropped)], strict=False):
        row = dropped[start]
        what = "duplicate time" if np.all(repeats[start:end]) else "time does not increase"
        if (row < rows[0] and time_s[row] < time_s[rows[0]]) or (row > rows[-1] and time_s[row] > time_s[rows[-1]]):
            what = "time jumps"
        damage.append(Damage(int(line[row]), float(time_s[row]), f"{what} ({end - start} rows dropped)"))
    return damage


def gap_limit_s(step_s: Float) -> float:
    """Return the length above which a step is a gap, from the variation of the steps (n,)."""
    median, high = np.percentile(step_s, [50, 99])
    return float(median * np.clip(1 + 3 * (high / median - 1), GAP_MIN_STEPS, GAP_MAX_STEPS))


def lost_spans(time_s: Float, line: Lines, lost_line: Lines) -> tuple[Float, list[Damage]]:
    """Return the merged spans (k, 2) with lost lines or too long a step, and the damage entries of the long steps.

    `time_s` (n,) and `line` (n,) are of the remaining rows; `lost_line` are the numbers of lines without a row.
    """
    if len(time_s) < 2:
        return np.zeros((0, 2)), []
    typical_s = typical_steps(time_s)
    limit_s = gap_limit_s(typical_s)
    long_steps = np.concatenate(
        [rows.start + np.flatnonzero(np.diff(time_s[rows]) > limit_s) for rows in row_chunks(len(time_s), overlap=1)]
    )
    after = np.searchsorted(line, lost_line)
    explained = after[(after > 0) & (after < len(line))] - 1
    damage = [
        Damage(int(line[i]), float(time_s[i]), f"no data for {time_s[i + 1] - time_s[i]:.3g} s")
        for i in np.setdiff1d(long_steps, explained)[:MAX_DAMAGE]
    ]
    # On a regular clock, every lost sample makes a long step. A line without one, such as a status, displaced none.
    is_regular = limit_s <= GAP_MIN_STEPS * np.median(typical_s)
    gaps = long_steps if is_regular else np.union1d(long_steps, explained)
    starts = gaps[np.diff(gaps, prepend=-2) > 1]
    ends = gaps[np.diff(gaps, append=len(time_s)) > 1] + 1
    return np.stack([time_s[starts], time_s[ends]], axis=1), damage
