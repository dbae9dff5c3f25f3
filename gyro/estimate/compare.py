"""Synchronise one log with a video, allowing for wrong timestamps, frame rates and units.

Hypotheses are tried from the most to the least likely, until one is accepted: the logged frame times, the offset that
the file states, any offset, another frame rate, and a log of only a part of the video. A stated offset must also fit
about as well as the best of all. If the video is too poor to confirm or contradict a camera's own log, the timing in
its metadata is assumed.
"""

import logging
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial

import numpy as np

from stabilize.gyro.errors import SyncError
from stabilize.gyro.lens.camera_profile import CameraProfile, Known
from stabilize.gyro.log import Float, GyroLog

from .capture import Alignment, capture_times
from .duplicates import without_duplicates
from .evidence import Evidence
from .frame_rate import fitting_time_scale
from .known.assumed import TRUSTED_NOTE, assumption_note, can_assume, stated_sync
from .known.clock import at_logged_times, stated_offset_s
from .ois.calibration import synchronize_with_raw_ois
from .ois.from_video import with_lens_motion
from .ois.shift import synchronize_with_ois, with_gyro_delay
from .problem import MATCHES_PER_PAIR_MIN, PAIRS_MIN, SyncSettings, normalize_points, visual_rates
from .result import SyncResult, signed_mount
from .scale import in_other_unit, in_unit_of_video
from .seed import OVERLAP_FRACTION_MIN
from .stabilized import image_sync
from .sync import SEED_SCORE_RATIO_MIN, search_offsets
from .tracks import Int, Tracks

logger = logging.getLogger("stabilize.gyro.estimate")

STATED_REACH_S = 0.25  # largest error of an offset that a file states
NOISE_RATIO_MAX = 1.02  # corrected capture times are kept unless they raise the residual noise by more than this factor
# A clock that was searched for can fit by chance, the more so the shorter the clip: the correlation that it needs falls
# from 1 to this value over this duration.
SEARCHED_CORRELATION_MIN, SEARCHED_DURATION_S = 0.75, 10.0
# The correlation with the whole video is about the square root of the fraction that a log covers. Below this fraction,
# that alone may cause a refusal.
SHORT_LOG_FRACTION = 0.6
SHORT_LOG_MIN_S = 2.0  # a shorter log fits some part of a video by chance
# A video can overrule its camera's metadata if it has this many matches per pair for this many seconds.
CLEAR_MATCHES_MIN, CLEAR_S_MIN = 40, 1.0
# Another offset replaces a stated one if it leaves so many times less noise, or unexplained shake and no more noise.
# On the generated walk, a start that is wrong by a stride has 3.2 times the noise and 20 times the unexplained shake.
BETTER_NOISE_RATIO, BETTER_SHAKE_RATIO = 1.3, 2.0
BETTER_PAIRS_FRACTION = 0.8  # of the stated offset's frame pairs that it must cover; a calm part alone has less noise
SAME_PEAK_S = 0.1  # a correlation peak this near to a fitted offset is that offset's own
MOVING_FRACTION = 0.5  # of the log's RMS rate
# Matches that span less of the frame may all lie on something that moves. A hand above a blank table spans 0.3.
BACKGROUND_AREA_MIN = 0.4
STABILIZED_LATER = (
    "the video rotates less than the camera did, although the camera's own stabilisation was off, so the program that "
    "stitched or exported it has probably stabilised it; to use the log, export it without stabilisation"
)


