"""Repair the timestamps of single frames: the result increases strictly, and valid ones are not changed.

Restarts and jumps of the clock concern all tracks, and have been repaired before (`files.clock_repair`).
"""

from collections.abc import Callable, Iterable, Iterator
from fractions import Fraction
from typing import Any

from stabilize.files.clock_repair import stated_rate

_LOOK_AHEAD_FRAMES = 16  # frames that wait for a valid time; bounds the memory


def nominal_step(stream: Any) -> int:
    """Return the interval between frames at the stream's frame rate, in its time base, at least 1."""
    rate = stated_rate(stream)
    return max(1, round(1 / (Fraction(rate) * stream.time_base))) if rate else 1


class PresentationClock:
    """Choose between pts and dts of decoded frames: pts, unless those of the file decrease where its dts do not.

    Frames leave the decoder in display order, so decreasing times are wrong. AVI has only decoding times, and some MP4
    writers write a wrong reordering table. FFmpeg's `guess_correct_pts` switches permanently at the first error, so one
    bad frame shifts the whole video. Here, more than one frame in eight must be wrong.
    """

    def __init__(self) -> None:
        self._last: list[int | None] = [None, None]
        self._errors = [0, 0]
        self._frames = 0

    def __call__(self, pts: int | None, dts: int | None) -> int | None:
        self._frames += 1
        for i, (stamp, other) in enumerate(((pts, dts), (dts, pts))):
            last = self._last[i]
            if stamp is not None and last is not None and stamp <= last:
                self._errors[i] += 1
            self._last[i] = stamp if stamp is not None else other if other is not None else last
        use_pts = self._errors[0] <= self._errors[1] + self._frames // 8
        return pts if pts is not None and (use_pts or dts is None) else dts


def repair_times[T](
    timed: Iterable[tuple[int | None, T]], step: int, on_repair: Callable[[], None]
) -> Iterator[tuple[int, T]]:
    """Yield (pts, item) with strictly increasing pts, for all items in the same order.

    Missing, repeated or decreasing pts are interpolated between valid neighbours, or extrapolated by `step`, the
    nominal interval, if no later valid pts is near. `on_repair` is called for each replaced pts.
    """
    last: int | None = None
    waiting: list[T] = []
    for pts, item in timed:
        end = None
        if pts is not None and (last is None or pts > last + len(waiting)):
            end = pts
        else:
            waiting.append(item)
            on_repair()
            if len(waiting) < _LOOK_AHEAD_FRAMES:
                continue
        for interpolated, waited in _interpolate(last, end, waiting, step):
            last = interpolated
            yield interpolated, waited
        waiting.clear()
        if end is not None:
            last = end
            yield end, item
    yield from _interpolate(last, None, waiting, step)


def _interpolate[T](last: int | None, end: int | None, items: list[T], step: int) -> Iterator[tuple[int, T]]:
    """Space `items` evenly between `last` and `end` (exclusive), or by `step` if one of them is unknown."""
    count = len(items)
    if last is None:
        last = -step if end is None else end - step * (count + 1)
    for k, item in enumerate(items, start=1):
        yield (last + step * k if end is None else last + (end - last) * k // (count + 1)), item
