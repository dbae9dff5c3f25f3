"""Synchronise one log with the help of a camera profile and of stated values, or by those alone.

The video is first fitted without them. That fit is independent, so it can contradict them or refine the profile. A
second fit has the remaining values as its priors. Where the video shows too little for either, the priors are the
result.
"""

from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import numpy as np

from stabilize.gyro.errors import SyncError
from stabilize.gyro.estimate.compare import Match, compare, is_contradicted, may_fit_by_chance
from stabilize.gyro.estimate.ois.shift import with_gyro_delay
from stabilize.gyro.estimate.seed import SEED_DISTANCE_MIN_S
from stabilize.gyro.estimate.tracks import Tracks
from stabilize.gyro.lens import refocus_lens
from stabilize.gyro.lens.camera_profile import MISALIGNMENT, CameraProfile, refine_profile, without_values
from stabilize.gyro.log import GyroLog
from stabilize.notes.messages import Message, Option

from .assumed import TRUSTED_NOTE, unchecked_sync
from .clock import at_logged_times, stated_offset_s
from .contradictions import (
    FOCAL_REL_TOLERANCE,
    contradicted_focal,
    contradicted_offset,
    contradicted_values,
    contradiction_warning,
)
from .measured import contains_clip, measured_profile
from .missing import has_lens_and_readout, obstacle
from .priors import with_known_ois_scale, with_known_values
from .sources import Recording, StatedValues, describe_recording

NOISE_RATIO_MAX = 1.5  # of the fit with the known values to that without; with more, they are another camera's
SHAKE_RATIO_MAX = 1.25  # likewise, of the unexplained energy of the shake
IDLE_CENTRING_S = 0.02
SHAKE_TOLERANCE = 0.05  # two fits whose explained fractions of the shake differ by less are equally good
# Two fits are two chances for a wrong log. One that alone accepts it must explain this fraction of the shake.
SECOND_CHANCE_SHAKE_MIN = 0.6
TIMING_FIELDS = ("offset_s", "drift", "mid_s", "mid_offset_std_s", "evidence")  # of a `SyncResult`
IMAGE_NOTE = "the camera has stabilised the video, so its log alone removes little more; optical flow does better"
WIDE_LENS_NOTE = Message(
    "the video does not state its lens or readout time, so typical values are assumed; give a profile with ",
    Option("--lens"),
)
MISFIT = contradiction_warning(
    "the video fits clearly better without the given values of the camera, so they were not used"
)


def match_recording(recording: Recording) -> Match:
    """Return the synchronisation of a recording, accepted or not. Raises SyncError if there is nothing to compare."""
    match = match_values(recording)
    warnings = contradicted_offset(recording, match) if match.sync.accepted else ()
    return replace(match, notes=(*warnings, *match.notes))


def match_values(recording: Recording, assumed: Match | None = None) -> Match:
    """Return `match_recording` without its warning about the timing.

    If the first fit confirms the values of `assumed`, it only gives them its timing. That saves the second fit.
    """
    match = _fit(recording, assumed)
    if not match.sync.accepted:
        return match
    match = _refit_focal_length(recording, match)
    return replace(match, notes=(*contradicted_focal(match, recording.focal_px), *match.notes, *recording.notes))


def _fit(recording: Recording, assumed: Match | None) -> Match:
    if recording.camera.values or recording.camera.axes:
        return _match_known_camera(recording, assumed)
    match = _fit_with_priors(recording)
    return replace(match, profile=measured_profile(match, recording)) if _is_measured(match) else match


def _refit_focal_length(recording: Recording, match: Match) -> Match:
    """Fit again from the fitted focal length if it has left the given one. Use that fit if it contradicts the given.

    The gain of an estimated OIS absorbs a part of a wrong focal length, so a fit stops about halfway to the true one.
    """
    given_px, fitted_px, settings = recording.focal_px, match.sync.focal_px, recording.settings
    if given_px is None or not match.sync.ois_model or abs(fitted_px - given_px) < FOCAL_REL_TOLERANCE * given_px:
        return match
    lens = settings.lens and refocus_lens(settings.lens, fitted_px)
    with suppress(SyncError):
        again = _fit(replace(recording, settings=replace(settings, focal_px=fitted_px, lens=lens)), None)
        if _is_measured(again) and contradicted_focal(again, given_px):
            return again
    return match


