"""Lens profiles: Gyroflow's JSON, EuRoC's and Kalibr's YAML, OpenCV's YAML, XML and JSON."""

import json
from collections.abc import Iterable
from math import isfinite
from pathlib import Path
from typing import TYPE_CHECKING, Any

import msgspec
import numpy as np

from stabilize.files import read_text, write_text
from stabilize.gyro.arrays import Float
from stabilize.gyro.axis_letters import split_mount
from stabilize.gyro.errors import GyroError, LensError, file_errors
from stabilize.gyro.lens.camera_file import is_camera_profile, parse_camera_profile
from stabilize.gyro.lens.camera_profile import MISALIGNMENT, CameraProfile, Known
from stabilize.gyro.lens.fitting import ProfileContents, fit_to_frames
from stabilize.gyro.lens.model import MAX_SIDE, MODELS, Lens
from stabilize.gyro.lens.modes import VideoMode, mode_for

if TYPE_CHECKING:
    from stabilize.gyro.keyed_files import Value

MAX_BYTES = 1 << 22
MESSAGE_TEXT_MAX = 60  # characters of a file that a message quotes
OWN_VERSION = "stabilize"  # what `save_lens` states as its program
NEGLIGIBLE_K1 = 1e-9  # keeps an equidistant lens a fisheye in Gyroflow, which takes zeros for no distortion
KALIBR_STD_DEG, KALIBR_STD_MS = 0.5, 1.0  # assumed, because its files state no uncertainty
TRANSFORM_TOLERANCE = 0.02  # accepts a rotation matrix that is rounded to two decimals
MALFORMED = (KeyError, TypeError, ValueError, IndexError, AttributeError, ArithmeticError, RecursionError)
# The keys of Kalibr, OpenVINS and EuRoC for the transform between IMU and camera, and its direction. EuRoC's maps the
# sensor to the body, whose frame is that of the IMU.
_MAPS_IMU_TO_CAMERA = {"T_cam_imu": True, "T_imu_cam": False, "T_BS": False}
_UNSUPPORTED_CAMERA_MODELS = ("omni", "ds", "eucm")  # Kalibr's unified, double sphere and extended unified models
_GYROFLOW_MODELS = {"": "opencv_fisheye", "opencv_fisheye": "opencv_fisheye", "opencv_standard": "polynomial"}
_YAML_MODELS = {
    "radial-tangential": "polynomial",
    "radtan": "polynomial",
    "plumb_bob": "polynomial",
    "equidistant": "opencv_fisheye",
    "fisheye": "opencv_fisheye",
    "none": "pinhole",
}


class _Size(msgspec.Struct):
    w: float
    h: float


class _FisheyeParams(msgspec.Struct):
    camera_matrix: list[list[float]]
    distortion_coeffs: list[float] | None = None


class _GyroflowNumbers(msgspec.Struct):
    """The numbers that a lens is made of. Gyroflow writes null for those that it does not know."""

    calib_dimension: _Size
    fisheye_params: _FisheyeParams
    input_horizontal_stretch: float | None = None
    input_vertical_stretch: float | None = None
    crop: float | None = None
    frame_readout_time: float | None = None


def load_lens(path: Path | str, video: VideoMode | None = None) -> Lens:
    """Read a lens profile.

    Args:
        path: A camera profile, Gyroflow JSON, EuRoC or Kalibr YAML, or OpenCV YAML, XML or JSON.
        video: The video's mode, which selects one of a Gyroflow profile's `compatible_settings`; None for the mode
            that was calibrated.

    Returns:
        The lens, at the frame size of the profile; see `resize_lens`. A camera profile, and a profile that was rotated
        because only one of it and `video` is in portrait orientation, give the lens at the video's size.

    Raises:
        InputError: The file cannot be read.
        LensError: The file is not a usable profile, or cannot be fitted to the frames of `video`.
    """
    lens, _ = load_profile(path, video)
    if lens is None:
        raise LensError(f"{Path(path).name}: the camera profile has no focal length")
    return lens


def load_profile(path: Path | str, video: VideoMode | None = None) -> tuple[Lens | None, CameraProfile | None]:
    """Return the lens of a file, and what else it states of the camera, at the video's size. Raises as `load_lens`."""
    contents = read_profile(path, video)
    return contents.lens, contents.camera


