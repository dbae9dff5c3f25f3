"""Parsing of numbers in delimited text: in blocks where the text is valid, line by line elsewhere, with bad lines."""

import math
import os
import re
import struct
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from string import digits
from typing import Any

import msgspec
import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.errors import LogError, LogTooLongError
from stabilize.gyro.log import Float
from stabilize.gyro.readers.clock import Lines, Rows, row_chunks
from stabilize.gyro.readers.tables.cells import DAY_S, moment, split_cells, value
from stabilize.gyro.readers.text import open_text, plain

CHUNK_BYTES = 1 << 18  # fits the processor's cache
MAX_LINE_BYTES = 1 << 16
MAX_ROWS = 20_000_000  # 2.8 hours at 2 kHz, or 11 at 500 Hz; a log of this length takes 1.1 GB
MAX_LINES = 2 * MAX_ROWS  # with those that are blank or bad
MAX_BYTES = 1 << 33  # of a text log
REASONS_MAX = 1000
_BLOCK = 256  # rows of a damaged chunk that are parsed at once before each is parsed alone
VALUE_MAX = 1e30  # no sensor measures more, and the square still fits a double
_FLOATS = msgspec.json.Decoder(list[float])


@dataclass(frozen=True, slots=True)
class TextForm:
    """Format of a delimited text file."""

    delimiter: str | None = ","
    """None: white space."""
    skip: int = 0
    """Lines before the data."""
    decimal_comma: bool = False
    marks: tuple[tuple[int, str], ...] = ()
    """Columns and texts that mark the rows of the gyroscope; others are left out. Empty: all rows are its own."""
    clocks: tuple[int, ...] = ()
    """Columns of times of day."""
    units: tuple[str, ...] = ()
    """Units that stand behind the numbers in the cells."""
    counted: bool = False
    """Whether a counter follows the mark in its cell: `gyro:1`, `gyro:2` ..."""

    def reads(self, row: str) -> bool:
        """Whether a row is the gyroscope's."""
        if not self.marks:
            return True
        cells = split_cells(row, self.delimiter)
        counter = digits if self.counted else ""
        return all(len(cells) > column and cells[column].rstrip(counter) == text for column, text in self.marks)

    def plain(self, rows: list[str]) -> tuple[list[str], str | None]:
        """Return the rows with decimal points and without units, and their delimiter."""
        if self.units:
            units = "|".join(map(re.escape, sorted(self.units, key=len, reverse=True)))
            behind = re.compile(rf"(?<=\d)\s*(?:{units})(?=\s*(?:[\"{self.delimiter or ' '}]|$))")
            rows = [behind.sub("", row) for row in rows]
        if not self.decimal_comma:
            return rows, self.delimiter
        if self.delimiter == ",":  # the cells are quoted
            rows = [";".join(split_cells(row, ",")) for row in rows]
        return [row.replace(",", ".") for row in rows], ";" if self.delimiter == "," else self.delimiter


@dataclass(frozen=True, slots=True)
class BadLine:
    """A line without a valid row."""

    line: int
    reason: str
    """Empty beyond the first REASONS_MAX."""


@dataclass(frozen=True, slots=True)
class Table:
    """Numbers of a delimited text file."""

    values: Float
    """(n, k) of the requested columns; those of a file are stored column by column."""
    line: Lines
    """(n,) line number of each row."""
    bad: tuple[BadLine, ...]
    unmarked: int = 0
    """Rows that were left out because they lack the gyroscope's mark."""
    first_stamp: float = math.nan
    """The first requested value of the first row, even if that row is bad; NaN if it is unknown."""


def check_sample_count(count: int, name: str) -> None:
    """Raise LogTooLongError if the log in the file `name` has more than MAX_ROWS samples."""
    if count > MAX_ROWS:
        raise LogTooLongError(
            f"{name}: the log is too long: it has more than {MAX_ROWS} samples; split the recording into shorter parts"
        )


def rows_within(values: Float, limit: float) -> NDArray[np.bool_]:
    """Return for each row whether all its values are numbers up to a magnitude. The result is read-only."""
    if -limit <= values.min(initial=0) and values.max(initial=0) <= limit:
        return np.broadcast_to(np.True_, len(values))  # takes no memory
    return np.concatenate([np.all(np.abs(values[rows]) <= limit, axis=1) for rows in row_chunks(len(values))])


def keep_rows(values: Float, rows: Rows) -> Float:
    """Move some rows, given in increasing order, to the top in place, and return them."""
    if isinstance(rows, slice):
        return values
    for chunk in row_chunks(len(rows)):
        values[chunk] = values[rows[chunk]]
    return values[: len(rows)]


def table_of(values: Float, required: int, path: Path) -> Table:
    """Return the table of a file without lines, whose records (n, k) are numbered from 1. The first `required` values
    of each must be finite; other records are removed in place. Raises LogError where most records are bad."""
    valid = rows_within(values[:, :required], math.nextafter(VALUE_MAX, 0))
    if valid.sum() < max(len(valid) / 2, 1):
        raise LogError(f"{path.name}: {np.sum(~valid)} of its {len(valid)} records lack a time or a value")
    line = np.arange(1, len(values) + 1, dtype=np.int32)
    if valid.all():
        return Table(values, line, ())
    bad = tuple(BadLine(int(number), "a value is missing or not a finite number") for number in line[~valid])
    return Table(keep_rows(values, np.flatnonzero(valid)), line[valid], bad)


