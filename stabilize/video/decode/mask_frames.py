"""Read one mask per frame from a video or an image sequence, as segmentation models and editors write them."""

import math
import os
from collections.abc import Generator, Iterable
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import Any, Literal

import cv2
import numpy as np

from stabilize.core import Float32, UInt8
from stabilize.errors import InputError, file_errors
from stabilize.files.image_decoding import decode_image
from stabilize.files.images import is_image, is_pattern, sequence_at
from stabilize.video.buffers import to_packed
from stabilize.video.decode.frame_reader import FrameReader
from stabilize.video.decode.mask_labels import LOSSY_SUFFIXES, SELECTED_LEVEL, may_hold_labels, read_labels
from stabilize.video.decode.packet_times import read_timestamps
from stabilize.video.image_formats import read_packet
from stabilize.video.probe import MediaInfo, probe
from stabilize.video.span import WHOLE, Span

NOISE_LEVEL = 32  # of 255; darker pixels select nothing, which allows for compression and for limited-range black
SAMPLED_MASKS = 12  # that tell how a sequence is encoded
LOSSLESS_CODECS = ("ffv1", "png", "rawvideo", "qtrle", "utvideo", "huffyuv", "ffvhuff")  # others cannot hold labels
type Size = tuple[int, int]  # width, height
type Encoding = Literal["brightness", "alpha", "labels"]
"""What selects a pixel. Of labels (`mask_labels.py`), every one but 0 does."""


def is_single_image(path: Path) -> bool:
    """Return whether a mask is one image for all frames, and not a video, a pattern or a folder."""
    return is_image(path) and not is_pattern(path) and not os.path.isdir(path)


def open_masks(path: Path) -> MaskImages | MaskVideo:
    """Inspect a mask video, or the images of a pattern or a folder. Raises InputError."""
    with file_errors():
        sequence = sequence_at(path)
    if sequence is not None:
        samples = (_decode(file) for file in sequence.files[:: _sample_step(len(sequence.files))])
        first, is_lossless = _decode(sequence.files[0]), sequence.pattern.suffix.lower() not in LOSSY_SUFFIXES
        return MaskImages(sequence.files, (first.width, first.height), _find_encoding(samples, is_lossless=is_lossless))
    info = probe(path)  # first, because it explains why a file cannot be read
    state = info.path.stat()
    return _open_video(info.path, state.st_ino, state.st_size, state.st_mtime_ns, state.st_ctime_ns)


@lru_cache(maxsize=4)  # Several stages of a run open the masks, and seeking to the samples takes seconds.
def _open_video(file: Path, *_state: int) -> MaskVideo:
    info = probe(file)
    pts = np.array(read_timestamps(info))
    samples = (_frame_at(info, int(one)) for one in pts[:: _sample_step(len(pts))])
    return MaskVideo(info, pts, _find_encoding(samples, is_lossless=info.video.codec in LOSSLESS_CODECS))


def _sample_step(count: int) -> int:
    return math.ceil(count / SAMPLED_MASKS)


def _frame_at(info: MediaInfo, pts: int) -> Any:
    with FrameReader(info, lambda _, frame: frame, {}, Span(pts)) as reader:
        return next(reader, None)


def _find_encoding(samples: Iterable[Any], *, is_lossless: bool) -> Encoding:
    """Decide once for all masks, from some of their PyAV frames, because a single one may be all opaque or all dark."""
    is_labels, has_background = is_lossless, False
    for frame in filter(None, samples):
        if _has_transparency(to_packed(frame, "rgba")):
            return "alpha"
        is_labels = is_labels and may_hold_labels(frame)
        has_background = has_background or (is_labels and not read_labels(frame).all())
    return "labels" if is_labels and has_background else "brightness"


@dataclass(frozen=True, slots=True)
class MaskImages:
    """The masks of an image sequence."""

    files: tuple[Path, ...]
    displayed_size: tuple[float, float]
    """(width, height) of the first image."""
    encoding: Encoding

    def __len__(self) -> int:
        return len(self.files)

    def read(self, first: int, size: Size) -> Generator[Float32]:
        """Yield how far each pixel (h, w) is selected, from 0 to 1, beginning at an index. Raises InputError."""
        for file in self.files[first:]:
            image = _decode(file)
            if (image.width, image.height) != self.displayed_size:
                raise InputError(f"{file}: is {image.width}x{image.height}, unlike the first mask; give all one size")
            yield _selection(image, size, self.encoding)


@dataclass(frozen=True, slots=True)
class MaskVideo:
    """The masks of a video."""

    info: MediaInfo
    pts: np.ndarray
    """The timestamp of each mask."""
    encoding: Encoding

    def __len__(self) -> int:
        return len(self.pts)

    @property
    def displayed_size(self) -> tuple[float, float]:
        """(width, height) as a player shows it."""
        return self.info.video.geometry.displayed_size

    def read(self, first: int, size: Size) -> Generator[Float32]:
        """Yield how far each displayed pixel (h, w) is selected, like `MaskImages.read`."""
        quarter_turns = self.info.video.rotation // 90
        stored_size = size[::-1] if quarter_turns % 2 else size

        def convert(pts: int, frame: Any) -> tuple[int, Float32]:
            selection = _selection(frame, stored_size, self.encoding)
            return pts, np.ascontiguousarray(np.rot90(selection, -quarter_turns))

        with FrameReader(self.info, convert, {}, Span(int(self.pts[first])) if first else WHOLE) as reader:
            for index in range(first, len(self)):
                pts, selection = next(reader, (None, None))
                if selection is None or pts != self.pts[index]:
                    raise InputError(f"{self.info.path}: the mask of frame {index} is damaged; export the masks again")
                yield selection


def _decode(file: Path) -> Any:
    with file_errors():
        return decode_image(read_packet(file), file)


def _has_transparency(rgba: UInt8) -> bool:
    return bool(rgba[..., 3].min() < NOISE_LEVEL)


def _selection(frame: Any, size: Size, encoding: Encoding) -> Float32:
    """Return how far each pixel (h, w) of a PyAV frame is selected, from 0 to 1."""
    rgba = to_packed(frame, "rgba", size)
    red, green, blue, alpha = cv2.split(rgba)
    if encoding == "alpha" or _has_transparency(rgba):
        levels = alpha
    elif encoding == "labels":
        is_object = np.asarray(255 * (read_labels(frame) != 0), np.uint8)
        levels = cv2.resize(is_object, size, interpolation=cv2.INTER_AREA)
    else:
        levels = cv2.max(cv2.max(red, green), blue)
    return np.asarray(((levels - np.float32(NOISE_LEVEL)) / (SELECTED_LEVEL - NOISE_LEVEL)).clip(0, 1), np.float32)
