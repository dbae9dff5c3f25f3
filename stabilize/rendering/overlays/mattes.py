"""Find the overlay matte of each frame of a video.

Overlays are detectable only while the scene moves. They are therefore found in reference frames that are spaced by
camera motion and not by time, so a pause of any length lies between two of them. Reference frames have their own
decoder and depend only on the path, so a part of the video gets the same mattes as the whole.
"""

from bisect import bisect_right
from collections import deque
from collections.abc import Callable, Generator
from contextlib import closing
from itertools import combinations

import cv2
import numpy as np

from stabilize.core import Float32, StablePath, UInt8
from stabilize.geometry.coherence import BLOCK_PX
from stabilize.geometry.frame_rate import rate_factor
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.overlays.shapes import Edges, Shape, drop_faint_shapes, find_shapes, matte_size
from stabilize.runtime.parallel import Shared

type ReadFrames = Callable[[int, int], Generator[SourceFrame]]
"""read(first, last) yields the source frames from index `first` to `last` inclusive, as the composer gets them."""
DISPLACEMENT_MIN_PX = (
    3.0  # motion between reference frames, in px of the downscaled frame, at which edges no longer overlap
)
SPACING_MIN_FRAMES = 4  # the least distance between reference frames at 30 fps: a tracked subject changes in that time
FRAMES_COMPARED = 3  # consecutive reference frames that must show an overlay
NEAR_COMPARISONS = 4  # comparisons on either side of a frame whose overlays are searched for in it
BATCH, BATCHES_HELD = 16, 4  # comparisons per decoding pass, and the number of such batches that are cached
MATTES_HELD = 96  # cached mattes: more than a window of frames


class Mattes:
    """Computes and caches mattes on demand. It is thread-safe."""

    def __init__(self, path: StablePath, read: ReadFrames) -> None:
        self._path, self._read = path, read
        self._size = matte_size((path.geometry.width, path.geometry.height))
        self._starts = [shot.start for shot in path.shots]
        self._references = Shared[int, list[int]](2)
        self._batches = Shared[tuple[int, int], list[list[Shape]]](BATCHES_HELD)
        self._mattes = Shared[int, UInt8 | None](MATTES_HELD)
        self.has_faint: dict[int, bool] = {}
        """Whether each comparison so far found an overlay that is too faint to pin, by its first frame's index."""

    def of(self, source: SourceFrame) -> UInt8 | None:
        """Return a mask (h, w) of `matte_size` that is 1 where a frame shows an overlay, or None if it shows none."""
        return self._mattes.get(source.index, lambda: self._compute_matte(source))

    def _compute_matte(self, source: SourceFrame) -> UInt8 | None:
        shapes = drop_faint_shapes(self._shapes_near(source.index), self._size)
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

        def shapes_of(number: int) -> list[Shape]:
            batch, offset = divmod(number, BATCH)
            frames = references[batch * BATCH : (batch + 1) * BATCH + FRAMES_COMPARED - 1]
            return self._batches.get((shot, batch), lambda: self._compare(frames))[offset]

        middle = bisect_right(references, index) - 1 - FRAMES_COMPARED // 2
        numbers = range(
            max(middle - NEAR_COMPARISONS, 0), min(middle + NEAR_COMPARISONS, len(references) - FRAMES_COMPARED) + 1
        )
        return [shape for number in numbers for shape in shapes_of(number)]

    def _reference_frames(self, shot: slice) -> list[int]:
        if min(self._size) < 3 * BLOCK_PX:
            return []
        found = [shot.start]
        spacing_min = round(SPACING_MIN_FRAMES * rate_factor(self._path.timeline.interval_s))
        for index in range(shot.start, shot.stop):
            if (
                index >= found[-1] + spacing_min
                and np.median(self._displacement_px(found[-1], index)) >= DISPLACEMENT_MIN_PX
            ):
                found.append(index)
        return found

    def _displacement_px(self, first: int, second: int) -> Float32:
        """Return the scene's displacement between two frames at a field's nodes, in px of the downscaled frame."""
        one, other = (self._path.field(k, self._path.timeline.time_at(second)).source_px for k in (first, second))
        return np.asarray(np.linalg.norm(one - other, axis=2) * self._size[0] / self._path.geometry.width, np.float32)

    def _compare(self, references: list[int]) -> list[list[Shape]]:
        """Return the shapes of each run of FRAMES_COMPARED references; none if a frame cannot be decoded."""
        found: dict[int, list[Shape]] = {}
        recent: deque[tuple[int, Edges]] = deque(maxlen=FRAMES_COMPARED)
        waiting = set(references)
        with closing(self._read(references[0], references[-1])) as sources:
            for source in (source for source in sources if source.index in waiting):
                waiting.remove(source.index)
                recent.append((source.index, Edges(source.frame)))
                if len(recent) == FRAMES_COMPARED:
                    indices, frames = zip(*recent, strict=True)
                    moved_px = np.array([self._displacement_px(*pair) for pair in combinations(indices, 2)]).max(axis=0)
                    shapes = found[indices[0]] = find_shapes(
                        frames, cv2.resize(moved_px, self._size) >= DISPLACEMENT_MIN_PX
                    )
                    self.has_faint[indices[0]] = any(shape.is_faint for shape in shapes)
        return [found.get(index, []) for index in references]
