"""Whether log and video belong together: measured evidence, and the decision on it."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize_gyro.log import Float

from .model import Observations, undistort
from .outliers import winsorised
from .smoothing import running_mean
from .solve import Fit, own_turns_noise_ratio
from .turning import Turning
from .vectors import cross
from .visual import pair_rotations
from .zoom import focal_change

# Thresholds of acceptance, set on generated clips and the recordings of test_real.py.
SHAKE_WINDOW_S = 0.5  # faster motion counts as shake; slower may be a pan that in-camera stabilisation preserves
CORRELATION_MIN = 0.6
EXPLAINED_SHARE_MIN = 0.5
EXPLAINED_SHAKE_MIN = 0.3
RIVAL_CORRELATION_MAX = 0.93  # of the best correlation
OFFSET_STD_MAX_S = 0.01
SIGNAL_TO_NOISE_MIN = 2.0
LOG_RATE_MIN_DEG_S = 1.0
# Quick turning in the video over the log's, relative to slow turning. It is .98 to 1.05, or less where a lens steadies
# the picture or the camera is carried past near things; then pairs that may turn by themselves fit no better, though.
QUICK_GAIN_MIN = 0.92
GAIN_SIGMAS = 3.0  # by which a gain is surely below that; errors of neighbouring pairs are correlated
OWN_TURNS_NOISE_RATIO_MAX = 1.1
ZOOM_MIN = 1.07  # change of the focal length that is told


@dataclass(frozen=True, slots=True)
class Evidence:
    """How well the log's rotation explains the rotation in the video."""

    correlation: float
    """Correlation of the video's rotation with the log's at the best offset; noise can lift it slightly above 1."""
    rival: float
    """Highest correlation at another offset, more than 0.3 s away, that fits the video about as well; 0 without one."""
    explained: float
    """Share of the video's rotation energy that the log removes."""
    explained_shake: float
    """The same for rotation faster than SHAKE_WINDOW_S."""
    axis_correlation: tuple[float, float, float]
    """Correlation of the rates about the camera's x, y and z."""
    rotation_deg_s: float
    """RMS rotation rate in the video."""
    log_deg_s: float
    """RMS rotation rate in the log."""
    noise_px: float
    """Robust standard deviation of a match."""
    flow_px: float
    """RMS displacement by rotation from frame to frame."""
    turn_error_deg: float
    """RMS difference of the video's and the log's orientation, without drift."""
    signal: float
    """RMS rotation of a pair over its noise."""
    steadied: bool
    """Whether a lens that moves, or the camera, has steadied the picture."""
    zoomed: float
    """Focal length of the last third of the video over that of the first: `zoom.focal_change`."""
    pairs: int
    matches: int


def measure_evidence(obs: Observations, log: Turning, fit: Fit, interval_s: float, correlation: float) -> Evidence:
    """Measure the evidence at the optimum of a fit; `rival` is left at 0."""
    visual_turn, log_turn = _pair_rotations(obs, fit)
    residual = winsorised(visual_turn - log_turn, interval_s)  # the mean below would spread a spike over its window
    frames = shake_frames(interval_s, len(residual))
    steadied = fit.kind == "shifts" or (
        _quick_gain(visual_turn[:, :2], log_turn[:, :2], frames) < QUICK_GAIN_MIN
        and own_turns_noise_ratio(obs, log, fit) > OWN_TURNS_NOISE_RATIO_MAX
    )
    if fit.kind == "shifts":  # a stabilising lens compensates yaw and pitch, not roll
        visual_turn, log_turn, residual = (turn * (0, 0, 1) for turn in (visual_turn, log_turn, residual))
    slow_visual, slow_residual = (running_mean(x, frames) for x in (visual_turn, residual))
    axis = [
        float(np.corrcoef(visual_turn[:, i], log_turn[:, i])[0, 1]) if np.ptp(log_turn[:, i]) else 0.0 for i in range(3)
    ]
    focal_px, matches = obs.focal_px * float(np.exp(fit.camera.log_focal)), int(obs.pairs.matches.sum())
    noise = fit.sigma_px / focal_px * np.sqrt(2 * len(obs.pairs) / matches)
    rms = [float(np.sqrt(np.mean(np.sum(x**2, axis=1)))) for x in (visual_turn, log_turn)]
    return Evidence(
        correlation=correlation,
        rival=0.0,
        explained=_explained_share(visual_turn, residual),
        explained_shake=_explained_share(visual_turn - slow_visual, residual - slow_residual),
        axis_correlation=(axis[0], axis[1], axis[2]),
        rotation_deg_s=float(np.rad2deg(rms[0] / interval_s)),
        log_deg_s=float(np.rad2deg(rms[1] / interval_s)),
        noise_px=fit.sigma_px,
        flow_px=focal_px * float(np.sqrt(np.mean(log_turn[:, :2] ** 2))),
        turn_error_deg=float(
            np.rad2deg(np.sqrt(np.mean(np.sum(np.cumsum(residual - residual.mean(axis=0), axis=0) ** 2, axis=1))))
        ),
        signal=float(rms[1] / max(noise, 1e-12)),
        steadied=steadied,
        zoomed=1.0 if steadied or correlation < CORRELATION_MIN else focal_change(obs, log, fit),
        pairs=len(obs.pairs),
        matches=matches,
    )


