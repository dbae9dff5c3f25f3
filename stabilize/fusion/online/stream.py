"""Fuse frames as they arrive, and tell the online solver what is known of the camera when a frame is due."""

from collections import deque
from collections.abc import Sequence
from copy import deepcopy
from dataclasses import dataclass
from fractions import Fraction
from functools import cache, partial

import numpy as np
from numpy.typing import NDArray

from stabilize.core import CameraPath, Float, FrameGeometry, PairStatus, Timeline
from stabilize.core.outlook import SUBJECT_REVIEW_S, Outlook, SubjectSighting
from stabilize.core.view_lens import ViewLens
from stabilize.fusion.camera_path import has_perspective, rolling_shutter
from stabilize.fusion.gyro.rotation_fields import RotationFields
from stabilize.fusion.pair_motion import split_off_turns
from stabilize.fusion.parameters import FusionParameters
from stabilize.fusion.rectification import InputMotion, rectified_motion
from stabilize.fusion.warp_model import restrict_wobble
from stabilize.geometry.crop import IDENTITY
from stabilize.geometry.grid import node_positions
from stabilize.geometry.smoothing import frame_count, smoothstep
from stabilize.geometry.turn import subject_turns
from stabilize.geometry.visual_motion import bridge_gaps
from stabilize.geometry.wobble import compose_wobble
from stabilize.motion.observation import FrameMotion
from stabilize.motion.records import subject_among
from stabilize.runtime.row_queue import RowQueue
from stabilize.settings import FuseConfig
from stabilize.settings.values import WarpModel

from .clock import FrameClock
from .lens import RunningLens
from .pairs import FusedPair, LoggedPair, PairFilter
from .protection import SubjectProtection
from .wobble import frame_pumping, frame_wobble

PAST_FRAMES = (2, 180)  # bounds on the number of shown frames that are kept
ROW = np.dtype(
    [
        ("step", np.float64, (4,)),
        ("interval_s", np.float64),
        ("level", np.float64),
        ("subject_step", np.float64, (4,)),
        ("subject_centre", np.float64, (2,)),
        ("subject_weight", np.float64),
        ("has_subject", np.bool_),
        ("is_known", np.bool_),
    ],
    align=True,
)


@dataclass(frozen=True, slots=True)
class StreamSettings:
    """What stays the same throughout a video."""

    geometry: FrameGeometry
    time_base: Fraction
    mesh_shape: tuple[int, int]
    config: FuseConfig
    model: WarpModel
    parameters: FusionParameters
    past_s: float
    """Duration of the shown frames that are kept, because the wobble and a subject's weight depend on them."""
    is_log_only: bool = False


@dataclass(frozen=True, slots=True)
class _Frame:
    observed: FrameMotion
    pair: FusedPair
    shutter: Float | None
    """(rows, cols, 2) its displacement by the rolling shutter that a log predicts."""
    lens: ViewLens | None
    """Through which the step of its pair turns; None for a similarity."""


class FusionStream:
    """`add` each frame when its motion is final, and take the `next` outlook when a frame is due."""

    def __init__(self, settings: StreamSettings) -> None:
        self._settings, self._clock = settings, FrameClock(settings.time_base, settings.parameters.capture_time)
        self._shots: deque[_Shot] = deque()

    def add(self, frame: FrameMotion, rotation: RotationFields | None = None) -> None:
        """Append a frame. `rotation` is that of the previous frame, if there is one, and of this one."""
        if not self._shots or frame.motion is None or frame.motion.status == PairStatus.CUT:
            self._shots.append(_Shot(self._settings, self._clock))
        self._shots[-1].add(frame, rotation)

    def next(self, later_rotation: RotationFields | None = None, later_frames: Sequence[FrameMotion] = ()) -> Outlook:
        """Return the outlook of the next frame, which must have been added.

        Frames that have arrived but cannot be added yet give provisional steps. `later_rotation` is that of the last
        added frame, and of any that lack their motion. `later_frames` have their motion, but lack their rotation.
        """
        if self._shots[0].is_shown:
            self._shots.popleft()
        return self._shots[0].next(later_rotation, later_frames) if len(self._shots) == 1 else self._shots[0].next()