@dataclass(frozen=True, slots=True)
class Match:
    """A log together with the result of synchronising it with a video."""

    log: GyroLog
    """The log, with its unit corrected if the video showed that to be necessary."""
    tracks: Tracks
    """Feature matches without duplicate frames, at their capture times. They define the video time of `sync`."""
    settings: SyncSettings
    """The priors of the synchronisation."""
    sync: SyncResult
    """The synchronisation; `sync.accepted` tells whether the log matches."""
    image: Int | None = None
    """(n,) index into `tracks.time_s` for each frame; None if every frame is distinct."""
    notes: tuple[str, ...] = ()
    """Messages for the user on defects of the log or the video's clock, and on assumptions."""
    timestamp_s: Float | None = None
    """(n,) container timestamp of each frame in seconds, if the log was accepted."""
    of_image: bool = False
    """Whether `log` is the `GyroLog.image` of the file's log, and so includes the camera's own stabilisation."""
    is_assumed: bool = False
    """Whether `sync` rests on known values, because the video showed too little or only excerpts were analysed."""
    profile: CameraProfile | None = None
    """The camera as this video measures it, combined with the given profile; None if it measures nothing by itself."""
    ois_calibration: tuple[tuple[str, Known], ...] = ()
    """The scale and the delay of logged OIS samples, under their keys in a profile."""
    repeats_clip: bool = False
    """Whether the given profile was made from this clip. `profile` then only adds what that one lacks."""

    @property
    def capture_s(self) -> Float:
        """(n,) capture time of each frame, on the video clock of `sync`."""
        return self.tracks.time_s if self.image is None else self.tracks.time_s[self.image]


def compare(frames: Tracks, log: GyroLog, settings: SyncSettings, trusted_log: GyroLog | None = None) -> Match:
    """Return the first accepted synchronisation of a log with the tracks of all frames, or else the first refusal.

    If the user vouches for the priors, `trusted_log` is used where the video can neither confirm nor contradict
    them. Raises SyncError where there is nothing to compare.
    """
    image_log = log.image and replace(log.image, embedded=log.embedded, may_have_ois=False)
    if image_log and (of_image := _match_stabilized_image(frames, image_log, settings)):
        return replace(of_image, of_image=True)
    tracks, image = without_duplicates(frames)
    offset_s = stated_offset_s(frames, log) if settings.offset_s is None else settings.offset_s
    if (timed := at_logged_times(frames, log)) is not None:
        first_frames = np.unique(image, return_index=True)[1]
        timed = replace(tracks, time_s=timed.time_s[first_frames])
    refused: list[Match] = []
    errors: list[SyncError] = []
    for attempt in _attempts(tracks, timed, offset_s, log, settings):
        try:
            match = attempt()
        except SyncError as error:
            logger.debug("the attempt failed: %s", error)
            errors.append(error)
            continue
        if match is not None and match.sync.accepted:
            return replace(_with_capture_times(match), image=image, timestamp_s=frames.time_s)
        refused += [] if match is None else [replace(match, image=image)]
    if (trusted_log or can_assume(frames, log)) and not (refused and is_contradicted(refused[0])):
        timed = timed or tracks
        if sync := stated_sync(timed, trusted_log or log, settings, is_trusted=trusted_log is not None):
            sync = sync if log.ois is None else with_gyro_delay(sync, timed, log)
            notes = (TRUSTED_NOTE if trusted_log else assumption_note(log, sync),)
            return Match(trusted_log or log, timed, settings, sync, image, notes, frames.time_s, is_assumed=True)
    reason = _stabilized_reason(log, settings)
    if not refused:
        raise SyncError(f"{log.source}: {reason}") if log.camera_stabilization else errors[0]
    sync = refused[0].sync
    if log.camera_stabilization:
        sync = replace(sync, refusal=f"contradictory: {reason}")
    elif log.camera_stabilization is False and sync.evidence.damps_roll:
        sync = replace(sync, refusal=f"contradictory: {STABILIZED_LATER}")
    elif _is_short(log, tracks):
        durations = f"the log lasts only {np.ptp(log.time_s):.1f} s and the video {np.ptp(tracks.time_s):.1f} s"
        sync = replace(sync, refusal=f"{sync.refusal}; {durations}, so trim the video to the logged part")
    return replace(refused[0], sync=sync)


def _stabilized_reason(log: GyroLog, settings: SyncSettings) -> str:
    """Say why the log of a video that the camera has stabilised is refused."""
    name = log.camera_stabilization_name
    if log.image is None:
        return f"{name} was on, so the video does not show the rotation that the log records"
    lens = "" if settings.lens is None else "check the lens profile, and "
    return (
        f"the video does not show the orientations that {name} recorded; {lens}use the camera's original file, "
        "not an edited or stabilised one"
    )


