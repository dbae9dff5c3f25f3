"""Suggest options for faults of the footage that no path removes: a lone object, motion blur and parallax."""

from collections.abc import Collection, Iterator

import numpy as np

from stabilize.core import Float, Motion
from stabilize.geometry.smoothing import KERNEL_SIGMAS, frame_count, gaussian_mean, in_frames, running_median
from stabilize.geometry.wobble import overlapping_chunks
from stabilize.notes import path as notes
from stabilize.notes.messages import Option
from stabilize.notes.note import Note
from stabilize.path.parameters import DiagnosisParameters

SHARPNESS_MIN = 1e-3  # keeps the logarithm of a blank frame's sharpness finite
NOISE_CONTRAST = 0.02  # added to a frame's contrast, so that a dark frame's noise counts little


def footage_suggestions(motion: Motion, available: Collection[str], parameters: DiagnosisParameters) -> Iterator[Note]:
    """Yield a suggestion for each of the `available` options whose fault the motion shows."""
    if Option("--subject") in available and _is_one_object(motion, parameters):
        yield notes.single_object()
    if Option("--deblur", True) in available and (soft := _soft_fraction(motion, parameters)) >= parameters.soft_frames:
        yield notes.sharpness_flickers(soft)
    if Option("--quality", "high") in available and _has_bob(motion, parameters):
        yield notes.near_objects_bob()


def _is_one_object(motion: Motion, parameters: DiagnosisParameters) -> bool:
    """Return whether all that can be tracked lies in one small part of the frame, as with an aircraft in the sky."""
    if motion.match_residual is None or motion.texture is None or not len(motion.texture):
        return False
    seen = np.isfinite(motion.match_residual[:: len(motion.texture) // 100 + 1, ..., 0])
    rows, cols = seen.any(axis=2).mean(axis=1), seen.any(axis=1).mean(axis=1)
    is_compact = (rows > 0) & (np.maximum(rows, cols) <= parameters.object_span)
    return bool(is_compact.mean() > 0.5 and np.median(motion.texture) < parameters.tracked_fraction)


def _soft_fraction(motion: Motion, parameters: DiagnosisParameters) -> float:
    """Return the fraction of the frames that are more blurred than those around them, if `--deblur` can help."""
    if len(motion.sharpness) < 2:
        return 0.0
    level = np.log(motion.sharpness.astype(np.float64) + SHARPNESS_MIN)
    if motion.contrast is not None:  # a change of light is no blur
        level -= np.log(np.pad(motion.contrast, (1, 0), "edge") + NOISE_CONTRAST)
    length = 2 * frame_count(parameters.pulse_reach_s, motion.timeline.interval_s) + 1
    usual = np.concatenate([running_median(level[shot], length, "symmetric") for shot in motion.shots])
    correlation = _correlation_with_speed(motion, level - usual, length)
    # The streaks of clipped lights at night add gradients, so `--deblur` would take the longest for the sharpest.
    if correlation > parameters.streak_correlation:
        return 0.0
    # Old files have no contrast, so only the correlation tells their blur from flashing light.
    if motion.contrast is None and correlation > max(parameters.blur_correlations):
        return 0.0
    soft_loss = np.interp(correlation, parameters.blur_correlations, parameters.soft_losses)
    return float(np.mean(usual - level > soft_loss))


def _correlation_with_speed(motion: Motion, values: Float, length: int) -> float:
    """Correlate values (n,) with how much faster the camera is than in the `length` frames around each."""
    pair_speed = np.pad(np.linalg.norm(motion.H_next_prev[:, :2, 2], axis=1), 1, mode="edge")
    speed = (pair_speed[:-1] + pair_speed[1:]) / 2
    faster = speed - running_median(speed, length, "symmetric")
    return float(faster @ values / max(np.linalg.norm(faster) * np.linalg.norm(values), 1e-12))


def _has_bob(motion: Motion, parameters: DiagnosisParameters) -> bool:
    """Return whether parts of the scene move up and down against each other at the rate of steps.

    The mesh holds the parallax that no homography explains. Tracking noise and the rolling shutter of a vibration are
    in it too, but they are mostly faster, and have no preferred direction.
    """
    has_subject = motion.subject is not None and motion.subject.share.mean() > parameters.subject_fraction
    if has_subject or not len(motion.mesh):
        return False
    interval_s = motion.timeline.interval_s
    short_sigma, long_sigma = (in_frames(sigma_s, interval_s) for sigma_s in parameters.step_sigmas_s)
    mean_squares = []
    for _, inner, mesh in overlapping_chunks(motion.mesh, round(KERNEL_SIGMAS * long_sigma)):
        velocity = mesh.astype(np.float64) / interval_s
        smoothed = gaussian_mean(velocity, short_sigma)
        bands = smoothed - gaussian_mean(velocity, long_sigma), (velocity - smoothed)[..., 1:]
        mean_squares.append(np.mean(np.concatenate(bands, axis=-1)[inner] ** 2, axis=(1, 2)))
    sideways, vertical, faster_vertical = np.sqrt(np.median(np.concatenate(mean_squares), axis=0))
    return bool(vertical > max(parameters.bob_speed, sideways, faster_vertical))
