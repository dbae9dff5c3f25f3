"""Read colour lookup tables (LUTs) in the .cube format: Adobe's, and DaVinci Resolve's variant with a 1-D shaper.

FFmpeg's `lut3d` is not used, because it has no shaper, and its detour through integer RGB resamples chroma twice.
"""

import io
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import lru_cache
from itertools import chain, islice
from typing import NamedTuple

import numpy as np

from stabilize.core import Float, Float32
from stabilize.errors import InputError, file_errors
from stabilize.files import read_bytes
from stabilize.files.encoding import text_encoding
from stabilize.files.reading import PathLike
from stabilize.settings.schema import brief

LUT_BYTES_MAX = 128 << 20
CURVE_NODES_MAX = 65536
CUBE_NODES_MAX = 144  # per axis: a Hald image of level 12. Grading programs write 17, 33 or 65.
LINE_CHARACTERS_MAX = 1 << 16
COMMENT_LINES_MAX = 100_000  # consecutive lines without content
VALUE_MAX = 1e9  # magnitude up to which the interpolation stays finite in single precision
BLOCK_ROWS = 4096  # rows that are parsed at once
_VALUE_COUNTS = {
    "LUT_1D_SIZE": 1,
    "LUT_3D_SIZE": 1,
    "DOMAIN_MIN": 3,
    "DOMAIN_MAX": 3,
    "LUT_1D_INPUT_RANGE": 2,
    "LUT_3D_INPUT_RANGE": 2,
}
_VIDEO_RANGE_FLAGS = ("LUT_IN_VIDEO_RANGE", "LUT_OUT_VIDEO_RANGE")
_NUMBER_START = re.compile(r"[-+.\d]|nan|inf", re.IGNORECASE)
_EXPORT_AGAIN = "download or export it again as a .cube file"


@dataclass(frozen=True, slots=True, eq=False)
class Table:
    """RGB values at evenly spaced nodes. Input outside the domain takes the value at its edge."""

    values: Float32
    """(nodes, 3) for a curve per channel, or (nodes ** 3, 3) for a cube, in which red changes fastest."""
    nodes: int
    """Number of nodes along an axis."""
    domain: Float
    """(2, 3): the RGB input of the first node and of the last one."""


class Lut(NamedTuple):
    """A 1-D table, a 3-D table, or both in that order. Without either, it is the identity."""

    curves: Table | None = None
    cube: Table | None = None


class _Line(NamedTuple):
    number: int
    text: str


class _FormatError(Exception):
    """The cause of a refusal, without the file's name."""


def read_cube(path: PathLike) -> Lut:
    """Read a .cube file. Raises InputError if it is unreadable, damaged or too large."""
    with file_errors():
        data = read_bytes(path, LUT_BYTES_MAX, "LUT")
    try:
        return _parse(data)
    except _FormatError as error:
        raise InputError(f"{path}: {error}") from None


@lru_cache(maxsize=1)  # the plan, the renderer and every clip of a batch read the same file
def _parse(data: bytes) -> Lut:
    header, rows = _read_header(_content_lines(data))
    curve_nodes = _node_count(header, "LUT_1D_SIZE", CURVE_NODES_MAX)
    cube_nodes = _node_count(header, "LUT_3D_SIZE", CUBE_NODES_MAX)
    if not curve_nodes and not cube_nodes:
        raise _FormatError(f"has no LUT_3D_SIZE or LUT_1D_SIZE line before its table; {_EXPORT_AGAIN}")
    values = _read_rows(rows, curve_nodes + cube_nodes**3)
    curves = cube = None
    if curve_nodes:
        curves = Table(values[:curve_nodes], curve_nodes, _domain(header, "LUT_1D_INPUT_RANGE", is_first=True))
    if cube_nodes:
        cube = Table(values[curve_nodes:], cube_nodes, _domain(header, "LUT_3D_INPUT_RANGE", is_first=not curves))
    return Lut(curves, cube)


def _content_lines(data: bytes) -> Iterator[_Line]:
    """Yield the lines that hold more than a comment. Titles and comments may be in any encoding."""
    stream = io.TextIOWrapper(io.BytesIO(data), text_encoding(data), errors="replace")
    last_number = 0
    for number, line in enumerate(iter(lambda: stream.readline(LINE_CHARACTERS_MAX), ""), start=1):
        if len(line) == LINE_CHARACTERS_MAX or number - last_number > COMMENT_LINES_MAX:
            raise _FormatError(f"line {number}: far too much text without a row of the table; {_EXPORT_AGAIN}")
        if text := line.partition("#")[0].strip().strip("\0\x1a\ufeff"):
            last_number = number
            yield _Line(number, text)


