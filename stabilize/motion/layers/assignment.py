"""The stage that assigns every match to the world or to another layer, before the camera is fitted.

Each block of about a second is split into two layers (`layers.split`), and waits until later blocks have shown which
one is the world (`layers.world`). The matches of a rider then lose their weight, so that it can become neither the
background nor the subject. Any other layer keeps them, and the camera fit is told that it is not the background.
Live video cannot wait: it removes the matches of the cells in which the latest block had a rider.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field, replace

import numpy as np

from stabilize.core import Float32
from stabilize.geometry.frame_rate import RateMeter
from stabilize.motion.layers.flow_block import BlockPair, FlowBlock, flow_block
from stabilize.motion.layers.overlays import ComparisonSchedule
from stabilize.motion.layers.shot_layers import ShotLayers, remaining_weight
from stabilize.motion.layers.split import Split
from stabilize.motion.parameters import MotionParameters
from stabilize.motion.sources import Picture
from stabilize.motion.tracking.corners import Corners
from stabilize.motion.tracking.view import Assignment, View


@dataclass(slots=True)
class _Block:
    """Consecutive views of one shot."""

    views: list[tuple[Corners | None, View]] = field(default_factory=list)
    """Each view, with the corners that its matches start from; None if it has no motion to assign."""
    flows: FlowBlock | None = None
    """Its matches by step and cell; None until it is complete, or if it has none."""
    splits: list[Split] = field(default_factory=list)
    """Its layers. The fit of a short last block includes earlier pairs."""
    steps: list[int] = field(default_factory=list)
    """The step of the split for each view that has corners."""


class LayerAssigner:
    """Passes views on with their `assignment`, at most `look_ahead` frames late; at once if it is `live`.

    `tick_s` is the time base in seconds. Unless `keeps_pixels`, only the views that overlay detection compares
    keep their gray image.
    """

    def __init__(
        self,
        tick_s: float,
        parameters: MotionParameters,
        *,
        live: bool,
        lies_on_its_side: bool = False,
        keeps_pixels: bool = True,
    ) -> None:
        self._lies_on_its_side = lies_on_its_side
        self._rate, self._stride = RateMeter(tick_s), 1
        self._parameters, self._live = parameters, live
        self._keeps_pixels = keeps_pixels
        self._schedule = ComparisonSchedule(parameters)
        self._previous: View | None = None
        self._pairs: list[BlockPair] = []  # the latest of this shot
        self._open = _Block()
        self._waiting: deque[_Block] = deque()
        self._shot: ShotLayers | None = None
        self._latest: Assignment | None = None  # for live video
        self.look_ahead = self._delay()

    def push(self, view: View) -> list[View]:
        """Add the next view, and return those that are decided now."""
        self._stride = round(self._rate.push(view.pts))
        self.look_ahead = max(self.look_ahead, self._delay())
        decided = self.finish() if view.is_cut else []
        previous, self._previous, before = self._previous, view, None
        if previous is not None and not (view.is_cut or view.is_duplicate):
            before = previous.corners
            self._pairs.append(BlockPair.of(previous, view))
            self._schedule.advance(self._stride)
        self._open.views.append((before, view if self._keeps_pixels else self._without_unused_pixels(view)))
        if len(self._open.views) >= self._block_frames:
            self._close_block()
        if self._live:
            if self._waiting:
                self._latest = _lasting_riders(self._assign(self._waiting.pop()))
            return [view if before is None else _with_assignment(view, before, self._latest)]
        return decided + self._release(keep=self._parameters.world.later_blocks)

    def finish(self) -> list[View]:
        """Return the views that are still waiting at the end of the video or of a shot."""
        if not self._live:
            self._close_block()
        decided = self._release(keep=0)
        self._pairs, self._open, self._latest = [], _Block(), None
        self._shot = None
        self._schedule = ComparisonSchedule(self._parameters)
        return decided

    @property
    def _block_frames(self) -> int:
        return self._parameters.split.block_steps * self._stride

    def _without_unused_pixels(self, view: View) -> View:
        picture = view.picture
        gray = picture.gray if self._schedule.is_compared else picture.gray[:0].copy()  # a slice would keep it alive
        return replace(view, picture=Picture(gray, picture.coarse[:0].copy(), picture.mean, picture.deviation))

    def _delay(self) -> int:
        return 0 if self._live else (1 + self._parameters.world.later_blocks) * self._block_frames - 1

    def _close_block(self) -> None:
        """Split the open block, and remember its layers."""
        block, self._open = self._open, _Block()
        self._waiting.append(block)
        pair_count = sum(before is not None for before, _ in block.views)
        if not pair_count:
            return
        pairs = self._pairs = self._pairs[-max(pair_count, self._block_frames) :]
        flows = block.flows = flow_block(pairs, self._stride)
        self._shot = self._shot or ShotLayers(flows.grid, self._lies_on_its_side, self._parameters)
        block.steps = [pair // self._stride for pair in range(len(pairs) - pair_count, len(pairs))]
        block.splits = self._shot.add(flows, new_from=block.steps[0])

    def _release(self, keep: int) -> list[View]:
        """Return the views of all waiting blocks except the latest `keep`."""
        views = []
        while len(self._waiting) > keep:
            block = self._waiting.popleft()
            assignments = iter(self._assign(block))
            for before, view in block.views:
                views.append(view if before is None else _with_assignment(view, before, next(assignments, None)))
        return views

    def _assign(self, block: _Block) -> list[Assignment]:
        """Return the assignment of each pair of a block; nothing if it has no distinct layers."""
        if self._shot is None or block.flows is None:
            return []
        of_steps = self._shot.assign(self._shot.revise(block.flows, block.splits))
        return [of_steps[step] for step in block.steps] if of_steps else []


def _lasting_riders(assignments: list[Assignment]) -> Assignment | None:
    """Return what the assignments of past pairs predict for later ones: only a rider stays in its cells."""
    if not assignments:
        return None
    rider: Float32 = np.mean([one.rider for one in assignments], axis=0)
    evidence = np.mean([one.evidence for one in assignments], axis=0) * rider.max()
    return replace(assignments[-1], evidence=evidence, rider=rider, weight=remaining_weight(rider))


def _with_assignment(view: View, before: Corners, assignment: Assignment | None) -> View:
    if assignment is None or view.matches is None:
        return view
    weight = view.matches.weight * (1 if assignment.weight is None else assignment.weight[before.cell])
    return replace(view, matches=replace(view.matches, weight=weight), assignment=assignment)
