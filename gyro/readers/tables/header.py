"""Tell the header of a text table from its data rows. Files and streams, and tables of all kinds, use this one rule.

An intact row is easy to recognise, but the lines above the first one are not. Each of them is a title or a remark, the
names of the columns, their units, or a row that is damaged. A damaged row is neither a header nor left out of the
count: the row of a frame table belongs to a frame, and a log starts with its first row.
"""

from dataclasses import dataclass

from stabilize.gyro.readers.tables.cells import (
    is_comment,
    is_placeholder,
    number,
    number_and_unit,
    split_cells,
    value,
    without_comment_marker,
)
from stabilize.gyro.readers.tables.labels import is_rate_unit, read_label, read_unit
from stabilize.gyro.readers.tables.table import MAX_LINE_BYTES, TextForm

MAX_COLUMNS = 1024
REMARKS_MAX = 5  # lines other than rows between the names and the first intact row: units, blank lines, a remark
STALE_ROWS_MAX = 5  # above the names, as a serial port delivers them from before the logger was reset
NUMBERS_MIN = 4  # of a row: time and three rates
ROW_COUNTER_MAX = 1e9  # larger whole numbers are timestamps
DELIMITERS = (",", ";", "\t", None)  # None: white space


@dataclass(frozen=True, slots=True)
class Header:
    """The part of a table above its data."""

    names: list[str]
    """Names of the columns, with the units of a second line; empty if there are none."""
    preamble: list[str]
    """The lines above the names."""
    first_row: int
    """Index of the line with the first data row, which may be damaged."""


def find_header(lines: list[str], intact: int, form: TextForm, rows: list[list[str]]) -> Header:
    """Divide the first lines of a table into its header and its data.

    Args:
        lines: The first lines.
        intact: Index of the first line that is certainly a row.
        form: The format of the lines.
        rows: The cells of some intact rows, a typical one first.
    """
    above = _names_above(lines, intact, form, rows)
    if not any(_is_understood(names) for names in above.values()):
        for i in range(intact + 1, min(intact + 1 + STALE_ROWS_MAX, len(lines) - 1)):
            if _is_understood(names := _names_in(lines[i], form, rows)) and not _are_units(names):
                return Header(names, lines[:i], i + 1)

    # Words in place of a row look like names too, so the line that says most comes before nearer ones.
    names_line = max((i for i in above if not _are_units(above[i])), key=lambda i: _meaning(above[i]), default=None)
    units_line = next((i for i in above if _are_units(above[i]) and (names_line is None or i > names_line)), None)
    units = [] if units_line is None else above[units_line]
    names = units if names_line is None else above[names_line]
    if names_line is not None and 0 < len(units) <= len(names):
        names = [with_unit(name, unit.strip("()[]")) for name, unit in zip(names, units, strict=False)]

    last_line = names_line if units_line is None else units_line
    first_row = intact
    if last_line is not None:
        damaged = (i for i in range(last_line + 1, intact) if _is_row_below_names(lines[i], form, len(rows[0])))
        first_row = next(damaged, intact)
    else:
        while first_row and _is_row_without_names(lines[first_row - 1], form, len(rows[0])):
            first_row -= 1
    return Header(names, lines[: first_row if names_line is None else names_line], first_row)


def _names_above(lines: list[str], intact: int, form: TextForm, rows: list[list[str]]) -> dict[int, list[str]]:
    """Return the cells of the lines that may be a header, under their indices, from the nearest one upwards."""
    found: dict[int, list[str]] = {}
    remarks = 0
    for i in reversed(range(intact)):
        names = _names_in(lines[i], form, rows)
        if names:
            found[i] = names
        remarks += bool(names) or not _is_row_below_names(lines[i], form, len(rows[0]))
        if remarks >= REMARKS_MAX:
            break
    return found


