"""Write frames as an image sequence, such as out%04d.png."""

from __future__ import annotations

import os
from collections.abc import Collection, Iterable, Sequence
from itertools import chain, count
from pathlib import Path
from typing import Any

import numpy as np

from stabilize.errors import OutputError, UsageError, file_errors
from stabilize.files.collisions import File
from stabilize.files.image_names import numbered
from stabilize.files.images import output_images
from stabilize.files.writing import write_bytes
from stabilize.notes import files as notes
from stabilize.notes import output as output_notes
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note
from stabilize.video.buffers import frame_to_ndarray
from stabilize.video.frame import Frame
from stabilize.video.image_formats import Channels
from stabilize.video.probe import VideoInfo

DEEP_SUFFIXES = (".png", ".tif", ".tiff", ".jp2")  # formats with up to 16 bits
ALPHA_SUFFIXES = (".png", ".tif", ".tiff")
FLAT_SUFFIXES = (".jpg", ".jpeg")
# The values of `--pix-fmt` that apply to images.
PIX_FMTS = {
    "gray": Channels(),
    "rgb24": Channels(has_colour=True),
    "rgba": Channels(has_colour=True, has_alpha=True),
    **dict.fromkeys(("gray16le", "gray16be"), Channels(is_deep=True)),
    **dict.fromkeys(("rgb48le", "rgb48be"), Channels(has_colour=True, is_deep=True)),
    **dict.fromkeys(("rgba64le", "rgba64be"), Channels(has_colour=True, has_alpha=True, is_deep=True)),
}


class ImageSequenceWriter:
    """Writes each frame to its own file, upright, with the video's channels and depth where the format holds them.

    `numbers` are the frame numbers of an input sequence; by default they start at 1. `channels` replace those of the
    video. `keeps_colour` says that the frames are in the colour space of the input images.
    Raises UsageError for an unsupported image format, OutputError if files of the sequence exist.
    """

    warnings: tuple[str, ...] = ()

    def __init__(
        self,
        pattern: Path,
        video: VideoInfo,
        numbers: Sequence[int] = (),
        overwrite: bool = False,
        *,
        channels: Channels | None = None,
        keeps_colour: bool = True,
    ) -> None:
        suffix = pattern.suffix.lower()
        if suffix not in (*DEEP_SUFFIXES, *FLAT_SUFFIXES):
            raise UsageError(f"{pattern}: image sequences must be one of {', '.join((*DEEP_SUFFIXES, *FLAT_SUFFIXES))}")
        self._pattern, self._video, self._overwrite = pattern, video, overwrite
        self._keeps_colour = keeps_colour
        if list(numbers) != sorted(numbers):  # a counter that rolled over cannot be continued
            numbers = [min(numbers)]  # the check for collisions covers no lower number
        self._numbers = chain(numbers, count(numbers[-1] + 1 if numbers else 1))
        self.written: set[Path] = set()
        """The files so far."""
        layout = video.layout
        wanted = channels or Channels(len(layout.planes) > 1, layout.has_alpha, layout.bits > 8)
        is_deep, has_alpha = wanted.is_deep and suffix in DEEP_SUFFIXES, wanted.has_alpha and suffix in ALPHA_SUFFIXES
        self._pix_fmt = Channels(wanted.has_colour, has_alpha, is_deep).pix_fmt
        if layout.bits > 8 and wanted.is_deep and not is_deep:
            self.warnings += (output_notes.image_depth_reduced(layout.bits, suffix),)
        if layout.has_alpha and wanted.has_alpha and not has_alpha:
            self.warnings += (output_notes.image_transparency_lost(suffix),)
        if not overwrite and (existing := list(output_images(pattern))):
            raise OutputError(
                Message(
                    f"{existing[0]}: already exists: use ",
                    Option("--overwrite", True),
                    " to replace it, or choose another name",
                )
            )

    def write(self, frame: Frame, number: int | None = None, original: Path | None = None) -> None:
        """Write the image with this number, by default the next one, and the metadata of `original`.

        Raises OutputError.
        """
        from stabilize.video import image_metadata  # imported late: most runs do not need Pillow

        metadata = image_metadata.ImageMetadata()
        if original is not None:
            metadata = image_metadata.read_metadata(original, keeps_colour=self._keeps_colour)
        colour = self._video.colour
        picture: Any = frame_to_ndarray(frame, self._pix_fmt, colour.matrix, colour.range)
        upright = np.ascontiguousarray(np.rot90(picture, -self._video.rotation // 90))
        data = image_metadata.encode_image(upright, self._pattern.suffix, metadata)
        target = numbered(self._pattern, next(self._numbers) if number is None else number)
        if not data:
            raise OutputError(f"{target}: cannot be encoded as an image")
        with file_errors():
            write_bytes(target, data, overwrite=self._overwrite)
        self.written.add(target)


def stale_image_warnings(pattern: Path, written: Collection[Path], inputs: Iterable[File] = ()) -> tuple[Note, ...]:
    """Return a warning if other files than the `written` ones and the `inputs` match the pattern of an output sequence.

    They are not deleted: a name does not tell the tail of an earlier run from a range that was rendered separately.
    """
    read = {os.path.realpath(file) for file in inputs if isinstance(file, str | os.PathLike)}
    stale = [file for file in output_images(pattern) if file not in written and os.path.realpath(file) not in read]
    return (notes.stale_images(stale),) if stale else ()
