"""Synchronise a log with the matches of a motion: its orientation over video time, and the lens."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import Float, Float32, FrameGeometry, Motion
from stabilize.fusion.gyro.sync_ranges import END_S
from stabilize.fusion.uncertainty import misleading_pairs
from stabilize.geometry.grid import node_positions
from stabilize.geometry.similarity import nearest_similarity
from stabilize.geometry.visual_motion import picture_motion
from stabilize.notes import gyro as gyro_notes
from stabilize.notes.note import Note
from stabilize.runtime import spool
from stabilize.settings import GyroConfig
from stabilize_gyro.errors import SyncError
from stabilize_gyro.estimate import (
    LensShift,
    Match,
    OrientationTrack,
    SyncResult,
    Tracks,
    camera_orientation,
    estimate_shift,
    logged_shift,
    match_logs,
    self_calibrated_lens,
)
from stabilize_gyro.estimate.problem import log_during
from stabilize_gyro.lens import Lens, refocus_lens
from stabilize_gyro.log import GyroLog
from stabilize_gyro.readers import Candidate

LOG_MARGIN_S = 60.0  # of a long log before and after the video, over which the direction of gravity settles
MATCH_WEIGHT_MIN = 0.5  # synchronisation weights all matches equally and rejects outliers itself


@dataclass(frozen=True, slots=True)
class SyncedGyro:
    """A log that agrees with the visual motion."""

    track: OrientationTrack
    """R_world_cam over video time."""
    sync: SyncResult
    """Clock, axes and readout."""
    lens: Lens
    """Lens of the frame in square pixels."""
    shift: LensShift | None = None
    """Image shift by a stabilising lens (OIS); None if there is none."""
    capture_s: Float | None = None
    """(n,) video time at which each frame was captured; None: its timestamp."""


@dataclass(frozen=True, slots=True)
class Comparison:
    """What has come of comparing logs with the visual motion."""

    notes: tuple[Note, ...] = ()
    """Why logs were not used, and what was adjusted in the one that is."""
    match: Match | None = None
    """The first log that agrees, or else one that does not; None where none could be compared."""
    estimated_shift: LensShift | None = None
    """Of a stabilising lens that the log says nothing of, if it is significant."""


def compare_logs(motion: Motion, candidates: Iterable[Candidate], config: GyroConfig) -> Comparison:
    """Look for the first log that agrees with the visual motion."""
    try:
        match, messages = match_logs(candidates, lambda: motion_tracks(motion), config.focal_px, config.lens)
        notes = tuple(_typed(message, match) for message in messages)
        if match is None:
            return Comparison(notes)
        if match.sync.accepted:
            return Comparison(notes, match, _estimated_shift(match))
    except SyncError as error:
        return Comparison((gyro_notes.log_not_used(str(error)),))
    # A camera that stabilises its video embeds its log all the same, and the user can do nothing about that.
    is_expected = match.log.embedded and bool(match.log.camera_stabilization)
    refusal = gyro_notes.log_refused(match.log.source, match.sync.refusal_text, is_expected=is_expected)
    return Comparison((*notes, refusal), match)


def _typed(message: str, match: Match | None) -> Note:
    """Give a message of `match_logs` its kind: it concerns either the accepted log or one that was passed over."""
    if isinstance(message, Note):  # the problem of a candidate that was made here
        return message
    if match is not None and match.sync.accepted and message.endswith(match.notes):
        return gyro_notes.sync_adjusted(message)
    return gyro_notes.log_passed_over(message)


def nudged(match: Match, nudge_ms: float) -> Match:
    """The same log with more offset: each frame is taken to show a later moment of it."""
    return replace(match, sync=replace(match.sync, offset_s=match.sync.offset_s + nudge_ms / 1000))


def synced_gyro(comparison: Comparison, nudge_ms: float) -> SyncedGyro | None:
    """The log that agrees, on the clock of the video; None where there is none."""
    if comparison.match is None or not comparison.match.sync.accepted:
        return None
    match = nudged(comparison.match, nudge_ms)
    log, sync, size = match.log, match.sync, (match.tracks.width, match.tracks.height)
    shift = comparison.estimated_shift if log.ois is None else logged_shift(log.ois, sync, *size)
    lens = _lens(match.settings.lens, sync, *size)
    return SyncedGyro(camera_orientation(_log_around(match), sync), sync, lens, shift, match.capture_s)


def motion_tracks(motion: Motion) -> Tracks:
    """The matches of a motion, in square pixels at full frame size."""
    geometry, matches = motion.geometry, motion.matches
    sound = ~misleading_pairs(motion)
    used = (matches.weight >= MATCH_WEIGHT_MIN) & sound[matches.pair]
    width = round(geometry.width * geometry.pixel_aspect)
    square = FrameGeometry(width, geometry.height)

    def px(unit: Float32) -> Float:
        scale = np.array(square.half_extent) / np.array(geometry.half_extent)  # not 1, because the width is rounded
        return square.to_px(unit[used].astype(np.float64) * scale)

    prev_px, next_px = px(matches.prev_unit), px(matches.next_unit)
    timeline, pair = motion.timeline, matches.pair[used]
    start_s = float(int(timeline.pts[0]) * timeline.time_base)
    moved_px = np.where((motion.measured & sound)[:, None], _image_motion_px(motion), np.nan)
    return Tracks(timeline.time_s, width, geometry.height, pair, prev_px, next_px, moved_px, start_s)


def _image_motion_px(motion: Motion) -> Float:
    """`Tracks.image_motion_px` of all pairs, measured or not."""
    moved = np.empty((len(motion.mesh), 3))
    nodes = node_positions(*motion.mesh_shape, motion.geometry.half_extent).reshape(-1, 2)
    for part in spool.chunks(len(moved), motion.mesh):
        turn, shift = nearest_similarity(picture_motion(motion, part, nodes), nodes)[0].T
        moved[part] = np.column_stack([shift.imag, -shift.real, -np.angle(turn) / 2])
    return moved * motion.geometry.half_long_px


def covers_video(tracks: Tracks) -> bool:
    """Whether there are matches throughout the video, without a gap of END_S or more."""
    matched_s = tracks.time_s[np.unique(tracks.pair)]
    edges = np.concatenate([tracks.time_s[:1], matched_s, tracks.time_s[-1:]])
    return bool(np.diff(edges).max(initial=0.0) < END_S)


def _log_around(match: Match) -> GyroLog:
    span_s = np.array([-LOG_MARGIN_S, match.tracks.time_s[-1] + LOG_MARGIN_S])
    return log_during(match.log, *match.sync.log_time(span_s))


def _estimated_shift(match: Match) -> LensShift | None:
    is_logged = match.log.ois is not None or match.of_image
    if is_logged or not covers_video(match.tracks) or not match.sync.evidence.correlation:
        return None
    shift = estimate_shift(match.tracks, _log_around(match), match.sync, match.settings)
    return shift if shift.helps else None


def _lens(lens: Lens | None, sync: SyncResult, width: int, height: int) -> Lens:
    """The lens with the focal length that synchronisation has estimated."""
    if lens is None:
        return self_calibrated_lens(sync, width, height)
    return refocus_lens(lens, sync.focal_px)
