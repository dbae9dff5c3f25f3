"""Measure how well a fitted gyro log explains the video, and decide whether to accept it.

Most statistics compare two rotation vectors per frame pair: the visual rotation, fitted to the matches alone, and the
logged one. The gain is the regression slope of the visual on the logged rotation, and energy is a sum of squares.
The shake is a rotation minus its running mean over `SHAKE_WINDOW_S`.
For a camera with OIS, the logged rotation includes the apparent rotation by the lens shift that the log predicts.
"""

from dataclasses import dataclass

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize.gyro.arrays import Float, cross, rms_length

from .model import Observations, undistort
from .outliers import winsorised
from .smoothing import running_mean
from .solve import Fit, free_rotation_noise_ratio
from .turning import GyroSpline
from .visual import pair_rotations
from .zoom import focal_change

# Thresholds of acceptance, set on generated clips and the recordings of test_real.py.
SHAKE_WINDOW_S = 0.5  # faster motion counts as shake; slower may be a pan that in-camera stabilisation preserves
CORRELATION_MIN = 0.6  # lowest correlation of the visual and the logged rates
EXPLAINED_SHARE_MIN = 0.5  # smallest fraction of the visual rotation's energy that the log must explain
EXPLAINED_SHAKE_MIN = 0.3  # smallest fraction of the shake's energy that the log must explain
RIVAL_CORRELATION_MAX = 0.93  # another offset with this fraction of the best correlation makes the log ambiguous
OFFSET_STD_MAX_S = 0.01  # largest standard error of the time offset
LOG_RATE_MIN_DEG_S = 1.0  # below this RMS rate, a log may have too little rotation to synchronise
SIGNAL_TO_NOISE_MIN = 2.0  # lowest `Evidence.signal` at which such a log is still used
# The gain of the shake relative to that of slow rotation is normally 0.98 to 1.05. A lower one means either in-camera
# stabilisation or parallax from nearby objects.
SHAKE_GAIN_MIN = 0.92
# It means stabilisation if a free rotation per pair also reduces the residual noise by more than this factor.
FREE_ROTATION_NOISE_RATIO_MAX = 1.1
GAIN_SIGMAS = 3.0  # standard errors of the gain's confidence bound; generous, because neighbouring pairs are correlated
ROLL_GAIN_MIN = 0.7  # A lens cannot roll, so a lower gain of the fast roll means electronic stabilisation.
ROLL_FRACTION_MIN = 0.25  # of the shake; less roll may come from an error of the mount
ELECTRONIC = "the video rolls less than the camera did, so electronic stabilisation was probably on"
ZOOM_MIN = 1.07  # smallest ratio of focal lengths that is reported as a zoom


@dataclass(frozen=True, slots=True)
class Evidence:
    """How well the log's rotation explains the rotation in the video."""

    correlation: float
    """Correlation of the video's rotation with the log's at the best offset, from 0 to 1."""
    rival: float
    """Highest correlation at another offset, more than 0.3 s away, that fits the video about as well; 0 without one."""
    explained: float
    """Fraction of the visual rotation's energy that the log explains."""
    explained_shake: float
    """That fraction for the shake, which is the rotation minus its running mean over 0.5 s."""
    axis_correlation: tuple[float, float, float]
    """Correlation of the rates about the camera's x, y and z."""
    rotation_deg_s: float
    """RMS rotation rate in the video."""
    log_deg_s: float
    """RMS rotation rate in the log."""
    noise_px: float
    """Robust standard deviation of a match."""
    flow_px: float
    """RMS displacement per axis and frame pair by the logged pitch and yaw."""
    turn_error_deg: float
    """RMS difference of the video's and the log's orientation, without drift."""
    signal: float
    """Signal-to-noise ratio: the RMS logged rotation per pair, divided by the standard error of the visual one."""
    steadied: bool
    """Whether the video appears to be stabilised in the camera, optically or electronically, without a log of that."""
    zoomed: float
    """Focal length in the last third of the video divided by that in the first; 1 without a significant zoom."""
    pairs: int
    """Number of frame pairs in the fit."""
    matches: int
    """Number of feature matches in the fit."""
    damps_roll: bool = False
    """Whether the video clearly has less fast roll than the log. That is a sign of electronic stabilisation."""


