"""Convert an SVG document of matplotlib into an element that can be placed in any HTML page."""

import re
from xml.etree.ElementTree import Element, tostring

from defusedxml.ElementTree import fromstring

FONTS = "'DejaVu Sans', Verdana, Arial, sans-serif"  # the layout is measured with the first; the others are no wider
_REFERENCE = re.compile(r"url\(#([^)]+)\)")
_EXCESS_DIGITS = re.compile(r"(\.\d\d)\d+")


def inline_svg(document: bytes, id_prefix: str, ink: str, attributes: dict[str, str]) -> str:
    """Return an `<svg>` element without style sheets or `style` attributes, which a content security policy may forbid.

    Args:
        document: The SVG file that matplotlib wrote.
        id_prefix: The start of every ID, which keeps the IDs of several charts on a page distinct.
        ink: The colour to replace with the page's text colour.
        attributes: Attributes to set on the root element.
    """
    root = fromstring(document)
    for element in root.iter():
        _convert_attributes(element, id_prefix, ink)
    for parent in list(root.iter()):
        parent[:] = [child for child in parent if child.tag not in ("style", "metadata")]
    root.attrib.update({"font-family": FONTS, "stroke-linejoin": "round", **attributes})
    return tostring(root, encoding="unicode")


def _convert_attributes(element: Element, id_prefix: str, ink: str) -> None:
    element.tag = _without_namespace(element.tag)
    element.tail = None
    if element.tag != "text":
        element.text = None
    attributes = {_without_namespace(name): value for name, value in element.attrib.items()}
    for declaration in filter(str.strip, attributes.pop("style", "").split(";")):
        name, _, value = declaration.partition(":")
        attributes[name.strip()] = value.strip().replace(ink, "currentColor")
    attributes.pop("font-family", None)
    if "d" in attributes:
        attributes["d"] = " ".join(_EXCESS_DIGITS.sub(r"\1", attributes["d"]).split())
    identifier = attributes.pop("id", None)
    if identifier == "line":
        attributes["class"] = identifier
    elif identifier and element.tag != "g":  # nothing refers to a group
        attributes["id"] = id_prefix + identifier
    if "href" in attributes:
        attributes["href"] = f"#{id_prefix}{attributes['href'][1:]}"
    element.attrib = {name: _REFERENCE.sub(rf"url(#{id_prefix}\1)", value) for name, value in attributes.items()}


def _without_namespace(name: str) -> str:
    return name.rpartition("}")[2]
