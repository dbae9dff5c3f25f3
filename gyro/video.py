"""Opening a video by `stabilize.files.videos`, with the errors of this package."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import av

from stabilize.files.videos import is_cover, open_video, pick_video
from stabilize.gyro.errors import InputError, file_errors


@contextmanager
def video_container(path: Path | str, options: dict[str, str] | None = None) -> Iterator[Any]:
    """Open the container of a local video and close it at the end. Raises InputError where it cannot be opened, and for
    FFmpeg's errors inside the block."""
    with file_errors():
        container = open_video(path, options)
    try:
        with container:
            yield container
    except (av.FFmpegError, UnicodeDecodeError) as error:
        raise InputError(f"{path}: cannot be decoded ({error})") from error


@file_errors()
def video_stream(container: Any, path: Path | str) -> Any:
    """Return the video stream, without frame threads: they can deadlock where decoding stops early."""
    stream = pick_video(container, path)
    stream.codec_context.thread_type = "SLICE"
    return stream


def select_tracks(container: Any, tracks: list[Any]) -> Any:
    """Make a container skip the packets of all other tracks. Return its first video stream, or None."""
    for stream in container.streams:
        if stream not in tracks:
            stream.discard = av.stream.Discard.all  # or an hour of video would be read
    return next((s for s in container.streams.video if not is_cover(s) and s.codec_context is not None), None)
