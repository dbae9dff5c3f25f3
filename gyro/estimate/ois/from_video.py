"""Estimate the shift of optical image stabilisation (OIS) if the lens positions were not logged.

The synchronisation has fitted a model of the lens's controller (`ois_model`). It predicts the shift at any time from
the gyro alone, also within a frame and while the image is dark. Where there are feature matches, the residual shift of
each frame pair corrects that prediction. See "Optical image stabilisation" in docs/internals/method.md.
"""

import logging
from dataclasses import replace

import numpy as np

from stabilize.gyro.arrays import rms_length
from stabilize.gyro.log import Float, GyroLog
from stabilize.runtime.interpolation import interpolate_columns

from ..integrate import integrals
from ..model import Camera, Observations, match_rotations, normals
from ..problem import PAIRS_MIN, SyncSettings, integrate_during, normalize_points, observe_during
from ..residuals import MotionModel, evaluate, residual_px
from ..result import SyncResult, signed_mount
from ..slow_logs import with_more_samples
from ..smoothing import running_mean
from ..tracks import Tracks
from ..translation import noise_px
from ..turning import BLUR_S, GyroSpline
from .model import SHIFT_PER_ROTATION, LensDrive, OisModel, simulation_times
from .shift import LensShift, logged_shift

logger = logging.getLogger("stabilize.gyro.estimate")

MATCHES_MAX = 60_000  # Each pair's residual shift depends on its own matches, so more are used than in the calibration.
# The residual shifts are accumulated and high-pass filtered with this window. The lens returns to its centre, so the
# model's error cannot last, whereas that of the measurements adds up.
RESIDUAL_WINDOW_S = 0.5
RESIDUAL_PASSES = 2
MODEL_ERROR_FRACTION = 0.5  # RMS error of the motion that is predicted for a real lens, relative to that motion


def estimate_shift(tracks: Tracks, log: GyroLog, sync: SyncResult, settings: SyncSettings | None = None) -> LensShift:
    """Estimate an unlogged lens shift for the whole video, at 250 samples per second.

    Args:
        tracks: Feature matches of the video.
        log: The gyroscope log.
        sync: Its synchronisation.
        settings: The priors of that synchronisation; None for the defaults.

    Returns:
        The shift. `helps` is false if the synchronisation has detected no OIS.
    """
    if sync.ois_model is None:
        return LensShift(tracks.time_s, np.zeros((len(tracks.time_s), 2)), False, gain=0.0, spread=1.0, rms_px=0.0)
    time_s, predicted_rad = predict_shift(log, sync, tracks.time_s)
    if sync.evidence.pairs < PAIRS_MIN or not len(tracks.pair):  # the model comes from a profile or from excerpts
        shift_px = sync.focal_px * predicted_rad
        return LensShift(time_s, shift_px, helps=True, gain=0.0, spread=1.0, rms_px=rms_length(shift_px))
    obs, spline, camera = synchronized_model(tracks, log, sync, settings or SyncSettings(), MATCHES_MAX)
    with_ois = replace(camera, ois=sync.ois_model)
    residual = _residual_shift(obs, spline, with_ois, tracks, has_parallax=sync.has_parallax)
    shift_px = sync.focal_px * predicted_rad + residual.at(time_s)
    in_video = slice(*np.searchsorted(time_s, tracks.time_s[[0, -1]]))
    rms_px = rms_length(shift_px[in_video])
    before_px, after_px = (noise_px(residual_px(normals(obs, spline, one), None)) for one in (camera, with_ois))
    gain = 1 - after_px / before_px
    logger.info("OIS is estimated: RMS shift %.2f px; its model removes %.0f %% of the residual", rms_px, 100 * gain)
    return LensShift(time_s, shift_px, helps=True, gain=gain, spread=1.0, rms_px=rms_px)


