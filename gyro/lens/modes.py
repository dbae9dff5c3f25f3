"""The recording modes that a Gyroflow profile covers, and the choice of the one that fits a video.

A profile is calibrated in one mode and lists others in `compatible_settings`. Each mode has an identifier such as
`gopro-hero10black-wide-3840x2160@59940-hsboost`: camera and lens mode, size and rate, then the stabilisation.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from stabilize.gyro.lens.model import is_other_orientation

type Profile = dict[str, Any]
ASPECT_TOLERANCE = 0.015  # relative; proxies round their size, as 848x480 does for 16:9
_IDENTIFIER = re.compile(r"(.*)-\d+x\d+@\d+(.*)")
# By which these digital lenses widen the calibrated frame
_DIGITAL_STRETCH = {"gopro_superview": 4 / 3, "gopro6_superview": 4 / 3, "gopro_hyperview": 14 / 9}
# Cameras for which Gyroflow uses the official profiles of another model, by their `plain` names
CAMERA_ALIASES = dict.fromkeys(("goprohero11blackmini", "goprohero12black", "goprohero13black"), "goprohero11black")


@dataclass(frozen=True, slots=True)
class VideoMode:
    """How a video was recorded, as far as that is known. It selects a lens profile."""

    width: int
    """Frame width in pixels."""
    height: int
    """Frame height in pixels."""
    rate_hz: float | None = None
    """Frame rate."""
    camera: str | None = None
    """Make and model, such as "GoPro HERO10 Black"."""
    lens: str | None = None
    """Lens or lens mode as Gyroflow names it, such as "Wide"."""
    stabilization: str | None = None
    """Mode of the camera's stabilisation as Gyroflow names it, such as "HS Boost" or "NO-EIS"."""
    profile: str | None = None
    """Name of the profile that the gyroscope log refers to."""
    has_stated_lens: bool = False
    """Whether the video states its own lens model, which is preferred to the unofficial profiles of a folder."""

    def __str__(self) -> str:
        rate = f"{self.rate_hz:.4g} fps" if self.rate_hz else None
        return ", ".join(
            filter(None, (self.camera, self.lens, self.stabilization, f"{self.width}x{self.height}", rate))
        )


def plain(name: object) -> str:
    """Return a name without case, spaces and punctuation."""
    return re.sub(r"[^a-z0-9]", "", str(name or "").lower())


def profile_modes(profile: Profile) -> list[Profile]:
    """Return a complete profile for each mode, the calibrated one first."""
    settings = profile.get("compatible_settings") or []
    return [profile, *(_with_setting(profile, setting) for setting in settings if isinstance(setting, dict))]


def _with_setting(profile: Profile, setting: Profile) -> Profile:
    """A size of the same aspect ratio is a scaled frame, and any other one a crop of the sensor."""
    mode, params = profile | setting, dict(profile["fisheye_params"])
    if "distortion_coeffs" in setting:
        params["distortion_coeffs"] = setting["distortion_coeffs"]
    if setting.get("width") and setting.get("height"):
        old = np.array([profile["calib_dimension"][side] for side in "wh"], float)
        new = np.array([setting["width"] / _digital_stretch(mode), setting["height"]], float)
        if not (np.isfinite([*old, *new]).all() and min(*old, *new) >= 1):
            raise ValueError("a frame size in compatible_settings is out of range")
        scale = new / old if abs(new[0] * old[1] / (new[1] * old[0]) - 1) < ASPECT_TOLERANCE else np.ones(2)
        K = np.array(params["camera_matrix"], float)
        K[:2, 2] = (K[:2, 2] - (old - 1) / 2) * scale + (new - 1) / 2
        K[:2, :2] *= scale[:, None]
        params["camera_matrix"], mode["calib_dimension"] = K, dict(zip("wh", new.tolist(), strict=True))
    return mode | {"fisheye_params": params}


def _digital_stretch(mode: Profile) -> float:
    return _DIGITAL_STRETCH.get(str(mode.get("digital_lens")), 1.0)


def mode_for(profile: Profile, video: VideoMode) -> Profile:
    """Return the mode of one profile that is nearest to a video; the calibrated one if no other has its shape.

    Where the video does not state a stabilisation that the profile knows, that of the calibration is assumed.
    """
    video = as_recorded(video, profile)
    modes = [mode for mode in profile_modes(profile) if has_shape(mode, video)]
    named = [mode for mode in modes if video.lens and lens_mode(mode, video.camera) == plain(video.lens)]
    modes = named or [mode for mode in modes if mode.get("digital_lens") == profile.get("digital_lens")]
    for wanted in filter(None, (plain(video.stabilization), stabilization_mode(profile))):
        if same := [mode for mode in modes if stabilization_mode(mode) == wanted]:
            return nearest(same, video)
    return nearest(modes, video) if modes else profile


def as_recorded(video: VideoMode, profile: Profile) -> VideoMode:
    """Return a video's mode before it was rotated, if only a rotation explains its orientation for this profile."""
    has_own_mode = any(has_shape(mode, video) for mode in profile_modes(profile))
    if has_own_mode or not is_other_orientation(_size(profile), (video.width, video.height)):
        return video
    return replace(video, width=video.height, height=video.width)


def nearest(modes: Iterable[Profile], video: VideoMode) -> Profile:
    """Return the mode with the nearest size, then the nearest rate; an official one before others, else the first."""

    def distance(mode: Profile) -> tuple[float, float, bool]:
        rate_hz = float(mode.get("fps") or 0)
        off_hz = round(abs(rate_hz - video.rate_hz), 2) if video.rate_hz else 0.0
        return abs(round(_size(mode)[0]) - video.width), off_hz, not mode.get("official")

    return min(modes, key=distance)


def has_shape(mode: Profile, video: VideoMode) -> bool:
    """Return whether a mode has the aspect ratio of a video."""
    width, height = _size(mode)
    return abs(width * video.height - height * video.width) < ASPECT_TOLERANCE * height * video.width


def _size(mode: Profile) -> tuple[float, float]:
    """The size of the recorded frame."""
    sx, sy = (float(mode.get(f"input_{way}_stretch") or 1.0) for way in ("horizontal", "vertical"))
    return mode["calib_dimension"]["w"] * _digital_stretch(mode) / sx, mode["calib_dimension"]["h"] / sy


def lens_mode(mode: Profile, camera: str | None) -> str | None:
    """Return the `plain` lens or lens mode of a profile for this camera; None if it is for another camera."""
    lens, alias = _lens_mode_of_model(mode, camera), CAMERA_ALIASES.get(plain(camera))
    return _lens_mode_of_model(mode, alias) if lens is None and alias and mode.get("official") else lens


def _lens_mode_of_model(mode: Profile, camera: str | None) -> str | None:
    match = _IDENTIFIER.fullmatch(str(mode.get("identifier") or ""))
    words = match[1].split("-") if match else []
    for count in range(1, len(words) + 1):
        if plain("".join(words[:count])) == plain(camera):
            return plain("".join(words[count:]))
    is_for_camera = plain(mode.get("camera_brand")) + plain(mode.get("camera_model")) == plain(camera)
    return plain(mode.get("lens_model")) if is_for_camera else None


def stabilization_mode(mode: Profile) -> str:
    """Return the `plain` stabilisation of a profile; empty if it does not state it."""
    match = _IDENTIFIER.fullmatch(str(mode.get("identifier") or ""))
    return plain(match[2]) if match else ""
