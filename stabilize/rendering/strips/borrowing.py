"""Complete a crop that leaves its frame with strips from neighbouring frames.

Each strip takes the nearest neighbour that covers it, aligned and checked against the frame. What no neighbour
continues is drawn out of the frame's own edge. Nothing is inpainted, and no pixel inside the frame changes, apart from
its rim (`rim_lines`).
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Protocol, cast

import cv2
import numpy as np

from stabilize.core import Float, Float32, StablePath, WarpField
from stabilize.geometry.fill_reach import FillReach, strip_reach
from stabilize.geometry.frame_rate import rate_factor
from stabilize.rendering.compose import Composer
from stabilize.rendering.fill.borders import overhang_px
from stabilize.rendering.fill.contours import find_roots
from stabilize.rendering.fill.layers import alignment_grid, locate_nodes
from stabilize.rendering.fill.lighting import add_levels
from stabilize.rendering.fill.mask import WEIGHT_MIN
from stabilize.rendering.fill.selection import sources_within
from stabilize.rendering.fill.stretch import stretched_px
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.strips.alignment import Neighbour, align_in_strip
from stabilize.rendering.strips.strip import (
    OVERHANG_MIN_PX,
    TILE,
    Strip,
    between_lines,
    depth_within,
    find_strips,
    sample_small,
    usable_bounds_px,
    usable_depth,
)
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.tiles import OPACITY_MIN, warp_and_blend
from stabilize.video.frame import Frame

LAYERS_MAX = 3  # neighbours per strip
DISTANCE_COST = 0.015  # fraction of what is missing that a neighbour must cover in addition, per frame at 30 fps
FADE_SCORE = 0.2  # lead of a neighbour over one from the other direction, below which the two are cross-faded
GAIN_MIN = 0.02  # fraction of the strip that another neighbour must cover
OPAQUE_WEIGHT = 0.5  # below this total weight, the neighbours fade into the stretched edge
LEVELS_MIN = 0.5  # A smaller correction of brightness or colour would be rounded away.
SEAM_PX = 0.25  # The mask has a coarser grid than a strip, so it calls no pixel this near to the edge the frame's own.
OPAQUE = np.ones((2, 2), np.float32)


class BorrowingPath(Protocol):
    """What a path that `borrows` has beyond a `StablePath`."""

    def points_in_frames(self, sources: Sequence[int], time_s: float, fractions: Float32) -> Float:
        """See `SimilarityPath.points_in_frames`."""


@dataclass(frozen=True, slots=True)
class _Candidates:
    """The m neighbours of an output frame, for one of its strips."""

    window: Window
    sources: list[SourceFrame]
    costs: Float
    """(m,) their `_costs`."""
    knots_px: Float32
    """(m, 2, 4, k) the strip's knots in each."""

    def neighbour(self, position: int) -> Neighbour:
        source = self.sources[position]
        return Neighbour(source, self.knots_px[position], self.window.scene_mask(source))


def borrowing_composer(interval_s: float) -> Composer:
    """Return the composer of a crop that borrows strips from neighbours, for frames that are `interval_s` apart."""
    return Composer(partial(borrow_strips, interval_s), neighbours=strip_reach)


def borrow_strips(  # noqa: PLR0917
    interval_s: float, window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp
) -> Float32 | None:
    """Warp the source frame, and add what lies beyond it. See `compose.Composer`."""
    centre = window.centre
    field = path.field(centre.index, slot.time_s)
    warp(centre.frame, field, out)
    if overhang_px(field, centre.frame.size).max() <= OVERHANG_MIN_PX:
        return None
    whole = locate_nodes(centre, field, alignment_grid(out.size))
    is_recorded = np.ones_like(whole.seen)
    for strip in find_strips(whole, out.size):
        target = out.region(strip.tile.y, strip.tile.x)
        borrowed = replace(target, planes=tuple(plane.copy() for plane in target.planes), buffer=None)
        candidates = _find_candidates(strip, window, slot, cast(BorrowingPath, path), interval_s)
        opacity = _blend_neighbours(strip, candidates, borrowed, warp)
        if (stretched := (1 - opacity) * (strip.depth < 1)).max() > OPACITY_MIN:
            _stretch_edge(strip, stretched, borrowed, warp)
            _mark_stretched(strip, stretched, is_recorded)
        _copy_beyond_frame(strip, field, borrowed, target)
    # A linear function of the depth passes the mask's threshold at the frame's edge.
    depth_px = depth_within(whole.source_px.transpose(2, 0, 1), usable_bounds_px(centre))
    own_weight = WEIGHT_MIN + (depth_px - SEAM_PX) / max(out.size)
    return np.array([own_weight, np.maximum(is_recorded, own_weight >= WEIGHT_MIN)]).transpose(1, 2, 0)


