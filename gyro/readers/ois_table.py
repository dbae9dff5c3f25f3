"""Read samples of optical image stabilisation (OIS) from columns of a gyro table, or from a table of their own."""

import os
import re
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np

from stabilize.gyro.errors import InputError, LogError
from stabilize.gyro.log import GyroLog, RawOis
from stabilize.gyro.readers import dvs, units
from stabilize.gyro.readers.assemble import with_note
from stabilize.gyro.readers.options import TIME_UNITS, ReadOptions, unit_scale
from stabilize.gyro.readers.tables.columns import Columns
from stabilize.gyro.readers.tables.labels import read_label
from stabilize.gyro.readers.tables.layout import Head, read_head
from stabilize.gyro.readers.tables.table import read_table
from stabilize.notes.messages import Message, Option

OIS_OFF = "off"  # the value of `--ois` that is not a file name
SAMPLES_MIN = 8
_EXAMPLE_HEADER = "timestamp_ns,ois_x,ois_y"
_PIXEL_WORDS = {"px", "pixel", "pixels"}
_WORDS = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+")


@dataclass(frozen=True, slots=True)
class OisColumns:
    """The columns of OIS samples, counted from 0, and the units that their names state."""

    time: int
    x: int
    y: int
    seconds_per_count: float | None
    is_in_pixels: bool = False


_DVS_COLUMNS = OisColumns(time=3, x=1, y=2, seconds_per_count=1e-9)


def with_ois_columns(log: GyroLog, head: Head, gyro_columns: Columns, options: ReadOptions) -> GyroLog:
    """Add the OIS columns of the log's own table, if it has any. Unusable ones give a warning, not an error."""
    path = Path(log.source)
    try:
        columns = ois_columns_of_log(path, head, gyro_columns, options)
        return log if columns is None else _with_samples(log, path, head, columns, options.samples_wanted)
    except LogError as error:
        return with_note(log, Message("the OIS columns were not used: ", error), is_warning=True)


def ois_columns_of_log(path: Path, head: Head, gyro_columns: Columns, options: ReadOptions) -> OisColumns | None:
    """Return the OIS columns of a gyro table; None if it has none. Raises LogError if one of them is missing."""
    mentions_ois = any(word.startswith("ois") for name in head.header for word in _words(name))
    if not mentions_ois and all(_axis_column(head.header, axis) is None for axis in "xy"):
        return None
    time = next((i for i in _time_columns(head.header) if "ois" in _words(head.header[i])), gyro_columns.time)
    columns = _named_columns(path, head.header, time)
    if time != gyro_columns.time:
        return columns
    scale = unit_scale(options.time_unit, TIME_UNITS) if options.time_unit else gyro_columns.time_scale
    return replace(columns, seconds_per_count=scale)


def ois_columns_of_table(path: Path, head: Head) -> OisColumns:
    """Return the columns of a table that has only OIS samples. Raises LogError if one of them is missing."""
    if _has_dvs_name(path) and not head.header:
        return _DVS_COLUMNS
    return _named_columns(path, head.header, next(iter(_time_columns(head.header)), None))


def _has_dvs_name(path: Path) -> bool:
    return path.name.startswith(dvs.OIS_START) or path.name.endswith(dvs.OIS_END)


def select_ois(log: GyroLog, choice: str | None) -> GyroLog:
    """Apply the value of `--ois` to a log: None keeps its OIS samples, "off" removes them, and a file replaces them.

    Raises:
        InputError: The file cannot be read.
        LogError: The file has no usable OIS samples on the clock of the log.
    """
    if choice is None:
        return log
    if choice == OIS_OFF:
        return replace(log, ois=None, raw_ois=None)
    path = Path(choice)
    if _has_dvs_name(path) and log.ois is not None and os.path.realpath(path) in map(os.path.realpath, log.beside):
        return log  # the DVS reader has read this file, with the dataset's units and clock
    try:
        head = read_head(path, numbers_min=2)  # not 3, so that a missing column is named
        columns = ois_columns_of_table(path, head)
        return _with_samples(replace(log, beside=(*log.beside, choice)), path, head, columns)
    except OSError as error:
        raise InputError(f"{path}: {error.strerror or error}") from error
    except LogError as error:
        advice = f" needs a table such as {_EXAMPLE_HEADER} on the clock of the gyro log"
        raise LogError(Message(error, "; ", Option("--ois"), advice)) from error


