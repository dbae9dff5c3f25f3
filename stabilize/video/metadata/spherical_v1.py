"""Read and write the XML of Spherical Video V1. FFmpeg reads only its projection and stereo mode, and only in MP4."""

import re
from dataclasses import replace

from stabilize.video.metadata.side_data import (
    EQUIRECTANGULAR,
    NO_POSE,
    SIDE_BY_SIDE,
    TOP_AND_BOTTOM,
    Pose,
    SideDataInfo,
)

MATROSKA_KEY = "spherical-video"
PARTIAL = "cropped equirectangular"
_STEREO_MODES = {"left-right": SIDE_BY_SIDE, "top-bottom": TOP_AND_BOTTOM}
_VIEW_TAGS = tuple(f"InitialView{angle}Degrees" for angle in ("Heading", "Pitch", "Roll"))
_ELEMENT = re.compile(r"<GSpherical:(\w+)>\s*([^<\s]*)\s*<", re.IGNORECASE)
_NUMBER = re.compile(r"[-+]?\d{1,9}(\.\d+)?")


def with_spherical_v1(marks: SideDataInfo, xml: str) -> SideDataInfo:
    """Return the side data, completed by what a V1 document says. Any other text changes nothing."""
    values = {tag.lower(): value.lower() for tag, value in _ELEMENT.findall(xml)}
    if values.get("spherical") != "true" or values.get("projectiontype") != EQUIRECTANGULAR:
        return marks

    def number(tag: str) -> float:
        value = values.get(tag.lower(), "")
        return float(value) if _NUMBER.fullmatch(value) else 0.0

    is_partial = any(
        0 < number(f"CroppedAreaImage{side}Pixels") < number(f"FullPano{side}Pixels") for side in ("Width", "Height")
    )
    projection = marks.projection or EQUIRECTANGULAR
    heading, pitch, roll = map(number, _VIEW_TAGS)
    return replace(
        marks,
        projection=PARTIAL if is_partial and projection == EQUIRECTANGULAR else projection,
        stereo=marks.stereo or _STEREO_MODES.get(values.get("stereomode", ""), ""),
        initial_view_deg=(heading, pitch, roll),
    )


def spherical_v1_xml(initial_view_deg: Pose = NO_POSE) -> str:
    """Return the document that describes a whole equirectangular sphere."""
    values = {"Spherical": "true", "Stitched": "true", "StitchingSoftware": "stabilize"}
    values["ProjectionType"] = EQUIRECTANGULAR
    if initial_view_deg != NO_POSE:
        values |= {tag: str(round(angle)) for tag, angle in zip(_VIEW_TAGS, initial_view_deg, strict=True)}
    elements = "".join(f"<GSpherical:{tag}>{value}</GSpherical:{tag}>" for tag, value in values.items())
    return (
        '<?xml version="1.0"?><rdf:SphericalVideo xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#" '
        f'xmlns:GSpherical="http://ns.google.com/videos/1.0/spherical/">{elements}</rdf:SphericalVideo>'
    )
