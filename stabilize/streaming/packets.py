"""The packets of video that can be read only once: what was looked at first comes again, and damage ends nothing."""

import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import chain, islice
from typing import Any

import av
from av.stream import Discard

from stabilize.errors import InputError
from stabilize.streaming.newest import SilenceError
from stabilize.video.probe import Sample

NO_FRAME_YET_S = 0.005  # until a camera that has none yet is asked again
DAMAGE_MAX = 100  # refusals in a row after which nothing more is expected
FIRST_BYTES_MAX = 256 << 20  # in which something must be seen


class LivePackets:
    """Reads packets of a container, through `retime`, which puts them on the output's timeline.

    Where the stream `breaks_off`, that is an InputError, and not its end.
    """

    def __init__(
        self, container: Any, name: str, breaks_off: bool, retime: Callable[[Iterator[Any]], Iterator[Any]] = iter
    ) -> None:
        self._name, self._breaks_off = name, breaks_off
        self._packets = retime(self._read(container))
        self._again: deque[Any] = deque()

    def look_ahead(self) -> Iterator[Any]:
        """Packets that `demux` yields once more, up to a limit."""
        size = 0
        for packet in self._packets:
            self._again.append(packet)
            yield packet
            size += packet.size
            if size > FIRST_BYTES_MAX:
                return

    def first_packets(self, stream: Any) -> Iterator[Any]:
        """Yield the packets of a stream from its beginning, without consuming them."""
        return self._of({stream.index}, chain(tuple(self._again), self.look_ahead()))

    def late_tracks(self, indices: set[int], packets_max: int) -> set[int]:
        """Return those of the tracks that have no packet among the first ones. Reads only until all have one."""
        late = indices - {packet.stream_index for packet in self._again}
        more = islice(self.look_ahead(), packets_max)
        while late and (packet := next(more, None)) is not None:
            late.discard(packet.stream_index)
        return late

    def seen_packets(self, except_index: int) -> tuple[Any, ...]:
        """Return the packets that were looked at so far, except those of one stream."""
        return tuple(packet for packet in self._again if packet.stream_index != except_index)

    def demux(self, streams: Any = None) -> Iterator[Any]:
        """All packets of these streams, or of all."""
        wanted = None if streams is None else {stream.index for stream in streams}
        while self._again:
            yield from self._of(wanted, [self._again.popleft()])
        yield from self._of(wanted, self._packets)

    @staticmethod
    def _of(wanted: set[int] | None, packets: Any) -> Iterator[Any]:
        return (packet for packet in packets if wanted is None or packet.stream_index in wanted)

    def _read(self, container: Any) -> Iterator[Any]:
        refused = 0
        while True:
            try:
                for packet in container.demux([s for s in container.streams if s.discard != Discard.all]):
                    refused = 0
                    if packet.size:
                        yield packet
                return
            except av.BlockingIOError:  # AVFoundation: no frame yet
                time.sleep(NO_FRAME_YET_S)
            except av.InvalidDataError:
                refused += 1
                if refused > DAMAGE_MAX:
                    return
            except (av.ExitError, av.TimeoutError):  # silent for as long as it was opened for
                raise SilenceError(self._name) from None  # FFmpeg's own errors quote the whole URL
            except av.FFmpegError as error:
                if not self._breaks_off:
                    raise
                raise InputError(f"{self._name}: the stream was interrupted ({str(error.strerror).lower()})") from None


def first_frame(packets: LivePackets, stream: Any, name: str) -> Sample:
    """Decode the first frame, to say what it is. Raises InputError where there is none."""
    decoder = stream.codec_context
    decoder.thread_type = "SLICE"  # threads for whole frames would each hold one back
    for packet in chain(packets.first_packets(stream), (None,)):
        with suppress(av.FFmpegError):  # begun in the middle, or damaged
            frame = next(iter(decoder.decode(packet)), None)
            if frame is not None:
                decoder.flush_buffers()
                return Sample(frame, frame, [])
    raise InputError(f"{name}: no decodable frame was received")
