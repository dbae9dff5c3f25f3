"""Combine what the log's file, a profile and the options state. The package's first page gives their order."""

from dataclasses import dataclass, replace
from math import isfinite
from pathlib import Path

from stabilize.gyro.axis_letters import letters_to_matrix
from stabilize.gyro.errors import UsageError
from stabilize.gyro.estimate.problem import SyncSettings
from stabilize.gyro.estimate.tracks import Tracks
from stabilize.gyro.lens.camera_profile import QUANTITIES, CameraProfile, Known, without_values
from stabilize.gyro.lens.library import choose_lens, video_mode
from stabilize.gyro.lens.model import READOUT_MAX_S
from stabilize.gyro.log import GyroLog
from stabilize.gyro.log_stamps import frame_stamps
from stabilize.gyro.timing import Moment
from stabilize.notes.messages import Message, Option

from .clock import (
    at_logged_times,
    conversion_in_shift_s,
    in_real_time,
    shift_origin,
    skipped_log_s,
    stated_offset_s,
    unstamped_frames,
)
from .priors import STATED_READOUT_STD_S, priors_with_lens

EXPOSURE_MAX_S = QUANTITIES["exposure_ms"].high / 1000


@dataclass(frozen=True, slots=True)
class StatedValues:
    """What the user knows of a recording. None means unknown."""

    start_s: float | None = None
    """Seconds from the log's first sample to the middle line of the video's first frame."""
    axes: str | None = None
    """The log's axes along the image's right, down and forward, as three letters. Lower case means negated."""
    readout_s: float | None = None
    """Rolling-shutter readout time in seconds, positive from top to bottom."""
    exposure_s: float | None = None
    """Exposure time in seconds, for frame times that come without one."""

    def __post_init__(self) -> None:
        if self.start_s is not None and not isfinite(self.start_s):
            raise UsageError(Message(Option("--gyro-start"), " must be a finite number of seconds"))
        if self.readout_s is not None and not abs(self.readout_s) <= READOUT_MAX_S:
            raise UsageError(Message(Option("--readout"), f" must be within {1000 * READOUT_MAX_S:g} ms of 0"))
        if self.exposure_s is not None and not 0 <= self.exposure_s <= EXPOSURE_MAX_S:
            raise UsageError(Message(Option("--exposure"), f" must be from 0 to {1000 * EXPOSURE_MAX_S:g} ms"))
        try:
            letters_to_matrix("XYZ" if self.axes is None else self.axes)
        except ValueError as error:
            raise UsageError(Message(Option("--gyro-axes"), f" {error}, as in YxZ")) from error


@dataclass(frozen=True, slots=True)
class Recording:
    """A log, the frames of a video, and all that is known of both."""

    frames: Tracks
    log: GyroLog
    camera: CameraProfile
    """The profile at the video's size, together with the stated axes and readout time."""
    stated: StatedValues
    settings: SyncSettings
    """The priors without `camera`. They take only a starting point from it."""
    focal_px: float | None
    """The focal length that the user has given."""
    notes: tuple[str, ...] = ()
    """What the user should know of the sources, such as which profile was selected from a folder."""

    @property
    def real_time_frames(self) -> Tracks:
        """The frames without the slow motion of the profile's video mode."""
        return in_real_time(self.frames, self.log, self.camera)

    @property
    def exposure_s(self) -> float | None:
        """The exposure time of frames whose timestamps come without one; None if it is unknown."""
        if self.stated.exposure_s is None and "exposure_ms" in self.camera.values:
            return self.camera.value("exposure_ms") / 1000
        return self.stated.exposure_s

    @property
    def readout_s(self) -> float:
        """The readout time of frames whose timestamps come without one; 0 if it is unknown."""
        of_file_s = self.log.column_readout_s or self.settings.readout_s
        return self.camera.value("readout_ms", 1000 * of_file_s) / 1000


def describe_recording(
    frames: Tracks, log: GyroLog, focal_px: float | None, lens: Path | str | None, stated: StatedValues | None
) -> Recording:
    """Read the profile, and collect what is known. Raises GyroError if the profile cannot be used."""
    size, stated = (frames.width, frames.height), stated or StatedValues()
    choice = choose_lens(lens, video_mode(size, 1 / frames.interval_s, log))
    camera = _with_options(choice.camera or CameraProfile(*size), stated, log)
    if camera.value("focal_px") and camera.calibrated_lens is None:
        settings = priors_with_lens(replace(log, camera_lens=None), size, focal_px, None)
        settings = replace(settings, focal_px=focal_px or camera.value("focal_px"), k1=camera.value("k1"))
    else:
        calibrated = without_values(camera, ["readout_ms"]).lens or choice.lens
        settings = priors_with_lens(log, size, focal_px, calibrated)
    camera = camera if focal_px is None else without_values(camera, ["focal_px"])
    recording = with_frames(Recording(frames, log, camera, stated, settings, focal_px), frames)
    notes = choice.note, _unstamped_note(recording), _exposure_note(recording)
    return replace(recording, notes=tuple(filter(None, notes)))


