"""Estimate the shift of optical image stabilisation (OIS) from the video, if the lens positions were not logged.

After the gyro's rotation is removed from the feature matches, OIS remains as a displacement that is common to the whole
frame. Parallax remains too, but it varies with depth. A step is the change of the shift over one frame pair, and k is
the number of matches. `obs.pairs.spread` repeats a pair's value for each of its matches; it is unrelated to the
directional spread, which is the test for parallax. See "Optical image stabilisation" in docs/method.md.
"""

from __future__ import annotations

import logging

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.log import Float, GyroLog

from .model import Camera, Observations, normals
from .ois import LensShift
from .problem import SyncSettings, integrate_during, normalize_points, observe_during
from .residuals import residual_px
from .result import SyncResult
from .slow_logs import with_more_samples
from .smoothing import running_mean
from .tracks import Tracks
from .translation import loss_weight
from .turning import BLUR_S, GyroSpline

logger = logging.getLogger("stabilize.gyro.estimate")

# Thresholds of an estimated shift, set on generated clips with a known lens shift.
SHIFT_FRACTION_MAX = 0.03  # largest plausible shift, as a fraction of the frame's long side; about the range of a phone
HIGH_PASS_WINDOW_S = 3.0  # the lens returns to its centre within this time, so slower motion is parallax
GAIN_MIN = 0.3  # fraction of the residual that the shift must remove from held-out matches
SPREAD_MAX = 1.5  # largest `_directional_spread` that is not taken for parallax
IRLS_ITERATIONS = 8  # iterations of the reweighted least-squares fit
_SIGMA_PER_MEDIAN_LENGTH = 0.85  # standard deviation of 2-D Gaussian noise over its median length: 1 / sqrt(2 ln 2)
READOUT_PASSES = 2  # refinements for the motion of the lens during the readout


def estimate_shift(tracks: Tracks, log: GyroLog, sync: SyncResult, settings: SyncSettings | None = None) -> LensShift:
    """Estimate an unlogged lens shift from the image motion that the log's rotation does not explain.

    A robust shift and a scale, which absorbs forward motion, are fitted to each frame pair. The shifts are accumulated
    and high-pass filtered.

    Args:
        tracks: Feature matches of the video.
        log: The gyroscope log.
        sync: Its synchronisation.
        settings: The priors of that synchronisation; None for the defaults.

    Returns:
        The shift. `helps` is false if it does not generalise to held-out matches, exceeds the range of a lens, or looks
            like parallax.
    """
    obs, residual_2d = _rotation_residuals(tracks, log, sync, settings or SyncSettings())
    is_training = np.asarray(np.random.default_rng(0).random(residual_2d.shape[1]) < 0.5)
    step = _fit_shift_steps(obs, residual_2d, np.ones(residual_2d.shape[1]))
    gain = _held_out_gain(obs, residual_2d, is_training)
    spread = _directional_spread(residual_2d - obs.pairs.spread(step), obs.pairs.spread(step))
    time_s, shift = _accumulate_steps(obs, step.T, tracks.interval_s)
    line_time_s = obs.time_s + sync.readout_s * obs.line[int(sync.readout_axis == "columns")]
    for _ in range(READOUT_PASSES if gain > GAIN_MIN else 0):
        # Use the current estimate to subtract the lens's motion between the middle line and the line of each match.
        lens = LensShift(time_s, shift, helps=True, gain=gain, spread=spread, rms_px=0.0)
        prev_readout_shift, next_readout_shift = (
            lens.at(line) - lens.at(middle) for line, middle in zip(line_time_s, obs.time_s, strict=True)
        )
        step = _fit_shift_steps(
            obs, residual_2d - (next_readout_shift - prev_readout_shift).T, np.ones(residual_2d.shape[1])
        )
        time_s, shift = _accumulate_steps(obs, step.T, tracks.interval_s)
    peak_px = float(np.abs(shift).max()) if len(shift) else 0.0
    range_px = SHIFT_FRACTION_MAX * max(tracks.width, tracks.height)
    rms_px = float(np.sqrt(np.mean(np.sum(shift**2, axis=1))))
    tests = {
        "it explains too little": gain > GAIN_MIN,
        "it may be parallax": spread < SPREAD_MAX,
        "it is too large for a lens": peak_px < range_px,
    }
    objections = [objection for objection, passed in tests.items() if not passed]
    is_reliable = not objections
    logger.info(
        "OIS estimated from the video is %s: it removes %.0f %% of the held-out residual (minimum %.0f %%), "
        "directional spread %.2f (maximum %.2f), peak shift %.1f px (maximum %.1f px)",
        "accepted" if is_reliable else f"rejected, because {objections[0]}",
        100 * max(gain, 0),
        100 * GAIN_MIN,
        spread,
        SPREAD_MAX,
        peak_px,
        range_px,
    )
    return LensShift(time_s, shift, helps=is_reliable, gain=gain, spread=spread, rms_px=rms_px)


