"""Notice an edit in the middle of an input video, which leaves its size and its ends, and so its key, unchanged.

A record holds the file's times and a checksum of all its bytes. Equal times spare reading the file again. Other times
may only mean that the card was copied, so the checksum then decides.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from stabilize.batches.jobs import Job
from stabilize.errors import InputError
from stabilize.files.errors import reason
from stabilize.files.images import is_image
from stabilize.storage.checkpoints import checksum


class VideoState(NamedTuple):
    """One video file of a clip. The ledger stores it as a list."""

    size_bytes: int
    mtime_ns: int
    ctime_ns: int
    """It changes even if an editor restores the modification time."""
    crc32: int


class VideoStates:
    """The states of the videos of one batch. No file is read twice unless it has changed."""

    def __init__(self) -> None:
        self._checksums: dict[tuple[Path, int, int, int], int] = {}

    def get(self, job: Job, recorded: Sequence[Sequence[int]] = ()) -> list[VideoState]:
        """Return the state of each video of a job, given those of its last result. Raises InputError.

        Images have none, because the key covers their whole content.
        """
        videos = [file for file in job.files if not is_image(file)]
        for video, (size_bytes, mtime_ns, ctime_ns, crc32) in zip(videos, recorded, strict=False):
            self._checksums.setdefault((video, size_bytes, mtime_ns, ctime_ns), crc32)
        return [self._state(video) for video in videos]

    def _state(self, video: Path) -> VideoState:
        try:
            status = video.stat()
            key = video, status.st_size, status.st_mtime_ns, status.st_ctime_ns
            if key not in self._checksums:
                self._checksums[key] = checksum(video)
        except OSError as error:
            raise InputError(f"{video}: cannot be read ({reason(error)})") from error
        return VideoState(*key[1:], self._checksums[key])


def is_edited(states: Sequence[VideoState], recorded: Sequence[Sequence[int]]) -> bool:
    """Return whether a video has its recorded size, but other content."""
    return any(
        now.size_bytes == before.size_bytes and now.crc32 != before.crc32
        for now, before in zip(states, map(VideoState._make, recorded), strict=False)
    )