def _find_candidates(strip: Strip, window: Window, slot: Slot, path: BorrowingPath, interval_s: float) -> _Candidates:
    reach = strip_reach(interval_s)
    sources = sources_within(window, reach)
    indices, points = [source.index for source in sources], strip.knots.reshape(2, -1).T
    in_frames = path.points_in_frames(indices, slot.time_s, points) if sources else np.empty((0, 2))
    costs = _costs(np.subtract(indices, window.centre.index), reach) / rate_factor(interval_s)
    return _Candidates(window, sources, costs, in_frames.mT.astype(np.float32).reshape(-1, *strip.knots.shape))


def _costs(offsets: np.ndarray, reach: FillReach) -> Float:
    """Return the fraction of a strip that neighbours, `offsets` frames later, must cover in addition at 30 fps.

    Later frames are held only a short way ahead. Their cost rises to that of the earliest frame, so they fade in.
    """
    entering = np.maximum(offsets / reach.after, 0) ** 4 * (reach.before - reach.after)
    return np.asarray(DISTANCE_COST * (np.abs(offsets) + entering))


def _blend_neighbours(strip: Strip, candidates: _Candidates, out: Frame, warp: Warp) -> Float32:
    """Blend neighbours into a strip's tile, each behind the earlier ones. Return their opacity (across, along)."""
    weight, levels = np.zeros_like(strip.depth), np.zeros((1 + len(strip.chroma), *strip.depth.shape), np.float32)
    for chosen in _chosen_neighbours(strip, candidates, weight):
        neighbours = list(map(candidates.neighbour, chosen))
        for one, aligned, fraction in zip(neighbours, align_in_strip(strip, neighbours), chosen.values(), strict=True):
            is_first = not weight.any()
            seen = _visibility(one, between_lines(aligned.tile_px, len(weight)))
            new = (1 - weight) * seen * (fraction * aligned.agreement)
            weight += new
            opacity = np.asarray(new / np.maximum(weight, 1e-9), np.float32)
            levels += opacity * (aligned.levels[:, None] - levels)
            # What follows covers the first layer where it has no weight, and a coarse grid blends much faster.
            share = OPAQUE if is_first else strip.turned(opacity)
            warp_and_blend(one.source.frame, strip.turned(aligned.tile_px), share, out, warp)
    for channel in np.flatnonzero(np.abs(levels).max(axis=(1, 2)) > LEVELS_MIN).tolist():
        add_levels(out, channel, np.ascontiguousarray(strip.turned(levels[channel])))
    return np.asarray(np.minimum(weight / OPAQUE_WEIGHT, 1), np.float32)


def _visibility(neighbour: Neighbour, nodes_px: Float32) -> Float32:
    """Return from 0 to 1 how far a neighbour shows nodes (2, rows, n)."""
    source = neighbour.source
    # It fades out within one sample, across its edge, but before any rim.
    depth = usable_depth(source, nodes_px, 1 + OPAQUE_WEIGHT * source.px_per_sample)
    seen: Float32 = np.minimum(np.maximum(depth + OPAQUE_WEIGHT, 0), 1)
    return seen if neighbour.mask is None else seen * sample_small(source, neighbour.mask, nodes_px)


