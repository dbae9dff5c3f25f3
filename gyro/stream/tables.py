"""Parse text tables while they are being written: a gyroscope log, OIS samples, or the timestamps of frames.

The first rows decide the columns and the units, by the rules for a whole file. Later lines that do not fit are skipped.
"""

import codecs
import io
import os
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.arrays import Float
from stabilize.gyro.errors import LogError, NoLogError
from stabilize.gyro.log import GyroLog, RawOis
from stabilize.gyro.readers import assemble, clock, euroc, gcsv, units
from stabilize.gyro.readers.formats import detect_format, read_head
from stabilize.gyro.readers.frame_rows import FrameRows
from stabilize.gyro.readers.frame_times import frame_columns
from stabilize.gyro.readers.ois_table import OisColumns, ois_columns_of_log, ois_columns_of_table
from stabilize.gyro.readers.options import TIME_UNITS, ReadOptions
from stabilize.gyro.readers.tables import delimited
from stabilize.gyro.readers.tables.columns import Columns
from stabilize.gyro.readers.tables.header import NUMBERS_MIN
from stabilize.gyro.readers.tables.layout import HEADER_SCAN_LINES, SAMPLE_ROWS, Head, inspect_head
from stabilize.gyro.readers.tables.programs import find_program
from stabilize.gyro.readers.tables.table import MAX_LINE_BYTES, VALUE_MAX, parse_lines, rows_within
from stabilize.gyro.readers.text import HEAD_BYTES, log_encoding, plain
from stabilize.gyro.timing import FrameStamps, Line
from stabilize.notes.messages import Message
from stabilize.runtime.row_queue import RowQueue

from .samples import Inbox, SampleOrder

FORMATS = ("gcsv", "euroc", "betaflight", "phone", "delimited")  # of `READERS` that can be read as a stream
ROWS_MIN = 16  # that show the columns of a log, and its sample rate
FRAME_ROWS_MIN = 4  # that show the frame interval, even if one of their times is wrong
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
            self._decoder = codecs.getincrementaldecoder(log_encoding(self._head))("replace")
        text = self._line_ends.decode(self._decoder.decode(data) if self._decoder else data.decode())
        complete, line_end, self._partial = (self._partial + plain(text)).rpartition("\n")
        self._partial = self._partial[:MAX_LINE_BYTES]
        self.text += complete + line_end

    def drop_partial_line(self) -> None:
        """Forget a line that its writer has not finished. Its last number may lack digits."""
        self._partial = ""

    @property
    def has_whole_head(self) -> bool:
        """Whether there is as much text as the detection ever looks at, so that waiting for more cannot help."""
        return len(self.text) >= HEAD_BYTES or self.text.count("\n") > 2 * SAMPLE_ROWS

    def head(self, rows_min: int) -> Head | None:
        """Return the start of the table; None while it has fewer intact rows. Raises LogError if it is no table."""
        try:
            head = inspect_head(self.text[:HEAD_BYTES], self.path.name, len(self.text) <= HEAD_BYTES, self._numbers_min)
        except LogError:
            if self.has_whole_head:
                raise
            return None
        intact_count = np.sum(np.isfinite(head.sample).sum(axis=1) >= self._numbers_min)
        return head if self.has_whole_head or intact_count >= rows_min else None

    def below_header(self, head: Head) -> str:
        """Return the complete lines from the first row on."""
        return self.text.split("\n", head.form.skip)[-1]

    def skip_header(self, head: Head) -> None:
        """Remove the lines above the first row."""
        self.text = self.below_header(head)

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
            path, start = self.rows.path, self.rows.text[:HEAD_BYTES]
            table_columns(inspect_head(start, path.name, False, NUMBERS_MIN), start.encode(), path, self._options)

    def _detect(self) -> bool:
        path, options = self.rows.path, self._options
        if (head := self.rows.head(ROWS_MIN)) is None:
            return False
        start = self.rows.text[:HEAD_BYTES].encode()
        try:
            columns = table_columns(head, start, path, options)
        except LogError:
            if head.header or self.rows.has_whole_head:
                raise
            return False  # Over a few rows, the rates of a pan can look like gravity or like a clock.
        if columns.gyro[0] < 0:
            raise LogError(f"{path.name}: has only orientations, which cannot be read while they are written")
        is_guessed = not (options.time_unit or columns.time_scale) or not (options.gyro_unit or columns.gyro_scale)
        wanted = (columns.time, *columns.gyro, *(columns.accel or ()))
        all_rows = parse_lines(self.rows.below_header(head), head.form, wanted, required=0)
        values = all_rows[_are_intact(all_rows)]
        if len(values) < (GUESSING_ROWS_MIN if is_guessed else ROWS_MIN) and not self.rows.has_whole_head:
            return False
        self.rows.skip_header(head)
        values = values[_usable_rows(values[:, 0])]
        if len(values) < 2:
            raise LogError(f"{path.name}: its first rows have no numbers in the columns of the time and the rates")
        time_scale = (
            1.0 if columns.time in head.form.clocks else assemble.time_finding(values[:, 0], columns, options).scale
        )
        time_s, accel = time_scale * values[:, 0], values[:, 4:] if columns.accel else None
        unit = assemble.gyro_finding(path, time_s, values[:, 1:4], accel, columns=columns, options=options)
        self._head, self._columns = head, replace(columns, time_scale=time_scale, gyro_scale=unit.scale)
        possible = tuple((name, scale / unit.scale) for name, scale in unit.possible)
        log = replace(empty_log(str(path), time_scale * values[0, 0]), possible_units=possible)
        log = replace(log, lead_s=_lead_s(all_rows[:, :4] * (time_scale, 1, 1, 1)))
        try:
            if self._ois_inbox is not None and (ois := ois_columns_of_log(path, head, self._columns, options)):
                self._ois, log = _with_time_unit(ois, head), with_ois_unit(log, ois)
        except LogError as error:
            log = assemble.with_note(log, Message("the OIS columns were not used: ", error), is_warning=True)
        self.log = gcsv.with_header(log, head, path) if gcsv.sniff(start, path) else log
        return True


