"""Say what a recording lacks for using its log without the image."""

from pathlib import Path

import numpy as np

from stabilize.gyro.estimate.problem import SyncSettings
from stabilize.gyro.estimate.tracks import Tracks
from stabilize.gyro.log import GyroLog
from stabilize.notes.messages import Message, Option, join_messages

from .clock import at_logged_times
from .priors import lacks_ois_scale, table_readout_s, with_known_values
from .sources import Recording

READOUT_MIN_S, FOCAL_MIN_LONG_SIDES = 1e-4, 0.12
PROFILE_ADVICE = "`stabilize gyro sync --save-profile` makes a camera profile from a clear clip"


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
        table = Path(log.beside[-1]).name if log.has_given_frame_times and log.beside else "the log"
        counts = f"has the times of only {len(log.frame_time_s)} frames, but {len(frames.time_s)} are to be stabilised"
        return Message(f"{table} {counts}: check that it is this video's, or stop earlier with ", Option("--end"))
    earliest_s, offset_s = log.time_s[0] - recording.real_time_frames.time_s[-1], recording.settings.offset_s or 0.0
    if stated.start_s is not None and not earliest_s < offset_s < log.time_s[-1]:
        lasting = f"the log lasts {np.ptp(log.time_s):.1f} s, and does not cover the video with "
        return Message(lasting, Option("--gyro-start", stated.start_s), ", which is in seconds from its first sample")
    return impossible_camera_value(recording)


def impossible_camera_value(recording: Recording) -> Message | None:
    """Describe a readout time or focal length that no camera has."""
    frames, stated = recording.frames, recording.stated
    if stated.readout_s and abs(stated.readout_s) < READOUT_MIN_S:
        return Message(Option("--readout"), " is too short for a rolling shutter: give it in milliseconds, or 0")
    focal_px = recording.settings.prior_focal_px(frames)
    if focal_px < FOCAL_MIN_LONG_SIDES * max(frames.width, frames.height):
        return Message(f"a focal length of {focal_px:g} is too short for these frames: give it in pixels, not in mm")
    return None


def _missing_values(recording: Recording) -> Message | None:
    log = recording.log
    missing = missing_camera_values(recording)
    advice = Message("; ", PROFILE_ADVICE, ", for ", Option("--lens")) if missing else ""
    is_timed = log.first_frame_s is not None and not log.needs_confirmation
    if not is_timed and recording.settings.offset_s is None:
        missing.insert(0, Message("the start (", Option("--gyro-start"), " or ", Option("--frame-times"), ")"))
    if not missing:
        return None
    doubt = "the timing and axes in this format are not verified for all cameras; " * log.needs_confirmation
    return Message(doubt, "to use the log without the image, give ", join_messages(", ", missing), advice)


def missing_camera_values(recording: Recording, *, needs_readout: bool = True) -> list[Message]:
    """Name the values of the camera that nothing states, each with its option."""
    log, settings = with_known_values(recording.camera, recording.log, recording.settings)
    has_axes = recording.camera.axes is not None or (log.R_cam_gyro is not None and not log.needs_confirmation)
    has_lens, has_readout = has_lens_and_readout(recording.frames, log, settings)
    has_defaults = log.format == "gpmf"  # the cameras that `with_wide_lens` describes
    has_ois_scale = not lacks_ois_scale(recording.camera, log)
    needs = [
        (has_axes or log.image is not None, Message("the axes (", Option("--gyro-axes"), ")")),
        (has_lens or has_defaults, Message("the focal length (", Option("--focal"), ")")),
        (has_readout or has_defaults or not needs_readout, Message("the readout time (", Option("--readout"), ")")),
        (has_ois_scale, Message("the scale of the OIS samples")),
    ]
    return [value for is_known, value in needs if not is_known]


def has_lens_and_readout(frames: Tracks, log: GyroLog, settings: SyncSettings) -> tuple[bool, bool]:
    """Return whether the focal length is known, and whether the readout time is."""
    of_table_s = table_readout_s(log, frames.width, frames.height)
    readouts_s = log.readout_s, log.column_readout_s, settings.lens and settings.lens.readout_s, of_table_s
    has_readout = log.image is not None or any(one is not None for one in readouts_s)
    return settings.lens is not None or settings.focal_px is not None, has_readout