def _match_stabilized_image(frames: Tracks, log: GyroLog, settings: SyncSettings) -> Match | None:
    """Synchronise the orientations that a camera recorded for its stabilised image; return None if they do not fit."""
    settings, offset_s = replace(settings, readout_s=0.0, readout_std_s=0.0), stated_offset_s(frames, log)
    if offset_s is not None and can_assume(frames, log):
        tracks, image = without_duplicates(frames)
        if sync := image_sync(tracks, log, offset_s, settings):
            return Match(
                log, tracks, settings, sync, image, timestamp_s=frames.time_s, is_assumed=not sync.evidence.pairs
            )
        log = replace(log, camera_stabilization=True)  # so nothing more is assumed, and only other axes are tried
    with suppress(SyncError):
        match = compare(frames, log, settings)
        return match if match.sync.accepted else None
    return None


def _attempts(
    tracks: Tracks, timed: Tracks | None, offset_s: float | None, log: GyroLog, settings: SyncSettings
) -> Iterator[Callable[[], Match | None]]:
    """Yield one function per hypothesis, most likely first. `timed` are the tracks at the logged frame times."""
    if offset_s is not None and settings.offset_range_s is None:
        is_certain = log.embedded and settings.offset_s is None  # a camera knows when its own video starts
        synchronize_at = _synchronize_near if is_certain else _synchronize_at_best_peak
        if timed is not None:
            logger.debug("trying the frame times that the log states")
            # A camera stamps frames and samples by one clock. A fitted drift would only absorb other errors.
            timed_settings = replace(settings, max_drift=0.0) if is_certain else settings
            yield partial(synchronize_at, timed, log, timed_settings, offset_s, is_timed=True)
        logger.debug("trying offsets near the stated %.3f s", offset_s)
        yield partial(synchronize_at, tracks, log, settings, offset_s)
        if log.camera_stabilization:  # that explains the refusal: a further search could only find a chance fit
            return
    logger.debug("trying all offsets")
    yield partial(_synchronize_in_best_unit, tracks, log, settings)
    logger.debug("trying other frame rates and dropped frames")
    yield partial(_search_frame_rate, tracks, log, settings)
    if settings.offset_range_s is None and _is_short(log, tracks):
        logger.debug("trying the log on parts of the video")
        yield partial(_match_short_log, tracks, log, settings)


def _synchronize_near(
    tracks: Tracks, log: GyroLog, settings: SyncSettings, offset_s: float, *, is_timed: bool = False
) -> Match:
    """Synchronise near an offset. Unless the log has timed the frames, it may cover only some of them."""
    near = replace(settings, offset_range_s=(offset_s - STATED_REACH_S, offset_s + STATED_REACH_S))
    covered = tracks if is_timed else _restrict_to_span(tracks, log.time_s[[0, -1]] - offset_s)
    return _synchronize_in_best_unit(covered, log, near)


def _synchronize_at_best_peak(
    tracks: Tracks, log: GyroLog, settings: SyncSettings, offset_s: float, *, is_timed: bool = False
) -> Match:
    """Synchronise near a stated offset, or at the highest peak of the correlation if that fits clearly better.

    Steps repeat, so a start that is wrong by a stride passes every test of a single fit, with a wrong calibration.
    """
    stated = _synchronize_near(tracks, log, settings, offset_s, is_timed=is_timed)
    if not stated.sync.accepted:
        return stated
    with suppress(SyncError):  # The log may be too long to search.
        peak = search_offsets(visual_rates(normalize_points(tracks, settings)), tracks.interval_s, log, settings)[0]
        distance_s = abs(peak.mid_s + peak.offset_s - float(stated.sync.log_time(np.array(peak.mid_s))))
        if distance_s > SAME_PEAK_S:
            other = _synchronize_near(tracks, log, settings, peak.offset_s - peak.drift * peak.mid_s, is_timed=is_timed)
            if other.sync.accepted and _fits_clearly_better(other.sync.evidence, stated.sync.evidence):
                logger.info("the offset %.3f s fits clearly better than the stated one", other.sync.offset_s)
                return other
    return stated


def _fits_clearly_better(other: Evidence, stated: Evidence) -> bool:
    if other.pairs < BETTER_PAIRS_FRACTION * stated.pairs or other.explained_shake < stated.explained_shake:
        return False
    leaves_less_shake = BETTER_SHAKE_RATIO * (1 - other.explained_shake) < 1 - stated.explained_shake
    return (1.0 if leaves_less_shake else BETTER_NOISE_RATIO) * other.noise_px < stated.noise_px


