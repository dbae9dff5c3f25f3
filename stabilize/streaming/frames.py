"""Frames in, steady frames out, each as soon as a fixed number of later ones has come.

Four stages run side by side: pictures are prepared; points are followed; motion and path are decided; pixels are
rendered. No stage holds a frame back. Where the motion cannot go on from the frame before (another size, a pause),
everything begins anew.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from fractions import Fraction
from functools import partial
from itertools import chain, groupby
from typing import NamedTuple

import numpy as np

from stabilize.core import Float, FrameGeometry, UInt8
from stabilize.core.geometry import Bars
from stabilize.errors import UsageError
from stabilize.motion.sources import NETWORKS, SOURCES
from stabilize.motion.stream import MotionStream, picture_size, tracker_parameters
from stabilize.motion.tracking.tracks import follow_views
from stabilize.motion.tracking.view import View, prepare_view
from stabilize.path.online.budget import split_look_ahead
from stabilize.path.online.solver import SteadyFrame
from stabilize.path.similarity import SimilarityPath
from stabilize.pipeline.online import OnlinePath, frames_ahead
from stabilize.pipeline.plan import RunPlan
from stabilize.rendering.overlays.bars import BarLayout, bar_layout
from stabilize.rendering.warp.backends import Warp, open_backend
from stabilize.rendering.warp.size import (
    keeps_bars,
    planned_source_region,
    planned_window,
    reframed_geometry,
    scaled_geometry,
    scaled_size,
    with_output_aspect,
)
from stabilize.runtime.parallel import prefetch
from stabilize.settings.config import Config
from stabilize.streaming.turns import Turns
from stabilize.text.messages import Message, Option
from stabilize.video.decode.active_area import active_part, given_bars
from stabilize.video.decode.reader import gray_for_tracking
from stabilize.video.frame import Frame
from stabilize.video.y4m import plain_frame

PAUSE_S = 1.0  # between two frames, after which the camera may be anywhere
Gray = Callable[[Frame, tuple[int, int]], UInt8]
"""gray(frame, (width, height)): its gray levels, resized."""
TurnOf = Callable[[int], Float | None]
"""turn_of(pts): the rotation vector (3,) of the camera since the frame before, radians, in its axes; None: unknown."""


class _Waiting(NamedTuple):
    """A frame that waits for its path."""

    area: Frame
    """Its active area, in the size in which it will be shown."""
    whole: Frame | None
    """All of it, if its bars are kept."""


def luma(frame: Frame, size: tuple[int, int]) -> UInt8:
    """The first plane of a frame."""
    return gray_for_tracking(np.asarray(frame.planes[0]), frame.layout, size)


def planned_frames(
    plan: RunPlan, frames: Iterable[Frame], *, fixed_size: bool = True, gray: Gray = luma, turn_of: TurnOf | None = None
) -> Iterator[Frame]:
    """Return `steady_frames` in the size and aspect ratio of a plan, before its filters.

    Without `fixed_size`, frames that the plan does not resize keep their own size when that changes.
    """
    config, video = plan.config, plan.info.video
    shown = planned_source_region(video, config.path, config.render)
    size = scaled_size(shown, config.render, planned_window(shown, config.path, config.render))
    warped_size = plan.filters.input_size if plan.filters else plan.size
    is_resized = fixed_size or warped_size != (shown.width, shown.height)
    return steady_frames(
        frames,
        video.time_base,
        replace(config, path=with_output_aspect(config.held_path, config.render, video.geometry)),
        pixel_aspect=float(video.sample_aspect_ratio),
        siting=video.colour.chroma_location,
        rotation=video.rotation,
        size=size if is_resized else None,
        output_size=warped_size if is_resized else None,
        bars=video.geometry.bars,
        gray=gray,
        turn_of=turn_of,
    )


def steady_frames(
    frames: Iterable[Frame],
    time_base: Fraction,
    config: Config,
    *,
    pixel_aspect: float = 1.0,
    siting: str = "left",
    rotation: int = 0,
    size: tuple[int, int] | None = None,
    output_size: tuple[int, int] | None = None,
    bars: Bars | None = None,
    gray: Gray = luma,
    turn_of: TurnOf | None = None,
) -> Iterator[Frame]:
    """The steady frames, in new memory. Frame k comes before frame k + `config.path.look_ahead` + 1 is asked for.

    Their times must increase. `rotation` is that of players; with `size` (width, height), in px, all come out in that
    one, or in `output_size` where they show a window of it alone. `turn_of` is what a gyroscope says; it needs
    `config.gyro.focal_px`. `bars` are by default those of `config.decode.active_area`; where they are removed, `size`
    is that of the active area. Raises UsageError for settings that the online solver does not have.
    """
    warp, source = open_backend(config.render, siting), SOURCES[config.motion.flow]
    if source.needs.pixels != "gray" and config.motion.flow not in NETWORKS:  # these accept greyscale too
        raise UsageError(
            Message(
                Option("--flow", config.motion.flow),
                " needs colour frames, but live video is tracked in greyscale: choose another ",
                Option("--flow"),
            )
        )
    one_by_one = replace(source, needs=replace(source.needs, batch=1))
    rest = iter(frames)
    if (first := next(rest, None)) is None:
        return
    for (own_size, _), part in groupby(chain([first], rest), _numbered(time_base)):
        whole = FrameGeometry(*own_size, pixel_aspect, rotation)
        geometry = whole.inside(given_bars(config.decode, whole, first.layout) if bars is None else bars)
        with_bars = keeps_bars(reframed_geometry(geometry, config.path), config.render)
        scaled = size or (own_size if with_bars else (geometry.width, geometry.height))
        framing = bar_layout(geometry, first.layout, scaled, with_bars)
        shown = geometry if size is None else scaled_geometry(geometry, framing.area_size)
        waiting: deque[_Waiting] = deque()  # the first stage appends to it, the third takes them out
        views = _views(part, gray, picture_size(geometry, config.motion), waiting, framing)
        tracking = tracker_parameters(geometry, config.motion)
        follow = partial(follow_views, source=one_by_one, device=config.motion.device, parameters=tracking)
        with (
            prefetch(views, 1, wait=False) as prepared,
            prefetch(follow(prepared), 1, wait=False) as followed,
            prefetch(
                _decided(followed, waiting, geometry, time_base, first.pts, config, turn_of), 1, wait=False
            ) as decided,
        ):
            for frame, steady in decided:
                path = steady.path(shown, time_base, config.path.width_over_height)
                yield _rendered(frame, path, output_size or scaled, warp, framing)


def _numbered(time_base: Fraction) -> Callable[[Frame], tuple[tuple[int, int], int]]:
    """What changes where everything begins anew: the size, and a number that grows with each pause."""
    number, last = 0, None

    def key(frame: Frame) -> tuple[tuple[int, int], int]:
        nonlocal number, last
        if last is not None and (frame.pts - last) * time_base > PAUSE_S:
            number += 1
        last = frame.pts
        return frame.size, number

    return key


def _views(
    frames: Iterable[Frame], gray: Gray, size: tuple[int, int], waiting: deque[_Waiting], framing: BarLayout
) -> Iterator[View]:
    """Small pictures of frames; the frames themselves wait in the size in which they will be shown."""
    for frame in frames:
        waiting.append(_Waiting(framing.area(frame), frame if framing.output_bars else None))
        yield prepare_view((frame.pts, gray(active_part(frame, framing.input_bars), size)))


def _decided(  # noqa: PLR0917
    views: Iterable[View],
    waiting: deque[_Waiting],
    geometry: FrameGeometry,
    time_base: Fraction,
    first_pts: int,
    config: Config,
    turn_of: TurnOf | None,
) -> Iterator[tuple[_Waiting, SteadyFrame]]:
    """Frames and how they are shown; `first_pts` is that of the very first, from which key frames count."""
    look_ahead = frames_ahead(config)
    stream = MotionStream(
        geometry, time_base, config.motion, look_ahead_max=split_look_ahead(config.path.look_ahead).motion
    )
    turns = None if turn_of is None or config.gyro.focal_px is None else Turns(geometry, config.gyro.focal_px)
    path = OnlinePath(geometry, time_base, config, None if turns is None else turns.part, first_pts)
    for index, view in enumerate(views):
        if turns and turn_of:
            turns.add(turn_of(view.pts))
        path.announce(view.pts)
        for known in stream.push(view):
            path.add(known)
        if index >= look_ahead:
            yield waiting.popleft(), path.next()
    for known in stream.finish():
        path.add(known)
    while waiting:
        yield waiting.popleft(), path.next()


def _rendered(waiting: _Waiting, path: SimilarityPath, size: tuple[int, int], warp: Warp, framing: BarLayout) -> Frame:
    frame = waiting.area
    out = plain_frame(frame.layout, *size, frame.pts)
    warp(frame, path.field(0, 0.0), active_part(out, framing.output_bars))
    if waiting.whole is not None:
        framing.surround(waiting.whole, out)
    return replace(out, duration=frame.duration)
