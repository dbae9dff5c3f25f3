"""Fit a profile to the frames of a video: scale it, and rotate it between landscape and portrait.

A video whose pixels were rotated does not say whether that was by 90 or by 270 degrees. A profile is therefore rotated
only if both directions give the same result, and is refused otherwise. A rotation tag does not matter here, because
all sizes are those of the stored frames.
"""

from dataclasses import dataclass, replace

import numpy as np

from stabilize.gyro.errors import LensError
from stabilize.gyro.lens.camera_profile import ASPECT_TOLERANCE, OIS_SCALE, CameraProfile, Known, resize_profile
from stabilize.gyro.lens.model import Lens, is_other_orientation, resize_lens, rotate_lens

# The largest `_asymmetry_px` that a rotation may discard, as a fraction of the frame's long side. This keeps the
# principal points of GoPro's calibrations (0.4 % for the HERO6), which Gyroflow discards too, but not EuRoC's (1.6 %).
ASYMMETRY_MAX = 0.01
_SWAPPED_BY_ROTATION = {"ois_centring_x_s": "ois_centring_y_s", "ois_centring_y_s": "ois_centring_x_s"}


@dataclass(frozen=True, slots=True)
class ProfileContents:
    """What a profile's file states."""

    lens: Lens | None
    """None for a camera profile without a focal length."""
    camera: CameraProfile | None = None
    """What the file states beyond the lens."""
    notes: tuple[str, ...] = ()
    """What was changed or left out."""
    is_for_one_mode: bool = False
    """Whether the file is a camera profile, which holds for only one aspect ratio."""


def fit_to_frames(contents: ProfileContents, width: int, height: int) -> ProfileContents:
    """Return a profile for frames of another size. The lens of a lens profile keeps its size unless it is rotated.

    Raises:
        LensError: A camera profile has another aspect ratio, or the result depends on the direction of a rotation.
    """
    source = contents.camera or contents.lens
    assert source is not None
    is_rotated = is_other_orientation((source.width, source.height), (width, height))
    if contents.is_for_one_mode:
        rotated_aspect_error = abs(source.width * width / (source.height * height) - 1)
        is_rotated = is_rotated and rotated_aspect_error <= ASPECT_TOLERANCE  # or else `resize_profile` refuses it
    lens, camera, notes = contents.lens, contents.camera, contents.notes
    if is_rotated:
        sizes = f"for frames of {source.width}x{source.height}, but the video stores {width}x{height}"
        _check_rotatable(contents, sizes)
        notes += (_rotation_note(contents, sizes),)
    if camera is not None and contents.is_for_one_mode:
        camera = resize_profile(_rotate_camera(camera) if is_rotated else camera, width, height)
        return replace(contents, lens=camera.lens, camera=camera, notes=notes)
    assert lens is not None
    fitted_lens = resize_lens(lens, width, height)
    camera = camera and replace(camera, width=width, height=height, calibrated_lens=fitted_lens)
    return replace(contents, lens=fitted_lens if is_rotated else lens, camera=camera, notes=notes)


def _check_rotatable(contents: ProfileContents, sizes: str) -> None:
    """Raise LensError if a profile has a value that differs between a rotation by 90 and by 270 degrees."""
    lens, camera = contents.lens, contents.camera
    directed: list[str] = []
    if camera is not None and camera.axes is not None:
        directed.append("the axes of the IMU")
    if camera is not None and any(name in camera.values for name in OIS_SCALE):
        directed.append("the axes of the OIS samples")
    if lens is not None and (asymmetry_px := _asymmetry_px(lens)) > ASYMMETRY_MAX * max(lens.width, lens.height):
        directed.append(f"a lens that is {asymmetry_px:.0f} px off centre")
    if directed:
        raise LensError(
            f"the profile is {sizes}. It cannot be rotated without knowing whether the video was rotated by 90 or by "
            f"270 degrees, because it states {' and '.join(directed)}; use the video as the camera stored it, rotate "
            "it back, or make a profile from a video of this orientation"
        )


def _asymmetry_px(lens: Lens) -> float:
    """Return how far the principal point's offset and tangential distortion together move a pixel at most."""
    centre_px = (np.array([lens.width, lens.height]) - 1) / 2
    offset_px = float(np.linalg.norm(lens.K[:2, 2] - centre_px))
    if lens.model != "polynomial":
        return offset_px
    # Brown-Conrady's tangential terms move a point at the normalised radius r by up to 3 |p| r^2.
    focal_px = float(lens.K[0, 0])
    corner_radius = float(np.linalg.norm(centre_px)) / focal_px
    tangential = float(np.linalg.norm(lens.coefficients[2:4]))
    return offset_px + 3 * tangential * corner_radius**2 * focal_px


def _rotation_note(contents: ProfileContents, sizes: str) -> str:
    lens, camera = contents.lens, contents.camera
    has_readout = bool(lens and lens.readout_s) or bool(camera and camera.value("readout_ms"))
    readout = ", and its readout time was not used" if has_readout else ""
    return (
        f"the profile is {sizes}, so it was rotated by 90 degrees{readout}; this is wrong if the video was cropped to "
        "this orientation instead of rotated"
    )


def _rotate_camera(camera: CameraProfile) -> CameraProfile:
    """Return a camera profile without axes for frames that are rotated by 90 degrees, in either direction."""
    values = {_SWAPPED_BY_ROTATION.get(name, name): known for name, known in camera.values.items()}
    if camera.value("readout_ms"):  # a global shutter has no direction
        del values["readout_ms"]
    lens = camera.calibrated_lens
    if lens is not None and "focal_px" in values:  # which is the horizontal focal length
        fy_per_fx, focal = float(lens.K[1, 1] / lens.K[0, 0]), values["focal_px"]
        values["focal_px"] = Known(fy_per_fx * focal.value, fy_per_fx * focal.std)
    rotated_lens = lens and rotate_lens(lens)
    return replace(
        camera,
        width=camera.height,
        height=camera.width,
        values=values,
        readout_axis="rows",
        calibrated_lens=rotated_lens,
    )
