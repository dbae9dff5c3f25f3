"""Read a table with the timestamp of each video frame, as capture apps write it.

Such tables often have no header, or several clocks, so the column and the unit are those that place the frames within
the log. The reader states what the timestamps mean, and leaves their conversion to `stabilize.gyro.timing`.
"""

import re
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.arrays import is_increasing
from stabilize.gyro.errors import InputError, LogError
from stabilize.gyro.locations import mars_tables
from stabilize.gyro.log import Float, GyroLog
from stabilize.gyro.log_stamps import with_stamps
from stabilize.gyro.readers.assemble import with_note
from stabilize.gyro.readers.frame_rows import fill_lost_rows, rows_of_frames
from stabilize.gyro.readers.options import TIME_UNITS
from stabilize.gyro.readers.tables.labels import read_label
from stabilize.gyro.readers.tables.layout import Head, read_head
from stabilize.gyro.readers.tables.table import read_table
from stabilize.gyro.readers.text import open_text
from stabilize.gyro.timing import FrameStamps, Line, Moment, mid_exposure_s, usable_durations
from stabilize.notes.messages import Message, Option

# Frame rates from which an unstated unit is detected. They exclude a column of frame numbers, which would give 1 frame
# per second as seconds, and 1000 as milliseconds.
RATE_MIN_HZ, RATE_MAX_HZ = 1.5, 990.0
# Exposures that would all be shorter in the unit of the timestamps have another unit. The longest exposure of a video
# in microseconds stays below this if it is read as nanoseconds.
DURATION_MIN_S = 1e-4
INCREASING_MIN = 0.75  # fraction of the steps in a column of times or frame numbers; the others may be damaged
SAME_FRAME_S = 1e-4  # MARS Logger's two tables round the timestamp of a frame differently
_EXPOSURE = re.compile(r"(android)?(sensor|frame|camera|actual)?exposure(time|duration|length)?")
_READOUT = re.compile(r".*(readout|skew).*")
_FRAME_NUMBER = re.compile(r"(frame)?(no|nr|num|number|id|idx|index)?")
_RASPBERRY_PI = re.compile(r"# timecode format v2|.*\bSensorTimestamp\b")  # the first line of its two kinds of table
# The headers of EuRoC's tables, and of TUM VI's `times.txt`. These datasets stamp the middle of the exposure.
_EUROC = re.compile(r"#timestamp \[ns\],|# filename, timestamp \[s\], exposure time \[ms\]")


@dataclass(frozen=True, slots=True)
class FrameColumns:
    """The columns of a table of frame times."""

    indices: tuple[int, int, int, int]
    """Of the timestamp, the exposure time, the readout time and the frame's number, from 0."""
    units: tuple[float, float, float, float]
    """Seconds per count of the times, and 1 for the number; NaN for a column that the table lacks."""
    moment: Moment
    """The moment of the first line's exposure that the timestamps refer to."""


