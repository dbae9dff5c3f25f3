"""Synchronisation by known values, for a clip that is too dark, too short or too calm to correlate.

A log inside a video is nearly synchronised, and its axes are known. Whatever matches there are refine that.
"""

from contextlib import suppress
from dataclasses import replace

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize.gyro.errors import SyncError
from stabilize.gyro.estimate.axes import nearest_axes
from stabilize.gyro.estimate.evidence import Evidence, measure_evidence
from stabilize.gyro.estimate.model import INDEX
from stabilize.gyro.estimate.problem import Problem, SyncSettings, make_problems, normalize_points
from stabilize.gyro.estimate.residuals import MotionModel
from stabilize.gyro.estimate.result import (
    SyncResult,
    make_result,
    measures_focal,
    with_prior_lens,
    with_prior_lens_errors,
)
from stabilize.gyro.estimate.seed import Seed
from stabilize.gyro.estimate.solve import ITERATIONS_MAX, Fit, solve
from stabilize.gyro.estimate.tracks import Tracks
from stabilize.gyro.log import GyroLog
from stabilize.notes.messages import Message, Option

from .clock import has_all_frames, stated_offset_s

# Synchronised recordings of HERO5 to HERO7 show their frames 8 to 13 ms before the timestamp.
LEAD_S, OFFSET_STD_S = 0.01, 0.01
# The wide lens of an action camera. Most other modes are longer, so their shake is undercorrected, not amplified.
FOCAL_LONG_SIDES, K1 = 0.46, -0.3
FOCAL_REL_STD, K1_STD, READOUT_STD_S, BIAS_STD_RAD_S = 0.15, 0.03, 0.005, 0.005
PAIRS_MIN = 4
EXPLAINED_MIN = 0.8  # fraction of the rotation and of the shake in the matches
NOTE = (
    "the video shows too little motion or background to synchronise the log, so the timing that the camera states is "
    "used"
)
TRUSTED_NOTE = "too little motion can be tracked to synchronise the log, so the given values are used"


def can_assume(frames: Tracks, log: GyroLog) -> bool:
    """Whether the log is this video's, states its timing and axes, and does not say that the video was stabilised.

    A log from another file must be of as many frames: nothing else would reveal a wrong one.
    """
    is_own = log.embedded or has_all_frames(frames, log)
    return is_own and log.first_frame_s is not None and log.R_cam_gyro is not None and not log.camera_stabilization


def stated_seed(tracks: Tracks, log: GyroLog, settings: SyncSettings) -> Seed:
    """Return the known offset and axes of a log."""
    offset_s, is_on_video_clock = settings.offset_s, log.frame_time_s is None
    if offset_s is None and (logged_s := stated_offset_s(tracks, log)) is not None:
        offset_s = logged_s - LEAD_S * is_on_video_clock
    assert offset_s is not None and log.R_cam_gyro is not None
    improper = bool(np.linalg.det(log.R_cam_gyro) < 0)
    mount = Rotation.from_matrix(-log.R_cam_gyro if improper else log.R_cam_gyro)
    return Seed(offset_s, settings.drift * is_on_video_clock, 0.0, mount, improper, log.R_cam_gyro, 0.0)


def stated_sync(tracks: Tracks, log: GyroLog, settings: SyncSettings, *, is_trusted: bool = False) -> SyncResult | None:
    """Return an accepted synchronisation of a log that the user vouches for, or for which `can_assume` holds.

    The few matches must confirm the latter, or else the result is None. They need not if the conventions of its format
    are certain, and either the camera says that its stabilisation was off, or nothing at all can be tracked.
    """
    seed = stated_seed(tracks, log, settings)
    readout_std_s = min(settings.readout_std_s, READOUT_STD_S)
    settings = replace(settings, R_cam_gyro=seed.R_cam_gyro, readout_std_s=readout_std_s, bias_std_rad_s=BIAS_STD_RAD_S)
    assumed, settings = unchecked_sync(tracks, log, settings, has_lens=is_trusted and bool(settings.focal_px))
    result = assumed
    with suppress(SyncError):
        result = _refined(tracks, log, seed, settings)
    is_shown = min(result.evidence.explained, result.evidence.explained_shake) >= EXPLAINED_MIN
    if is_trusted and not is_shown:  # Matches that show nothing must not move what the user knows.
        return assumed
    has_lens = log.format == "gpmf" or log.camera_lens is not None  # `with_wide_lens` describes a GoPro
    is_only_source = has_lens and not result.evidence.pairs
    is_certain = (log.camera_stabilization is False or is_only_source) and not log.needs_confirmation
    return replace(result, refusal=None, notes=()) if is_certain or is_shown else None


