"""Reduce the XMP data of an image to the properties that still hold after it is stabilised.

They are listed by namespace, because the others may hold coordinates in the frame, development settings that have been
applied already, or whole images, such as a depth map or the unedited original.
"""

from __future__ import annotations

from typing import Any
from xml.parsers.expat import ExpatError

from defusedxml import minidom

_RDF = "http://www.w3.org/1999/02/22-rdf-syntax-ns#"
_KEPT_NAMESPACES = {
    *(_RDF, "http://www.w3.org/2000/xmlns/", "http://www.w3.org/XML/1998/namespace", None),  # the syntax itself
    "http://purl.org/dc/elements/1.1/",  # title, description, keywords and creator
    "http://ns.adobe.com/xap/1.0/",  # rating, label and dates
    "http://ns.adobe.com/xap/1.0/rights/",
    "http://ns.adobe.com/photoshop/1.0/",  # credit, headline and place
    "http://ns.adobe.com/lightroom/1.0/",  # hierarchical keywords
    "http://ns.adobe.com/exif/1.0/aux/",  # camera and lens
    "http://cipa.jp/exif/1.0/",
    "http://iptc.org/std/Iptc4xmpCore/1.0/xmlns/",
    "http://iptc.org/std/Iptc4xmpExt/2008-02-29/",
    "http://ns.useplus.org/ldf/xmp/1.0/",  # licences
    "http://creativecommons.org/ns#",
}
_OUTDATED_NAMES = {"Thumbnails", "ImageRegion", "ColorMode", "ICCProfile", "LegacyIPTCDigest"}
BYTES_MAX = 65_000  # what fits into the segment of a JPEG file


def valid_xmp(packet: bytes) -> bytes:
    """Return an XMP packet without its outdated properties; empty if it is damaged or too large."""
    try:
        document = minidom.parseString(packet.rstrip(b"\0"), forbid_dtd=True)  # type: ignore[arg-type]
        for graph in document.getElementsByTagNameNS(_RDF, "RDF"):
            for description in graph.childNodes:
                _remove_outdated(description)
        reduced = "".join(node.toxml() for node in document.childNodes).encode()
    except (ExpatError, ValueError, LookupError, RecursionError):
        return b""
    return reduced if len(reduced) <= BYTES_MAX else b""


def _remove_outdated(description: Any) -> None:
    """A property is either an attribute of an `rdf:Description`, or its child."""
    for attribute in list((description.attributes or {}).values()):
        if _is_outdated(attribute):
            description.removeAttributeNode(attribute)
    for child in list(description.childNodes):
        if _is_outdated(child):
            description.removeChild(child)


def _is_outdated(node: Any) -> bool:
    return node.namespaceURI not in _KEPT_NAMESPACES or node.localName in _OUTDATED_NAMES
