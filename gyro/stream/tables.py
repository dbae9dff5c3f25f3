"""Parse text tables while they are being written: a gyroscope log, OIS samples, or the timestamps of frames.

The first rows decide the columns and the units, by the rules for a whole file. Later lines that do not fit are skipped.
"""

from __future__ import annotations

import codecs
import io
import os
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import numpy as np

from stabilize.files import text_encoding
from stabilize.gyro.arrays import Float
from stabilize.gyro.errors import LogError, NoLogError
from stabilize.gyro.log import GyroLog, RawOis
from stabilize.gyro.readers import assemble, euroc, gcsv, units
from stabilize.gyro.readers.formats import detect_format, read_head
from stabilize.gyro.readers.frame_times import FrameColumns, frame_columns
from stabilize.gyro.readers.ois_table import OisColumns, ois_columns_of_log, ois_columns_of_table
from stabilize.gyro.readers.options import TIME_UNITS, ReadOptions
from stabilize.gyro.readers.tables import delimited
from stabilize.gyro.readers.tables.columns import Columns
from stabilize.gyro.readers.tables.layout import HEADER_SCAN_LINES, NUMBERS_MIN, SAMPLE_ROWS, Head, inspect_head
from stabilize.gyro.readers.tables.programs import find_program
from stabilize.gyro.readers.tables.table import MAX_LINE_BYTES, parse_lines
from stabilize.gyro.readers.text import HEAD_BYTES, plain
from stabilize.gyro.timing import FrameStamps, Line
from stabilize.notes.messages import Message
from stabilize.runtime.row_queue import RowQueue

from .samples import Inbox

FORMATS = ("gcsv", "euroc", "betaflight", "phone", "delimited")  # of `READERS` that can be read as a stream
ROWS_MIN = 16  # that show the columns of a log, and its sample rate
GUESSING_ROWS_MIN = 48  # if a unit has to be guessed from the values


class TextRows:
    """Collects the complete lines of a table that arrives in pieces of any size."""

    def __init__(self, path: Path, numbers_min: int) -> None:
        self.path, self._numbers_min = path, numbers_min
        self.text = ""
        """The complete lines that have not been taken."""
        self._head, self._undecoded, self._partial = b"", b"", ""
        self._decoder: codecs.IncrementalDecoder | None = None
        self._line_ends = io.IncrementalNewlineDecoder(None, translate=True)

    def add(self, data: bytes) -> None:
        """Append bytes. The encoding is decided at the first character that is not ASCII."""
        self._head += data[: HEAD_BYTES - len(self._head)]
        data, self._undecoded = self._undecoded + data, b""
        if self._decoder is None and not data.isascii():
            if not data[-2:].isascii():  # that character may be incomplete
                self._undecoded = data[-HEAD_BYTES:]
                return
            self._decoder = codecs.getincrementaldecoder(text_encoding(self._head, is_head=True))("replace")
        text = self._line_ends.decode(self._decoder.decode(data) if self._decoder else data.decode())
        complete, line_end, self._partial = (self._partial + plain(text)).rpartition("\n")
        self._partial = self._partial[:MAX_LINE_BYTES]
        self.text += complete + line_end

    def drop_partial_line(self) -> None:
        """Forget a line that its writer has not finished. Its last number may lack digits."""
        self._partial = ""

    def head(self, rows_min: int) -> Head | None:
        """Return the start of the table; None while it has fewer rows. Raises LogError if it will never have them."""
        is_complete = len(self.text) >= HEAD_BYTES or self.text.count("\n") > 2 * SAMPLE_ROWS
        try:
            head = inspect_head(self.text[:HEAD_BYTES], self.path.name, len(self.text) <= HEAD_BYTES, self._numbers_min)
        except LogError:
            if is_complete:
                raise
            return None
        return head if is_complete or len(head.sample) >= rows_min else None

    def skip_header(self, head: Head) -> None:
        """Remove the lines above the first row."""
        self.text = self.text.split("\n", head.form.skip)[-1]

    def take(self) -> str:
        """Remove and return the complete lines."""
        text, self.text = self.text, ""
        return text