def read_table(
    path: Path, form: TextForm, columns: tuple[int, ...], required: int, rows_wanted: float = math.inf
) -> Table:
    """Read the `columns` (from 0) of a delimited text file, until there are at least `rows_wanted` rows.

    The first `required` of them must hold finite numbers or the line is bad; others become NaN. Blank lines are
    skipped. Raises LogError for lines over 64 KiB, more than MAX_ROWS rows, MAX_LINES lines or MAX_BYTES, and for
    more bad lines than good ones.
    """
    values, line = np.empty((len(columns), 0)), np.empty(0, np.int32)
    bad: list[BadLine] = []
    good = unmarked = 0
    first_stamp = math.nan
    for first, text, progress in _chunks(path, form):
        chunk, numbers, broken = _parse_chunk(path, text, first, form, columns, required)
        if not good and not bad:
            first_line = int(min([*numbers[:1], *(one.line for one in broken[:1])], default=first))
            first_text = text.split("\n", first_line - first + 1)[first_line - first]
            first_stamp = next(iter(parse_lines(first_text, form, columns[:1])[:, 0]), math.nan)
        bad.extend(b if len(bad) + i < REASONS_MAX else BadLine(b.line, "") for i, b in enumerate(broken))
        start, good = good, good + len(chunk)
        unmarked += sum(bool(row.strip()) for row in text.split("\n")) - len(chunk) - len(broken) if form.marks else 0
        if good > MAX_ROWS:
            raise LogTooLongError(f"{path.name}: more than {MAX_ROWS} rows; cut the log to the length of the video")
        if len(bad) > max(REASONS_MAX, good):
            raise _mostly_bad(path, bad)
        if good > len(line):
            # Joining chunks would need the memory twice. Space that is never written to costs none.
            room = min(math.ceil(1.25 * good / progress), MAX_ROWS)
            values, line = _enlarged(values[:, :start], room), _enlarged(line[:start], room)
        values[:, start:good], line[start:good] = chunk.T, numbers
        if good >= rows_wanted:
            break
    if not good:
        needed = [column + 1 for column in columns[:required]]
        example = f"; line {bad[0].line}: {bad[0].reason}" if bad else ""
        raise LogError(f"{path.name}: no line has numbers in all of the columns {needed}{example}")
    if len(bad) > good:
        raise _mostly_bad(path, bad)
    line, table = line[:good], values[:, :good].T
    if columns[0] in form.clocks:
        has_time = np.isfinite(table[:, 0])
        table[has_time, 0] = np.unwrap(table[has_time, 0], period=DAY_S)  # past midnight
    return Table(table, line, tuple(bad), unmarked, first_stamp)


def parse_lines(text: str, form: TextForm, columns: tuple[int, ...], required: int | None = None) -> Float:
    """Return the `columns` (n, k) of complete lines, without the bad ones. By default, all columns are required."""
    if len(text) >= MAX_LINE_BYTES:
        text = "\n".join(line for line in text.split("\n") if len(line) < MAX_LINE_BYTES)
    if not text:
        return np.zeros((0, len(columns)))
    return _parse_chunk(Path(), text, 1, form, columns, len(columns) if required is None else required)[0]


def _enlarged(array: NDArray[Any], length: int) -> NDArray[Any]:
    larger = np.empty((*array.shape[:-1], length), array.dtype)
    larger[..., : array.shape[-1]] = array
    return larger


def _mostly_bad(path: Path, bad: list[BadLine]) -> LogError:
    return LogError(
        f"{path.name}: line {bad[0].line}: {bad[0].reason}; the file has more bad lines than good ones, so it is not "
        "a log of this format"
    )


def _chunks(path: Path, form: TextForm) -> Iterator[tuple[int, str, float]]:
    """Yield the number of a line, whole lines from there on, and the fraction of the file that has been read."""
    line, read_bytes = 1 + form.skip, 0
    with open_text(path) as file:
        size = max(os.fstat(file.fileno()).st_size, 1)
        for _ in range(form.skip):
            file.readline(MAX_LINE_BYTES)
        while block := file.read(CHUNK_BYTES):
            block += file.readline(MAX_LINE_BYTES)
            read_bytes += len(block)
            if line > MAX_LINES or max(size, read_bytes) > MAX_BYTES:
                raise LogTooLongError(f"{path.name}: too long for a gyroscope log; cut it to the length of the video")
            yield line, plain(block), min(file.buffer.tell() / size, 1.0)
            line += int(np.count_nonzero(np.frombuffer(block.encode(), np.uint8) == ord("\n")))  # faster than count


