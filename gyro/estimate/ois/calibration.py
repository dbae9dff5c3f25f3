"""Estimate the scale, signs and delay of OIS samples from the video.

The image shift is a 2x2 matrix times the logged position, which covers any unit, sign and sensor orientation. The lens
moves against the rotation, so a camera that is fitted without OIS explains much of it by a wrong focal length and
offset. The matrix and the delay are therefore fitted together with the camera.
"""

from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np

from stabilize.gyro.lens.camera_profile import OIS_SCALE, Known
from stabilize.gyro.log import OIS_COUNTS_PER_FRAME, Float, GyroLog, OisLog, RawOis
from stabilize.notes.note import remark

from ..model import INDEX, PARAMETERS, Camera, Observations, normals
from ..problem import SyncSettings, parameter_std
from ..residuals import MotionModel, evaluate, residual_px
from ..result import SyncResult
from ..solve import STD_INFLATION, reduced_equations, sandwich_covariance
from ..sync import SAMPLE_MATCHES, SAMPLE_PAIRS, synchronize
from ..tracks import Tracks
from ..translation import noise_px
from ..turning import GyroSpline
from .detection import GAIN_MIN
from .from_video import synchronized_model
from .shift import LensShift, logged_shift, merge_repeated_samples, remove_lens_shift, synchronize_with_ois

# The unknowns are the changes of the camera's parameters, the matrix in pixels per standard deviation of the logged
# position, and the delay of the angular rates behind the OIS samples in seconds.
_CAMERA, _MATRIX, _DELAY = slice(0, len(PARAMETERS)), slice(len(PARAMETERS), -1), -1
TIMING_STD_S = 0.01  # prior of the delay and of the offset's change; a gyro's low-pass filter delays by milliseconds
DELAY_MAX_S, DELAY_STEP_S = 0.5, 0.004  # range and step of the search for a larger delay
SHIFT_STD_FRACTION = 0.03  # prior of the matrix, as a fraction of the frame's long side; about the range of a phone
NOISE_RATIO_MAX = 0.95  # the samples are used if they reduce the residual noise below this fraction
COVERED_FRACTION_MIN = 0.5  # of the frames; refused samples that span fewer are reported as being too short
ITERATIONS_MAX = 15
CONVERGED_SIGMAS = 1.0  # the fit ends with a step shorter than this many standard errors
DIFFERENCE_STEP = 1e-4  # step of the finite differences, in prior standard deviations


@dataclass(frozen=True, slots=True)
class _JointModel:
    """The feature matches, the gyro log and the OIS samples, around a first synchronisation."""

    obs: Observations
    spline: GyroSpline
    camera: Camera
    position: LensShift
    """The logged position over log time, divided by its standard deviation."""

    def corrected(self, unknowns: Float) -> tuple[Observations, GyroSpline, Camera]:
        """Return the matches without their OIS shift, the integrated log and the camera."""
        obs, camera = self.obs, self.camera.plus(unknowns[_CAMERA])
        line_time_s = obs.time_s + np.tensordot(camera.readout_s, obs.line, 1)
        position = self.position.at(camera.log_time(line_time_s.ravel()) - unknowns[_DELAY])
        shift_px = (unknowns[_MATRIX].reshape(2, 2) @ position.T).reshape(obs.normalized.shape)
        return replace(obs, normalized=obs.normalized - shift_px / obs.focal_px), self.spline, camera


@dataclass(frozen=True, slots=True)
class _JointFit:
    """The result of fitting a `_JointModel`."""

    unknowns: Float
    std: Float
    """Standard errors of the unknowns; 0 for those that were fixed."""
    noise_px: float
    """Robust standard deviation of one component of a residual."""


