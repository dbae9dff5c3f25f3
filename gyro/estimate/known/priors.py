"""Turn a known lens, a log's metadata and a camera profile into the priors of a synchronisation."""

from dataclasses import replace
from pathlib import Path

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize.gyro.axis_letters import letters_to_matrix
from stabilize.gyro.errors import UsageError
from stabilize.gyro.estimate.ois.detection import LENS_STD, TYPICAL_LENS
from stabilize.gyro.estimate.ois.model import OisModel
from stabilize.gyro.estimate.ois.shift import merge_repeated_samples
from stabilize.gyro.estimate.problem import SyncSettings
from stabilize.gyro.lens import Lens, refocus_lens, resize_lens
from stabilize.gyro.lens.camera_profile import MISALIGNMENT, OIS_MODEL, OIS_SCALE, CameraProfile
from stabilize.gyro.lens.library import check_lens, choose_lens, video_mode
from stabilize.gyro.log import OIS_COUNTS_PER_FRAME, Float, GyroLog, OisLog
from stabilize.gyro.log_stamps import frame_stamps
from stabilize.gyro.readers.options import GUESSED_GYRO_UNITS, unit_scale

FOCAL_MAX_PX = 1e6
# Prior standard deviations: profiles and stated readout times are measured values, not truth.
PROFILE_FOCAL_REL_STD = 0.02
STATED_READOUT_STD_S = 0.002
# The errors of matches are correlated, so a fit trusts them about this many times too much. The standard deviation of
# a known value is divided by as much, or else two seconds of video would outweigh a calibration.
OVERCONFIDENCE = 10.0
STD_MIN = 1e-6  # keeps an exact value among the parameters that a fit reports


def check_priors(focal_px: float | None, lens: Path | str | None, size: tuple[int, int] | None = None) -> None:
    """Validate a focal length and a lens profile before the video is analysed.

    Args:
        focal_px: Focal length in pixels, or None.
        lens: Path of a lens profile or of a folder of profiles, or None.
        size: Frame size (width, height) in pixels that the profile must fit, if it is known.

    Raises:
        UsageError: The focal length is outside 1 to 1,000,000 pixels.
        InputError: The lens profile cannot be read.
        LensError: The lens profile is unusable.
    """
    if focal_px is not None and not 1 <= focal_px <= FOCAL_MAX_PX:
        raise UsageError(f"a focal length of {focal_px} pixels is out of range; give 1 to 1000000")
    if lens is not None:
        check_lens(lens, size)


def prior_settings(
    log: GyroLog, size: tuple[int, int], focal_px: float | None = None, lens: Path | str | None = None
) -> SyncSettings:
    """Build the priors of a synchronisation from the known lens and readout time.

    Args:
        log: The log, which may state a lens and a readout time.
        size: Frame size (width, height) in pixels.
        focal_px: Focal length in pixels. It overrides that of the lens, whose distortion is still used.
        lens: Path of a lens profile, or of a folder to select one from. It overrides the lens that the log states.

    Returns:
        Settings for `synchronize`.

    Raises:
        GyroError: The focal length or the profile is invalid; see `check_priors`.
    """
    return priors_with_lens(log, size, focal_px, choose_lens(lens, video_mode(size, None, log)).lens)


def priors_with_lens(log: GyroLog, size: tuple[int, int], focal_px: float | None, lens: Lens | None) -> SyncSettings:
    """Return `prior_settings` for a profile that has been read."""
    check_priors(focal_px, None)
    settings = SyncSettings()
    if focal_px is not None:
        settings = SyncSettings(focal_px=focal_px, focal_rel_std=PROFILE_FOCAL_REL_STD)
    readout_s = log.readout_s
    known = log.camera_lens if lens is None else lens
    if known is not None:
        profile = resize_lens(known, *size)
        if focal_px is not None:
            profile = refocus_lens(profile, focal_px)
        settings = replace(settings, lens=profile, focal_rel_std=PROFILE_FOCAL_REL_STD)
        readout_s = profile.readout_s if readout_s is None else readout_s
    if readout_s is None:
        return replace(settings, readout_s=table_readout_s(log, *size) or 0.0)
    is_global = lens is not None and lens.readout_s == readout_s == 0
    if log.format == "gpmf" and readout_s == 0 and log.camera_stabilization is False and not is_global:
        return settings  # the in-camera correction is an assumption, so keep the wide default prior around 0
    return replace(settings, readout_s=readout_s, readout_std_s=0.0 if is_global else STATED_READOUT_STD_S)


def table_readout_s(log: GyroLog, width: int, height: int) -> float | None:
    """Return the readout time in a table of frame times, if there is one and its direction can be assumed.

    It is that of the whole sensor, of which a wide video shows fewer lines, so it is only the start of a fit. The
    lines of the sensor are not the rows of a portrait video.
    """
    stamps = frame_stamps(log) if log.has_given_frame_times else None
    if stamps is None or stamps.readout_s is None or width < height:
        return None
    return float(np.median(stamps.readout_s))


