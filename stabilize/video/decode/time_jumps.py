"""Find out whether the clock of a transport or program stream jumps, and how long such a file really is.

FFmpeg takes the duration from the first and the last timestamp, and seeks by bisection. Both are wrong after a jump.
Reading all packets would be slow for a large file, so that is done only if samples of its timestamps are irregular.
"""

import logging
import os
import re
from dataclasses import dataclass
from fractions import Fraction
from functools import lru_cache
from pathlib import Path
from typing import BinaryIO

from stabilize.files.clock_repair import JUMP_S_MIN, SENDER_CLOCK_DEMUXERS, ClockRepair
from stabilize.video.decode.container import keep_stored_times, open_container, pick_video, read_packets

logger = logging.getLogger(__name__)

SAMPLES_MIN = 128  # spread evenly over a file; there are more if they would be further apart than a jump
_FIRST_PACKETS = 240
_CHUNK_BYTES, _SEARCH_BYTES_MAX = 1 << 16, 16 << 20
# The header of a video packet (ISO/IEC 13818-1, 2.4.3.6), with a DTS after its PTS, or with a PTS alone.
_PES_HEADER = re.compile(rb"\x00\x00\x01[\xe0-\xef]..[\x80-\xbf](?:[\xc0-\xff].{6}|[\x80-\xbf].)(.{5})", re.DOTALL)
_PES_HEADER_BYTES, _PES_TICKS_PER_S = 19, 90_000


@dataclass(frozen=True, slots=True)
class RepairedLength:
    """The extent of a file on the timeline that `ClockRepair` gives it."""

    end_s: Fraction
    """When the video ends."""
    frames: int
    """The number of video packets."""
    first_dts: tuple[int, ...]
    """The decoding times of the first ones, which show whether the frame rate varies."""


def repaired_length(path: Path, demuxer: str) -> RepairedLength | None:
    """Return the length of a file whose clock jumps, and None for any other. Raises InputError and OSError."""
    if demuxer not in SENDER_CLOCK_DEMUXERS:
        return None
    state = os.stat(path)
    return _repaired_length(Path(os.path.abspath(path)), state.st_size, state.st_ino, state.st_mtime_ns)


@lru_cache(maxsize=16)  # a run probes its input more than once; the state of the file invalidates an entry
def _repaired_length(path: Path, size_bytes: int, *_state: int) -> RepairedLength | None:
    with path.open("rb") as file:
        if _has_regular_samples(file, size_bytes):
            return None
    with open_container(path) as container:
        stream = pick_video(container, path)
        repair, end, frames = ClockRepair(stream), 0, 0
        first_dts: list[int] = []
        keep_stored_times(container)
        for packet in repair.repair(read_packets(container)):
            if packet.stream_index == stream.index:
                duration = packet.duration or 0
                delay = duration if stream.codec_context.has_b_frames else 0  # a program stream omits many PTS
                shown = max(packet.pts or 0, (packet.dts or 0) + delay)
                end, frames = max(end, shown + duration), frames + 1
                if packet.dts is not None and frames <= _FIRST_PACKETS:
                    first_dts.append(packet.dts)
        logger.info("restarts or jumps of the timestamps, which are closed in all tracks: %d", repair.jumps)
        return RepairedLength(end * Fraction(stream.time_base), frames, tuple(first_dts)) if repair.jumps else None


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
