"""The input of the solver: selected matches, a start, and the prior of every parameter."""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize_aliases.old_names import positional_fields
from stabilize_gyro.errors import SyncError
from stabilize_gyro.lens import Lens, resize_lens, undistort
from stabilize_gyro.log import Float, GyroLog

from .axes import rank_axes
from .integrate import find_gaps, in_gaps
from .model import Camera, Observations, observe
from .seed import Seed
from .slow_logs import with_more_samples
from .solve import Prior
from .tracks import Int, Tracks
from .turning import Turning, turning
from .visual import camera_rates

MATCHES_MAX = 8000  # more cost time and gain little accuracy
MATCHES_PER_PAIR_MIN = 8
RATE_MATCHES_MAX = 60  # of each pair, for the search by correlation
PAIRS_MIN = 12
MARGIN_S = 2.0  # of the log before and after the video; the offset changes by less
SQUARE_MOUNT_SHARE_MIN = 0.985  # of the motion explained by a signed permutation: the sensor is mounted square
EQUAL_SHARE_TOLERANCE = 0.02  # difference of shares that is noise
BLUR_STD = 0.5  # of `Camera.blur`: any exposure up to 33 ms
STATED_AXES_SHARE_MIN = 0.9  # of the motion explained by the axes that the log states


@positional_fields(
    "offset_range_s max_drift focal_px focal_rel_std k1 k1_std readout_s readout_std_s R_cam_gyro rotation_std_rad "
    "stated_rotation_std_rad bias_std_rad_s scale_rel_std lens seed",
    "offset_range_s max_drift focal_px focal_rel_std k1 k1_std readout_s readout_std_s R_cam_gyro rotation_std_rad "
    "stated_rotation_std_rad bias_std_rad_s lens seed",
)
@dataclass(frozen=True, slots=True, kw_only=True)
class SyncSettings:
    """Priors for `synchronize`. None means unknown, and a standard deviation of 0 fixes a value."""

    offset_range_s: tuple[float, float] | None = None
    """Bounds of the offset (log time minus video time at the first frame), in seconds."""
    max_drift: float = 0.015
    """Largest relative clock drift to search for."""
    focal_px: float | None = None
    """Focal length in pixels of the full-size frame."""
    focal_rel_std: float = 0.35
    """Relative standard deviation of the focal length."""
    k1: float = 0.0
    """Radial distortion coefficient."""
    k1_std: float = 0.1
    """Standard deviation of `k1`."""
    readout_s: float = 0.0
    """Rolling-shutter readout time in seconds, positive from top to bottom."""
    readout_std_s: float = 0.02
    """Standard deviation of the readout time, in seconds."""
    R_cam_gyro: Rotation | None = None
    """Rotation from the log's axes to the camera's."""
    rotation_std_rad: float = 0.5
    """Standard deviation of that rotation if it has to be estimated, in radians."""
    stated_rotation_std_rad: float = 0.03
    """Standard deviation of that rotation if it is stated, in radians."""
    bias_std_rad_s: float = 0.02
    """Standard deviation of the gyroscope bias, in rad/s."""
    scale_rel_std: float = 0.0
    """Relative standard deviation of the scale of the angular rates, if their unit is uncertain."""
    lens: Lens | None = None
    """A known lens, instead of self-calibration.

    `focal_rel_std` and `k1_std` are then its uncertainty, because cameras may crop without stating it.
    """
    seed: int = 0
    """Seed of the random number generator."""

    def __post_init__(self) -> None:
        # This also tells the released positional orders apart: `lens` used to be in the place of `scale_rel_std`.
        if isinstance(self.scale_rel_std, Lens | None):
            raise TypeError(f"scale_rel_std must be a number, not {type(self.scale_rel_std).__name__}")

    def prior_focal_px(self, tracks: Tracks) -> float:
        """Return the initial focal length: of the lens, of the settings, or of a common wide camera."""
        if self.lens is not None:
            return float(self.lens.K[0, 0])
        return self.focal_px or 0.9 * max(tracks.width, tracks.height)


