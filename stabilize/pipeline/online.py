"""Feed the online solver: pass the frames of a whole motion or of live video through online fusion."""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from fractions import Fraction
from itertools import islice

import numpy as np

from stabilize.core import FrameGeometry, Motion, MotionModel, PairMotion, PairStatus, Subject
from stabilize.core.outlook import Outlook
from stabilize.fusion.gyro.rotation_fields import RotationFields
from stabilize.fusion.online.stream import FusionStream, StreamSettings
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.motion.observation import NOTHING as NOTHING_FOLLOWED
from stabilize.motion.observation import FrameMotion, SubjectObservation
from stabilize.path.fading import faded_warps, warp_weights, without_pauses
from stabilize.path.online.budget import split_look_ahead
from stabilize.path.online.solver import OnlineSolver, SteadyFrame
from stabilize.pipeline.parameters import DEFAULT_PARAMETERS, Parameters
from stabilize.runtime import spool
from stabilize.settings.config import Config

type RotationOf = Callable[[int, int], RotationFields | None]
"""Returns the log's rotation, if any, for a first frame and a number of frames. The first frame never goes back."""


def frames_ahead(config: Config) -> int:
    """Return how many later frames decide the warp of a frame."""
    return sum(split_look_ahead(config.path.look_ahead))


def stream_settings(
    geometry: FrameGeometry, time_base: Fraction, config: Config, parameters: Parameters = DEFAULT_PARAMETERS
) -> StreamSettings:
    """Return the settings of online fusion for a video."""
    return StreamSettings(
        geometry,
        time_base,
        mesh_shape(geometry.half_extent),
        config.fuse,
        config.path.model,
        parameters.fusion,
        parameters.path.online.past_s,
        config.motion.is_log_only,
    )


class OutlookFeed:
    """Gives online fusion the frames within the look-ahead of the due one, and no others, even if they are known.

    A pair that cannot be measured may still turn out to be a cut, so it and the later ones wait for that decision. In
    the meantime, a gyro log stands in for them. A file thus gets the same result as live video, with one exception:
    live video also waits for the rare pair that looks like a cut but can be measured. A motion does not record that.
    """

    def __init__(self, settings: StreamSettings, look_ahead: int, rotation: RotationOf | None) -> None:
        self._stream, self._look_ahead, self._rotation = FusionStream(settings), split_look_ahead(look_ahead), rotation
        self._waiting: deque[FrameMotion] = deque()  # whose motion is final, but not fused
        self._may_be_cut = not settings.is_log_only
        self._due = self._fused = self._announced = 0  # numbers of frames

    def announce(self) -> None:
        """Note that a frame has arrived, and that the rotation covers it. It is added later, with its motion."""
        self._announced += 1

    def add(self, frame: FrameMotion) -> None:
        """Append a frame whose motion is final."""
        self._waiting.append(frame)
        self._announced = max(self._announced, self._fused + len(self._waiting))

    def next(self, held: Iterable[FrameMotion] = ()) -> Outlook:
        """Return the outlook of the next frame. `held` are the frames after the added ones that await a live log."""
        last_decided = self._due + self._look_ahead.path  # the last frame that is known to be a cut or not
        stop = min(last_decided + self._look_ahead.motion + 1, self._announced)
        while self._waiting and self._fused < stop:
            pair = self._waiting[0].motion
            if self._may_be_cut and self._fused > last_decided and pair is not None and not pair.measured:
                break
            self._stream.add(self._waiting.popleft(), self._rotation_of(max(self._fused - 1, 0), self._fused + 1))
            self._fused += 1
        self._due += 1
        if not self._waiting and (later_frames := list(islice(held, max(stop - self._fused, 0)))):
            return self._stream.next(None, later_frames)
        return self._stream.next(self._rotation_of(self._fused - 1, stop) if self._fused < stop else None)

    def _rotation_of(self, start: int, stop: int) -> RotationFields | None:
        return None if self._rotation is None else self._rotation(start, stop - start)