def _are_intact(rows: Float) -> NDArray[np.bool_]:
    """Return which rows (n, k) begin with a time and three rates."""
    return rows_within(rows[:, :4], VALUE_MAX)


def _usable_rows(stamps: Float) -> clock.Rows:
    """Return the rows whose timestamps (n,) a whole file would keep."""
    ordered = clock.ordered_rows(stamps)
    return clock.rows_among(ordered, clock.increasing_rows(clock.spread_ties(stamps[ordered])))


def _lead_s(rows: Float) -> float:
    """Return the time from the first of a log's rows (n, 4) to the first sample that a stream passes on."""
    intact = np.flatnonzero(_are_intact(rows))
    usable = intact[_usable_rows(rows[intact, 0])]
    usable = usable[clock.plausible_rows(rows[usable, 0])]
    time_s = rows[usable, 0]
    lost = int(usable[0]) - clock.padding_rows(rows[: usable[0]])
    # A stream doubts shorter jumps than a file, so it may drop more of the first samples.
    first_passed_s = next(iter(SampleOrder(3).ordered(rows[intact])[:, 0]), time_s[0])
    return clock.lost_lead_s(lost, time_s[0] - rows[0, 0], time_s) + float(first_passed_s - time_s[0])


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
        self._counter: FrameRows | None = None
        self._stamps = RowQueue((3,))  # the time, exposure and readout of the rows that are still needed

    @property
    def has_skipped(self) -> bool:
        """Whether the table's frame numbers have left any out."""
        return self._counter is not None and self._counter.has_skipped

    def parse(self, log: GyroLog) -> None:
        """Read the lines that have arrived. Raises LogError if no column holds frame times."""
        self._counter = self._counter or self._detect(log)
        if self._counter is None:
            return
        table = parse_lines(self.rows.take(), self._head.form, self._columns.indices, required=0)
        stamps = self._counter.add(table * self._columns.units)[:, :3] - (log.origin_s, 0, 0)
        if self.first is None and len(stamps):
            # Later frames are extrapolated from an earlier one, but the first ones have none.
            lost_count = int(np.argmax(np.isfinite(stamps[:, 0])))
            stamps[:lost_count] = stamps[lost_count]
            stamps[:lost_count, 0] -= self._counter.interval * np.arange(lost_count, 0, -1)
            self.first = self._as_stamps(stamps[:1])
        self._stamps.extend(stamps)
        self.count += len(stamps)

    def _detect(self, log: GyroLog) -> FrameRows | None:
        if (head := self.rows.head(FRAME_ROWS_MIN)) is None:
            return None
        try:
            columns = frame_columns(self.rows.path, head, self.rows.text, log)
        except LogError:
            if self.rows.head(ROWS_MIN) is None:  # a damaged row may be misleading so few others
                return None
            raise
        time_s = head.sample[:, columns.indices[0]] * columns.units[0]
        if np.isfinite(time_s).sum() < FRAME_ROWS_MIN and not self.rows.has_whole_head:
            return None
        self._head, self._columns = head, columns
        self.rows.skip_header(head)
        return FrameRows(time_s)

    def stamp(self, number: int) -> FrameStamps | None:
        """Return the stamp of a frame, and forget the earlier ones; None if its row is damaged or has not arrived."""
        self._stamps.keep_last(max(self.count - number, 0))
        rows = self._stamps.rows[:1]
        return self._as_stamps(rows.copy()) if np.isfinite(rows[:, 0]).any() else None

    def _as_stamps(self, rows: Float) -> FrameStamps:
        exposure_s, readout_s = (one if ((one > 0) & (one <= 1)).all() else None for one in rows.T[1:].copy())
        return FrameStamps(rows[:, 0].copy(), Line.FIRST, self._columns.moment, None, exposure_s, readout_s)
