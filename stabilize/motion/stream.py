"""Estimate motion as the frames arrive: push a frame, and get back those whose motion is final."""

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from fractions import Fraction
from typing import Any

import numpy as np

from stabilize.core import FrameGeometry, UInt8
from stabilize.geometry.frame_rate import REFERENCE_INTERVAL_S
from stabilize.motion.edge_change import EdgeMeter
from stabilize.motion.fitting.camera import CameraEstimator
from stabilize.motion.fitting.still import StillFilter
from stabilize.motion.layers.assignment import LayerAssigner
from stabilize.motion.layers.coherence_meter import CoherenceMeter
from stabilize.motion.layers.drift import DriftFilter
from stabilize.motion.layers.masking import RegionFilter
from stabilize.motion.layers.outline import Outliner
from stabilize.motion.layers.regions import excluded_blocks
from stabilize.motion.layers.subject import SubjectFollower
from stabilize.motion.log import log_pair
from stabilize.motion.objects.tracker import ObjectTracker
from stabilize.motion.observation import FrameMotion
from stabilize.motion.observer import TrackedPoints
from stabilize.motion.offloading import OffloadedStage, offload
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.shots import ShotFilter
from stabilize.motion.sources import SOURCES
from stabilize.motion.sphere.atlas import Atlas
from stabilize.motion.stage import Chain, Stage
from stabilize.motion.tracking.stored_matches import median_residuals
from stabilize.motion.tracking.tracks import Tracker
from stabilize.motion.tracking.view import Shown, View, prepare_view
from stabilize.nets.person_segmentation import people_net
from stabilize.runtime.processes import ChildProcess
from stabilize.settings import MotionConfig

SPHERE_WIDTH_FACTOR = 1.5  # Width of a 360-degree frame over `long_side`. The atlas has three quarters of that.
type Keep = Callable[[float], bool]  # whether to store the matches of a pair, given its end time in seconds


def analysis_size(geometry: FrameGeometry, long_side: int) -> tuple[int, int]:
    """(width, height) in square pixels, not larger than the video itself."""
    scale = min(1.0, long_side / (2 * geometry.half_long_px))
    width = geometry.width * geometry.pixel_aspect * scale
    return max(8, round(width)), max(8, round(geometry.height * scale))


def picture_size(geometry: FrameGeometry, config: MotionConfig) -> tuple[int, int]:
    """(width, height) of the pictures that a stream with these settings is pushed: the source may ask for its own."""
    long_side = SOURCES[config.flow].needs.long_side_px or config.long_side
    return analysis_size(geometry, round(long_side * SPHERE_WIDTH_FACTOR) if geometry.is_sphere else long_side)


def tracker_parameters(
    geometry: FrameGeometry, config: MotionConfig, parameters: MotionParameters = PARAMETERS
) -> MotionParameters:
    """Return the parameters with the correction of pixel locking that suits the downscaling to `picture_size`."""
    tracker = parameters.lucas_kanade
    downscale = geometry.height / picture_size(geometry, config)[1]
    gain = float(np.interp(downscale, tracker.downscale_range, (1, tracker.downscaled_locking_gain)))
    return replace(parameters, lucas_kanade=replace(tracker, pixel_locking_px=gain * tracker.pixel_locking_px))


