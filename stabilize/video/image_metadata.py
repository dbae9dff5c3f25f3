"""Select the metadata of an input image that still holds for its output image. `image_encoding` writes it."""

import re
import struct
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from PIL.ExifTags import GPS, Base

from stabilize.files import LocalFileError
from stabilize.files.exif import (
    EXIF_DIRECTORY,
    GPS_DIRECTORY,
    INTEROP_DIRECTORY,
    RATIONAL,
    SHORT,
    Directories,
    Directory,
    Value,
)
from stabilize.files.image_headers import StoredMetadata, read_stored_metadata
from stabilize.video.image_formats import read_packet
from stabilize.video.metadata.xmp import valid_xmp

RESOLUTION_TAGS = {Base.XResolution, Base.YResolution, Base.ResolutionUnit}
# Other tags of the main directory describe how the input is stored, such as its orientation and its strips.
KEPT_TAGS = RESOLUTION_TAGS | {
    *(Base.Make, Base.Model, Base.Software, Base.HostComputer, Base.DateTime, Base.Artist, Base.Copyright),
    *(Base.ImageDescription, Base.DocumentName, Base.PageName, Base.Rating, Base.RatingPercent),
    *(Base.XPTitle, Base.XPComment, Base.XPAuthor, Base.XPKeywords, Base.XPSubject),
    *(Base.WhitePoint, Base.PrimaryChromaticities),
}
FIRST_PRIVATE_TAG = 0x8000  # of TIFF; GeoTIFF and the formats of microscopes use those
# Tags of the Exif directory that a warp and a crop make false, with the names by which a message calls them.
OUTDATED_TAGS: dict[int, str] = {
    Base.MakerNote: "the maker note",  # it holds previews, and offsets into its file
    Base.FocalLengthIn35mmFilm: "the 35 mm focal length",
    **dict.fromkeys((0x9214, Base.SubjectLocation), "the subject area"),
    **dict.fromkeys((Base.FocalPlaneXResolution, Base.FocalPlaneYResolution), "the focal plane resolution"),
    **dict.fromkeys((Base.FocalPlaneResolutionUnit, Base.ImageUniqueID, Base.CompressedBitsPerPixel), ""),
    **dict.fromkeys((Base.ExifImageWidth, Base.ExifImageHeight), ""),  # written anew
}
COLOUR_TAGS = {Base.WhitePoint, Base.PrimaryChromaticities, Base.ColorSpace, Base.Gamma}
COLOUR_CHUNKS = b"cICP", b"sRGB", b"gAMA", b"cHRM", b"mDCV", b"cLLI"  # of PNG
TEXT_CHUNKS = b"tEXt", b"zTXt", b"iTXt"
INCH, CENTIMETRE = 2, 3  # values of ResolutionUnit
_SCREEN_DPI = {0, 1, 72, 96}  # resolutions that programs write when they know none
_PRINT_DPI_MAX = 1200  # up to which the resolution of a photograph only suggests the size of a print
_RATIONAL_MAX = (1 << 32) - 1
_IMAGEJ_UNIT = re.compile(rb"^[yz]?unit=(?!pixel).*\n?", re.MULTILINE)  # in its description
# Keywords of PNG's text chunks whose content is read and written as other metadata, or repeats Exif tags.
_EMBEDDING_KEYWORDS = (b"XML:com.adobe.xmp\0", b"Raw profile type", b"exif:", b"Comment\0", b"comment\0")
# Comments that describe the input's encoding. FFmpeg decodes a JPEG differently if it has one of the last three.
_ENCODER_COMMENTS = (b"Lavc", b"CREATOR: gd-jpeg", b"CS=ITU601", b"AVID", b"Intel(R) JPEG Library")
_IPTC_HEAD, _IPTC_MARKER = struct.Struct(">3BH"), 0x1C  # the marker, the record, the data set and its length
_IPTC_LAST_TEXT = 2, 199  # later data sets hold a preview, or the object itself
_IPTC_BYTES_MAX = 65_000  # what fits into the segment of a JPEG file


