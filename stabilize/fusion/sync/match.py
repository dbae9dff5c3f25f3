"""Synchronise candidate gyro logs with a `Motion`, using the `stabilize.gyro` library.

`compare_logs` does the slow part: it converts the feature matches to the library's `Tracks`, and finds the first log
that fits them. `synced_gyro` then integrates that log on the video's clock. The two are separate so that a user can
adjust the time offset without a new synchronisation.

The library's `Match` is a log together with its synchronisation, not a feature match.
"""

import logging
from collections.abc import Iterable
from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import Float, Float32, FrameGeometry, Motion
from stabilize.fusion.gyro.parameters import (
    DEFAULT_LOG_PARAMETERS,
    LogParameters,
    MatchingParameters,
)
from stabilize.fusion.sync.sphere_view import view_matches, without_optics
from stabilize.fusion.uncertainty import DEFAULT_UNCERTAINTY, UncertaintyParameters, image_error, misleading_pairs
from stabilize.geometry.similarity import nearest_similarity
from stabilize.geometry.visual_motion import mesh_nodes, nodes_in_next_frame
from stabilize.gyro.errors import SyncError
from stabilize.gyro.estimate import (
    LensShift,
    Match,
    OrientationTrack,
    StatedValues,
    SyncResult,
    Tracks,
    camera_orientation,
    estimate_shift,
    logged_shift,
    match_logs,
    self_calibrated_lens,
)
from stabilize.gyro.estimate.problem import log_during
from stabilize.gyro.lens import Lens, refocus_lens
from stabilize.gyro.log import GyroLog
from stabilize.gyro.readers import Candidate
from stabilize.gyro.readers.ois_table import OIS_OFF
from stabilize.notes import gyro as gyro_notes
from stabilize.notes.messages import Message
from stabilize.notes.note import Note, as_notes
from stabilize.runtime import spool
from stabilize.settings import GyroConfig

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class SyncedGyro:
    """A log that agrees with the visual motion."""

    track: OrientationTrack
    """The camera's orientation `R_world_cam` over video time."""
    sync: SyncResult
    """The time offset, clock drift, axes and rolling-shutter readout time."""
    lens: Lens
    """Lens of the frame in square pixels."""
    shift: LensShift | None = None
    """Image shift by a stabilising lens (OIS); None if there is none."""
    capture_s: Float | None = None
    """(n,) video time at which each frame was captured; None if that is its timestamp."""
    has_accelerometer: bool = False
    """Whether the log has an accelerometer, which `track` uses only if its axes are the gyroscope's."""


@dataclass(frozen=True, slots=True)
class Comparison:
    """The outcome of comparing candidate logs with the visual motion."""

    notes: tuple[Note, ...] = ()
    """Why logs were not used, and what was adjusted in the one that is."""
    match: Match | None = None
    """The first log that agrees, or else one that does not; None where none could be compared."""
    estimated_shift: LensShift | None = None
    """The OIS shift estimated from the video; None if the log records OIS itself or no shift was detected."""
    skipped_s: float = 0.0
    """Time from the first frame of the whole video to that of the motion."""


def compare_logs(
    motion: Motion,
    candidates: Iterable[Candidate],
    config: GyroConfig,
    *,
    parameters: LogParameters = DEFAULT_LOG_PARAMETERS,
    uncertainty: UncertaintyParameters = DEFAULT_UNCERTAINTY,
    skipped_s: float = 0.0,
) -> Comparison:
    """Synchronise the candidates in order until one is accepted. Failures become notes, not errors.

    `skipped_s` is the time from the first frame of the whole video to that of the motion.
    """
    if motion.geometry.is_sphere:
        candidates = without_optics(candidates)
        config = replace(config, focal_px=motion.geometry.half_long_px, lens=None, ois=OIS_OFF)

    def make_tracks() -> Tracks:
        return motion_tracks(motion, parameters=parameters, uncertainty=uncertainty, skipped_s=skipped_s)

    try:
        match, messages = match_logs(
            candidates, make_tracks, config.focal_px, config.lens, stated=stated_values(config)
        )
        notes = tuple(_classify_message(message) for message in messages)
        if match is None:
            return Comparison(notes)
        if match.sync.accepted:
            notes += (gyro_notes.unit_guessed(),) if match.is_assumed and match.log.possible_units else ()
            shift = None if config.ois == OIS_OFF else estimate_unlogged_ois(match, parameters.matching)
            return Comparison(notes, match, shift, skipped_s)
    except SyncError as error:
        logger.info("no log is used: %s", error)
        return Comparison((gyro_notes.log_not_used(Message(error)),))
    # A camera that stabilises its video embeds its log all the same, and the user can do nothing about that.
    is_expected = match.log.embedded and bool(match.log.camera_stabilization)
    refusal = gyro_notes.log_refused(match.log.source, match.sync.refusal_text, is_expected=is_expected)
    return Comparison((*notes, refusal), match)


def stated_values(config: GyroConfig) -> StatedValues:
    """Return the timing and the axes that the user has given."""
    readout_s, exposure_s = (None if ms is None else ms / 1000 for ms in (config.readout_ms, config.exposure_ms))
    return StatedValues(config.start_s, config.axes, readout_s, exposure_s)


def _classify_message(message: str) -> Note:
    """Convert a message of `match_logs` to a note about either the accepted log or one that was skipped."""
    return as_notes([message])[0] if isinstance(message, Note) else gyro_notes.log_passed_over(message)


