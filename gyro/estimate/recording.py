"""Collect what is known of a recording, and say what it lacks for using its log without the image."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np

from stabilize.gyro.lens.camera_profile import CameraProfile, without_values
from stabilize.gyro.lens.library import choose_lens, video_mode
from stabilize.gyro.log import GyroLog
from stabilize.text.messages import Message, Option, join_messages

from .known_values import StatedValues, lacks_ois_scale, with_known_values, with_stated
from .priors import priors_with_lens
from .problem import SyncSettings
from .stated import (
    at_logged_times,
    skipped_log_s,
    stated_offset_s,
)
from .tracks import Tracks

READOUT_MIN_S, FOCAL_MIN_LONG_SIDES = 1e-4, 0.12
PROFILE_ADVICE = "`stabilize gyro sync --save-profile` makes a camera profile from a clear clip"


@dataclass(frozen=True, slots=True)
class Recording:
    """A log, the frames of a video, and all that is known of both."""

    frames: Tracks
    log: GyroLog
    camera: CameraProfile
    """The profile at the video's size, together with the stated values."""
    stated: StatedValues
    settings: SyncSettings
    """The priors without `camera`. They take only a starting point from it."""
    lens_note: str | None
    """Which profile was selected from a folder."""
    focal_px: float | None
    """The focal length that the user has given."""


def describe_recording(
    frames: Tracks, log: GyroLog, focal_px: float | None, lens: Path | str | None, stated: StatedValues | None
) -> Recording:
    """Read the profile, and collect what is known. Raises GyroError if the profile cannot be used."""
    size, stated = (frames.width, frames.height), stated or StatedValues()
    choice = choose_lens(lens, video_mode(size, 1 / frames.interval_s, log))
    camera = with_stated(choice.camera or CameraProfile(*size), stated, log)
    if camera.value("focal_px") and camera.calibrated_lens is None:
        settings = priors_with_lens(replace(log, camera_lens=None), size, focal_px, None)
        settings = replace(settings, focal_px=focal_px or camera.value("focal_px"), k1=camera.value("k1"))
    else:
        calibrated = without_values(camera, ["readout_ms"]).lens or choice.lens
        settings = priors_with_lens(log, size, focal_px, calibrated)
    camera = camera if focal_px is None else without_values(camera, ["focal_px"])
    recording = Recording(frames, log, camera, stated, settings, choice.note, focal_px)
    return replace(recording, settings=replace(settings, offset_s=_known_offset_s(recording)))


def _known_offset_s(recording: Recording) -> float | None:
    """Return the log time of the first frame, if more is known of it than the log's file states."""
    frames, log, camera = recording.frames, recording.log, recording.camera
    logged_s = stated_offset_s(frames, log)
    if recording.stated.start_s is not None:
        skipped_s = skipped_log_s(in_real_time(recording), log, camera.value("drift_percent") / 100)
        return float(log.time_s[0] + recording.stated.start_s + skipped_s)
    if logged_s is None or not (log.has_given_frame_times or "time_shift_ms" in camera.values):
        return None
    readout_ms = camera.value("readout_ms", 1000 * (log.column_readout_s or recording.settings.readout_s))
    return logged_s + camera.value("time_shift_ms", abs(readout_ms) / 2) / 1000


def in_real_time(recording: Recording) -> Tracks:
    """Return the frames without the slow motion of the profile's video mode. Logged frame times do that themselves."""
    frames, scale = recording.frames, recording.camera.value("time_scale", 1.0)
    if recording.log.frame_time_s is not None:
        return frames
    return replace(frames, time_s=scale * frames.time_s, start_s=scale * frames.start_s)


def obstacle(recording: Recording) -> Message | None:
    """Say why the log cannot be used without the image; None if it can."""
    log = recording.log
    if log.camera_stabilization and log.image is None:
        reason = f"{log.camera_stabilization_name} was on, and its correction cannot be undone; run without "
        return Message(reason, Option("--flow", "none"))
    return _impossible_value(recording) or _missing_values(recording)


def _impossible_value(recording: Recording) -> Message | None:
    """Describe a value that cannot belong to this recording, usually because of its unit."""
    log, frames, stated = recording.log, recording.frames, recording.stated
    if log.frame_time_s is not None and log.image is None and at_logged_times(frames, log) is None:
        return Message(f"the table of frame times has {len(log.frame_time_s)} rows, but the video has more frames")
    earliest_s, offset_s = log.time_s[0] - in_real_time(recording).time_s[-1], recording.settings.offset_s or 0.0
    if stated.start_s is not None and not earliest_s < offset_s < log.time_s[-1]:
        lasting = f"the log lasts {np.ptp(log.time_s):.1f} s, and does not cover the video with "
        return Message(lasting, Option("--gyro-start", stated.start_s), ", which is in seconds from its first sample")
    if stated.readout_s and abs(stated.readout_s) < READOUT_MIN_S:
        return Message(Option("--readout"), " is too short for a rolling shutter: give it in milliseconds, or 0")
    if (focal_px := recording.settings.prior_focal_px(frames)) < FOCAL_MIN_LONG_SIDES * max(
        frames.width, frames.height
    ):
        return Message(f"a focal length of {focal_px:g} is too short for these frames: give it in pixels, not in mm")
    return None


def _missing_values(recording: Recording) -> Message | None:
    log = recording.log
    missing = _missing_camera_values(recording)
    advice = Message("; ", PROFILE_ADVICE, ", for ", Option("--lens")) if missing else ""
    is_timed = log.has_given_frame_times or (log.first_frame_s is not None and not log.needs_confirmation)
    if not is_timed and recording.settings.offset_s is None:
        missing.insert(0, Message("the start (", Option("--gyro-start"), " or ", Option("--frame-times"), ")"))
    if not missing:
        return None
    doubt = "the timing and axes in this format are unverified; " * log.needs_confirmation
    return Message(doubt, "to use the log without the image, give ", join_messages(", ", missing), advice)


def _missing_camera_values(recording: Recording) -> list[Message]:
    log, settings = with_known_values(recording.camera, recording.log, recording.settings)
    has_axes = recording.camera.axes is not None or (log.R_cam_gyro is not None and not log.needs_confirmation)
    has_lens, has_readout = has_lens_and_readout(log, settings)
    has_defaults = log.format == "gpmf"  # the cameras that `with_wide_lens` describes
    has_ois_scale = not lacks_ois_scale(recording.camera, log)
    needs = [
        (has_axes or log.image is not None, Message("the axes (", Option("--gyro-axes"), ")")),
        (has_lens or has_defaults, Message("the focal length (", Option("--focal"), ")")),
        (has_readout or has_defaults, Message("the readout time (", Option("--readout"), ")")),
        (has_ois_scale, Message("the scale of the OIS samples")),
    ]
    return [value for is_known, value in needs if not is_known]


def has_lens_and_readout(log: GyroLog, settings: SyncSettings) -> tuple[bool, bool]:
    """Return whether the focal length is known, and whether the readout time is."""
    readouts_s = log.readout_s, log.column_readout_s, settings.lens and settings.lens.readout_s
    has_readout = log.image is not None or any(one is not None for one in readouts_s)
    return settings.lens is not None or settings.focal_px is not None, has_readout
