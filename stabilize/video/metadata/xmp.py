"""Reduce the XMP data of an image to the properties that still hold after it is stabilised.

Left out are coordinates in the frame, lens calibrations, development settings that have been applied already, and
embedded data, such as a depth map or the unedited original. All else is kept, also in a maker's own namespace.
"""

import re
from collections.abc import Iterator
from typing import Any
from xml.parsers.expat import ExpatError

from defusedxml import minidom

_RDF = "http://www.w3.org/1999/02/22-rdf-syntax-ns#"
_SYNTAX_NAMESPACES = _RDF, "http://www.w3.org/2000/xmlns/", "http://www.w3.org/XML/1998/namespace", None
_OUTDATED_NAMESPACES = re.compile(
    r"ns\.adobe\.com/(camera-raw|hdr-gain-map|xmp/note)|darktable|capture1|ns\.apple\.com/(adjustment|HDRGainMap)"
    r"|ns\.google\.com/photos/"  # panoramas, depth maps, originals and motion photos
    r"|ns\.apple\.com/(faceinfo|pixeldatainfo|depthData)|ns\.microsoft\.com/photo/1\.2/|/regions/"
)
_OUTDATED_NAMES = re.compile(
    r"Thumbnails|ImageRegion|ColorMode|ICCProfile|LegacyIPTCDigest|NativeDigest|InstanceID|MakerNote|ColorSpace"
    r"|Orientation|Image(Width|Length|Height)|Pixel[XY]Dimension|[XY]Resolution|ResolutionUnit|Subject(Area|Location)"
    r"|BitsPerSample|Compression|PhotometricInterpretation|SamplesPerPixel|PlanarConfiguration|YCbCr.*"
    r"|FocalLengthIn35mmFilm|FocalPlane.*"
    # The calibrations of DJI, and those in the namespace of Pix4D that other makers of drones use.
    r"|Dewarp.*|Calibrated.*|Vignetting.*|PrincipalPoint|Perspective.*|Fisheye.*|ModelType"
)
_EMBEDDED_DATA = re.compile(r"[A-Za-z0-9+/]{64}(\s*[A-Za-z0-9+/]{64}){3}")  # Base64 or hexadecimal, perhaps in lines
BYTES_MAX = 65_000  # what fits into the segment of a JPEG file


def valid_xmp(packet: bytes) -> tuple[bytes, list[str]]:
    """Return an XMP packet without its outdated properties, and their names. It is empty if damaged or too large.

    A namespace that is left out whole has one name, its prefix.
    """
    try:
        document = minidom.parseString(packet.rstrip(b"\0"), forbid_dtd=True)  # type: ignore[arg-type]
        graphs = document.getElementsByTagNameNS(_RDF, "RDF")
        removed = [name for graph in graphs for part in graph.childNodes for name in _remove_outdated(part)]
        reduced = "".join(node.toxml() for node in document.childNodes).encode()
    except (ExpatError, ValueError, LookupError, RecursionError):
        return b"", []
    return (reduced, list(dict.fromkeys(removed))) if len(reduced) <= BYTES_MAX else (b"", [])


def _remove_outdated(description: Any) -> Iterator[str]:
    """A property is either an attribute of an `rdf:Description`, or its child."""
    for attribute in list((description.attributes or {}).values()):
        if name := _outdated_name(attribute, attribute.value):
            description.removeAttributeNode(attribute)
            yield name
    for child in list(description.childNodes):
        if name := _outdated_name(child, child.toxml()):
            description.removeChild(child)
            yield name


def _outdated_name(node: Any, content: str) -> str:
    """Return the name by which a message calls a property; empty if the property still holds."""
    if node.namespaceURI in _SYNTAX_NAMESPACES:
        return ""
    if _OUTDATED_NAMESPACES.search(node.namespaceURI):
        return str(node.prefix or node.localName)
    is_outdated = _OUTDATED_NAMES.fullmatch(node.localName) or _EMBEDDED_DATA.search(content)
    return str(node.localName) if is_outdated else ""
