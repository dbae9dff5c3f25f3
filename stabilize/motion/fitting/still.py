"""Set the motion of a still camera to exactly zero, so that tracking noise does not warp a tripod shot.

The test applies to the sum of the motion over a time, because a limit for single pairs would hide a slow drift.
Parallax and wobble come from the camera's motion. So the mesh of a camera that hardly moves fades out too: all that it
can show is something else that moves.
"""

from collections import deque
from dataclasses import replace

import numpy as np

from stabilize.core import Float, MotionModel, PairMotion, PairStatus
from stabilize.geometry.frame_rate import REFERENCE_INTERVAL_S, RateMeter
from stabilize.geometry.grid import node_points
from stabilize.geometry.similarity import Complex, complex_points
from stabilize.motion.fitting.mesh import flat_mesh
from stabilize.motion.fitting.models import transfer
from stabilize.motion.fitting.smoother import mean_squared_displacement
from stabilize.motion.observation import FrameMotion
from stabilize.motion.parameters import MotionParameters


class StillFilter:
    """Zeroes the motion of pairs in which the camera stayed in place, within the noise, for the time `still_s`.

    Args:
        half_extent: Half the width and half the height of the frame, in units.
        pixel: The side of a pixel of the analysed frames, in units.
        tick_s: The time base, in seconds per unit of the timestamps.
        parameters: Gives `still_px`, `still_s`, `settled_s` and `mesh_fade_px`.
        look_ahead: Number of later frames that each frame waits for at 30 fps. It grows with the frame rate.
    """

    def __init__(
        self,
        half_extent: tuple[float, float],
        pixel: float,
        tick_s: float,
        parameters: MotionParameters,
        look_ahead: int,
    ) -> None:
        self.look_ahead = self._reference_look_ahead = look_ahead
        self._rate = RateMeter(tick_s)
        self._half_extent, self._tolerance = half_extent, parameters.still_px * pixel
        self._mesh_fade = parameters.mesh_fade_px * pixel
        self._mean_squared_displacement = 0.0  # moving average over `still_s` of the shot's pairs
        self._rate_factor = 1.0
        self._still_s, self._tick_s = parameters.still_s, tick_s
        self._waiting: deque[FrameMotion] = deque()
        # The timestamp, the flow at the sample points, and the noise of each pair in the last `still_s`.
        self._window: deque[tuple[int, Complex, float]] = deque()
        self._is_full = False  # whether that window has been long enough for a decision
        self._settled_s = parameters.settled_s
        self._still_since: int | None = None  # the timestamp since which every window has been still

    def push(self, frame: FrameMotion) -> list[FrameMotion]:
        """Add a frame, and return those that are final now."""
        rate_factor = self._rate_factor = self._rate.push(frame.pts)
        self._waiting.append(frame)
        if frame.motion is None or frame.motion.status == PairStatus.CUT:
            self._mean_squared_displacement = 0.0
        elif frame.motion.measured:
            rate = -np.expm1(-REFERENCE_INTERVAL_S / rate_factor / self._still_s)
            change = _squared_displacement(frame.motion) - self._mean_squared_displacement
            self._mean_squared_displacement += rate * change
        self.look_ahead = round(self._reference_look_ahead * rate_factor)
        if self._is_still(frame, rate_factor):
            since = self._window[0][0]
            self._waiting = deque(_without_motion(one) if one.pts >= since else one for one in self._waiting)
            if self._still_since is None:
                self._still_since = frame.pts
        else:
            self._still_since = None
        return [self._with_faded_mesh(self._waiting.popleft()) for _ in range(len(self._waiting) - self.look_ahead)]

    def finish(self) -> list[FrameMotion]:
        """Return the frames that are waiting."""
        return [self._with_faded_mesh(self._waiting.popleft()) for _ in range(len(self._waiting))]

    def _with_faded_mesh(self, frame: FrameMotion) -> FrameMotion:
        """Return the frame with its mesh scaled down as far as the camera hardly moves, in it and around it.

        A camera that only pauses for a frame keeps its mesh, because a gap in the parallax would be a jerk.
        """
        motion = frame.motion
        if motion is None or frame.row_term is not None:  # Vibrating rows move although their mean does not.
            return frame
        squared_speed = max(_squared_displacement(motion), self._mean_squared_displacement) * self._rate_factor**2
        gain = squared_speed / (squared_speed + self._mesh_fade**2) if squared_speed else 0.0
        return replace(frame, motion=replace(motion, mesh=(gain * motion.mesh).astype(np.float16)))

    def _is_still(self, frame: FrameMotion, rate_factor: float) -> bool:
        """Return whether the camera was still in the window that ends with this frame.

        The flow is accumulated, so a slow drift counts as well as shake. Each frame must be within twice `still_px` of
        the first at over half of the sample points, since a large, slow object may bend the homography at the others.
        Otherwise it must be within three standard errors of that sum at over 75 % of them.
        """
        motion = frame.motion
        if motion is None or not motion.measured or frame.row_term is not None:
            self._window.clear()
            self._is_full = False
            return False
        # Things that move can disturb the acceleration fit a little, so the background counts where it is visible.
        H_next_prev = motion.H_next_prev if frame.H_background is None else frame.H_background
        # An error far beyond the scatter of the matches comes from extrapolation or ambiguity. It is not noise that
        # could pass for motion, so it must not hide a motion that the matches clearly show.
        noise = min(motion.error, max(3 * motion.residual, 2 * self._tolerance))
        self._window.append((frame.pts, self._sample_flow(H_next_prev), noise))
        # Timestamps mark the ends of pairs, so the window also covers its first pair. Make up for a shorter one.
        first_pair_shortfall_s = REFERENCE_INTERVAL_S * (1 - 1 / rate_factor)
        window_ticks = (self._still_s + first_pair_shortfall_s) / self._tick_s
        # No pair leaves before its first test, as the first ones could with irregular timestamps.
        while self._is_full and len(self._window) > 2 and frame.pts - self._window[1][0] >= window_ticks:
            self._window.popleft()
        _, flows, errors = zip(*self._window, strict=True)
        # If `still_s` exceeds the look-ahead, as in live video, decide before the oldest frame has to be returned.
        self._is_full = frame.pts - self._window[0][0] >= window_ticks or self.look_ahead < len(self._window)
        distances = np.sort(np.abs(np.cumsum(flows, axis=0)))
        # The longer a camera has rested, the likelier it is that a small motion comes from something in the scene.
        rested_s = 0.0 if self._still_since is None else (frame.pts - self._still_since) * self._tick_s
        distance_max = 2 * self._tolerance * (1 + min(rested_s / self._settled_s, 1))
        is_near = distances[:, distances.shape[1] // 2] < distance_max
        is_noise = distances[:, 3 * distances.shape[1] // 4] < 3 * np.sqrt(np.cumsum(np.square(errors)))
        return self._is_full and bool((is_near | is_noise).all())

    def _sample_flow(self, H_next_prev: Float) -> Complex:
        """Return a homography's displacement x + iy (16,) on a grid over the central 80 % of the width and height.

        The mesh is ignored, because it may follow a slowly moving object.
        """
        points = node_points((4, 4), self._half_extent) * 0.8
        return complex_points(transfer(H_next_prev, points) - points)


def _squared_displacement(motion: PairMotion) -> float:
    """Return the mean squared displacement of the frame by a pair's homography, in units."""
    return mean_squared_displacement((motion.H_next_prev - np.eye(3)).ravel())


def _without_motion(frame: FrameMotion) -> FrameMotion:
    """Return the frame with an identity homography and a flat mesh."""
    motion = frame.motion
    if motion is None or motion.model == MotionModel.STILL:
        return frame
    still = replace(motion, model=MotionModel.STILL, H_next_prev=np.eye(3), mesh=flat_mesh(motion.mesh.shape[:2]))
    return replace(frame, motion=still)
