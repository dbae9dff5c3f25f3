"""Turn known values into the priors of a synchronisation.

An option takes precedence over a profile, and a profile over the log's file. Options are merged into the profile, so
all later steps treat both alike.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from math import isfinite

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize.gyro.axis_letters import letters_to_matrix
from stabilize.gyro.errors import UsageError
from stabilize.gyro.lens.camera_profile import MISALIGNMENT, OIS_MODEL, OIS_SCALE, CameraProfile, Known, without_values
from stabilize.gyro.lens.model import READOUT_MAX_S
from stabilize.gyro.log import OIS_COUNTS_PER_FRAME, Float, GyroLog, OisLog
from stabilize.text.messages import Message, Option

from .ois import merge_repeated_samples
from .ois_detection import LENS_STD, TYPICAL_LENS
from .ois_model import OisModel
from .priors import STATED_READOUT_STD_S
from .problem import SyncSettings

# The errors of matches are correlated, so a fit trusts them about this many times too much. The standard deviation of
# a known value is divided by as much, or else two seconds of video would outweigh a calibration.
OVERCONFIDENCE = 10.0
STD_MIN = 1e-6  # keeps an exact value among the parameters that a fit reports


@dataclass(frozen=True, slots=True)
class StatedValues:
    """What the user knows of a recording. None means unknown."""

    start_s: float | None = None
    """Seconds from the log's first sample to the middle line of the video's first frame."""
    axes: str | None = None
    """The log's axes along the image's right, down and forward, as three letters. Lower case means negated."""
    readout_s: float | None = None
    """Rolling-shutter readout time in seconds, positive from top to bottom."""

    def __post_init__(self) -> None:
        if self.start_s is not None and not isfinite(self.start_s):
            raise UsageError(Message(Option("--gyro-start"), " must be a finite number of seconds"))
        if self.readout_s is not None and not abs(self.readout_s) <= READOUT_MAX_S:
            raise UsageError(Message(Option("--readout"), f" must be within {1000 * READOUT_MAX_S:g} ms of 0"))
        try:
            letters_to_matrix("XYZ" if self.axes is None else self.axes)
        except ValueError as error:
            raise UsageError(Message(Option("--gyro-axes"), f" {error}, as in YxZ")) from error


def with_stated(camera: CameraProfile, stated: StatedValues, log: GyroLog) -> CameraProfile:
    """Return all that is known of the camera, beyond what the log states."""
    if stated.axes not in (None, camera.axes):
        camera = replace(without_values(camera, ["axes"]), axes=stated.axes)
    if stated.readout_s is not None:
        values = {**camera.values, "readout_ms": Known(1000 * stated.readout_s, 1000 * STATED_READOUT_STD_S)}
        camera = replace(camera, values=values, readout_axis="columns" if log.column_readout_s else camera.readout_axis)
    if log.image is not None:  # A stabilised image has its own orientations, and shares only the lens.
        return without_values(camera, {"axes", *camera.values} - {"focal_px", "k1"})
    return camera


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

    if factor := dict(log.possible_units).get(camera.gyro_unit or ""):
        log = replace(log, gyro_rad_s=factor * log.gyro_rad_s, possible_units=())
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


def ois_values(model: OisModel) -> tuple[float, ...]:
    """Return the parameters of a model in the order and the units of `OIS_MODEL`."""
    return model.gain, *model.centring_s, float(np.degrees(model.stroke_rad)), 1000 * model.delay_s


def _ois_model(camera: CameraProfile) -> OisModel:
    gain, across_s, down_s, stroke_deg, delay_ms = map(camera.value, OIS_MODEL, ois_values(TYPICAL_LENS))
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
