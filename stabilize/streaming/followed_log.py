"""The gyro log of the command `live`: read it, and its tables of OIS and frame times, in step with the video.

A text table is read as it grows, whether or not it is finished. Any other format is read whole, and passed on in parts.
"""

import os
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from dataclasses import replace
from pathlib import Path

import numpy as np

from stabilize.core import FrameGeometry
from stabilize.fusion.online.live_log import LiveLog
from stabilize.gyro.errors import GyroError
from stabilize.gyro.lens.library import check_lens
from stabilize.gyro.log import GyroLog
from stabilize.gyro.log_stamps import with_stamps
from stabilize.gyro.readers import ReadOptions, parse_columns, read_log
from stabilize.gyro.readers.discovery import check_given_log
from stabilize.gyro.readers.ois_table import OIS_OFF
from stabilize.gyro.stream.samples import SAMPLES_MAX, RateSeries, Series
from stabilize.gyro.stream.tables import FrameTable, GyroTable, OisTable, TextRows, is_streamed, with_ois_unit
from stabilize.gyro.stream.whole import WholeLog
from stabilize.gyro.timing import FrameStamps
from stabilize.notes import gyro as gyro_notes
from stabilize.notes import live as live_notes
from stabilize.notes.messages import Message
from stabilize.notes.note import Note
from stabilize.settings import GyroConfig
from stabilize.streaming.tails import open_tail

LEAD_S = 1.5  # of samples beyond a frame that are read before it, if they are there
BACKLOG_MAX = SAMPLES_MAX // 2  # samples beyond that, among which an unknown start is searched
CATCH_UP_S = 5.0  # without using a log that is being written, after which its backlog is passed over
POLL_S = 0.002


class _TextInput:
    """Feeds a table from a file or pipe."""

    def __init__(self, rows: TextRows, stack: ExitStack) -> None:
        self._rows, self.tail = rows, stack.enter_context(closing(open_tail(rows.path)))

    def read(self) -> bool:
        """Add what has arrived, up to a limit. Return whether there was anything."""
        data = self.tail.read()
        if data is None:
            self._rows.drop_partial_line()
        elif data:
            self._rows.add(data)
        return data != b""


