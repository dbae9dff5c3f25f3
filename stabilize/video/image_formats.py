"""Find the damaged images of a sequence and what the others need to become one video, and convert images to that."""

import os
from collections.abc import Sequence
from dataclasses import dataclass
from functools import lru_cache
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
from stabilize.files.image_headers import read_stored_metadata
from stabilize.files.orientation import PixelOrientation
from stabilize.files.reading import read_bytes
from stabilize.video.buffers import frame_layout, to_packed
from stabilize.video.image_colour import SRGB, is_srgb, srgb_conversion, stated_profile
from stabilize.video.metadata.icc import read_code_points

MOV_CODECS = ("png", "mjpeg", "tiff", "dpx", "jpeg2000")  # images that a MOV file holds as they are
METADATA_SUFFIXES = (".jpg", ".jpeg", ".png", ".tif", ".tiff")  # of the output formats that get metadata
UNDECODABLE_PACKET = bytes(16)  # keeps the place of an image in the video
_BEST_JPEG = cv2.IMWRITE_JPEG_QUALITY, 100, cv2.IMWRITE_JPEG_SAMPLING_FACTOR, cv2.IMWRITE_JPEG_SAMPLING_FACTOR_444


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
    size: tuple[int, int]
    """(width, height) as stored."""
    orientation: PixelOrientation
    """How it is to be shown."""
    decoded_rotation: PixelOrientation
    """The rotation that FFmpeg reports for it."""
    code_points: tuple[int, int]
    """The primaries and the transfer function that it states (ITU-T H.273)."""
    profile: bytes
    """An ICC profile from which it is converted to sRGB; empty if it needs no conversion."""
    has_unusable_profile: bool


@dataclass(frozen=True, slots=True)
class Conversion:
    """The format to which the images of a sequence are converted."""

    channels: Channels
    is_jpeg: bool
    """Whether all images are JPEG files, which remain so. Others become PNG files."""
    code_points: tuple[int, int]
    """The colour tags of the video."""


def read_packet(file: Path) -> bytes:
    """Return the content of an image file. An empty one counts as damaged. Raises ReadError."""
    is_empty = os.path.isfile(file) and not os.path.getsize(file)
    return UNDECODABLE_PACKET if is_empty else read_bytes(file, PICTURE_BYTES_MAX, "image")


def image_format(file: Path, *, converts_colour: bool = True) -> ImageFormat | None:
    """Decode an image and return its format; None if nothing of it can be decoded. Raises ReadError."""
    data = read_packet(file)
    try:
        frame, is_intact = decode_checked(data, file)
    except UndecodableImageError:
        return None
    codec, stored = image_codec(data), read_stored_metadata(data)
    profile = stated_profile(stored)
    code_points = read_code_points(profile)  # a video can state those, so they need no conversion
    needs_conversion = converts_colour and bool(profile) and not code_points and not is_srgb(profile)
    is_unusable = needs_conversion and srgb_conversion(profile) is None
    return ImageFormat(
        codec,
        _channels(frame, codec),
        is_intact,
        (frame.width, frame.height),
        stored.orientation,
        PixelOrientation.from_rotation(frame.rotation),
        code_points or (frame.color_primaries, frame.color_trc),
        _shared(profile) if needs_conversion and not is_unusable else b"",
        is_unusable,
    )


@lru_cache(maxsize=4)
def _shared(profile: bytes) -> bytes:
    """Return one object for equal profiles, so that memory does not grow with the number of images."""
    return profile


def _channels(frame: Any, codec: str) -> Channels:
    layout = frame_layout(frame)
    if codec not in MOV_CODECS and (frame.format.has_palette or layout.has_alpha):
        # A grey BMP is decoded with a palette, and an opaque lossless WebP with an alpha channel.
        pixels = frame.to_ndarray(format="bgra")
        is_grey = frame.format.has_palette and (pixels[..., :2] == pixels[..., 1:3]).all()
        return Channels(not is_grey, bool(pixels[..., 3].min() < 255))
    return Channels(len(layout.planes) > 1, layout.has_alpha, layout.bits > 8)


def conversion_for(formats: Sequence[ImageFormat]) -> Conversion | None:
    """Return the format that holds all these images; None if they can be copied into a video as they are.

    A video has one codec and one rotation, and is read in the pixel format of its first frame.
    """
    first, used = formats[0], {one.channels for one in formats}
    needed = Channels(any(c.has_colour for c in used), any(c.has_alpha for c in used), any(c.is_deep for c in used))
    has_one_codec = all(one.codec == first.codec for one in formats)
    has_one_rotation = all(one.orientation == first.decoded_rotation for one in formats)
    has_profile = any(one.profile for one in formats)
    fits_video = has_one_codec and first.codec in MOV_CODECS and first.channels == needed
    if fits_video and has_one_rotation and not has_profile:
        return None
    is_jpeg = has_one_codec and first.codec == "mjpeg" and not (needed.has_alpha or needed.is_deep)
    return Conversion(needed, is_jpeg, SRGB if has_profile else first.code_points)


def convert_image(file: Path, form: ImageFormat, target: Conversion) -> bytes:
    """Return an image upright and in the target format. Raises ReadError.

    A JPEG file is encoded again at the highest quality, which loses less than a PNG file does on its way
    through 8-bit YUV, and the output keeps the pixel format of a JPEG sequence.
    """
    frame = decode_image(read_packet(file), file)
    if frame.format.has_palette:  # swscale would convert it to grey through YUV of limited range
        frame = frame.reformat(format="bgra")
    pixels = np.ascontiguousarray(form.orientation.upright(to_packed(frame, target.channels.pix_fmt)))
    if form.profile and (to_srgb := srgb_conversion(form.profile)):
        pixels = to_srgb(pixels)
    encoded = cv2.imencode(".jpg", pixels, _BEST_JPEG) if target.is_jpeg else cv2.imencode(".png", pixels)
    return encoded[1].tobytes()
