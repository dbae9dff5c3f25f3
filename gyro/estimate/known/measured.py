"""The camera profile that one synchronisation measures. It leaves out what the clip did not determine."""

import hashlib

import numpy as np

from stabilize.gyro.axis_letters import split_mount
from stabilize.gyro.estimate.compare import Match
from stabilize.gyro.estimate.model import OIS, PARAMETERS
from stabilize.gyro.estimate.ois.detection import TYPICAL_LENS
from stabilize.gyro.estimate.result import SyncResult, signed_mount, zooms
from stabilize.gyro.lens.camera_profile import MISALIGNMENT, OIS_MODEL, QUANTITIES, CameraProfile, Clip, Known
from stabilize.gyro.log import GyroLog
from stabilize.gyro.log_stamps import frame_stamps
from stabilize.gyro.timing import Moment, mid_exposure_s

from .clock import shift_origin
from .priors import ois_values
from .sources import EXPOSURE_MAX_S, Recording, time_shift_origin_s

# A value counts as determined up to this standard error, which is about a third of its spread among cameras.
FOCAL_REL_STD_MAX, AXES_STD_MAX_DEG, OIS_REL_STD_MAX = 0.12, 15.0, 0.6
# With OIS, focal length and gain are each uncertain, but the image motion that they predict together is not.
OIS_FOCAL_REL_STD_MAX = 0.35
STD_MAX = {"k1": 0.06, "readout_ms": 7.0, "ois_delay_ms": 2.0} | dict.fromkeys(MISALIGNMENT, 2.0)
# OIS cancels most of the pitch and yaw that show the mount's angle about the optical axis, and errors of its estimate
# bias that angle. This is the error from one second of video: 2 s of a running phone give -5 to 7 degrees for a true 0.
OIS_ROLL_STD_DEG = 5.5
SIGMAS = 3.0  # A value that is this many standard errors from 0 is better than none, whatever its error.
TIME_SHIFT_MAX_S = 0.25  # a larger difference from the stated time belongs to an edited clip, not to the camera
INFERRED_EXPOSURE_STD_S = 0.006  # an exposure time that is inferred from a shift includes twice the gyroscope's delay
TIMESTAMP_ERROR_MIN_MS = 1.0  # many containers round timestamps by as much
TIMESTAMP_ERROR_REL_STD = 0.5  # the error wanders slowly, so a clip holds only a few independent samples of it
IDENTIFYING_SAMPLES = 100_000
# Independent measurements of this many values agree within so many standard errors in under 1 of 1,000 cases.
REPEATED_VALUES_MIN, REPEATED_SIGMAS = 4, 0.25


def measured_profile(match: Match, recording: Recording) -> CameraProfile:
    """Return what an accepted synchronisation has measured. Its time shift counts like that of the known profile."""
    sync, lens = match.sync, match.settings.lens
    values = _timing(match, recording) | _ois(sync) | dict(match.ois_calibration)
    focal_std_max_px = sync.focal_px * (OIS_FOCAL_REL_STD_MAX if sync.ois_model else FOCAL_REL_STD_MAX)
    if sync.std.get("focal_px", 0.0) < focal_std_max_px and not zooms(sync.evidence):
        values["focal_px"] = Known(sync.focal_px, sync.std.get("focal_px", 0.0))
        if lens is None:
            values["k1"] = Known(sync.k1, sync.std.get("k1", 0.0))
    axes, misalignment_deg = split_mount(signed_mount(sync))
    rotation_std_deg = np.degrees([sync.std.get(f"rotation_{axis}", 0.0) for axis in "xyz"]).tolist()
    has_axes = 0 < max(rotation_std_deg) < AXES_STD_MAX_DEG and not match.of_image
    if has_axes:
        if sync.ois_model:
            rotation_std_deg[2] = float(np.hypot(rotation_std_deg[2], OIS_ROLL_STD_DEG / np.sqrt(tracked_s(match))))
        values.update(zip(MISALIGNMENT, map(Known, misalignment_deg, rotation_std_deg, strict=True), strict=True))
    held = {"readout_ms" if name == "readout_s" else name for name in sync.unobservable}  # they repeat their priors
    values = {name: known for name, known in values.items() if name not in held and _is_determined(name, known)}
    has_shift = "time_shift_ms" in values
    if has_shift and (exposure := _exposure_ms(match, recording, values["time_shift_ms"].value / 1000)) is not None:
        values["exposure_ms"] = exposure
    return CameraProfile(
        match.tracks.width,
        match.tracks.height,
        values,
        axes if has_axes else None,
        sync.readout_axis,
        lens,
        _unit(recording.log, match.log),
        shift_origin(recording.camera, recording.log) if has_shift else None,
        (_clip(match, recording.log),),
    )


def tracked_s(match: Match) -> float:
    """Return the duration of the frame pairs that have matches, and at least that of one pair."""
    return max(len(np.unique(match.tracks.pair)), 1) * match.tracks.interval_s


def contains_clip(profile: CameraProfile, measured: CameraProfile) -> bool:
    """Whether a profile was made from the clip of a measurement. Using that twice would understate every error.

    A profile of format 1 lists no clips. It is recognised by values that agree far better than their errors allow.
    """
    if profile.clips:
        return any(known.overlaps(clip) for known in profile.clips for clip in measured.clips)
    pairs = [(known, measured.values[name]) for name, known in profile.values.items() if name in measured.values]
    is_repeated = [abs(known.value - again.value) < REPEATED_SIGMAS * known.std for known, again in pairs]
    return len(pairs) >= REPEATED_VALUES_MIN and all(is_repeated)


