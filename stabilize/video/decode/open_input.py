"""Reopen a probed video, for one reader, or for a reader and a writer that share it."""

import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

from stabilize.errors import InputError
from stabilize.video.decode.container import open_container
from stabilize.video.probe import MediaInfo
from stabilize.video.tracks import PassedTracks


@dataclass(frozen=True, slots=True)
class OpenInput:
    """An open video. One reader reads it once from the beginning and passes packets of other tracks to the writer."""

    info: MediaInfo
    """Result of `probe`, which still holds."""
    container: Any
    """PyAV's input container; None: there is none, as for a pipe of plain frames."""
    tracks: PassedTracks = field(default_factory=PassedTracks)
    """Packets of other tracks that wait for the writer."""
    demux: Callable[..., Iterator[Any]] | None = None
    """Yields its packets in place of `container.demux`: live video is more than that can read."""
    skips: Callable[[Any], bool] = lambda _: False
    """Says of each video packet whether to leave it undecoded, as live video does to catch up."""
    first_packets: tuple[Any, ...] = ()
    """Of live video, which cannot be read again: the first packets of the other tracks, to try the output with."""


@contextmanager
def reopen(info: MediaInfo, *, without_frames: bool = False) -> Iterator[OpenInput]:
    """Open a probed video again. Raises `InputError` if the file has changed since.

    `without_frames` saves the time in which FFmpeg decodes a frame, for a caller that needs only the other tracks.
    """
    with open_container(info.path, {"skip_frame": "all"} if without_frames else None) as container:
        kinds = [stream.type or "unknown" for stream in container.streams]
        check_unchanged(info, os.stat(info.path).st_size == info.size_bytes and kinds == [t.kind for t in info.tracks])
        yield OpenInput(info, container)


def check_unchanged(info: MediaInfo, unchanged: bool) -> None:
    """Raise `InputError` if the file has changed since it was probed."""
    if not unchanged:
        raise InputError(f"{info.path}: changed or replaced during processing; run again when the file is complete")
