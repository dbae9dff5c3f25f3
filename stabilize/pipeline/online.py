"""Give the online solver the camera path of a few frames at a time, from a whole motion or from live video."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import replace
from fractions import Fraction
from itertools import islice

import numpy as np

from stabilize.core import CameraPath, FrameGeometry, Motion, MotionModel, PairMotion, PairStatus, Subject, Timeline
from stabilize.fusion.camera_path import camera_path
from stabilize.fusion.gyro.rotation_fields import RotationFields
from stabilize.fusion.parameters import DEFAULT_FUSION, FusionParameters
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.motion.observation import NOTHING as NOTHING_FOLLOWED
from stabilize.motion.observation import FrameMotion, SubjectObservation, unmeasured
from stabilize.motion.records import subject_among
from stabilize.path.online.budget import split_look_ahead
from stabilize.path.online.horizon import RecedingHorizon, SteadyFrame
from stabilize.settings import FuseConfig
from stabilize.settings.config import Config
from stabilize.settings.values import WarpModel

RotationOf = Callable[[int, int], RotationFields]
"""Returns the gyro log's rotation for a first frame and a number of frames."""


def frames_ahead(config: Config) -> int:
    """Return how many later frames decide the warp of a frame."""
    return sum(split_look_ahead(config.path.look_ahead))


class OnlinePath:
    """A `RecedingHorizon` that holds the motion of the frames that it still needs."""

    def __init__(
        self,
        geometry: FrameGeometry,
        time_base: Fraction,
        config: Config,
        rotation: RotationOf | None = None,
        first_pts: int | None = None,
    ) -> None:
        self._geometry, self._time_base, self._fuse, self._rotation = geometry, time_base, config.fuse, rotation
        self._model = config.path.model
        self._horizon = RecedingHorizon(self._camera, time_base, config.path, first_pts)
        self._frames: deque[FrameMotion] = deque()
        self._first = 0  # index of the first of these
        self._arrived: deque[int] = deque()  # pts of the announced frames whose motion is not known yet

    def announce(self, pts: int) -> None:
        """Note that a frame has arrived, and that `rotation` covers it. It is added later, with its motion."""
        self._arrived.append(pts)

    def add(self, frame: FrameMotion) -> None:
        """Append a frame."""
        self._frames.append(frame)
        if self._arrived:
            self._arrived.popleft()
        self._horizon.add(frame.pts, after_cut=_is_cut(frame))

    def next(self) -> SteadyFrame:
        """Return the warp of the next frame."""
        return self._horizon.next()

    def _camera(self, frames: slice, pending: int) -> CameraPath:
        for _ in range(frames.start - self._first):
            self._frames.popleft()
        self._first, count = frames.start, frames.stop - frames.start
        known = list(islice(self._frames, count))
        arrived = [*(frame.pts for frame in islice(self._frames, count, None)), *self._arrived][:pending]
        rotation = None if self._rotation is None else self._rotation(self._first, count + len(arrived))
        return _camera_path(
            known,
            arrived,
            rotation,
            (self._geometry, self._time_base),
            self._fuse,
            model=self._model,
            parameters=DEFAULT_FUSION,
        )


def window_camera(
    motion: Motion,
    config: FuseConfig,
    rotation: RotationFields | None,
    frames: slice,
    pending: int = 0,
    *,
    model: WarpModel = "mesh",
    parameters: FusionParameters = DEFAULT_FUSION,
) -> CameraPath:
    """Return the camera path of some frames of one shot, as live video would compute it; see `WindowCamera`."""
    known = [_frame(motion, index) for index in range(frames.start, frames.stop)]
    arrived = motion.timeline.pts[frames.stop : frames.stop + pending].tolist()
    part = None if rotation is None else rotation.part(frames.start, len(known) + len(arrived))
    return _camera_path(
        known, arrived, part, (motion.geometry, motion.timeline.time_base), config, model=model, parameters=parameters
    )


def _camera_path(
    known: list[FrameMotion],
    arrived: list[int],
    rotation: RotationFields | None,
    video: tuple[FrameGeometry, Fraction],
    config: FuseConfig,
    *,
    model: WarpModel,
    parameters: FusionParameters,
) -> CameraPath:
    """Return the path of the `known` frames, and of those with the timestamps `arrived` that the rotation covers."""
    if rotation is not None:
        covered = int(np.cumprod(rotation.trust[len(known) - 1 :] > 0).sum())
        unknown = unmeasured(PairStatus.NO_CONSENSUS, mesh_shape(video[0].half_extent))
        followed = replace(known[-1].followed, weight=0.0)
        known = [*known, *(FrameMotion(pts, known[-1].sharpness, unknown, None, followed) for pts in arrived[:covered])]
        rotation = rotation.part(0, len(known))
    camera = camera_path(_motion(known, *video), config, rotation, is_window=True, model=model, parameters=parameters)
    return replace(camera, duplicate=np.array([frame.is_duplicate for frame in known[1:]], bool))


def _is_cut(frame: FrameMotion) -> bool:
    return frame.motion is not None and frame.motion.status == PairStatus.CUT


def _motion(frames: list[FrameMotion], geometry: FrameGeometry, time_base: Fraction) -> Motion:
    """The motion of some frames of one shot."""
    pairs = [frame.motion for frame in frames[1:] if frame.motion is not None]
    mesh = np.array([pair.mesh for pair in pairs], np.float16).reshape(-1, *mesh_shape(geometry.half_extent), 2)
    timeline = Timeline(np.array([frame.pts for frame in frames], np.int64), time_base)
    return Motion(
        timeline,
        geometry,
        np.array([pair.H_next_prev for pair in pairs]).reshape(-1, 3, 3),
        mesh,
        np.array([pair.status for pair in pairs], np.uint8),
        np.array([pair.model for pair in pairs], np.uint8),
        np.array([pair.coverage for pair in pairs], np.float32),
        np.array([pair.residual for pair in pairs], np.float32),
        np.array([frame.sharpness for frame in frames], np.float32),
        subject=subject_among(frames, timeline, geometry),
    )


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
        ),
        followed=_followed(motion.subject, index),
        is_duplicate=motion.duplicate is not None and bool(motion.duplicate[pair]),
    )


def _followed(subject: Subject | None, index: int) -> SubjectObservation:
    if subject is None:
        return NOTHING_FOLLOWED
    share, weight = float(subject.share[index]), float(subject.weight[index - 1])
    cover = None if subject.cover is None else np.array(subject.cover[index])
    return SubjectObservation(subject.step[index - 1], subject.centre[index], share, weight, cover)
