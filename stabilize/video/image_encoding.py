"""Encode an output image with its metadata.

Pillow cannot encode colour with 16 bits, so OpenCV encodes PNG and TIFF, and the metadata is added to those bytes.
"""

import io
import struct
import zlib
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from typing import Any

import cv2
from numpy.typing import NDArray
from PIL import Image, PngImagePlugin
from PIL.ExifTags import Base

from stabilize.files.exif import (
    EXIF_DIRECTORY,
    LONG,
    UNDEFINED,
    UTF16_PREFIX,
    Directories,
    Value,
    read_directories,
    write_directories,
)
from stabilize.files.image_headers import EXIF_PREFIX, ICC_TAG, IPTC_RESOURCE, IPTC_TAG, PNG_IPTC_KEYWORD, XMP_TAG
from stabilize.video.image_colour import profile_for
from stabilize.video.image_formats import METADATA_SUFFIXES
from stabilize.video.image_metadata import (
    COLOUR_CHUNKS,
    RESOLUTION_TAGS,
    TEXT_CHUNKS,
    ImageMetadata,
    pixels_per_metre,
)
from stabilize.video.metadata import icc
from stabilize.video.metadata.side_data import Hdr

TIFF_SUFFIXES = (".tif", ".tiff")
JPEG_QUALITY = 95
_JPEG_SEGMENT_BYTES_MAX = 65_533
_PNG_HEADER_BYTES = 33  # the signature and the chunk IHDR
_PNG_NUMBER_MAX = (1 << 31) - 1
_PLAIN_TEXT = bytes(5)  # after the keyword of an iTXt chunk: no compression, language or translation
_TIFF_BYTE = 1  # the type of XMP data


def with_code_points(
    metadata: ImageMetadata, suffix: str, code_points: tuple[int, int], hdr: Hdr | None
) -> ImageMetadata | None:
    """Add a video's primaries and transfer function, unless the metadata describes the colours in this format already.

    Returns None if the format cannot state them.
    """
    suffix = suffix.lower()
    if suffix not in METADATA_SUFFIXES or max(code_points) > 0xFF:  # FFmpeg's own codes, which H.273 lacks
        return None
    if suffix != ".png":
        profile = metadata.icc_profile or profile_for(code_points)
        return replace(metadata, icc_profile=profile) if profile else None
    if any(kind in COLOUR_CHUNKS for kind, _ in metadata.png_chunks):
        return metadata
    rgb_matrix, full_range = 0, 1
    chunks = [(b"cICP", bytes([*code_points, rgb_matrix, full_range]))]
    if hdr and hdr.primaries and hdr.luminance:
        chromaticities = (min(max(number, 0), 0xFFFF) for point in hdr.primaries for number in point)
        chunks.append((b"mDCV", struct.pack(">8H2I", *chromaticities, *map(_png_number, hdr.luminance))))
    if hdr and hdr.light_level:
        chunks.append((b"cLLI", struct.pack(">2I", *(_png_number(nits * 10_000) for nits in hdr.light_level))))
    return replace(metadata, png_chunks=(*chunks, *metadata.png_chunks))


def _png_number(value: float) -> int:
    return min(max(round(value), 0), _PNG_NUMBER_MAX)


def lost_metadata(metadata: ImageMetadata, suffix: str) -> list[str]:
    """Return the names of the metadata that is damaged, or that an image with this suffix has no place for."""
    suffix, directories = suffix.lower(), metadata.directories
    is_bare = suffix not in METADATA_SUFFIXES
    has_exif = any(directory.keys() - RESOLUTION_TAGS for directory in directories.values())
    has_user_comment = Base.UserComment in directories.get(EXIF_DIRECTORY, {})
    lost = {
        "Exif data": is_bare and has_exif,
        "XMP data": is_bare and metadata.xmp,
        "IPTC data": is_bare and metadata.iptc,
        "comment": metadata.comment and (is_bare or (suffix in TIFF_SUFFIXES and has_user_comment)),
        "PNG text": suffix != ".png" and any(kind in TEXT_CHUNKS for kind, _ in metadata.png_chunks),
    }
    return [*metadata.damaged, *(name for name, is_lost in lost.items() if is_lost)]