def _match_known_camera(recording: Recording, assumed: Match | None) -> Match:
    try:
        informed = independent = compare(recording.frames, recording.log, recording.settings)
    except SyncError:
        return _fit_with_priors(recording)
    if assumed is not None and _confirms(independent, assumed, recording):
        timing = {name: getattr(independent.sync, name) for name in TIMING_FIELDS}
        return replace(independent, settings=assumed.settings, sync=replace(assumed.sync, **timing))
    with suppress(SyncError):
        informed = _fit_with_priors(recording)
    if not _is_measured(independent):
        return _second_chance(recording, independent, informed)
    if _is_misled(independent, informed):
        return informed

    measured = measured_profile(independent, recording)
    warnings = contradicted_values(recording, independent, measured)
    camera = without_values(recording.camera, warnings)
    if warnings:
        informed = _fit_with_priors(replace(recording, camera=camera))
    if not _is_measured(informed) or _fits_worse(informed, independent) or _has_idle_lens(informed):
        return replace(independent, notes=(*(warnings.values() or [MISFIT]), *independent.notes), profile=measured)
    # Whether the clip determines a value shows only without its prior.
    sync = replace(informed.sync, unobservable=independent.sync.unobservable)
    notes = *warnings.values(), *informed.notes
    repeats_clip = not warnings and contains_clip(camera, measured)
    if repeats_clip:  # It can only add the values that the profile lacks.
        measured = replace(without_values(measured, camera.values), clips=())
    profile = refine_profile(camera, measured)
    return replace(informed, sync=sync, notes=notes, profile=profile, repeats_clip=repeats_clip)


def _confirms(independent: Match, assumed: Match, recording: Recording) -> bool:
    """Whether a fit without the known values agrees with all of them. OIS would have biased its timing."""
    sync = independent.sync
    has_ois = sync.ois_model or assumed.sync.ois_model or recording.log.ois or recording.log.raw_ois
    if has_ois or not _is_measured(independent) or sync.axes != assumed.sync.axes:
        return False
    is_explained = sync.evidence.explained_shake >= SECOND_CHANCE_SHAKE_MIN
    warnings = contradicted_values(recording, independent, measured_profile(independent, recording))
    return is_explained and not warnings and not contradicted_focal(independent, assumed.sync.focal_px)


def _fits_worse(informed: Match, independent: Match) -> bool:
    """Whether the known values leave clearly more noise, and more shake. Under parallax, the noise alone varies."""
    known, free = informed.sync.evidence, independent.sync.evidence
    leaves_more_shake = 1 - known.explained_shake > SHAKE_RATIO_MAX * (1 - free.explained_shake)
    return leaves_more_shake and known.noise_px > NOISE_RATIO_MAX * free.noise_px


def _is_misled(independent: Match, informed: Match) -> bool:
    """Whether the fit without the known values has found a chance offset, or has taken their OIS for a wider lens."""
    evidence = independent.sync.evidence
    if not informed.sync.accepted:
        return evidence.explained_shake < SECOND_CHANCE_SHAKE_MIN
    if abs(informed.sync.offset_s - independent.sync.offset_s) > SEED_DISTANCE_MIN_S:
        return may_fit_by_chance(independent, independent.tracks.interval_s)
    has_missed_ois = bool(informed.sync.ois_model and not independent.sync.ois_model) and not _has_idle_lens(informed)
    return has_missed_ois and informed.sync.evidence.explained_shake > evidence.explained_shake - SHAKE_TOLERANCE


def _has_idle_lens(match: Match) -> bool:
    """Whether the fit has disabled the profile's OIS, by a lens that returns to its centre at once."""
    return match.sync.ois_model is not None and max(match.sync.ois_model.centring_s) < IDLE_CENTRING_S