def mount_of(camera: CameraProfile) -> Float | None:
    """Return the orthogonal matrix (3, 3) from the log's axes to the camera's, if it is known."""
    if camera.axes is None:
        return None
    misalignment = Rotation.from_rotvec([camera.value(name) for name in MISALIGNMENT], degrees=True)
    return np.asarray(misalignment.as_matrix() @ letters_to_matrix(camera.axes))


def with_known_values(camera: CameraProfile, log: GyroLog, settings: SyncSettings) -> tuple[GyroLog, SyncSettings]:
    """Put known values in the place of those that the log states, and make them the priors."""

    def prior_std(name: str, unit: float = 1.0) -> float:
        return max(unit * camera.values[name].std / OVERCONFIDENCE, STD_MIN)

    if camera.gyro_unit is not None and log.possible_units:
        log = _in_unit(log, camera.gyro_unit)
    if focal_px := camera.value("focal_px"):
        settings = replace(settings, focal_px=focal_px, focal_rel_std=prior_std("focal_px", 1 / focal_px))
    if "k1" in camera.values and settings.lens is None:
        settings = replace(settings, k1=camera.value("k1"), k1_std=prior_std("k1"))
    if "readout_ms" in camera.values:
        readout_s, axis = camera.value("readout_ms") / 1000, camera.readout_axis
        rows_s, columns_s = (readout_s, None) if axis == "rows" else (None, readout_s)
        log, std_s = replace(log, readout_s=rows_s, column_readout_s=columns_s), prior_std("readout_ms", 1e-3)
        settings = replace(settings, readout_s=rows_s or 0.0, readout_std_s=std_s, readout_axis=axis)
    if (mount := mount_of(camera)) is not None:
        improper, unknown_rad = bool(np.linalg.det(mount) < 0), settings.stated_rotation_std_rad
        std_rad = max(prior_std(name, np.pi / 180) if name in camera.values else unknown_rad for name in MISALIGNMENT)
        log, rotation = replace(log, R_cam_gyro=mount), Rotation.from_matrix(-mount if improper else mount)
        settings = replace(settings, R_cam_gyro=rotation, improper=improper, stated_rotation_std_rad=std_rad)
    if "ois_gain" in camera.values and log.may_have_ois and log.ois is None and log.raw_ois is None:
        model = _ois_model(camera)
        units = 1, 1 / model.centring_s[0], 1 / model.centring_s[1], 1 / np.degrees(model.stroke_rad), 1e-3
        ois_std = tuple(
            min(prior_std(name, unit), usual) if name in camera.values else usual
            for name, unit, usual in zip(OIS_MODEL, units, LENS_STD, strict=True)
        )
        settings = replace(settings, ois_model=model, ois_std=ois_std if model.gain else settings.ois_std)
    return log, replace(settings, drift=camera.value("drift_percent") / 100)


def _in_unit(log: GyroLog, unit: str) -> GyroLog:
    """Return a log whose unit the reader has guessed, with its rates in the unit that a profile states."""
    for name, factor in log.possible_units:
        if name in GUESSED_GYRO_UNITS:
            to_unit = factor * (unit_scale(unit, GUESSED_GYRO_UNITS) / GUESSED_GYRO_UNITS[name])
            return replace(log, gyro_rad_s=to_unit * log.gyro_rad_s, possible_units=())
    return log


def ois_values(model: OisModel) -> tuple[float, ...]:
    """Return the parameters of a model in the order and the units of `OIS_MODEL`."""
    return model.gain, *model.centring_s, float(np.degrees(model.stroke_rad)), 1000 * model.delay_s


def _ois_model(camera: CameraProfile) -> OisModel:
    gain, across_s, down_s, stroke_deg, delay_ms = map(camera.value, OIS_MODEL, ois_values(TYPICAL_LENS), strict=True)
    return OisModel(gain, (across_s, down_s), float(np.radians(stroke_deg)), delay_ms / 1000)


def lacks_ois_scale(camera: CameraProfile, log: GyroLog) -> bool:
    """Whether the log has OIS samples whose scale neither it nor the profile gives."""
    raw = log.raw_ois
    return raw is not None and not raw.is_in_pixels and any(name not in camera.values for name in OIS_SCALE)


def with_known_ois_scale(camera: CameraProfile, log: GyroLog) -> GyroLog:
    """Convert OIS samples without looking at the video. They stay in `raw_ois` if their scale is unknown."""
    raw = log.raw_ois
    if raw is None or lacks_ois_scale(camera, log):
        return log
    time_s, shift_px = merge_repeated_samples(raw.time_s, raw.position)
    if not raw.is_in_pixels:
        px_per_unit = np.reshape([camera.value(name) for name in OIS_SCALE], (2, 2))
        shift_px = (shift_px - shift_px.mean(axis=0)) @ px_per_unit.T
    counts = shift_px * OIS_COUNTS_PER_FRAME / (camera.width, camera.height)
    return replace(log, raw_ois=None, ois=OisLog(time_s + camera.value("ois_time_shift_ms") / 1000, counts))
