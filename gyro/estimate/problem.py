"""Set up the least-squares problem of the synchronisation: select matches, integrate the log, and build the priors.

A seed is an initial time offset and drift from cross-correlation. The mount is the rotation from the gyro sensor's axes
to the camera's. A log is improper if its axes are mirrored (left-handed); negating its rates makes the mount a
rotation.
"""

from dataclasses import dataclass, replace

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize.gyro.arrays import positions_in_blocks
from stabilize.gyro.errors import SyncError
from stabilize.gyro.lens import Lens, resize_lens, undistort
from stabilize.gyro.log import Float, GyroLog

from .axes import rank_axes
from .integrate import find_gaps, in_gaps
from .model import Camera, Observations, observe
from .ois.model import OisModel
from .seed import Seed
from .slow_logs import with_more_samples
from .solve import Prior
from .tracks import Int, Tracks
from .turning import GyroSpline, integrate_to_spline
from .visual import camera_rates

MATCHES_MAX = 8000  # target number of matches in a fit; more cost time and gain little accuracy
MATCHES_PER_PAIR_MIN = 8  # frame pairs with fewer matches are not used
RATE_MATCHES_MAX = 60  # matches per pair from which the angular rates for the cross-correlation are estimated
PAIRS_MIN = 12  # fewest usable frame pairs for a synchronisation
MARGIN_S = 2.0  # length of log that is kept before and after the video; the fit changes the offset by less
BLUR_STD = 0.5  # prior standard deviation of `Camera.blur`, which puts an exposure of 1/30 s at two sigmas
# Mounts are scored by their correlation of gyro and visual rates, as a fraction of that of the best possible mount.
AXIS_ALIGNED_SCORE_MIN = 0.985  # above this score, the sensor is taken to be parallel to the camera's axes
SCORE_TOLERANCE = 0.02  # mounts whose scores differ by less are all tried
STATED_MOUNT_SCORE_MIN = 0.9  # above this score, the mount that the log file states is trusted
_DEFAULT_FOCAL_PER_LONG_SIDE = 0.9  # prior of an unknown focal length: a field of view of 58 degrees
_TIMING_TOLERANCE_S = 0.05  # a pair must be this far, plus one frame interval, from the ends and gaps of the log
_PAUSE_INTERVALS_MIN = 3  # a pair that lasts this many frame intervals is a pause of the video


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
    """Standard deviation of that rotation if it is given here or in the log file, in radians."""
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
    improper: bool | None = None
    """Whether the log's axes are mirrored, so that its rates are negated before `R_cam_gyro`."""
    readout_axis: str | None = None
    """Whether the shutter reads out "rows" or "columns"."""
    ois_model: OisModel | None = None
    """The controller of a stabilising lens that is not logged. A gain of 0 states that there is none."""
    ois_std: tuple[float, ...] = (0.0,) * 5
    """Standard deviations of `ois_model.vector`."""
    offset_s: float | None = None
    """Log time of the first frame. `match_logs` searches near it first, and uses it where the video shows nothing."""
    drift: float = 0.0
    """Relative clock drift to use where the video shows nothing."""

    @property
    def known_mount(self) -> Float | None:
        """The orthogonal matrix (3, 3) from the log's axes to the camera's, if rotation and handedness are known."""
        if self.R_cam_gyro is None or self.improper is None:
            return None
        return np.asarray(self.R_cam_gyro.as_matrix() * (-1 if self.improper else 1))

    def prior_focal_px(self, tracks: Tracks) -> float:
        """Return the initial focal length: of the lens, of the settings, or of a common wide camera."""
        if self.lens is not None:
            return float(resize_lens(self.lens, tracks.width, tracks.height).K[0, 0])
        return self.focal_px or _DEFAULT_FOCAL_PER_LONG_SIDE * max(tracks.width, tracks.height)


@dataclass(frozen=True, slots=True)
class Problem:
    """The input of the solver for one seed and one initial mount."""

    obs: Observations
    """The selected feature matches."""
    log: GyroSpline
    """The integrated log, with negated rates if the seed is improper."""
    clock_std_s: float
    """Standard error that all timestamps of the log share if its clock is coarse."""
    prior: Prior
    """The prior of the parameters. Its mean is also the starting point."""
    seed: Seed
    stated: bool
    """Whether the mount comes from the settings or the log file, instead of from the video."""
    may_have_ois: bool = True
    """Whether to look for OIS that is not in the log."""