@dataclass(frozen=True, slots=True)
class ImageMetadata:
    """What still holds of an image's metadata after it is stabilised. What it lacks is empty."""

    directories: Directories = field(default_factory=dict)
    """The Exif data."""
    icc_profile: bytes = b""
    xmp: bytes = b""
    iptc: bytes = b""
    comment: bytes = b""
    png_chunks: tuple[tuple[bytes, bytes], ...] = ()
    """The type and the body of PNG's chunks for colour and text."""
    outdated: tuple[str, ...] = ()
    """The names of what is left out because it describes the input's pixels."""
    damaged: tuple[str, ...] = ()
    """The names of what cannot be copied."""
    lacks_scale: bool = False
    """Whether a physical scale is left out because no single one holds."""

    @property
    def has_position(self) -> bool:
        """Whether it says where the image was taken."""
        return GPS.GPSLatitude in self.directories.get(GPS_DIRECTORY, {}) or b"gpslatitude" in self.xmp.lower()


def read_metadata(file: Path, *, keeps_colour: bool = True, magnification: float | None = 1.0) -> ImageMetadata:
    """Return the metadata for the upright output of an image. A format such as DPX gives none.

    Args:
        file: The input image.
        keeps_colour: Whether the output is in the colour space of the input.
        magnification: The length in the output of one input pixel, in px; None if it varies.
    """
    stored = StoredMetadata()
    with suppress(LocalFileError):  # the image has been read before, and its frame is there
        stored = read_stored_metadata(read_packet(file))
    directories = _valid_directories(stored, keeps_colour=keeps_colour)
    has_scale = _has_physical_scale(directories)
    if has_scale:
        directories[0] = _rescaled(directories[0], magnification)
    xmp, outdated_properties = valid_xmp(stored.xmp) if stored.xmp else (b"", [])
    outdated = [*_outdated_names(stored), *(f"XMP's {name}" for name in outdated_properties)]
    iptc = b"".join(_iptc_texts(stored.iptc))
    iptc = iptc if len(iptc) <= _IPTC_BYTES_MAX else b""
    copies = {"XMP data": (stored.xmp, xmp), "IPTC data": (stored.iptc, iptc)}
    comments = (text.rstrip(b"\0") for text in stored.comments if not text.startswith(_ENCODER_COMMENTS))
    return ImageMetadata(
        {name: directory for name, directory in directories.items() if directory},
        stored.icc_profile if keeps_colour else b"",
        xmp,
        iptc,
        b"\n".join(comments),
        tuple(chunk for chunk in stored.png_chunks if _is_text(*chunk) or (keeps_colour and chunk[0] in COLOUR_CHUNKS)),
        tuple(dict.fromkeys(filter(None, outdated))),
        tuple(name for name, (original, copy) in copies.items() if original and not copy),
        lacks_scale=has_scale and magnification is None,
    )


def _valid_directories(stored: StoredMetadata, *, keeps_colour: bool) -> Directories:
    """Return the tags that still hold. The thumbnail has a directory of its own, which is not read."""
    dropped = set() if keeps_colour else COLOUR_TAGS
    stored_main, stored_details = (stored.directories.get(name, {}) for name in (0, EXIF_DIRECTORY))
    main = _png_resolution(stored) | {tag: value for tag, value in stored_main.items() if tag in KEPT_TAGS - dropped}
    if _has_ome_xml(main):
        del main[Base.ImageDescription]
    if stored.orientation.transposes and main.keys() >= {Base.XResolution, Base.YResolution}:
        main[Base.XResolution], main[Base.YResolution] = main[Base.YResolution], main[Base.XResolution]
    return {
        0: main,
        EXIF_DIRECTORY: {tag: value for tag, value in stored_details.items() if tag not in {*OUTDATED_TAGS, *dropped}},
        GPS_DIRECTORY: stored.directories.get(GPS_DIRECTORY, {}),
        INTEROP_DIRECTORY: stored.directories.get(INTEROP_DIRECTORY, {}) if keeps_colour else {},  # marks Adobe RGB
    }


