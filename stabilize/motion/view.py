"""A frame as the analysis sees it: its corners, and the matches that lead into it."""

from __future__ import annotations

from dataclasses import dataclass

from stabilize.core import UInt8
from stabilize.motion.features import Corners
from stabilize.motion.sources import Picture, PointMatches


@dataclass(frozen=True, slots=True)
class View:
    """What is computed of one frame before the motion of any is known."""

    pts: int
    picture: Picture
    corners: Corners
    sharpness: float
    thumbnail: UInt8
    matches: PointMatches | None = None
    """Where the corners of the view before are in this one, where that was looked for already."""
