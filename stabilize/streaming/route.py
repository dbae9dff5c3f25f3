"""The route of live video. `LiveStabilizer` passes each frame through its four stages, and so does the command.

    prepare   scales the frame, and makes the small image that is tracked
    track     matches that image with the one before
    decide    estimates the motion, fuses it with a gyroscope, and returns the frames whose warp is ready
    render    warps the pixels

Each stage may run in its own thread. Where the motion cannot continue from the frame before, because of a pause or
another size, a new `Take` begins.
"""

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from fractions import Fraction
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from stabilize.core import Float, FrameGeometry, UInt8
from stabilize.core.geometry import Bars
from stabilize.errors import UsageError
from stabilize.geometry.warp import window_margin
from stabilize.motion.sources import NETWORKS, SOURCES
from stabilize.motion.stream import picture_size, tracker_parameters
from stabilize.motion.tracking.tracks import Tracker
from stabilize.motion.tracking.view import View, prepare_view
from stabilize.notes.messages import Message, Option
from stabilize.path.similarity import SimilarityPath
from stabilize.path.whole_frame import active_area_field
from stabilize.pipeline.plan import RunPlan
from stabilize.rendering.overlays.bars import BarLayout, bar_layout
from stabilize.rendering.warp.backends import open_backend
from stabilize.rendering.warp.size import (
    keeps_bars,
    planned_source_region,
    planned_window,
    reframed_geometry,
    scaled_geometry,
    scaled_size,
    with_output_aspect,
)
from stabilize.settings.config import Config
from stabilize.streaming.turns import Turns, known_lens
from stabilize.streaming.warps import DecidedWarp, WarpStream
from stabilize.video.decode.active_area import active_part, given_bars
from stabilize.video.decode.reader import gray_for_tracking
from stabilize.video.frame import Frame
from stabilize.video.y4m import plain_frame

if TYPE_CHECKING:
    from stabilize.fusion.online.live_log import LiveLog
    from stabilize.fusion.online.live_rotation import LiveRotation
    from stabilize.gyro.timing import FrameStamps
    from stabilize.streaming.steadiness import Steadiness

PAUSE_S = 1.0  # between two frames, after which the camera may be anywhere
type Gray = Callable[[Frame, tuple[int, int]], UInt8]
"""gray(frame, (width, height)): its gray levels, resized."""
type TurnOf = Callable[[int], Float | None]
"""turn_of(pts): the rotation vector (3,) of the camera since the frame before, radians, in its axes; None: unknown."""


def luma(frame: Frame, size: tuple[int, int]) -> UInt8:
    """The first plane of a frame."""
    return gray_for_tracking(np.asarray(frame.planes[0]), frame.layout, size)


@dataclass(frozen=True, slots=True)
class LiveFormat:
    """How the frames of a live video are read, and in which size they are shown."""

    time_base: Fraction
    config: Config
    pixel_aspect: float = 1.0
    siting: str = "left"
    rotation: int = 0
    """That of players."""
    size: tuple[int, int] | None = None
    """(width, height) in px to which frames are scaled, without bars that are removed; None: each keeps its own."""
    output_size: tuple[int, int] | None = None
    """Of the output, if it shows only a window of that."""
    bars: Bars | None = None
    """None for those of `config.decode.active_area`."""
    gray: Gray = luma


def planned_format(plan: RunPlan, *, fixed_size: bool = True, gray: Gray = luma) -> LiveFormat:
    """Return the format with the size and aspect ratio of a plan, before its filters.

    Without `fixed_size`, frames that the plan does not resize keep their own size when that changes.
    """
    config, video = plan.config, plan.info.video
    shown = planned_source_region(video, config.path, config.render)
    size = scaled_size(shown, config.render, planned_window(shown, config.path, config.render))
    warped_size = plan.filters.input_size if plan.filters else plan.size
    is_resized = fixed_size or warped_size != (shown.width, shown.height)
    return LiveFormat(
        video.time_base,
        replace(config, path=with_output_aspect(config.held_path, config.render, video.geometry)),
        float(video.sample_aspect_ratio),
        video.colour.chroma_location,
        video.rotation,
        size if is_resized else None,
        warped_size if is_resized else None,
        video.geometry.bars,
        gray,
    )


