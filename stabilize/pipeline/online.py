"""Steady frames while their motion still comes: `--solver online` over a whole motion, `stabilize live` frame by frame.

Both show the same: the motion of a frame, its wobble and its pose are decided with the same few frames ahead.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from fractions import Fraction

import numpy as np

from stabilize.config import Config
from stabilize.core import (
    CameraPath,
    Float,
    Float16,
    FrameGeometry,
    Motion,
    MotionModel,
    PairMotion,
    PairStatus,
    Subject,
    Timeline,
)
from stabilize.errors import SolveError, UsageError
from stabilize.fields.smoothing import in_frames
from stabilize.fields.warp import window_margin
from stabilize.gyroscope.fields import RotationFields
from stabilize.gyroscope.fuse import camera_path
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.motion.observation import NOTHING as NOTHING_FOLLOWED
from stabilize.motion.observation import Followed, FrameMotion
from stabilize.motion.records import subject_among
from stabilize.path.crop import IDENTITY, with_yielding_edges
from stabilize.path.keyframes import settings_at
from stabilize.path.online import next_poses
from stabilize.path.similarity import SimilarityPath
from stabilize.runtime import spool
from stabilize.runtime.progress import SolverProgress
from stabilize.settings import PathConfig

PAST_S, PAST_FRAMES_MAX = 0.75, 60  # that are looked at again: what is smooth, and what wobbles, depends on them
NOTHING = np.tile(IDENTITY, (1, 2, 1))  # expected of the poses of a crop and its smooth path
FRAMES_PER_SOLUTION = 6  # of look-ahead for each pose that is kept of a solution beyond the first


RotationOf = Callable[[int, int], RotationFields]
"""rotation(first, frames): what a gyroscope says of so many frames."""


def frames_ahead(config: Config) -> int:
    """How many later frames decide how one is shown: one fewer than it may wait for, whose time is left to compute."""
    return max(config.path.look_ahead - 1, 0)


@dataclass(frozen=True, slots=True)
class SteadyFrame:
    """How one frame is shown."""

    pose: Float
    """(4,) of the crop (`SimilarityPath.crop_pose`)."""
    wobble: Float16
    """(rows, cols, 2) as in `CameraPath`."""
    step: Float
    """(4,) of the camera from the frame before; that of a still camera for the first of a shot."""

    def path(
        self, geometry: FrameGeometry, time_base: Fraction, width_over_height: float | None = None
    ) -> SimilarityPath:
        """A path of this frame alone, for the renderer, and an output of this shape."""
        timeline = Timeline(np.zeros(1, np.int64), time_base)
        camera = CameraPath(timeline, geometry, np.zeros((0, 4)), self.wobble[None], (slice(0, 1),))
        return SimilarityPath(camera, self.pose[None], margin=window_margin(geometry, width_over_height))


class OnlinePath:
    """`add` frames as their motion is known, and take the `next` one out whenever it is due.

    Key frames of settings count from `first_pts`; None: from the first frame that is added.
    """

    def __init__(
        self,
        geometry: FrameGeometry,
        time_base: Fraction,
        config: Config,
        rotation: RotationOf | None = None,
        first_pts: int | None = None,
    ) -> None:
        if config.path.output_border != "crop" or config.path.zoom == "static":
            raise UsageError(
                "the solver 'online' always crops with a dynamic zoom: use --solver least-squares for a full frame "
                "or a static zoom"
            )
        self._geometry, self._time_base, self._config = geometry, time_base, config
        self._rotation, self._first_pts = rotation, first_pts
        self._frames: deque[FrameMotion] = deque()  # of the current shot: those that were shown last, and all after
        self._first = 0  # index of the first of these
        self._shown: deque[Float] = deque()  # poses of the first of these
        self._expected = NOTHING  # poses of all of these, as far as they were solved for
        self._ready: deque[SteadyFrame] = deque()

    def add(self, frame: FrameMotion) -> None:
        """One more frame, in order."""
        self._first_pts = frame.pts if self._first_pts is None else self._first_pts
        self._frames.append(frame)

    def next(self) -> SteadyFrame:
        """How the next frame is shown, by all that is known of the frames after it."""
        if not self._ready:
            self._begin_shot()
            self._ready.extend(self._solved())
        frame = self._ready.popleft()
        self._shown.append(frame.pose)
        return frame

    def _begin_shot(self) -> None:
        """Forget what lies before a cut, or too far back."""
        position = len(self._shown)
        if position and _is_cut(self._frames[position]):
            past = position
            self._expected = NOTHING
        else:
            past = max(0, position - self._past_frames())
            self._expected = self._expected[past:] if len(self._expected) > past else self._expected[-1:]
        for _ in range(past):
            self._frames.popleft()
            self._shown.popleft()
        self._first += past

    def _past_frames(self) -> int:
        ticks = self._frames[-1].pts - self._frames[0].pts
        interval_s = ticks * float(self._time_base) / max(len(self._frames) - 1, 1) or 1.0
        return min(round(in_frames(PAST_S, interval_s)), PAST_FRAMES_MAX)

    def _solved(self) -> list[SteadyFrame]:
        """The next frames, as many as are kept of one solution."""
        position, shot = len(self._shown), self._shot()
        count = min(1 + frames_ahead(self._config) // FRAMES_PER_SOLUTION, len(shot) - position)
        camera = with_yielding_edges(self._camera(shot))
        shown = np.array(self._shown).reshape(-1, 4)
        wobble = camera.wobble
        try:
            poses = next_poses(camera, shown, count, self._settings(shot[position]), self._expected[: len(shot)])
            self._expected = poses
        except SolveError:  # as filmed
            poses, wobble = np.tile(NOTHING, (len(shot), 1, 1)), np.zeros_like(wobble)
            self._expected = NOTHING
        step = np.vstack([IDENTITY, camera.step])
        soon = range(position, position + count)
        return [SteadyFrame(poses[i, 0], np.array(wobble[i]), step[i]) for i in soon]

    def _settings(self, frame: FrameMotion) -> PathConfig:
        """As they are at a frame: those around it are too near for key frames to matter."""
        assert self._first_pts is not None
        return settings_at(self._config.path, (frame.pts - self._first_pts) * float(self._time_base))

    def _shot(self) -> list[FrameMotion]:
        """All frames up to the next cut."""
        frames, position = list(self._frames), len(self._shown)
        stop = next((i for i in range(position + 1, len(frames)) if _is_cut(frames[i])), len(frames))
        return frames[:stop]

    def _camera(self, shot: list[FrameMotion]) -> CameraPath:
        motion = _motion(shot, self._geometry, self._time_base)
        rotation = None if self._rotation is None else self._rotation(self._first, len(shot))
        return camera_path(motion, self._config.fuse, rotation)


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


def solve_online(
    motion: Motion, config: Config, rotation: RotationFields | None = None, progress: SolverProgress | None = None
) -> SimilarityPath:
    """The path of a whole motion, each frame decided with as many later ones as `stabilize live` would know.

    Raises UsageError for settings that need all frames, or a border.
    """
    timeline, frames = motion.timeline, len(motion.timeline)
    online = OnlinePath(motion.geometry, timeline.time_base, config, None if rotation is None else rotation.part)
    pose, step = np.empty((frames, 4)), np.empty((frames, 4))
    wobble = spool.zeros((frames, *motion.mesh.shape[1:]), np.float16)
    added, ahead = 0, frames_ahead(config)
    for index in range(frames):
        while added < min(index + ahead + 1, frames):
            online.add(_frame(motion, added))
            added += 1
        steady = online.next()
        pose[index], wobble[index], step[index] = steady.pose, steady.wobble, steady.step
        if progress:
            progress(index + 1, frames)
    shots = tuple(motion.shots)
    camera = CameraPath(timeline, motion.geometry, step[1:], wobble, shots, subject=motion.subject)
    margin = window_margin(motion.geometry, config.path.width_over_height)
    return SimilarityPath(camera, pose, margin=margin)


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
    )


def _followed(subject: Subject | None, index: int) -> Followed:
    if subject is None:
        return NOTHING_FOLLOWED
    share, weight = float(subject.share[index]), float(subject.weight[index - 1])
    cover = None if subject.cover is None else np.array(subject.cover[index])
    return Followed(subject.step[index - 1], subject.centre[index], share, weight, cover)
