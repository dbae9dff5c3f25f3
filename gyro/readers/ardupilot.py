"""Reader of ArduPilot's logs as text: rows of many kinds, whose columns are named by rows of the kind FMT."""

import re
from itertools import islice
from pathlib import Path

from stabilize.gyro.errors import NoLogError
from stabilize.gyro.log import GyroLog
from stabilize.gyro.readers.assemble import read_columns
from stabilize.gyro.readers.options import ReadOptions
from stabilize.gyro.readers.tables.cells import split_cells
from stabilize.gyro.readers.tables.columns import columns_by_name
from stabilize.gyro.readers.tables.programs import Program
from stabilize.gyro.readers.tables.table import MAX_LINE_BYTES, TextForm
from stabilize.gyro.readers.text import HEAD_BYTES, open_text

KINDS = ("VSTB", "GYR", "IMU")  # rows with rates, best first: made to stabilise video, raw, as the autopilot has them
SCAN_LINES = 100_000  # in which the first row of each kind is looked for; formats and parameters come before
_NAMES_FROM = 5  # FMT, number, length, kind, types, names...
_FORMAT_ROW = re.compile(rb'^"?FMT"?\s*([,;\t])', re.MULTILINE)
_UNITS = Program("ArduPilot", "", accel=1.0)


def sniff(head: bytes, path: Path) -> bool:
    return _FORMAT_ROW.search(head) is not None and b"GyrX" in head


def read(path: Path, options: ReadOptions) -> GyroLog:
    """Read the rates of the first sensor: us, rad/s, m/s2. Raises NoLogError where the log has none."""
    names: dict[str, list[str]] = {}
    first: dict[str, list[str]] = {}
    with open_text(path) as file:
        found = _FORMAT_ROW.search(file.read(HEAD_BYTES).encode())
        delimiter = found[1].decode() if found else ","  # a comma, unless a spreadsheet has saved the log
        file.seek(0)
        for line in islice(iter(lambda: file.readline(MAX_LINE_BYTES), ""), SCAN_LINES):
            cells = split_cells(line, delimiter)
            if cells[0] == "FMT" and len(cells) > _NAMES_FROM:
                names.setdefault(cells[3], [cells[3], *cells[_NAMES_FROM:]])
            elif cells[0] in names and len(cells) >= len(names[cells[0]]):  # whole: its names come before a row
                first.setdefault(cells[0], cells)
    kind = next((kind for kind in KINDS if kind in first), None)
    columns = columns_by_name(names[kind], None, _UNITS) if kind else None
    if kind is None or columns is None:
        raise NoLogError(
            f"{path.name}: no rows with angular rates ({', '.join(KINDS)}); set LOG_BITMASK to log the fast IMU"
        )
    marks = [(0, kind)]
    if "I" in names[kind]:  # one of several sensors, whose rows alternate
        sensor = names[kind].index("I")
        marks.append((sensor, first[kind][sensor]))
    return read_columns(path, "ardupilot", TextForm(delimiter, marks=tuple(marks)), columns, options, mixed=True)