def adjust_offset(match: Match, nudge_ms: float) -> Match:
    """Add the user's adjustment to the time offset. A positive value pairs each frame with a later part of the log."""
    return replace(match, sync=replace(match.sync, offset_s=match.sync.offset_s + nudge_ms / 1000))


def synced_gyro(
    comparison: Comparison, nudge_ms: float, *, parameters: LogParameters = DEFAULT_LOG_PARAMETERS
) -> SyncedGyro | None:
    """Integrate the accepted log on the video's clock, with `nudge_ms` added to its offset; None without such a log."""
    if comparison.match is None or not comparison.match.sync.accepted:
        return None
    match = adjust_offset(comparison.match, nudge_ms)
    log, sync = match.log, match.sync
    size = match.tracks.width, match.tracks.height
    shift = comparison.estimated_shift
    if shift is not None:  # It is predicted from the log, so it moves with the log.
        shift = replace(shift, time_s=shift.time_s - nudge_ms / 1000)
    if log.ois is not None:
        shift = logged_shift(log.ois, sync, *size)
        logger.info("OIS is logged: %d samples, RMS shift %.2f px", len(shift.time_s), shift.rms_px)
    lens = _calibrated_lens(match.settings.lens, sync, *size)
    orientation = camera_orientation(_trim_log_to_video(match, parameters.matching.log_margin_s), sync)
    return SyncedGyro(orientation, sync, lens, shift, match.capture_s, log.accel_m_s2 is not None)


def motion_tracks(
    motion: Motion,
    *,
    parameters: LogParameters = DEFAULT_LOG_PARAMETERS,
    uncertainty: UncertaintyParameters = DEFAULT_UNCERTAINTY,
    skipped_s: float | None = None,
) -> Tracks:
    """Convert the background's feature matches from the unit frame to square pixels at full frame size.

    Pairs in which the tracker followed noise or blur are left out, because they falsely appear to stand still.
    `skipped_s` is the time from the first frame of the whole video to that of the motion; None if that has time 0.
    """
    geometry, matches = motion.geometry, view_matches(motion) if motion.geometry.is_sphere else motion.matches
    is_reliable_pair = ~misleading_pairs(motion, uncertainty)
    is_used = (matches.weight >= parameters.matching.match_weight_min) & is_reliable_pair[matches.pair]
    width = round(geometry.width * geometry.pixel_aspect)
    square_geometry = FrameGeometry(width, geometry.height)

    def to_pixels(points: Float32) -> Float:
        # This scale can differ slightly from 1, because the width in square pixels is rounded.
        scale = np.array(square_geometry.half_extent) / np.array(geometry.half_extent)
        return square_geometry.to_px(points[is_used].astype(np.float64) * scale)

    prev_px, next_px = to_pixels(matches.prev_unit), to_pixels(matches.next_unit)
    timeline, pair = motion.timeline, matches.pair[is_used]
    start_s = float(int(timeline.pts[0]) * timeline.time_base)
    image_motion_px = np.where((motion.measured & is_reliable_pair)[:, None], _image_motion_px(motion), np.nan)
    error_px = image_error(motion, uncertainty) * geometry.half_long_px
    origin_s = 0.0 if skipped_s is None else start_s - skipped_s
    size = width, geometry.height
    return Tracks(timeline.time_s, *size, pair, prev_px, next_px, image_motion_px, start_s, error_px, origin_s)


def _image_motion_px(motion: Motion) -> Float:
    """Summarise the motion of each pair as three displacements (n-1, 3), from which duplicate frames are found.

    They have the signs of the camera's rotation about x, y and z: the shift down, the shift to the left, and the
    displacement by counterclockwise roll at half a unit from the centre.
    """
    displacement = np.empty((len(motion.mesh), 3))
    nodes = mesh_nodes(motion)
    for pairs in spool.chunks(len(displacement), motion.mesh):
        # The similarity is z -> scaled_rotation * z + shift, with points z = x + iy.
        scaled_rotation, shift = nearest_similarity(nodes_in_next_frame(motion, pairs, nodes), nodes)[0].T
        displacement[pairs] = np.column_stack([shift.imag, -shift.real, -np.angle(scaled_rotation) / 2])
    return displacement * motion.geometry.half_long_px


def _trim_log_to_video(match: Match, margin_s: float) -> GyroLog:
    """Cut the log, which may last for hours, to the duration of the video plus a margin on both sides."""
    span_s = np.array([-margin_s, match.tracks.time_s[-1] + margin_s])
    return log_during(match.log, *match.sync.log_time(span_s))


def estimate_unlogged_ois(match: Match, parameters: MatchingParameters) -> LensShift | None:
    """Estimate the shift of OIS that the synchronisation has detected; return None if it is logged or absent."""
    if match.log.ois is not None or match.sync.ois_model is None:
        return None
    return estimate_shift(match.tracks, _trim_log_to_video(match, parameters.log_margin_s), match.sync, match.settings)


def _calibrated_lens(lens: Lens | None, sync: SyncResult, width: int, height: int) -> Lens:
    """Return the given lens profile with the estimated focal length, or the self-calibrated lens without a profile."""
    if lens is None:
        return self_calibrated_lens(sync, width, height)
    return refocus_lens(lens, sync.focal_px)