def read_profile(path: Path | str, video: VideoMode | None = None) -> ProfileContents:
    """Read a profile of any format, and fit it to the frames of a video. Raises as `load_lens`."""
    path = Path(path)
    with file_errors():
        text = read_text(path, MAX_BYTES, "lens profile")
    try:
        contents = _parse_profile(path, text, video)
        return contents if video is None else fit_to_frames(contents, video.width, video.height)
    except MALFORMED as error:
        raise LensError(f"{path.name}: not a lens profile of a known format ({_describe(error)})") from error
    except GyroError as error:
        raise LensError(f"{path.name}: {error}") from error


def _describe(error: Exception) -> str:
    """Say what is wrong with a malformed profile, in terms of the file."""
    if isinstance(error, KeyError):
        return f"it has no key {error}"
    if isinstance(error, (TypeError, AttributeError)):
        return "a value is null or has the wrong type"
    return str(error).replace("$.", "")[: 2 * MESSAGE_TEXT_MAX]


def _parse_profile(path: Path, text: str, video: VideoMode | None) -> ProfileContents:
    """Return what a file states, at its own frame size. `video` only selects one of a Gyroflow profile's modes."""
    from stabilize.gyro.keyed_files import parse_keys  # loaded on demand: few runs have a profile

    if is_camera_profile(path, text):
        camera = parse_camera_profile(text)
        return ProfileContents(camera.lens, camera, is_for_one_mode=True)
    keys = parse_keys(text)
    if "fisheye_params" in keys:
        msgspec.convert(keys, _GyroflowNumbers, strict=False)  # its error names the key
        return ProfileContents(_from_gyroflow(keys if video is None else mode_for(keys, video), path.stem))
    first_camera = keys.get("cam0")
    keys = first_camera if isinstance(first_camera, dict) else keys
    return _with_imu_calibration(keys, _from_calibration_tool(keys, path.stem))


def save_lens(
    lens: Lens,
    path: Path | str,
    rms_px: float | None = None,
    inputs: Iterable[Path | str] = (),
    overwrite: bool = False,
) -> None:
    """Write a lens profile as Gyroflow JSON.

    Args:
        lens: The lens.
        path: Output file.
        rms_px: Reprojection error of the calibration to record, in pixels.
        inputs: Files that must never be overwritten.
        overwrite: Whether to replace an existing file.

    Raises:
        UsageError: `path` is one of the `inputs`.
        OutputError: The file cannot be written, or it exists and `overwrite` is false.
    """
    profile = gyroflow_profile(lens, rms_px)
    with file_errors():
        write_text(path, json.dumps(profile, indent=2, allow_nan=False) + "\n", inputs, overwrite)


def gyroflow_profile(lens: Lens, rms_px: float | None = None) -> dict[str, Any]:
    """Return a lens as Gyroflow has it in its profiles and projects."""
    model = "opencv_fisheye" if lens.model == "opencv_fisheye" else "opencv_standard"
    size = {"w": lens.width, "h": lens.height}
    coefficients = list(lens.coefficients) or [0.0] * 4
    if model == "opencv_fisheye" and not any(coefficients):
        coefficients[0] = NEGLIGIBLE_K1
    return {
        "name": lens.name,
        "calibrator_version": OWN_VERSION,
        "asymmetrical": True,  # or Gyroflow takes the middle of the picture for the principal point
        "calib_dimension": size,
        "orig_dimension": size,
        "input_horizontal_stretch": 1.0,
        "input_vertical_stretch": 1.0,
        "frame_readout_time": None if lens.readout_s is None else lens.readout_s * 1000,
        "global_shutter": bool(lens.readout_s == 0),
        "distortion_model": model,
        "fisheye_params": {
            "RMS_error": rms_px or 0.0,
            "camera_matrix": lens.K.tolist(),
            "distortion_coeffs": coefficients,
        },
    }


