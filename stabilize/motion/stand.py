"""A camera that stands still, told from one that moves a little.

Against a frame of half a second ago the first has not moved at all. Between neighbours a moving foreground and noise
leave a tenth of a pixel on every fit; only time tells this from a hand's slow drift.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace

import numpy as np

from stabilize.core import Float, Float32, PairMotion, PairStatus
from stabilize.motion.belief import Belief
from stabilize.motion.faint import REDUCED
from stabilize.motion.features import Corners
from stabilize.motion.hypotheses import Mask
from stabilize.motion.sources import Picture, PicturePair
from stabilize.motion.sources.klt import klt
from stabilize.motion.view import View

NEAR_PX = 0.4  # a point that has moved less may be standing
DRIFT_PX = 0.15  # common shift of the standing points from which on the camera has moved
SHARE_NEW, SHARE_KEPT = 0.5, 0.2  # of the believed background that must be standing, to begin and to go on
SLOW_PX = 0.6  # a stand does not begin on pairs quicker than this
POINTS_MIN = 12
STAND_MIN_FRAMES = 10  # that a stand must last
RENEW_SHARE = 0.7  # of its corners, below which a stand is held against a newer frame
COVERED_MAX_FRAMES = 45  # for which something may hide the view before the stand is given up


@dataclass(frozen=True, slots=True)
class Stand:
    """A camera that has not moved for a while."""

    index: int
    """The frame that it has not moved since."""
    picture: Picture
    """Of the frame that others are held against."""
    corners: Corners
    """Of that frame."""
    run: int = 0
    """Frames that have shown it standing."""
    covered: int = 0
    """Frames in a row, the last ones, that have not."""
    support: int = 0
    """Corners that stood at first."""
    still: Mask = field(default_factory=lambda: np.zeros(0, bool))
    """(k,) the corners that stood when the stand was last seen."""


def advance(stand: Stand | None, fresh: Stand, now: View, belief: Belief, may_begin: bool) -> Stand | None:
    """The stand after one more frame: the running one, or one that begins at the previous frame (`fresh`), or none."""
    if stand and (may_begin or stand.run >= STAND_MIN_FRAMES):
        shift_px = _shifts(stand, now)
        if (still := _still_corners(stand, shift_px, belief)).any():
            if still.sum() < RENEW_SHARE * stand.support and not stand.covered:  # what has come into view takes over
                stand = replace(fresh, index=stand.index, run=stand.run, support=int(still.sum()))
                still = np.linalg.norm(_shifts(stand, now), axis=1) < NEAR_PX * stand.corners.coarseness
            return replace(stand, run=stand.run + 1, covered=0, still=still)
        may_be_covered = stand.run >= STAND_MIN_FRAMES and stand.covered < COVERED_MAX_FRAMES
        if may_be_covered and not _has_moved(stand, shift_px):
            return replace(stand, covered=stand.covered + 1)
    if may_begin and (still := _still_corners(fresh, _shifts(fresh, now), belief)).any():
        return replace(fresh, run=1, support=int(still.sum()), still=still)
    return None


def _shifts(stand: Stand, now: View) -> Float32:
    """Return how far each corner of the stand's frame has moved (k, 2), in px; NaN where it was not found."""
    matches = klt(PicturePair(stand.picture, now.picture, stand.corners.points), SHARE_KEPT)  # enough to go on
    found = (matches.weight > 0) & ~np.isin(stand.corners.cell, now.corners.hidden)  # an overlay may be found later
    return np.where(found[:, None], matches.points - stand.corners.points, np.float32(np.nan))


def _still_corners(stand: Stand, shift_px: Float32, belief: Belief) -> Mask:
    """Return the corners (k,) that lie where they lay; none unless they show that the camera is still."""
    near = np.linalg.norm(shift_px, axis=1) < NEAR_PX * stand.corners.coarseness
    chance = belief.cells.ravel()[stand.corners.cell] * np.isfinite(shift_px[:, 0])
    share = SHARE_KEPT if stand.run >= STAND_MIN_FRAMES else SHARE_NEW
    is_enough = near.sum() >= POINTS_MIN and chance[near].sum() >= share * chance.sum()
    return np.asarray(near & (is_enough and not _drifts(stand, shift_px, near)))


def _has_moved(stand: Stand, shift_px: Float32) -> bool:
    """Return whether most of the corners were last seen still and are now found elsewhere: nothing covers them.

    A few are not enough, because the edge of a passing object drags the corners beside it.
    """
    found = stand.still & np.isfinite(shift_px[:, 0])
    return bool(found.sum() >= max(SHARE_NEW * len(found), POINTS_MIN) and _drifts(stand, shift_px, found))


def _drifts(stand: Stand, shift_px: Float32, chosen: Mask) -> bool:
    """Return whether the chosen corners have shifted together, or clearly rolled or zoomed about their centre."""
    limit_px, median = DRIFT_PX * stand.corners.coarseness, np.median(shift_px[chosen], axis=0)
    at, moved = (one @ (1, 1j) for one in (stand.corners.points[chosen], shift_px[chosen] - median))
    at -= at.mean()
    turn = np.vdot(at, moved) / np.vdot(at, at)
    is_clear = np.median(np.abs(moved - turn * at)) < np.median(np.abs(moved)) / 2
    turned_px = abs(turn) * min(stand.corners.size) / 2 if is_clear else 0.0
    return bool(max(np.linalg.norm(median), turned_px) >= limit_px)


def slow(motion: PairMotion, pixel: float) -> bool:
    """Whether a pair is slow enough for a camera that may stand; `pixel`: side of one, in units."""
    most_px = SLOW_PX * (REDUCED if motion.status == PairStatus.FAINT else 1)
    return motion.measured and float(np.linalg.norm(step(motion.H_next_prev))) < most_px * pixel


def step(H_next_prev: Float) -> Float:
    """Where a motion takes the middle of the picture (2,), in units."""
    return np.asarray(H_next_prev[:2, 2] / H_next_prev[2, 2])