def _names_in(line: str, form: TextForm, rows: list[list[str]]) -> list[str]:
    """Return the cells of a line that has a name or a unit for the numbers of a row; none for any other line."""
    names = _column_names(line[:MAX_LINE_BYTES], form, rows)
    if names_rates(names):
        return names
    given = [name for name in names if name]
    numbers = sum(cell_value(cell, form) is not None for cell in rows[0])
    if len(given) < numbers - 1 or len(names) < len(rows[0]) - 1 or not any(map(str.isalpha, line)):
        return []
    is_data = [_is_data(name, form) for name in given]
    if any(is_data):  # Columns may be numbered, as in `time,1,2,3`.
        return names if not is_data[0] and read_label(given[0]).quantity == "time" else []
    repeats_one_word = len(given) > 1 and len(set(given)) == 1
    return [] if repeats_one_word and not _are_units(given) else names


def _meaning(names: list[str]) -> tuple[bool, bool, bool]:
    """Rank a line as a header: it names a time and three axes, it names three rates, or it names anything at all."""
    labels = [read_label(name) for name in names[:MAX_COLUMNS]]
    has_time = any(label.quantity == "time" for label in labels)
    return has_time and {0, 1, 2} <= {label.axis for label in labels}, names_rates(names), _is_understood(names)


def _is_understood(names: list[str]) -> bool:
    """Whether any name states a quantity or an axis that a reader looks for."""
    labels = map(read_label, names[:MAX_COLUMNS])
    return any(label.quantity not in ("", "other") or label.axis is not None for label in labels)


def _is_data(cell: str, form: TextForm) -> bool:
    return is_placeholder(cell) or cell_value(cell, form) is not None


def _row_cells(line: str, form: TextForm) -> list[str]:
    """Return the cells of a line; none for a comment, a blank line or a ruler."""
    is_filled = any(sign.isalnum() or sign == "?" for sign in line)
    return split_cells(line[:MAX_LINE_BYTES], form.delimiter) if is_filled and not is_comment(line) else []


def _is_row_below_names(line: str, form: TextForm, width: int) -> bool:
    """Whether a line has the `width` of a row, or mostly its contents. Any other is a remark."""
    cells = _row_cells(line, form)
    given = [cell for cell in cells if cell]
    is_padded_remark = len(given) == 1 < width  # a spreadsheet gives every line the same width
    data_count = sum(_is_data(cell, form) for cell in given)
    is_prose = not data_count and any(" " in cell for cell in given)  # as a logger's status line
    return 2 * data_count > len(given) or (len(cells) == width and not is_padded_remark and not is_prose)


def _is_row_without_names(line: str, form: TextForm, width: int) -> bool:
    """Whether a line is a damaged or truncated row. Without a header, it must also differ from a key and its value."""
    cells = _row_cells(line, form)
    is_data = [_is_data(cell, form) for cell in cells if cell]
    if len(cells) == width:
        repeats_one_word = width > 1 and len(set(cells)) == 1
        return repeats_one_word or any(is_data[:1]) or 2 * sum(is_data) > len(is_data)
    return 0 < len(cells) < min(width, NUMBERS_MIN) and all(is_data)


def cell_value(cell: str, form: TextForm) -> float | None:
    """Return the number in a cell, which may be a time of day or have a unit; None for text."""
    cell = cell.replace(",", ".") if form.decimal_comma else cell
    found = value(cell)
    if found is None and (parts := number_and_unit(cell)) and read_unit(parts[1]):
        return number(parts[0])
    return found


def names_rates(names: list[str]) -> bool:
    """Whether three of the names are those of angular rates."""
    return len(names) > 3 and sum(read_label(name).quantity == "gyro" for name in names[:MAX_COLUMNS]) >= 3


def with_unit(name: str, unit: str) -> str:
    """Add a unit to a name that has none."""
    return f"{name} ({unit})".strip() if unit and read_label(name).scale is None else name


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
        if len(other_names) == width and (has_time or names_rates(other_names)):  # or else it is a remark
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
    units = [cell.strip("()[]") for cell in cells if cell not in ("", "-")]
    are_units = (read_unit(unit) or (is_rate_unit(unit) and read_label(unit).axis is None) for unit in units)
    return bool(units) and all(are_units)