def _is_short(log: GyroLog, tracks: Tracks) -> bool:
    """Whether a log is too short to be compared with the whole video."""
    return bool(np.ptp(log.time_s) < SHORT_LOG_FRACTION * np.ptp(tracks.time_s))


def _match_short_log(tracks: Tracks, log: GyroLog, settings: SyncSettings) -> Match | None:
    """Compare a log only with the frames that it covers at each likely offset. Return None unless exactly one fits."""
    log_span_s, duration_s = log.time_s[[0, -1]], float(np.ptp(log.time_s))
    if duration_s < SHORT_LOG_MIN_S or len(np.unique(tracks.pair)) < PAIRS_MIN:
        return None
    overlap_s = max(OVERLAP_FRACTION_MIN * duration_s, SHORT_LOG_MIN_S)
    offset_range_s = log_span_s[0] + overlap_s - tracks.time_s[-1], log_span_s[1] - overlap_s - tracks.time_s[0]
    anywhere = replace(settings, offset_range_s=offset_range_s, max_drift=0.0)
    seeds = search_offsets(visual_rates(normalize_points(tracks, settings)), tracks.interval_s, log, anywhere)
    matches = []
    for offset_s in {seed.offset_s for seed in seeds if seed.score > SEED_SCORE_RATIO_MIN * seeds[0].score}:
        with suppress(SyncError):
            matches.append(_synchronize_near(tracks, log, settings, offset_s))
    fitting = [match for match in matches if match.sync.accepted and not may_fit_by_chance(match, tracks.interval_s)]
    if len(fitting) != 1:
        return None
    [match] = fitting
    start_s, end_s = match.sync.video_time(log_span_s).clip(tracks.time_s[0], tracks.time_s[-1])
    return replace(match, notes=(*match.notes, f"the log covers only {start_s:.1f} to {end_s:.1f} s of the video"))


def may_fit_by_chance(match: Match, interval_s: float) -> bool:
    """Whether the correlation is too low, for the duration that was compared, to trust the result of a wide search."""
    length = min(match.sync.evidence.pairs * interval_s / SEARCHED_DURATION_S, 1.0)
    return match.sync.evidence.correlation < 1 - (1 - SEARCHED_CORRELATION_MIN) * length


def _restrict_to_span(tracks: Tracks, span_s: Float) -> Tracks:
    """Return the tracks without the matches outside a span of video time: they would lower the correlation."""
    inside = (tracks.time_s[tracks.pair + 1] > span_s[0]) & (tracks.time_s[tracks.pair] < span_s[1])
    return replace(tracks, pair=tracks.pair[inside], prev_px=tracks.prev_px[inside], next_px=tracks.next_px[inside])


def _synchronize_in_best_unit(tracks: Tracks, given: GyroLog, settings: SyncSettings) -> Match:
    """Synchronise at the frame times of `tracks`, and correct the unit of the angular rates if it is wrong."""
    log = in_unit_of_video(tracks, given, settings)
    match = _synchronize_log(tracks, log, settings)
    if not match.sync.accepted and (other := in_other_unit(tracks, log, settings)):
        retry = _synchronize_log(tracks, other, settings)
        match = retry if retry.sync.accepted else match
    unit_notes = () if match.log.gyro_rad_s is given.gyro_rad_s else match.log.notes[-1:]
    return replace(match, notes=(*unit_notes, *match.notes))


def _synchronize_log(tracks: Tracks, log: GyroLog, settings: SyncSettings) -> Match:
    """Synchronise a log, and calibrate its OIS samples if they come from a table."""
    if log.raw_ois is None:
        return Match(log, tracks, settings, synchronize_with_ois(tracks, log, settings))
    log, sync, note, calibration = synchronize_with_raw_ois(tracks, log, log.raw_ois, settings)
    return Match(log, tracks, settings, sync, notes=(note,) if sync.accepted else (), ois_calibration=calibration)


