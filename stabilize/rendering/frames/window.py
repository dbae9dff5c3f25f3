"""A sliding window of decoded frames, with bounded memory."""

from __future__ import annotations

from bisect import bisect_right
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import islice

import numpy as np

from stabilize.core import Float32
from stabilize.geometry.frame_rate import rate_factor
from stabilize.rendering.frames.matching import SourceFrame


@dataclass(frozen=True, slots=True)
class Window:
    """One source frame, and those around it in the same shot."""

    frames: tuple[SourceFrame, ...]
    """The frames in order; there are fewer at the ends of a shot."""
    position: int
    """The index of the centre frame in `frames`."""
    following: SourceFrame | None
    """The next frame, even if it begins another shot; None after the last."""
    scene_mask: Callable[[SourceFrame], Float32 | None] = field(default=lambda source: None)
    """Returns a mask of a frame's overview: 1 where it may fill other frames, 0 at overlays; None means all 1."""

    @property
    def centre(self) -> SourceFrame:
        return self.frames[self.position]

    @property
    def rate_factor(self) -> float:
        """The number of these frames in 1/30 s, and at least 1; see `geometry.frame_rate`."""
        intervals_s = np.diff(np.unique([source.time_s for source in self.frames]))
        return rate_factor(float(np.median(intervals_s))) if len(intervals_s) else 1.0


def sliding_windows(
    sources: Iterable[SourceFrame], shots: Sequence[slice], before: int = 0, after: int = 0
) -> Iterator[Window]:
    """Yield the window [i - before, i + after] of every frame i, limited to its shot.

    At most before + 1 + max(after, 1) frames are held, because `following` always needs the next one.
    """
    starts = [shot.start for shot in shots]
    upcoming = iter(sources)
    past: deque[SourceFrame] = deque(maxlen=before)
    held = deque(islice(upcoming, frames_ahead(after)))  # the centre first
    while held:
        held.extend(islice(upcoming, 1))
        yield _window(past, held, after, starts)
        past.append(held.popleft())


def _window(past: Sequence[SourceFrame], held: Sequence[SourceFrame], after: int, starts: Sequence[int]) -> Window:
    def in_shot(sources: Iterable[SourceFrame]) -> tuple[SourceFrame, ...]:
        return tuple(source for source in sources if bisect_right(starts, source.index) == shot)

    shot = bisect_right(starts, held[0].index)
    earlier = in_shot(past)
    frames = (*earlier, *in_shot(islice(held, after + 1)))
    return Window(frames, len(earlier), held[1] if len(held) > 1 else None)


def frames_ahead(after: int) -> int:
    """Return how many frames beyond the centre `sliding_windows` has read when it yields a window."""
    return max(after, 1)