def _rotation_residuals(
    tracks: Tracks, log: GyroLog, sync: SyncResult, settings: SyncSettings
) -> tuple[Observations, Float]:
    """Return the matches that the log covers, and their displacement (2, k) in pixels after its rotation is removed."""
    obs, spline, camera = synchronized_model(tracks, log, sync, settings)
    return obs, residual_px(normals(obs, spline, camera), None)


def synchronized_model(
    tracks: Tracks, log: GyroLog, sync: SyncResult, settings: SyncSettings
) -> tuple[Observations, GyroSpline, Camera]:
    """Return the matches that a synchronised log covers, the integrated log, and the fitted camera."""
    points = normalize_points(tracks, settings)
    columns = sync.readout_axis == "columns"
    sign = -1 if sync.improper else 1  # the rates of a log with mirrored axes are negated
    camera = Camera(
        offset_s=sync.offset_s + sync.drift * sync.mid_s,
        drift=sync.drift,
        R_cam_gyro=sync.R_cam_gyro,
        bias_rad_s=sign * sync.bias_rad_s,
        log_focal=float(np.log(sync.focal_px / points.focal_px)),
        readout_s=np.array([0.0, sync.readout_s] if columns else [sync.readout_s, 0.0]),
        k1=sync.k1,
        mid_s=sync.mid_s,
        blur=sync.blur_s2 / BLUR_S**2,
    )
    log = with_more_samples(log)  # upsamples a log with a low sample rate, as `synchronize` does
    obs = observe_during(points, log, camera)
    spline = integrate_during(log, sync.improper, camera.log_time(obs.span_s))
    return obs, spline, camera


def _fit_shift_steps(obs: Observations, residual_2d: Float, weight: Float) -> Float:
    """Fit residual = step + scale * position robustly to each pair, and return the steps (2, pairs) in pixels.

    The scale absorbs forward motion and is discarded. `weight` (k,) is the prior weight of each match.
    """
    design = np.zeros((3, *residual_2d.shape))
    design[0, 0] = design[1, 1] = 1
    design[2] = obs.normalized[:, 0]
    hessian_terms = np.einsum("prk,qrk->pqk", design, design)
    gradient_terms = np.einsum("prk,rk->pk", design, residual_2d)
    solution: Float = np.zeros((3, len(obs.pairs)))
    robust_weight = weight
    for _ in range(IRLS_ITERATIONS):
        hessian = np.moveaxis(obs.pairs.sum(hessian_terms * robust_weight), -1, 0)
        gradient = obs.pairs.sum(gradient_terms * robust_weight).T
        solution = np.asarray(np.linalg.solve(hessian + 1e-6 * np.eye(3), gradient[..., None])[..., 0].T, float)
        remainder = residual_2d - np.einsum("prk,pk->rk", design, obs.pairs.spread(solution))
        square = np.sum(remainder**2, axis=0)
        sigma = _SIGMA_PER_MEDIAN_LENGTH * float(np.sqrt(np.median(square[weight > 0])))
        robust_weight = weight * loss_weight(square, max(sigma, 1e-6))
    return solution[:2]


def _held_out_gain(obs: Observations, residual_2d: Float, is_training: NDArray[np.bool_]) -> float:
    """Fit the steps to the training matches; return the fraction of the others' median residual that they remove."""
    step = _fit_shift_steps(obs, residual_2d, np.where(is_training, 1.0, 1e-12))
    before = np.median(np.hypot(*residual_2d[:, ~is_training]))
    after = np.median(np.hypot(*(residual_2d - obs.pairs.spread(step))[:, ~is_training]))
    return float(1 - after / max(before, 1e-12))


def _directional_spread(residual: Float, step: Float) -> float:
    """Return the median residual along the step divided by that across it, over the larger half of the steps.

    A true shift leaves isotropic noise, and the ratio is about 1. Parallax moves near points further than distant ones
    in the same direction, which raises it. Both arguments are (2, k).
    """
    size = np.hypot(*step)
    large = size > np.median(size)
    x, y = step[:, large] / np.maximum(size[large], 1e-12)
    along = np.abs(residual[0, large] * x + residual[1, large] * y)
    across = np.abs(residual[0, large] * y - residual[1, large] * x)
    return float(np.median(along) / max(np.median(across), 1e-12)) if large.any() else 1.0


def _accumulate_steps(obs: Observations, step: Float, interval_s: float) -> tuple[Float, Float]:
    """Return frame times (n,) and high-pass filtered shifts (n, 2) from the steps of the pairs."""
    first_match = np.cumsum(obs.pairs.matches) - obs.pairs.matches
    time_s = np.append(obs.time_s[0][first_match], obs.time_s[1][-1])
    shift = np.vstack([np.zeros(2), np.cumsum(step, axis=0)])
    window = int(np.clip(round(HIGH_PASS_WINDOW_S / interval_s), 3, max(len(shift), 3)))
    return time_s, shift - running_mean(shift, window)