@dataclass(frozen=True, slots=True)
class NormalizedMatches:
    """All m matches of a video with n frames, in normalised camera coordinates and ranked for subsampling."""

    tracks: Tracks
    normalized: Float
    """(2, m, 2) previous and next position from the centre, in units of `focal_px`; undistorted if the lens is known.
    """
    focal_px: float
    """The prior focal length."""
    matches: Int
    """(n - 1,) number of usable matches in each pair, which are those within the lens's field of view."""
    rank: Int
    """(m,) random rank within the pair, so that `rank < k` selects up to k usable matches of every pair."""


def normalize_points(tracks: Tracks, settings: SyncSettings) -> NormalizedMatches:
    """Convert matches to normalised camera coordinates, and rank those of each pair in a seeded random order."""
    normalized = _normalize_coordinates(tracks, settings)
    usable = np.asarray(np.isfinite(normalized).all(axis=(0, 2)))
    # The random key is below 1, so sorting by pair + key shuffles only within each pair. Unusable matches come last.
    key = np.where(usable, np.random.default_rng(settings.seed).random(len(usable)), 1.0) / 2
    rank = np.empty(len(usable), np.int64)
    rank[np.argsort(tracks.pair + key)] = positions_in_blocks(np.bincount(tracks.pair))
    matches = np.bincount(tracks.pair[usable], minlength=len(tracks.time_s) - 1)
    return NormalizedMatches(
        tracks, normalized, settings.prior_focal_px(tracks), matches, np.where(usable, rank, np.iinfo(int).max)
    )


def visual_rates(points: NormalizedMatches) -> tuple[Float, Float]:
    """Estimate the camera's angular rates (k, 3) in rad/s from a sample of the matches, with their video times (k,)."""
    is_selected = points.rank < RATE_MATCHES_MAX
    return camera_rates(points.tracks.time_s, points.tracks.pair[is_selected], points.normalized[:, is_selected])


def _normalize_coordinates(tracks: Tracks, settings: SyncSettings) -> Float:
    """Return both ends (2, m, 2) of the matches in normalised coordinates; NaN outside a known lens's field of view."""
    ends_px = np.stack([tracks.prev_px, tracks.next_px])
    if settings.lens is None:
        return np.asarray((ends_px - tracks.centre_px) / settings.prior_focal_px(tracks))
    lens = resize_lens(settings.lens, tracks.width, tracks.height)
    return undistort(lens, (ends_px - lens.K[:2, 2]) / (lens.K[0, 0], lens.K[1, 1]))


def make_problems(
    points: NormalizedMatches, log: GyroLog, seed: Seed, settings: SyncSettings, pairs_min: int = PAIRS_MIN
) -> list[Problem]:
    """Build one problem for each plausible mount of a seed. Raises SyncError if the log covers too few pairs."""
    mounts, stated = _mount_candidates(log, seed, settings)
    video_span_s = points.tracks.time_s[[0, -1]]
    start_s, stop_s = seed.offset_s + video_span_s + seed.drift * (video_span_s - seed.mid_s)
    log = log_during(log, start_s - 2 * MARGIN_S, stop_s + 2 * MARGIN_S)
    log = with_more_samples(log)  # upsamples a log with a low sample rate
    initial = Camera(
        offset_s=seed.offset_s,
        drift=seed.drift,
        R_cam_gyro=mounts[0],
        bias_rad_s=np.zeros(3),
        log_focal=0.0,
        readout_s=np.array([log.readout_s or settings.readout_s, log.column_readout_s or 0.0]),
        k1=settings.k1,
        mid_s=seed.mid_s,
        ois=settings.ois_model or OisModel(),
    )
    obs = observe_during(points, log, initial, pairs_min)
    # Refer the offset to the middle of the selected matches, where it is least correlated with the drift.
    mid_s = float(obs.time_s.mean())
    initial = replace(initial, offset_s=seed.offset_s + seed.drift * (mid_s - seed.mid_s), mid_s=mid_s)
    spline = integrate_during(log, seed.improper, initial.log_time(obs.span_s))
    std = parameter_std(settings, stated)
    priors = [Prior(replace(initial, R_cam_gyro=mount), std) for mount in mounts]
    may_have_ois = log.may_have_ois and settings.ois_model is None
    return [Problem(obs, spline, log.clock_std_s, prior, seed, stated, may_have_ois) for prior in priors]


