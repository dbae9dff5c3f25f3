"""Carry the Exif and XMP data and the ICC profile of an input image over to the output image.

Pillow reads and serialises them. It cannot encode colour with 16 bits, so OpenCV encodes PNG and TIFF, and the metadata
is added to those bytes.
"""

from __future__ import annotations

import io
import struct
import warnings
import zlib
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import cv2
from numpy.typing import NDArray
from PIL import Image, PngImagePlugin
from PIL.ExifTags import IFD, Base

from stabilize.video.metadata.xmp import valid_xmp

METADATA_SUFFIXES = (".jpg", ".jpeg", ".png", ".tif", ".tiff")  # of the formats in which it is written
# Other tags of the main directory describe how the input is stored, such as its orientation and its strips.
KEPT_TAGS = {
    *(Base.Make, Base.Model, Base.Software, Base.HostComputer, Base.DateTime, Base.Artist, Base.Copyright),
    *(Base.ImageDescription, Base.DocumentName, Base.Rating, Base.RatingPercent),
    *(Base.XPTitle, Base.XPComment, Base.XPAuthor, Base.XPKeywords, Base.XPSubject),
    *(Base.XResolution, Base.YResolution, Base.ResolutionUnit, Base.WhitePoint, Base.PrimaryChromaticities),
}
SUBJECT_POSITION_TAGS = 0x9214, 0xA214  # SubjectArea and SubjectLocation
# Tags of the Exif directory that a warp and a crop make false. A maker note holds previews, and offsets into its file.
OUTDATED_TAGS = {
    *(Base.MakerNote, Base.ImageUniqueID, Base.CompressedBitsPerPixel, *SUBJECT_POSITION_TAGS),
    *(Base.FocalLengthIn35mmFilm, Base.FocalPlaneXResolution, Base.FocalPlaneYResolution),
    *(Base.FocalPlaneResolutionUnit, Base.ExifImageWidth, Base.ExifImageHeight, IFD.Interop),
}
COLOUR_TAGS = {Base.WhitePoint, Base.PrimaryChromaticities, Base.ColorSpace, Base.Gamma, IFD.Interop}
ICC_SPACE = slice(16, 20)  # of a profile's header
EXIF_PREFIX = b"Exif\0\0"  # which only JPEG has before the data
JPEG_QUALITY = 95
PNG_HEADER_BYTES = 33  # the signature and the chunk IHDR
PNG_XMP_HEAD = b"XML:com.adobe.xmp" + bytes(5)  # the keyword; no compression, language or translation
# Pillow raises all of these for damaged metadata.
DAMAGE_ERRORS = (
    OSError,
    ValueError,
    TypeError,
    LookupError,
    AttributeError,
    SyntaxError,
    ArithmeticError,
    struct.error,
)


@dataclass(frozen=True, slots=True)
class ImageMetadata:
    """What still holds of an image's metadata after it is stabilised."""

    tags: dict[int, Any] = field(default_factory=dict)
    """The main Exif directory, with the others as nested dictionaries."""
    icc_profile: bytes = b""
    """Empty if there is none."""
    xmp: bytes | None = None
    """None if there is none; empty if it cannot be copied."""


class _ExifText(str):
    """A text tag that is written with the bytes that it was read from.

    Cameras and editors store UTF-8 there. Pillow reads it as Latin-1, and would write `?` for all that is not ASCII.
    """

    def encode(self, encoding: str = "", errors: str = "") -> bytes:
        """Return the stored bytes, whichever encoding is requested."""
        return super().encode("latin-1", "replace")


def read_metadata(file: Path, *, keeps_colour: bool = True) -> ImageMetadata:
    """Return the metadata of an image, without what describes its colours unless they are kept.

    What is damaged is left out, and so is everything in a format that only FFmpeg reads, such as DPX.
    """
    tags: dict[int, Any] = {}
    icc_profile, xmp = b"", None
    with (
        suppress(*DAMAGE_ERRORS, Image.DecompressionBombError),
        warnings.catch_warnings(action="ignore"),
        Image.open(file) as image,
    ):
        profile = image.info.get("icc_profile")
        icc_profile = profile if keeps_colour and isinstance(profile, bytes) else b""
        if (packet := image.info.get("xmp")) and isinstance(packet, bytes):
            xmp = valid_xmp(packet)
        tags = _valid_tags(image.getexif(), set() if keeps_colour else COLOUR_TAGS)
    return ImageMetadata(tags, icc_profile, xmp)


def _valid_tags(exif: Image.Exif, dropped: set[Any]) -> dict[int, Any]:
    """Return the tags that still hold. The thumbnail has a directory of its own, which is not read."""
    details = exif.get_ifd(IFD.Exif)
    kept_details = _writable({tag: value for tag, value in details.items() if tag not in OUTDATED_TAGS | dropped})
    if IFD.Interop in details and IFD.Interop not in dropped:  # cameras mark Adobe RGB there
        kept_details[IFD.Interop] = _writable(exif.get_ifd(IFD.Interop), IFD.Interop)
    directories = {IFD.Exif: kept_details, IFD.GPSInfo: _writable(exif.get_ifd(IFD.GPSInfo), IFD.GPSInfo)}
    main = _writable({tag: exif[tag] for tag in KEPT_TAGS - dropped if tag in exif})
    return main | {int(tag): directory for tag, directory in directories.items() if directory}


