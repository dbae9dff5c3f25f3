"""The frames of a source, whatever it does: one that falls silent is opened again, and its clock goes on."""

import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from fractions import Fraction
from itertools import chain
from typing import Any, NamedTuple

from stabilize.errors import InputError
from stabilize.notes import live as live_notes
from stabilize.notes.note import Note
from stabilize.streaming.newest import LOOK_S, Newest, SilenceError
from stabilize.streaming.sources import Opened, Source
from stabilize.video.frame import Frame

TRIES_MAX = 6  # in a row, without a frame
DRAIN_S = 0.5  # for the decoder to give up its last frames, after FFmpeg has found a connection silent


class Receipt(NamedTuple):
    """The number of a frame in its source, and the time of its arrival."""

    number: int
    """From 0, counting the frames that were dropped."""
    time_s: float
    """By `time.monotonic`."""


class Feed:
    """`open` a source, then iterate over its frames.

    A file or a pipe waits for its reader. A camera loses its oldest frames as soon as two wait, and a network source
    only when its jitter buffer is late.

    `say` is told where nothing comes for `patience_s`. Ends where `is_over` says so.
    """

    def __init__(
        self, source: Source, patience_s: float, say: Callable[[Note], None], is_over: Callable[[], bool]
    ) -> None:
        self.dropped = 0
        """The number of frames that were received and not yielded, up to the last one that was."""
        self.source, self.patience_s, self._say = source, patience_s, say
        self._is_asked_to_end, self._closed = is_over, False
        self._came: dict[int, Receipt] = {}  # by pts, of the frames that have not been written
        self._count = 0  # of the frames that were received
        self._current: Opened | None = None
        self._set_aside: list[Any] = []  # audio of the frames in the look-ahead, whose streams have been closed
        self._first: tuple[int, float] | None = None
        self._last = 0  # pts

    def open(self) -> Opened:
        """Say what is in the source, as soon as that is known. Raises InputError."""
        opened = self._opened(again=False)
        if opened is None:
            raise InputError(f"{self.source.name}: no video was received")
        self._before = opened
        return opened

    def __iter__(self) -> Iterator[Frame]:
        """Raises InputError where the source breaks off, or stays silent."""
        opened: Opened | None = self._before
        frames, yielded = self._before.frames, 0
        while opened is not None:
            self._current = opened
            try:
                for frame in self._drawn(self._noted(frames, opened), opened):
                    self.dropped = self._came[frame.pts].number - yielded
                    yielded += 1
                    yield frame
                return
            except SilenceError:
                self._say_silent()
                if opened.buffer is not None:  # Other tracks may still arrive, and would keep the connection open.
                    opened.buffer.stop()
            opened = self._opened(again=True)
            frames = self._continued(opened) if opened else iter(())

    def close(self) -> None:
        """Read no more."""
        self._closed = True
        if self._current is not None and self._current.buffer is not None:
            self._current.buffer.stop()

    def waited_s(self, pts: int) -> float:
        """How long ago the frame of this time came; asked once for each, in their order."""
        came = self._came.pop(pts)
        for dropped in [one for one in list(self._came) if one < pts]:
            del self._came[dropped]
        return time.monotonic() - came.time_s

    def receipt(self, pts: int) -> Receipt:
        """Say how a frame came that has not been written yet."""
        return self._came[pts]

    @property
    def first(self) -> tuple[int, float]:
        """The pts of the first frame, and when it came."""
        assert self._first is not None
        return self._first

    def _opened(self, again: bool) -> Opened | None:
        """The source in a new attempt, or several; None where it is over."""
        for attempt in range(TRIES_MAX):
            try:
                return next(self._drawn(self.source.open() for _ in range(1)), None)
            except SilenceError:
                self._say_silent()
            except InputError:
                if not again and attempt == 0:
                    raise
                self._rest()  # a camera starts, or the attempt before still holds its place
        raise InputError(
            f"{self.source.name}: no video was received in {TRIES_MAX} attempts; check that the source is switched on"
        )

    def is_over(self) -> bool:
        """Whether no more frames are wanted."""
        return self._closed or self._is_asked_to_end()

    @property
    def _silence_s(self) -> float:
        return self.patience_s + self.source.pause_s

    def _say_silent(self) -> None:
        self._say(live_notes.source_silent(self.source.name, self._silence_s))

    def _release(self, silent: Opened) -> None:
        """Close a source, or it could not be opened again. Its packets that wait for the writer are set aside."""
        self._set_aside += self._before.input.tracks.take_until(None)
        silent.close()

    def _drawn[T](self, items: Iterator[T], opened: Opened | None = None) -> Newest[T]:
        """Items that come from another thread: a camera may never answer. They are the frames of `opened`, if any."""
        if self.source.waits:
            return Newest(items, drops=lambda: False, is_over=self.is_over)
        buffer = None if opened is None else opened.buffer
        return Newest(
            items,
            drops=lambda: buffer is None or buffer.is_late,
            patience_s=self._silence_s + (0 if buffer is None else DRAIN_S),
            is_over=self.is_over,
            release=lambda: None if opened is None else self._release(opened),
        )

    def _rest(self) -> None:
        """Wait before the next attempt."""
        until_s = time.monotonic() + self.patience_s
        while time.monotonic() < until_s and not self.is_over():
            time.sleep(LOOK_S)

    def _noted(self, frames: Iterator[Frame], opened: Opened) -> Iterator[Frame]:
        """Give each frame its receipt."""
        buffer, interlacing = opened.buffer, opened.input.info.video.interlacing
        frames_per_packet = 2 if interlacing and interlacing.per_field else 1
        skipped = 0
        for frame in frames:
            came_s = time.monotonic()
            if buffer is not None:
                self._count += frames_per_packet * (buffer.skipped - skipped)
                came_s, skipped = buffer.arrival_s, buffer.skipped
            self._first, self._last = self._first or (frame.pts, came_s), frame.pts
            self._came[frame.pts], self._count = Receipt(self._count, came_s), self._count + 1
            yield frame

    def _continued(self, again: Opened) -> Iterator[Frame]:
        """Frames and packets of a source that was opened again, with times as if it had never stopped."""
        assert self._first is not None
        before, now = self._before.input, again.input
        video, time_base = before.info.video, now.info.video.time_base
        first = next(again.frames)
        if (*first.size, first.layout) != (video.width, video.height, video.layout):
            raise InputError(
                f"{self.source.name}: the frame size or pixel format changed after reconnecting (now "
                f"{first.size[0]}x{first.size[1]}); restart the command"
            )
        passed_s = Fraction(time.monotonic() - self._first[1]).limit_denominator(1000)
        begin_s = max(
            self._first[0] * video.time_base + passed_s, self._last * video.time_base + 1 / video.average_rate
        )
        shift_s = begin_s - first.pts * time_base
        packets, self._set_aside = self._set_aside, []
        for packet in packets:
            if packet.stream_index < len(now.container.streams):
                packet.stream = now.container.streams[packet.stream_index]
                before.tracks.add(packet)
        for frame in chain([first], again.frames):
            for packet in now.tracks.take_until(None):
                ticks = round(shift_s / packet.time_base)
                packet.pts, packet.dts = (None if t is None else t + ticks for t in (packet.pts, packet.dts))
                before.tracks.add(packet)
            yield replace(frame, pts=round((frame.pts * time_base + shift_s) / video.time_base))