def with_frame_times(
    log: GyroLog, path: Path | str, video_s: Float | None = None, *, needs_log_clock: bool = True
) -> GyroLog:
    """Return a log with the frame times of a table, in place of any that it has.

    Args:
        log: The gyro log.
        path: A text table with a column of timestamps in s, ms, us or ns. Columns with the frame's number, exposure
            time and readout time are found by their names.
        video_s: (n,) the timestamps of all frames of the video, if they are known. They show which rows are missing.
        needs_log_clock: Whether the timestamps must lie within the log. Otherwise their intervals may suffice.

    Raises:
        InputError: The file cannot be read.
        LogError: Most of the table is damaged, or none of its columns holds usable frame times.
    """
    path = Path(path)
    files = mars_tables(path) or (path,)
    try:
        frame_count = None if video_s is None else len(video_s)
        stamps, lost_count = _read_stamps(files[0], log, frame_count, needs_log_clock=needs_log_clock)
        if len(files) > 1:
            stamps = _with_durations_of(stamps, _read_stamps(files[1], log, None, needs_log_clock=False)[0])
        has_exposure_column = bool(_named_columns(read_head(files[-1], numbers_min=1), _EXPOSURE))
    except OSError as error:
        raise InputError(f"{path}: {error.strerror or error}") from error
    except LogError as error:
        advice = " needs a table with one timestamp per frame, on the clock of the gyro log or together with "
        raise LogError(Message(error, "; ", Option("--frame-times"), advice, Option("--gyro-start"))) from error
    frame, doubt = (None, "") if video_s is None else _frame_indices(stamps, video_s)
    log = replace(log, beside=(*log.beside, *map(str, files)), has_given_frame_times=True)
    log = with_stamps(log, replace(stamps, frame=frame))
    exposure = "" if stamps.exposure_s is None else f", exposed for about {1000 * np.median(stamps.exposure_s):.3g} ms"
    repair = f"; {lost_count} of them were damaged, and were interpolated" if lost_count else ""
    log = with_note(log, f"{len(stamps.time_s)} frame times from {files[0].name}{exposure}{repair}")
    unusable = ""
    if has_exposure_column and not exposure:
        unusable = Message("has no usable exposure times, so give ", Option("--exposure"))
    about_clock = _doubt_about_clock(stamps, log) if needs_log_clock else ""
    for warning in filter(None, (doubt, unusable, about_clock)):
        log = with_note(log, Message(f"{files[0].name} ", warning), is_warning=True)
    return log


def frame_columns(path: Path, head: Head, text: str, log: GyroLog) -> FrameColumns:
    """Detect the columns from the first rows and the `text` of a table. Of several clocks, the log's is the nearest.

    Raises LogError if no column holds timestamps.
    """
    units_s, log_s = _time_units(path, head), log.time_s[0] + log.origin_s
    time = min(units_s, key=lambda column: abs(np.nanmedian(head.sample[:, column]) * units_s[column] - log_s))
    rows = head.sample[np.isfinite(head.sample[:, time])]
    time_s, is_raspberry_pi = rows[:, time] * units_s[time], _RASPBERRY_PI.match(text) is not None

    def duration_column(name: re.Pattern[str]) -> tuple[int, float]:
        for column in _named_columns(head, name):
            if unit_s := _duration_unit(head, column, rows[:, column], time_s, units_s[time], is_in_us=is_raspberry_pi):
                return column, unit_s
        return time, np.nan

    (exposure, exposure_unit_s), (readout, readout_unit_s) = map(duration_column, (_EXPOSURE, _READOUT))
    number = _number_column(head)
    number, number_unit = (time, np.nan) if number is None else (number, 1.0)
    units = units_s[time], exposure_unit_s, readout_unit_s, number_unit
    return FrameColumns((time, exposure, readout, number), units, _stamped_moment(text))


def _stamped_moment(text: str) -> Moment:
    """Return the moment of the exposure that a table refers to, by the start of its text. Android's is the default."""
    if _RASPBERRY_PI.match(text):
        return Moment.END
    return Moment.MIDDLE if _EUROC.match(text) else Moment.START


def _doubt_about_clock(stamps: FrameStamps, log: GyroLog) -> str:
    """A table that counts from its first frame overlaps any log that counts from its first sample."""
    if stamps.time_s[0] + log.origin_s != 0 or log.time_s[0] + log.origin_s < 0:
        return ""
    remedy = Message("give ", Option("--gyro-start"), " unless the log began with the first frame")
    return Message("begins at 0, so it may have its own clock; ", remedy)