def _chosen_neighbours(strip: Strip, candidates: _Candidates, weight: Float32) -> Iterator[dict[int, float]]:
    """Yield one or two positions in `candidates` at a time, with the fraction of the missing weight that each may take.

    The caller adds them to the `weight` (across, along) before the next. The first one is cross-faded with a close
    rival from the other direction in time, because a sudden change from an earlier frame to a later one would flicker.
    """
    (width, height), is_beyond = strip.source.frame.size, strip.depth < 0
    inside_px = depth_within(candidates.knots_px[:, :, TILE].swapaxes(0, 1), ((0, 0), (width - 1, height - 1)))
    covers = between_lines(inside_px, len(weight)) >= 0
    is_later = np.array([source.index > strip.source.index for source in candidates.sources])
    least_nodes, costs = max(GAIN_MIN * np.count_nonzero(is_beyond), 1), candidates.costs.copy()
    for layer in range(LAYERS_MAX if candidates.sources else 0):
        is_missing = is_beyond & (weight < OPAQUE_WEIGHT)
        if (missing := np.count_nonzero(is_missing)) < least_nodes:
            return
        covered = np.array([np.count_nonzero(one) for one in covers & is_missing])
        scores = np.where(covered >= least_nodes, covered / missing - costs, -np.inf)
        best = int(scores.argmax())
        if scores[best] == -np.inf:
            return
        rival_scores = np.where(is_later != is_later[best], scores, -np.inf)
        lead = 1 if layer else min(float(scores[best] - rival_scores.max()) / FADE_SCORE, 1)
        chosen = {best: 1.0} if lead == 1 else {best: (1 + lead) / 2, int(rival_scores.argmax()): 1.0}
        costs[list(chosen)] = np.inf
        yield chosen


def _stretch_edge(strip: Strip, opacity: Float32, out: Frame, warp: Warp) -> None:
    """Draw the frame's outermost pixels out along its contours, with an opacity (across, along), over a tile."""
    source, source_px = strip.source, strip.turned(strip.own_px)
    roots = find_roots(source, source_px.reshape(-1, 2), np.ones_like(source.overview))
    shown_px = stretched_px(roots).clip(*np.array(usable_bounds_px(source), np.float32))
    warp_and_blend(source.frame, shown_px.reshape(source_px.shape), strip.turned(opacity), out, warp)


def _copy_beyond_frame(strip: Strip, field: WarpField, borrowed: Frame, target: Frame) -> None:
    """Copy those samples of a strip's tile that cover no pixel of the frame itself."""
    # The positions are interpolated, and not the depth, which would round off the frame's corners.
    x, y = strip.tile.at_samples(field.source_px, target.planes[0]).transpose(2, 0, 1)
    (left, top), (right, bottom) = usable_bounds_px(strip.source)
    masks = {(1, 1): ((x < left) | (x > right) | (y < top) | (y > bottom)).view(np.uint8)}  # by the subsampling
    for layout, plane, other in zip(target.layout.planes, target.planes, borrowed.planes, strict=True):
        down, across = block = 1 << layout.height_shift, 1 << layout.width_shift
        if block not in masks:
            wholly = cv2.erode(masks[1, 1], np.ones(block, np.uint8), anchor=(0, 0))
            masks[block] = np.ascontiguousarray(wholly[::down, ::across])
        cv2.copyTo(other, masks[block], plane)


def _mark_stretched(strip: Strip, stretched: Float32, is_recorded: Float32) -> None:
    """Clear the nodes (rows, cols) of the whole output that are nearest to a mostly stretched node of a strip."""
    is_stretched = strip.turned(stretched * (strip.depth < 0)) > 0.5
    in_tile = np.argwhere(is_stretched) / np.subtract(is_stretched.shape, 1)
    start, stop = strip.knots[::-1, 0, 0], strip.knots[::-1, 1, -1]
    rows, cols = np.rint((start + in_tile * (stop - start)) * np.subtract(is_recorded.shape, 1)).astype(int).T
    is_recorded[rows, cols] = 0