def refusal_reason(evidence: Evidence, offset_std_s: float) -> str | None:
    """Return why log and video must not be used together, or None."""
    e = evidence
    if e.log_deg_s < LOG_RATE_MIN_DEG_S and (e.signal < SIGNAL_TO_NOISE_MIN or e.correlation < CORRELATION_MIN):
        return f"flat: the log rotates by only {e.log_deg_s:.2f} deg/s RMS, too little to find the offset"
    if e.correlation < CORRELATION_MIN:
        return (
            f"contradictory: at the best offset the correlation between log and video is only {e.correlation:.3f} "
            f"({CORRELATION_MIN} needed), so the log does not record the motion that this video shows"
        )
    if e.rival > RIVAL_CORRELATION_MAX * e.correlation:
        return f"ambiguous: another offset correlates almost equally well ({e.rival:.2f} against {e.correlation:.2f})"
    if e.explained < EXPLAINED_SHARE_MIN or e.explained_shake < EXPLAINED_SHAKE_MIN:
        return (
            f"contradictory: the log explains {max(e.explained, 0):.0%} of the video's rotation and "
            f"{max(e.explained_shake, 0):.0%} of its shake, so it does not record the motion that this video shows"
        )
    if offset_std_s > OFFSET_STD_MAX_S:
        return (
            f"flat: the best offset is uncertain by {offset_std_s * 1e3:.0f} ms, so the log may not cover this clip; "
            "a longer clip with more rotation is easier to synchronise"
        )
    return None


def _pair_rotations(obs: Observations, fit: Fit) -> tuple[Float, Float]:
    """Return the camera's rotation over each pair in camera axes, (pairs, 3): from the matches, and from the log at the
    times of the same lines."""
    prev, next_ = np.moveaxis(undistort(obs.flat, fit.camera.log_focal, fit.camera.k1), 1, 0)
    visual = pair_rotations(prev, cross(prev, next_), obs.pairs)
    R_prev, R_next = np.moveaxis(fit.geometry.turns.R_world_body, 2, 0)
    R_prev_next = np.moveaxis(obs.pairs.sum(np.einsum("jim,jkm->ikm", R_prev, R_next)), -1, 0)
    return visual, fit.camera.R_cam_gyro.apply(Rotation.from_matrix(R_prev_next).as_rotvec())


def is_surely_steadied(obs: Observations, fit: Fit, interval_s: float) -> bool:
    """Whether a picture that appears steadied is so beyond doubt. A camera on a gimbal turns too little to tell."""
    visual_turn, log_turn = _pair_rotations(obs, fit)
    frames = shake_frames(interval_s, len(log_turn))
    gain_max = _quick_gain(visual_turn[:, :2], log_turn[:, :2], frames, GAIN_SIGMAS)
    return fit.kind == "shifts" or gain_max < QUICK_GAIN_MIN


def shake_frames(interval_s: float, pairs: int) -> int:
    """Return the number of frames in SHAKE_WINDOW_S, from 1 to `pairs`."""
    return int(np.clip(round(SHAKE_WINDOW_S / interval_s), 1, pairs))  # a damaged file can state any frame rate


def _quick_gain(visual: Float, log: Float, frames: int, sigmas: float = 0.0) -> float:
    """Quick turning of the video over the log's, relative to slow turning, from each pair's (pairs, 2); the larger one
    of both halves. With `sigmas`, it is an upper confidence bound.
    """
    slow = [running_mean(turn, frames) for turn in (visual, log)]
    half = len(visual) // 2
    return max(
        _gain(visual[part] - slow[0][part], log[part] - slow[1][part], sigmas)
        / max(_gain(slow[0][part], slow[1][part]), 1e-3)
        for part in (slice(0, half), slice(half, None))
    )


def _gain(visual: Float, log: Float, sigmas: float = 0.0) -> float:
    """Slope of the video's turning over the log's, both (pairs, 2), plus so many of its standard errors.

    The tenth of the pairs that fits least is left out.
    """
    visual, log = visual - visual.mean(axis=0), log - log.mean(axis=0)
    error = np.sum((visual - log) ** 2, axis=1)
    good = error <= np.quantile(error, 0.9)
    energy = max(np.sum(log[good] ** 2), 1e-300)
    slope = np.sum(visual[good] * log[good]) / energy
    return float(slope + sigmas * np.sqrt(np.mean((visual[good] - slope * log[good]) ** 2) / energy))


def _explained_share(obs: Float, residual: Float) -> float:
    """1 - residual energy over energy, without the worst 5 % of the pairs (cuts, blur, a passing bus)."""
    energy = np.sum(residual**2, axis=1)
    good = energy <= np.quantile(energy, 0.95)
    return float(1 - energy[good].sum() / max(np.sum(obs[good] ** 2), 1e-300))
