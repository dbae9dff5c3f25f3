"""Fill the borders of a hold from one mosaic: a few frames from any time in the hold, which serve all its frames.

While the output stands still, the camera may drift away for longer than the neighbours of a frame reach. The frames of
the mosaic are chosen from the path alone and read by a separate decoder, so they do not depend on where a run starts.
"""

from bisect import bisect_right
from collections.abc import Callable, Generator, Iterator
from contextlib import closing
from dataclasses import replace
from itertools import groupby, islice, pairwise

import numpy as np

from stabilize.core import Float32, StablePath
from stabilize.geometry.fill_reach import MOSAIC_SECTION_S, fill_reach
from stabilize.rendering.compose import Composer
from stabilize.rendering.fill.layers import EDGE_PX, alignment_grid, resample_nodes
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.warp.sampling import inside_image
from stabilize.runtime.parallel import Shared

HOLD_SPEED_MAX = 0.01  # mean speed of the output's view in a hold, in long sides per second
MOSAIC_FRAMES_MAX = 4  # one for each corner; they stay in memory during the hold
GAIN_MIN = 0.005  # fraction of the area of some output frame that a frame must add to be worth decoding


def with_hold_mosaics(
    composer: Composer, path: StablePath, read: Callable[[int, int], Generator[SourceFrame]]
) -> Composer:
    """Wrap a composer so that its windows have a `mosaic` in holds. `read(first, last)` decodes frames by index."""
    plans, decoded = Shared[range, dict[range, list[int]]](2), Shared[range, tuple[SourceFrame, ...]](1)
    shots, section_frames = path.shots, max(1, round(MOSAIC_SECTION_S / path.timeline.interval_s))

    def decode(indices: list[int]) -> Iterator[SourceFrame]:
        for index in indices:
            with closing(read(index, index)) as sources:
                yield from (source for source in islice(sources, 1) if source.index == index)

    def mosaic_of(index: int) -> tuple[SourceFrame, ...]:
        shot = shots[bisect_right(shots, index, key=lambda shot: shot.stop)]
        start = index - (index - shot.start) % section_frames
        section = range(start, min(start + section_frames, shot.stop))
        plan = plans.get(section, lambda: plan_mosaics(path, section))
        hold = next((hold for hold in plan if index in hold), None)
        return () if hold is None else decoded.get(hold, lambda: tuple(decode(plan[hold])))

    return composer.with_windows(lambda window: replace(window, mosaic=mosaic_of(window.centre.index)))


def plan_mosaics(path: StablePath, section: range) -> dict[range, list[int]]:
    """Return the holds in a section of a shot that need a mosaic, each with the indices of the mosaic's frames."""
    every = fill_reach(path.timeline.interval_s).anchor_every
    anchors = [index for index in section if index % every == 0 or index in (section[0], section[-1])]
    plan = {}
    for is_hold, pairs in groupby(pairwise(anchors), lambda pair: _stands_still(path, *pair)):
        held = sorted({index for pair in pairs for index in pair})
        if is_hold and (chosen := _choose_frames(path, held)):
            plan[range(held[0], held[-1] + 1)] = chosen
    return plan


def _stands_still(path: StablePath, first: int, second: int) -> bool:
    start_s, end_s = path.timeline.time_at(first), path.timeline.time_at(second)
    moved_px = np.linalg.norm(path.field(first, end_s).source_px - path.field(first, start_s).source_px, axis=2)
    return bool(moved_px.mean() <= HOLD_SPEED_MAX * max(path.geometry.width, path.geometry.height) * (end_s - start_s))


def _choose_frames(path: StablePath, anchors: list[int]) -> list[int]:
    """Choose greedily the anchors of a hold that show most of what the neighbours of its frames do not."""
    size, reach = (path.geometry.width, path.geometry.height), fill_reach(path.timeline.interval_s)

    def visible_nodes(index: int) -> Float32:
        source_px = resample_nodes(path.field(index, path.timeline.time_at(index)).source_px, alignment_grid(size))
        return np.asarray(inside_image(source_px, size, EDGE_PX).ravel(), np.float32)

    seen = np.array([visible_nodes(index) for index in anchors])
    offsets = np.array(anchors) - np.array(anchors)[:, None]
    missing = ((offsets >= -reach.before) & (offsets <= reach.after)) @ seen == 0
    chosen: list[int] = []
    while len(chosen) < MOSAIC_FRAMES_MAX:
        gains = seen @ missing.T / seen.shape[1]  # by each anchor (row), for the output at each anchor (column)
        best = int(gains.sum(axis=1).argmax())
        if gains[best].max() < GAIN_MIN:
            break
        chosen.append(anchors[best])
        missing &= seen[best] == 0
    return chosen