def synchronize_with_raw_ois(
    tracks: Tracks, log: GyroLog, raw: RawOis, settings: SyncSettings
) -> tuple[GyroLog, SyncResult, str, tuple[tuple[str, Known], ...]]:
    """Calibrate OIS samples against the video, and synchronise the log with them.

    Returns:
        The log, which has the samples in `ois` if the video confirms them; its synchronisation; a note on the
            outcome for the user; and the calibration, under its keys in a camera profile.

    Raises:
        SyncError: There are too few matches, or the log and the video cannot overlap in time.
    """
    log, file_name = replace(log, raw_ois=None), Path(raw.source or log.source).name
    first_sync = synchronize(tracks, log, settings)  # Even if it is refused, its offset is a start.
    obs, spline, camera = synchronized_model(tracks, log, first_sync, settings)
    time_s, position = merge_repeated_samples(raw.time_s, raw.position)
    if not raw.is_in_pixels:  # the zero of a position sensor need not be the centre
        position = position - position.mean(axis=0)
    position_std = float(position.std(axis=0).max()) or 1.0
    standardised = LensShift(time_s, position / position_std, helps=True, gain=1.0, spread=1.0, rms_px=1.0)
    model = _JointModel(
        obs.subsample_pairs(SAMPLE_PAIRS).subsample_matches(SAMPLE_MATCHES), spline, camera, standardised
    )
    clock_error_s = _search_delay(model)
    time_s = time_s + clock_error_s
    model = replace(model, position=replace(standardised, time_s=time_s))

    camera_std = _camera_prior_std(first_sync, settings)
    matrix_std = 0.0 if raw.is_in_pixels else SHIFT_STD_FRACTION * max(tracks.width, tracks.height)
    prior_std = np.concatenate([camera_std, np.full(4, matrix_std), [TIMING_STD_S]])
    unknowns: Float = np.zeros(len(prior_std))
    if raw.is_in_pixels:
        unknowns[_MATRIX] = position_std * np.eye(2).ravel()
    counts_per_px = np.array(OIS_COUNTS_PER_FRAME) / (tracks.width, tracks.height)
    # The translation model can absorb a shift, so it only refines the result where parallax remains.
    for kind in (MotionModel.ROTATION, MotionModel.TRANSLATION):
        with_ois = _fit(model, unknowns, prior_std, kind)
        unknowns = with_ois.unknowns
        px_per_unit = unknowns[_MATRIX].reshape(2, 2) / position_std
        ois = OisLog(time_s + unknowns[_DELAY], position @ px_per_unit.T * counts_per_px)
        timing = _with_timing(first_sync, camera.plus(unknowns[_CAMERA]))
        shift = logged_shift(ois, timing, tracks.width, tracks.height)
        sync = synchronize(remove_lens_shift(tracks, shift, timing), replace(log, ois=ois), settings)
        if not sync.has_parallax:
            break
    without_ois = _fit(model, np.zeros(len(prior_std)), np.append(camera_std, np.zeros(5)), kind)
    # Samples that are right leave no lens motion for the OIS model to find.
    leaves_ois = sync.ois_model is not None and abs(sync.ois_model.gain) >= GAIN_MIN
    if leaves_ois or not (sync.accepted and with_ois.noise_px < NOISE_RATIO_MAX * without_ois.noise_px):
        return (
            log,
            first_sync,
            remark("ois_calibration", _refusal_note(raw, log, first_sync.log_time(tracks.time_s)), file_name),
            (),
        )
    if log.mid_frame_time_s is not None:  # frame times give the delay directly, and it must not be added twice
        ois = replace(ois, time_s=time_s)
        sync = synchronize_with_ois(tracks, replace(log, ois=ois), settings)
    note = remark("ois_calibration", _calibration_note(raw, px_per_unit, with_ois, clock_error_s), file_name)
    scale_std = with_ois.std[_MATRIX] / position_std
    scale = zip(OIS_SCALE, map(Known, px_per_unit.ravel(), scale_std, strict=True), strict=True)
    delay_ms = Known(1000 * (clock_error_s + unknowns[_DELAY]), 1000 * with_ois.std[_DELAY])
    return replace(log, ois=ois), sync, note, (*scale, ("ois_time_shift_ms", delay_ms))


def _search_delay(model: _JointModel) -> float:
    """Return the delay at which the samples best explain the image motion that the gyro leaves; 0 if it is small.

    Shake is nearly periodic, so a fit from a wrong delay would end at a side peak, perhaps with the opposite sign.
    Accelerations are compared, because parallax changes slowly.
    """
    obs, camera = model.obs, model.camera
    step_px = evaluate(obs, model.spline, camera, MotionModel.LENS_SHIFT).shift
    assert step_px is not None
    measured = np.diff(step_px)[:, obs.neighbours].T
    ends_s = camera.log_time(obs.pairs.sum(obs.time_s) / obs.pairs.matches)

    def unexplained(delay_s: float) -> float:
        before, after = (model.position.at(end_s - delay_s) for end_s in ends_s)
        logged = np.diff(after - before, axis=0)[obs.neighbours]
        return float(np.abs(measured - logged @ np.linalg.lstsq(logged, measured)[0]).sum())

    delay_s = float(min(np.arange(-DELAY_MAX_S, DELAY_MAX_S, DELAY_STEP_S), key=unexplained))
    is_clear = abs(delay_s) > TIMING_STD_S and unexplained(delay_s) < NOISE_RATIO_MAX * unexplained(0.0)
    return delay_s if is_clear else 0.0


