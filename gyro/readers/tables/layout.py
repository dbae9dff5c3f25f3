"""The start of a text log: delimiter, names and units above the rows, and the first rows."""

from __future__ import annotations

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
from stabilize.gyro.readers.tables.cells import (
    is_comment,
    moment,
    number,
    number_and_unit,
    split_cells,
    value,
    without_comment_marker,
)
from stabilize.gyro.readers.tables.labels import read_label, read_unit
from stabilize.gyro.readers.tables.table import MAX_LINE_BYTES, TextForm
from stabilize.gyro.readers.text import HEAD_BYTES, head_text, open_log

SAMPLE_ROWS = 400
MAX_COLUMNS = 1024
HEADER_LINES_MAX = 5  # between the names and the first row: units, blank lines, a remark
HEADER_SCAN_LINES = 200
NUMBERS_MIN = 4  # of a row: time and three rates
SENSORS_MAX = 3  # gyroscopes that one file numbers (gyro1, gyro2); more numbers than this count the rows
ROW_COUNTER_MAX = 1e9  # larger whole numbers are timestamps
DELIMITERS = (",", ";", "\t", None)  # None: white space


class TooManyColumnsError(LogError):
    """A text table has more than MAX_COLUMNS columns."""


@dataclass(frozen=True, slots=True)
class Head:
    """The start of a text file."""

    form: TextForm
    header: list[str]
    """Names of the columns, with the units of a second line or of the cells; empty if there are none."""
    sample: Float
    """(n, columns) first rows, NaN where a cell is text."""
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
    rows = lines[form.skip :][:SAMPLE_ROWS]
    form = _with_gyro_mark(rows, form)
    cells = [split_cells(row[:MAX_LINE_BYTES], form.delimiter) for row in rows if row.strip() and form.reads(row)]
    width = max(map(len, cells))
    if width > MAX_COLUMNS:
        raise TooManyColumnsError(
            f"{name}: too many columns: it has {width}, and the limit is {MAX_COLUMNS}; export only the time, "
            "gyroscope and accelerometer columns"
        )
    units = _cell_units(cells, form)
    form = replace(form, clocks=_clocks(cells), units=tuple(sorted(set(units.values()))))
    header, above = _header(lines[: form.skip], form, cells)
    if units:
        header = [*header, *[""] * (width - len(header))]
        header = [_with_unit(name, units.get(i, "")) for i, name in enumerate(header)]
    return Head(form, header, _sample(cells, width, form), _metadata(above, form))


def _form(lines: list[str], numbers_min: int) -> TextForm | None:
    """Return the form that finds the most rows of numbers. It skips the lines before the first of these."""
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
    """Yield the index of each line of enough numbers, how many cells it has, and how many of them are numbers."""
    for i, line in enumerate(lines):
        if any(map(str.isdigit, line[:MAX_LINE_BYTES])):
            cells = split_cells(line[:MAX_LINE_BYTES], form.delimiter)
            numbers = sum(_cell_value(cell, form) is not None for cell in cells)
            if numbers >= numbers_min:
                yield i, len(cells), numbers


def _cell_value(cell: str, form: TextForm) -> float | None:
    cell = cell.replace(",", ".") if form.decimal_comma else cell
    found = value(cell)
    if found is None and (parts := number_and_unit(cell)) and read_unit(parts[1]):
        return number(parts[0])
    return found


def lone_header(text: str) -> str | None:
    """Return what is wrong with a text that names rates but has no rows; None for any other."""
    for line in text.split("\n")[:HEADER_SCAN_LINES]:
        if any(_names_rates(split_cells(line[:MAX_LINE_BYTES], delimiter)) for delimiter in DELIMITERS):
            return f"has a header but no rows of numbers below it ({line.strip()[:60]})"
    return None


def _names_rates(names: list[str]) -> bool:
    return len(names) > 3 and sum(read_label(name).quantity == "gyro" for name in names[:MAX_COLUMNS]) >= 3


def _with_gyro_mark(rows: list[str], form: TextForm) -> TextForm:
    """Add the mark of the gyroscope's rows, where each row names its sensor; a remark in some rows is no mark."""
    cells = [split_cells(row, form.delimiter) for row in rows if row.strip()]
    words = [(column, cell) for row in cells for column, cell in enumerate(row) if cell and value(cell) is None]
    in_column = Counter(column for column, _ in words)
    marks = Counter(word for word in words if in_column[word[0]] == len(cells) and "gyr" in word[1].lower())
    if not marks:
        return form
    column, text = marks.most_common(1)[0][0]
    stem = text.rstrip(digits)
    counted = sum(one == column and other.rstrip(digits) == stem for one, other in marks) > SENSORS_MAX
    return replace(form, marks=((column, stem if counted else text),), counted=counted)


def _clocks(cells: list[list[str]]) -> tuple[int, ...]:
    """Return the columns of times of day."""
    return tuple(i for i, cell in enumerate(cells[0]) if ":" in cell and moment(cell) is not None)


