"""Packets of the other tracks, read from the file or passed on by the reader of the frames."""

import math
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from fractions import Fraction
from pathlib import Path
from typing import Any, Protocol

import av
from av.stream import Discard

from stabilize.video.decode.container import pick_video
from stabilize.video.decode.demuxer import Demuxer
from stabilize.video.decode.time_jumps import repaired_length

APART_S = 5.0  # between packets of the same time in a file, at most
TEXT_S = 30.0  # that a subtitle is shown, at most: one that began before a part may last into it


class TrackPackets(Protocol):
    """Packets of several tracks, in file order."""

    is_cut_short: bool
    """Whether reading ended at damage."""

    def take_until(self, time_s: Fraction | None) -> Iterator[Any]:
        """Yield and remove the packets before the first one that is later than `time_s`; None: all that are left."""
        ...


class FileTracks:
    """Packets of the tracks `indices`, read from a container that has no other reader, of a part of the file or all."""

    def __init__(self, container: Any, indices: Iterable[int], start_s: float = 0.0, stop_s: float = math.inf) -> None:
        path = Path(container.name)
        has_time_jumps = repaired_length(path, container.format.name) is not None
        self._demuxer = Demuxer(container, pick_video(container, path), has_time_jumps=has_time_jumps)
        self.is_cut_short = False
        self._stop_s = stop_s + APART_S
        if start_s > 0:
            with suppress(av.FFmpegError):  # read from the beginning
                self._demuxer.seek(max(start_s - TEXT_S, 0))
        self._packets = self._demux(container, set(indices))
        self._next = next(self._packets, None)

    def take_until(self, time_s: Fraction | None) -> Iterator[Any]:
        while self._next is not None and _is_due(self._next, time_s):
            yield self._next
            self._next = next(self._packets, None)

    def _demux(self, container: Any, indices: set[int]) -> Iterator[Any]:
        for stream in container.streams:
            if stream.index not in indices and not self._demuxer.reads_all_tracks:
                stream.discard = Discard.all
        streams = [stream for stream in container.streams if stream.index in indices]
        if not streams:
            return
        try:
            for packet in self._demuxer.packets(streams):
                if _time_s(packet) > self._stop_s:
                    return
                yield packet
        except av.FFmpegError:
            self.is_cut_short = True


class PassedTracks:
    """A queue of packets from the thread that reads the frames to the thread that writes.

    The reader is some frames ahead of the writer, and the encoder delays some more, so the packets that belong to a
    frame are usually here when the frame is written. Later ones are written later, and the muxer sorts them.
    """

    def __init__(self) -> None:
        self.is_cut_short = False
        self.indices: frozenset[int] = frozenset()
        self._queue: deque[Any] = deque()  # one thread appends, one removes: operations of a deque are atomic

    def add(self, packet: Any) -> None:
        """Add a packet of any stream; ignored unless its track is one of `indices`."""
        if packet.stream_index in self.indices:
            self._queue.append(packet)

    def take_until(self, time_s: Fraction | None) -> Iterator[Any]:
        while self._queue and _is_due(self._queue[0], time_s):
            packet = self._queue.popleft()
            if packet.stream_index in self.indices:  # it may have come before the writer chose its tracks
                yield packet


def _is_due(packet: Any, time_s: Fraction | None) -> bool:
    return time_s is None or _time_s(packet) <= time_s


def _time_s(packet: Any) -> Fraction:
    stamp = packet.dts if packet.dts is not None else packet.pts
    return Fraction(0) if stamp is None else stamp * packet.time_base
