"""Detect and drop duplicate frames, such as those that a conversion to a higher frame rate inserts.

With them, all motion would stutter in slow motion. The frame that remains is placed at the middle of the time for which
it was displayed. Where duplicates follow a cadence, as from 24 to 30 fps, the frames between them are spaced evenly
again.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

import cv2
import numpy as np

from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.window import Window, sliding_windows

REPEATS_MAX = 3  # as from 15 to 60 fps; an image that is displayed for longer is a still
CADENCE_FRAMES_MAX = 5  # the longest distance between repeated frames, as from 25 to 30 fps
PATCH_PX = 5  # the side of the patches of the overview over which differences are averaged
SAME_LEVELS = 6.0  # the most by which an encoder changes a repeated patch, in 8-bit levels (docs/decisions.md)
SAME_RATIO = 0.15  # the same limit, as a fraction of the differences between the frames before and after


def drop_duplicates(sources: Iterable[SourceFrame], shots: Sequence[slice]) -> Iterator[SourceFrame]:
    """Yield the frames that are not duplicates, each at its estimated capture time. Both ends of a shot are kept."""
    ends = {end for shot in shots for end in (shot.start, shot.stop - 1)}
    anchor: float | None = None  # the time of the last repeated frame, while a cadence may go on
    waiting: list[SourceFrame] = []
    for run in _runs(sources, shots):
        first, last = run[0], run[-1]
        if len(run) > 1 and last.index not in ends:
            middle = first.time_s if first.index in ends else (first.time_s + last.time_s) / 2
            start, frames = middle if anchor is None else anchor, [*waiting, first]
            for number, frame in enumerate(frames, start=1):
                yield replace(frame, time_s=start + (middle - start) * number / len(frames))
            anchor, waiting = middle, []
            continue
        waiting += run
        if anchor is None or len(waiting) >= CADENCE_FRAMES_MAX or last.index in ends:
            yield from waiting
            anchor, waiting = None, []
    yield from waiting


def frames_needed(count: int) -> int:
    """Return how many input frames beside a part make `count` of its neighbours the same as in a whole pass."""
    return (count + CADENCE_FRAMES_MAX + 2) * (REPEATS_MAX + 1)  # a cadence, the duplicate that ends it, and its window


def _runs(sources: Iterable[SourceFrame], shots: Sequence[slice]) -> Iterator[list[SourceFrame]]:
    """Yield each frame together with its duplicates."""
    run: list[SourceFrame] = []
    for window in sliding_windows(sources, shots, REPEATS_MAX + 1, REPEATS_MAX):
        if run and not _is_duplicate(window):
            yield run
            run = []
        run.append(window.centre)
    if run:
        yield run


def _is_duplicate(window: Window) -> bool:
    """Return whether a frame equals the previous one, although the video changes just before and after it."""
    frames, at = window.frames, window.position
    if at == 0 or (difference := _patch_difference(frames[at - 1], frames[at])) > SAME_LEVELS:
        return False
    sides = range(1, at), range(at + 1, len(frames))
    return all(
        any(SAME_RATIO * _patch_difference(frames[i - 1], frames[i]) > difference for i in side)
        for side in sides
        if side
    )


def _patch_difference(first: SourceFrame, second: SourceFrame) -> float:
    """Return the mean absolute difference of the patch that differs most, in 8-bit levels, so small objects count."""
    return float(np.max(cv2.blur(cv2.absdiff(first.overview, second.overview), (PATCH_PX, PATCH_PX))))