def _read_stamps(
    path: Path, log: GyroLog, frame_count: int | None, *, needs_log_clock: bool
) -> tuple[FrameStamps, int]:
    """Read a table, and count its damaged rows. The stamps' `frame` is its column of numbers, whatever they count."""
    head = read_head(path, numbers_min=1)
    time, time_unit_s, is_on_log_clock = _choose_clock(path, head, log)
    exposures, readouts = _named_columns(head, _EXPOSURE), _named_columns(head, _READOUT)
    columns = (time, *exposures, *readouts)
    number = _number_column(head)
    table = read_table(path, head.form, (*columns, time if number is None else number), required=0).values
    if number is None:
        table[:, -1] = np.nan
    rows = rows_of_frames(table, frame_count)
    lost_count = int(np.isnan(rows[:, 0]).sum())
    if len(rows) - lost_count < max(lost_count, 2):
        raise LogError(f"{path.name}: {lost_count} of its {len(rows)} rows have no usable timestamp")
    rows = fill_lost_rows(rows)
    time_s = (rows[:, 0] - log.origin_s / time_unit_s) * time_unit_s
    if not is_increasing(time_s):
        raise LogError(f"{path.name}: its clock goes back after {np.argmax(np.diff(time_s) <= 0) + 1} frames")
    if needs_log_clock and not is_on_log_clock:
        frames, samples = _span_text(time_s, log.origin_s), _span_text(log.time_s, log.origin_s)
        raise LogError(f"{path.name}: its frames ({frames}) do not overlap the gyro log ({samples})")
    with open_text(path) as file:
        first_line = file.readline(1 << 12)
    is_in_us = _RASPBERRY_PI.match(first_line) is not None

    def durations_s(candidates: list[int]) -> Float | None:
        for column in candidates:
            counts = rows[:, columns.index(column)]
            if unit_s := _duration_unit(head, column, counts, time_s, time_unit_s, is_in_us=is_in_us):
                return usable_durations(counts * unit_s, time_s)
        return None

    moment, numbers = _stamped_moment(first_line), _frame_numbers(rows[:, -1])
    stamps = FrameStamps(
        time_s, Line.FIRST, moment, numbers, durations_s(exposures), durations_s(readouts), is_on_log_clock
    )
    if not is_increasing(mid_exposure_s(stamps)):
        raise LogError(f"{path.name}: its exposure or readout times put the frames out of order")
    return stamps, lost_count


def _choose_clock(path: Path, head: Head, log: GyroLog) -> tuple[int, float, bool]:
    """Return the column of timestamps, its unit in seconds, and whether it overlaps the log.

    It is the first column that does, or else the first column of timestamps.
    """
    units_s = _time_units(path, head)
    for column, unit_s in units_s.items():
        counts = read_table(path, head.form, (column,), required=0).values[:, 0]
        rows = rows_of_frames(np.column_stack([counts, np.full(len(counts), np.nan)]))
        time_s = (rows[:, 0] - log.origin_s / unit_s) * unit_s
        if np.any(time_s <= log.time_s[-1]) and np.any(time_s >= log.time_s[0]):
            return column, unit_s, True
    return *next(iter(units_s.items())), False


def _time_units(path: Path, head: Head) -> dict[int, float]:
    """Return the seconds per count of each column that may hold timestamps. Raises LogError if there is none."""
    units_s = {column: unit_s for column in _time_columns(head) if (unit_s := _seconds_per_count(head, column))}
    if not units_s:
        raise LogError(f"{path.name}: no column increases like the timestamps of a video")
    return units_s


def _time_columns(head: Head) -> list[int]:
    """Return the columns that are named like a time, or else all of them; never those of durations."""
    durations = _named_columns(head, _EXPOSURE) + _named_columns(head, _READOUT)
    columns = [column for column in range(head.sample.shape[1]) if column not in durations]
    return [i for i in columns if i < len(head.header) and read_label(head.header[i]).quantity == "time"] or columns


def _named_columns(head: Head, pattern: re.Pattern[str]) -> list[int]:
    """Return the columns whose names match, without case, punctuation and units."""
    names = ("".join(read_label(name).stem) for name in head.header[: head.sample.shape[1]])
    return [column for column, name in enumerate(names) if name and pattern.fullmatch(name)]


def _seconds_per_count(head: Head, column: int) -> float | None:
    """Return the unit of a column, by its name or its frame rate; None if it does not increase like frame times."""
    values = head.sample[:, column]
    row = np.flatnonzero(np.isfinite(values))
    steps = np.diff(values[row]) / np.diff(row)
    if not len(steps) or np.mean(steps > 0) < INCREASING_MIN:
        return None
    if column in head.form.clocks:
        return 1.0
    stated = read_label(head.header[column]).scale if column < len(head.header) else None
    rate = 1 / float(np.median(steps))
    return stated or next((scale for scale in TIME_UNITS.values() if RATE_MIN_HZ <= rate / scale <= RATE_MAX_HZ), None)