def assumption_note(log: GyroLog, sync: SyncResult) -> str:
    """Say what `stated_sync` has assumed of a camera's own log."""
    if log.camera_stabilization is False or sync.evidence.pairs:
        return NOTE
    doubt = "; the file does not say whether the camera stabilised the video, and if it did, give "
    return Message(NOTE, doubt, Option("--set", "gyro.use=off"))


def unchecked_sync(
    tracks: Tracks, log: GyroLog, settings: SyncSettings, *, has_lens: bool
) -> tuple[SyncResult, SyncSettings]:
    """Return the synchronisation that the known values alone give, and the settings that it used.

    Unless `has_lens`, the wide lens of an action camera stands in for what the settings do not give.
    """
    settings = settings if has_lens else with_wide_lens(settings, tracks)
    return assumed_sync(tracks, stated_seed(tracks, log, settings), settings, log.column_readout_s), settings


def with_wide_lens(settings: SyncSettings, tracks: Tracks) -> SyncSettings:
    """Return the settings with the lens of an action camera as the prior of whatever is not known of the lens."""
    if settings.lens is not None:
        return settings
    settings = replace(settings, k1=settings.k1 or K1, k1_std=min(settings.k1_std, K1_STD))
    if settings.focal_px is not None:
        return settings
    return replace(settings, focal_px=FOCAL_LONG_SIDES * max(tracks.width, tracks.height), focal_rel_std=FOCAL_REL_STD)


def _refined(tracks: Tracks, log: GyroLog, seed: Seed, settings: SyncSettings) -> SyncResult:
    problem = make_problems(normalize_points(tracks, settings), log, seed, settings, PAIRS_MIN)[0]
    unused_readout = "readout_rows_s" if log.column_readout_s else "readout_columns_s"
    problem = replace(problem, prior=problem.prior.fixed("drift", unused_readout, "blur"))
    problem.prior.std[INDEX["offset_s"]] = OFFSET_STD_S  # in the copy that `fixed` has made
    result = make_result(problem, *fit_from_prior(problem), 0.0)
    if measures_focal(result, problem):
        return result
    held = with_prior_lens(problem)
    return with_prior_lens_errors(make_result(held, *fit_from_prior(held), 0.0), problem)


def fit_from_prior(problem: Problem, iterations: int = ITERATIONS_MAX) -> tuple[Fit, Evidence]:
    """Fit the translation model, starting from what the camera states. The evidence has no correlation."""
    obs, log, prior = problem.obs, problem.log, problem.prior
    fit = solve(obs, log, prior.mean, prior, kind=MotionModel.TRANSLATION, iterations=iterations)
    return fit, measure_evidence(obs, log, fit, obs.interval_s, 0.0)


def assumed_sync(
    tracks: Tracks, seed: Seed, settings: SyncSettings, column_readout_s: float | None = None
) -> SyncResult:
    """Return the priors as an accepted synchronisation, for a video without matches."""
    focal_px = settings.prior_focal_px(tracks)
    std = {
        "offset_s": OFFSET_STD_S,
        "drift": 0.0,
        "focal_px": focal_px * settings.focal_rel_std,
        "readout_s": settings.readout_std_s,
        "k1": settings.k1_std,
        **{f"rotation_{axis}": settings.stated_rotation_std_rad for axis in "xyz"},
        **{f"bias_{axis}": settings.bias_std_rad_s for axis in "xyz"},
    }
    return SyncResult(
        offset_s=seed.offset_s,
        drift=seed.drift,
        R_cam_gyro=seed.R_cam_gyro,
        improper=seed.improper,
        axes=nearest_axes(seed.R_cam_gyro, seed.improper),
        bias_rad_s=np.zeros(3),
        focal_px=focal_px,
        k1=settings.k1,
        readout_s=column_readout_s or settings.readout_s,
        readout_axis="columns" if column_readout_s else "rows",
        std=std,
        unobservable=tuple(std),
        evidence=Evidence(0.0, 0.0, 0.0, 0.0, (0.0, 0.0, 0.0), 0.0, 0.0, 0.0, 0.0, 0.0, 0.0, False, 1.0, 0, 0),
        kind="turns",
        mid_s=float(tracks.time_s[-1]) / 2,
        mid_offset_std_s=OFFSET_STD_S,
        refusal=None,
        ois_model=settings.ois_model if settings.ois_model and settings.ois_model.gain else None,
    )
