"""A frame as the analysis sees it: its corners, and the matches from the previous frame."""

from dataclasses import dataclass, replace
from enum import IntEnum

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float32, UInt8
from stabilize.motion.sources import Picture, PointMatches, prepare
from stabilize.motion.tracking.corners import Corners, corners
from stabilize.video.decode.downscale import downscale_plane

THUMBNAIL_PX = (64, 36)  # width, height
type Mask = NDArray[np.bool_]
RIDER_MAX = 0.7  # `Assignment.rider` from which a cell counts as covered
type Shown = tuple[int, UInt8]
"""A timestamp, and the frame at the analysis size: gray (h, w) or RGB (h, w, 3)."""


class MaskReason(IntEnum):
    """Why a cell is masked: the user excluded its region, or it drifts in a tripod shot."""

    REGION = 1
    DRIFT = 3


type CellMasks = tuple[tuple[MaskReason, NDArray[np.bool_]], ...]
"""Masks (rows * cols,) of the tracking grid, in the order in which they were applied."""


@dataclass(frozen=True, slots=True)
class Assignment:
    """The layers of a pair's matches, by the cell in which each starts (`layers.assignment`)."""

    foreground: Float32
    """(rows * cols,) how clearly a match does not show the background, from 0 to 1."""
    rider: Float32
    """(rows * cols,) probability that it lies on something that rides with the camera."""
    ambiguity: float
    """From 0 to 1, how open it is which of two layers is the background."""
    rattle: float
    """Fraction of the frame that riders cover which move in it, unlike an overlay."""
    camera_weight: Float32
    """(rows * cols,) factor on a match's weight in the camera fit alone. It may still show the subject."""
    screen: Float32
    """(rows, cols) how clearly a cell shows a screen or a window in the scene, from 0 to 1."""


@dataclass(frozen=True, slots=True)
class View:
    """What is computed of one frame before the camera's motion is known."""

    pts: int
    """The frame's timestamp."""
    picture: Picture
    """Its pixels at the analysis size, and their statistics."""
    corners: Corners
    """The points to track into the next frame."""
    sharpness: float
    """The result of the function `sharpness`."""
    thumbnail: UInt8
    """A gray copy of the size THUMBNAIL_PX."""
    matches: PointMatches | None = None
    """Where the corners of the previous view are in this one, once they are tracked."""
    overlay: float = 0.0
    """Fraction of the frame that detected overlays cover."""
    is_cut: bool = False
    """Whether a new shot begins with this frame."""
    is_duplicate: bool = False
    """Whether it repeats the previous frame."""
    masks: CellMasks = ()
    """The masks that have removed some of its corners."""
    assignment: Assignment | None = None
    """The layers of its matches; None if they were not classified."""
    excluded: Float32 | None = None
    """How far the user's masks exclude each block (rows, cols), from 0 to 1; None unless they change with time."""
    coherence: Float32 | None = None
    """For every few frames, their `geometry.coherence` (rows, cols) with the previous such frame."""


def prepare_view(shown: Shown) -> View:
    """Compute everything that needs only one frame."""
    pts, pixels = shown
    rgb = pixels if pixels.ndim == 3 else None
    gray = pixels if rgb is None else np.asarray(cv2.cvtColor(rgb, cv2.COLOR_RGB2GRAY), np.uint8)
    picture = prepare(gray, rgb=rgb)
    return View(pts, picture, corners(gray, strength_min=0), sharpness(picture), thumbnail(gray))


def without_pixels(view: View) -> View:
    """Return the view with only the thumbnail and the statistics of its image, which is a tenth of the data."""
    picture = view.picture
    empty = Picture(picture.gray[:0].copy(), picture.coarse[:0].copy(), picture.mean, picture.deviation)
    return replace(view, picture=empty)


def sharpness(picture: Picture) -> float:
    """Return the mean absolute difference of horizontal neighbours plus that of vertical ones, in gray levels."""
    gray = picture.gray
    across = cv2.norm(gray[:, 1:], gray[:, :-1], cv2.NORM_L1)
    down = cv2.norm(gray[1:], gray[:-1], cv2.NORM_L1)
    return float(across + down) / gray.size


def thumbnail(gray: UInt8) -> UInt8:
    """Return a small copy (36, 64) of a frame."""
    return downscale_plane(gray, THUMBNAIL_PX)


class CellHider:
    """Removes the corners in masked cells, and their matches in the following view."""

    def __init__(self, reason: MaskReason = MaskReason.REGION) -> None:
        self._reason = reason
        self._kept: NDArray[np.bool_] | None = None  # which corners of the last view were passed on; None: all

    def hide(self, view: View, cells: NDArray[np.bool_] | None) -> View:
        """Return the next view without the `cells` (rows * cols,); None hides nothing."""
        if self._kept is not None and view.matches is not None:
            points, weight, error = view.matches.points, view.matches.weight, view.matches.error_px
            error = None if error is None else error[self._kept]
            matches = replace(view.matches, points=points[self._kept], weight=weight[self._kept], error_px=error)
            view = replace(view, matches=matches)
        if cells is None:
            self._kept = None
            return view
        original = view.corners
        kept = self._kept = ~cells[original.cell]
        hidden = np.union1d(original.hidden, np.flatnonzero(cells))
        points, cell, strength = original.points[kept], original.cell[kept], original.strength[kept]
        visible = replace(original, points=points, cell=cell, strength=strength, hidden=hidden)
        return replace(view, corners=visible, masks=(*view.masks, (self._reason, cells)))
