"""The start of a text log: delimiter, names and units above the rows, and the first rows."""

import math
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from functools import lru_cache
from itertools import islice
from pathlib import Path
from string import digits

import numpy as np

from stabilize.gyro.errors import LogError
from stabilize.gyro.log import Float
from stabilize.gyro.readers.tables.cells import is_comment, moment, number, number_and_unit, split_cells, value
from stabilize.gyro.readers.tables.header import (
    DELIMITERS,
    MAX_COLUMNS,
    NUMBERS_MIN,
    cell_value,
    find_header,
    names_rates,
    with_unit,
)
from stabilize.gyro.readers.tables.labels import read_unit
from stabilize.gyro.readers.tables.table import MAX_LINE_BYTES, TextForm
from stabilize.gyro.readers.text import HEAD_BYTES, head_text, open_log

SAMPLE_ROWS = 400
HEADER_SCAN_LINES = 200
SENSORS_MAX = 3  # gyroscopes that one file numbers (gyro1, gyro2); more numbers than this count the rows
MARKED_FRACTION_MIN = 0.9  # of the rows that name their sensor; the others are damaged


class TooManyColumnsError(LogError):
    """A text table has more than MAX_COLUMNS columns."""


@dataclass(frozen=True, slots=True)
class Head:
    """The start of a text file."""

    form: TextForm
    header: list[str]
    """Names of the columns, with the units of a second line or of the cells; empty if there are none."""
    sample: Float
    """(n, columns) rows from the first intact one on, NaN where a cell is not a finite number."""
    metadata: dict[str, str] = field(default_factory=dict)
    """Lines above the names that hold a key and a value."""


def read_head(path: Path, numbers_min: int = NUMBERS_MIN) -> Head:
    """Read the start of a file. Raises as `open_log` and `inspect_head`."""
    with open_log(path) as file:
        head = file.read(HEAD_BYTES)
    text = head_text(head)
    if text is None:
        raise LogError(f"{path.name}: a binary file, not a text log")
    return inspect_head(text, path.name, len(head) < HEAD_BYTES, numbers_min)


@lru_cache(maxsize=2)  # each reader in turn asks whether the file is its own
def inspect_head(text: str, name: str, whole: bool = True, numbers_min: int = NUMBERS_MIN) -> Head:
    """Detect delimiter, header and first rows. Raises LogError unless the text has rows of numbers.

    Unless it is the `whole` text, its last line may be cut. A row has at least `numbers_min` numbers.
    """
    lines = text.split("\n")
    lines = lines if whole or len(lines) == 1 else lines[:-1]
    form = _form(lines, numbers_min)
    if form is None:
        numbers = {1: "numbers", NUMBERS_MIN: "four numbers"}.get(numbers_min, f"{numbers_min} numbers")
        reason = lone_header(text) or f"no line with {numbers} in its first {HEAD_BYTES >> 10} KiB"
        raise LogError(f"{name}: {reason}")
    intact = form.skip
    lines = [line[:MAX_LINE_BYTES] for line in lines[: intact + SAMPLE_ROWS]]
    form = _with_gyro_mark(_intact_rows(lines[intact:], form, numbers_min), form)
    rows = _intact_rows([line for line in lines[intact:] if form.reads(line)], form, numbers_min)
    if (widest := max(map(len, rows))) > MAX_COLUMNS:
        raise TooManyColumnsError(
            f"{name}: too many columns: it has {widest}, and the limit is {MAX_COLUMNS}; export only the time, "
            "gyroscope and accelerometer columns"
        )
    header = find_header(lines, intact, form, rows)
    units = _cell_units(rows[0], form)
    form = replace(form, skip=header.first_row, clocks=_clocks(rows[0]), units=tuple(sorted(set(units.values()))))
    # Two rows that have lost the line end between them add no columns.
    width = max(len(rows[0]), min(widest, len(header.names)))
    names = header.names
    if units:
        names = [with_unit(one, units.get(i, "")) for i, one in enumerate([*names, *[""] * (width - len(names))])]
    data = [line for line in lines[max(intact, header.first_row) :] if line.strip() and form.reads(line)]
    return Head(form, names, _sample(data, width, form), _metadata(header.preamble, form))


def _intact_rows(lines: list[str], form: TextForm, numbers_min: int) -> list[list[str]]:
    """Return the cells of the lines with enough numbers. Those with the usual width and the most numbers come first."""
    rows = list(_rows_of_numbers(lines, form, numbers_min))
    width_counts = Counter(width for _, width, _ in rows)
    rows.sort(key=lambda row: (-width_counts[row[1]], -row[2]))
    return [split_cells(lines[i], form.delimiter) for i, _, _ in rows]