def with_frames(recording: Recording, frames: Tracks) -> Recording:
    """Return a recording for other frames of its video, with the known log time of the first of them."""
    recording = replace(recording, frames=frames)
    return replace(recording, settings=replace(recording.settings, offset_s=_known_offset_s(recording)))


def _with_options(camera: CameraProfile, stated: StatedValues, log: GyroLog) -> CameraProfile:
    """Return all that is known of the camera, beyond what the log states."""
    if stated.axes not in (None, camera.axes):
        camera = replace(without_values(camera, ["axes"]), axes=stated.axes)
    if stated.readout_s is not None:
        values = {**camera.values, "readout_ms": Known(1000 * stated.readout_s, 1000 * STATED_READOUT_STD_S)}
        camera = replace(camera, values=values, readout_axis="columns" if log.column_readout_s else camera.readout_axis)
    if log.image is not None:  # A stabilised image has its own orientations, and shares only the lens.
        return without_values(camera, {"axes", *camera.values} - {"focal_px", "k1"})
    return camera


def _known_offset_s(recording: Recording) -> float | None:
    """Return the log time of the middle of the first frame, if more is known of it than the log's file states."""
    frames, log, camera = recording.frames, recording.log, recording.camera
    if recording.stated.start_s is not None:
        skipped_s = skipped_log_s(recording.real_time_frames, log, camera.value("drift_percent") / 100)
        return float(log.start_s + recording.stated.start_s + skipped_s)
    if "time_shift_ms" in camera.values:
        origin_s = time_shift_origin_s(recording)
        return None if origin_s is None else origin_s + camera.value("time_shift_ms") / 1000
    middle_s = stated_offset_s(frames, log, recording.exposure_s or 0.0, recording.readout_s)
    return middle_s if log.has_given_frame_times or middle_s != stated_offset_s(frames, log) else None


def time_shift_origin_s(recording: Recording) -> float | None:
    """Return the log time to which the profile's time shift is added for the first frame; None without frame times."""
    durations_s = recording.exposure_s or 0.0, recording.readout_s
    middle_s = stated_offset_s(recording.frames, recording.log, *durations_s)
    return None if middle_s is None else middle_s - conversion_in_shift_s(recording.camera, recording.log, *durations_s)


def _unstamped_note(recording: Recording) -> str | None:
    """A camera's own log may lack a frame, about which the user can do nothing."""
    count = 0 if recording.log.embedded else unstamped_frames(recording.frames, recording.log)
    if not count or at_logged_times(recording.frames, recording.log) is None:
        return None
    stamps = frame_stamps(recording.log)
    assumption = "; the first row is taken to be that of the first frame" if stamps and stamps.frame is None else ""
    return f"the frame times lack {count} of the video's frames, whose times were extrapolated{assumption}"


def _exposure_note(recording: Recording) -> Message | None:
    """Say why an exposure time that the user has supplied does not move the frames."""
    log, camera, is_stated = recording.log, recording.camera, recording.stated.exposure_s is not None
    stamps, unused = frame_stamps(log), Message(Option("--exposure"), " was not used, because ")
    if stamps is None or stamps.moment is Moment.MIDDLE or recording.stated.start_s is not None:
        return Message(unused, "the start already refers to the middle of the exposure") if is_stated else None
    if is_stated and stamps.exposure_s is not None:
        return Message(unused, "the frame times come with the exposure time of each frame")
    includes_exposure = "time_shift_ms" in camera.values and shift_origin(camera, log) == "timestamp"
    is_format_1 = camera.time_shift_from is None
    is_supplied = is_stated or (is_format_1 and stamps.exposure_s is not None)
    if is_supplied and includes_exposure and "exposure_ms" not in camera.values:
        return Message(
            "the profile does not state the exposure time that its time shift includes, so it is taken to be this "
            "clip's; if it was another, make a new profile with `stabilize gyro sync --save-profile`"
        )
    return None