def encode_image(pixels: NDArray[Any], suffix: str, metadata: ImageMetadata) -> bytes:
    """Return the file of an upright image, grey (h, w) or in OpenCV's channel order; empty if it cannot be encoded."""
    suffix, (height, width) = suffix.lower(), pixels.shape[:2]
    is_grey = pixels.ndim == 2 or pixels.shape[2] == 1
    if metadata.icc_profile[icc.SPACE] != (b"GRAY" if is_grey else b"RGB "):
        metadata = replace(metadata, icc_profile=b"")
    if EXIF_DIRECTORY in metadata.directories:
        size = {Base.ExifImageWidth: width, Base.ExifImageHeight: height}
        details = metadata.directories[EXIF_DIRECTORY] | {int(tag): Value.of_integers(LONG, size[tag]) for tag in size}
        metadata = replace(metadata, directories=metadata.directories | {EXIF_DIRECTORY: details})
    if suffix not in METADATA_SUFFIXES or metadata == ImageMetadata():
        return _encode(pixels, suffix)
    if suffix in TIFF_SUFFIXES:
        tiff = _encode(pixels, suffix)
        return tiff and write_directories(_tiff_directories(tiff, metadata), tiff)
    if suffix == ".png":
        png, chunks = _encode(pixels, suffix), io.BytesIO()
        for kind, body in _png_chunks(metadata):
            PngImagePlugin.putchunk(chunks, kind, body)
        return png and png[:_PNG_HEADER_BYTES] + chunks.getvalue() + png[_PNG_HEADER_BYTES:]
    return _encode_jpeg(Image.fromarray(pixels.reshape(height, width) if is_grey else pixels[..., ::-1]), metadata)


def _encode(pixels: NDArray[Any], suffix: str) -> bytes:
    is_done, data = cv2.imencode(suffix, pixels)
    return data.tobytes() if is_done else b""


def _encode_jpeg(image: Image.Image, metadata: ImageMetadata) -> bytes:
    file, iptc_segment = io.BytesIO(), b""
    if metadata.iptc:
        body = b"Photoshop 3.0\0" + _iptc_resource(metadata.iptc)
        iptc_segment = b"\xff\xed" + struct.pack(">H", len(body) + 2) + body
    with suppress(OSError, ValueError):  # the frame or the Exif data is too large for JPEG
        image.save(
            file,
            "JPEG",
            quality=JPEG_QUALITY,
            exif=EXIF_PREFIX + write_directories(metadata.directories) if metadata.directories else b"",
            icc_profile=metadata.icc_profile,
            xmp=metadata.xmp,
            comment=metadata.comment[:_JPEG_SEGMENT_BYTES_MAX],
            extra=iptc_segment,
        )
        return file.getvalue()
    return b""


def _iptc_resource(iptc: bytes) -> bytes:
    no_name = bytes(2)
    return IPTC_RESOURCE + no_name + struct.pack(">I", len(iptc)) + iptc + bytes(len(iptc) % 2)


def _png_chunks(metadata: ImageMetadata) -> Iterator[tuple[bytes, bytes]]:
    yield from metadata.png_chunks
    if metadata.xmp:
        yield b"iTXt", b"XML:com.adobe.xmp" + _PLAIN_TEXT + metadata.xmp
    if metadata.comment:
        yield b"iTXt", b"Comment" + _PLAIN_TEXT + _text_of(metadata.comment).encode()
    if metadata.iptc:
        resource = _iptc_resource(metadata.iptc)
        yield b"tEXt", f"{PNG_IPTC_KEYWORD}\0\niptc\n{len(resource):8}\n{resource.hex()}\n".encode()
    if metadata.icc_profile:
        yield b"iCCP", b"ICC profile\0\0" + zlib.compress(metadata.icc_profile)
    main = metadata.directories.get(0, {})
    per_metre = [_png_number(pixels_per_metre(main, tag)) for tag in (Base.XResolution, Base.YResolution)]
    if all(per_metre):
        yield b"pHYs", struct.pack(">2IB", *per_metre, 1)
    if any(directory.keys() - RESOLUTION_TAGS for directory in metadata.directories.values()):
        yield b"eXIf", write_directories(metadata.directories)


def _tiff_directories(tiff: bytes, metadata: ImageMetadata) -> Directories:
    """Return the directory of an encoded TIFF file, together with the metadata."""
    embedded = {
        ICC_TAG: Value(UNDEFINED, metadata.icc_profile),
        XMP_TAG: Value(_TIFF_BYTE, metadata.xmp),
        IPTC_TAG: Value(LONG, metadata.iptc + bytes(-len(metadata.iptc) % 4)),  # Photoshop's choice of type
    }
    main = read_directories(tiff)[0] | metadata.directories.get(0, {})
    directories = metadata.directories | {0: main | {tag: value for tag, value in embedded.items() if value.data}}
    if metadata.comment:  # TIFF has no comment of its own
        comment = Value(UNDEFINED, UTF16_PREFIX + _text_of(metadata.comment).encode("utf-16-le"))
        directories[EXIF_DIRECTORY] = {int(Base.UserComment): comment} | directories.get(EXIF_DIRECTORY, {})
    return directories


def _text_of(comment: bytes) -> str:
    """JPEG does not state the encoding of a comment."""
    try:
        return comment.decode()
    except UnicodeDecodeError:
        return comment.decode("latin-1")
