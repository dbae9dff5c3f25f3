"""Cells of a line: numbers, times of day, and numbers with a unit behind them."""

import csv
import re
from datetime import date

_MOMENT = re.compile(
    r"(?:(?P<year>\d{4})[-/.](?P<month>\d\d?)[-/.](?P<day>\d\d?)[T ]\s*|\d\d?[-/.]\d\d?[-/.]\d{2,4}[T ]\s*)?"
    r"(?P<hour>\d\d?):(?P<minute>\d\d):(?P<second>\d\d)(?:[.,:](?P<part>\d+))?"
    r"\s*(?:Z|(?P<zone>[+-]\d\d):?(?P<zone_minute>\d\d)?|(?P<half>[AaPp])\.?[Mm]\.?)?"
)
_WITH_UNIT = re.compile(r"([-+]?[\d.,]+(?:[eE][-+]?\d+)?)\s*([^\d\s.,:;+-][^\d,;:]*\d?)")
# Spreadsheets can format a negative number as (0.8) or 0.8-.
_MAGNITUDE = r"\s*((?:\d+(?:\.\d*)?|\.\d+)(?:[eE][-+]?\d+)?)\s*"
_ACCOUNTING_NEGATIVE = re.compile(rf"\({_MAGNITUDE}\)|{_MAGNITUDE}-")
# A timestamp with thousands separators. Shorter numbers are not accepted, because their column could also hold 1.234.
_GROUPED_INTEGER = re.compile(r"\d{1,3}([,.'\s])\d{3}(?:\1\d{3}){2,}")
_COMMENT_MARKER = re.compile(r"\A\s*(?:#+|%+|//+)\s*")  # as NumPy, MATLAB and C programs write them
# What loggers, C libraries and spreadsheets write in place of a number
_PLACEHOLDER = re.compile(
    r"[-+]?(?:nan(?:\(\w*\))?|inf|infinity|ovf|overflow|n/?a|null|none|nil|err|error|invalid|lost|missing|\?+|1\.#\w+)"
    r"|#[a-z/0]+[!?]|#n/a",
    re.IGNORECASE,
)
_FIRST_CELL = re.compile(r"[^,;\s]*")
_EPOCH_DAY = date(1970, 1, 1).toordinal()
DAY_S = 86400.0


def split_cells(line: str, delimiter: str | None) -> list[str]:
    """Return the cells of a line, without white space and quotes around them; a quoted cell may hold the delimiter."""
    if delimiter is not None and '"' in line:
        try:
            return [unquoted(cell) for cell in next(csv.reader([line], delimiter=delimiter, skipinitialspace=True))]
        except (csv.Error, StopIteration):
            pass
    return [unquoted(cell) for cell in line.split(delimiter)]


def unquoted(cell: str) -> str:
    """Return the text of a cell without white space and quotes around it."""
    return cell.strip().strip('"').strip()


def is_placeholder(cell: str) -> bool:
    """Whether a cell stands for a number that is missing, as `NaN`, `ovf` and `#DIV/0!` do."""
    return _PLACEHOLDER.fullmatch(cell) is not None


def is_comment(line: str) -> bool:
    """Whether a line starts with a comment marker. A spreadsheet's `#DIV/0!` is none."""
    return _COMMENT_MARKER.match(line) is not None and not is_placeholder(_FIRST_CELL.findall(line.lstrip())[0])


def without_comment_marker(text: str) -> str:
    """Return a line or its first cell without the comment marker at its start."""
    return _COMMENT_MARKER.sub("", text)


def number(cell: str) -> float | None:
    """Return the number in a cell, or None."""
    if "_" in cell:  # Python would read 1_000 as a number; no logger writes so
        return None
    try:
        return float(cell)
    except ValueError:
        if grouped := _GROUPED_INTEGER.fullmatch(cell):
            return float(cell.replace(grouped[1], ""))
        negative = _ACCOUNTING_NEGATIVE.fullmatch(cell)
        return -float(negative[1] or negative[2]) if negative else None


def moment(cell: str) -> float | None:
    """Return the seconds of a time of day, since 1970 where it has a date that begins with the year; None for others.

    Other dates are ambiguous (02/04/2022) and left out.
    """
    match = _MOMENT.fullmatch(unquoted(cell))
    if match is None:
        return None
    part = match.groupdict()
    hour = int(part["hour"])
    if part["half"]:
        hour = hour % 12 + 12 * (part["half"] in "pP")
    zone = part["zone"] or "+00"
    zone_min = 60 * int(zone) + int(zone[0] + (part["zone_minute"] or "00"))  # the sign is that of the minutes too
    seconds = float(f"{part['second']}.{part['part'] or 0}")
    seconds += 60 * (60 * hour + int(part["minute"]))
    if not part["year"]:
        return seconds
    try:
        day = date(int(part["year"]), int(part["month"]), int(part["day"])).toordinal() - _EPOCH_DAY
    except ValueError:
        return None
    return DAY_S * day + seconds - 60 * zone_min


def value(cell: str) -> float | None:
    """Return the number in a cell or the seconds of a time of day, or None."""
    found = number(cell)
    return moment(cell) if found is None and ":" in cell else found


def number_and_unit(cell: str) -> tuple[str, str] | None:
    """Split a cell like `9.81 m/s²`; None where there is no unit behind a number."""
    match = _WITH_UNIT.fullmatch(unquoted(cell))
    return (match[1], match[2].strip()) if match else None
