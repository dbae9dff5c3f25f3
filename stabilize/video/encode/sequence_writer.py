"""Write frames as an image sequence, such as out%04d.png."""

import os
from collections.abc import Collection, Iterable, Sequence
from itertools import chain, count
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np

from stabilize.errors import OutputError, UsageError, file_errors
from stabilize.files.collisions import File
from stabilize.files.image_names import numbered
from stabilize.files.images import output_images
from stabilize.files.writing import write_bytes
from stabilize.notes import files as notes
from stabilize.notes import images as image_notes
from stabilize.notes import output as output_notes
from stabilize.notes import privacy as privacy_notes
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note
from stabilize.video.buffers import frame_to_ndarray
from stabilize.video.frame import Frame
from stabilize.video.image_colour import image_code_points
from stabilize.video.image_formats import METADATA_SUFFIXES, Channels
from stabilize.video.probe import VideoInfo
from stabilize.video.upright import Orientation

if TYPE_CHECKING:
    from stabilize.video.image_metadata import ImageMetadata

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
    video. `keeps_colour` says that the frames are in the colour space of the input images. `magnification` is the
    length in px that one of their pixels has in the frames; None if it varies.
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
        magnification: float | None = 1.0,
    ) -> None:
        suffix = pattern.suffix.lower()
        if suffix not in (*DEEP_SUFFIXES, *FLAT_SUFFIXES):
            raise UsageError(f"{pattern}: image sequences must be one of {', '.join((*DEEP_SUFFIXES, *FLAT_SUFFIXES))}")
        self._pattern, self._video, self._overwrite = pattern, video, overwrite
        self._keeps_colour, self._magnification = keeps_colour and suffix in METADATA_SUFFIXES, magnification
        self._lost: dict[str, None] = {}
        self._outdated: dict[str, None] = {}
        self._metadata_notes: dict[Note, None] = {}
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
        from stabilize.video.image_encoding import encode_image  # imported late: most runs do not need Pillow

        colour = self._video.colour
        picture: Any = frame_to_ndarray(frame, self._pix_fmt, colour.matrix, colour.range)
        upright = np.ascontiguousarray(Orientation.of(self._video).upright(picture))
        data = encode_image(upright, self._pattern.suffix, self._metadata_of(original))
        target = numbered(self._pattern, next(self._numbers) if number is None else number)
        if not data:
            raise OutputError(f"{target}: cannot be encoded as an image")
        with file_errors():
            write_bytes(target, data, overwrite=self._overwrite)
        self.written.add(target)

    @property
    def metadata_notes(self) -> tuple[Note, ...]:
        """What the images so far lack of their metadata, and whether they hold a position."""
        lost = (image_notes.metadata_lost(list(self._lost)),) if self._lost else ()
        outdated = (image_notes.metadata_outdated(list(self._outdated)),) if self._outdated else ()
        return (*lost, *outdated, *self._metadata_notes)

    def _metadata_of(self, original: Path | None) -> ImageMetadata:
        """Return the metadata for the output of an input image or a video frame, and record what it lacks."""
        from stabilize.video.image_encoding import lost_metadata, with_code_points
        from stabilize.video.image_metadata import ImageMetadata, read_metadata

        metadata, suffix, colour = ImageMetadata(), self._pattern.suffix.lower(), self._video.colour
        if original is not None:
            metadata = read_metadata(original, keeps_colour=self._keeps_colour, magnification=self._magnification)
        self._lost |= dict.fromkeys(lost_metadata(metadata, suffix))
        self._outdated |= dict.fromkeys(metadata.outdated)
        found = [image_notes.scale_lost()] if metadata.lacks_scale else []
        if metadata.has_position and suffix in METADATA_SUFFIXES:
            found.append(privacy_notes.position_kept())
        if code_points := image_code_points(colour):
            described = with_code_points(metadata, suffix, code_points, self._video.hdr)
            if described is None:
                found.append(output_notes.colour_tags_lost(colour.primaries_name, colour.transfer_name, suffix))
            metadata = described or metadata
        self._metadata_notes |= dict.fromkeys(found)
        return metadata


def stale_image_warnings(pattern: Path, written: Collection[Path], inputs: Iterable[File] = ()) -> tuple[Note, ...]:
    """Return a warning if other files than the `written` ones and the `inputs` match the pattern of an output sequence.

    They are not deleted: a name does not tell the tail of an earlier run from a range that was rendered separately.
    """
    read = {os.path.realpath(file) for file in inputs if isinstance(file, str | os.PathLike)}
    stale = [file for file in output_images(pattern) if file not in written and os.path.realpath(file) not in read]
    return (notes.stale_images(stale),) if stale else ()