class GyroTable:
    """Adds the rates of a text log, and its OIS columns, to inboxes."""

    def __init__(self, path: Path, options: ReadOptions, rates: Inbox, ois: Inbox | None) -> None:
        self.rows = TextRows(path, NUMBERS_MIN)
        self.log: GyroLog | None = None
        """What the log says of itself, with its first two samples; None until enough rows have arrived."""
        self._options, self._rates, self._ois_inbox = options, rates, ois
        self._ois: OisColumns | None = None

    def parse(self) -> None:
        """Read the lines that have arrived. Raises GyroError if the first ones are not those of a gyroscope log."""
        if self.log is None and not self._detect():
            return
        text, columns = self.rows.take(), self._columns
        assert columns.time_scale is not None and columns.gyro_scale is not None
        values = parse_lines(text, self._head.form, (columns.time, *columns.gyro))
        self._rates.add(columns.time_scale * values[:, 0], columns.gyro_scale * values[:, 1:])
        if self._ois is not None and self._ois_inbox is not None:
            _add_ois(self._ois_inbox, text, self._head, self._ois, 0.0)

    def check_finished(self) -> None:
        """Raise LogError if the text has ended with many lines, but without rows of a time and three rates."""
        if self.log is None and self.rows.text.count("\n") > GUESSING_ROWS_MIN:
            inspect_head(self.rows.text[:HEAD_BYTES], self.rows.path.name, False, NUMBERS_MIN)

    def _detect(self) -> bool:
        path, options = self.rows.path, self._options
        if (head := self.rows.head(ROWS_MIN)) is None:
            return False
        start = self.rows.text[:HEAD_BYTES].encode()
        columns = table_columns(head, start, path, options)
        if columns.gyro[0] < 0:
            raise LogError(f"{path.name}: has only orientations, which cannot be read while they are written")
        is_guessed = not (options.time_unit or columns.time_scale) or not (options.gyro_unit or columns.gyro_scale)
        if is_guessed and self.rows.head(GUESSING_ROWS_MIN) is None:
            return False
        self.rows.skip_header(head)
        values = parse_lines(self.rows.text, head.form, (columns.time, *columns.gyro, *(columns.accel or ())), 4)
        if len(values) < 2:
            raise LogError(f"{path.name}: its first rows have no numbers in the columns of the time and the rates")
        time_scale = (
            1.0 if columns.time in head.form.clocks else assemble.time_finding(values[:, 0], columns, options).scale
        )
        unit = assemble.gyro_finding(
            time_scale * values[:, 0], values[:, 1:4], values[:, 4:] if columns.accel else None, columns, options
        )
        self._head, self._columns = head, replace(columns, time_scale=time_scale, gyro_scale=unit.scale)
        possible = tuple((name, scale / unit.scale) for name, scale in unit.possible)
        log = replace(empty_log(str(path), time_scale * values[0, 0]), possible_units=possible)
        try:
            if self._ois_inbox is not None and (ois := ois_columns_of_log(path, head, self._columns, options)):
                self._ois, log = _with_time_unit(ois, head), with_ois_unit(log, ois)
        except LogError as error:
            log = assemble.with_note(log, Message("the OIS columns were not used: ", error), is_warning=True)
        self.log = gcsv.with_header(log, head, path) if gcsv.sniff(start, path) else log
        return True


def table_columns(head: Head, start: bytes, path: Path, options: ReadOptions) -> Columns:
    """Return the columns of a log in one of the `FORMATS`, given its first bytes. Raises LogError."""
    if gcsv.sniff(start, path):
        return gcsv.find_columns(head, path)
    if euroc.sniff(start, path):
        return euroc.COLUMNS
    return delimited.find_columns(head, path, options, find_program(head, path))


def is_streamed(path: Path, options: ReadOptions) -> bool:
    """Whether a log is read as a stream: a pipe, a text table of rates, or a text that has yet to get its rows.

    Raises GyroError if it cannot be read.
    """
    if not os.path.isfile(path):
        return not os.path.isdir(path)
    if not os.path.getsize(path):
        return True
    start = read_head(path)
    try:
        if detect_format(path) not in FORMATS:
            return False
    except NoLogError:
        if b"\0" in start or start.count(b"\n") > HEADER_SCAN_LINES or len(start) >= HEAD_BYTES:
            raise
        return True
    with suppress(LogError):  # more rows may show the columns
        head = inspect_head(start.decode(errors="replace"), path.name, len(start) < HEAD_BYTES, NUMBERS_MIN)
        return table_columns(head, start, path, options).gyro[0] >= 0
    return True


def empty_log(source: str, first_s: float = 0.0) -> GyroLog:
    """Return a log that only describes a stream, with two samples of rest."""
    return GyroLog(source, "delimited", first_s + np.array([0.0, 0.01]), np.zeros((2, 3)))


