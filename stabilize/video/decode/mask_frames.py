"""Read one mask per frame from a video or an image sequence, as segmentation models and editors write them."""

from __future__ import annotations

import os
from collections.abc import Generator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from stabilize.core import Float32, UInt8
from stabilize.errors import InputError, file_errors
from stabilize.files.image_decoding import decode_image
from stabilize.files.images import is_image, is_pattern, sequence_at
from stabilize.video.buffers import to_packed
from stabilize.video.decode.frame_reader import FrameReader
from stabilize.video.decode.packet_times import read_timestamps
from stabilize.video.image_formats import read_packet
from stabilize.video.probe import MediaInfo, probe
from stabilize.video.span import WHOLE, Span

NOISE_LEVEL = 32  # of 255; darker pixels select nothing, which allows for compression and for limited-range black
SELECTED_LEVEL = 128  # from which a pixel is fully selected, as in a single mask image
SAMPLED_IMAGES = 12  # that tell whether a sequence holds labels
Size = tuple[int, int]  # width, height


def is_single_image(path: Path) -> bool:
    """Return whether a mask is one image for all frames, and not a video, a pattern or a folder."""
    return is_image(path) and not is_pattern(path) and not os.path.isdir(path)


def open_masks(path: Path) -> MaskImages | MaskVideo:
    """Inspect a mask video, or the images of a pattern or a folder. Raises InputError."""
    with file_errors():
        sequence = sequence_at(path)
    if sequence is None:
        info = probe(path)
        return MaskVideo(info, np.array(read_timestamps(info)))
    files = sequence.files
    samples = [_decode(file) for file in files[:: -(-len(files) // SAMPLED_IMAGES)]]
    is_labels = all(_colour(image).max() < NOISE_LEVEL << 8 for image in samples)
    return MaskImages(files, (samples[0].width, samples[0].height), is_labels)


@dataclass(frozen=True, slots=True)
class MaskImages:
    """The masks of an image sequence."""

    files: tuple[Path, ...]
    displayed_size: tuple[float, float]
    """(width, height) of the first image."""
    is_labels: bool
    """Whether the images look black, because their pixels hold the numbers of objects or classes; 0 is none."""

    def __len__(self) -> int:
        return len(self.files)

    def read(self, first: int, size: Size) -> Generator[Float32]:
        """Yield how far each pixel (h, w) is selected, from 0 to 1, beginning at an index. Raises InputError."""
        for file in self.files[first:]:
            image = _decode(file)
            if (image.width, image.height) != self.displayed_size:
                raise InputError(f"{file}: is {image.width}x{image.height}, unlike the first mask; give all one size")
            if self.is_labels and not _is_matte(to_packed(image, "rgba", size)):
                levels = np.asarray(255 * _colour(image).any(axis=2), np.uint8)
                yield _soft_selection(cv2.resize(levels, size, interpolation=cv2.INTER_AREA))
            else:
                yield _selection(image, size)


@dataclass(frozen=True, slots=True)
class MaskVideo:
    """The masks of a video."""

    info: MediaInfo
    pts: np.ndarray
    """The timestamp of each mask."""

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
            return pts, np.ascontiguousarray(np.rot90(_selection(frame, stored_size), -quarter_turns))

        with FrameReader(self.info, convert, {}, Span(int(self.pts[first])) if first else WHOLE) as reader:
            for index in range(first, len(self)):
                pts, selection = next(reader, (None, None))
                if selection is None or pts != self.pts[index]:
                    raise InputError(f"{self.info.path}: the mask of frame {index} is damaged; export the masks again")
                yield selection


def _decode(file: Path) -> Any:
    with file_errors():
        return decode_image(read_packet(file), file)


def _colour(image: Any) -> np.ndarray:
    """Return the colours (h, w, 3) of a PyAV frame at 16 bits, where the smallest labels of any depth survive."""
    if image.format.name.startswith("gray16"):  # a conversion to RGB would round them
        return np.asarray(image.to_ndarray(format="gray16le"))[..., None]
    return np.asarray(to_packed(image, "rgb24"), np.uint16) << 8


def _is_matte(rgba: UInt8) -> bool:
    """Return whether transparency marks the selection in an image (h, w, 4), instead of brightness."""
    return bool(rgba[..., 3].min() < NOISE_LEVEL)


def _selection(frame: Any, size: Size) -> Float32:
    """Return how far the pixels (h, w) of a PyAV frame are opaque, if any are transparent, and otherwise bright."""
    rgba = to_packed(frame, "rgba", size)
    red, green, blue, alpha = cv2.split(rgba)
    return _soft_selection(alpha if _is_matte(rgba) else cv2.max(cv2.max(red, green), blue))


def _soft_selection(levels: np.ndarray) -> Float32:
    return np.asarray(((levels - np.float32(NOISE_LEVEL)) / (SELECTED_LEVEL - NOISE_LEVEL)).clip(0, 1), np.float32)