def measure_evidence(obs: Observations, log: GyroSpline, fit: Fit, interval_s: float, correlation: float) -> Evidence:
    """Measure the evidence at the optimum of a fit; `rival` is left at 0."""
    visual, logged, by_lens = _pair_rotations(obs, fit)
    logged = logged + by_lens
    residual = winsorised(visual - logged, interval_s)  # the mean below would spread a spike over its window
    frames = shake_frames(interval_s, len(residual))
    is_stabilized = fit.has_ois or (
        _relative_shake_gain(visual[:, :2], logged[:, :2], frames) < SHAKE_GAIN_MIN
        and free_rotation_noise_ratio(obs, log, fit) > FREE_ROTATION_NOISE_RATIO_MAX
    )
    pitch_yaw_rms_rad = float(np.sqrt(np.mean((logged - by_lens)[:, :2] ** 2)))
    slow_visual, slow_residual = (running_mean(rotation, frames) for rotation in (visual, residual))
    by_axis = [float(np.corrcoef(visual[:, i], logged[:, i])[0, 1]) if np.ptp(logged[:, i]) else 0.0 for i in range(3)]
    focal_px, matches = obs.focal_px * float(np.exp(fit.camera.log_focal)), int(obs.pairs.matches.sum())
    # Standard error of a pair's visual rotation: the angular noise along two axes, averaged over the pair's matches.
    noise_rad = fit.sigma_px / focal_px * np.sqrt(2 * len(obs.pairs) / matches)
    visual_rms_rad, logged_rms_rad = rms_length(visual), rms_length(logged)
    orientation_error_rad = np.cumsum(residual - residual.mean(axis=0), axis=0)
    return Evidence(
        correlation=correlation,
        rival=0.0,
        explained=_explained_fraction(visual - by_lens, residual),  # OIS reduces the rotation, but not the parallax
        explained_shake=_explained_fraction(visual - slow_visual, residual - slow_residual),
        axis_correlation=(by_axis[0], by_axis[1], by_axis[2]),
        rotation_deg_s=float(np.rad2deg(visual_rms_rad / interval_s)),
        log_deg_s=float(np.rad2deg(logged_rms_rad / interval_s)),
        noise_px=fit.sigma_px,
        flow_px=focal_px * pitch_yaw_rms_rad,
        turn_error_deg=float(np.rad2deg(rms_length(orientation_error_rad))),
        signal=float(logged_rms_rad / max(noise_rad, 1e-12)),
        steadied=is_stabilized,
        zoomed=1.0 if is_stabilized or correlation < CORRELATION_MIN else focal_change(obs, log, fit),
        pairs=len(obs.pairs),
        matches=matches,
        damps_roll=correlation >= CORRELATION_MIN and _damps_roll(visual, logged - by_lens, frames, interval_s),
    )


def refusal_reason(evidence: Evidence, offset_std_s: float) -> str | None:
    """Return why the log must not be used with this video, or None if it is accepted.

    The reason starts with a tag: "flat" (too little motion to find the offset), "ambiguous" (several offsets fit) or
    "contradictory" (the log shows other motion than the video).
    """
    if evidence.log_deg_s < LOG_RATE_MIN_DEG_S and (
        evidence.signal < SIGNAL_TO_NOISE_MIN or evidence.correlation < CORRELATION_MIN
    ):
        return f"flat: the log rotates by only {evidence.log_deg_s:.2f} deg/s RMS, too little to find the offset"
    if evidence.correlation < CORRELATION_MIN:
        return (
            "contradictory: at the best offset the correlation between log and video is only "
            f"{evidence.correlation:.3f} ({CORRELATION_MIN} needed), "
            "so the log does not record the motion that this video shows, or covers less than about half of it"
        )
    if evidence.rival > RIVAL_CORRELATION_MAX * evidence.correlation:
        return (
            "ambiguous: another offset correlates almost equally well "
            f"({evidence.rival:.2f} against {evidence.correlation:.2f})"
        )
    if evidence.explained < EXPLAINED_SHARE_MIN or evidence.explained_shake < EXPLAINED_SHAKE_MIN:
        return (
            f"contradictory: the log explains {max(evidence.explained, 0):.0%} of the video's rotation and "
            f"{max(evidence.explained_shake, 0):.0%} of its shake, "
            "so it does not record the motion that this video shows"
        ) + f"; {ELECTRONIC}: record with it off" * evidence.damps_roll
    if offset_std_s > OFFSET_STD_MAX_S:
        return (
            f"flat: the best offset is uncertain by {offset_std_s * 1e3:.0f} ms, so the log may not cover this clip; "
            "a longer clip with more rotation is easier to synchronise"
        )
    return None


