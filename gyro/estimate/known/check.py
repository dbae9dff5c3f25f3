"""Test the known values of a recording on a few seconds of its video, for a run that analyses no more than that.

A wrong time, axis or unit makes a video shakier than its input. Short excerpts in which the camera shakes reveal it, so
they are tracked and synchronised like a whole video. There are several, because frames stray from their timestamps:
on the phone recordings by up to 30 ms within ten seconds, which a single excerpt would impose on all other frames.
"""

import logging
from collections.abc import Callable, Sequence
from dataclasses import replace

import numpy as np

from stabilize.gyro.errors import SyncError
from stabilize.gyro.estimate.compare import (
    CLEAR_MATCHES_MIN,
    CLEAR_S_MIN,
    STATED_REACH_S,
    Match,
    is_contradicted,
    may_fit_by_chance,
)
from stabilize.gyro.estimate.evidence import EXPLAINED_SHARE_MIN, shake_frames
from stabilize.gyro.estimate.integrate import integrals
from stabilize.gyro.estimate.ois.shift import with_gyro_delay
from stabilize.gyro.estimate.problem import SyncSettings, log_during, normalize_points
from stabilize.gyro.estimate.result import signed_mount
from stabilize.gyro.estimate.smoothing import running_mean
from stabilize.gyro.estimate.tracks import Int, Tracks
from stabilize.gyro.lens.camera_profile import Known
from stabilize.gyro.log import Float, GyroLog
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import remark

from .contradictions import START_TOLERANCE_S, contradicted_timing
from .fit import IMAGE_NOTE, SECOND_CHANCE_SHAKE_MIN, assume_recording, match_values
from .measured import unit_factor
from .sources import Recording, with_frames

logger = logging.getLogger("stabilize.gyro.estimate")

type TrackExcerpt = Callable[[slice], Tracks | None]
"""Returns the feature matches of a range of the recording's frames; None if they cannot be read."""

EXCERPTS, EXCERPT_S = 3, 1.0
# The excerpts lie within this time of the one with the most shake, and the log is searched this far beyond them. Both
# bound the cost for a video of any length.
REACH_S, LOG_MARGIN_S = 8.0, 10.0
STRONG_SHAKE_FRACTION = 0.4  # of the most shake in any second; that of steady walking varies by less
# A right start can differ by this much from the timing of an excerpt: frames stray, and clocks drift.
STRAY_S, DRIFT_MAX = 0.01, 0.001
SIGMAS = 2.0  # a measured timing within this many standard errors of the known one does not improve on it
ADDED_SHAKE_EXPLAINED = -1.0  # below this explained fraction, the log more than doubles the energy of the shake
VISIBLE_ACCELERATION = 0.4 / 640  # long sides per frame squared; the vibration of a sensor on a gimbal is less
DRIFT_NOTE_S = 30.0  # this far from the excerpts, two ordinary clocks can have drifted apart by 3 ms
CHECK_OFF = Option("--set", "gyro.check=false")


def check_recording(recording: Recording, track: TrackExcerpt) -> Match:
    """Return the synchronisation of all frames by the known values, as excerpts of the video correct them.

    If the excerpts show too little, the known values are used as they are, with a "gyro_unchecked" note.

    Raises:
        SyncError: A value is missing, or the log does not fit the video.
    """
    assumed = assume_recording(recording)
    excerpts = choose_excerpts(assumed)
    span = slice(excerpts[0].start, excerpts[-1].stop)
    tracks = _join_excerpts(recording.frames, excerpts, [track(frames) for frames in excerpts])
    if recording.log.frame_time_s is not None and recording.log.frame_timestamp_s is None:
        # Such a log locates a part by the real time before it, which differs from the timestamps in slow motion.
        tracks = replace(tracks, start_s=recording.frames.start_s + float(assumed.capture_s[span.start]))
    known_s = assumed.sync.log_time(assumed.capture_s)
    log = log_during(recording.log, known_s[span][0] - LOG_MARGIN_S, known_s[span][-1] + LOG_MARGIN_S)
    part = replace(with_frames(recording, tracks), log=log)
    try:
        measured = match_values(part, assumed)
    except SyncError as error:
        logger.info("the excerpts cannot be synchronised: %s", error)
        return _unchecked(assumed, "too little motion can be tracked")
    if measured.sync.accepted and not measured.is_assumed:
        return _corrected(recording, assumed, part, measured, span)
    logger.info("the excerpts do not synchronise: %s", measured.sync.refusal_text or "too little can be tracked")
    if reason := _reason_to_refuse(measured, *_accelerations(assumed, tracks, span)):
        raise _misfit(recording.log, reason)
    return _unchecked(assumed, "the tracked motion is too weak or too uncertain")


