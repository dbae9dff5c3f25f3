"""Complete a crop that leaves its frame with strips from neighbouring frames.

Each strip takes the nearest neighbour that covers it, aligned and checked against the frame. What no neighbour
continues is drawn out of the frame's own edge. Nothing is inpainted, and no pixel inside the frame changes, apart from
its rim (`rim_lines`).
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Protocol, cast

import cv2
import numpy as np

from stabilize.core import Float, Float32, StablePath
from stabilize.geometry.fill_reach import strip_reach
from stabilize.geometry.frame_rate import rate_factor
from stabilize.rendering.compose import Composer
from stabilize.rendering.fill.borders import overhang_px
from stabilize.rendering.fill.contours import find_roots
from stabilize.rendering.fill.layers import alignment_grid, locate_nodes, sample_overview
from stabilize.rendering.fill.lighting import add_levels
from stabilize.rendering.fill.mask import WEIGHT_MIN
from stabilize.rendering.fill.selection import Neighbour, find_candidates
from stabilize.rendering.fill.stretch import STRIP_FRACTION
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.strips.alignment import align_in_strip
from stabilize.rendering.strips.strip import OVERHANG_MIN_PX, Strip, find_strips, usable_bounds_px, usable_depth_px
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.sampling import inside_image
from stabilize.rendering.warp.tiles import OPACITY_MIN, nodes_to_pixels, warp_and_blend
from stabilize.video.frame import Frame

LAYERS_MAX = 4  # neighbours per strip
DISTANCE_COST = 0.015  # fraction of what is missing that a neighbour must cover in addition, per frame at 30 fps
FADE_SCORE = 0.12  # lead of a neighbour over one from the other direction, below which the two are cross-faded
GAIN_MIN = 0.02  # fraction of the strip that another neighbour must cover
OPAQUE_WEIGHT = 0.5  # below this total weight, the neighbours fade into the stretched edge
LEVELS_MIN = 0.5  # A smaller correction of brightness or colour would be rounded away.
SEAM_PX = 0.25  # The mask has a coarser grid than a strip, so it calls no pixel this near to the edge the frame's own.
# Neighbours are chosen at these fractions of the list of missing nodes. Even steps could meet only one column.
PROBES = np.arange(64) * (np.sqrt(5) - 1) / 2 % 1


class BorrowingPath(Protocol):
    """What a path that `borrows` has beyond a `StablePath`."""

    def points_in_frames(self, sources: Sequence[int], time_s: float, fractions: Float32) -> Float:
        """See `SimilarityPath.points_in_frames`."""


@dataclass(frozen=True, slots=True)
class _Candidates:
    """The m neighbours of an output frame."""

    neighbours: list[Neighbour]
    costs: Float
    """(m,) the `_cost` of each."""
    locate: Callable[[Float32], Float]
    """Maps points (k, 2) of `_in_output` to the pixels (m, k, 2) of all of them."""


def borrowing_composer() -> Composer:
    """Return the composer of a crop that borrows strips from neighbours."""
    return Composer(borrow_strips, neighbours=strip_reach)


def borrow_strips(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> Float32 | None:
    """Warp the source frame, and add what lies beyond it. See `compose.Composer`."""
    centre = window.centre
    field = path.field(centre.index, slot.time_s)
    warp(centre.frame, field, out)
    if overhang_px(field, centre.frame.size).max() <= OVERHANG_MIN_PX:
        return None
    whole = locate_nodes(centre, field, alignment_grid(out.size))
    neighbours = find_candidates(window, slot, path, whole, strip_reach)
    candidates = _Candidates(
        neighbours,
        np.array([_cost(one.source.index - centre.index, path.timeline.interval_s) for one in neighbours]),
        partial(cast(BorrowingPath, path).points_in_frames, [one.source.index for one in neighbours], slot.time_s),
    )
    is_recorded = np.ones_like(whole.seen)
    for strip in find_strips(whole, field, out.size):
        target = out.region(strip.tile.y, strip.tile.x)
        borrowed = replace(target, planes=tuple(plane.copy() for plane in target.planes), buffer=None)
        opacity = _blend_neighbours(strip, candidates, borrowed, warp)
        if (stretched := (1 - opacity) * (strip.depth < 1)).max() > OPACITY_MIN:
            _stretch_edge(strip, stretched, borrowed, warp)
        _copy_beyond_frame(strip, borrowed, target)
        _mark_stretched(strip, stretched, is_recorded)
    # A linear function of the depth passes the mask's threshold at the frame's edge.
    own_weight = WEIGHT_MIN + (usable_depth_px(whole) - SEAM_PX) / max(out.size)
    return np.dstack([own_weight, np.maximum(is_recorded, own_weight >= WEIGHT_MIN)])


def _cost(offset: int, interval_s: float) -> float:
    """Return the fraction of a strip that a neighbour, `offset` frames later, must cover in addition to be chosen.

    Later frames are held only a short way ahead. Their cost rises to that of the earliest frame, so they fade in.
    """
    reach = strip_reach(interval_s)
    entering = max(offset / reach.after, 0) ** 4 * (reach.before - reach.after)
    return DISTANCE_COST * (abs(offset) + entering) / rate_factor(interval_s)


def _blend_neighbours(strip: Strip, candidates: _Candidates, out: Frame, warp: Warp) -> Float32:
    """Blend neighbours into a strip's tile, each behind the earlier ones. Return their opacity (rows, cols)."""
    weight, levels = np.zeros_like(strip.depth), np.zeros((len(strip.colours), *strip.depth.shape), np.float32)
    for candidate, fraction in _chosen_neighbours(strip, candidates, weight):
        aligned = align_in_strip(strip, strip.place(candidate.source, candidate.field, candidate.mask))
        placement = aligned.placement
        # It fades out within one sample, across its edge, but before any rim.
        sample_px = placement.source.px_per_sample
        seen = (usable_depth_px(placement, 1 + OPAQUE_WEIGHT * sample_px) / sample_px + OPAQUE_WEIGHT).clip(0, 1)
        if candidate.mask is not None:
            seen *= sample_overview(candidate.mask, placement)
        new = fraction * (1 - weight) * seen * aligned.agreement
        weight += new
        opacity = np.divide(new, weight, out=np.zeros_like(new), where=weight > 0)
        levels += opacity * (aligned.levels - levels)
        warp_and_blend(placement.source.frame, placement.source_px, opacity * (strip.depth < 2), out, warp)
    for channel, added in enumerate(levels):
        if np.abs(added).max() > LEVELS_MIN:
            add_levels(out, channel, added)
    return np.asarray(np.minimum(weight / OPAQUE_WEIGHT, 1), np.float32)