def _from_gyroflow(profile: dict[str, Any], stem: str) -> Lens:
    """Convert Gyroflow's profile. Gyroflow calibrates stretched frames; this undoes the stretch.

    Like Gyroflow, it uses the principal point of the profile only if that says `asymmetrical`, as our own ones mean to.
    """
    if digital := profile.get("digital_lens"):
        raise LensError(
            f"the camera stretches this mode non-linearly ({str(digital)[:MESSAGE_TEXT_MAX]}), which is not supported; "
            "without a profile, an approximate lens is estimated from the video"
        )
    params = profile["fisheye_params"]
    K = np.array(params["camera_matrix"], float)
    if K.shape != (3, 3):
        raise LensError(f"the camera matrix has shape {K.shape} instead of (3, 3)")
    sx, sy = (_positive(profile.get(f"input_{way}_stretch") or 1.0) for way in ("horizontal", "vertical"))
    size = profile["calib_dimension"]
    K[:2, :2] /= _positive(profile.get("crop") or 1.0, "crop")
    if not profile.get("asymmetrical", profile.get("calibrator_version") == OWN_VERSION):
        K[:2, 2] = (size["w"] - 1) / 2, (size["h"] - 1) / 2
    K[[0, 1], [0, 1]] /= sx, sy
    K[:2, 2] = (K[:2, 2] + 0.5) / (sx, sy) - 0.5  # a stretch scales pixel edges, not centres
    name = str(profile.get("distortion_model") or "")
    if name not in _GYROFLOW_MODELS:
        raise LensError(
            f"distortion model {name[:MESSAGE_TEXT_MAX]!r} is not known; known: "
            f"{', '.join(filter(None, _GYROFLOW_MODELS))}"
        )
    listed = [float(c) for c in params.get("distortion_coeffs") or []]
    # Gyroflow skips the distortion if all coefficients are 0, although OpenCV's fisheye is equidistant then.
    model, coefficients = _shape(_GYROFLOW_MODELS[name] if any(listed) else "pinhole", listed)
    return Lens(
        width=_frame_side(size["w"] / sx),
        height=_frame_side(size["h"] / sy),
        K=K,
        model=model,
        coefficients=coefficients,
        name=str(profile.get("name") or stem)[:MESSAGE_TEXT_MAX],
        readout_s=_readout_s(profile),
    )


def _readout_s(profile: dict[str, Any]) -> float | None:
    """Gyroflow writes a readout time of 0 where it is unknown."""
    if profile.get("global_shutter"):
        return 0.0
    readout_s = float(profile.get("frame_readout_time") or 0) / 1000
    return (-abs(readout_s) if profile.get("frame_readout_direction") == "BottomToTop" else readout_s) or None


def _from_calibration_tool(keys: dict[str, Value], stem: str) -> Lens:
    """Convert the keys of EuRoC (one camera), Kalibr (cam0 of a chain) or OpenCV (camera_matrix, ...)."""
    if "intrinsics" in keys:
        _check_camera_model(keys)
        fx, fy, cx, cy = _numbers(keys, "intrinsics")
        width, height = _numbers(keys, "resolution")
        K = np.array([[fx, 0, cx], [0, fy, cy], [0, 0, 1]])
        name = str(keys.get("distortion_model", "none"))
        names = "distortion_coefficients", "distortion_coeffs"
        listed = _numbers(keys, *names) if keys.keys() & names else []
    else:
        K = np.array(_numbers(keys, "camera_matrix", "Camera_Matrix", "K", "cameraMatrix")).reshape(3, 3)
        width, height = (_numbers(keys, side, f"image_{side}", side.title())[0] for side in ("width", "height"))
        listed = _numbers(keys, "distortion_coefficients", "Distortion_Coefficients", "D", "distCoeffs")
        name = "fisheye" if keys.get("fisheye_model") == 1.0 else str(keys.get("distortion_model", "radtan"))
    if name not in _YAML_MODELS:
        raise LensError(f"distortion model {name[:MESSAGE_TEXT_MAX]!r} is not known; known: {', '.join(_YAML_MODELS)}")
    model, coefficients = _shape(_YAML_MODELS[name], listed)
    return Lens(_frame_side(width), _frame_side(height), K, model, coefficients, stem)


def _check_camera_model(keys: dict[str, Value]) -> None:
    """Raise LensError unless Kalibr's `intrinsics` are those of a pinhole: fx, fy, cx and cy."""
    model, count = str(keys.get("camera_model", "pinhole")), len(_numbers(keys, "intrinsics"))
    if model in _UNSUPPORTED_CAMERA_MODELS or (model != "pinhole" and count != 4):
        raise LensError(
            f"the camera model {model[:MESSAGE_TEXT_MAX]!r} is not supported; calibrate with Kalibr's model "
            "pinhole-radtan, or pinhole-equi for a fisheye lens"
        )
    if count != 4:
        raise LensError(f"not a lens profile of a known format: intrinsics needs fx, fy, cx and cy, but lists {count}")


