"""The motion between two prepared frames, or why there is none.

Find the camera's motion among the matches, choose the model, fit the mesh. Where the matches agree on no motion, the
farthest part of the scene is asked, then the searches of `retry`, then further motion sources.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain

import cv2
import numpy as np

from stabilize.core import Float, Float16, FrameGeometry, MotionModel, PairMotion, PairStatus, possible
from stabilize.motion.belief import Belief, assume, first_belief, learn
from stabilize.motion.choice import FOREGROUND, SHADED_SHIFT_MAX_PX, camera_motion, farthest, share_of_corners
from stabilize.motion.features import Corners
from stabilize.motion.hypotheses import POINTS_MIN, Found, Hypothesis, found_of, shift_px
from stabilize.motion.mesh import Shape, flat_mesh, local_motion
from stabilize.motion.models import choose, errors, median, transfer
from stabilize.motion.retry import SEARCHES, Search, is_shown
from stabilize.motion.shading import shaded_cells
from stabilize.motion.sources import Picture, PointMatches

NOISE_PX = 0.03  # what Lucas-Kanade cannot beat on real pictures
OUTLIER_PX = 0.8  # from here on a point is doubted
COVERAGE_MIN = 0.04  # share of the picture's cells in support
FARTHEST_COVERAGE_MIN = 0.06  # the same where no more is known of the support than that it moves as one
SURE_COVERAGE = 0.15  # from which on a further search needs no confirmation: a still face may fill the rest
OPINION_COVERAGE_MIN = 0.12  # from which on an opinion counts
FAR_PX = 8.0  # Lucas-Kanade is right about smaller motions: dense flow may follow what is filmed there
DARK_MEAN_LEVEL, DARK_DEVIATION_LEVELS = 28.0, 5.0
BLURRED_SHARE = 0.45  # of the usual sharpness
CORNERS_MIN = 3 * POINTS_MIN  # fewer are no texture
HIGHEST = {False: MotionModel.HOMOGRAPHY, True: MotionModel.AFFINE}  # model that is told from clear and blurred matches


@dataclass(frozen=True, slots=True)
class FittedPair:
    """The motion of a pair, and what the next pairs are told of it."""

    motion: PairMotion
    tracked: float
    """Share of the corners that were found again."""
    belief: Belief
    """Where there is background, in the later frame."""
    corner_share: float = 0.0
    """Of the frame's corners that support the motion."""
    dispute: tuple[Belief, Belief] | None = None
    """Where another motion could be the camera's as well: where there is background in the earlier frame, if this
    motion is the camera's, and if the other is."""


def sharpness(picture: Picture) -> float:
    """Mean absolute difference of neighbouring pixels in gray levels."""
    gray = picture.gray
    across = cv2.norm(gray[:, 1:], gray[:, :-1], cv2.NORM_L1)
    down = cv2.norm(gray[1:], gray[:-1], cv2.NORM_L1)
    return float(across + down) / gray.size


def failed(status: PairStatus, shape: Shape) -> PairMotion:
    """A pair without measurement."""
    return PairMotion(status, MotionModel.NONE, np.eye(3), flat_mesh(shape), 0.0, 0.0)


@dataclass(frozen=True, slots=True)
class PairFit:
    """What every fit of a pair needs beside its matches."""

    pictures: tuple[Picture, Picture]
    corners: Corners
    """Of the first picture."""
    belief: Belief
    """Where there is background, in the first picture."""
    usual_sharpness: float
    shape: Shape
    """Rows and columns of the mesh."""
    mesh: bool
    """Whether local motion is measured; else the mesh stays flat."""
    opinions: tuple[Search, ...] = ()
    """What is asked where the matches agree on no motion and the searches of `retry.py` find none, and where they agree
    on one that little of the picture supports."""

    @property
    def geometry(self) -> FrameGeometry:
        """Of the pictures."""
        return FrameGeometry(*self.corners.size)


def fit_pair(task: PairFit, matches: PointMatches) -> FittedPair:
    """Motion between two pictures by the matches of the corners of the first, in the unit frame; where they agree on
    none, by further searches.
    """
    found = found_of(task.corners, matches)
    corners = len(task.corners.points)
    tracked = len(found.cell) / corners if corners else 0.0
    fitted = _fit(task, found)
    if corners >= CORNERS_MIN and not task.corners.faint:
        fitted = fitted or _fit_farthest(task, found)
        fitted = _retry(task) if fitted is None else _confirmed(task, fitted)
    if fitted is not None:
        return replace(fitted, tracked=tracked)
    status = _why(task.pictures, corners, task.usual_sharpness)
    belief = task.belief if task.belief.is_assumed else replace(task.belief, cells=first_belief(task.corners).cells)
    return FittedPair(failed(status, task.shape), tracked, belief)


def _fit(task: PairFit, found: Found) -> FittedPair | None:
    """The motion that the matches agree on, and the belief after it; None where they do not."""
    shading = partial(shaded_cells, *task.pictures, task.corners) if task.corners.bare and not found.blurred else None
    best, rival = camera_motion(found, task.belief, shading)
    return None if best is None else _fit_to(task, found, best, rival)


