"""Find the neighbouring frames that may fill a border, and choose among them.

Neighbours are ranked by how much of the gap they cover, weighted by their nearness in time. That is far more accurate
than either criterion alone.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial

import numpy as np

from stabilize.core import Float32, StablePath, WarpField
from stabilize.geometry.fill_reach import FillReach, fill_reach
from stabilize.geometry.frame_rate import rate_factor
from stabilize.rendering.fill.layers import Placement, locate_nodes
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.schedule import Slot

NEAR_FRAMES = 2.5  # at 30 fps, a neighbour that is this much further away must cover e times as much to be preferred
NEW_FRACTION_MIN = 0.01  # fraction of the missing area that another neighbour must cover


@dataclass(slots=True, eq=False)
class Neighbour:
    """A neighbouring frame that may cover part of the missing area. It is placed only when that is first needed."""

    source: SourceFrame
    place: Callable[[], WarpField]
    """Computes its `field`."""
    grid: tuple[int, int]
    """The rows and columns of `seen`."""
    nearness: float
    """Its closeness in time, from 0 to 1."""
    mask: Float32 | None = None
    """The part of it that may be blended in (`Placement.mask`)."""
    _field: WarpField | None = None
    _placement: Placement | None = None

    @property
    def field(self) -> WarpField:
        """The warp field from the output to this frame."""
        self._field = self._field or self.place()
        return self._field

    @property
    def seen(self) -> Float32:
        """(rows, cols) 1 where it covers the output, else 0."""
        return self.placement.seen

    @property
    def placement(self) -> Placement:
        """The nodes of the `alignment_grid` in this frame."""
        self._placement = self._placement or locate_nodes(self.source, self.field, self.grid, self.mask)
        return self._placement

    def restricted(self, mask: Float32, field: WarpField | None = None) -> Neighbour:
        """Return the part of it within another mask, optionally with its own warp field."""
        mask = mask if self.mask is None else mask * self.mask
        return Neighbour(self.source, lambda: field or self.field, self.grid, self.nearness, mask)


def sources_within(window: Window, reach: FillReach) -> list[SourceFrame]:
    """Return the other frames of a window that lie within a reach of its centre, or in its mosaic."""
    index = window.centre.index
    sources = (window.first_from(index + offset) for offset in reach.offsets(index))
    return list({source.index: source for source in (*window.mosaic, *sources) if source.index != index}.values())


def find_candidates(window: Window, slot: Slot, path: StablePath, own: Placement) -> list[Neighbour]:
    """Return the neighbours within the `fill_reach`, on the grid of `own`."""
    index, interval_s = window.centre.index, path.timeline.interval_s
    reach, near_frames = fill_reach(interval_s), NEAR_FRAMES * rate_factor(interval_s)
    return [
        Neighbour(
            source,
            partial(path.field, source.index, slot.time_s),
            own.seen.shape,
            math.exp(-min(abs(source.index - index), reach.before) / near_frames),
            window.scene_mask(source),
        )
        for source in sources_within(window, reach)
    ]


def best_candidate(neighbours: Sequence[Neighbour], missing: Float32, least: float) -> Neighbour | None:
    """Return the neighbour that covers most of `missing` (rows, cols), weighted by its nearness in time.

    Neighbours that cover less than the fraction `least` are excluded first, so that a distant one can still be chosen.
    The result is None if none remains.
    """
    total, best, best_score = float(missing.mean()), None, -1.0
    for one in sorted(neighbours, key=lambda one: -one.nearness):
        if total < least or one.nearness * total <= best_score:
            break  # the others would lose even if they covered everything, so they need not be placed
        coverage = float(np.vdot(one.seen, missing)) / missing.size
        if coverage >= least and one.nearness * coverage > best_score:
            best, best_score = one, one.nearness * coverage
    return best