def _with_imu_calibration(keys: dict[str, Value], lens: Lens) -> ProfileContents:
    """Add the rotation and the time shift between camera and IMU, where t_imu = t_cam + timeshift_cam_imu.

    An invalid transform is left out with a note, because the lens and the time shift are usable without it.
    """
    axes: str | None = None
    values: dict[str, Known] = {}
    notes: list[str] = []
    for key in filter(keys.__contains__, _MAPS_IMU_TO_CAMERA):
        rotation = _transform_rotation(keys, key)
        if rotation is None:
            notes.append(f"{key} of the lens profile was not used, because it is not a rigid 4 x 4 transform")
        elif axes is None:
            R_cam_imu = rotation if _MAPS_IMU_TO_CAMERA[key] else rotation.T
            axes, angles_deg = split_mount(R_cam_imu)
            values = {name: Known(angle, KALIBR_STD_DEG) for name, angle in zip(MISALIGNMENT, angles_deg, strict=True)}
    if "timeshift_cam_imu" in keys:
        time_shift_ms = 1000 * _numbers(keys, "timeshift_cam_imu")[0]
        if not isfinite(time_shift_ms):
            raise LensError("timeshift_cam_imu is not a finite number of seconds")
        values["time_shift_ms"] = Known(time_shift_ms, KALIBR_STD_MS)
    # Kalibr knows nothing of exposure and readout, so its shift starts at the timestamps that it was given.
    camera = CameraProfile(lens.width, lens.height, values, axes, calibrated_lens=lens, time_shift_from="timestamp")
    return ProfileContents(lens, camera if values else None, tuple(notes))


def _transform_rotation(keys: dict[str, Value], key: str) -> Float | None:
    """Return the orthogonal part (3, 3) of a homogeneous transform; None if the key holds anything else."""
    try:
        transform = np.reshape(_numbers(keys, key), (4, 4))
    except (LensError, KeyError, ValueError):
        return None
    rotation = transform[:3, :3]
    is_bounded = np.abs(rotation).max() <= 1 + TRANSFORM_TOLERANCE  # so that the product cannot overflow
    is_orthogonal = is_bounded and np.allclose(rotation @ rotation.T, np.eye(3), atol=TRANSFORM_TOLERANCE)
    # A transposed transform has its translation in the last row, and would give the inverse rotation.
    is_affine = np.allclose(transform[3], (0, 0, 0, 1))
    return rotation if is_orthogonal and is_affine else None


def _shape(model: str, coefficients: list[float]) -> tuple[str, tuple[float, ...]]:
    """Return model and coefficients for `Lens`, without zeros at the end. A polynomial of zeros is a pinhole."""
    while coefficients and coefficients[-1] == 0:
        coefficients.pop()
    if not coefficients and model == "polynomial":
        return "pinhole", ()
    length = next((n for n in MODELS[model] if n >= len(coefficients)), None)
    if length is None:
        raise LensError(f"{len(coefficients)} distortion coefficients are more than the model {model} supports")
    return model, tuple(coefficients + [0.0] * (length - len(coefficients)))


def _numbers(keys: dict[str, Value], *names: str) -> list[float]:
    """Return the numbers of the first of these keys that exists. A matrix of OpenCV or ROS has them under `data`."""
    name = next(filter(keys.__contains__, names), None)
    if name is None:
        raise LensError(f"the profile has no {names[0]}")
    value = keys[name]
    return _floats(value["data"] if isinstance(value, dict) else value, name)


def _floats(value: Value, key: str) -> list[float]:
    """Return the numbers of a list, nested lists flattened."""
    if isinstance(value, list):
        return [number for item in value for number in _floats(item, key)]
    if not isinstance(value, float):
        found = "null" if value is None else repr(str(value)[:40])
        raise LensError(f"{key} has {found} where a number was expected")
    return [value]


def _positive(value: float, what: str = "stretch") -> float:
    if not 0.01 < float(value) < 100:
        raise LensError(f"a {what} of {value} is out of range")
    return float(value)


def _frame_side(value: float) -> int:
    if not 1 <= value <= MAX_SIDE:
        raise LensError(f"a frame side of {value} pixels is out of range")
    return round(value)