def _pair_rotations(obs: Observations, fit: Fit) -> tuple[Float, Float, Float]:
    """Return three rotation vectors (pairs, 3) in camera axes: the visual one, the logged one, and the OIS model's.

    The logged rotation is averaged over the exposure times of the pair's matches, so both include the rolling shutter.
    """
    camera, rotations = fit.camera, fit.geometry.rotations

    def visual_rotation(normalized: Float) -> Float:
        prev, next_ = np.moveaxis(undistort(normalized, camera.log_focal, camera.k1), 1, 0)
        return pair_rotations(prev, cross(prev, next_), obs.pairs)

    visual = visual_rotation(obs.normalized)
    by_lens = visual - visual_rotation(rotations.without_ois(obs, camera.log_focal)) if fit.has_ois else 0 * visual
    R_prev, R_next = np.moveaxis(rotations.R_world_body, 2, 0)
    R_prev_next = np.moveaxis(obs.pairs.sum(np.einsum("jim,jkm->ikm", R_prev, R_next)), -1, 0)
    return visual, camera.R_cam_gyro.apply(Rotation.from_matrix(R_prev_next).as_rotvec()), by_lens


def is_clearly_stabilized(obs: Observations, fit: Fit, interval_s: float) -> bool:
    """Return whether the signs of in-camera stabilisation are statistically significant.

    With little shake, strong parallax or a slow log, the gain of the shake is uncertain and can be low by chance.
    """
    visual, logged, _ = _pair_rotations(obs, fit)
    frames = shake_frames(interval_s, len(logged))
    gain_max = _relative_shake_gain(visual[:, :2], logged[:, :2], frames, GAIN_SIGMAS)
    return gain_max < SHAKE_GAIN_MIN


def shake_frames(interval_s: float, pairs: int) -> int:
    """Return the number of frames in SHAKE_WINDOW_S, from 1 to `pairs`."""
    return int(np.clip(round(SHAKE_WINDOW_S / interval_s), 1, pairs))  # a damaged file can state any frame rate


def _relative_shake_gain(visual: Float, log: Float, frames: int, sigmas: float = 0.0) -> float:
    """Return the gain of the shake divided by that of slow rotation, from pitch and yaw (pairs, 2).

    The division cancels an error of the focal length. A running mean over `frames` separates both parts. The result is
    the larger value of the two halves of the clip; with `sigmas`, it is an upper confidence bound.
    """
    slow_visual, slow_log = running_mean(visual, frames), running_mean(log, frames)
    middle = len(visual) // 2
    ratios = []
    for half in (slice(0, middle), slice(middle, None)):
        shake_gain = _gain(visual[half] - slow_visual[half], log[half] - slow_log[half], sigmas)
        slow_gain = _gain(slow_visual[half], slow_log[half])
        ratios.append(shake_gain / max(slow_gain, 1e-3))
    return max(ratios)


def _damps_roll(visual: Float, log: Float, frames: int, interval_s: float) -> bool:
    """Return whether the log's rotation (pairs, 3) has a clear fast roll, of which the video shows much less."""
    visual_shake, log_shake = (rotation - running_mean(rotation, frames) for rotation in (visual, log))
    roll_min = max(np.radians(LOG_RATE_MIN_DEG_S) * interval_s, ROLL_FRACTION_MIN * rms_length(log_shake))
    has_roll = rms_length(log_shake[:, 2:]) > roll_min
    return bool(has_roll and _gain(visual_shake[:, 2:], log_shake[:, 2:], GAIN_SIGMAS) < ROLL_GAIN_MIN)


def _gain(visual: Float, log: Float, sigmas: float = 0.0) -> float:
    """Return the regression slope of the visual on the logged rotation (pairs, k), or an upper bound of the gain.

    The bound adds `sigmas` standard errors, and is at least the ratio of both amplitudes: aliasing and wrong frame
    times lower the slope however long the clip is, but unlike stabilisation they do not make the video move less than
    the log. The 10 % of the pairs in which both differ most are left out.
    """
    visual, log = visual - visual.mean(axis=0), log - log.mean(axis=0)
    error = np.sum((visual - log) ** 2, axis=1)
    is_inlier = error <= np.quantile(error, 0.9)
    energy = max(np.sum(log[is_inlier] ** 2), 1e-300)
    slope = np.sum(visual[is_inlier] * log[is_inlier]) / energy
    if not sigmas:
        return float(slope)
    slope_std = np.sqrt(np.mean((visual[is_inlier] - slope * log[is_inlier]) ** 2) / energy)
    amplitude_ratio = np.sqrt(np.sum(visual[is_inlier] ** 2) / energy)
    return float(max(slope + sigmas * slope_std, amplitude_ratio))


def _explained_fraction(signal: Float, residual: Float) -> float:
    """Return 1 - residual energy / signal energy, without the worst 5 % of the pairs (cuts, blur, a passing bus)."""
    energy = np.sum(residual**2, axis=1)
    is_inlier = energy <= np.quantile(energy, 0.95)
    return float(1 - energy[is_inlier].sum() / max(np.sum(signal[is_inlier] ** 2), 1e-300))
