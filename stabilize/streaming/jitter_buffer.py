"""Hold the packets of a network source until they are processed, and say when processing has fallen behind.

A network delivers in bursts: after a stall, or one HLS segment at a time. The length of the queue therefore does not
show whether the machine keeps up. What counts is the *lag*, the time that processing has lost against real time. Up to
`LAG_MAX_S`, nothing is dropped. Beyond it, `Feed` drops decoded frames. If decoding alone is too slow, the lag grows
further, and the packets up to a later key frame are skipped.

The packets are compressed, so half a minute of them takes less memory than a second of decoded frames.
"""

import threading
from collections import deque
from collections.abc import Iterator
from fractions import Fraction
from time import monotonic
from typing import Any, NamedTuple

LAG_MAX_S = 5.0  # outlasts a slow start, or a short stall of the machine or the output
SKIPPING_LAG_S = 7.0
# A full buffer reads nothing, so that a sender that is faster than real time waits. HLS starts with three segments.
DURATION_MAX_S, BYTES_MAX = 30.0, 256 << 20
PACKET_OVERHEAD_BYTES = 1024  # of the objects around a packet's data
INTERVAL_MAX_S = 5.0  # between two frames; a longer one is a jump of the timestamps


class _Entry(NamedTuple):
    packet: Any
    size_bytes: int
    arrival_s: float
    interval_s: Fraction
    """Since the previous packet of the video; 0 for the other tracks."""
    is_video: bool
    is_key_frame: bool


class JitterBuffer:
    """A bounded queue of packets, which its own thread fills from the first call of `start` or `demux` on.

    Args:
        packets: Those of all tracks, as they arrive.
        video_index: The track whose frames are processed.
        interval_s: The nominal interval of its frames, for packets without a usable timestamp.
        is_recorded: Whether the source is a finished video. That can wait, as can the rest of a stream that has ended.
    """

    def __init__(self, packets: Iterator[Any], video_index: int, interval_s: Fraction, *, is_recorded: bool) -> None:
        self.is_recorded = is_recorded
        self.skipped = 0
        """The number of video packets that were not decoded."""
        self.arrival_s = monotonic()
        """When the video packet arrived that was taken last, by `time.monotonic`."""
        self._packets, self._video_index, self._nominal_interval_s = packets, video_index, interval_s
        self._queue: deque[_Entry] = deque()
        self._size_bytes, self._duration_s, self._key_frames = 0, Fraction(0), 0  # of the queue
        self._last_time_s: Fraction | None = None
        self._lag_s, self._taken_s = 0.0, monotonic()
        self._is_skipping = False
        self._resumed_pts: int | None = None  # of the key frame after a skip, while earlier frames follow it
        self._error: BaseException | None = None
        self._has_ended = self._is_stopped = False
        self._changed = threading.Condition()
        self._thread = threading.Thread(target=self._fill, name="stabilize-packets", daemon=True)

    @property
    def is_late(self) -> bool:
        """Whether processing is so far behind the source that frames have to be dropped."""
        return self._lag_s > LAG_MAX_S

    def start(self) -> None:
        """Begin to read, unless that has begun."""
        with self._changed:
            if not self._is_stopped and self._thread.ident is None:
                self._thread.start()

    def demux(self, streams: Any = None) -> Iterator[Any]:
        """Yield the packets of these streams, or of all. Raises what the source raises, after the packets before it."""
        wanted = None if streams is None else {stream.index for stream in streams}
        self.start()
        while (entry := self._take()) is not None:
            if wanted is None or entry.packet.stream_index in wanted:
                yield entry.packet
        if self._error is not None:
            raise self._error

    def skips(self, packet: Any) -> bool:
        """Return whether the video packet that was taken last is to be left undecoded, and count it if so."""
        was_skipping = self._is_skipping
        if packet.is_keyframe or not was_skipping:
            self._is_skipping = self._lag_s > SKIPPING_LAG_S and self._key_frames > 0
        # In an open group of pictures, the frames that are shown before the key frame depend on the skipped ones.
        is_leading = None not in (packet.pts, self._resumed_pts) and packet.pts < self._resumed_pts
        if not is_leading:
            self._resumed_pts = packet.pts if was_skipping and not self._is_skipping else None
        is_skipped = self._is_skipping or is_leading
        self.skipped += is_skipped
        return is_skipped

    def stop(self) -> None:
        """Discard the packets, and read no more."""
        with self._changed:
            self._is_stopped = True
            self._queue.clear()
            self._changed.notify_all()

    def join(self) -> None:
        """Wait until the last read after `stop` has returned. Only then may the container be closed."""
        if self._thread.is_alive():
            self._thread.join()

    def _fill(self) -> None:
        try:
            for packet in self._packets:
                if not self._put(self._entry(packet)):
                    break
        except BaseException as error:  # noqa: BLE001 - raised again by `demux`
            self._error = error
        with self._changed:
            self._has_ended = True
            self._changed.notify_all()

    def _entry(self, packet: Any) -> _Entry:
        is_video = packet.stream_index == self._video_index
        interval_s = self._interval_s(packet) if is_video else Fraction(0)
        size_bytes = packet.size + PACKET_OVERHEAD_BYTES
        return _Entry(packet, size_bytes, monotonic(), interval_s, is_video, is_video and packet.is_keyframe)

    def _interval_s(self, packet: Any) -> Fraction:
        """Return the time from the previous video packet, in decoding order."""
        time_s = None if packet.dts is None else packet.dts * packet.time_base
        last_s, self._last_time_s = self._last_time_s, time_s
        if time_s is None or last_s is None or not 0 < time_s - last_s <= INTERVAL_MAX_S:
            return self._nominal_interval_s
        return Fraction(time_s - last_s)

    def _put(self, entry: _Entry) -> bool:
        """Append an entry as soon as there is room. Return False if the buffer was stopped."""
        with self._changed:
            while not self._is_stopped and (self._size_bytes >= BYTES_MAX or self._duration_s >= DURATION_MAX_S):
                self._changed.wait()
            if not self._is_stopped:
                self._queue.append(entry)
                self._count(entry, 1)
            return not self._is_stopped

    def _take(self) -> _Entry | None:
        """Wait for the next entry; None at the end."""
        with self._changed:
            self._changed.wait_for(lambda: self._queue or self._has_ended or self._is_stopped)
            if not self._queue:
                return None
            entry = self._queue.popleft()
            self._count(entry, -1)
        if entry.is_video:
            self._update_lag(entry)
        return entry

    def _count(self, entry: _Entry, sign: int) -> None:
        self._size_bytes += sign * entry.size_bytes
        self._duration_s += sign * entry.interval_s
        self._key_frames += sign * entry.is_key_frame
        self._changed.notify_all()

    def _update_lag(self, entry: _Entry) -> None:
        """Add the time that was lost on one frame. Time before its arrival was lost by the network, and is no lag."""
        now_s = monotonic()
        lost_s = now_s - self._taken_s - float(entry.interval_s)
        waited_s = now_s - entry.arrival_s
        can_wait = self.is_recorded or (self._has_ended and self._error is None)
        self._lag_s = 0.0 if can_wait else min(max(self._lag_s + lost_s, 0.0), waited_s)
        self._taken_s, self.arrival_s = now_s, entry.arrival_s