def _read_header(lines: Iterator[_Line]) -> tuple[dict[str, list[float]], Iterator[_Line]]:
    """Return the values of each keyword, and the lines of the table."""
    header: dict[str, list[float]] = {}
    for line in lines:
        if _NUMBER_START.match(line.text):
            return header, chain([line], lines)
        word = re.split(r'[\s"]', line.text, maxsplit=1)[0]
        keyword = word.upper()
        if keyword in header:
            raise _FormatError(f"line {line.number}: {keyword} appears twice; remove one of them")
        if keyword in _VIDEO_RANGE_FLAGS:
            raise _FormatError(f"line {line.number}: {keyword} is not supported; export the LUT for full (data) levels")
        if keyword == "TITLE":
            header[keyword] = []
        elif keyword in _VALUE_COUNTS:
            header[keyword] = _numbers(_Line(line.number, line.text[len(word) :].strip()), _VALUE_COUNTS[keyword])
        else:
            raise _FormatError(
                f"line {line.number}: {brief(line.text)} is not part of the .cube format; "
                f"put # before a comment, or {_EXPORT_AGAIN}"
            )
    return header, lines


def _node_count(header: dict[str, list[float]], keyword: str, limit: int) -> int:
    """Return the size of a table, or 0 if the file does not have that table."""
    if keyword not in header:
        return 0
    (count,) = header[keyword]
    if not count.is_integer() or not 2 <= count <= limit:
        raise _FormatError(f"{keyword} is {count:g}, but must be from 2 to {limit}; export the LUT in such a size")
    return int(count)


def _domain(header: dict[str, list[float]], range_keyword: str, *, is_first: bool) -> Float:
    """Return the domain of a table. DOMAIN_MIN and DOMAIN_MAX describe the file's input, and so its first table."""
    stated_range = np.repeat(header.get(range_keyword, [0.0, 1.0]), 3).reshape(2, 3)
    domain = stated_range
    if is_first:
        domain = np.array([header.get("DOMAIN_MIN", domain[0]), header.get("DOMAIN_MAX", domain[1])])
    if range_keyword in header and not np.array_equal(domain, stated_range):
        raise _FormatError(f"{range_keyword} contradicts DOMAIN_MIN and DOMAIN_MAX; remove one of them")
    if np.any(domain[1] - domain[0] < 1 / VALUE_MAX):
        raise _FormatError(f"the input range from {domain[0].tolist()} to {domain[1].tolist()} is empty; correct it")
    return domain


def _read_rows(lines: Iterator[_Line], count: int) -> Float32:
    """Return exactly `count` rows of RGB."""
    expected = islice(lines, count)
    blocks = [_parse_block(block) for block in iter(lambda: list(islice(expected, BLOCK_ROWS)), [])]
    if (found := sum(map(len, blocks))) < count:
        raise _FormatError(f"the table ends after {found} of {count} rows; {_EXPORT_AGAIN}")
    if extra := next(lines, None):
        raise _FormatError(
            f"line {extra.number}: {brief(extra.text)} follows the {count} rows that the header states; "
            "remove it, or correct the size"
        )
    return np.concatenate(blocks, dtype=np.float32)


def _parse_block(lines: Iterable[_Line]) -> Float:
    with suppress(ValueError):
        rows = np.loadtxt([line.text for line in lines], ndmin=2)
        if rows.shape[1] == 3 and np.all(np.abs(rows) <= VALUE_MAX):
            return rows
    return np.array([_numbers(line, 3) for line in lines])  # slower, but it names the faulty line


def _numbers(line: _Line, count: int) -> list[float]:
    """Parse `count` numbers. Spaces separate them, so a comma within one is the decimal mark of a locale."""
    with suppress(ValueError):
        values = [float(word.replace(",", ".")) for word in line.text.split()]
        if len(values) == count and all(abs(value) <= VALUE_MAX for value in values):
            return values
    expected = "one number" if count == 1 else f"{count} finite numbers with spaces between them"
    raise _FormatError(
        f"line {line.number}: expected {expected}, not {brief(line.text)}; correct it, or {_EXPORT_AGAIN}"
    )