def _parse_chunk(  # noqa: PLR0917
    path: Path, text: str, first: int, form: TextForm, columns: tuple[int, ...], required: int
) -> tuple[Float, NDArray[np.int64], list[BadLine]]:
    values = _parse_numbers(text, form, columns)
    if values is not None:
        return values, np.arange(first, first + len(values)), []
    rows = text.removesuffix("\n").split("\n")
    if max(map(len, rows)) >= MAX_LINE_BYTES:
        overlong = next(number for number, row in enumerate(rows, first) if len(row) >= MAX_LINE_BYTES)
        raise LogError(
            f"{path.name}: line {overlong} is longer than {MAX_LINE_BYTES >> 10} KiB, so the file is damaged or not a "
            "text log; remove that line"
        )
    line = np.arange(first, first + len(rows))
    if form.marks:
        line = line[[form.reads(row) for row in rows]]
        rows = [rows[i] for i in line - first]
    return _parse_rows(rows, line, form, columns, required)


def _parse_rows(
    rows: list[str], line: NDArray[np.int64], form: TextForm, columns: tuple[int, ...], required: int
) -> tuple[Float, NDArray[np.int64], list[BadLine]]:
    """Return the values and line numbers of the good rows, and the bad lines."""
    rows, delimiter = form.plain(rows)
    parse = partial(_parse_block, delimiter=delimiter, columns=columns, clocks=form.clocks)
    values = parse(rows)
    bad: list[BadLine] = []
    if values is None:
        values, is_parsed = np.empty((len(rows), len(columns))), np.zeros(len(rows), bool)
        for start in range(0, len(rows), _BLOCK):
            part = slice(start, start + _BLOCK)
            if (block := parse(rows[part])) is not None:
                values[part], is_parsed[part] = block, True
            elif any(map(str.strip, rows[part])):
                for i, row in enumerate(rows[part], start):
                    parsed = _parse_line(delimiter, columns, required, row)
                    if not isinstance(parsed, str):
                        values[i], is_parsed[i] = parsed, True
                    elif parsed:
                        bad.append(BadLine(int(line[i]), parsed))
        values, line = values[is_parsed], line[is_parsed]
    valid = np.all(np.abs(values[:, :required]) < VALUE_MAX, axis=1)
    bad += [BadLine(int(n), "a value is not a finite number") for n in line[~valid]]
    return values[valid], line[valid], sorted(bad, key=lambda b: b.line)


def _parse_numbers(text: str, form: TextForm, columns: tuple[int, ...]) -> Float | None:
    """Parse lines that hold nothing but numbers, as one JSON array: msgspec is faster than `numpy.loadtxt`, with the
    same results. None for any other text, and where most columns are not needed."""
    data, delimiter = text.encode(), (form.delimiter or " ").encode()
    row_bytes = data.find(b"\n")
    width = data.count(delimiter, 0, row_bytes) + 1
    if form.marks or form.decimal_comma or row_bytes >= MAX_LINE_BYTES or not max(columns) < width <= 2 * len(columns):
        return None
    separators = data.translate(None, b"0123456789.+-eE" + b" " * (delimiter != b" "))
    if not data.endswith(b"\n") or separators != (delimiter * (width - 1) + b"\n") * (len(separators) // width):
        return None
    data = data if delimiter == b"," else data.replace(delimiter, b",")
    try:
        numbers = _FLOATS.decode(b"[%b]" % data[:-1].replace(b"\n", b","))
    except msgspec.DecodeError:
        return None
    values = np.frombuffer(struct.Struct(f"{len(numbers)}d").pack(*numbers))  # three times as fast as numpy.array
    if len(values) != len(separators) or not np.abs(values).max() < VALUE_MAX:
        return None
    return values.reshape(-1, width)[:, columns]


def _parse_block(
    rows: list[str], *, delimiter: str | None, columns: tuple[int, ...], clocks: tuple[int, ...]
) -> Float | None:
    """Parse all rows at once; None where any of them is blank or invalid."""
    if not any(map(str.strip, rows)):
        return None
    converters: dict[int | str, Callable[[str], Any]] = {column: _seconds for column in clocks if column in columns}
    try:
        values = np.loadtxt(
            rows, delimiter=delimiter, usecols=columns, comments=None, quotechar='"', ndmin=2, converters=converters
        )
    except (ValueError, IndexError):
        return None
    # Blank lines and quoted line ends would shift the line numbers.
    return values if len(values) == len(rows) else None


def _seconds(cell: str) -> float:
    seconds = moment(cell)
    if seconds is None:
        raise ValueError(cell)
    return seconds


def _parse_line(delimiter: str | None, columns: tuple[int, ...], required: int, text: str) -> list[float] | str:
    """Return the numbers of one line, or what is wrong with it; "" for a blank line."""
    cells = split_cells(text, delimiter)
    if not any(cells):
        return ""
    row = []
    for i, column in enumerate(columns):
        cell = cells[column] if column < len(cells) else ""
        found = value(cell)
        if found is None and i < required:
            return f"cell {column + 1} is {cell[:20]!r}, not a number" if cell else f"cell {column + 1} is missing"
        row.append(np.nan if found is None else found)
    return row
