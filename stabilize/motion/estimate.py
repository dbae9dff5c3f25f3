"""Pictures in, Motion out: the stream over a whole video, its stages side by side."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from fractions import Fraction
from itertools import takewhile, tee
from operator import itemgetter
from typing import TypeVar

from stabilize.core import FrameGeometry, Motion
from stabilize.motion.eyes import of_both_eyes, with_left_subject
from stabilize.motion.observation import FrameMotion
from stabilize.motion.parts import in_parts
from stabilize.motion.records import Heard, collect
from stabilize.motion.sources import SOURCES
from stabilize.motion.stream import Keep, MotionStream, Shown, View, follow_views, prepare_view
from stabilize.runtime.parallel import prefetch
from stabilize.runtime.progress import FrameProgress
from stabilize.settings import MotionConfig
from stabilize.video.stereo_packing import Packing

T = TypeVar("T")
AHEAD_FRAMES = 16  # prepared before they are needed: a pair that is tried again takes as long as so many


def estimate_motion(
    pictures: Iterable[Shown],
    geometry: FrameGeometry,
    time_base: Fraction,
    config: MotionConfig,
    *,
    progress: FrameProgress | None = None,
    keep: Keep | None = None,
    look_ahead_max: int | None = None,
    heard: Heard | None = None,
    eyes: Packing | None = None,
) -> Motion:
    """Motion between all neighbours among `pictures` (pts and uint8 pixels of `picture_size`, gray or RGB as the
    source needs). `keep` says of which pairs the matches stay; None: of none. `look_ahead_max` is that of the stream.
    `heard` hears of each frame as its motion becomes final. With `eyes`, each picture holds two of that geometry.

    Raises MotionError where there are none, or their times cannot be used.
    """

    def measured(views: Iterable[View], of_eye: MotionConfig = config) -> Iterator[FrameMotion]:
        if config.is_undivided:
            return _final(MotionStream(geometry, time_base, of_eye, keep, look_ahead_max=look_ahead_max), views)
        begin = _streams(geometry, time_base, config, keep, look_ahead_max)
        return (frame for _, frame in in_parts(views, begin, time_base))

    if eyes is None:
        with prefetch(_views(pictures, config), AHEAD_FRAMES) as views:
            return collect(measured(_counted(views, progress)), geometry, time_base, heard)
    halves = ([(pts, half.copy()) for half in eyes.halves(picture)] for pts, picture in pictures)
    followed = [_views(eye, config) for eye in _apart(halves)]
    with prefetch(zip(*followed, strict=True), AHEAD_FRAMES) as pairs:
        left, right = _apart(pairs)
        join = of_both_eyes if config.subject is None else with_left_subject
        frames = map(join, measured(_counted(left, progress)), measured(right, replace(config, subject=None)))
        return collect(frames, geometry, time_base, heard)


def _apart(pairs: Iterable[Sequence[T]]) -> list[Iterator[T]]:
    """The first of each pair, and the second; both for the same thread."""
    return [map(itemgetter(eye), copy) for eye, copy in enumerate(tee(pairs))]


def estimate_part(
    pictures: Iterable[Shown],
    geometry: FrameGeometry,
    time_base: Fraction,
    config: MotionConfig,
    keep: Keep | None = None,
    *,
    first_pts: int,
    number: int,
    is_last: bool,
    look_ahead_max: int | None = None,
) -> list[FrameMotion]:
    """The motion of a part (`motion.parts`), the same as in `estimate_motion`. `pictures` begin where its warm-up does
    and go on as far as they are wanted; `first_pts` is the time of the video's first frame.
    """
    with prefetch(_views(pictures, config), AHEAD_FRAMES) as views:
        begin = _streams(geometry, time_base, config, keep, look_ahead_max)
        frames = in_parts(views, begin, time_base, first_pts)
        return [frame for _, frame in takewhile(lambda one: is_last or one[0] == number, frames)]


def _streams(
    geometry: FrameGeometry, time_base: Fraction, config: MotionConfig, keep: Keep | None, look_ahead_max: int | None
) -> Callable[[int], MotionStream]:
    """Makes the state of a part, of the time of the video's first frame."""
    return lambda first_pts: MotionStream(
        geometry, time_base, config, keep, first_pts=first_pts, look_ahead_max=look_ahead_max
    )


def _views(pictures: Iterable[Shown], config: MotionConfig) -> Iterator[View]:
    """What is computed of the frames before the motion of any is known."""
    views = map(prepare_view, pictures)
    # The key frame that a frame is held against is not known ahead.
    return views if config.reference else follow_views(views, SOURCES[config.flow], config.device)


def _counted(views: Iterable[View], progress: FrameProgress | None) -> Iterator[View]:
    for done, view in enumerate(views, start=1):
        yield view
        if progress:
            progress(done)


def _final(stream: MotionStream, views: Iterable[View]) -> Iterator[FrameMotion]:
    for view in views:
        yield from stream.push(view)
    yield from stream.finish()