class MotionStream:
    """Estimates the motion of a video frame by frame: `push` the frames in their order, then call `finish`.

    Both return the frames whose motion is final, in their order and at most `look_ahead` frames late. The result is the
    same whether or not the views have been tracked before they are pushed.

    Args:
        geometry: Size and orientation of the video's frames.
        time_base: Unit of the timestamps, in seconds.
        config: Settings of the analysis.
        keep: Selects, by their time, the pairs whose matches are stored; None stores none.
        first_pts: The timestamp of time 0; None for that of the first frame pushed.
        look_ahead_max: Largest number of frames that a frame may wait for; None for no limit.
        parameters: The thresholds of all stages.
        observed: Whether to add `FrameMotion.tracked` and `FrameMotion.fit`.
        helpers: Processes for the layers and the camera fit. Frames then return later than `look_ahead` says.
    """

    def __init__(
        self,
        geometry: FrameGeometry,
        time_base: Fraction,
        config: MotionConfig,
        keep: Keep | None = None,
        *,
        first_pts: int | None = None,
        look_ahead_max: int | None = None,
        parameters: MotionParameters = PARAMETERS,
        observed: bool = False,
        helpers: Sequence[ChildProcess] = (),
    ) -> None:
        self._observed, self._helpers = observed, helpers
        self._tracked: dict[int, TrackedPoints] = {}  # of the observed frames whose motion is not final, by timestamp
        self._tracker_parameters = tracker_parameters(geometry, config, parameters)
        delays = parameters.look_ahead
        is_whole, size, tick_s = look_ahead_max is None, picture_size(geometry, config), float(time_base)
        budget = parameters.shots.flash_frames + delays.smoother_frames if look_ahead_max is None else look_ahead_max
        flash_delay = min(parameters.shots.flash_frames - 1, budget)
        # The budget of live video is in frames, so its delay must not follow the frame rate.
        shots = ShotFilter(
            parameters, flash_delay, tick_s=tick_s if is_whole else REFERENCE_INTERVAL_S, is_eager=not is_whole
        )
        # The stage of the camera turns each `View` into a `FrameMotion`.
        stages: list[Stage[Any, Any]] = [shots]
        if geometry.is_sphere:
            from stabilize.motion.sphere.camera import RotationEstimator  # imported late: most videos are flat

            stages.append(RotationEstimator(geometry, tick_s, config, parameters, Atlas(size), observed=observed))
        else:
            live_budget = None if is_whole else budget - shots.look_ahead
            stages += self._flat_stages(geometry, tick_s, config, parameters, budget=live_budget)
        self._config = config
        self._point_tracker: Tracker | None = None  # for views that arrive without matches
        self._last: View | None = None
        self._subject = SubjectFollower(geometry.half_extent, time_base, geometry.rotation, parameters)
        point = config.subject_point
        self._tracker = None if point is None else ObjectTracker(geometry, point, is_whole, parameters)
        self._untracked: deque[UInt8] = deque()  # frames whose motion is not final
        is_thorough = is_whole and not geometry.is_sphere  # live video has no time for people, and borrows no strips
        net = people_net() if is_thorough else None
        self._edges = EdgeMeter(geometry, tick_s) if is_thorough else None
        self._chain = Chain([*stages, self._edges] if self._edges else stages)
        self._outliner = None if net is None else Outliner(net, geometry.rotation, parameters)
        self._half_extent = geometry.half_extent
        self._px_per_unit = geometry.half_long_px
        self._keep, self._time_base, self._first_pts = keep, time_base, first_pts

    def _flat_stages(
        self,
        geometry: FrameGeometry,
        tick_s: float,
        config: MotionConfig,
        parameters: MotionParameters,
        *,
        budget: int | None,
    ) -> Iterator[Stage[Any, Any]]:
        """Yield the masks, layers and camera fit of flat video. Live video has a `budget` of frames left to wait."""
        delays, is_whole, size = parameters.look_ahead, budget is None, picture_size(geometry, config)
        if (excluded := excluded_blocks(geometry, size, config, parameters)) is not None:
            yield RegionFilter(excluded)
        if config.reference:
            yield DriftFilter(delays.drift_frames * is_whole, parameters, tick_s=tick_s)
        smoothed = delays.smoother_frames if budget is None else min(delays.live_smoother_frames, budget)
        camera: Stage[Any, Any]
        camera = CameraEstimator(geometry, tick_s, config, parameters, smoothed, observed=self._observed)
        if not config.reference:
            still = StillFilter(geometry.half_extent, 2 / max(size), tick_s, parameters, delays.still_frames * is_whole)
            camera = Chain([camera, still])
        if config.overlays != "auto":
            yield camera
            return
        yield CoherenceMeter(tick_s, parameters, keeps_pixels=config.reference)
        shakes, locks = config.scene == "shaking", config.reference
        layers = LayerAssigner(tick_s, parameters, live=not is_whole, scene_shakes=shakes, locks=locks)
        yield from offload([layers, camera], self._helpers)

    @property
    def look_ahead(self) -> int:
        """Frames that the motion of a frame may wait for. Without `look_ahead_max`, it follows the frame rate."""
        return self._chain.look_ahead

    def push(self, view: View | Shown) -> list[FrameMotion]:
        """One more frame, prepared or as it is shown."""
        one = view if isinstance(view, View) else prepare_view(view)
        self._first_pts = one.pts if self._first_pts is None else self._first_pts
        if self._tracker is not None:
            self._untracked.append(one.picture.gray)
        if self._outliner is not None:
            self._outliner.see(one.picture.gray)
        if self._edges is not None:
            self._edges.see(one)
        if self._last is not None and one.matches is None:
            if self._point_tracker is None:
                self._point_tracker = Tracker(SOURCES[self._config.flow], self._config.device, self._tracker_parameters)
            self._point_tracker.resume(self._last)
            one = replace(self._point_tracker.track([one])[0], picture=one.picture)
        if self._observed and self._last is not None and one.matches is not None:
            self._tracked[one.pts] = TrackedPoints(self._last.pts, self._last.corners, one.matches)
        self._last = one
        return self._run([one], is_end=False)

    def finish(self) -> list[FrameMotion]:
        """Return the frames that are still waiting at the end of the video."""
        return self._run([], is_end=True)

    def close(self) -> None:
        """Discard the frames that are still waiting, so that no state stays in a helper process."""
        for stage in self._chain.stages:
            if isinstance(stage, OffloadedStage):
                stage.finish()

    def _run(self, frames: list[Any], is_end: bool) -> list[FrameMotion]:
        """Pass views through all stages, and return the frames whose motion is final."""
        frames = self._chain.run(frames, is_end)
        for frame in frames:
            log_pair(frame, self._time_s(frame.pts), self._px_per_unit)
        if self._observed:
            frames = [replace(frame, tracked=self._tracked.pop(frame.pts, None)) for frame in frames]
        return self._followed(frames)

    def _followed(self, frames: list[FrameMotion]) -> list[FrameMotion]:
        if self._tracker is None:
            followed = [self._subject.push(frame) for frame in frames]
        else:
            tracked = (self._tracker.push(self._untracked.popleft(), self._time_s(f.pts), f.motion) for f in frames)
            followed = [replace(frame, followed=one) for frame, one in zip(frames, tracked, strict=True)]
        if self._outliner is not None:
            followed = [self._outliner.outlined(frame) for frame in followed]
        return [self._summarised(frame) for frame in followed]

    def _summarised(self, frame: FrameMotion) -> FrameMotion:
        """The frame with the residuals of its matches, and without the matches themselves unless they are kept."""
        if frame.motion is None or frame.matches is None:
            return frame
        residual = median_residuals(frame.matches, frame.motion.H_next_prev, self._half_extent)
        is_kept = self._keep is not None and self._keep(self._time_s(frame.pts))
        return replace(frame, match_residual=residual, matches=frame.matches if is_kept else None)

    def _time_s(self, pts: int) -> float:
        assert self._first_pts is not None
        return (pts - self._first_pts) * float(self._time_base)
