"""The overlay matte of each frame of a video.

Overlays show only while the scene moves. So they are found in reference frames, which are spaced by the camera's motion
and not by time: a pause of any length lies between two of them. These are decoded apart from the frames that are
rendered, and depend on the path alone, so that a part of the video gets the same mattes as the whole.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import deque
from collections.abc import Callable, Generator
from contextlib import closing
from itertools import combinations

import cv2
import numpy as np

from stabilize.core import Float32, StablePath, UInt8
from stabilize.fields.coherence import BLOCK_PX
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.overlays.shapes import Edges, Shape, find_shapes, matte_size, without_faint
from stabilize.runtime.parallel import Shared

ReadFrames = Callable[[int, int], Generator[SourceFrame]]
"""read(first, last): the frames with these indices and those between, as the composer gets them."""
MOVED_PX = 3.0  # of the reduced frame, from one reference frame to the next: edges no longer overlap
APART_FRAMES = 4  # between reference frames, at least: a subject that the camera follows changes in that time
COMPARED = 3  # reference frames in a row that must show an overlay
NEAR = 4  # comparisons on either side of a frame whose overlays are looked for in it
BATCH, BATCHES_HELD = 16, 4  # comparisons that are made of one decoding
MATTES_HELD = 96  # more than a window of frames


class Mattes:
    """Finds mattes on demand; several threads may ask at once."""

    def __init__(self, path: StablePath, read: ReadFrames) -> None:
        self._path, self._read = path, read
        self._size = matte_size((path.geometry.width, path.geometry.height))
        self._starts = [shot.start for shot in path.shots]
        self._references = Shared[int, list[int]](2)
        self._batches = Shared[tuple[int, int], list[list[Shape]]](BATCHES_HELD)
        self._mattes = Shared[int, UInt8 | None](MATTES_HELD)
        self.has_faint: dict[int, bool] = {}
        """By the first frame of each comparison so far: whether it found an overlay that is too faint to pin."""

    def of(self, source: SourceFrame) -> UInt8 | None:
        """(h, w) of `matte_size`: 1 where a frame shows an overlay; None if it shows none."""
        return self._mattes.get(source.index, lambda: self._matte(source))

    def _matte(self, source: SourceFrame) -> UInt8 | None:
        shapes = without_faint(self._shapes_near(source.index), self._size)
        if not shapes:
            return None
        edges = Edges(source.frame)
        matte = np.zeros(edges.gray.shape, np.uint8)
        for shape in shapes:
            if (pixels := shape.pixels(edges)) is not None:
                matte[shape.box] |= pixels
        return matte if matte.any() else None

    def _shapes_near(self, index: int) -> list[Shape]:
        shot = bisect_right(self._starts, index) - 1
        references = self._references.get(shot, lambda: self._reference_frames(self._path.shots[shot]))

        def found(number: int) -> list[Shape]:
            batch, place = divmod(number, BATCH)
            frames = references[batch * BATCH : (batch + 1) * BATCH + COMPARED - 1]
            return self._batches.get((shot, batch), lambda: self._compare(frames))[place]

        middle = bisect_right(references, index) - 1 - COMPARED // 2
        numbers = range(max(middle - NEAR, 0), min(middle + NEAR, len(references) - COMPARED) + 1)
        return [shape for number in numbers for shape in found(number)]

    def _reference_frames(self, shot: slice) -> list[int]:
        if min(self._size) < 3 * BLOCK_PX:
            return []
        found = [shot.start]
        for index in range(shot.start, shot.stop):
            if index >= found[-1] + APART_FRAMES and np.median(self._moved_px(found[-1], index)) >= MOVED_PX:
                found.append(index)
        return found

    def _moved_px(self, first: int, second: int) -> Float32:
        """How far the scene has moved between two frames, at the nodes of a field, in pixels of the reduced frame."""
        one, other = (self._path.field(k, self._path.timeline.time_at(second)).source_px for k in (first, second))
        return np.asarray(np.linalg.norm(one - other, axis=2) * self._size[0] / self._path.geometry.width, np.float32)

    def _compare(self, references: list[int]) -> list[list[Shape]]:
        """The shapes of each run of COMPARED reference frames; none for one of which a frame cannot be decoded."""
        found: dict[int, list[Shape]] = {}
        held: deque[tuple[int, Edges]] = deque(maxlen=COMPARED)
        waiting = set(references)
        with closing(self._read(references[0], references[-1])) as sources:
            for source in (source for source in sources if source.index in waiting):
                waiting.remove(source.index)
                held.append((source.index, Edges(source.frame)))
                if len(held) == COMPARED:
                    indices, frames = zip(*held, strict=True)
                    moved_px = np.max([self._moved_px(*pair) for pair in combinations(indices, 2)], axis=0)
                    shapes = found[indices[0]] = find_shapes(frames, cv2.resize(moved_px, self._size) >= MOVED_PX)
                    self.has_faint[indices[0]] = any(shape.is_faint for shape in shapes)
        return [found.get(index, []) for index in references]
