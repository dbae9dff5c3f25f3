"""Reader of text tables with any order of columns, with or without a header, from known programs or not."""

import re
from pathlib import Path

from stabilize.gyro.errors import LogError, NoMotionError
from stabilize.gyro.log import GyroLog
from stabilize.gyro.readers.accel_file import with_accel_file
from stabilize.gyro.readers.assemble import read_columns
from stabilize.gyro.readers.ois_table import with_ois_columns
from stabilize.gyro.readers.options import ReadOptions
from stabilize.gyro.readers.orientation import read_orientation
from stabilize.gyro.readers.tables.columns import Columns, columns_by_name, columns_by_value, requested_columns
from stabilize.gyro.readers.tables.header import NUMBERS_MIN
from stabilize.gyro.readers.tables.layout import Head, TooManyColumnsError, inspect_head, read_head
from stabilize.gyro.readers.tables.programs import Program, find_program
from stabilize.gyro.readers.text import HEAD_BYTES

_OTHER_SENSOR = re.compile(r"accel|gravity|magneto|orientation|barometer")


def sniff(head: bytes, path: Path, name: str = "delimited") -> bool:
    """Whether the head is text with a line of four numbers; for a format with a name, whether its program wrote it."""
    if b"\0" in head:
        return False
    try:
        found = inspect_head(head.decode("utf-8", "replace"), path.name, len(head) < HEAD_BYTES, NUMBERS_MIN)
    except TooManyColumnsError:
        return name == "delimited"  # so that `read` reports the limit
    except LogError:
        return False
    program = find_program(found, path)
    return name == "delimited" or (program is not None and program.format == name)


def read(path: Path, options: ReadOptions, name: str = "delimited") -> GyroLog:
    """Read a table. Raises LogError where the columns or the unit of time cannot be detected."""
    head = read_head(path)
    program = find_program(head, path)
    columns = find_columns(head, path, options, program)
    log = _read_columns(path, name, head, columns, options)
    log = with_ois_columns(log, head, columns, options)
    return with_accel_file(log, path, program, options)


def find_columns(head: Head, path: Path, options: ReadOptions, program: Program | None) -> Columns:
    """Return the columns that the user requests, else those of the header, else those detected by value."""
    if options.columns is not None:
        return requested_columns(options.columns, head.header, program)
    header = head.header or list(program.unnamed if program else ())
    by_mark = any("gyr" in text.lower() for _, text in head.form.marks)
    by_name = by_mark or "gyro" in path.stem.lower()
    if not by_name and _OTHER_SENSOR.search(path.stem.lower()) and "x" in map(str.lower, header):
        raise LogError(
            f"{path.name}: the file name indicates another sensor; give the gyroscope's file (Gyroscope.csv)"
        )
    named = columns_by_name(header, head.sample, program, by_name) if header else None
    return named or columns_by_value(header, head.sample)


def _read_columns(path: Path, name: str, head: Head, columns: Columns, options: ReadOptions) -> GyroLog:
    """Read the rates; from the orientation where there are none, or only zeros."""
    if columns.gyro[0] >= 0:
        try:
            return read_columns(path, name, head.form, columns, options)
        except NoMotionError:
            if columns.orientation is None:
                raise
    return read_orientation(path, name, head.form, columns, options)
