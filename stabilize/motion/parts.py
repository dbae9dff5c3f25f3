"""Divide the analysis of a long video into independent parts, for parallel workers and for resuming a run.

The state of a `MotionStream` depends on all earlier frames, and a fresh state does not converge to a running one: on
hard clips it follows another region of the frame for good. So the state is reset at fixed times in every run, and the
motion is the same in one pass, with many workers and after an interruption.
"""

import math
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field, replace
from fractions import Fraction
from itertools import pairwise

from stabilize.motion.observation import FrameMotion
from stabilize.motion.stream import MotionStream
from stabilize.motion.tracking.view import View

PART_S = 60.0  # also the most analysis that an interrupted run loses
WARM_UP_S = 2.0  # by which a state starts before its part, and ends after it


@dataclass(slots=True)
class _Part:
    number: int
    stream: MotionStream
    frames: deque[FrameMotion] = field(default_factory=deque)


def warm_up_pts(number: int, first_pts: int, time_base: Fraction) -> int:
    """Return the timestamp from which frames are needed to analyse a part, given that of the video's first frame."""
    return first_pts + max(0, math.floor((number * PART_S - WARM_UP_S) / time_base))


def part_count(duration_s: float) -> int:
    """Return the number of parts of a video; 0 if its duration is unknown."""
    return math.ceil(duration_s / PART_S)


def part_starts(time_base: Fraction, first_pts: int | None) -> Callable[[int, int], bool]:
    """Return a test of whether a part's warm-up begins between two timestamps. The tracks must begin anew there.

    Without `first_pts`, the first timestamp that is tested is that of the video's first frame.
    """

    def starts(before: int, pts: int) -> bool:
        nonlocal first_pts
        first_pts = before if first_pts is None else first_pts
        return len({_latest_part((one - first_pts) * float(time_base)) for one in (before, pts)}) > 1

    return starts


def _latest_part(time_s: float) -> int:
    return int((time_s + WARM_UP_S) // PART_S)


def in_parts(
    views: Iterable[View], begin: Callable[[int], MotionStream], time_base: Fraction, first_pts: int | None = None
) -> Iterator[tuple[int, FrameMotion]]:
    """Yield the motion of all frames in order, each with the number of its part.

    `views` may start at the `warm_up_pts` of any part; `first_pts` is then the timestamp of the video's first frame.
    If a gap in the video covers the warm-up of a part, its frames belong to the part before it. `begin(first_pts)`
    creates a state.
    """

    def time_s(pts: int) -> float:
        assert first_pts is not None
        return (pts - first_pts) * float(time_base)

    open_parts: deque[_Part] = deque()

    def ready(is_end: bool = False) -> Iterator[tuple[int, FrameMotion]]:
        """Frames of the first open part; the next one takes over where it begins."""
        while open_parts:
            part = open_parts[0]
            follower = open_parts[1] if len(open_parts) > 1 else None
            while part.frames:
                frame = part.frames.popleft()
                if time_s(frame.pts) < part.number * PART_S:
                    continue  # of the warm-up
                if follower and time_s(frame.pts) >= follower.number * PART_S:
                    break
                yield part.number, frame
            else:
                if not (is_end and follower):
                    return
            open_parts.popleft().stream.close()

    for view in views:
        first_pts = view.pts if first_pts is None else first_pts
        number = _latest_part(time_s(view.pts))
        is_new = not open_parts or number > open_parts[-1].number
        for part in open_parts:
            part.frames.extend(part.stream.push(view))
        if is_new and (number == 0 or time_s(view.pts) < number * PART_S):
            stream = begin(first_pts)
            # After a seek there are no matches with the previous frame, so the state never gets them.
            open_parts.append(_Part(number, stream, deque(stream.push(replace(view, matches=None)))))
        for part, follower in pairwise(open_parts):
            if time_s(view.pts) >= follower.number * PART_S + WARM_UP_S:  # its look-ahead would last over 2 s
                part.frames.extend(part.stream.finish())
        yield from ready()
    for part in open_parts:
        part.frames.extend(part.stream.finish())
    yield from ready(is_end=True)
