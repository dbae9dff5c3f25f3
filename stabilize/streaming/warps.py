"""Decide the warp of each frame of an uninterrupted video, as soon as its look-ahead has arrived."""

from collections import deque
from collections.abc import Iterable
from fractions import Fraction
from typing import TYPE_CHECKING, NamedTuple

from stabilize.core import FrameGeometry, PairStatus
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.motion.observation import FrameMotion, unmeasured
from stabilize.motion.stream import MotionStream
from stabilize.motion.tracking.view import View
from stabilize.path.online.budget import split_look_ahead
from stabilize.path.online.solver import SteadyFrame
from stabilize.pipeline.online import OnlinePath, frames_ahead
from stabilize.runtime.blas import one_blas_thread
from stabilize.settings.config import Config
from stabilize.streaming.turns import Turns

if TYPE_CHECKING:
    from stabilize.fusion.online.live_rotation import LiveRotation


class DecidedWarp(NamedTuple):
    """The warp of a frame, and its motion in the input."""

    steady: SteadyFrame
    motion: FrameMotion
    is_logged: bool
    """Whether a gyro log was in use."""


class WarpStream:
    """Motion, fusion and path of live video: `push` each frame, and `take` the warps that are ready.

    A frame is ready when `look_ahead - 1` later frames have arrived, with their gyro samples. It waits for those
    samples until one more frame arrives, and never longer. Keyframes of settings count from `first_pts`.
    """

    def __init__(
        self,
        geometry: FrameGeometry,
        time_base: Fraction,
        config: Config,
        first_pts: int,
        *,
        turns: Turns | None = None,
        logged: LiveRotation | None = None,
    ) -> None:
        self.turns, self.logged = turns, logged
        """The source of the camera's rotation, if there is one. The caller gives it each frame before `push`."""
        self._motion = None
        if not config.motion.is_log_only:
            delay = split_look_ahead(config.path.look_ahead).motion
            self._motion = MotionStream(geometry, time_base, config.motion, look_ahead_max=delay)
        rotation = turns or logged
        self._path = OnlinePath(geometry, time_base, config, None if rotation is None else rotation.part, first_pts)
        self._unmeasured = unmeasured(PairStatus.NO_CONSENSUS, mesh_shape(geometry.half_extent))
        self._frames_ahead, self._frames_ahead_max = frames_ahead(config), config.path.look_ahead
        self._held: deque[FrameMotion] = deque()  # whose motion is final, and which await their samples
        self._released: deque[FrameMotion] = deque()  # that the path has, from the due one on
        self._arrived = self._due = 0

    @one_blas_thread()
    def push(self, pts: int, view: View | None) -> None:
        """Append a frame. `view` is None with `--flow none`."""
        self._path.announce(pts)
        if self._motion is None or view is None:
            self._held.append(FrameMotion(pts, 0.0, self._unmeasured if self._arrived else None))
        else:
            self._held.extend(self._motion.push(view))
        self._arrived += 1

    @one_blas_thread()
    def take(self) -> list[DecidedWarp]:
        """Return the warps that have become ready, in their order."""
        warps: list[DecidedWarp] = []
        while True:
            self._release_covered()
            later_frames = self._arrived - 1 - self._due
            if later_frames < (self._frames_ahead_max if self._held else self._frames_ahead):
                return warps
            if not self._released:
                self._release(self._held.popleft())
            warps.append(self._next(self._held))

    @one_blas_thread()
    def finish(self) -> list[DecidedWarp]:
        """Return the warps of all remaining frames."""
        self._held.extend(self._motion.finish() if self._motion else ())
        self._release_covered()
        while self._held:
            self._release(self._held.popleft())
        return [self._next(()) for _ in range(self._arrived - self._due)]

    def _release_covered(self) -> None:
        while self._held and not (self.logged and self.logged.is_awaited(self._due)):
            self._release(self._held.popleft())

    def _release(self, frame: FrameMotion) -> None:
        if self.logged:
            self.logged.add(frame)
        self._released.append(frame)
        self._path.add(frame)

    def _next(self, held: Iterable[FrameMotion]) -> DecidedWarp:
        is_logged = self.logged is not None and self.logged.is_in_use(self._due)
        warp = DecidedWarp(self._path.next(held), self._released.popleft(), is_logged)
        if self.logged:
            self.logged.forget_before(self._due)
        self._due += 1
        return warp
