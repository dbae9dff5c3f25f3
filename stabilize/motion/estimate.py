"""Estimate the motion of a video from its frames; feature tracking runs in a thread ahead of model fitting."""

import logging
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import replace
from fractions import Fraction
from itertools import tee
from operator import itemgetter

from stabilize.core import Float32, FrameGeometry, Motion
from stabilize.motion.eyes import combine_views, combine_views_with_subject
from stabilize.motion.observation import FrameMotion
from stabilize.motion.observer import FlowCallback
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.parts import in_parts, part_starts
from stabilize.motion.records import FrameCallback, collect
from stabilize.motion.sources import SOURCES
from stabilize.motion.sphere.atlas import Atlas
from stabilize.motion.stream import Keep, MotionStream, picture_size, tracker_parameters
from stabilize.motion.tracking.tracks import follow_views
from stabilize.motion.tracking.view import Shown, View, prepare_view
from stabilize.runtime.parallel import cores, map_in_order, prefetch
from stabilize.runtime.processes import ChildProcess
from stabilize.runtime.progress import FrameProgress
from stabilize.settings import MotionConfig
from stabilize.video.stereo_packing import Packing

logger = logging.getLogger(__name__)

AHEAD_FRAMES = 36  # tracked before they are needed; the layer classifier passes as many on at once
PREPARING_THREADS = 2  # find the corners of the next frames while the tracker works, if there are cores for them


def estimate_motion(
    pictures: Iterable[Shown],
    geometry: FrameGeometry,
    time_base: Fraction,
    config: MotionConfig,
    *,
    progress: FrameProgress | None = None,
    keep: Keep | None = None,
    look_ahead_max: int | None = None,
    on_frame: FrameCallback | None = None,
    eyes: Packing | None = None,
    parameters: MotionParameters = PARAMETERS,
) -> Motion:
    """Estimate the motion between all consecutive frames.

    Args:
        pictures: (pts, uint8 pixels of `picture_size`), gray or RGB as the flow source needs.
        geometry: Of the frames; of one eye for stereo video.
        time_base: Unit of the timestamps in s.
        config: Settings of the analysis.
        progress: Called with the number of frames read.
        keep: Selects the frame pairs whose matches are stored; None: none.
        look_ahead_max: How many frames the motion of a frame may wait for; None: no limit.
        on_frame: Called when a frame's motion is final.
        eyes: Stereo layout, if each image holds two views.
        parameters: The thresholds of tracking, shot detection, masking, the camera fit and the subject.

    Raises:
        MotionError: There are no frames, or their timestamps cannot be used.
    """
    frames = estimate_frames(
        pictures,
        geometry,
        time_base,
        config,
        progress=progress,
        keep=keep,
        look_ahead_max=look_ahead_max,
        eyes=eyes,
        parameters=parameters,
    )
    with closing(frames):
        return collect(
            (frame for _, frame in frames),
            geometry,
            time_base,
            on_frame,
            causal=look_ahead_max is not None,
            parameters=parameters,
        )


def estimate_frames(
    pictures: Iterable[Shown],
    geometry: FrameGeometry,
    time_base: Fraction,
    config: MotionConfig,
    *,
    progress: FrameProgress | None = None,
    keep: Keep | None = None,
    look_ahead_max: int | None = None,
    eyes: Packing | None = None,
    first_pts: int | None = None,
    parameters: MotionParameters = PARAMETERS,
    observed: bool = False,
    on_flow: FlowCallback | None = None,
    excluded_at: Callable[[int], Float32] | None = None,
    helpers: Sequence[ChildProcess] = (),
) -> Generator[tuple[int, FrameMotion]]:
    """Yield the motion of each frame with the number of its part (`motion.parts`). See `estimate_motion`.

    With `first_pts`, the timestamp of the video's first frame, `pictures` may start at the warm-up of any part.
    `observed` adds the details of `motion.observer` to each frame. `on_flow` is not called for stereo video.
    `excluded_at` returns `View.excluded` for a timestamp, if the regions of the settings move (`MovingRegions.at`).
    `helpers` take over some stages (`motion.offloading`).
    """
    logger.info(
        "analysing %dx%d frames at %dx%d with %s, against %s",
        geometry.width,
        geometry.height,
        *picture_size(geometry, config),
        config.flow,
        "key frames" if config.reference else "the previous frame",
    )

    def estimate(views: Iterable[View], of_eye: MotionConfig = config) -> Iterator[tuple[int, FrameMotion]]:
        def begin(first: int | None) -> MotionStream:
            return MotionStream(
                geometry,
                time_base,
                of_eye,
                keep,
                first_pts=first,
                look_ahead_max=look_ahead_max,
                observed=observed,
                helpers=helpers,
                parameters=parameters,
            )

        if config.is_undivided:
            return ((0, frame) for frame in _final(begin(None), views))
        return in_parts(views, begin, time_base, first_pts)

    def with_regions(view: View) -> View:
        return view if excluded_at is None else replace(view, excluded=excluded_at(view.pts))

    tracking = tracker_parameters(geometry, config, parameters)
    if geometry.is_sphere:
        atlas = Atlas(picture_size(geometry, config))
        pictures = ((pts, atlas.render(equirect)) for pts, equirect in pictures)
    if eyes is None:
        tracked = _views(pictures, config, time_base, first_pts, tracking, on_flow=on_flow)
        with prefetch(tracked, AHEAD_FRAMES) as views:
            yield from estimate(_counted(map(with_regions, views), progress))
        return
    halves = ([(pts, half.copy()) for half in eyes.halves(picture)] for pts, picture in pictures)
    followed = [_views(eye, config, time_base, first_pts, tracking) for eye in _apart(halves)]
    with prefetch(zip(*followed, strict=True), AHEAD_FRAMES) as pairs:
        left, right = _apart([with_regions(view) for view in pair] for pair in pairs)
        join = combine_views if config.subject is None else combine_views_with_subject
        both = estimate(_counted(left, progress)), estimate(right, replace(config, subject=None))
        for (number, one), (_, other) in zip(*both, strict=True):
            yield number, join(one, other, parameters)


def _apart[T](pairs: Iterable[Sequence[T]]) -> list[Iterator[T]]:
    """Split pairs into two iterators, which the same thread must consume."""
    return [map(itemgetter(eye), copy) for eye, copy in enumerate(tee(pairs))]


def _views(
    pictures: Iterable[Shown],
    config: MotionConfig,
    time_base: Fraction,
    first_pts: int | None,
    parameters: MotionParameters,
    *,
    on_flow: FlowCallback | None = None,
) -> Iterator[View]:
    """Detect and track features, which does not depend on the camera's motion."""
    restarts = None if config.is_undivided else part_starts(time_base, first_pts)
    views = map(prepare_view, pictures) if cores() <= 2 else map_in_order(prepare_view, pictures, PREPARING_THREADS)
    return follow_views(views, SOURCES[config.flow], config.device, restarts, parameters, on_flow=on_flow)


def _counted(views: Iterable[View], progress: FrameProgress | None) -> Iterator[View]:
    for done, view in enumerate(views, start=1):
        yield view
        if progress:
            progress(done)


def _final(stream: MotionStream, views: Iterable[View]) -> Iterator[FrameMotion]:
    for view in views:
        yield from stream.push(view)
    yield from stream.finish()