class _Shot:
    """The frames of one shot that are still needed."""

    def __init__(self, settings: StreamSettings, clock: FrameClock) -> None:
        self._settings, self._clock = settings, clock
        self._nodes = node_positions(*settings.mesh_shape, settings.geometry.half_extent)
        self._filter = PairFilter(settings.geometry, settings.mesh_shape, settings.parameters)
        self._protection = SubjectProtection(settings.parameters.subject)
        self._turns = has_perspective(settings.config, settings.model)
        lens_parameters, is_pinhole = settings.parameters.lens, settings.model == "homography"
        self._lens = RunningLens(settings.mesh_shape, settings.geometry.half_extent, lens_parameters, is_pinhole)
        self._frames: deque[_Frame] = deque()
        self._rows, self._profiles = RowQueue((), ROW), RowQueue(self._nodes.reshape(-1, 2).shape)
        self._position = 0  # of the due frame
        self._since_review_s, self._blind_s = np.inf, 0.0
        # The last shown frame's wobble without its rolling shutter, and with it.
        self._last_wobble, self._last_whole = np.zeros((2, *self._nodes.shape))

    @property
    def is_shown(self) -> bool:
        """Whether all added frames have been due."""
        return self._position == len(self._frames)

    def add(self, frame: FrameMotion, rotation: RotationFields | None) -> None:
        shutter, level = None, np.nan
        if rotation is not None:
            last = len(rotation.known)
            shutter = rolling_shutter(rotation, slice(last, last + 1))[0]
            level = np.nan if rotation.level is None else rotation.level[last]
        pair, interval_s, profile = self._filter.unknown(), self._clock.typical_s, 0.0
        if self._frames:
            before = self._frames[-1]
            shutter_before = np.zeros_like(self._nodes) if before.shutter is None else before.shutter
            logged = None if rotation is None else LoggedPair(rotation, np.array([shutter_before, shutter]))
            ticks = frame.pts - before.observed.pts
            pair = self._filter.add(frame, logged, self._clock.expected_s(ticks))
            if pair.is_known:
                self._split_off_turn(self._lens, frame, pair.step, pair.local)
            shift = complex(*pair.step[2:]) if pair.is_known else None
            interval_s, profile = self._clock.add(ticks, shift), self._profiles.rows[-1]
        seen, lens = frame.followed, self._current_lens
        subject_step = seen.step
        if lens is not None and seen.share > 0:
            subject_step = subject_turns(seen.step[None], seen.centre[None], pair.step[None], lens)[0]
        subject = subject_step, seen.centre, seen.weight, seen.confirmed and seen.share > 0 and bool(self._frames)
        self._rows.append((pair.step, interval_s, level, *subject, pair.is_known))
        self._profiles.append(profile + pair.local)
        self._frames.append(_Frame(frame, pair, shutter, lens))

    @property
    def _current_lens(self) -> ViewLens | None:
        return self._lens.lens if self._lens.lens.curvature[0] else None

    def _split_off_turn(self, running: RunningLens, frame: FrameMotion, step: Float, local: Float) -> None:
        """Update a lens with a pair, and make its step (4,) a turn. The step and `local` (k, 2) change in place."""
        if self._turns and not frame.is_duplicate:
            running.add(step, local, self._clock.typical_s)
        if running.lens.curvature[0]:
            split_off_turns(step[None], local[None], self._nodes.reshape(-1, 2), running.lens)

    def next(self, later_rotation: RotationFields | None = None, later_frames: Sequence[FrameMotion] = ()) -> Outlook:
        self._forget()
        rows, position, typical_s = self._rows.rows, self._position, self._clock.typical_s
        frame, step = self._frames[position], rows["step"].copy()
        if not rows["is_known"][max(position, 1) :].all():
            bridge_gaps(step[1:], rows["is_known"][1:], typical_s, self._settings.parameters.gaps)
            self._fade_out(step, rows["is_known"])
        subject = self._sighting(step.copy())
        profiles = self._profiles.rows
        if later_frames:  # The wobble would jump if its filter saw now more and now fewer frames.
            later_step, later_local = self._filter.visual_motion(later_frames, self._frames[-1].shutter)
            later_lens = deepcopy(self._lens)  # The frames update the real one when they are added.
            for later_pair in zip(later_frames, later_step, later_local, strict=False):
                self._split_off_turn(later_lens, *later_pair)
            step, profiles = np.vstack([step, later_step]), np.vstack([profiles, profiles[-1] + later_local.cumsum(0)])
        wobble, step[position] = self._rectify(step, profiles)
        if self._settings.model == "mesh":
            wobble = self._protection.apply(wobble, subject, frame.observed.followed.cover, position, typical_s)

        interval_s, level = rows["interval_s"], rows["level"]
        if later_rotation is not None:
            step = np.vstack([step, self._filter.expected_steps(later_rotation)])
        if later := len(step) - len(rows):
            later_level = None if later_rotation is None else later_rotation.level
            interval_s = np.append(interval_s, np.full(later, typical_s))
            level = np.append(level, np.full(later, np.nan) if later_level is None else later_level[1:])
        self._position += 1
        self._blind_s = self._blind_s + typical_s if self._settings.is_log_only and not frame.pair.is_known else 0.0
        known_level = None if np.isnan(level[position]) else level[: len(step)]
        half, is_duplicate = wobble.astype(np.float16), frame.observed.is_duplicate
        return Outlook(
            position, step, interval_s, typical_s, half, known_level, is_duplicate, subject, self._blind_s, frame.lens
        )

    def _fade_out(self, step: Float, is_known: NDArray[np.bool_]) -> None:
        """Slow the guessed steps after the last known one, so that they have stopped when that one is forgotten."""
        last_known = int(np.flatnonzero(is_known).max(initial=0))
        frames_since = np.arange(len(step) - last_known, dtype=np.float64)
        stopped = smoothstep(frames_since, self._past_frames / 2, self._past_frames)
        step[last_known:] += (IDENTITY - step[last_known:]) * stopped[:, None]

    @property
    def _past_frames(self) -> int:
        fewest, most = PAST_FRAMES
        return min(max(frame_count(self._settings.past_s, self._clock.typical_s), fewest), most)

    def _rectify(self, step: Float, profiles: Float) -> tuple[Float, Float]:
        """Return the due frame's wobble (rows, cols, 2), and the step (4,) into it from the frame as it was shown."""
        settings, position, interval_s = self._settings, self._position, self._clock.typical_s
        config, frame, extent = settings.config, self._frames[position], settings.geometry.half_extent
        wobble, into = np.zeros_like(self._nodes), step[position : position + 1].copy()
        if config.wobble_s and config.wobble_limit:
            wobble = frame_wobble(profiles, position, config.wobble_s, interval_s).reshape(wobble.shape)
            wobble += frame_pumping(step, position, interval_s, settings.parameters.pumping) * self._nodes
            wobble *= min(1, config.wobble_limit / max(np.abs(wobble).max(), 1e-9))
            local = frame.pair.local.reshape(1, *wobble.shape).astype(np.float16)
            motion = InputMotion(into, local, extent, frame.lens)
            into, _ = rectified_motion(motion, np.array([self._last_wobble, wobble]))
        whole = wobble if frame.shutter is None else compose_wobble(frame.shutter[None], wobble[None], extent)[0]
        both = np.array([self._last_whole, whole])
        self._last_wobble, self._last_whole = wobble, whole
        restrict_wobble(into, both, self._nodes.reshape(-1, 2), settings.model)
        return both[1], into[0] if position else IDENTITY

    def _sighting(self, step: Float) -> SubjectSighting | None:
        rows = self._rows.rows
        if not rows["has_subject"].any():
            self._since_review_s = np.inf
            return None
        is_due = self._since_review_s >= SUBJECT_REVIEW_S
        self._since_review_s = self._clock.typical_s + (0 if is_due else self._since_review_s)
        review = cache(partial(self._review, step))
        return SubjectSighting(rows["subject_step"], rows["subject_centre"], rows["subject_weight"], review, is_due)

    def _review(self, step: Float) -> CameraPath:
        frames, geometry = [frame.observed for frame in self._frames], self._settings.geometry
        timeline = Timeline(np.array([frame.pts for frame in frames], np.int64), self._settings.time_base)
        return CameraPath(
            timeline,
            geometry,
            step[1:],
            np.zeros((len(frames), 2, 2, 2), np.float16),
            (slice(0, len(frames)),),
            subject=subject_among(frames, timeline, geometry),
            duplicate=np.array([frame.is_duplicate for frame in frames[1:]], bool),
            capture_time=self._settings.parameters.capture_time,
        )

    def _forget(self) -> None:
        """Drop the frames that lie too far back."""
        while self._position > self._past_frames:
            self._frames.popleft()
            self._position -= 1
        self._rows.keep_last(len(self._frames))
        self._profiles.keep_last(len(self._frames))