class OnlinePath:
    """Fusion and path of live video: `add` each frame when its motion is known, and take the `next` when it is due.

    Keyframes of settings count from `first_pts`, by default from the first frame.
    """

    def __init__(
        self,
        geometry: FrameGeometry,
        time_base: Fraction,
        config: Config,
        rotation: RotationOf | None = None,
        first_pts: int | None = None,
    ) -> None:
        self._solver = OnlineSolver(geometry, without_pauses(config.path))
        self._feed = OutlookFeed(stream_settings(geometry, time_base, config), config.path.look_ahead, rotation)
        self._tick_s, self._first_pts = float(time_base), first_pts
        self._path_config, self._extent = config.path, geometry.half_extent
        self._pts: deque[int] = deque()  # of the added frames that have not been due

    def announce(self, pts: int) -> None:
        """Note that a frame has arrived, and that `rotation` covers it. It is added later, with its motion."""
        self._first_pts = pts if self._first_pts is None else self._first_pts
        self._feed.announce()

    def add(self, frame: FrameMotion) -> None:
        """Append a frame."""
        self._pts.append(frame.pts)
        self._feed.add(frame)

    def next(self, held: Iterable[FrameMotion] = ()) -> SteadyFrame:
        """Return the warp of the next frame. `held` is that of `OutlookFeed.next`."""
        pts = self._pts.popleft()
        self._first_pts = pts if self._first_pts is None else self._first_pts
        time_s = (pts - self._first_pts) * self._tick_s
        steady = self._solver.decide(self._feed.next(held), time_s)
        weight = warp_weights(self._path_config, np.array([time_s]))
        if weight[0] == 1:
            return steady
        pose, wobble = faded_warps(steady.pose[None], steady.wobble[None], weight, self._extent)
        return replace(steady, pose=pose[0], wobble=wobble[0])


def motion_outlooks(
    motion: Motion, rotation: RotationFields | None, settings: StreamSettings, look_ahead: int
) -> Iterator[Outlook]:
    """Yield the outlook of each frame of a whole motion, as live video would have it."""
    settings, count = replace(settings, mesh_shape=motion.mesh_shape), len(motion.timeline)
    feed = OutlookFeed(settings, look_ahead, None if rotation is None else rotation.part)
    ahead = sum(split_look_ahead(look_ahead))
    for index in range(count + ahead):
        if index < count:
            feed.add(_frame(motion, index))
        if index % spool.CHUNK_FRAMES == 0:
            spool.release(motion.mesh)
        if index >= ahead:
            yield feed.next()


def _frame(motion: Motion, index: int) -> FrameMotion:
    pts, pair = int(motion.timeline.pts[index]), index - 1
    sharpness = float(motion.sharpness[index]) if len(motion.sharpness) else 0.0
    if index == 0:
        return FrameMotion(pts, sharpness, None)
    return FrameMotion(
        pts,
        sharpness,
        PairMotion(
            PairStatus(motion.status[pair]),
            MotionModel(motion.model[pair]),
            motion.H_next_prev[pair],
            np.array(motion.mesh[pair]),
            float(motion.coverage[pair]),
            float(motion.residual[pair]),
            0.0 if motion.error is None else float(motion.error[pair]),
        ),
        match_residual=None if motion.match_residual is None else np.array(motion.match_residual[pair]),
        followed=_followed(motion.subject, index),
        is_duplicate=motion.duplicate is not None and bool(motion.duplicate[pair]),
    )


def _followed(subject: Subject | None, index: int) -> SubjectObservation:
    if subject is None:
        return NOTHING_FOLLOWED
    share, weight = float(subject.share[index]), float(subject.weight[index - 1])
    cover = None if subject.cover is None else np.array(subject.cover[index])
    return SubjectObservation(subject.step[index - 1], subject.centre[index], share, weight, cover)
