"""Prior knowledge of lens and readout, as settings of a synchronisation."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from stabilize.gyro.errors import UsageError
from stabilize.gyro.lens import Lens, refocus_lens, resize_lens
from stabilize.gyro.lens.library import check_lens, choose_lens, video_mode
from stabilize.gyro.log import GyroLog

from .problem import SyncSettings

FOCAL_MAX_PX = 1e6
# Prior standard deviations: profiles and stated readout times are measured values, not truth.
PROFILE_FOCAL_REL_STD = 0.02
STATED_READOUT_STD_S = 0.002


def check_priors(focal_px: float | None, lens: Path | str | None) -> None:
    """Validate a focal length and a lens profile before the video is analysed.

    Args:
        focal_px: Focal length in pixels, or None.
        lens: Path of a lens profile or of a folder of profiles, or None.

    Raises:
        UsageError: The focal length is outside 1 to 1,000,000 pixels.
        InputError: The lens profile cannot be read.
        LensError: The lens profile is unusable.
    """
    if focal_px is not None and not 1 <= focal_px <= FOCAL_MAX_PX:
        raise UsageError(f"a focal length of {focal_px} pixels is out of range; give 1 to 1000000")
    if lens is not None:
        check_lens(lens)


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
        return settings
    is_global = lens is not None and lens.readout_s == readout_s == 0
    if log.format == "gpmf" and readout_s == 0 and log.camera_stabilization is False and not is_global:
        return settings  # the in-camera correction is an assumption, so keep the wide default prior around 0
    return replace(settings, readout_s=readout_s, readout_std_s=0.0 if is_global else STATED_READOUT_STD_S)