def _accelerations(assumed: Match, tracks: Tracks, span: slice) -> tuple[Float, Float]:
    """Return the acceleration (k, 2) of the tracked frames by the image and by the known values, in long sides."""
    assert tracks.image_motion_px is not None
    logged_px = assumed.sync.focal_px * _logged_steps(assumed, span) @ signed_mount(assumed.sync).T
    image, logged = np.diff([tracks.image_motion_px, logged_px], axis=1)[..., :2] / max(tracks.width, tracks.height)
    is_tracked = np.isfinite(image[:, 0])
    return image[is_tracked], logged[is_tracked]


def _reason_to_refuse(measured: Match, image: Float, logged: Float) -> str | None:
    """Say why a log that could not be synchronised must not be used, given both `_accelerations`; None if it may be.

    A right log can fail too: parallax hides the slow rotation, and on a gimbal there is no shake to explain.
    """
    if len(image) * measured.tracks.interval_s < CLEAR_S_MIN:
        return None
    image_size, logged_size = np.linalg.norm([image, logged], axis=2)
    image_shakes, log_shakes = np.median([image_size, logged_size], axis=1) > VISIBLE_ACCELERATION
    evidence = measured.sync.evidence
    explains_nothing = evidence.explained < EXPLAINED_SHARE_MIN and evidence.explained_shake < SECOND_CHANCE_SHAKE_MIN
    adds_shake = log_shakes and evidence.explained_shake < ADDED_SHAKE_EXPLAINED
    if is_contradicted(measured) and (adds_shake or (explains_nothing and (image_shakes or log_shakes))):
        return measured.sync.refusal_text
    # A steady vibration fits at many times, so it cannot be synchronised. It still shows whether the known one fits.
    cosine = np.sum(image * logged, axis=1) / np.maximum(image_size * logged_size, 1e-20)
    if image_shakes and log_shakes and cosine.mean() < 0 and evidence.explained_shake >= SECOND_CHANCE_SHAKE_MIN:
        return "with the known timing and axes, it would add to the shake"
    return None


def choose_excerpts(assumed: Match) -> list[slice]:
    """Return the ranges of frames to track, in order: the first, middle and last second with strong logged shake.

    All seconds with nearly the most shake count as equal, so that a wrong start hardly changes the choice.
    """
    time_s = assumed.capture_s
    pair_count, length = len(time_s) - 1, max(round(EXCERPT_S / assumed.tracks.interval_s), 1)
    if pair_count <= EXCERPTS * length + length // 2:
        return [slice(0, len(time_s))]
    starts = np.linspace(0, pair_count - length, round(pair_count / length)).round().astype(int)
    shake = np.median(_logged_shake(assumed)[starts[:, None] + np.arange(length)], axis=1)  # one jolt only blurs
    distance_s = np.abs(time_s[starts] - time_s[starts[shake.argmax()]])
    starts, shake = starts[distance_s <= REACH_S], shake[distance_s <= REACH_S]
    strong = starts[shake >= min(STRONG_SHAKE_FRACTION * shake.max(), np.sort(shake)[-EXCERPTS:][0])]
    excerpts: list[slice] = []
    for start in np.unique(strong[np.linspace(0, len(strong) - 1, EXCERPTS).round().astype(int)]).tolist():
        is_continued = bool(excerpts) and start <= excerpts[-1].stop
        excerpts.append(slice(excerpts.pop().start if is_continued else start, start + length + 1))
    return excerpts


