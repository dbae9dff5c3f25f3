"""Decide the frames one by one, each with a limited number of later ones. Recorded and live video share this."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from fractions import Fraction

import numpy as np

from stabilize.core import CameraPath, Float, Float16, FrameGeometry, Timeline
from stabilize.errors import SolveError, UsageError
from stabilize.fields.smoothing import in_frames
from stabilize.fields.warp import window_margin
from stabilize.path.crop import IDENTITY, with_yielding_edges
from stabilize.path.online.window import next_poses
from stabilize.path.similarity import SimilarityPath
from stabilize.runtime import spool
from stabilize.runtime.progress import SolverProgress
from stabilize.settings import PathConfig
from stabilize.settings.keyframes import settings_at

PAST_S, PAST_FRAMES_MAX = 0.75, 60  # of shown frames, on which the smooth path and the wobble still depend
UNWARPED = np.tile(IDENTITY, (1, 2, 1))  # poses of a crop and its smooth path
FRAMES_PER_SOLUTION = 6  # of look-ahead for each further pose that is kept of a solution
WindowCamera = Callable[[slice], CameraPath]
"""Returns the camera path of some frames of one shot, computed from their motion alone."""


def known_ahead(config: PathConfig) -> int:
    """Return how many later frames decide a frame: one fewer than its look-ahead, whose time is left to compute."""
    return max(config.look_ahead - 1, 0)


@dataclass(frozen=True, slots=True)
class SteadyFrame:
    """The warp of one frame."""

    pose: Float
    """(4,) of the crop (`SimilarityPath.crop_pose`)."""
    wobble: Float16
    """(rows, cols, 2) as in `CameraPath`."""
    step: Float
    """(4,) of the camera from the frame before; that of a still camera for the first of a shot."""

    def path(
        self, geometry: FrameGeometry, time_base: Fraction, width_over_height: float | None = None
    ) -> SimilarityPath:
        """Return a path of this frame alone, for an output with the given aspect ratio."""
        timeline = Timeline(np.zeros(1, np.int64), time_base)
        camera = CameraPath(timeline, geometry, np.zeros((0, 4)), self.wobble[None], (slice(0, 1),))
        return SimilarityPath(camera, self.pose[None], margin=window_margin(geometry, width_over_height))


class RecedingHorizon:
    """`add` each frame when its motion is known, and take the `next` one whenever it is due.

    Keyframes of settings count from `first_pts`, by default from the first frame. Raises UsageError for settings that
    need all frames.
    """

    def __init__(
        self, camera_of: WindowCamera, time_base: Fraction, config: PathConfig, first_pts: int | None = None
    ) -> None:
        if config.output_border != "crop" or config.zoom == "static":
            raise UsageError(
                "the solver 'online' always crops with a dynamic zoom: use --solver least-squares for a full frame "
                "or a static zoom"
            )
        self._camera_of, self._tick_s, self._config, self._first_pts = camera_of, float(time_base), config, first_pts
        self.first = 0
        """Index of the oldest frame that is still needed."""
        self._frames: deque[tuple[int, bool]] = deque()  # from that one on: pts, and whether a shot starts there
        self._shown: deque[Float] = deque()  # poses of the first of these
        self._expected = UNWARPED  # poses of all of these, as far as they were solved for
        self._ready: deque[SteadyFrame] = deque()

    def add(self, pts: int, *, after_cut: bool) -> None:
        """Append a frame."""
        self._first_pts = pts if self._first_pts is None else self._first_pts
        self._frames.append((pts, after_cut))

    def next(self) -> SteadyFrame:
        """Return the warp of the next frame, from all that is known of the frames after it."""
        if not self._ready:
            self._forget()
            self._ready.extend(self._solve())
        frame = self._ready.popleft()
        self._shown.append(frame.pose)
        return frame

    def _forget(self) -> None:
        """Drop the frames before a cut, or too far back."""
        past = len(self._shown)
        if past and self._frames[past][1]:
            self._expected = UNWARPED
        else:
            interval_s = (self._frames[-1][0] - self._frames[0][0]) * self._tick_s / max(len(self._frames) - 1, 1)
            past = max(0, past - min(round(in_frames(PAST_S, interval_s or 1.0)), PAST_FRAMES_MAX))
            self._expected = self._expected[past:] if len(self._expected) > past else self._expected[-1:]
        for _ in range(past):
            self._frames.popleft()
            self._shown.popleft()
        self.first += past

    def _solve(self) -> list[SteadyFrame]:
        """Return as many of the next frames as are kept of one solution."""
        position, known = len(self._shown), len(self._frames)
        frames = next((index for index in range(position + 1, known) if self._frames[index][1]), known)
        count = min(1 + known_ahead(self._config) // FRAMES_PER_SOLUTION, frames - position)
        camera = with_yielding_edges(self._camera_of(slice(self.first, self.first + frames)))
        shown, wobble = np.array(self._shown).reshape(-1, 4), camera.wobble
        config = settings_at(self._config, (self._frames[position][0] - (self._first_pts or 0)) * self._tick_s)
        try:
            poses = self._expected = next_poses(camera, shown, count, config, self._expected[:frames])
        except SolveError:
            poses, wobble, self._expected = np.tile(UNWARPED, (frames, 1, 1)), np.zeros_like(wobble), UNWARPED
        step = np.vstack([IDENTITY, camera.step])
        return [SteadyFrame(poses[i, 0], np.array(wobble[i]), step[i]) for i in range(position, position + count)]


def solve_causally(
    camera: CameraPath, camera_of: WindowCamera, config: PathConfig, progress: SolverProgress | None = None
) -> SimilarityPath:
    """Return the path that live video would get. The steps and the wobble come from `camera_of`, not from `camera`."""
    timeline, frames, starts = camera.timeline, len(camera.timeline), {shot.start for shot in camera.shots}
    horizon, added = RecedingHorizon(camera_of, timeline.time_base, config), 0
    pose, step, wobble = np.empty((frames, 4)), np.empty((frames, 4)), spool.zeros(camera.wobble.shape, np.float16)
    for index in range(frames):
        while added < min(index + known_ahead(config) + 1, frames):
            horizon.add(int(timeline.pts[added]), after_cut=added in starts)
            added += 1
        steady = horizon.next()
        pose[index], wobble[index], step[index] = steady.pose, steady.wobble, steady.step
        if progress:
            progress(index + 1, frames)
    causal = CameraPath(timeline, camera.geometry, step[1:], wobble, camera.shots, subject=camera.subject)
    return SimilarityPath(causal, pose, margin=window_margin(camera.geometry, config.width_over_height))