@dataclass(frozen=True, slots=True, eq=False)
class Take:
    """Consecutive frames of one size."""

    geometry: FrameGeometry
    """Of their active area."""
    shown: FrameGeometry
    """The same after scaling."""
    shown_margin: tuple[int, int]
    """That of the path after scaling."""
    framing: BarLayout
    output_size: tuple[int, int]
    tracker: Tracker | None = field(repr=False)


class Arrival(NamedTuple):
    """A frame on its way through the stages."""

    take: Take
    area: Frame
    """Its active area, in the size in which it will be shown."""
    whole: Frame | None
    """All of it, if its bars are kept."""
    view: View | None
    """None if the image is not tracked."""


class Decision(NamedTuple):
    """A frame and its warp."""

    arrival: Arrival
    path: SimilarityPath
    """Of this frame alone, in the size of its active area."""


class LiveGyro(NamedTuple):
    """A gyro log, and a function that returns the timestamp of each frame by its pts, if that is known."""

    log: LiveLog
    stamp_of: Callable[[int], FrameStamps | None]


class LiveRoute:
    """The stages of one live video, whose frames have increasing timestamps.

    The camera's rotation comes from a `gyro` log, from `turn_of`, which needs a lens or a focal length, or from
    neither. Each decided frame is added to `steadiness`, if that is given. Raises UsageError for settings that live
    video does not have.
    """

    def __init__(
        self,
        form: LiveFormat,
        *,
        gyro: LiveGyro | None = None,
        turn_of: TurnOf | None = None,
        steadiness: Steadiness | None = None,
    ) -> None:
        flow = form.config.motion.flow
        if not form.config.motion.is_log_only and SOURCES[flow].needs.pixels != "gray" and flow not in NETWORKS:
            reason = " needs colour frames, but live video is tracked in greyscale: choose another "
            raise UsageError(Message(Option("--flow", flow), reason, Option("--flow")))
        self._form, self._gyro, self._turn_of, self._steadiness = form, gyro, turn_of, steadiness
        self._warp = open_backend(form.config.render, form.siting)
        self._last: tuple[Take, tuple[int, int], int] | None = None  # the take, size and pts of the prepared frame
        self._first_pts: int | None = None
        self._stream: tuple[Take, WarpStream] | None = None
        self._waiting: deque[Arrival] = deque()  # for their warps

    def prepare(self, frame: Frame, *, is_rendered: bool = True) -> Arrival:
        """Start the next frame on its way."""
        form, last = self._form, self._last
        is_continued = last is not None and frame.size == last[1] and (frame.pts - last[2]) * form.time_base <= PAUSE_S
        take = last[0] if last is not None and is_continued else self._new_take(frame)
        self._last, framing, view = (take, frame.size, frame.pts), take.framing, None
        if take.tracker is not None:
            size = picture_size(take.geometry, form.config.motion)
            view = prepare_view((frame.pts, form.gray(active_part(frame, framing.input_bars), size)))
        area = framing.area(frame) if is_rendered else replace(frame, planes=())
        return Arrival(take, area, frame if framing.output_bars and is_rendered else None, view)

    def track(self, arrival: Arrival) -> Arrival:
        """Match a frame with the one before."""
        tracker, view = arrival.take.tracker, arrival.view
        return arrival if tracker is None or view is None else arrival._replace(view=tracker.track([view])[0])

    def decide(self, arrival: Arrival) -> list[Decision]:
        """Take a tracked frame, and return the frames that are ready."""
        pts, decisions = arrival.area.pts, []
        self._first_pts = pts if self._first_pts is None else self._first_pts
        if self._stream is None or self._stream[0] is not arrival.take:
            decisions = self._finish_take()
            self._stream = arrival.take, self._new_stream(arrival.take.geometry, self._first_pts)
        stream = self._stream[1]
        stamp = None if self._gyro is None else self._gyro.stamp_of(pts)
        if stream.logged is not None:
            stream.logged.announce(stamp)
        if stream.turns is not None and self._turn_of is not None:
            stream.turns.add(self._turn_of(pts))
        self._waiting.append(arrival._replace(view=None))
        stream.push(pts, arrival.view)
        return decisions + self.ready()

    def ready(self) -> list[Decision]:
        """Return the frames that have become ready because their samples have arrived."""
        return [] if self._stream is None else self._paired(self._stream[1].take())

    def finish(self) -> list[Decision]:
        """Return all frames that still wait."""
        decisions = self._finish_take()
        if self._gyro is not None:
            self._gyro.log.finish()
        return decisions

    def render(self, decision: Decision) -> Frame:
        """Return the stabilised frame, in new memory."""
        take, area, whole, _ = decision.arrival
        out = plain_frame(area.layout, *take.output_size, area.pts)
        path = decision.path
        if take.shown != take.geometry:
            path = replace(path, camera=replace(path.camera, geometry=take.shown), margin=take.shown_margin)
        self._warp(area, active_area_field(path, 0, 0.0), active_part(out, take.framing.output_bars))
        if whole is not None:
            take.framing.surround(whole, out)
        return replace(out, duration=area.duration)

    def _new_take(self, frame: Frame) -> Take:
        form, config = self._form, self._form.config
        whole = FrameGeometry(*frame.size, form.pixel_aspect, form.rotation)
        geometry = whole.inside(given_bars(config.decode, whole, frame.layout) if form.bars is None else form.bars)
        with_bars = keeps_bars(reframed_geometry(geometry, config.path), config.render)
        scaled = form.size or (frame.size if with_bars else (geometry.width, geometry.height))
        framing = bar_layout(geometry, frame.layout, scaled, with_bars)
        shown = geometry if form.size is None else scaled_geometry(geometry, framing.area_size)
        tracker = None
        if not config.motion.is_log_only:
            source = SOURCES[config.motion.flow]
            one_by_one = replace(source, needs=replace(source.needs, batch=1))
            tracker = Tracker(one_by_one, config.motion.device, tracker_parameters(geometry, config.motion))
        return Take(
            geometry,
            shown,
            window_margin(shown, config.path.width_over_height),
            framing,
            form.output_size or scaled,
            tracker,
        )

    def _new_stream(self, geometry: FrameGeometry, first_pts: int) -> WarpStream:
        config, turns = self._form.config, None
        logged: LiveRotation | None = None
        if self._turn_of is not None and (lens := known_lens(config.gyro, geometry)) is not None:
            turns = Turns(geometry, lens=lens)
        elif self._gyro is not None and self._gyro.log.geometry.half_extent == geometry.half_extent:
            from stabilize.fusion.online import live_rotation  # loaded on demand: most cameras have no gyroscope

            logged = live_rotation.LiveRotation(self._gyro.log)
        return WarpStream(geometry, self._form.time_base, config, first_pts, turns=turns, logged=logged)

    def _finish_take(self) -> list[Decision]:
        stream, self._stream = self._stream, None
        return [] if stream is None else self._paired(stream[1].finish())

    def _paired(self, warps: list[DecidedWarp]) -> list[Decision]:
        decisions, form = [], self._form
        for warp in warps:
            arrival = self._waiting.popleft()
            path = warp.steady.path(arrival.take.geometry, form.time_base, form.config.path.width_over_height)
            if self._steadiness is not None:
                self._steadiness.add(arrival.take.geometry, warp)
            decisions.append(Decision(arrival, path))
        return decisions
