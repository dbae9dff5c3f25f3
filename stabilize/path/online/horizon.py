"""Give the planner a moving window of frames, shot by shot. Recorded and live video share this."""

from __future__ import annotations

import logging
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, replace
from fractions import Fraction

import numpy as np

from stabilize.core import CameraPath, Float, Float16, FrameGeometry, Timeline
from stabilize.errors import UsageError
from stabilize.geometry.crop import IDENTITY, relax_edge_wobble
from stabilize.geometry.frame_selection import select_frames
from stabilize.geometry.smoothing import in_frames
from stabilize.geometry.warp import window_margin
from stabilize.path.online.budget import split_look_ahead
from stabilize.path.online.duplicates import frozen_frames
from stabilize.path.online.planner import Planner
from stabilize.path.online.window import Window
from stabilize.path.online.zoom import approached_limit
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.similarity import SimilarityPath
from stabilize.runtime import spool
from stabilize.runtime.progress import SolverProgress
from stabilize.settings import PathConfig
from stabilize.settings.keyframes import settings_at
from stabilize.text.messages import Message, Option

logger = logging.getLogger(__name__)

PAST_FRAMES = (2, 180)  # bounds on the number of frames in `OnlineParameters.past_s`
FRAMES_PER_WINDOW = 8  # of look-ahead for each further frame that is decided from one window; preparing it is slow
WindowCamera = Callable[[slice, int], CameraPath]
"""camera_of(frames, pending) returns the camera path of some frames of one shot, computed from their motion alone.

A number of `pending` frames have arrived without their motion. The path goes on into those that a gyroscope covers.
"""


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
        self,
        camera_of: WindowCamera,
        time_base: Fraction,
        config: PathConfig,
        first_pts: int | None = None,
        *,
        parameters: PathParameters = DEFAULT_PARAMETERS,
    ) -> None:
        if config.output_border != "crop":
            raise UsageError(
                Message(
                    "the solver 'online' always crops: use ", Option("--solver", "least-squares"), " for a full frame"
                )
            )
        self._camera_of, self._tick_s, self._config, self._first_pts = camera_of, float(time_base), config, first_pts
        self._look_ahead = split_look_ahead(config.look_ahead)
        self._parameters = parameters
        logger.info("online solver: %d frames of look-ahead for the motion, and %d for the path", *self._look_ahead)
        self.first = 0
        """Index of the oldest frame that is still needed."""
        self._frames: deque[tuple[int, bool]] = deque()  # from that one on: pts, and whether a shot starts there
        self._shown: deque[Float] = deque()  # poses of the first of these
        self._frozen = np.zeros(0, bool)  # which frames are left out of the window, and repeat the last warp
        self._last: SteadyFrame | None = None
        self._planner = Planner(parameters=self._parameters)
        self._window: Window | None = None
        self._window_uses = 0  # frames that are still to be decided from it

    def add(self, pts: int, *, after_cut: bool) -> None:
        """Append a frame."""
        self._first_pts = pts if self._first_pts is None else self._first_pts
        self._frames.append((pts, after_cut))

    def next(self) -> SteadyFrame:
        """Return the warp of the next frame. Frames beyond the look-ahead have no influence, even if they are known."""
        if self._window is None or not self._window_uses:
            self._forget()
            self._window, self._window_uses = self._next_window()
        self._window_uses -= 1
        position = len(self._shown)
        if self._last is not None and self._frozen[position]:
            self._last = replace(self._last, step=IDENTITY)
        else:
            shown = np.array(self._shown).reshape(-1, 4)[~self._frozen[:position]]
            step = self._window.camera.step[len(shown) - 1] if position else IDENTITY
            self._last = SteadyFrame(*self._planner.decide(self._window, shown), step)
        self._shown.append(self._last.pose)
        return self._last

    def _next_window(self) -> tuple[Window, int]:
        """Return the window of the next frame, and how many frames are decided from it."""
        position = len(self._shown)
        known = min(len(self._frames), position + self._look_ahead.path + 1)
        stop = next((index for index in range(position + 1, known) if self._frames[index][1]), known)
        pending = self._look_ahead.motion if stop == known else 0
        camera = self._camera_of(slice(self.first, self.first + stop), pending)
        if self._config.model == "mesh":
            camera = relax_edge_wobble(camera)
        time_s = (self._frames[position][0] - (self._first_pts or 0)) * self._tick_s
        config, uses = settings_at(self._config, time_s), 1 + self._look_ahead.path // FRAMES_PER_WINDOW
        if config is not self._config:  # it has keyframes
            max_crop = approached_limit(self._config.max_crop, time_s, parameters=self._parameters.online.zoom)
            config, uses = replace(config, max_crop=max_crop), 1
        frozen = frozen_frames(camera, config, self._parameters.online.freeze)
        frozen[1:position] = self._frozen[1:position]
        self._frozen = frozen
        if frozen.any():
            distinct, timeline = np.flatnonzero(~frozen), camera.timeline
            camera = select_frames(camera, distinct, Timeline(timeline.pts[distinct], timeline.time_base))
        return Window.of(camera, config, parameters=self._parameters), min(uses, stop - position)

    def _forget(self) -> None:
        """Drop the frames before a cut, or too far back."""
        past = len(self._shown)
        if past and self._frames[past][1]:
            logger.debug("frame %d: the online path restarts after a cut", self.first + past)
            self._planner = Planner(parameters=self._parameters)
        else:
            interval_s = (self._frames[past][0] - self._frames[0][0]) * self._tick_s / max(past, 1)
            needed = round(in_frames(self._parameters.online.past_s, interval_s or 1.0))
            past = max(0, past - int(np.clip(needed, *PAST_FRAMES)))
        for _ in range(past):
            self._frames.popleft()
            self._shown.popleft()
        self._frozen = self._frozen[past:]
        self.first += past


def solve_causally(
    camera: CameraPath,
    camera_of: WindowCamera,
    config: PathConfig,
    progress: SolverProgress | None = None,
    *,
    parameters: PathParameters = DEFAULT_PARAMETERS,
) -> SimilarityPath:
    """Return the path that live video would get. The steps and the wobble come from `camera_of`, not from `camera`."""
    timeline, frames, starts = camera.timeline, len(camera.timeline), {shot.start for shot in camera.shots}
    horizon, added = RecedingHorizon(camera_of, timeline.time_base, config, parameters=parameters), 0
    pose, step, wobble = np.empty((frames, 4)), np.empty((frames, 4)), spool.zeros(camera.wobble.shape, np.float16)
    for index in range(frames):
        while added < min(index + split_look_ahead(config.look_ahead).path + 1, frames):
            horizon.add(int(timeline.pts[added]), after_cut=added in starts)
            added += 1
        steady = horizon.next()
        pose[index], wobble[index], step[index] = steady.pose, steady.wobble, steady.step
        if progress:
            progress(index + 1, frames)
    if logger.isEnabledFor(logging.INFO):
        scale = np.hypot(pose[:, 0], pose[:, 1])
        logger.info("online solver: retained width %.3f on average and %.3f at least", scale.mean(), scale.min())
    causal = CameraPath(timeline, camera.geometry, step[1:], wobble, camera.shots, subject=camera.subject)
    return SimilarityPath(causal, pose, margin=window_margin(camera.geometry, config.width_over_height))