def _clip(match: Match, log: GyroLog) -> Clip:
    """Identify a clip by the part of the log that it shows. The directions of changes do not depend on the unit."""
    is_rising = np.diff(log.gyro_rad_s[:IDENTIFYING_SAMPLES], axis=0) > 0
    digest = hashlib.sha256(np.packbits(is_rising).tobytes()).hexdigest()[:12]
    from_s, to_s = match.sync.log_time(match.tracks.time_s[[0, -1]]) - log.time_s[0]
    return Clip(digest, round(float(from_s), 2), round(float(to_s), 2))


def unit_factor(given: GyroLog, corrected: GyroLog) -> float:
    """Return the factor by which a synchronisation has corrected the rates of a log."""
    return float(np.linalg.norm(corrected.gyro_rad_s) / (np.linalg.norm(given.gyro_rad_s) or 1.0))


def _unit(given: GyroLog, corrected: GyroLog) -> str | None:
    """Name the unit that the synchronisation has chosen; None if the log states its own."""
    factor = unit_factor(given, corrected)
    return next((name for name, one in given.possible_units if np.isclose(one, factor, atol=0)), None)


def _is_determined(name: str, known: Known) -> bool:
    """A standard error of 0 belongs to a value that the fit has assumed."""
    is_possible = QUANTITIES[name].low <= known.value <= QUANTITIES[name].high
    return is_possible and 0 < known.std < max(STD_MAX.get(name, np.inf), abs(known.value) / SIGMAS)


def _exposure_ms(match: Match, recording: Recording, shift_s: float) -> Known | None:
    """Return the exposure time at which a measured time shift holds; None if it does not matter or is unknown."""
    stamps, camera = frame_stamps(recording.log), recording.camera
    if "exposure_ms" in camera.values:
        return camera.values["exposure_ms"]
    if stamps is None or stamps.moment is Moment.MIDDLE:
        return None
    if stamps.exposure_s is not None:
        return Known(1000 * min(float(np.median(stamps.exposure_s)), EXPOSURE_MAX_S))
    if recording.exposure_s is not None:
        return Known(1000 * recording.exposure_s)
    if shift_origin(camera, recording.log) == "middle":
        return None
    # On a shared clock, the shift consists mostly of the conversion, which therefore shows the exposure time.
    readout_part_s = float(np.median(mid_exposure_s(stamps, 0.0, match.sync.readout_s) - stamps.time_s))
    exposure_s = (shift_s - readout_part_s) / stamps.moment.value
    possible_s = float(np.clip(exposure_s, 0, min(match.tracks.interval_s, EXPOSURE_MAX_S)))
    is_possible = abs(exposure_s - possible_s) < INFERRED_EXPOSURE_STD_S
    return Known(1000 * possible_s, 1000 * INFERRED_EXPOSURE_STD_S) if is_possible else None


def _timing(match: Match, recording: Recording) -> dict[str, Known]:
    sync = match.sync
    values = {"readout_ms": Known(1000 * sync.readout_s, 1000 * sync.std.get("readout_s", 0.0))}
    stated_s = time_shift_origin_s(recording)
    if stated_s is not None and abs(sync.offset_s - stated_s) < TIME_SHIFT_MAX_S:
        values["time_shift_ms"] = Known(1000 * (sync.offset_s - stated_s), 1000 * sync.std.get("offset_s", 0.0))
    if match.timestamp_s is not None and match.log.frame_time_s is None:
        captured_s, stamped_s = np.diff(match.capture_s), np.diff(match.timestamp_s)
        scale = float(np.median(captured_s / stamped_s))
        if captured_s.all() and abs(scale - 1) > match.settings.max_drift:
            values["time_scale"] = Known(scale * (1 + sync.drift), scale * sync.std.get("drift", 0.0))
        else:
            scale = 1.0
        # The error counts from the first frame, because that is the one whose time a user states.
        error_ms = 1000 * float(np.sqrt(np.mean(np.cumsum(captured_s - scale * stamped_s) ** 2)))
        if error_ms > TIMESTAMP_ERROR_MIN_MS:
            values["timestamp_error_ms"] = Known(error_ms, TIMESTAMP_ERROR_REL_STD * error_ms)
    # Where capture times were corrected, the drift is a property of this clip alone.
    is_on_video_clock = match.timestamp_s is not None and np.array_equal(match.capture_s, match.timestamp_s)
    if is_on_video_clock and abs(sync.drift) > SIGMAS * sync.std.get("drift", 0.0):
        values["drift_percent"] = Known(100 * sync.drift, 100 * sync.std.get("drift", 0.0))
    return values


def _ois(sync: SyncResult) -> dict[str, Known]:
    """A clip in which no OIS was detected does not show that the camera has none."""
    if sync.ois_model is None:
        return {}
    gain, across_s, down_s, stroke_deg, delay_ms = ois_values(sync.ois_model)
    gain_std, mean_std, ratio_std, stroke_std, delay_std_s = (sync.std.get(name, 0.0) for name in PARAMETERS[OIS])
    values = {"ois_gain": Known(gain, gain_std), "ois_delay_ms": Known(delay_ms, 1000 * delay_std_s)}
    centring_std = float(np.hypot(mean_std, ratio_std))
    relative = (across_s, centring_std), (down_s, centring_std), (stroke_deg, stroke_std)
    typical = dict(zip(OIS_MODEL, ois_values(TYPICAL_LENS), strict=True))
    for name, (value, relative_std) in zip(OIS_MODEL[1:4], relative, strict=True):
        # The typical value would replace one that is left out, and the gain was not fitted with that.
        if relative_std < max(OIS_REL_STD_MAX, abs(np.log(value / typical[name]))):
            values[name] = Known(value, value * relative_std)
    return values