def _second_chance(recording: Recording, independent: Match, informed: Match) -> Match:
    """Decide on a log that the video alone could not synchronise."""
    if informed.is_assumed and is_contradicted(independent):
        return independent
    if not _is_measured(informed) or informed.sync.evidence.explained_shake >= SECOND_CHANCE_SHAKE_MIN:
        return informed
    if _is_trusted(recording) and not is_contradicted(independent):
        return replace(assume_recording(recording), notes=(TRUSTED_NOTE,))
    return independent


def _is_measured(match: Match) -> bool:
    return match.sync.accepted and not match.is_assumed


def _is_trusted(recording: Recording) -> bool:
    """Whether the user has given the timing and nothing is missing, so that the log needs no matches."""
    log = recording.log
    is_this_clips = recording.stated.start_s is not None or log.has_given_frame_times or log.embedded
    return (
        is_this_clips and recording.settings.offset_s is not None and log.image is None and obstacle(recording) is None
    )


def _fit_with_priors(recording: Recording) -> Match:
    log, settings = with_known_values(recording.camera, recording.log, recording.settings)
    trusted_log = with_known_ois_scale(recording.camera, log) if _is_trusted(recording) else None
    match = compare(recording.real_time_frames, log, settings, trusted_log)
    timestamp_s = recording.frames.time_s if match.sync.accepted else None
    return _with_known_errors(replace(match, timestamp_s=timestamp_s), recording.camera)


def _with_known_errors(match: Match, camera: CameraProfile) -> Match:
    """Report the standard errors of the known values, because the fit had narrower priors."""
    keys = {"focal_px": ("focal_px", 1.0), "k1": ("k1", 1.0), "readout_ms": ("readout_s", 1e-3)}
    keys |= {name: (f"rotation_{axis}", np.pi / 180) for name, axis in zip(MISALIGNMENT, "xyz", strict=True)}
    std = {key: unit * camera.values[name].std for name, (key, unit) in keys.items() if name in camera.values}
    return replace(match, sync=replace(match.sync, std=match.sync.std | std))


def assume_log(
    log: GyroLog,
    frames: Tracks,
    focal_px: float | None = None,
    lens: Path | str | None = None,
    stated: StatedValues | None = None,
) -> Match:
    """Synchronise a log by known values alone. Nothing is checked against the image.

    Args:
        log: The gyroscope log.
        frames: The video's frame times and size. It needs no feature matches.
        focal_px: Focal length in pixels, if it is known.
        lens: Path of a camera or lens profile, or of a folder of lens profiles.
        stated: The start, axes, readout time and exposure time, where they are known.

    Returns:
        An accepted match.

    Raises:
        SyncError: A value is missing, or the camera has stabilised the video without recording how.
        GyroError: The profile cannot be used.
    """
    return assume_recording(describe_recording(frames, log, focal_px, lens, stated))


def assume_recording(recording: Recording) -> Match:
    """Return the synchronisation that the known values alone give. Raises SyncError if one of them is missing."""
    if (reason := obstacle(recording)) is not None:
        raise SyncError(Message(f"{recording.log.source}: ", reason))
    frames = recording.frames
    log, settings = with_known_values(recording.camera, recording.log, recording.settings)
    has_lens, has_readout = has_lens_and_readout(frames, log, settings)
    notes = recording.notes if has_lens and has_readout else (*recording.notes, WIDE_LENS_NOTE)
    of_image = log.image is not None
    if log.image is not None:  # Its orientations belong to the frames' timestamps, and there is no rolling shutter.
        notes += (IMAGE_NOTE,)
        log = replace(log.image, may_have_ois=False, R_cam_gyro=np.eye(3))
        offset_s = stated_offset_s(frames, log) if settings.offset_s is None else settings.offset_s
        settings = replace(settings, offset_s=offset_s, readout_s=0.0, readout_std_s=0.0)
    tracks = at_logged_times(frames, log) or recording.real_time_frames
    log = with_known_ois_scale(recording.camera, log)
    sync, settings = unchecked_sync(tracks, log, settings, has_lens=has_lens)
    if recording.log.ois is not None:
        sync = with_gyro_delay(sync, tracks, log)
    match = Match(log, tracks, settings, sync, None, notes, frames.time_s, of_image, is_assumed=True)
    return _with_known_errors(match, recording.camera)
