"""Predict the steadiness of live video in the same way as that of a file, in constant memory.

The frames are assessed in segments. That takes longer than a frame interval, so it is done in a thread of its own.
"""

import threading
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import replace
from fractions import Fraction
from typing import NamedTuple

import numpy as np

from stabilize.core import MATCH_PARTS, CameraPath, FrameGeometry, Motion, Timeline
from stabilize.geometry.warp import window_margin
from stabilize.motion.observation import NOTHING, FrameMotion
from stabilize.path.diagnose import disputed_pairs
from stabilize.path.online.solver import SteadyFrame
from stabilize.path.parameters import DEFAULT_PARAMETERS
from stabilize.path.residual import residual_motion
from stabilize.path.similarity import SimilarityPath
from stabilize.reporting.evidence import Evidence, evidence
from stabilize.reporting.running import RunningEvidence
from stabilize.reporting.tracking import Mask, tracking_of
from stabilize.settings.config import Config
from stabilize.settings.keyframes import values_at
from stabilize.streaming.warps import DecidedWarp

SEGMENT_S = 16.0  # several times the window of the vibration, so that the ends of a segment hardly matter
SEGMENT_FRAMES_MAX = 2000  # limits the memory, whatever the timestamps are
ACCELERATION_MIN = 2e-4  # in units per frame squared; an input with less is steady, and a ratio says nothing
TRACKED_FRACTION_MIN = 0.5  # of the frames, below which their acceleration does not describe the video


class Segment(NamedTuple):
    """Consecutive frames of one size, and their warps."""

    geometry: FrameGeometry
    frames: list[FrameMotion]
    warps: list[SteadyFrame]
    is_logged: list[bool]


class _LogUse(NamedTuple):
    in_use: Mask
    sync: None = None


class Steadiness:
    """Collects the frames of a live video. One thread may `add` them while another calls `finish`."""

    def __init__(self, config: Config, time_base: Fraction) -> None:
        self._config, self._time_base = config, time_base
        self._segment: Segment | None = None
        self._first_pts: int | None = None
        self._lock, self._is_finished = threading.Lock(), False
        self._worker = ThreadPoolExecutor(1, "summary")
        self._assessment: Future[None] | None = None
        self._error: BaseException | None = None  # It is raised at the end, so that it does not end a recording.
        self._evidence = RunningEvidence()
        self._frames = self._compared = 0
        self._accelerations = np.zeros(2)  # sums for the input and the output

    def add(self, geometry: FrameGeometry, warp: DecidedWarp) -> None:
        """Count the next frame. It has no motion if it begins a take."""
        with self._lock:
            if self._is_finished:
                return
            if self._segment is not None and (warp.motion.motion is None or self._is_full(self._segment)):
                self._await_assessment()
                self._assessment, self._segment = self._worker.submit(self._assess, self._segment), None
            self._segment = self._segment or Segment(geometry, [], [], [])
            self._segment.frames.append(replace(warp.motion, matches=None, followed=NOTHING, row_term=None))
            self._segment.warps.append(warp.steady)
            self._segment.is_logged.append(warp.is_logged)

    def finish(self) -> Evidence | None:
        """Assess the last frames, and return the crop and the predictions of all; None if there were none."""
        with self._lock:
            self._is_finished = True
            self._worker.shutdown()
            self._await_assessment()
            if self._error is not None:
                raise self._error
            segment, self._segment = self._segment, None
            if segment is not None:
                self._assess(segment)
        return self._evidence.total()

    @property
    def acceleration_ratio(self) -> float | None:
        """The mean acceleration in the output over that in the input; None if that is steady or mostly untracked."""
        before, after = self._accelerations
        is_known = self._compared > TRACKED_FRACTION_MIN * self._frames and before > self._compared * ACCELERATION_MIN
        return float(after / before) if is_known else None

    def _is_full(self, segment: Segment) -> bool:
        frames = segment.frames
        return len(frames) >= SEGMENT_FRAMES_MAX or (frames[-1].pts - frames[0].pts) * self._time_base >= SEGMENT_S

    def _await_assessment(self) -> None:
        if self._assessment is not None:
            self._error = self._assessment.exception() or self._error

    def _assess(self, segment: Segment) -> None:
        motion, config = _motion_of(segment, self._time_base), self._config
        timeline, frames = motion.timeline, len(segment.frames)
        path = _path_of(segment, motion, config.path.width_over_height)
        self._first_pts = segment.frames[0].pts if self._first_pts is None else self._first_pts
        start_s = float((segment.frames[0].pts - self._first_pts) * self._time_base)
        max_crop = values_at(config.path.max_crop, start_s + timeline.time_s)

        residual = residual_motion(motion, path)
        disputed = disputed_pairs(residual, timeline.interval_s, DEFAULT_PARAMETERS)
        tracking = tracking_of(motion, _LogUse(np.array(segment.is_logged)), timeline, disputed)
        # The limits of the untracked and the ambiguous pairs apply to the whole video, and not to each segment.
        partial = replace(tracking, untracked=0.0, ambiguous=0.0, is_analysed=not config.motion.is_log_only)
        facts = evidence(path, max_crop, motion.unmeasured, False, (), residual=residual, tracking=partial)
        self._evidence.add(facts, tracking, frames)

        accelerations = np.array([residual.jerk_before, residual.jerk_after / path.width_share])
        is_known = np.isfinite(accelerations).all(axis=0)
        self._accelerations += accelerations[:, is_known].sum(axis=1)
        self._frames, self._compared = self._frames + frames, self._compared + int(is_known.sum())


def _motion_of(segment: Segment, time_base: Fraction) -> Motion:
    """Return the motion between the frames of a segment, without matches and subject.

    `motion.records` would put it into temporary files, which live video does without.
    """
    later = segment.frames[1:]
    pairs = [frame.motion for frame in later if frame.motion is not None]
    mesh_shape = pairs[0].mesh.shape if pairs else segment.warps[0].wobble.shape
    no_matches = np.full((*MATCH_PARTS, 2), np.nan, np.float16)
    residuals = [no_matches if frame.match_residual is None else frame.match_residual for frame in later]
    return Motion(
        timeline=Timeline(np.array([frame.pts for frame in segment.frames], np.int64), time_base),
        geometry=segment.geometry,
        H_next_prev=np.array([pair.H_next_prev for pair in pairs], np.float64).reshape(-1, 3, 3),
        mesh=np.array([pair.mesh for pair in pairs], np.float16).reshape(-1, *mesh_shape),
        status=np.array([pair.status for pair in pairs], np.uint8),
        model=np.array([pair.model for pair in pairs], np.uint8),
        coverage=np.array([pair.coverage for pair in pairs], np.float32),
        residual=np.array([pair.residual for pair in pairs], np.float32),
        error=np.array([pair.error for pair in pairs], np.float32).clip(0, 1),
        match_residual=np.array(residuals, np.float16).reshape(-1, *no_matches.shape),
        texture=np.array([frame.texture for frame in later], np.float32),
        duplicate=np.array([frame.is_duplicate for frame in later], np.float32),
        ambiguity=np.array([frame.ambiguity for frame in later], np.float32),
    )


def _path_of(segment: Segment, motion: Motion, width_over_height: float | None) -> SimilarityPath:
    warps, geometry = segment.warps, segment.geometry
    steps = np.array([warp.step for warp in warps])[1:]
    wobble = np.array([warp.wobble for warp in warps])
    camera = CameraPath(motion.timeline, geometry, steps, wobble, tuple(motion.shots))
    poses = np.array([warp.pose for warp in warps])
    return SimilarityPath(camera, poses, margin=window_margin(geometry, width_over_height))
