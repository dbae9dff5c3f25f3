"""Vectorised access to binary packets, so that one NumPy operation decodes the same field of many frames."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

import numpy as np
from numpy.typing import DTypeLike, NDArray

from stabilize.gyro.log import Float
from stabilize.gyro.readers.clock import Index

BATCH_PACKETS, BATCH_BYTES = 1000, 1 << 21  # a batch ends at whichever it reaches first
PADDING_BYTES = 64  # zeros after the last packet, so that a field can be read before its length is checked


class PackedBytes:
    """Packets in one buffer. `start` and `stop` (packets,) are their byte offsets."""

    def __init__(self, packets: Sequence[bytes]) -> None:
        lengths = np.array([len(packet) for packet in packets], np.intp)
        self.data = b"".join([*packets, bytes(PADDING_BYTES)])
        self.stop: Index = np.cumsum(lengths)
        self.start: Index = self.stop - lengths

    def read(self, offsets: Index, dtype: DTypeLike, count: int = 1) -> NDArray[Any]:
        """Return `count` consecutive values at each of the byte offsets (n,), as (n, count)."""
        size = np.dtype(dtype).itemsize * count
        windows: NDArray[Any] = np.ndarray(len(self.data) - size + 1, f"V{size}", self.data, strides=(1,))
        return np.asarray(windows[offsets].view(dtype).reshape(-1, count))


def packet_batches(
    packets: Iterable[tuple[float, bytes]], first_count: int | None = None
) -> Iterator[tuple[Float, list[bytes]]]:
    """Group (time, content) pairs into batches of times and contents. The first has at most `first_count` packets."""
    times_s: list[float] = []
    contents: list[bytes] = []
    size, count_max = 0, first_count or BATCH_PACKETS
    for time_s, content in packets:
        times_s.append(time_s)
        contents.append(content)
        size += len(content)
        if len(contents) >= count_max or size >= BATCH_BYTES:
            yield np.array(times_s), contents
            times_s, contents, size, count_max = [], [], 0, BATCH_PACKETS
    if contents:
        yield np.array(times_s), contents