class FollowedLog:
    """Opens a log and its tables at once, so that their writers can start. They are closed with the `stack`.

    Raises InputError or GyroError if one of them, or the profile, cannot be read.
    """

    def __init__(self, path: Path, video: Path | None, config: GyroConfig, stack: ExitStack) -> None:
        if config.lens is not None:
            check_lens(config.lens, None)
        self._config, self._rates, self._ois = config, RateSeries(), Series(2)
        options = ReadOptions(parse_columns(config.columns), config.gyro_unit, config.time_unit)
        own_ois = self._ois.inbox if config.ois is None else None
        self._gyro: GyroTable | WholeLog
        self._gyro_input = self._ois_input = self._frame_input = None
        if is_streamed(path, options):
            self._gyro = GyroTable(path, options, self._rates.inbox, own_ois)
            self._gyro_input = _TextInput(self._gyro.rows, stack)
        else:
            check_given_log(path, video)
            is_embedded = video is not None and os.path.samefile(path, video)
            self._gyro = WholeLog(replace(read_log(path, options), embedded=is_embedded), self._rates.inbox, own_ois)
        self._ois_table = None if config.ois in (None, OIS_OFF) else OisTable(Path(str(config.ois)), self._ois.inbox)
        self._frame_table = None if config.frame_times is None else FrameTable(Path(config.frame_times))
        if self._ois_table is not None:
            self._ois_input = _TextInput(self._ois_table.rows, stack)
        if self._frame_table is not None:
            self._frame_input = _TextInput(self._frame_table.rows, stack)
        self._last_stamp: tuple[FrameStamps, float] | None = None  # from the table, with the frame's time in the video
        self._has_failed = False

    def start(
        self,
        geometry: FrameGeometry,
        interval_s: float,
        *,
        has_image: bool,
        is_recorded: bool,
        say: Callable[[Note], None],
    ) -> None:
        """Prepare for the frames of a video, which is a finished file if it `is_recorded`."""
        self._is_recorded = is_recorded
        self.log = LiveLog(self._rates, self._ois, self._config, geometry, interval_s, has_image=has_image, say=say)

    def stamp(self, number: int, video_s: float, may_wait: Callable[[], bool]) -> FrameStamps | None:
        """Read up to a frame, and return its timestamp if that is known.

        Args:
            number: The frame's number in the source, counting dropped frames.
            video_s: Its time since the source's first frame.
            may_wait: Says whether there is still time to wait for a writer that is behind.

        Raises:
            GyroError: The log cannot be used, and there is no image to take its place.
        """
        while not self._has_failed:
            try:
                stamp, is_behind = self._read(number, video_s)
            except GyroError as error:
                if not self.log.has_image:
                    raise
                self._has_failed = True
                self.log.give_up(gyro_notes.log_not_used(Message(error)))
                break
            if not is_behind or not may_wait():
                return stamp
            time.sleep(POLL_S)
        for text in filter(None, (self._gyro_input, self._ois_input, self._frame_input)):
            text.tail.read()  # so that its writer is not blocked
        return None

    def _read(self, number: int, video_s: float) -> tuple[FrameStamps | None, bool]:
        """Return the frame's timestamp, and whether a writer has yet to deliver something for that frame."""
        while self._gyro.log is None and self._read_rates():
            pass
        if (described := self._gyro.log) is None:
            if isinstance(self._gyro, GyroTable) and not _is_written(self._gyro_input):
                self._gyro.check_finished()
            return None if self._frame_table else FrameStamps(np.array([video_s])), _is_written(self._gyro_input)
        stamp, lacks_stamp = self._read_stamp(described, number, video_s)
        if self.log.sync is None:
            self._describe(described)
        self.log.update()
        frame_s = self.log.log_time_s(stamp)
        # Until the log is synchronised, it is taken to have begun with the video.
        needed_s = LEAD_S + (self._rates.first_s + video_s if np.isnan(frame_s) else frame_s)
        while self._rates.newest_s < needed_s and self._read_rates():
            self._rates.update()
        if self.log.unused_s:
            self._read_ahead(needed_s)
        while self._ois.newest_s < self._rates.newest_s and self._read_ois(described):
            self._ois.update()
        lacks_rates = self._rates.newest_s < needed_s and _is_written(self._gyro_input)
        lacks_ois = self._ois.newest_s < needed_s and _is_written(self._ois_input)
        return stamp, lacks_stamp or lacks_rates or lacks_ois

    def _read_ahead(self, needed_s: float) -> None:
        """Read a little more of a log that is not in use, because the frames may belong to a later part of it.

        A running logger may be further ahead of a live video than the buffer holds, so its backlog has no limit.
        """
        backlog = len(self._rates.time_s) - np.searchsorted(self._rates.time_s, needed_s)
        is_running = not self._is_recorded and _is_written(self._gyro_input)
        if backlog < BACKLOG_MAX or (is_running and self.log.unused_s > CATCH_UP_S):
            self._read_rates()

    def _read_rates(self) -> bool:
        if isinstance(self._gyro, WholeLog):
            return self._gyro.pass_on()
        if has_read := self._gyro_input is not None and self._gyro_input.read():
            self._gyro.parse()
        return has_read

    def _read_ois(self, described: GyroLog) -> bool:
        if self._ois_table is None or self._ois_input is None or not self._ois_input.read():
            return False
        self._ois_table.parse(described)
        return True

    def _read_stamp(self, described: GyroLog, number: int, video_s: float) -> tuple[FrameStamps | None, bool]:
        """Return the frame's timestamp, and whether its row is still to come. A missing one is extrapolated."""
        table, text, is_behind = self._frame_table, self._frame_input, False
        if table is not None and text is not None:
            while table.count <= number and text.read():
                table.parse(described)
            if table.has_skipped and not self.log.has_image:
                self.log.say_once(live_notes.frame_numbers_skip(table.rows.path.name))
            stamp, is_behind = table.stamp(number), table.count <= number and text.tail.is_written
        elif isinstance(self._gyro, WholeLog) and self._gyro.stamps is not None:
            stamp = self._gyro.stamp(number)
        else:
            return FrameStamps(np.array([video_s])), False
        if stamp is not None:
            self._last_stamp = stamp, video_s
        elif self._last_stamp is not None:
            last, last_video_s = self._last_stamp
            stamp = replace(last, time_s=last.time_s + video_s - last_video_s)
        return stamp, is_behind

    def _describe(self, log: GyroLog) -> None:
        """Describe the log once the first rows of all its tables have arrived."""
        if self._ois_table is not None:
            while self._ois_table.columns is None and self._read_ois(log):
                pass
            if self._ois_table.columns is None:
                return
            log = with_ois_unit(log, self._ois_table.columns)
        elif self._config.ois == OIS_OFF:
            log = replace(log, ois=None, raw_ois=None, may_have_ois=False)
        if self._frame_table is not None:
            if self._frame_table.first is None:
                return
            log = with_stamps(replace(log, has_given_frame_times=True), self._frame_table.first)
        for warning in log.warnings:
            self.log.say_once(gyro_notes.log_partly_read(log.source, warning))
        self.log.describe(log)


def _is_written(text: _TextInput | None) -> bool:
    return text is not None and text.tail.is_written
