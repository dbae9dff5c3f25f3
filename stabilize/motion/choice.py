"""Which of several motions in a pair is the camera's.

A person close to the lens can hold more corners than the world behind. So the motion is taken whose support covers most
of what has been background so far.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import cache

import numpy as np

from stabilize.core import Float, Float32
from stabilize.motion.belief import Belief, mean_chance
from stabilize.motion.hypotheses import (
    POINTS_MIN,
    Found,
    Hypothesis,
    Mask,
    apart_px,
    hypotheses,
    largest_similarity,
    shift_px,
    undisputed,
)
from stabilize.motion.models import median
from stabilize.motion.shutter import is_one_scene

DOUBT = 0.3  # belief below which support speaks against a motion
LIKELY = 0.5  # belief from which on a cell is background rather than not
FOREGROUND = 0.25  # mean belief up to which a group is foreground, and says nothing of the camera
SHADED_SHIFT_MAX_PX = 10.0  # of a motion that shades speak of: in a fast one sky hardly moves, and is no wall
SPAN_SHARE = 0.8  # of the frame's width, from which on a group is the scene, whatever plain cells say: snow seems still
MOVING_PX = 1.5  # matches that move further count as one group there: parallax splits a scene among several motions
RIVAL_SHARE, RIVAL_PX = 0.1, 1.5  # of the cells, and distance from the best motion, from which on another is its rival
Shading = Callable[[list[Float]], Mask]  # which cells (m, rows * cols) without a match agree with each of m motions


def camera_motion(
    found: Found, belief: Belief, shading: Shading | None = None
) -> tuple[Hypothesis | None, Hypothesis | None]:
    """The hypothesis whose support covers most believed background, None where no group is large enough; and its rival,
    if there is one.

    Support where there was foreground counts against it: while that moves almost as the world does, one motion fits
    both, badly. Each match counts by its weight, and each cell without one as a match, if `shading` tells of them.
    """
    if len(found.cell) < POINTS_MIN:
        return None, None
    chance = belief.cells.ravel()[found.cell]
    likely = _likely(chance * found.weight)
    candidates = hypotheses(found, likely)
    if shading and not any(undisputed(h, likely) for h in candidates) and _may_stand(candidates, found, belief):
        candidates = _shaded(candidates, shading)
    doubt = LIKELY if belief.is_assumed or shading else DOUBT
    worth = found.weight * (chance - doubt)
    shade_worth = belief.cells.ravel() - doubt
    candidates = [h for h in candidates if _may_be_background(h, found, belief)]
    if not candidates:
        return None, None
    best = max(candidates, key=lambda h: float(np.sum(worth[h.support])) + float(np.sum(shade_worth[h.shades])))
    return best, _rival(candidates, best, found, belief)


def farthest(found: Found, belief: Belief) -> Hypothesis | None:
    """The largest group of matches that one similarity moves; None where it is foreground.

    Of a scene in depth it is the part that only a turn of the camera moves: ground that the camera passes is sheared
    and stretched, and no plane holds both.
    """
    group = largest_similarity(found) if len(found.cell) >= POINTS_MIN else None
    return group if group and _may_be_background(group, found, belief) else None


def _likely(chance: Float32) -> Mask:
    """Which points (k,) are background for all that is known: the upper half, or fewer where most are foreground."""
    sure = chance > max(LIKELY, median(chance))
    return sure if sure.sum() >= POINTS_MIN else chance > median(chance)


def _may_be_background(hypothesis: Hypothesis, found: Found, belief: Belief) -> bool:
    return hypothesis.cells >= POINTS_MIN and mean_chance(belief, found, hypothesis) > FOREGROUND


def _rival(candidates: list[Hypothesis], best: Hypothesis, found: Found, belief: Belief) -> Hypothesis | None:
    """The largest other group that could be the background as well, and clearly moves otherwise."""
    rivals = [
        replace(h, support=h.support & ~best.support, shades=np.setdiff1d(h.shades, best.shades, assume_unique=True))
        for h in candidates
        if h is not best and apart_px(h, best, found.prev) > RIVAL_PX * found.coarseness
    ]
    least = RIVAL_SHARE * belief.cells.size
    rivals = [h for h in rivals if h.cells >= least and mean_chance(belief, found, h) > LIKELY]
    rivals = [h for h in rivals if not is_one_scene(found, best, h)]
    return max(rivals, key=lambda h: h.cells, default=None)


def _may_stand(candidates: list[Hypothesis], found: Found, belief: Belief) -> bool:
    """Whether plain cells are to be asked: in a fast motion they seem to stand still, as behind a scene that spans the
    frame.
    """
    return (
        belief.shift_px <= SHADED_SHIFT_MAX_PX
        and all(shift_px(h.H_px, found.prev) <= SHADED_SHIFT_MAX_PX for h in candidates)
        and not any(_spans_frame(h.support, found, belief.cells.shape[1]) for h in candidates[1:])
        and not _spans_frame(np.linalg.norm(found.next - found.prev, axis=1) > MOVING_PX, found, belief.cells.shape[1])
    )


def _spans_frame(matches: Mask, found: Found, cols: int) -> bool:
    """Whether some matches (k,) reach from one side of the frame to the other: no object before a plain wall does."""
    if matches.sum() < POINTS_MIN:
        return False
    first, last = np.quantile(found.cell[matches] % cols, (0.05, 0.95))
    return bool(last - first + 1 > SPAN_SHARE * cols)


def _shaded(candidates: list[Hypothesis], shading: Shading) -> list[Hypothesis]:
    agree = shading([h.H_px for h in candidates])
    anywhere = agree.any(axis=0)
    return [
        replace(h, shades=np.flatnonzero(cells), contrary=np.flatnonzero(anywhere & ~cells))
        for h, cells in zip(candidates, agree, strict=True)
    ]


def share_of_corners(found: Found, best: Hypothesis, grid: tuple[int, int]) -> float:
    """Of the cells in the four corners of the frame, the share that supports a motion; objects seldom hold them all."""
    weight = _in_the_corners(grid)
    supporting = weight[found.cell[best.support]].sum() + weight[best.shades].sum()
    everything = weight[found.cell].sum() + weight[best.shades].sum() + weight[best.contrary].sum()
    return float(supporting / everything) if everything else 0.0


@cache
def _in_the_corners(grid: tuple[int, int]) -> Float32:
    """Weight of each cell (rows * cols,): 1 in the corners, nothing on the axes."""
    y, x = np.meshgrid(np.linspace(-1, 1, grid[0]), np.linspace(-1, 1, grid[1]), indexing="ij")
    return np.asarray(abs(x * y) ** 3, np.float32).ravel()