def _fit_farthest(task: PairFit, found: Found) -> FittedPair | None:
    """By the part of the scene that is farthest away, where that is large enough."""
    best = farthest(found, task.belief)
    return None if best is None else _fit_to(task, found, best, None, FARTHEST_COVERAGE_MIN)


def _fit_to(
    task: PairFit, found: Found, best: Hypothesis, rival: Hypothesis | None, coverage_min: float = COVERAGE_MIN
) -> FittedPair | None:
    """The motion of the matches that support `best`; None where they are few, or no camera moves so."""
    cells = task.corners.visible_cells
    if best.cells < coverage_min * cells:
        return None
    measured = _measure(found, best, task)
    if measured is None:
        return None
    model, H, local, residual = measured
    status = PairStatus.FAINT if found.coarseness > 1 else PairStatus.OK
    motion = PairMotion(status, model, H, local, min(best.cells / cells, 1.0), residual)
    grown = learn(task.belief, found, best, task.corners)
    dispute = None
    if rival is not None and not task.belief.is_assumed and not found.blurred:
        dispute = assume(task.belief, found, best, rival), assume(task.belief, found, rival, best)
    return FittedPair(motion, 0.0, grown, share_of_corners(found, best, task.corners.grid), dispute)


def _retry(task: PairFit) -> FittedPair | None:
    """The first of the further motions that much of the picture agrees on, or that shows in its gray levels."""
    T = task.geometry.T_px_unit
    searched = (_fit(task, search(*task.pictures, task.corners)) for search in SEARCHES)
    for fitted in filter(None, chain(searched, _opinions(task))):
        H_px = T @ fitted.motion.H_next_prev @ np.linalg.inv(T)
        if fitted.motion.coverage >= SURE_COVERAGE or is_shown(*task.pictures, H_px):
            return fitted
    return None


def _confirmed(task: PairFit, fitted: FittedPair) -> FittedPair:
    """The motion itself where much of the picture supports it, or until an opinion speaks against it; then the first
    that has enough support. Behind a face that stays, a blurred world may have gone far.
    """
    if fitted.motion.coverage >= SURE_COVERAGE:
        return fitted
    for other in _opinions(task):
        if other is None or _apart_px(task, fitted.motion, other.motion) < FAR_PX:
            return fitted
        if other.motion.coverage >= OPINION_COVERAGE_MIN:
            return other
    return fitted


def _opinions(task: PairFit) -> Iterator[FittedPair | None]:
    """What each finds; asked when it is needed."""
    return (_fit(task, opinion(*task.pictures, task.corners)) for opinion in task.opinions)


def _apart_px(task: PairFit, one: PairMotion, other: PairMotion) -> float:
    """How far apart two motions lead the corners, in the median."""
    geometry = task.geometry
    points = geometry.to_unit(task.corners.points.astype(np.float64))
    apart = transfer(one.H_next_prev, points) - transfer(other.H_next_prev, points)
    return median(np.hypot(*apart.T)) * geometry.half_long_px


def _why(pictures: tuple[Picture, Picture], corners: int, usual_sharpness: float) -> PairStatus:
    """The most plain reason for a pair that could not be measured."""
    if any(p.mean < DARK_MEAN_LEVEL and p.deviation < DARK_DEVIATION_LEVELS for p in pictures):
        return PairStatus.DARK
    if min(sharpness(p) for p in pictures) < BLURRED_SHARE * usual_sharpness:
        return PairStatus.BLURRED
    return PairStatus.TEXTURELESS if corners < CORNERS_MIN else PairStatus.NO_CONSENSUS


def _measure(
    found: Found, best: Hypothesis, task: PairFit
) -> tuple[MotionModel, Float, Float16, float] | None:
    """Model, homography, local motion, and median distance of the inliers, in units; None where the points agree on
    what no camera can have done, as on a line of them.
    """
    local = flat_mesh(task.shape)
    if best.support.sum() < POINTS_MIN:
        return (MotionModel.STILL, np.eye(3), local, 0.0) if (best.H_px == np.eye(3)).all() else None
    geometry = task.geometry
    prev, next_ = (geometry.to_unit(points.astype(np.float64)) for points in (found.prev, found.next))
    outlier, noise = (px * found.coarseness / geometry.half_long_px for px in (OUTLIER_PX, NOISE_PX))
    chance, support = task.belief.cells.ravel()[found.cell].astype(np.float64), best.support
    supporting = prev.compress(support, 0), next_.compress(support, 0), (chance * found.weight)[support]
    model, H = choose(supporting, outlier, noise, geometry.half_extent, HIGHEST[found.blurred])
    residual = median(errors(H, *supporting[:2]))
    if residual > outlier or not possible(H[None])[0]:
        return None
    # In a bare picture what corners there are lie mostly on what is filmed: no mesh can be told from them.
    bare = task.corners.bare and shift_px(best.H_px, found.prev) <= SHADED_SHIFT_MAX_PX
    if task.mesh and model is not MotionModel.STILL and found.coarseness == 1 and not bare:
        weight = np.where(chance > FOREGROUND, found.weight, 0.0)  # what is filmed is no parallax
        local = local_motion(prev, next_ - transfer(H, prev), weight, geometry.half_extent, task.shape)
    return model, H, local, residual
