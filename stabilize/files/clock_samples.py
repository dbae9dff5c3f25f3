"""Sample the timestamps of a transport or program stream, to rule out a jump of its clock without reading it whole."""

import os
import re
from pathlib import Path
from typing import BinaryIO

from stabilize.files.clock_repair import JUMP_S_MIN

SAMPLES_MIN = 128  # spread evenly over a file; there are more if they would be further apart than a jump
_CHUNK_BYTES, _SEARCH_BYTES_MAX = 1 << 16, 16 << 20
# The header of a video packet (ISO/IEC 13818-1, 2.4.3.6), with a DTS after its PTS, or with a PTS alone.
_PES_HEADER = re.compile(rb"\x00\x00\x01[\xe0-\xef]..[\x80-\xbf](?:[\xc0-\xff].{6}|[\x80-\xbf].)(.{5})", re.DOTALL)
_PES_HEADER_BYTES, _PES_TICKS_PER_S = 19, 90_000


def may_have_jumps(path: Path) -> bool:
    """Return whether the clock of a transport or program stream may restart or jump. Raises OSError."""
    with path.open("rb") as file:
        return not _has_regular_samples(file, os.fstat(file.fileno()).st_size)


def _has_regular_samples(file: BinaryIO, size_bytes: int) -> bool:
    """Return whether the video's timestamps increase without a jump at all places that are sampled."""
    hop_max = hop = max(size_bytes // SAMPLES_MIN, 1)
    last = _next_timestamp(file, 0)
    while last is not None:
        position, last_s = last
        sample = _next_timestamp(file, position + hop)
        if sample is None and hop == 1:
            return size_bytes - position < _SEARCH_BYTES_MAX
        if sample is not None and 0 <= sample[1] - last_s <= JUMP_S_MIN:
            last, hop = sample, min(2 * hop, hop_max) if sample[1] - last_s < JUMP_S_MIN / 2 else hop
        elif hop == 1 or (sample is not None and sample[1] < last_s):
            return False
        else:
            hop //= 2
    return False


def _next_timestamp(file: BinaryIO, start: int) -> tuple[int, float] | None:
    """Return the position of the first video packet from `start` on, and its decoding time in s."""
    for position in range(start, start + _SEARCH_BYTES_MAX, _CHUNK_BYTES):
        file.seek(position)
        chunk = file.read(_CHUNK_BYTES + _PES_HEADER_BYTES)
        if header := _PES_HEADER.search(chunk):
            bits = int.from_bytes(header[1])  # 3, 15 and 15 bits of the time, each followed by a marker bit
            ticks = (bits >> 33 & 0x7) << 30 | (bits >> 17 & 0x7FFF) << 15 | bits >> 1 & 0x7FFF
            return position + header.start(), ticks / _PES_TICKS_PER_S
        if len(chunk) < _CHUNK_BYTES:
            break
    return None
