"""Carry closed captions (CEA-608 and 708 in ATSC A/53 user data) from decoded frames to encoded ones."""

from collections import deque
from collections.abc import Iterable, Iterator
from dataclasses import replace
from fractions import Fraction
from typing import Any

from av.sidedata.sidedata import SideDataContainer
from av.sidedata.sidedata import Type as SideData

from stabilize.video.frame import Frame
from stabilize.video.metadata.sei import add_sei

_SEI_REGISTERED_USER_DATA = 4
_A53_HEADER = b"\xb5\x00\x31GA94\x03"  # country and provider codes of ITU-T T.35, ATSC's identifier, type of `cc_data`
_PROCESS_FLAG, _VALID_FLAG = 0x40, 0x04  # in the count of the entries, and in each entry
_MARKER = b"\xff"
_ENTRY_BYTES = 3
_FRAME_BYTES_MAX = 31 * _ENTRY_BYTES  # the count has five bits


def frame_captions(frame: Any) -> bytes:
    """Return the caption data of an av.VideoFrame."""
    try:
        # `frame.side_data` would make a reference cycle, which keeps the pixels until the next garbage collection.
        side_data = SideDataContainer(frame)  # type: ignore[call-arg]  # missing in PyAV's stub
    except ValueError:  # see `frame_side_data`
        return b""
    return bytes(side_data[SideData.A53_CC]) if SideData.A53_CC in side_data else b""


def add_captions(encoded: bytes, codec: str, captions: bytes) -> bytes:
    """Return an encoded frame with caption data, if its codec is one of `SEI_CODECS`."""
    entries = captions[:_FRAME_BYTES_MAX]
    count = bytes([_PROCESS_FLAG | len(entries) // _ENTRY_BYTES, 0])
    return add_sei(encoded, codec, {_SEI_REGISTERED_USER_DATA: _A53_HEADER + count + entries + _MARKER})


class CaptionRelay:
    """Moves the captions of input frames to the output frames that are shown at their time.

    `ticks` is the input's time base in that of the output. The two ends may be in different threads.
    """

    def __init__(self, ticks: Fraction = Fraction(1)) -> None:
        self._ticks = ticks
        self._queue: deque[tuple[Fraction, bytes]] = deque()

    def collect(self, frames: Iterable[Frame]) -> Iterator[Frame]:
        """Yield the input frames, and remember their captions."""
        for frame in frames:
            if frame.captions:
                self._queue.append((frame.pts * self._ticks, frame.captions))
            yield frame

    def attach(self, frames: Iterable[Frame]) -> Iterator[Frame]:
        """Yield the output frames with the captions up to their time. Those before the first frame are skipped."""
        for number, frame in enumerate(frames):
            captions = b""
            while self._queue and self._queue[0][0] <= frame.pts:
                time, data = self._queue.popleft()
                captions += data if number or time == frame.pts else b""
            if len(captions) > _FRAME_BYTES_MAX:  # at a lower frame rate, only the padding does not fit
                captions = _without_padding(captions)
            yield replace(frame, captions=captions) if captions else frame


def _without_padding(captions: bytes) -> bytes:
    entries = (captions[at : at + _ENTRY_BYTES] for at in range(0, len(captions), _ENTRY_BYTES))
    return b"".join(entry for entry in entries if entry[0] & _VALID_FLAG)
