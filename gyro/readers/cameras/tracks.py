"""The data tracks of a video file: which ones it has, their packets, and what the container states of the frames."""

import os
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np

from stabilize.gyro.errors import LogError, LogTooLongError, file_errors
from stabilize.gyro.log import Float
from stabilize.gyro.readers.cameras.mp4_boxes import track_ids
from stabilize.gyro.readers.cameras.sample_table import container_without_index, read_sample_table
from stabilize.gyro.readers.tables.table import MAX_ROWS
from stabilize.gyro.readers.text import open_log

MAX_FRAMES = 2_000_000  # with a packet each: nine hours at 60 fps
MAX_PACKET_BYTES = 1 << 22  # cameras write some kilobytes
NAME_CHARACTERS_MAX = 80
_MAKER_AND_MODEL = (
    ("com.android.manufacturer", "com.android.model"),
    ("com.apple.quicktime.make", "com.apple.quicktime.model"),
    ("make", "model"),
)


@dataclass(frozen=True, slots=True)
class DataTrack:
    """The packets of one or more data tracks, with the facts of their video."""

    packets: Iterator[tuple[float, bytes]]
    """Time in seconds and content of each packet."""
    size: tuple[int, int] | None = None
    """Width and height of the frames."""
    start_s: float = 0.0
    """Time of the first frame that is shown, on the clock of the packets."""
    frames: int | None = None
    camera: str | None = None
    """Make and model, according to the container's tags."""
    timecode: str | None = None

    def shown(self, packet_s: Float, frame_s: Float) -> Float:
        """Return those of the frames' values (n, ...) whose packets (n,) an edit list does not hide."""
        step_s = float(np.median(np.diff(packet_s))) if len(packet_s) > 1 else 1.0
        return frame_s[packet_s > self.start_s - step_s / 2]


def has_track(head: bytes, path: Path, code: bytes) -> bool:
    """Whether the file that starts with `head` is an MP4 or MOV with a track of this sample format."""
    return head[4:8] == b"ftyp" and bool(track_ids(path, code))


@contextmanager
def open_track(path: Path, code: bytes | None, *, every: bool = False) -> Iterator[DataTrack]:
    """Open the first data track with the sample format `code`, or `every` one; None accepts any format.

    Raises InputError where the file cannot be decoded, LogError where the packets exceed the limits.
    """
    from stabilize.gyro.video import select_tracks, video_container

    ids = None if code is None else track_ids(path, code)
    count_max = MAX_ROWS if every else MAX_FRAMES
    with open_log(path) as file, ExitStack() as stack:
        table = None if code is None else read_sample_table(file, code, count_max, MAX_PACKET_BYTES)
        if table and len(table.sizes) > MAX_FRAMES:  # FFmpeg's index of them would be larger than the log
            container = stack.enter_context(container_without_index(path, table))
        else:
            container = stack.enter_context(video_container(path))
        tracks = [s for s in container.streams if s.type == "data" and (ids is None or s.id in ids)]
        tracks = tracks if every else tracks[:1]
        video = select_tracks(container, tracks)
        frame_size = (video.codec_context.width, video.codec_context.height) if video else (0, 0)
        tags = {key: value for owner in (*tracks, container) for key, value in owner.metadata.items()}
        if table and tracks:
            packets = table.packets(file)
        else:
            packets = _packets(path, container.demux(tracks) if tracks else (), count_max)
        yield DataTrack(
            packets,
            frame_size if all(frame_size) else None,
            max(float(video.start_time * video.time_base), 0.0) if video and video.start_time else 0.0,
            video.frames or None if video else None,
            tagged_camera(tags),
            tags.get("timecode"),
        )


def _packets(path: Path, packets: Any, count_max: int) -> Iterator[tuple[float, bytes]]:
    with file_errors():
        left = os.path.getsize(path)
    time_bases: dict[int, tuple[int, int]] = {}  # by stream; PyAV would build a Fraction for every packet
    for count, packet in enumerate(packets):
        if (left := left - packet.size) < 0:  # a damaged index can list the same bytes again and again
            raise LogError(f"{path.name}: its data track is larger than the file")
        if packet.size > MAX_PACKET_BYTES:
            raise LogError(f"{path.name}: its data track has a packet of more than {MAX_PACKET_BYTES >> 20} MiB")
        if count > count_max:
            raise LogTooLongError(
                f"{path.name}: its data track has more than {count_max} packets; split the recording into shorter parts"
            )
        if packet.size:
            if packet.stream_index not in time_bases:
                time_bases[packet.stream_index] = packet.time_base.numerator, packet.time_base.denominator
            numerator, denominator = time_bases[packet.stream_index]
            # Some versions of FFmpeg give MXF's packets no timestamps. There is one per tick of the time base.
            ticks = count if packet.pts is None else packet.pts
            yield ticks * numerator / denominator, bytes(packet)


def tagged_camera(tags: Mapping[str, str]) -> str | None:
    """Return the make and model that a container's tags state, as phones and many cameras write them."""
    return next(
        (camera_name(tags.get(maker, ""), tags[model]) for maker, model in _MAKER_AND_MODEL if model in tags), None
    )


def camera_name(maker: str, model: str) -> str | None:
    """Join make and model, unless the model begins with the make."""
    maker, model = maker.strip(), model.strip()
    name = model if model.lower().startswith(maker.lower()) else f"{maker} {model}"
    return name.strip()[:NAME_CHARACTERS_MAX] or None