def _writable(directory: dict[int, Any], group: int | None = None) -> dict[int, Any]:
    """Leave out the values that do not have the type of their tag, which would fail the whole image."""
    valid = {}
    for tag, stored in directory.items():
        value = _ExifText(stored) if isinstance(stored, str) else stored
        with suppress(*DAMAGE_ERRORS):
            _exif_bytes({tag: value} if group is None else {group: {tag: value}})
            valid[tag] = value
    return valid


def _exif_bytes(tags: dict[int, Any], exif: Image.Exif | None = None) -> bytes:
    """Serialise tags as a TIFF structure, together with those of `exif`."""
    exif = Image.Exif() if exif is None else exif
    exif.update(tags)
    return exif.tobytes().removeprefix(EXIF_PREFIX)


def lost_metadata(file: Path, suffix: str) -> list[str]:
    """Return the names of an image's metadata that an output with this suffix will lack."""
    metadata = read_metadata(file)
    is_written = suffix.lower() in METADATA_SUFFIXES
    # Every TIFF states a resolution.
    has_exif = bool(metadata.tags.keys() - {Base.XResolution, Base.YResolution, Base.ResolutionUnit})
    lost = {"Exif data": has_exif and not is_written, "ICC profile": metadata.icc_profile and not is_written}
    lost["XMP data"] = metadata.xmp is not None and not (metadata.xmp and is_written)
    return [name for name, is_lost in lost.items() if is_lost]


def encode_image(pixels: NDArray[Any], suffix: str, metadata: ImageMetadata) -> bytes:
    """Return the file of an upright image, grey (h, w) or in OpenCV's channel order; empty if it cannot be encoded."""
    suffix, (height, width) = suffix.lower(), pixels.shape[:2]
    is_grey = pixels.ndim == 2 or pixels.shape[2] == 1
    fits_channels = metadata.icc_profile[ICC_SPACE] == (b"GRAY" if is_grey else b"RGB ")
    icc_profile, tags = metadata.icc_profile if fits_channels else b"", dict(metadata.tags)
    if IFD.Exif in tags:
        tags[IFD.Exif] = tags[IFD.Exif] | {Base.ExifImageWidth: width, Base.ExifImageHeight: height}
    xmp = metadata.xmp or b""
    if suffix not in METADATA_SUFFIXES or not (tags or icc_profile or xmp):
        return _encode(pixels, suffix)
    if suffix == ".png":
        return _png_with(_encode(pixels, suffix), tags, icc_profile, xmp)
    if suffix in (".tif", ".tiff"):
        tags |= {tag: data for tag, data in ((Base.InterColorProfile, icc_profile), (Base.XMLPacket, xmp)) if data}
        return _tiff_with(_encode(pixels, suffix, cv2.IMWRITE_TIFF_ROWSPERSTRIP, height), tags)
    exif = EXIF_PREFIX + _exif_bytes(tags) if tags else b""
    image, file = Image.fromarray(pixels.reshape(height, width) if is_grey else pixels[..., ::-1]), io.BytesIO()
    with suppress(OSError, ValueError):  # the frame or the Exif data is too large for JPEG
        image.save(file, "JPEG", quality=JPEG_QUALITY, exif=exif, icc_profile=icc_profile, xmp=xmp)
        return file.getvalue()
    return b""


def _encode(pixels: NDArray[Any], suffix: str, *options: int) -> bytes:
    is_done, data = cv2.imencode(suffix, pixels, options)
    return data.tobytes() if is_done else b""


def _png_with(png: bytes, tags: dict[int, Any], icc_profile: bytes, xmp: bytes) -> bytes:
    chunks = io.BytesIO()
    if xmp:
        PngImagePlugin.putchunk(chunks, b"iTXt", PNG_XMP_HEAD, xmp)
    if icc_profile:
        PngImagePlugin.putchunk(chunks, b"iCCP", b"ICC profile\0\0", zlib.compress(icc_profile))
    if tags:
        PngImagePlugin.putchunk(chunks, b"eXIf", _exif_bytes(tags))
    return png and png[:PNG_HEADER_BYTES] + chunks.getvalue() + png[PNG_HEADER_BYTES:]


def _tiff_with(tiff: bytes, tags: dict[int, Any]) -> bytes:
    """Put a new directory in front of a TIFF of one strip. Pillow adds its length to the offset of that strip."""
    if not tiff:
        return b""
    directory = Image.Exif()
    directory.load(tiff)
    return _exif_bytes(tags, directory) + tiff
