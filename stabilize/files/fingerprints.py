"""Identify footage by its content. `batch` and `score` both know a sequence by these hashes of its images."""

import os
from pathlib import Path

from stabilize.files.errors import ReadError, reason
from stabilize.files.image_decoding import PICTURE_BYTES_MAX
from stabilize.files.images import is_image
from stabilize.files.reading import PathLike, local_file
from stabilize.files.videos import hash_of_ends

SAMPLE_BYTES = 1 << 20  # at each end of a video


def size_and_hash(path: PathLike, size_bytes: int | None = None, *, ends_only: bool = False) -> tuple[int, str]:
    """Return the size and the hexadecimal hash of a file, or of its first `size_bytes`.

    The hash covers both ends of a video. Unless `ends_only`, it covers all of an image, because retouching an
    uncompressed one changes neither its size nor its ends.

    Raises ReadError unless it is a readable, regular file. Only an image may be empty: it counts as damaged.
    """
    try:
        with local_file(path, may_be_empty=is_image(Path(path))).open("rb") as file:
            end = file.seek(0, os.SEEK_END)
            size = end if size_bytes is None else min(end, size_bytes)
            is_whole = is_image(Path(path)) and not ends_only
            half = (min(size, PICTURE_BYTES_MAX) + 1) // 2
            sha256 = hash_of_ends(file, size, max(SAMPLE_BYTES, half) if is_whole else SAMPLE_BYTES)
    except OSError as error:
        raise ReadError(f"{os.fspath(path)}: cannot be read ({reason(error)})") from error
    return size, sha256