def _logged_shake(assumed: Match) -> Float:
    """Return the angle (n - 1,) by which the logged rotation of each frame pair differs from its running mean."""
    step_rad = _logged_steps(assumed, slice(None))
    slow_step_rad = running_mean(step_rad, shake_frames(assumed.tracks.interval_s, len(step_rad)))
    return np.asarray(np.linalg.norm(step_rad - slow_step_rad, axis=1))


def _logged_steps(assumed: Match, frames: slice) -> Float:
    """Return the logged rotation (m - 1, 3) between each two of m frames, about the log's axes."""
    time_s = assumed.sync.log_time(assumed.capture_s[frames])
    log = log_during(assumed.log, time_s[0], time_s[-1])
    return integrals(log.time_s, log.gyro_rad_s, time_s[:-1], time_s[1:])


def _join_excerpts(frames: Tracks, excerpts: Sequence[slice], tracked: Sequence[Tracks | None]) -> Tracks:
    """Return the tracks of all frames from the first excerpt to the last, with no matches between the excerpts."""
    first = excerpts[0].start
    time_s = frames.time_s[first : excerpts[-1].stop]
    motion_px, error_px = np.full((len(time_s) - 1, 3), np.nan), np.zeros(len(time_s) - 1)
    pair, prev_px, next_px = [frames.pair[:0]], [frames.prev_px[:0]], [frames.next_px[:0]]
    for excerpt, tracks in zip(excerpts, tracked, strict=True):
        if tracks is not None:
            pairs = slice(excerpt.start - first, excerpt.stop - first - 1)
            motion_px[pairs], error_px[pairs] = tracks.image_motion_px, tracks.image_error_px
            is_kept = normalize_points(tracks, SyncSettings()).rank < CLEAR_MATCHES_MIN  # more would only cost time
            pair.append(tracks.pair[is_kept] + pairs.start)
            prev_px.append(tracks.prev_px[is_kept])
            next_px.append(tracks.next_px[is_kept])
    return replace(
        frames,
        time_s=time_s - time_s[0],
        start_s=frames.start_s + float(time_s[0]),
        pair=np.concatenate(pair),
        prev_px=np.concatenate(prev_px),
        next_px=np.concatenate(next_px),
        image_motion_px=motion_px,
        image_error_px=error_px,
    )


def _corrected(recording: Recording, assumed: Match, part: Recording, measured: Match, span: slice) -> Match:
    """Extend the `measured` synchronisation of a `part`, which has the frames `span`, to the whole recording."""
    known_s = assumed.sync.log_time(assumed.capture_s)
    frames, error_s = _timing_errors(measured, known_s, span)
    _check_timing(measured, error_s, float(np.ptp(known_s[frames]) / np.ptp(known_s)))

    std_s = measured.sync.mid_offset_std_s
    if np.abs(error_s).max() <= SIGMAS * std_s:
        error_s = np.zeros_like(error_s)
    # The error is constant before and after the excerpts: their drift may be a passing one.
    log_time_s = known_s + np.interp(known_s, known_s[frames], error_s)
    tracks = replace(assumed.tracks, time_s=(log_time_s - log_time_s[0]) / (1 + assumed.sync.drift))
    # A few seconds cannot tell the gyroscope's bias from parallax.
    sync = replace(measured.sync, offset_s=float(log_time_s[0]), drift=assumed.sync.drift, bias_rad_s=np.zeros(3))
    log = measured.log if measured.of_image else _with_all_samples(measured.log, part.log, recording.log)
    sync = sync if log.ois is None else with_gyro_delay(sync, tracks, log)
    elapsed_s = part.frames.skipped_s + part.frames.time_s[frames[0] - span.start]
    allowance_s = STRAY_S + DRIFT_MAX * elapsed_s
    notes = _timing_notes(part, Known(float(error_s[0]), std_s), allowance_s, float(np.abs(error_s).max()))
    notes += _drift_notes(recording, span)
    logger.info("the excerpts fit the log %+.1f to %+.1f ms from the known times", *1000 * error_s[[0, -1]])
    return replace(
        assumed,
        log=log,
        tracks=tracks,
        settings=replace(measured.settings, offset_s=assumed.settings.offset_s),
        sync=sync,
        notes=(*notes, *measured.notes, *(note for note in assumed.notes if note == IMAGE_NOTE)),
        of_image=measured.of_image,
    )