def _words(name: str) -> set[str]:
    return {word.lower() for word in _WORDS.findall(name)}


def _time_columns(header: list[str]) -> list[int]:
    return [i for i, name in enumerate(header) if read_label(name).quantity == "time"]


def _axis_column(header: list[str], axis: str) -> int | None:
    """Find a column with a name such as `ois_x`, `oisX`, or Android's `xShift`."""
    names = [_words(name) for name in header]
    named_ois = [i for i, words in enumerate(names) if {"ois", axis} <= words or f"ois{axis}" in words]
    # With any other word, as in `eis_shift_x`, the shift may not be that of the lens.
    shift_spellings = ({"shift", axis}, {f"{axis}shift"})
    named_shift = [i for i, words in enumerate(names) if words - _PIXEL_WORDS - {"lens"} in shift_spellings]
    return next(iter(named_ois + named_shift), None)


def _named_columns(path: Path, header: list[str], time: int | None) -> OisColumns:
    x, y = _axis_column(header, "x"), _axis_column(header, "y")
    if time is None or x is None or y is None:
        missing = [name for name, column in (("timestamp", time), ("ois_x", x), ("ois_y", y)) if column is None]
        raise LogError(f"{path.name}: no column is named {' or '.join(missing)}")
    seconds_per_count = read_label(header[time]).scale if time < len(header) else None
    is_in_pixels = all(_PIXEL_WORDS & _words(header[column]) for column in (x, y))
    return OisColumns(time, x, y, seconds_per_count, is_in_pixels)


def _with_samples(log: GyroLog, path: Path, head: Head, columns: OisColumns, rows_wanted: float = np.inf) -> GyroLog:
    """Read and check the samples, and return the log with them. Raises LogError."""
    # A gyro table may have OIS samples in only some of its rows, but a file of their own has no reason for gaps.
    is_gyro_table = path == Path(log.source)
    wanted = (columns.time, columns.x, columns.y)
    table = read_table(path, head.form, wanted, required=0 if is_gyro_table else 3, rows_wanted=rows_wanted)
    values = table.values[np.all(np.abs(table.values) < 1e30, axis=1)]
    stamps = np.unique(values[:, 0])
    if len(stamps) < SAMPLES_MIN:
        raise LogError(f"{path.name}: has {len(stamps)} OIS samples with distinct times, and {SAMPLES_MIN} are needed")
    seconds_per_count = 1.0 if columns.time in head.form.clocks else columns.seconds_per_count
    try:
        seconds_per_count = seconds_per_count or units.time_unit(stamps).scale
    except LogError as error:
        raise LogError(f"{path.name}: the unit of the OIS timestamps is unclear: add it to their name") from error
    time_s, rows = np.unique(values[:, 0] * seconds_per_count - log.origin_s, return_index=True)
    if np.sum((time_s >= log.time_s[0]) & (time_s <= log.time_s[-1])) < 2:
        ois_span, gyro_span = (
            f"{t[0] + log.origin_s:.3f} to {t[-1] + log.origin_s:.3f} s" for t in (time_s, log.time_s)
        )
        raise LogError(f"{path.name}: its OIS samples ({ois_span}) do not overlap the gyro log ({gyro_span})")
    position = values[rows, 1:]
    if not np.ptp(position, axis=0).any():
        raise LogError(f"{path.name}: the OIS position never changes, so OIS was off or was not recorded")
    unit = "pixels of the video" if columns.is_in_pixels else "a unit that is estimated from the video"
    note = f"{len(time_s)} OIS samples from {path.name}, in {unit}"
    if table.bad:
        note += f"; {len(table.bad)} rows were dropped, the first in line {table.bad[0].line}: {table.bad[0].reason}"
    samples = RawOis(time_s, position, columns.is_in_pixels, source=str(path))
    return with_note(replace(log, ois=None, raw_ois=samples), note)