def _camera_prior_std(sync: SyncResult, settings: SyncSettings) -> Float:
    """Return how far each camera parameter may move from the first synchronisation; 0 fixes it."""
    std = parameter_std(settings, stated=True)
    std[INDEX["offset_s"]], std[INDEX["blur"]] = TIMING_STD_S, sync.std.get("blur", 0.0)
    unused_readout = "readout_columns_s" if sync.readout_axis == "rows" else "readout_rows_s"
    std[INDEX[unused_readout]] = std[INDEX["log_scale"]] = 0
    return std


def _fit(model: _JointModel, start: Float, prior_std: Float, kind: MotionModel) -> _JointFit:
    """Fit the unknowns by reweighted Gauss-Newton steps.

    Steps are in units of `prior_std`, so the zero-mean prior adds the identity to the Hessian.
    """
    is_free = prior_std > 0
    basis = np.diag(prior_std)[is_free]
    prior_information = np.eye(len(basis))
    unknowns = start
    residuals = evaluate(*model.corrected(unknowns), kind)
    for _ in range(ITERATIONS_MAX):
        error_px = residuals.error_px
        perturbed = [normals(*model.corrected(unknowns + DIFFERENCE_STEP * direction)) for direction in basis]
        change_px = np.stack([residual_px(geometry, residuals.direction) - error_px for geometry in perturbed])
        equations = reduced_equations(model.obs, residuals, noise_px(error_px), change_px / DIFFERENCE_STEP)
        hessian = equations.H + prior_information
        gradient = equations.gradient.sum(axis=1) + unknowns[is_free] / prior_std[is_free]
        step = -np.linalg.solve(hessian, gradient)
        unknowns = unknowns + step @ basis / max(float(np.abs(step).max()), 1.0)  # a trust region of one prior sigma
        residuals = evaluate(*model.corrected(unknowns), kind)
        if step @ hessian @ step < CONVERGED_SIGMAS**2:
            break
    variance = np.diag(sandwich_covariance(equations.H, equations.gradient, prior_information))
    return _JointFit(unknowns, STD_INFLATION[kind] * np.sqrt(variance) @ basis, noise_px(residuals.error_px))


def _with_timing(sync: SyncResult, camera: Camera) -> SyncResult:
    """Return the synchronisation with the offset, drift and readout time of a camera."""
    first_frame_s = camera.offset_s - camera.drift * camera.mid_s
    return replace(sync, offset_s=first_frame_s, drift=camera.drift, readout_s=float(camera.readout_s.sum()))


def _calibration_note(raw: RawOis, px_per_unit: Float, fit: _JointFit, clock_error_s: float) -> str:
    delay_ms, std_ms = 1000 * (clock_error_s + fit.unknowns[_DELAY]), 1000 * fit.std[_DELAY]
    order = "the gyro lags the OIS samples" if delay_ms >= 0 else "the OIS samples lag the gyro"
    delay = f"{order} by {abs(delay_ms):.1f} +- {std_ms:.1f} ms"
    if raw.is_in_pixels:
        return f"the video confirms the OIS shift; {delay}"
    right, down = (f"{per_x:.3g} ois_x {per_y:+.3g} ois_y" for per_x, per_y in px_per_unit)
    return f"the OIS shift in px was estimated as right = {right}, down = {down}; {delay}"


def _refusal_note(raw: RawOis, log: GyroLog, frame_time_s: Float) -> str:
    """Say why samples were not used, given the times (n,) of the frames on the log's clock."""
    is_covered = (frame_time_s >= raw.time_s[0]) & (frame_time_s <= raw.time_s[-1])
    if is_covered.mean() < COVERED_FRACTION_MIN:
        ois_span, video_span = (
            f"{time_s[0] - log.time_s[0]:.2f} to {time_s[-1] - log.time_s[0]:.2f} s"
            for time_s in (raw.time_s, frame_time_s)
        )
        return (
            f"the OIS samples were not used, because they cover {ois_span} of the gyro log and the video covers "
            f"{video_span}; give the samples that were recorded with this video"
        )
    unit_advice = ", or remove px from the column names to have scale and sign estimated" if raw.is_in_pixels else ""
    return (
        "the OIS samples were not used, because they do not explain the image motion; check that they belong to this "
        f"video and share the gyro's clock{unit_advice}"
    )
