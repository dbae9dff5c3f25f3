"""A sliding window of decoded frames, with bounded memory."""

from bisect import bisect_left, bisect_right
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import islice

from stabilize.core import Float32
from stabilize.geometry.fill_reach import FillReach
from stabilize.rendering.frames.matching import SourceFrame


@dataclass(frozen=True, slots=True)
class Window:
    """One source frame, and those around it in the same shot."""

    frames: tuple[SourceFrame, ...]
    """The frames in order; there are fewer at the ends of a shot. The earliest ones may be anchors with gaps."""
    position: int
    """The index of the centre frame in `frames`."""
    following: SourceFrame | None
    """The next frame, even if it begins another shot; None after the last."""
    scene_mask: Callable[[SourceFrame], Float32 | None] = field(default=lambda source: None)
    """Returns a mask of a frame's overview: 1 where it may fill other frames, 0 at overlays; None means all 1."""
    mosaic: tuple[SourceFrame, ...] = ()
    """Frames from any distance that show more of a held view (`rendering.fill.holds`)."""

    @property
    def centre(self) -> SourceFrame:
        return self.frames[self.position]

    def first_from(self, index: int) -> SourceFrame:
        """Return the frame with this index on the timeline, or else the next one in the window, or else its last."""
        return self.frames[bisect_left(self.frames, index, hi=len(self.frames) - 1, key=lambda source: source.index)]

    def positions(self, offsets: Iterable[int]) -> list[int]:
        """Return the indices in `frames` at these offsets from the centre. The ends of a shot repeat."""
        return [min(max(self.position + offset, 0), len(self.frames) - 1) for offset in offsets]


def sliding_windows(
    sources: Iterable[SourceFrame],
    shots: Sequence[slice],
    before: int = 0,
    after: int = 0,
    reach: FillReach | None = None,
) -> Iterator[Window]:
    """Yield the window [i - before, i + after] of every frame i, limited to its shot.

    At most before + 1 + max(after, 1) frames are held, because `following` always needs the next one. With a `reach`,
    the earlier anchors within it are held too. The next frame replaces an anchor that is missing or in another shot.
    """
    starts = [shot.start for shot in shots]
    upcoming = iter(sources)
    past: deque[SourceFrame] = deque()
    anchors: deque[SourceFrame] = deque()
    held = deque(islice(upcoming, frames_ahead(after)))  # the centre first
    while held:
        held.extend(islice(upcoming, 1))
        while reach and anchors and anchors[0].index < held[0].index - reach.before:
            anchors.popleft()
        yield _window([*anchors, *past], held, after, starts)
        past.append(held.popleft())
        if len(past) > before:
            if reach and (not anchors or _is_next_anchor(past[0].index, anchors[-1].index, reach, starts)):
                anchors.append(past[0])
            past.popleft()


def _is_next_anchor(index: int, last_anchor: int, reach: FillReach, starts: Sequence[int]) -> bool:
    is_new_shot = bisect_right(starts, index) != bisect_right(starts, last_anchor)
    return is_new_shot or index // reach.anchor_every != last_anchor // reach.anchor_every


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