def with_ois_unit(log: GyroLog, columns: OisColumns) -> GyroLog:
    """Return the description of a log whose OIS samples come from these columns."""
    return replace(log, ois=None, raw_ois=RawOis(np.zeros(0), np.zeros((0, 2)), columns.is_in_pixels))


class OisTable:
    """Adds the samples of a table of OIS to an inbox."""

    def __init__(self, path: Path, inbox: Inbox) -> None:
        self.rows = TextRows(path, numbers_min=2)
        self.columns: OisColumns | None = None
        """None until enough rows have arrived."""
        self._inbox = inbox

    def parse(self, log: GyroLog) -> None:
        """Read the lines that have arrived. Raises LogError if the columns are not those of OIS samples."""
        if self.columns is None:
            if (head := self.rows.head(ROWS_MIN)) is None:
                return
            self._head, self.columns = head, _with_time_unit(ois_columns_of_table(self.rows.path, head), head)
            self.rows.skip_header(head)
        _add_ois(self._inbox, self.rows.take(), self._head, self.columns, log.origin_s)


def _with_time_unit(columns: OisColumns, head: Head) -> OisColumns:
    if columns.time in head.form.clocks:
        return replace(columns, seconds_per_count=TIME_UNITS["s"])
    stamps = np.unique(head.sample[:, columns.time])
    return replace(
        columns, seconds_per_count=columns.seconds_per_count or units.time_unit(stamps[np.isfinite(stamps)]).scale
    )


def _add_ois(inbox: Inbox, text: str, head: Head, columns: OisColumns, origin_s: float) -> None:
    assert columns.seconds_per_count is not None
    values = parse_lines(text, head.form, (columns.time, columns.x, columns.y))
    inbox.add(values[:, 0] * columns.seconds_per_count - origin_s, values[:, 1:])


class FrameTable:
    """The timestamps of a video's frames, one in each row."""

    def __init__(self, path: Path) -> None:
        self.rows = TextRows(path, numbers_min=1)
        self.first: FrameStamps | None = None
        """The stamps of the first frames; None until enough rows have arrived."""
        self.count = 0
        """Rows that have been read."""
        self.has_skipped = False
        """Whether the table's frame numbers have left any out."""
        self._last_number, self._damaged_rows = np.nan, 0  # of the last valid row, and the rows after it
        self._stamps = RowQueue((3,))  # the time, exposure and readout of the rows that are still needed

    def parse(self, log: GyroLog) -> None:
        """Read the lines that have arrived. Raises LogError if no column holds frame times."""
        if self.first is None:
            if (head := self.rows.head(2)) is None:
                return
            self._head = head
            self._columns: FrameColumns = frame_columns(self.rows.path, head, self.rows.text, log)
            self.rows.skip_header(head)
        columns = self._columns
        for *stamp, number in (
            parse_lines(self.rows.take(), self._head.form, columns.indices, required=0) * columns.units
        ):
            if np.isnan(stamp[0]):
                self._damaged_rows += 1
                continue
            # A damaged row stands for a frame, unless the frame numbers show that it was no row at all.
            skipped = number - self._last_number - 1
            self.has_skipped |= bool(skipped > self._damaged_rows)
            lost_rows = int(np.fmin(self._damaged_rows, max(skipped, 0)))
            self._stamps.extend(np.full((lost_rows, 3), np.nan))
            self._stamps.append(np.subtract(stamp, (log.origin_s, 0, 0)))
            self.count, self._last_number, self._damaged_rows = self.count + lost_rows + 1, number, 0
            self.first = self.first or self._as_stamps(self._stamps.rows[-1:])

    def stamp(self, number: int) -> FrameStamps | None:
        """Return the stamp of a frame, and forget the earlier ones; None if its row is damaged or has not arrived."""
        self._stamps.keep_last(max(self.count - number, 0))
        rows = self._stamps.rows[:1]
        return self._as_stamps(rows.copy()) if np.isfinite(rows[:, 0]).any() else None

    def _as_stamps(self, rows: Float) -> FrameStamps:
        exposure_s, readout_s = (one if ((one > 0) & (one <= 1)).all() else None for one in rows.T[1:].copy())
        return FrameStamps(rows[:, 0].copy(), Line.FIRST, self._columns.moment, None, exposure_s, readout_s)
