"""Frames that only repeat the one before, as a conversion to a higher rate leaves them, are one frame.

Else all motion would stop and go in slow motion. The one frame is of the middle of the time for which it is shown.
Where such frames come in a cadence, as from 24 to 30 a second, those in between are spread evenly again.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

import cv2
import numpy as np

from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.window import Window, sliding_windows

REPEATS_MAX = 3  # 15 to 60 frames a second; a picture that is shown for longer stands still
CADENCE_FRAMES_MAX = 5  # from one that is repeated to the next: 25 to 30 a second
PATCH_PX = 5  # of the overview, over which a change is averaged
SAME_LEVELS = 6.0  # by which an encoder changes a patch that is repeated, at most (docs/decisions.md)
SAME_RATIO = 0.15  # the same, of the changes of the frames before and after


def without_doubles(sources: Iterable[SourceFrame], shots: Sequence[slice]) -> Iterator[SourceFrame]:
    """The frames that show something new, each at the time at which it was taken. Both ends of a shot stay."""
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
    """Each frame with those that repeat it."""
    run: list[SourceFrame] = []
    for window in sliding_windows(sources, shots, REPEATS_MAX + 1, REPEATS_MAX):
        if run and not _repeats(window):
            yield run
            run = []
        run.append(window.centre)
    if run:
        yield run


def _repeats(window: Window) -> bool:
    """Whether a frame is the same as the one before, while the picture changes just before and after."""
    frames, at = window.frames, window.position
    if at == 0 or (own := _change(frames[at - 1], frames[at])) > SAME_LEVELS:
        return False
    sides = range(1, at), range(at + 1, len(frames))
    return all(any(SAME_RATIO * _change(frames[i - 1], frames[i]) > own for i in side) for side in sides if side)


def _change(first: SourceFrame, second: SourceFrame) -> float:
    """Of the patch that changes most, in 8-bit levels: a small thing that moves is a change."""
    return float(np.max(cv2.blur(cv2.absdiff(first.overview, second.overview), (PATCH_PX, PATCH_PX))))