def _cell_units(cells: list[list[str]], form: TextForm) -> dict[int, str]:
    """Return the unit that stands in each column's cells."""
    row = [cell.replace(",", ".") if form.decimal_comma else cell for cell in cells[0]]
    found = {i: parts[1] for i, cell in enumerate(row) if number(cell) is None and (parts := number_and_unit(cell))}
    return {i: unit for i, unit in found.items() if read_unit(unit)}


def _with_unit(name: str, unit: str) -> str:
    return f"{name} ({unit})".strip() if unit and read_label(name).scale is None else name


def _header(lines: list[str], form: TextForm, rows: list[list[str]]) -> tuple[list[str], list[str]]:
    """Return the names above the first row, if there is one for each of its numbers, and the lines above them.

    A line of units below the names is added to them.
    """
    row = rows[0]
    numbers = sum(_cell_value(cell, form) is not None for cell in row)
    units: list[str] = []
    for i in range(len(lines) - 1, max(len(lines) - 1 - HEADER_LINES_MAX, -1), -1):
        names = _column_names(lines[i], form, rows)
        given = [name for name in names if name]
        enough = len(given) >= numbers - 1 and len(names) >= len(row) - 1
        if not any(map(str.isalpha, lines[i])) or not (enough or _names_rates(names)):
            continue
        is_number = [_cell_value(name, form) is not None for name in names]
        if sum(is_number) >= max(numbers - 1, 2) and is_number[0]:  # a row with one invalid cell, such as N/A
            continue
        if not units and _are_units(given):
            units = names
            continue
        if units and len(names) >= len(units):
            names = [_with_unit(name, unit.strip("()[]")) for name, unit in zip(names, units, strict=False)]
        return names, lines[:i]
    return units, lines


def _column_names(line: str, form: TextForm, rows: list[list[str]]) -> list[str]:
    """Split a line above the rows into names. A comment marker is neither a name nor a part of one."""
    names = _split_names(line, form.delimiter)
    if not (names and is_comment(names[0])) or _marker_names_a_column(names, form, rows):
        return names
    first_name = without_comment_marker(names[0])
    names = [first_name, *names[1:]] if first_name else names[1:]
    width = _filled_width(rows[0])
    if _filled_width(names) == width:
        return names
    # `numpy.savetxt` copies its header as it is, so that may have another delimiter than the rows.
    for delimiter in DELIMITERS:
        other_names = _split_names(without_comment_marker(line), delimiter)
        has_time = delimiter is not None and any(read_label(name).quantity == "time" for name in other_names[:width])
        if len(other_names) == width and (has_time or _names_rates(other_names)):  # or else it is a remark
            return other_names
    return names


def _split_names(line: str, delimiter: str | None) -> list[str]:
    """Split a line into names. Where white space separates them, the unit in `t [s]` is no name of its own."""
    names: list[str] = []
    for cell in split_cells(line, delimiter):
        is_unit = delimiter is None and cell.startswith(("(", "[")) and read_unit(cell.strip("()[],")) is not None
        if is_unit and names and names[-1][-1:].isalnum():
            names[-1] += f" {cell}"
        else:
            names.append(cell)
    return names


def _marker_names_a_column(names: list[str], form: TextForm, rows: list[list[str]]) -> bool:
    """Whether the marker that starts a line is the name of the first column, as `#` is for a row counter."""
    if without_comment_marker(names[0]):
        return False
    if form.delimiter is not None:
        return _filled_width(names) <= max(map(len, rows))
    # The numbers of names and cells also agree if a comment leaves the last column unnamed.
    counts = [count for row in rows if (count := number(row[0])) is not None]
    is_counter = all(count.is_integer() and count < ROW_COUNTER_MAX for count in counts)
    return is_counter and len(names) == len(rows[0])


def _filled_width(cells: list[str]) -> int:
    """Return the number of cells without the empty ones that trailing delimiters leave."""
    return max((i + 1 for i, cell in enumerate(cells) if cell), default=0)


def _are_units(cells: list[str]) -> bool:
    """Whether a line has units, or dashes where there are none."""
    units = [read_unit(cell.strip("()[]")) for cell in cells if cell != "-"]
    return bool(units) and all(units)


def _metadata(lines: list[str], form: TextForm) -> dict[str, str]:
    rows = [[cell for cell in split_cells(line, form.delimiter) if cell] for line in lines]
    return {row[0]: (form.delimiter or " ").join(row[1:]) for row in rows if len(row) > 1}


def _sample(cells: list[list[str]], width: int, form: TextForm) -> Float:
    sample = np.full((len(cells), width), np.nan)
    for i, row in enumerate(cells):
        for j, cell in enumerate(row):
            found = _cell_value(cell, form)
            if found is not None and abs(found) < 1e30:
                sample[i, j] = found
    return sample
