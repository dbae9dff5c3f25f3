"""Complete a crop that leaves its frame with strips from neighbouring frames.

Each strip takes the nearest neighbour that covers it, aligned and checked against the frame. What no neighbour
continues is drawn out of the frame's own edge. Nothing is inpainted, and no pixel inside the frame changes.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import cache

import cv2
import numpy as np

from stabilize.core import Float32, StablePath, WarpField
from stabilize.geometry.fill_reach import strip_reach
from stabilize.geometry.frame_rate import rate_factor
from stabilize.rendering.fill.borders import overhang_px
from stabilize.rendering.fill.contours import find_roots
from stabilize.rendering.fill.layers import alignment_grid, locate_nodes, sample_overview
from stabilize.rendering.fill.lighting import add_levels
from stabilize.rendering.fill.mask import WEIGHT_MIN
from stabilize.rendering.fill.stretch import STRIP_FRACTION
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.strips.alignment import align_in_strip
from stabilize.rendering.strips.strip import OVERHANG_MIN_PX, Strip, find_strips, usable_depth_px
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.sampling import inside_image
from stabilize.rendering.warp.tiles import OPACITY_MIN, nodes_to_pixels, warp_and_blend
from stabilize.video.frame import Frame

LAYERS_MAX = 4  # neighbours per strip
DISTANCE_COST = 0.015  # fraction of what is missing that a neighbour must cover in addition, per frame at 30 fps
GAIN_MIN = 0.02  # fraction of the strip that another neighbour must cover
OPAQUE_WEIGHT = 0.5  # below this total weight, the neighbours fade into the stretched edge
PROBES = 64  # the number of missing nodes at which neighbours are compared before they are chosen


@dataclass(frozen=True, slots=True, eq=False)
class _Candidate:
    """A neighbouring frame."""

    source: SourceFrame
    field: Callable[[], WarpField]
    """Returns the field from the output to it, which is computed once."""
    cost: float
    """Its `DISTANCE_COST`."""
    mask: Float32 | None
    """The part of it that may be shown (`Placement.mask`)."""


def borrow_strips(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> Float32 | None:
    """Warp the source frame, and add what lies beyond it. See `compose.Composer`."""
    centre = window.centre
    field = path.field(centre.index, slot.time_s)
    warp(centre.frame, field, out)
    if overhang_px(field, centre.frame.size).max() <= OVERHANG_MIN_PX:
        return None
    whole, candidates = locate_nodes(centre, field, alignment_grid(out.size)), _candidates(window, slot, path)
    is_recorded = np.ones_like(whole.seen)
    for strip in find_strips(whole, field, out.size):
        target = out.region(strip.tile.y, strip.tile.x)
        borrowed = replace(target, planes=tuple(plane.copy() for plane in target.planes), buffer=None)
        opacity = _blend_neighbours(strip, candidates, borrowed, warp)
        if (stretched := (1 - opacity) * (strip.depth < 1)).max() > OPACITY_MIN:
            _stretch_edge(strip, stretched, borrowed, warp)
        _copy_beyond_frame(strip, borrowed, target)
        _mark_stretched(strip, stretched, is_recorded)
    # A linear function of the depth passes the mask's threshold exactly at the frame's edge.
    own_weight = WEIGHT_MIN + usable_depth_px(whole) / max(out.size)
    return np.dstack([own_weight, np.maximum(is_recorded, own_weight >= WEIGHT_MIN)])


def _candidates(window: Window, slot: Slot, path: StablePath) -> list[_Candidate]:
    """Return the neighbours within `strip_reach`, nearest first."""
    index, interval_s = window.centre.index, path.timeline.interval_s
    sources = (window.first_from(index + offset) for offset in strip_reach(interval_s).offsets(index))
    candidates = [
        _Candidate(
            source,
            cache(lambda other=other: path.field(other, slot.time_s)),
            DISTANCE_COST * abs(other - index) / rate_factor(interval_s),
            window.scene_mask(source),
        )
        for other, source in {source.index: source for source in sources}.items()
        if other != index
    ]
    return sorted(candidates, key=lambda one: one.cost)


def _blend_neighbours(strip: Strip, candidates: list[_Candidate], out: Frame, warp: Warp) -> Float32:
    """Blend neighbours into a strip's tile, each behind the earlier ones. Return their opacity (rows, cols)."""
    weight, brightening = np.zeros((2, *strip.depth.shape), np.float32)
    for candidate in _best_candidates(strip, candidates, weight):
        aligned = align_in_strip(strip, strip.place(candidate.source, candidate.field(), candidate.mask))
        placement = aligned.placement
        seen = (usable_depth_px(placement) / placement.source.px_per_sample).clip(0, 1)
        if candidate.mask is not None:
            seen *= sample_overview(candidate.mask, placement)
        new = (1 - weight) * seen * aligned.agreement
        weight += new
        opacity = np.divide(new, weight, out=np.zeros_like(new), where=weight > 0)
        brightening += opacity * (aligned.brightening - brightening)
        warp_and_blend(placement.source.frame, placement.source_px, opacity * (strip.depth < 2), out, warp)
    add_levels(out, 0, brightening)
    return np.minimum(weight / OPAQUE_WEIGHT, 1)