def _search_frame_rate(tracks: Tracks, log: GyroLog, settings: SyncSettings) -> Match | None:
    """Synchronise a video with a wrong frame rate or many dropped frames; return None if neither explains the log."""
    found = fitting_time_scale(tracks, log, settings)
    if found is None:
        return None
    scale, seed = found
    scaled = replace(tracks, time_s=tracks.time_s * scale)
    alignment = Alignment(seed.offset_s - seed.drift * seed.mid_s, seed.drift, signed_mount(seed))
    capture_s = capture_times(scaled, log, alignment)
    if capture_s is None and scale == 1:
        return None
    match = _synchronize_in_best_unit(scaled if capture_s is None else replace(scaled, time_s=capture_s), log, settings)
    if may_fit_by_chance(match, scaled.interval_s):
        return None
    rates = f"{1 / scaled.interval_s:.4g} frames per second, not at the stated {1 / tracks.interval_s:.4g}"
    note = f"the log shows that the video was captured at {rates}; the output keeps the input's timestamps"
    return match if scale == 1 else replace(match, notes=(*match.notes, note))


def _with_capture_times(match: Match) -> Match:
    """Synchronise again where the log shows that frames were dropped or stamped unevenly."""
    sync = match.sync
    shown = with_lens_motion(match.log, sync, match.tracks)
    capture_s = capture_times(match.tracks, shown, Alignment(sync.offset_s, sync.drift, signed_mount(sync)))
    if capture_s is None:
        return match
    tracks = replace(match.tracks, time_s=capture_s)
    ends_s = sync.log_time(match.tracks.time_s[[0, -1]]) - capture_s[[0, -1]]
    near = replace(match.settings, offset_range_s=(ends_s.min() - STATED_REACH_S, ends_s.max() + STATED_REACH_S))
    with suppress(SyncError):
        retry = synchronize_with_ois(tracks, match.log, near)
        new, old = retry.evidence, sync.evidence
        # A fit with stabilisation has other residuals and can absorb wrong times, so its noise says nothing.
        is_quieter = new.noise_px <= NOISE_RATIO_MAX * old.noise_px
        if retry.accepted and (new.correlation > old.correlation if old.steadied or new.steadied else is_quieter):
            logger.info("the log shows dropped or unevenly stamped frames; their capture times were corrected")
            return replace(match, tracks=tracks, sync=retry)
    return match


def is_contradicted(refused: Match) -> bool:
    """Whether the video is measured well enough to show that it does not rotate as the log says."""
    tracks = refused.tracks
    # Tracked noise stands still. Matches that move are real, and few of them suffice to expose another clip's log.
    evidence = refused.sync.evidence
    is_moving = evidence.rotation_deg_s > MOVING_FRACTION * evidence.log_deg_s
    is_own = can_assume(tracks, refused.log)
    matches_min = MATCHES_PER_PAIR_MIN if is_moving and not is_own else CLEAR_MATCHES_MIN
    clear = np.bincount(tracks.pair, minlength=len(tracks.time_s) - 1) >= matches_min
    if tracks.image_motion_px is not None:
        clear &= np.isfinite(tracks.image_motion_px[:, 0])
    clear_s = float(clear.sum() * tracks.interval_s)
    if not str(refused.sync.refusal).startswith("contradictory") or clear_s < CLEAR_S_MIN:
        return False
    # Only the background can overrule a camera's own log. Damped roll shows stabilisation, whatever was tracked.
    area = float(np.median(_matched_areas(tracks)[clear]))
    return not is_own or evidence.damps_roll or area >= BACKGROUND_AREA_MIN


def _matched_areas(tracks: Tracks) -> Float:
    """Return for each pair (n - 1,) the fraction of the frame that its matches span; 1 if they fill it evenly."""
    pair_count = len(tracks.time_s) - 1
    matches = np.maximum(np.bincount(tracks.pair, minlength=pair_count), 1)
    x, y = (tracks.prev_px / (tracks.width, tracks.height)).T

    def mean(values: Float) -> Float:
        return np.asarray(np.bincount(tracks.pair, values, pair_count) / matches)

    variance_x, variance_y = mean(x * x) - mean(x) ** 2, mean(y * y) - mean(y) ** 2
    covariance = mean(x * y) - mean(x) * mean(y)
    # A uniform distribution over a length of 1 has a variance of 1/12.
    return np.asarray(12 * np.sqrt(np.maximum(variance_x * variance_y - covariance**2, 0)))
