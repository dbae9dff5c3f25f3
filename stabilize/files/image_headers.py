"""Find the metadata that an untrusted image file stores, without decoding its pixels."""

import io
import re
import struct
import warnings
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from stabilize.files.exif import Directories, read_directories
from stabilize.files.image_decoding import image_codec
from stabilize.files.orientation import PixelOrientation

ORIENTATION, XMP_TAG, IPTC_TAG, ICC_TAG = 0x0112, 700, 0x83BB, 0x8773  # tags of TIFF's main directory
EXIF_PREFIX = b"Exif\0\0"  # which only JPEG needs before the data
PNG_SIGNATURE_BYTES = 8
PNG_IPTC_KEYWORD = "Raw profile type iptc"  # of the text chunk in which ImageMagick and ExifTool store IPTC data
IPTC_RESOURCE = b"8BIM\x04\x04"  # the signature and number of Photoshop's resource that holds it
_PNG_INFO_CHUNKS = b"IHDR", b"iCCP", b"tEXt", b"zTXt", b"iTXt"  # those that Pillow is asked to decode
# The starts of the JPEG segments that are read, or that only describe the encoding.
_KNOWN_SEGMENTS = (b"JFIF", EXIF_PREFIX, b"http://ns.adobe.com/xap/", b"ICC_PROFILE", b"Photoshop 3.0", b"Adobe")
# Pillow raises all of these for damaged metadata.
_DAMAGE_ERRORS = (OSError, ValueError, TypeError, LookupError, SyntaxError, ArithmeticError, EOFError, struct.error)


@dataclass(frozen=True, slots=True)
class StoredMetadata:
    """The metadata of an image file. What it lacks, or what is damaged, is empty."""

    directories: Directories = field(default_factory=dict)
    """Exif data, or the tags of a TIFF file."""
    icc_profile: bytes = b""
    xmp: bytes = b""
    iptc: bytes = b""
    """The data sets of IPTC's Information Interchange Model."""
    comments: tuple[bytes, ...] = ()
    """JPEG's comment segments, or the comment of a PNG file in UTF-8."""
    png_chunks: tuple[tuple[bytes, bytes], ...] = ()
    """The type and the body of each chunk of a PNG file, except those of its pixels."""
    has_other_segments: bool = False
    """Whether a JPEG file has further application segments, such as a gain map or thermal data."""

    @property
    def orientation(self) -> PixelOrientation:
        """How a viewer shows the image."""
        value = self.directories.get(0, {}).get(ORIENTATION)
        return PixelOrientation.from_exif(int(value.number) if value else 1)


def read_stored_metadata(data: bytes) -> StoredMetadata:
    """Return the metadata in the content of a JPEG, PNG, TIFF or WebP file; none for other formats."""
    codec = image_codec(data)
    if codec == "tiff":
        directories = read_directories(data)
        embedded = (directories.get(0, {}).pop(tag, None) for tag in (ICC_TAG, XMP_TAG, IPTC_TAG))
        icc_profile, xmp, iptc = (value.data if value else b"" for value in embedded)
        return StoredMetadata(directories, icc_profile, xmp, iptc)
    if codec == "png":
        return _read_png(data)
    info, segments = _read_with_pillow(data, codec)
    icc_profile, xmp, exif = (_bytes_or_empty(info.get(key)) for key in ("icc_profile", "xmp", "exif"))
    return StoredMetadata(
        read_directories(exif.removeprefix(EXIF_PREFIX)),
        icc_profile,
        xmp,
        iptc=_bytes_or_empty(info.get("photoshop", {}).get(int.from_bytes(IPTC_RESOURCE[4:]))),
        comments=tuple(body for name, body in segments if name == "COM"),
        has_other_segments=any(name != "COM" and not body.startswith(_KNOWN_SEGMENTS) for name, body in segments),
    )


def _read_png(data: bytes) -> StoredMetadata:
    from PIL import PngImagePlugin

    # Pillow reads only the chunks before the pixels, but ImageMagick writes its text after them.
    chunks, reordered = tuple(_png_chunks(data)), io.BytesIO()
    reordered.write(data[:PNG_SIGNATURE_BYTES])
    for kind, body in (*(chunk for chunk in chunks if chunk[0] in _PNG_INFO_CHUNKS), (b"IDAT", b"")):
        PngImagePlugin.putchunk(reordered, kind, body)
    info = _read_with_pillow(reordered.getvalue(), "png")[0] or _read_with_pillow(data, "png")[0]
    exif = dict(chunks).get(b"eXIf") or _raw_profile(info, "exif") or _raw_profile(info, "APP1")
    return StoredMetadata(
        read_directories(exif.removeprefix(EXIF_PREFIX)),
        _bytes_or_empty(info.get("icc_profile")),
        _bytes_or_empty(info.get("xmp")) or _raw_profile(info, "xmp"),
        iptc=re.sub(b"^" + IPTC_RESOURCE + b"\0\0....", b"", _raw_profile(info, "iptc"), flags=re.DOTALL),
        comments=tuple(str(info[key]).encode(errors="replace") for key in ("Comment", "comment") if key in info),
        png_chunks=chunks,
    )


def _read_with_pillow(data: bytes, codec: str) -> tuple[dict[Any, Any], list[tuple[str, bytes]]]:
    """Return what Pillow finds in a header, and the names and bodies of a JPEG file's segments."""
    from PIL import JpegImagePlugin, PngImagePlugin, WebPImagePlugin  # imported late: video does not need Pillow

    # Unlike `Image.open`, these classes have no size limit of their own.
    readers: dict[str, Any] = {
        "mjpeg": JpegImagePlugin.JpegImageFile,
        "png": PngImagePlugin.PngImageFile,
        "webp": WebPImagePlugin.WebPImageFile,
    }
    if codec in readers:
        with suppress(*_DAMAGE_ERRORS), warnings.catch_warnings(action="ignore"):
            image = readers[codec](io.BytesIO(data))
            return image.info, getattr(image, "applist", [])
    return {}, []


def _bytes_or_empty(value: object) -> bytes:
    return value if isinstance(value, bytes) else b""


def _png_chunks(data: bytes) -> Iterator[tuple[bytes, bytes]]:
    """Yield all but the pixels. Pillow would decode those to reach the chunks that follow them."""
    start, head, checksum_bytes = PNG_SIGNATURE_BYTES, struct.Struct(">I4s"), 4
    while start + head.size <= len(data):
        size, kind = head.unpack_from(data, start)
        stop = start + head.size + size
        if stop > len(data) or kind == b"IEND" or not kind.isalpha():
            return
        if kind != b"IDAT":
            yield kind, data[start + head.size : stop]
        start = stop + checksum_bytes


def _raw_profile(info: dict[Any, Any], name: str) -> bytes:
    """Return the data in a text chunk of ImageMagick or Exiv2, which has a name, a length and hexadecimal digits."""
    with suppress(ValueError, IndexError):
        return bytes.fromhex(str(info.get(f"Raw profile type {name}", "")).split(maxsplit=2)[2])
    return b""