def _best_candidates(strip: Strip, candidates: list[_Candidate], weight: Float32) -> Iterator[_Candidate]:
    """Yield the best remaining neighbour for a strip. The caller adds each to the `weight` before the next."""
    is_beyond, remaining = strip.depth < 0, list(candidates)
    least_nodes = max(GAIN_MIN * np.count_nonzero(is_beyond), 1)
    for _ in range(LAYERS_MAX):
        missing = np.argwhere(is_beyond & (weight < OPAQUE_WEIGHT))
        if len(missing) < least_nodes:
            return
        probes = _in_output(strip, missing[np.linspace(0, len(missing) - 1, PROBES).astype(int)])
        best, best_score = None, -np.inf
        for one in remaining:
            if 1 - one.cost <= best_score:
                break  # the others would lose even if they covered everything, so they need not be placed
            source_px = one.field().source_px
            at_nodes = probes * np.subtract(source_px.shape[1::-1], 1, dtype=np.float32)
            probes_px = cv2.remap(source_px, at_nodes[None], None, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
            covered = inside_image(probes_px, one.source.frame.size, one.source.px_per_sample).mean()
            if covered * len(missing) >= least_nodes and covered - one.cost > best_score:
                best, best_score = one, covered - one.cost
        if best is None:
            return
        remaining.remove(best)
        yield best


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
    shown_px = roots.inside(distance_px).clip(0, np.subtract(source.frame.size, 1, dtype=np.float32))
    warp_and_blend(source.frame, shown_px.reshape(source_px.shape), opacity, out, warp)


def _copy_beyond_frame(strip: Strip, borrowed: Frame, target: Frame) -> None:
    """Copy those samples of a strip's tile that cover no pixel of the frame itself."""
    is_beyond = nodes_to_pixels(strip.depth, target.size) < 0
    for layout, plane, other in zip(target.layout.planes, target.planes, borrowed.planes, strict=True):
        down, across = 1 << layout.height_shift, 1 << layout.width_shift
        wholly = cv2.erode(is_beyond.view(np.uint8), np.ones((down, across), np.uint8), anchor=(0, 0))
        cv2.copyTo(other, np.ascontiguousarray(wholly[::down, ::across]), plane)


def _mark_stretched(strip: Strip, stretched: Float32, is_recorded: Float32) -> None:
    """Clear the nodes (rows, cols) of the whole output that are nearest to a mostly stretched node of a strip."""
    fractions = _in_output(strip, np.argwhere((stretched > 0.5) & (strip.depth < 0)))
    cols, rows = np.rint(fractions * np.subtract(is_recorded.shape[::-1], 1)).astype(int).T
    is_recorded[rows, cols] = 0
