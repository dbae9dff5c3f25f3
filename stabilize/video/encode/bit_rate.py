"""Resolve the `encode.bitrate` setting, which may ask for the bit rate of the input."""

import os
from functools import lru_cache
from pathlib import Path

from stabilize.errors import UsageError
from stabilize.notes.messages import Message, Option
from stabilize.settings import EncodeConfig
from stabilize.settings.output import BIT_RATE_MAX, BIT_RATE_MIN, parse_bit_rate
from stabilize.video.decode.container import open_container, read_packets
from stabilize.video.probe import MediaInfo

_STEP_MAX_S = 10  # a longer step between packets is a discontinuity of the clock


def target_bit_rate(config: EncodeConfig, info: MediaInfo) -> int | None:
    """Return the requested average video bit rate in bit/s, or None for constant quality.

    `input` is the average of the whole input file, whatever the size, frame rate or time range of the output.
    Raises UsageError if the input has no measurable bit rate, as in a live stream.
    """
    if config.bitrate != "input":
        return None if config.bitrate is None else parse_bit_rate(config.bitrate)
    measured = None
    if os.path.isfile(info.path):
        measured = _measure_bit_rate(info.path, info.video.index, os.stat(info.path).st_mtime_ns)
    if measured is None:
        raise UsageError(
            Message(
                Option("--bitrate", "input"), f": the bit rate of {info.path.name} is unknown; give a value, such as 8M"
            )
        )
    return min(max(measured, BIT_RATE_MIN), BIT_RATE_MAX)


@lru_cache(maxsize=16)  # a run plans its output more than once; the modification time invalidates an entry
def _measure_bit_rate(path: Path, index: int, _mtime_ns: int) -> int | None:
    """Return the average bit rate of a stream in bit/s, or None if it has no duration."""
    with open_container(path) as container:
        stream = container.streams[index]
        context = stream.codec_context
        if container.format.name.startswith("mov") and stream.frames and context.bit_rate:
            return int(context.bit_rate)  # from the sample table; other headers have no rate, or a nominal one
        size = packets = steps = 0
        duration_s, last_s = 0.0, None
        for packet in read_packets(container, stream):
            size, packets = size + packet.size, packets + 1
            time_s = None if packet.dts is None else packet.dts * float(packet.time_base)
            if time_s is not None and last_s is not None and 0 <= time_s - last_s < _STEP_MAX_S:
                duration_s, steps = duration_s + time_s - last_s, steps + 1
            last_s = time_s
    return round(8 * size / packets * steps / duration_s) if duration_s else None
