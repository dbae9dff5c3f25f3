"""Find out whether the clock of a transport or program stream jumps, and how long such a file really is.

FFmpeg takes the duration from the first and the last timestamp, and seeks by bisection. Both are wrong after a jump.
Reading all packets would be slow for a large file, so that is done only if samples of its timestamps are irregular.
"""

import logging
import os
from dataclasses import dataclass
from fractions import Fraction
from functools import lru_cache
from pathlib import Path

from stabilize.files.clock_repair import SENDER_CLOCK_DEMUXERS, ClockRepair
from stabilize.files.clock_samples import may_have_jumps
from stabilize.video.decode.container import keep_stored_times, open_container, pick_video, read_packets

logger = logging.getLogger(__name__)

_FIRST_PACKETS = 240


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
def _repaired_length(path: Path, *_state: int) -> RepairedLength | None:
    if not may_have_jumps(path):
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