def _form(lines: list[str], numbers_min: int) -> TextForm | None:
    """Return the form that finds the most rows of numbers. It skips the lines before the first intact one."""
    best: TextForm | None = None
    best_score = 0, 0
    for form in _possible_forms("\n".join(lines)):
        if form.delimiter is None and best is not None:
            break
        rows = list(islice(_rows_of_numbers(lines, form, numbers_min), SAMPLE_ROWS))
        score = len(rows), sum(numbers for _, _, numbers in rows)
        if score > best_score:
            width = Counter(cells for _, cells, _ in rows).most_common(1)[0][0]
            full_rows = [i for i, cells, _ in rows if cells == width]
            # A comment such as `#fps 30` can look like a row, but some loggers start every row with a marker.
            first_row = next((i for i in full_rows if not is_comment(lines[i])), full_rows[0])
            best, best_score = replace(form, skip=first_row), score
    return best


def _possible_forms(text: str) -> Iterator[TextForm]:
    """Yield the forms that the signs in a text allow. A comma separates cells or decimals, or both between quotes."""
    comma = "," in text
    for delimiter in DELIMITERS:
        if delimiter is None or delimiter in text:
            yield TextForm(delimiter)
            if comma and (delimiter != "," or '"' in text):
                yield TextForm(delimiter, decimal_comma=True)


def _rows_of_numbers(lines: list[str], form: TextForm, numbers_min: int) -> Iterator[tuple[int, int, int]]:
    """Yield the index of each line of enough numbers, how many cells it has, and how many finite numbers."""
    for i, line in enumerate(lines):
        if any(map(str.isdigit, line[:MAX_LINE_BYTES])):
            cells = split_cells(line[:MAX_LINE_BYTES], form.delimiter)
            values = (cell_value(cell, form) for cell in cells)
            numbers = sum(found is not None and math.isfinite(found) for found in values)
            if numbers >= numbers_min:
                yield i, len(cells), numbers


def lone_header(text: str) -> str | None:
    """Return what is wrong with a text that names rates but has no complete rows; None for any other."""
    lines = text.split("\n")
    for i, line in enumerate(lines[:HEADER_SCAN_LINES]):
        for delimiter in DELIMITERS:
            if not names_rates(names := split_cells(line[:MAX_LINE_BYTES], delimiter)):
                continue
            # Where spaces separate the cells, an empty one leaves no trace of its position.
            if delimiter and (empty := _empty_columns(names, lines[i + 1 : i + 1 + SAMPLE_ROWS], delimiter)):
                columns = f"{'column' if len(empty) == 1 else 'columns'} {', '.join(empty)[:60]}"
                return f"has no numbers in the {columns}; the time and all three rates are needed"
            return f"has a header but no rows of numbers below it ({line.strip()[:60]})"
    return None


def _empty_columns(names: list[str], lines: list[str], delimiter: str) -> list[str]:
    """Return the names of the columns that have no number in these lines, provided that another column has one."""
    form = TextForm(delimiter, decimal_comma=delimiter != ",")
    sample = _sample([line[:MAX_LINE_BYTES] for line in lines], min(len(names), MAX_COLUMNS), form)
    is_filled = np.isfinite(sample)
    if not is_filled.any():
        return []
    return [names[column] for column in np.flatnonzero(~is_filled.any(axis=0)) if names[column]]


def _with_gyro_mark(rows: list[list[str]], form: TextForm) -> TextForm:
    """Add the mark of the gyroscope's rows, where each row names its sensor; a remark in some rows is no mark."""
    words = [(column, cell) for row in rows for column, cell in enumerate(row) if cell and value(cell) is None]
    in_column = Counter(column for column, _ in words)
    marked_min = MARKED_FRACTION_MIN * len(rows)
    marks = Counter(word for word in words if in_column[word[0]] >= marked_min and "gyr" in word[1].lower())
    if not marks:
        return form
    column, text = marks.most_common(1)[0][0]
    stem = text.rstrip(digits)
    counted = sum(one == column and other.rstrip(digits) == stem for one, other in marks) > SENSORS_MAX
    return replace(form, marks=((column, stem if counted else text),), counted=counted)


def _clocks(row: list[str]) -> tuple[int, ...]:
    """Return the columns of times of day."""
    return tuple(i for i, cell in enumerate(row) if ":" in cell and moment(cell) is not None)


def _cell_units(cells: list[str], form: TextForm) -> dict[int, str]:
    """Return the unit that stands in each column's cells."""
    row = [cell.replace(",", ".") if form.decimal_comma else cell for cell in cells]
    found = {i: parts[1] for i, cell in enumerate(row) if number(cell) is None and (parts := number_and_unit(cell))}
    return {i: unit for i, unit in found.items() if read_unit(unit)}


def _metadata(lines: list[str], form: TextForm) -> dict[str, str]:
    rows = [[cell for cell in split_cells(line, form.delimiter) if cell] for line in lines]
    return {row[0]: (form.delimiter or " ").join(row[1:]) for row in rows if len(row) > 1}


def _sample(lines: list[str], width: int, form: TextForm) -> Float:
    sample = np.full((len(lines), width), np.nan)
    for i, line in enumerate(lines):
        for j, cell in enumerate(split_cells(line, form.delimiter)[:width]):
            found = cell_value(cell, form)
            if found is not None and abs(found) < 1e30:
                sample[i, j] = found
    return sample
