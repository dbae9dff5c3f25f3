"""Find the damaged images of a sequence and the channels that the others need, and convert images to those."""

from __future__ import annotations

import os
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from stabilize.files.image_decoding import (
    PICTURE_BYTES_MAX,
    UndecodableImageError,
    decode_checked,
    decode_image,
    image_codec,
)
from stabilize.files.reading import read_bytes
from stabilize.video.buffers import frame_layout, to_packed

MOV_CODECS = ("png", "mjpeg", "tiff", "dpx", "jpeg2000")  # images that a MOV file holds as they are
UNDECODABLE_PACKET = bytes(16)  # keeps the place of an image in the video


@dataclass(frozen=True, slots=True)
class Channels:
    """What an image holds beyond 8-bit grey."""

    has_colour: bool = False
    has_alpha: bool = False
    is_deep: bool = False

    @property
    def pix_fmt(self) -> str:
        """The pixel format in which OpenCV encodes such an image."""
        opaque = ("bgr24", "bgr48le") if self.has_colour else ("gray", "gray16le")
        return (("bgra", "bgra64le") if self.has_alpha else opaque)[self.is_deep]


@dataclass(frozen=True, slots=True)
class ImageFormat:
    """The result of decoding an image."""

    codec: str
    channels: Channels
    is_intact: bool


def read_packet(file: Path) -> bytes:
    """Return the content of an image file. An empty one counts as damaged. Raises ReadError."""
    is_empty = os.path.isfile(file) and not os.path.getsize(file)
    return UNDECODABLE_PACKET if is_empty else read_bytes(file, PICTURE_BYTES_MAX, "image")


def image_format(file: Path) -> ImageFormat | None:
    """Decode an image and return its format; None if nothing of it can be decoded. Raises ReadError."""
    data = read_packet(file)
    codec = image_codec(data)
    with suppress(UndecodableImageError):
        frame, is_intact = decode_checked(data, file)
        return ImageFormat(codec, _channels(frame, codec), is_intact)
    return None


def _channels(frame: Any, codec: str) -> Channels:
    layout = frame_layout(frame)
    if codec not in MOV_CODECS and (frame.format.has_palette or layout.has_alpha):
        # A grey BMP is decoded with a palette, and an opaque lossless WebP with an alpha channel.
        pixels = frame.to_ndarray(format="bgra")
        is_grey = frame.format.has_palette and (pixels[..., :2] == pixels[..., 1:3]).all()
        return Channels(not is_grey, bool(pixels[..., 3].min() < 255))
    return Channels(len(layout.planes) > 1, layout.has_alpha, layout.bits > 8)


def conversion_for(formats: Sequence[ImageFormat]) -> Channels | None:
    """Return the channels that hold all these images; None if they can be copied into a video as they are.

    A video has one codec, and is read in the pixel format of its first frame.
    """
    first, used = formats[0], {one.channels for one in formats}
    needed = Channels(any(c.has_colour for c in used), any(c.has_alpha for c in used), any(c.is_deep for c in used))
    has_one_codec = all(one.codec == first.codec for one in formats)
    return None if has_one_codec and first.codec in MOV_CODECS and first.channels == needed else needed


def convert_to_png(file: Path, channels: Channels) -> bytes:
    """Return an image as an upright PNG with these channels. Raises ReadError."""
    frame = decode_image(read_packet(file), file)
    if frame.format.has_palette:  # swscale would convert it to grey through YUV of limited range
        frame = frame.reformat(format="bgra")
    upright = np.rot90(to_packed(frame, channels.pix_fmt), round(frame.rotation / 90))
    return cv2.imencode(".png", np.ascontiguousarray(upright))[1].tobytes()
