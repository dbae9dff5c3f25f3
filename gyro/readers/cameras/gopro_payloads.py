"""The payloads of a GoPro recording: packets of an MP4's GPMF track, or elements of a bare file."""

import math
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from stabilize.files import read_bytes
from stabilize.gyro.errors import LogError, file_errors

MAX_TRACK_BYTES = 1 << 30  # of a video, read payload by payload
MAX_RAW_BYTES = 1 << 28  # of a bare file, read at once: an hour and a half of the highest data rate
# By default FFmpeg starts each track of a trimmed file at its first whole packet, which moves GPMF by up to a second.
_EXACT_EDITS = {"advanced_editlist": "0"}


@dataclass(frozen=True, slots=True)
class VideoTrack:
    """What the container states of the frames."""

    first_frame_s: float | None
    """Time of the first one that is shown, on the clock of the payloads."""
    size: tuple[int, int]
    rate_hz: float
    frames: int = 0
    """0 where the container does not state it."""


@dataclass(frozen=True, slots=True)
class Payload:
    """About one second of GPMF."""

    data: bytes
    time_s: float | None = None
    """Time in the video; None in a bare file."""
    video: VideoTrack | None = None
    """None where the file has no frames."""


def video_payloads(path: Path) -> Iterator[Payload]:
    """Yield the packets of the GPMF track of a local video. Raises InputError where it cannot be opened."""
    from stabilize.gyro.video import select_tracks, video_container

    with video_container(path, _EXACT_EDITS) as container:
        tracks = [s for s in container.streams if s.type == "data" and "MET" in s.metadata.get("handler_name", "")]
        stream = select_tracks(container, tracks)
        video, lead_s = (None, 0.0) if stream is None else (_video_track(stream), _lead_s(stream))
        total = 0
        for packet in container.demux(tracks) if tracks else ():
            data = bytes(packet)
            total += len(data)
            if total > MAX_TRACK_BYTES:
                raise LogError(f"more than {MAX_TRACK_BYTES >> 20} MiB of GPMF")
            if data.startswith(b"DEVC"):
                yield Payload(
                    data, None if packet.pts is None else float(packet.pts * packet.time_base) - lead_s, video
                )


def _video_track(stream: Any) -> VideoTrack:
    first_s = None if stream.start_time is None else max(float(stream.start_time * stream.time_base), 0.0)
    context = stream.codec_context
    return VideoTrack(first_s, (context.width, context.height), float(stream.average_rate or 0), stream.frames)


def _lead_s(stream: Any) -> float:
    """Return the time from an edit to the first frame that it shows. A decoder gives that frame the time 0."""
    start, rate = (stream.start_time or 0) * stream.time_base, stream.average_rate
    return float(start + math.ceil(-start * rate) / rate) if start < 0 and rate else 0.0


def raw_payloads(path: Path) -> Iterator[Payload]:
    """Yield the DEVC elements of a bare file."""
    with file_errors():
        data = read_bytes(path, MAX_RAW_BYTES, "raw GPMF file")
    start = 0
    while data[start : start + 4] == b"DEVC" and start + 8 <= len(data):
        length = data[start + 5] * int.from_bytes(data[start + 6 : start + 8])
        end = start + 8 + (length + 3) // 4 * 4
        yield Payload(data[start:end])
        start = end