def _chosen_neighbours(strip: Strip, candidates: _Candidates, weight: Float32) -> Iterator[tuple[Neighbour, float]]:
    """Yield neighbours, each with the fraction of the missing weight that it may take.

    The caller adds each to the `weight` (rows, cols) before the next. The first one is cross-faded with a close rival
    from the other direction in time, because a sudden change from an earlier frame to a later one would flicker.
    """
    neighbours, is_beyond = candidates.neighbours, strip.depth < 0
    is_later = np.array([one.source.index > strip.own.source.index for one in neighbours])
    least_nodes, costs = max(GAIN_MIN * np.count_nonzero(is_beyond), 1), candidates.costs.copy()
    for layer in range(LAYERS_MAX if neighbours else 0):
        missing = np.argwhere(is_beyond & (weight < OPAQUE_WEIGHT))
        if len(missing) < least_nodes:
            return
        probes = _in_output(strip, missing[(PROBES * len(missing)).astype(int)])
        covered = inside_image(candidates.locate(probes).astype(np.float32), strip.own.source.frame.size, 0).mean(
            axis=1
        )
        scores = np.where(covered * len(missing) >= least_nodes, covered - costs, -np.inf)
        best = int(scores.argmax())
        if scores[best] == -np.inf:
            return
        rival_scores = np.where(is_later != is_later[best], scores, -np.inf)
        lead = 1 if layer else min(float(scores[best] - rival_scores.max()) / FADE_SCORE, 1)
        chosen = {best: 1.0} if lead == 1 else {best: (1 + lead) / 2, int(rival_scores.argmax()): 1.0}
        for position, fraction in chosen.items():
            costs[position] = np.inf
            yield neighbours[position], fraction


def _in_output(strip: Strip, nodes: np.ndarray) -> Float32:
    """Convert a strip's nodes (k, 2), as row and column, to fractions (k, 2) of the output's width and height."""
    tile = strip.tile
    start, stop = np.array([[tile.x.start, tile.y.start], [tile.x.stop, tile.y.stop]]) / tile.size
    return np.asarray(start + (nodes / np.subtract(strip.depth.shape, 1))[:, ::-1] * (stop - start), np.float32)


def _stretch_edge(strip: Strip, opacity: Float32, out: Frame, warp: Warp) -> None:
    """Draw the frame's outermost pixels out along its contours, with an opacity (rows, cols), over a strip's tile."""
    source, source_px = strip.own.source, strip.own.source_px
    roots = find_roots(source, source_px.reshape(-1, 2), np.ones_like(source.overview))
    distance_px = np.maximum(STRIP_FRACTION * roots.depth_px, -roots.depth_px)  # a node inside the frame stays
    shown_px = roots.inside(distance_px).clip(*usable_bounds_px(source))
    warp_and_blend(source.frame, shown_px.reshape(source_px.shape), opacity, out, warp)


def _copy_beyond_frame(strip: Strip, borrowed: Frame, target: Frame) -> None:
    """Copy those samples of a strip's tile that cover no pixel of the frame itself."""
    # The positions are interpolated, and not the depth, which would round off the frame's corners.
    x, y = nodes_to_pixels(strip.own.source_px, target.size).transpose(2, 0, 1)
    (left, top), (right, bottom) = usable_bounds_px(strip.own.source)
    is_beyond = (x < left) | (x > right) | (y < top) | (y > bottom)
    for layout, plane, other in zip(target.layout.planes, target.planes, borrowed.planes, strict=True):
        down, across = 1 << layout.height_shift, 1 << layout.width_shift
        wholly = cv2.erode(is_beyond.view(np.uint8), np.ones((down, across), np.uint8), anchor=(0, 0))
        cv2.copyTo(other, np.ascontiguousarray(wholly[::down, ::across]), plane)


def _mark_stretched(strip: Strip, stretched: Float32, is_recorded: Float32) -> None:
    """Clear the nodes (rows, cols) of the whole output that are nearest to a mostly stretched node of a strip."""
    fractions = _in_output(strip, np.argwhere((stretched > 0.5) & (strip.depth < 0)))
    cols, rows = np.rint(fractions * np.subtract(is_recorded.shape[::-1], 1)).astype(int).T
    is_recorded[rows, cols] = 0