@dataclass(frozen=True, slots=True)
class Problem:
    """The input of the solver for one seed."""

    obs: Observations
    log: Turning
    """With negated rates where the seed is improper."""
    clock_std_s: float
    """That of the log."""
    prior: Prior
    seed: Seed
    stated: bool
    """Whether the mount is known."""


@dataclass(frozen=True, slots=True)
class Points:
    """The matches of a video without their lens."""

    tracks: Tracks
    flat: Float
    """(2, m, 2) around the centre in units of `focal_px`, undistorted by a known lens."""
    focal_px: float
    """The prior one."""
    matches: Int
    """(n - 1,) how many each pair of frames has within the lens's field of view."""
    rank: Int
    """(m,) their order within their pair if some are to be taken; those outside the field of view are last."""


def normalize_points(tracks: Tracks, settings: SyncSettings) -> Points:
    """Return the matches without their lens."""
    flat = _flat(tracks, settings)
    pairs = len(tracks.time_s) - 1
    usable = np.asarray(np.isfinite(flat).all(axis=(0, 2)))
    key = np.where(usable, np.random.default_rng(settings.seed).random(len(usable)), 1.0) / 2  # less than a pair
    rank, count = np.empty(len(usable), np.int64), np.bincount(tracks.pair, minlength=pairs)
    rank[np.argsort(tracks.pair + key)] = np.arange(len(usable)) - np.repeat(np.cumsum(count) - count, count)
    matches = np.bincount(tracks.pair[usable], minlength=pairs)
    return Points(tracks, flat, settings.prior_focal_px(tracks), matches, np.where(usable, rank, np.iinfo(int).max))


def picture_rates(points: Points) -> tuple[Float, Float]:
    """Return `visual.camera_rates` by some of the matches."""
    some = points.rank < RATE_MATCHES_MAX
    return camera_rates(points.tracks.time_s, points.tracks.pair[some], points.flat[:, some])


def _flat(tracks: Tracks, settings: SyncSettings) -> Float:
    both = np.stack([tracks.prev_px, tracks.next_px])
    if settings.lens is None:
        return np.asarray((both - tracks.centre_px) / settings.prior_focal_px(tracks))
    lens: Lens = settings.lens
    if (lens.width, lens.height) != (tracks.width, tracks.height):
        lens = resize_lens(lens, tracks.width, tracks.height)
    return undistort(lens, (both - lens.K[:2, 2]) / (lens.K[0, 0], lens.K[1, 1]))


def make_problems(
    points: Points, log: GyroLog, seed: Seed, settings: SyncSettings, pairs_min: int = PAIRS_MIN
) -> list[Problem]:
    """Return the problems that start at a seed, one for every possible mount."""
    mounts, stated = _mount_candidates(log, seed, settings)
    span_s = points.tracks.time_s[[0, -1]]
    span_s = seed.offset_s + span_s + seed.drift * (span_s - seed.mid_s)
    log = with_more_samples(log_during(log, span_s[0] - 2 * MARGIN_S, span_s[1] + 2 * MARGIN_S))
    readout = np.array([log.readout_s or settings.readout_s, log.column_readout_s or 0.0])
    mean = Camera(seed.offset_s, seed.drift, mounts[0], np.zeros(3), 0.0, readout, settings.k1, seed.mid_s)
    obs = observe_during(points, log, mean, pairs_min)
    mid = float(obs.time_s.mean())
    mean = replace(mean, offset_s=seed.offset_s + seed.drift * (mid - seed.mid_s), mid_s=mid)
    std = _prior_std(settings, stated)
    turned = turning_during(log, seed.improper, mean.log_time(obs.time_s[[0, 1], [0, -1]]))
    priors = [Prior(replace(mean, R_cam_gyro=mount), std) for mount in mounts]
    return [Problem(obs, turned, log.clock_std_s, prior, seed, stated) for prior in priors]