def log_during(log: GyroLog, start_s: float, stop_s: float) -> GyroLog:
    """Cut a log to the samples between two times on its own clock, plus one sample at each end."""
    first, last = np.searchsorted(log.time_s, (start_s, stop_s))
    part = slice(int(np.clip(first - 1, 0, max(len(log.time_s) - 2, 0))), max(int(last) + 1, 2))
    accel = None if log.accel_m_s2 is None else log.accel_m_s2[part]
    return replace(log, time_s=log.time_s[part], gyro_rad_s=log.gyro_rad_s[part], accel_m_s2=accel)


def integrate_during(log: GyroLog, improper: bool, span_s: Float) -> GyroSpline:
    """Integrate the part of a log between the two log times `span_s`, with `MARGIN_S` on both sides."""
    start, stop = np.searchsorted(log.time_s, span_s + np.array([-MARGIN_S, MARGIN_S]))
    rate = log.gyro_rad_s[start:stop]
    return integrate_to_spline(log.time_s[start:stop], -rate if improper else rate)


def _mount_candidates(log: GyroLog, seed: Seed, settings: SyncSettings) -> tuple[list[Rotation], bool]:
    """Return the initial values of `R_cam_gyro` to try, and whether the mount was stated instead of estimated.

    In order of preference, they are: the mount in the settings; the one in the log file, if the video agrees; the
    axis-aligned mounts that fit, of which there are several if the camera rotates about one axis only; or the seed's
    unconstrained rotation.
    """
    if settings.R_cam_gyro is not None:
        return [settings.R_cam_gyro], True
    sign = -1 if seed.improper else 1
    best_correlation = float(np.linalg.svd(seed.covariance, compute_uv=False).sum())
    stated = log.R_cam_gyro
    if (
        stated is not None
        and np.linalg.det(stated) * sign > 0
        and np.sum(seed.covariance * stated) > STATED_MOUNT_SCORE_MIN * best_correlation
    ):
        return [Rotation.from_matrix(sign * stated)], True
    permutations = [axes for axes in rank_axes(seed.covariance) if axes.improper == seed.improper]
    score_min = max(AXIS_ALIGNED_SCORE_MIN, permutations[0].share - SCORE_TOLERANCE)
    best = [Rotation.from_matrix(sign * axes.matrix) for axes in permutations if axes.share > score_min]
    return best or [seed.R_cam_gyro], False


def parameter_std(settings: SyncSettings, stated: bool) -> Float:
    """Return the prior standard deviations (19,). The offset is free, so the seed does not bias it."""
    rotation = [settings.stated_rotation_std_rad if stated else settings.rotation_std_rad] * 3
    bias = [settings.bias_std_rad_s] * 3
    readout = [settings.readout_std_s * (settings.readout_axis in (None, axis)) for axis in ("rows", "columns")]
    lens = [settings.focal_rel_std, *readout, settings.k1_std, BLUR_STD, settings.scale_rel_std]
    return np.array([np.inf, settings.max_drift, *rotation, *bias, *lens, *settings.ois_std])


def observe_during(
    points: NormalizedMatches, log: GyroLog, camera: Camera, pairs_min: int = PAIRS_MIN, matches_max: int | None = None
) -> Observations:
    """Select about `matches_max` matches, by default `MATCHES_MAX`, from the frame pairs that the log covers.

    Pairs near an end or a gap of the log, with too few matches, or across a pause of the video are left out. Raises
    SyncError if fewer than `pairs_min` remain.
    """
    tracks = points.tracks
    pair_time_s = tracks.time_s[:-1] + np.diff(tracks.time_s) / 2
    log_time_s = camera.log_time(pair_time_s)
    margin_s = tracks.interval_s + _TIMING_TOLERANCE_S
    covered = (log_time_s > log.time_s[0] + margin_s) & (log_time_s < log.time_s[-1] - margin_s)
    covered &= ~in_gaps(find_gaps(log), log_time_s, margin_s)
    is_continuous = np.diff(tracks.time_s) < _PAUSE_INTERVALS_MIN * tracks.interval_s
    covered &= (points.matches >= MATCHES_PER_PAIR_MIN) & is_continuous
    if covered.sum() < pairs_min:
        raise SyncError(
            f"{log.source}: only {covered.sum()} frame pairs with matches lie inside the log; {pairs_min} are needed"
        )
    kept_fraction = min((matches_max or MATCHES_MAX) / max(int(points.matches[covered].sum()), 1), 1.0)
    quota = np.where(covered, np.maximum(np.ceil(kept_fraction * points.matches), MATCHES_PER_PAIR_MIN), 0)
    return observe(tracks, points.normalized, np.flatnonzero(points.rank < quota[tracks.pair]), points.focal_px)