def _timing_errors(measured: Match, known_s: Float, span: slice) -> tuple[Int, Float]:
    """Return the frames (k,) that have matches, without duplicates, and their measured minus their known log times."""
    images = np.union1d(measured.tracks.pair, measured.tracks.pair + 1)
    frames = span.start + (images if measured.image is None else np.searchsorted(measured.image, images))
    return frames, measured.sync.log_time(measured.tracks.time_s[images]) - known_s[frames]


def _check_timing(measured: Match, error_s: Float, spanned_fraction: float) -> None:
    """Raise SyncError if the excerpts fit the log only at times that cannot be trusted for the whole video.

    `spanned_fraction` is the fraction of the video between the first and the last frame with a measured error.
    """
    is_far = np.abs(error_s).min() > STATED_REACH_S
    if is_far and may_fit_by_chance(measured, measured.tracks.interval_s):
        raise _misfit(measured.log, f"it fits only {error_s[0]:+.2f} s from the known time, and may do so by chance")
    change_s = float(np.ptp(error_s))
    if change_s > STATED_REACH_S and change_s * (1 / spanned_fraction - 1) > STRAY_S:  # it goes on beyond them
        rate = 1 / measured.tracks.interval_s
        raise _misfit(measured.log, f"the frames were captured at about {rate:.3g} per second, not at their timestamps")


def _with_all_samples(fitted: GyroLog, excerpt: GyroLog, whole: GyroLog) -> GyroLog:
    """Return the `whole` log in the unit and with the OIS that the synchronisation of its `excerpt` has `fitted`."""
    rate_rad_s = unit_factor(excerpt, fitted) * whole.gyro_rad_s
    return replace(fitted, time_s=whole.time_s, gyro_rad_s=rate_rad_s, accel_m_s2=whole.accel_m_s2)


def _timing_notes(part: Recording, error: Known, allowance_s: float, largest_s: float) -> tuple[str, ...]:
    """Return a warning if the known timing is clearly wrong, or else a note if the frames were moved noticeably."""
    if part.settings.offset_s is None:  # the camera's own timing, which the user cannot change
        return ()
    warnings = contradicted_timing(part, error, allowance_s)
    if warnings or largest_s <= START_TOLERANCE_S:
        return warnings
    return (f"the timing of the gyroscope log was adjusted by up to {1000 * largest_s:.0f} ms to fit the video",)


def _drift_notes(recording: Recording, span: slice) -> tuple[str, ...]:
    """Return a note if the video has its own clock, and goes on far beyond the frames `span` that were checked."""
    time_s = recording.frames.skipped_s + recording.frames.time_s
    first_s, last_s = time_s[span][[0, -1]]
    shares_clock = recording.log.embedded or recording.log.frame_time_s is not None
    if shares_clock or max(first_s - time_s[0], time_s[-1] - last_s) < DRIFT_NOTE_S:
        return ()
    finding = f"the gyroscope log was checked only from {first_s:.0f} to {last_s:.0f} s; if other parts shake, "
    remedy = Message("give ", Option("--frame-times"), " or remove ", Option("--flow", "none"))
    return (remark("gyro_unchecked", Message(finding, "its clock drifts or frames were dropped, so ", remedy)),)


def _unchecked(assumed: Match, reason: str) -> Match:
    note = remark(
        "gyro_unchecked",
        f"the gyroscope log could not be checked, because {reason} in the frames with the most logged shake; "
        "if the result shakes, measure the start with `stabilize gyro sync`",
    )
    return replace(assumed, notes=(*assumed.notes, note))


def _misfit(log: GyroLog, reason: str) -> SyncError:
    return SyncError(
        Message(
            f"{log.source} does not fit the video: ",
            reason,
            ". Check that the log is this video's and that the camera's stabilisation was off. Then find the right "
            "values with `stabilize gyro sync`, or remove ",
            Option("--flow", "none"),
            "; to use the log as it is, give ",
            CHECK_OFF,
        )
    )
