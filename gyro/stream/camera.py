"""What is known of a camera before its live video starts. `estimate.known` says which source of a value wins."""

from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np

from stabilize.gyro.arrays import Float
from stabilize.gyro.errors import SyncError
from stabilize.gyro.estimate.known.assumed import stated_seed, with_wide_lens
from stabilize.gyro.estimate.known.missing import PROFILE_ADVICE, impossible_camera_value, missing_camera_values
from stabilize.gyro.estimate.known.priors import with_known_values
from stabilize.gyro.estimate.known.sources import Recording, StatedValues, describe_recording
from stabilize.gyro.estimate.ois.model import OisModel
from stabilize.gyro.estimate.tracks import Tracks
from stabilize.gyro.lens import Lens, refocus_lens
from stabilize.gyro.lens.camera_profile import OIS_SCALE
from stabilize.gyro.lens.model import division_lens
from stabilize.gyro.log import OIS_COUNTS_PER_FRAME, GyroLog
from stabilize.gyro.log_stamps import frame_stamps
from stabilize.gyro.timing import FrameStamps, mid_exposure_s
from stabilize.notes.messages import Message, Option, join_messages


@dataclass(frozen=True, slots=True)
class StreamCamera:
    """The calibration of a camera and its gyroscope."""

    lens: Lens
    """Of the frame in square pixels."""
    mount: Float
    """(3, 3) from the log's rates to rad/s about the camera's axes."""
    readout_s: float = 0.0
    """Positive downwards or to the right."""
    by_columns: bool = False
    """Whether the shutter reads out columns instead of rows."""
    offset_s: float | None = None
    """The log's time minus a frame's `middle_s`, if that is known."""
    is_from_first_sample: bool = False
    """Whether that offset counts from the log's first sample."""
    drift: float = 0.0
    """By which the log's clock runs faster than the frames'."""
    time_scale: float = 1.0
    """Real seconds per second of the frames' timestamps."""
    timing_error_s: float = 0.0
    """RMS error of the frames' times, if neither the image nor recorded frame times correct it."""
    exposure_s: float = 0.0
    """Of frames whose timestamps come without one."""
    unit_factors: tuple[float, ...] = ()
    """The factors that other units of the rates would add to `mount`; empty if the unit is known."""
    ois_scale: Float | None = None
    """(2, 2) from logged OIS to pixels; None if such samples are to be ignored."""
    ois_shift_s: float = 0.0
    """Is added to their times."""
    ois_model: OisModel | None = None
    """Predicts OIS that is not logged."""

    def middle_s(self, stamp: FrameStamps) -> float:
        """Return the middle of the exposure of the first frame of some stamps, in real seconds."""
        return self.time_scale * float(mid_exposure_s(stamp, self.exposure_s, self.readout_s)[0])


def stream_camera(
    log: GyroLog,
    frames: Tracks,
    focal_px: float | None,
    lens: Path | str | None,
    stated: StatedValues,
    *,
    has_image: bool,
) -> StreamCamera:
    """Combine a profile, the stated values and what a log says of itself.

    Args:
        log: The start of the log, with the timestamps of the first frames if those are on its clock. Its samples are
            not used.
        frames: The size and the times of the first frames, without matches.
        focal_px: Focal length in pixels, if it is known.
        lens: Path of a camera or lens profile, or of a folder of lens profiles.
        stated: The start, axes, readout time and exposure time, where they are known.
        has_image: Whether the image is tracked. It then finds the start, and shows the rolling shutter itself.

    Raises:
        SyncError: A value is missing or impossible.
        GyroError: The profile cannot be used.
    """
    log = replace(log, image=None, needs_confirmation=log.needs_confirmation and not has_image)
    recording = describe_recording(frames, log, focal_px, lens, stated)
    _check(recording, has_image=has_image)
    profile = recording.camera
    known, settings = with_known_values(
        profile, replace(log, gyro_rad_s=np.ones_like(log.gyro_rad_s)), recording.settings
    )
    if settings.lens is None and settings.focal_px is None:
        settings = with_wide_lens(settings, frames)
    focal_px, stamps = settings.prior_focal_px(frames), frame_stamps(log)
    assert known.R_cam_gyro is not None
    camera = StreamCamera(
        refocus_lens(settings.lens, focal_px)
        if settings.lens
        else division_lens(frames.width, frames.height, focal_px, settings.k1),
        known.R_cam_gyro * known.gyro_rad_s[0, 0],  # the profile's unit may have scaled these rates
        known.column_readout_s or settings.readout_s,
        bool(known.column_readout_s),
        drift=settings.drift if stamps is None else 0.0,
        time_scale=profile.value("time_scale", 1.0) if stamps is None else 1.0,
        timing_error_s=profile.value("timestamp_error_ms") / 1000 if stamps is None and not has_image else 0.0,
        exposure_s=recording.exposure_s or 0.0,
        unit_factors=tuple(factor for _, factor in known.possible_units),
        ois_scale=_ois_scale(recording) if log.may_have_ois else None,
        ois_shift_s=profile.value("ois_time_shift_ms") / 1000,
        ois_model=settings.ois_model if settings.ois_model and settings.ois_model.gain else None,
    )
    first_middle_s = 0.0 if stamps is None else camera.middle_s(stamps)
    if stated.start_s is not None:
        return replace(camera, offset_s=stated.start_s - log.lead_s - first_middle_s, is_from_first_sample=True)
    if settings.offset_s is None and log.first_frame_s is None:
        return camera
    offset_s = stated_seed(frames, known, settings).offset_s - first_middle_s
    # A camera that logs its own frame times has its OIS on their clock, and only the rates are delayed.
    ois_delay_s = 0.0 if log.mid_frame_time_s is None else offset_s
    return replace(camera, offset_s=offset_s, ois_shift_s=camera.ois_shift_s + ois_delay_s)


def _check(recording: Recording, *, has_image: bool) -> None:
    log = recording.log
    if log.camera_stabilization:
        raise SyncError(f"{log.camera_stabilization_name} was on, so the log does not show the motion of the image")
    if (reason := impossible_camera_value(recording)) is not None:
        raise SyncError(reason)
    missing = missing_camera_values(recording, needs_readout=not has_image)
    advice = Message("; ", PROFILE_ADVICE, ", for ", Option("--lens")) if missing else ""
    is_timed = recording.settings.offset_s is not None or (log.first_frame_s is not None and not log.needs_confirmation)
    if not (has_image or is_timed):
        missing.insert(0, Message("the start (", Option("--gyro-start"), " or ", Option("--frame-times"), ")"))
    if missing:
        raise SyncError(
            Message(
                "live video" if has_image else Option("--flow", "none"), " needs ", join_messages(", ", missing), advice
            )
        )


def _ois_scale(recording: Recording) -> Float:
    """Samples that neither their log nor the profile describes are in pixels."""
    log, profile = recording.log, recording.camera
    if log.ois is not None:
        return np.diag(np.divide((profile.width, profile.height), OIS_COUNTS_PER_FRAME))
    if (log.raw_ois is not None and log.raw_ois.is_in_pixels) or any(name not in profile.values for name in OIS_SCALE):
        return np.eye(2)
    return np.reshape([profile.value(name) for name in OIS_SCALE], (2, 2))