def _duration_unit(
    head: Head, column: int, counts: Float, time_s: Float, time_unit_s: float, *, is_in_us: bool
) -> float | None:
    """Return the seconds per count of a column of durations (m,); None if they are unusable.

    A unit that neither the header nor the format states is that of the timestamps, or else the largest that fits.
    """
    stated_unit_s = read_label(head.header[column]).scale or (TIME_UNITS["us"] if is_in_us else None)
    units_s = [*TIME_UNITS.values()]
    if np.any(counts * time_unit_s >= DURATION_MIN_S):
        units_s.insert(0, time_unit_s)
    candidates_s = [stated_unit_s] if stated_unit_s else units_s
    return next((unit_s for unit_s in candidates_s if usable_durations(counts * unit_s, time_s) is not None), None)


def _number_column(head: Head) -> int | None:
    """Return the first column that is named like a frame's number, and mostly increases by whole numbers."""
    for column in _named_columns(head, _FRAME_NUMBER):
        values = head.sample[:, column]
        steps = np.diff(values[np.isfinite(values)])
        if len(steps) and np.mean((steps > 0) & (steps % 1 == 0)) >= INCREASING_MIN:
            return column
    return None


def _frame_numbers(values: Float) -> NDArray[np.int64] | None:
    """Return a column (m,) as frame numbers; None unless they increase."""
    numbers = np.rint(values)
    return numbers.astype(np.int64) if np.all((numbers >= 0) & (numbers < 2**53)) and is_increasing(numbers) else None


def _with_durations_of(frames: FrameStamps, captures: FrameStamps) -> FrameStamps:
    """Give each encoded frame the exposure and readout time of its capture. Either table may lack rows of the other."""
    nearest = np.rint(np.interp(frames.time_s, captures.time_s, np.arange(len(captures.time_s)))).astype(np.intp)
    is_same = np.abs(captures.time_s[nearest] - frames.time_s) < SAME_FRAME_S
    exposure_s, readout_s = (
        None if duration_s is None else usable_durations(duration_s[nearest] * is_same, frames.time_s)
        for duration_s in (captures.exposure_s, captures.readout_s)
    )
    return replace(frames, exposure_s=exposure_s, readout_s=readout_s)


def _frame_indices(stamps: FrameStamps, video_s: Float) -> tuple[NDArray[np.int64] | None, str]:
    """Pair the rows of a table with the frames of a video.

    Frame numbers may count from 0, from 1, or from when the camera was opened, so they are used only if rows are
    missing, and if they then fit the number of frames.

    Returns:
        The index of each row's frame, or None for the order of the rows; and what is doubtful about that, if anything.
    """
    numbers, row_count, frame_count = stamps.frame, len(stamps.time_s), len(video_s)
    if row_count == frame_count:
        return None, ""
    counts = f"has {row_count} frame times, but the video has {frame_count} frames"
    if row_count > frame_count:
        return None, f"{counts}; check that both begin with the same frame"
    if numbers is not None and numbers[-1] < frame_count:
        return numbers, f"{counts}; check that its frame numbers count from 0" * bool(numbers[0] > 0)
    if numbers is not None and numbers[-1] == frame_count and numbers[0] > 0:
        return numbers - 1, ""
    # Rows are missing in between if the table has gaps that the video lacks, and both end together.
    row_ticks, frame_ticks = _ticks(stamps.time_s), _ticks(video_s)
    has_gaps = row_ticks[-1] == frame_ticks[-1] and np.isin(row_ticks, frame_ticks).all()
    return np.searchsorted(frame_ticks, row_ticks) if has_gaps else None, ""


def _ticks(time_s: Float) -> Float:
    """Count increasing times (m,) in whole frame intervals from the first."""
    intervals_s = np.diff(time_s)
    return np.append(0, np.cumsum(np.maximum(np.rint(intervals_s / np.median(intervals_s)), 1)))


def _span_text(time_s: Float, origin_s: float) -> str:
    return f"{time_s[0] + origin_s:.3f} to {time_s[-1] + origin_s:.3f} s"