def _residual_shift(
    obs: Observations, spline: GyroSpline, camera: Camera, tracks: Tracks, *, has_parallax: bool
) -> LensShift:
    """Measure the shift that the camera's OIS model misses, at the middle line of every frame.

    A *step* is its change over a frame pair. Each pass removes the previous estimate from the matches, at the time of
    their own lines, and measures what is left.
    """
    later_frames = np.searchsorted(tracks.time_s, np.unique(obs.time_s[1]))
    window = int(np.clip(round(RESIDUAL_WINDOW_S / tracks.interval_s), 1, len(tracks.time_s)))
    rotations = match_rotations(obs, spline, camera)
    step_px = np.zeros((len(tracks.time_s), 2))
    shift = LensShift(tracks.time_s, step_px.copy(), helps=True, gain=1.0, spread=1.0, rms_px=0.0)
    for _ in range(RESIDUAL_PASSES):
        known_px = shift.at(rotations.exposure_time_s.ravel()).T.reshape(obs.normalized.shape)
        corrected = replace(obs, normalized=obs.normalized - known_px / obs.focal_px)
        remainder_px = evaluate(corrected, spline, camera, MotionModel.LENS_SHIFT).shift
        assert remainder_px is not None
        step_px[later_frames] += remainder_px.T
        position_px = np.cumsum(step_px - running_mean(step_px, window), axis=0)
        shift = replace(shift, shift_px=position_px - position_px.mean(axis=0))  # Steps do not measure a constant.
        step_px = np.diff(position_px, axis=0, prepend=0)
    if not has_parallax:
        return shift
    # The steps include parallax. A Wiener filter keeps the part that the model's error can account for.
    predicted_px = obs.focal_px * np.exp(camera.log_focal) * np.diff(rotations.lens_shift, axis=1)
    model_variance = MODEL_ERROR_FRACTION**2 * np.mean(predicted_px**2)
    lens_fraction = model_variance / max(np.mean(step_px[later_frames] ** 2), model_variance)
    return replace(shift, shift_px=lens_fraction * shift.shift_px)


def predict_shift(log: GyroLog, sync: SyncResult, frame_s: Float) -> tuple[Float, Float]:
    """Return video times (k,) around the frames, and the shift (k, 2) in focal lengths that the OIS model predicts."""
    time_s, log = simulation_times(frame_s), with_more_samples(log)
    log_s = sync.log_time(time_s)
    step_rad = integrals(log.time_s, log.gyro_rad_s, log_s[:-1], log_s[1:])
    drive = LensDrive(time_s, signed_mount(sync) @ step_rad.T)
    return time_s, drive.shift(sync.ois_model or OisModel(), time_s).T


def with_lens_motion(log: GyroLog, sync: SyncResult, tracks: Tracks) -> GyroLog:
    """Return the log with the rates that the image shows: without the rotation that OIS cancels, logged or not."""
    if log.ois is not None:
        logged = logged_shift(log.ois, sync, tracks.width, tracks.height)
        time_s, shift_rad = logged.time_s, logged.shift_px / sync.focal_px
    elif sync.ois_model is not None:
        time_s, shift_rad = predict_shift(log, sync, tracks.time_s)
    else:
        return log
    velocity = interpolate_columns(sync.video_time(log.time_s), time_s, np.gradient(shift_rad, time_s, axis=0))
    cancelled = velocity @ SHIFT_PER_ROTATION @ signed_mount(sync)
    return replace(log, gyro_rad_s=log.gyro_rad_s - cancelled)


def synchronized_model(
    tracks: Tracks, log: GyroLog, sync: SyncResult, settings: SyncSettings, matches_max: int | None = None
) -> tuple[Observations, GyroSpline, Camera]:
    """Return the matches that a synchronised log covers, the integrated log, and the fitted camera without its OIS."""
    points = normalize_points(tracks, settings)
    camera = _fitted_camera(sync, points.focal_px)
    log = with_more_samples(log)  # upsamples a log with a low sample rate, as `synchronize` does
    obs = observe_during(points, log, camera, matches_max=matches_max)
    spline = integrate_during(log, sync.improper, camera.log_time(obs.span_s))
    return obs, spline, camera


def _fitted_camera(sync: SyncResult, prior_focal_px: float) -> Camera:
    sign = -1 if sync.improper else 1  # the rates of a log with mirrored axes are negated
    return Camera(
        offset_s=sync.offset_s + sync.drift * sync.mid_s,
        drift=sync.drift,
        R_cam_gyro=sync.R_cam_gyro,
        bias_rad_s=sign * sync.bias_rad_s,
        log_focal=float(np.log(sync.focal_px / prior_focal_px)),
        readout_s=np.array([0.0, sync.readout_s] if sync.readout_axis == "columns" else [sync.readout_s, 0.0]),
        k1=sync.k1,
        mid_s=sync.mid_s,
        blur=sync.blur_s2 / BLUR_S**2,
    )
