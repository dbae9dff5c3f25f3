"""Assign the rows of a table of frame times to the frames, in a file and in a stream alike.

The rows follow the frames in order, so a damaged row must keep its place: without it, every later frame would get the
time of the next one. It loses its place only if the frame numbers or the times around it leave no room for a frame, as
around a remark.
"""

import math
from collections import deque
from itertools import pairwise
from statistics import median

import numpy as np

from stabilize.gyro.arrays import Float

RECENT_INTERVALS = 9  # whose median is the current frame interval
JUMP_INTERVALS = 10.0  # A time that is further from the last one is believed only if the next row confirms it.


class FrameRows:
    """Takes rows (n, k) that begin with a time and end with a frame number, either of which may be NaN.

    It returns one row for each frame, which is all NaN in place of a damaged one. `first_times` (m,) are those of the
    first rows, from which the frame interval is known at the start.
    """

    def __init__(self, first_times: Float) -> None:
        self.has_skipped = False
        """Whether the frame numbers have left any out."""
        row = np.flatnonzero(np.isfinite(first_times))
        steps = np.diff(first_times[row]) / np.diff(row)
        self._intervals = deque([float(np.median(steps))] * RECENT_INTERVALS, RECENT_INTERVALS)
        self._last_time = self._last_number = math.nan  # of the last row that was believed
        self._damaged = 0  # rows since then
        self._waiting: list[list[float]] = []  # a doubtful row, and the damaged ones after it

    @property
    def interval(self) -> float:
        """The current time between two frames."""
        return median(self._intervals)

    @property
    def trailing(self) -> int:
        """The number of damaged or doubtful rows at the end, which have not been returned."""
        return self._damaged + len(self._waiting)

    def add(self, table: Float) -> Float:
        """Take the next rows, and return those of the frames up to the last row that is believed."""
        rows, self._waiting = [*self._waiting, *table.tolist()], []
        timed = [i for i, row in enumerate(rows) if math.isfinite(row[0])]
        next_times = {i: rows[later][0] for i, later in pairwise(timed)}
        frames: list[list[float]] = []
        for i, row in enumerate(rows):
            time, number = row[0], row[-1]
            is_near = 0 < time - self._last_time < (JUMP_INTERVALS + self._damaged) * self.interval
            if math.isfinite(time) and not is_near and i not in next_times:
                self._waiting = rows[i:]
                break
            if not math.isfinite(time) or self._is_stray(time, next_times.get(i, math.nan), is_near=is_near):
                self._damaged += 1
                continue
            frames += [[math.nan] * len(row)] * self._lost_frames(time, number) + [row]
            if is_near and not self._damaged:
                self._intervals.append(time - self._last_time)
            self._last_time, self._last_number, self._damaged = time, number, 0
        return np.array(frames).reshape(-1, table.shape[1])

    def _is_stray(self, time: float, next_time: float, *, is_near: bool) -> bool:
        """Whether a time is out of order, or is a jump of the clock that the next row does not follow."""
        if is_near:
            return self._last_time < next_time < time
        if time <= self._last_time < next_time:
            return True
        is_between = self._last_time < time < next_time
        return not is_between and not 0 < next_time - time < JUMP_INTERVALS * self.interval

    def _lost_frames(self, time: float, number: float) -> int:
        """Return how many of the damaged rows before a row stand for frames."""
        is_first = math.isnan(self._last_time)
        room = number if is_first else number - self._last_number - 1
        self.has_skipped |= not is_first and room > self._damaged
        if not room >= 0 and time > self._last_time:
            room = (time - self._last_time) / self.interval - 1
        return round(min(self._damaged, max(room, 0))) if math.isfinite(room) else self._damaged


def fill_lost_rows(frames: Float) -> Float:
    """Return the rows (n, k) of all frames, with the times and frame numbers of the lost ones filled in.

    Those are interpolated, or extrapolated at both ends. The other columns stay NaN.
    """
    frames, index = frames.copy(), np.arange(len(frames))
    for column in (frames[:, 0], frames[:, -1]):
        known = np.flatnonzero(np.isfinite(column))
        if 1 < len(known) < len(column):
            step = np.median(np.diff(column[known]) / np.diff(known))
            beyond = index - index.clip(known[0], known[-1])
            column[:] = np.interp(index, known, column[known]) + step * beyond
    return frames


def rows_of_frames(table: Float, frame_count: int | None = None) -> Float:
    """Return `FrameRows` of a whole table (n, k), which has two times or more.

    Damaged rows at its end, and then at its start, are left out while there are more rows than the `frame_count`.
    """
    counter = FrameRows(table[:, 0])
    frames = counter.add(table)
    frames = np.vstack([frames, np.full((counter.trailing, table.shape[1]), np.nan)])
    known = np.flatnonzero(np.isfinite(frames[:, 0]))
    if frame_count is None or not len(known):
        return frames
    stop = max(int(known[-1]) + 1, frame_count)
    return frames[int(np.clip(stop - frame_count, 0, known[0])) : stop]
