"""Write frames as an image sequence, such as out%04d.png."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from itertools import chain, count
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from stabilize.errors import OutputError, UsageError, file_errors
from stabilize.files.images import expand_pattern
from stabilize.files.writing import write_bytes
from stabilize.notes import files as notes
from stabilize.notes import output as output_notes
from stabilize.notes.note import Note
from stabilize.text.messages import Message, Option
from stabilize.video.buffers import frame_to_ndarray
from stabilize.video.frame import Frame
from stabilize.video.image_sequence import numbered
from stabilize.video.probe import VideoInfo

DEEP_SUFFIXES = (".png", ".tif", ".tiff", ".jp2")  # formats with up to 16 bits
ALPHA_SUFFIXES = (".png", ".tif", ".tiff")
FLAT_SUFFIXES = (".jpg", ".jpeg")


class ImageSequenceWriter:
    """Writes each frame to its own file, upright, with the video's channels and depth where the format holds them.

    `numbers` are the frame numbers of an input sequence; by default they start at 1. Raises UsageError for an
    unsupported image format, OutputError if files of the sequence exist.
    """

    warnings: tuple[str, ...] = ()

    def __init__(self, pattern: Path, video: VideoInfo, numbers: Sequence[int] = (), overwrite: bool = False) -> None:
        suffix = pattern.suffix.lower()
        if suffix not in (*DEEP_SUFFIXES, *FLAT_SUFFIXES):
            raise UsageError(f"{pattern}: image sequences must be one of {', '.join((*DEEP_SUFFIXES, *FLAT_SUFFIXES))}")
        self._pattern, self._video, self._overwrite = pattern, video, overwrite
        self._numbers = chain(numbers, count(numbers[-1] + 1 if numbers else 1))
        self.written: set[Path] = set()
        """The files so far."""
        layout = video.layout
        is_deep, has_alpha = layout.bits > 8 and suffix in DEEP_SUFFIXES, layout.has_alpha and suffix in ALPHA_SUFFIXES
        formats = ("gray", "gray16le") if len(layout.planes) == 1 else ("bgr24", "bgr48le")
        self._pix_fmt = (("bgra", "bgra64le") if has_alpha else formats)[is_deep]
        if layout.bits > 8 and not is_deep:
            self.warnings += (output_notes.image_depth_reduced(layout.bits, suffix),)
        if layout.has_alpha and not has_alpha:
            self.warnings += (output_notes.image_transparency_lost(suffix),)
        existing = None if overwrite else expand_pattern(pattern)
        if existing is not None:
            raise OutputError(
                Message(
                    f"{existing.files[0]}: already exists: use ",
                    Option("--overwrite", True),
                    " to replace it, or choose another name",
                )
            )

    def write(self, frame: Frame) -> None:
        """Write the next image. Raises OutputError."""
        colour = self._video.colour
        picture: Any = frame_to_ndarray(frame, self._pix_fmt, colour.matrix, colour.range)
        upright = np.ascontiguousarray(np.rot90(picture, -self._video.rotation // 90))
        done, data = cv2.imencode(self._pattern.suffix, upright)
        target = numbered(self._pattern, next(self._numbers))
        if not done:
            raise OutputError(f"{target}: cannot be encoded as an image")
        with file_errors():
            write_bytes(target, data.tobytes(), overwrite=self._overwrite)
        self.written.add(target)


def stale_image_warnings(pattern: Path, written: Collection[Path]) -> tuple[Note, ...]:
    """Return a warning if other files than the `written` ones match the pattern of an output sequence.

    They are not deleted: a name does not tell the tail of an earlier run from a range that was rendered separately.
    """
    found = expand_pattern(pattern)
    stale = [file for file in (found.files if found else ()) if file not in written]
    return (notes.stale_images(stale),) if stale else ()