def log_during(log: GyroLog, start_s: float, stop_s: float) -> GyroLog:
    """Return the samples of a log between two of its times, and one more at each end: it may last for hours."""
    first, last = np.searchsorted(log.time_s, (start_s, stop_s))
    part = slice(int(np.clip(first - 1, 0, max(len(log.time_s) - 2, 0))), max(int(last) + 1, 2))
    accel = None if log.accel_m_s2 is None else log.accel_m_s2[part]
    return replace(log, time_s=log.time_s[part], gyro_rad_s=log.gyro_rad_s[part], accel_m_s2=accel)


def turning_during(log: GyroLog, improper: bool, span_s: Float) -> Turning:
    """Return how a log turns from the first to the last of two times and MARGIN_S around them: it may be much longer
    than the video."""
    start, stop = np.searchsorted(log.time_s, span_s + np.array([-MARGIN_S, MARGIN_S]))
    rate = log.gyro_rad_s[start:stop]
    return turning(log.time_s[start:stop], -rate if improper else rate)


def _mount_candidates(log: GyroLog, seed: Seed, settings: SyncSettings) -> tuple[list[Rotation], bool]:
    """Return the initial values of R_cam_gyro, and whether it is known: from the settings, or from the log where the
    video agrees. Otherwise these are all signed permutations that explain the motion equally well (several, where the
    camera rotates about one axis), or the best free rotation."""
    if settings.R_cam_gyro is not None:
        return [settings.R_cam_gyro], True
    sign = -1 if seed.improper else 1
    total = float(np.linalg.svd(seed.covariance, compute_uv=False).sum())
    stated = log.R_cam_gyro
    if (
        stated is not None
        and np.linalg.det(stated) * sign > 0
        and np.sum(seed.covariance * stated) > STATED_AXES_SHARE_MIN * total
    ):
        return [Rotation.from_matrix(sign * stated)], True
    permutations = [axes for axes in rank_axes(seed.covariance) if axes.improper == seed.improper]
    best = [
        axes
        for axes in permutations
        if axes.share > max(SQUARE_MOUNT_SHARE_MIN, permutations[0].share - EQUAL_SHARE_TOLERANCE)
    ]
    if best:
        return [Rotation.from_matrix(sign * axes.matrix) for axes in best], False
    return [seed.R_cam_gyro], False


def _prior_std(settings: SyncSettings, stated: bool) -> Float:
    """Return the prior standard deviations (14,); the offset is free, so that the seed does not bias it."""
    rotation = [settings.stated_rotation_std_rad if stated else settings.rotation_std_rad] * 3
    bias = [settings.bias_std_rad_s] * 3
    readout = [settings.readout_std_s] * 2
    lens = [settings.focal_rel_std, *readout, settings.k1_std, BLUR_STD, settings.scale_rel_std]
    return np.array([np.inf, settings.max_drift, *rotation, *bias, *lens])


def observe_during(points: Points, log: GyroLog, camera: Camera, pairs_min: int = PAIRS_MIN) -> Observations:
    """Return the matches that the log covers, about MATCHES_MAX at most, from pairs with enough of them."""
    tracks = points.tracks
    centre = tracks.time_s[:-1] + np.diff(tracks.time_s) / 2
    log_time_s = camera.log_time(centre)
    margin = tracks.interval_s + 0.05
    covered = (log_time_s > log.time_s[0] + margin) & (log_time_s < log.time_s[-1] - margin)
    covered &= ~in_gaps(find_gaps(log), log_time_s, margin)
    covered &= (points.matches >= MATCHES_PER_PAIR_MIN) & (np.diff(tracks.time_s) < 3 * tracks.interval_s)
    if covered.sum() < pairs_min:
        raise SyncError(
            f"{log.source}: only {covered.sum()} frame pairs with matches lie inside the log; {pairs_min} are needed"
        )
    share = min(MATCHES_MAX / max(int(points.matches[covered].sum()), 1), 1.0)
    most = np.where(covered, np.maximum(np.ceil(share * points.matches), MATCHES_PER_PAIR_MIN), 0)
    return observe(tracks, points.flat, np.flatnonzero(points.rank < most[tracks.pair]), points.focal_px)