def _outdated_names(stored: StoredMetadata) -> Iterator[str]:
    main = stored.directories.get(0, {})
    yield from (OUTDATED_TAGS.get(tag, "") for tag in stored.directories.get(EXIF_DIRECTORY, {}))
    if _has_ome_xml(main):
        yield "the OME-XML description"
    if any(tag >= FIRST_PRIVATE_TAG for tag in main.keys() - KEPT_TAGS):
        yield "private TIFF tags"
    if stored.has_other_segments:
        yield "the maker's JPEG segments"


def _has_ome_xml(main: Directory) -> bool:
    """That description lists the input's files, with their sizes and scale."""
    return Base.ImageDescription in main and b"<OME" in main[Base.ImageDescription].data


def _is_text(kind: bytes, body: bytes) -> bool:
    return kind in TEXT_CHUNKS and not body.startswith(_EMBEDDING_KEYWORDS)


def _iptc_texts(data: bytes) -> Iterator[bytes]:
    """Yield the data sets of IPTC's envelope and application records."""
    start = 0
    while start + _IPTC_HEAD.size <= len(data):
        marker, record, number, length = _IPTC_HEAD.unpack_from(data, start)
        stop = start + _IPTC_HEAD.size + length
        if marker != _IPTC_MARKER or stop > len(data) or (record, number) > _IPTC_LAST_TEXT:
            return
        yield data[start:stop]
        start = stop


def _png_resolution(stored: StoredMetadata) -> Directory:
    """Return the tags for the chunk `pHYs`, if it is in pixels per metre."""
    body = dict(stored.png_chunks).get(b"pHYs", b"")
    if len(body) != 9 or body[8] != 1:
        return {}
    across, down = (Value.of_integers(RATIONAL, per_metre, 100) for per_metre in struct.unpack_from(">2I", body))
    return {Base.XResolution: across, Base.YResolution: down, Base.ResolutionUnit: Value.of_integers(SHORT, CENTIMETRE)}


def pixels_per_metre(main: Directory, tag: int) -> float:
    """Return the value of XResolution or YResolution per metre; 0 if it is missing or has no unit."""
    unit = int(main[Base.ResolutionUnit].number) if Base.ResolutionUnit in main else INCH
    return main[tag].number * {INCH: 1 / 0.0254, CENTIMETRE: 100}.get(unit, 0) if tag in main else 0


def _has_physical_scale(directories: Directories) -> bool:
    """Return whether the resolution gives lengths in the scene, as that of a microscope or a scanner does."""
    main = directories[0]
    description = main[Base.ImageDescription].data if Base.ImageDescription in main else b""
    if description.startswith(b"ImageJ=") and _IMAGEJ_UNIT.search(description):
        return True
    dpi = round(pixels_per_metre(main, Base.XResolution) * 0.0254)
    is_photograph = Base.ExposureTime in directories[EXIF_DIRECTORY]
    return dpi not in _SCREEN_DPI and not (is_photograph and dpi <= _PRINT_DPI_MAX)


def _rescaled(main: Directory, magnification: float | None) -> Directory:
    """Return the main directory with the resolution of the output, or without any if the magnification varies."""
    if magnification is None:
        without = {tag: value for tag, value in main.items() if tag not in RESOLUTION_TAGS}
        if description := without.get(Base.ImageDescription):  # ImageJ would assume one pixel per unit
            without[Base.ImageDescription] = Value(description.kind, _IMAGEJ_UNIT.sub(b"", description.data))
        return without
    if magnification == 1:
        return main
    axes = main.keys() & {Base.XResolution, Base.YResolution}
    return main | {tag: _rational(main[tag].number * magnification) for tag in axes}


def _rational(value: float) -> Value:
    denominator = max(min(int(_RATIONAL_MAX / max(value, 1)), 10**9), 1)
    return Value.of_integers(RATIONAL, min(round(value * denominator), _RATIONAL_MAX), denominator)
