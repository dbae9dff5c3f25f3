"""Where there is background: a belief in each cell of the picture, learned from pair to pair.

It moves along with the picture, and what moves otherwise takes its belief along. Without that of earlier frames the
fits themselves mix the world with what is filmed.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cache
from typing import Any

import cv2
import numpy as np

from stabilize.core import Float, Float32
from stabilize.motion.features import Corners
from stabilize.motion.hypotheses import Found, Hypothesis, Index, Mask, distances_px, shift_px

LEARN = 0.12  # share by which one pair moves the belief; less where under a tenth of the points move otherwise
LEARN_ASSUMED = 0.5  # like LEARN, under an assumption, of what surely moves with the background or does not
DISTINCT_PX = 3.0  # off from a motion, a point surely moves otherwise
FORGET = 0.015  # share by which it falls back to the prior: a wrong belief must not feed itself for ever
PLAIN = 0.8  # belief in a plain cell of a bare picture: what is filmed has texture
NEW = 0.6  # belief in picture that has just come into view
ASSUMED = 0.9  # belief in what is assumed to be background


@dataclass(frozen=True, slots=True)
class Belief:
    """What earlier pairs tell of the next one."""

    cells: Float32
    """Chance (rows, cols) that each cell shows background."""
    shift_px: float = 0.0
    """How far the picture moved in the last pair: a quick camera does not stop dead."""
    is_assumed: bool = False
    """Whether it is an assumption that is to be tried: then it is learned from quickly, and not disputed."""


def first_belief(corners: Corners) -> Belief:
    """Before anything is known: the border is likelier background than the middle, where people put what they film,
    and in bare pictures the plain cells are.
    """
    return Belief(_prior(corners))


def _prior(corners: Corners) -> Float32:
    prior = _nearer_the_border(corners.grid)
    if not corners.bare:
        return prior
    plain = np.ones(prior.size, bool)
    plain[corners.cell] = False
    return np.where(plain.reshape(prior.shape), np.maximum(prior, PLAIN), prior)


@cache
def _nearer_the_border(grid: tuple[int, int]) -> Float32:
    y, x = np.meshgrid(np.linspace(-1, 1, grid[0]), np.linspace(-1, 1, grid[1]), indexing="ij")
    return (0.3 + 0.6 * np.maximum(abs(x), abs(y)) ** 2).astype(np.float32)


def mean_chance(belief: Belief, found: Found, hypothesis: Hypothesis) -> float:
    """That what supports a motion is background, as far as is believed."""
    flat = belief.cells.ravel()
    return float(np.concatenate([flat[found.cell[hypothesis.support]], flat[hypothesis.shades]]).mean())


def assume(belief: Belief, found: Found, world: Hypothesis, other: Hypothesis) -> Belief:
    """The belief if what supports `world` is background, and what supports the `other` only is not."""
    cells = belief.cells.copy()
    flat = cells.ravel()
    flat[found.cell[other.support]] = 1 - ASSUMED
    flat[other.shades] = 1 - ASSUMED
    flat[found.cell[world.support]] = ASSUMED
    flat[world.shades] = ASSUMED
    return replace(belief, cells=cells, is_assumed=True)


def learn(belief: Belief, found: Found, best: Hypothesis, corners: Corners) -> Belief:
    """Belief after the pair, in the next frame, if `best` is the camera's motion; `corners` are those of the picture
    before.
    """
    off_px = distances_px(found, best.H_px)
    distinct = off_px > DISTINCT_PX * found.coarseness
    cells = _judged(belief, found, best, corners, off_px)
    moved = _carried(cells, found, best, corners, distinct)
    return Belief(moved, shift_px(best.H_px, found.prev), belief.is_assumed)


def _judged(belief: Belief, found: Found, best: Hypothesis, corners: Corners, off_px: Float) -> Float32:
    """The cells after what this pair tells of them.

    In bare pictures less is learned the less the other points differ: what stands still beside a wall is no wall yet.
    """
    cells = belief.cells.copy()
    told = min(1.0, 10 * (1 - float(best.support.mean())))
    told *= _distinctness(off_px[~best.support]) if corners.bare else 1.0
    firm = belief.is_assumed and not corners.bare
    surely = LEARN_ASSUMED if belief.is_assumed else LEARN
    rate = np.where(off_px > DISTINCT_PX * found.coarseness, surely, LEARN)
    _lower(cells.ravel(), found, best, told * rate, told * LEARN)
    _raise(cells.ravel(), found, best, told * LEARN, firm)
    if not firm:
        cells += FORGET * (_prior(corners) - cells)
    return cells


def _distinctness(off_px: Float) -> float:
    """How far the points that do not support a motion are off from it, 0 to 1."""
    return min(1.0, float(np.median(off_px)) / DISTINCT_PX) if len(off_px) else 0.0


def _lower(flat: Float32, found: Found, best: Hypothesis, point_rate: Float, shade_rate: float) -> None:
    """Learn, in place, that what moves otherwise is foreground; `point_rate`: (k,)."""
    other = ~best.support
    flat[found.cell[other]] *= (1 - point_rate * found.weight)[other]
    flat[best.contrary] *= 1 - shade_rate


def _raise(flat: Float32, found: Found, best: Hypothesis, rate: float, firm: bool) -> None:
    """Learn, in place, that what moves along is background; `firm`: the slower the likelier it was foreground, which
    is none because it keeps still for a while.
    """
    for cells, weight in ((found.cell[best.support], found.weight[best.support]), (best.shades, np.float32(1))):
        flat[cells] += rate * weight * (1 - flat[cells]) * (flat[cells] if firm else 1)


def _carried(cells: Float32, found: Found, best: Hypothesis, corners: Corners, distinct: Mask) -> Float32:
    """The cells in the next frame: moved with the picture, but for what the `distinct` points (k,) belong to."""
    rows, cols = cells.shape
    sx, sy = cols / corners.size[0], rows / corners.size[1]
    T_cells_px = np.array([[sx, 0, 0.5 * sx - 0.5], [0, sy, 0.5 * sy - 0.5], [0, 0, 1]])
    H_cells = T_cells_px @ best.H_px @ np.linalg.inv(T_cells_px)
    border: dict[str, Any] = {"borderMode": cv2.BORDER_CONSTANT, "borderValue": NEW}
    moved = np.asarray(cv2.warpPerspective(cells, H_cells, (cols, rows), flags=cv2.INTER_LINEAR, **border), np.float32)
    if not distinct.any():
        return moved
    at = (found.next * (sx, sy)).astype(np.intp)
    _uncover(moved, H_cells, found.cell[distinct], at[distinct])
    inside = ((found.next >= 0) & (at < (cols, rows))).all(axis=1)
    target = at[:, 1] * cols + at[:, 0]
    free = np.ones(moved.size, bool)
    free[target[best.support & inside]] = False
    chosen = np.flatnonzero(distinct & inside)
    chosen = chosen[free[target[chosen]]]
    np.minimum.at(moved.reshape(-1), target[chosen], cells.ravel()[found.cell[chosen]])
    return moved


def _uncover(moved: Float32, H_cells: Float, left: Index, reached: Index) -> None:
    """Raise, in place, the belief where something was (`left`, cells) and nothing has come (`reached`, (k, 2) column
    and row): what shows behind is new.
    """
    rows, cols = moved.shape
    was, comes = np.zeros((rows, cols), np.uint8), np.zeros((rows, cols), np.uint8)
    was.reshape(-1)[left] = 1
    at = reached.clip(0, (cols - 1, rows - 1))
    comes[at[:, 1], at[:, 0]] = 1
    was = np.asarray(cv2.warpPerspective(was, H_cells, (cols, rows), flags=cv2.INTER_NEAREST))
    covered = cv2.morphologyEx(comes, cv2.MORPH_CLOSE, np.ones((3, 3), np.uint8))
    free = (was > 0) & (covered == 0)
    moved[free] = np.maximum(moved[free], NEW)
