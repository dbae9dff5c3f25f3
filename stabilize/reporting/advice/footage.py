"""Suggest options for faults of the footage that no path removes: a lone object, motion blur and parallax."""

from __future__ import annotations

from collections.abc import Collection, Iterator

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Motion
from stabilize.geometry.smoothing import KERNEL_SIGMAS, gaussian_mean, in_frames, running_maximum
from stabilize.geometry.wobble import overlapping_chunks
from stabilize.notes import path as notes
from stabilize.notes.messages import Option
from stabilize.notes.note import Note
from stabilize.path.parameters import DiagnosisParameters


def footage_suggestions(motion: Motion, available: Collection[str], parameters: DiagnosisParameters) -> Iterator[Note]:
    """Yield a suggestion for each of the `available` options whose fault the motion shows."""
    if Option("--subject") in available and _is_one_object(motion, parameters):
        yield notes.single_object()
    if Option("--deblur", True) in available:
        blurred = float(_blurred_frames(motion, parameters).mean())
        if blurred >= parameters.blurred_frames and _is_motion_blur(motion, parameters):
            yield notes.sharpness_flickers(blurred)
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


def _blurred_frames(motion: Motion, parameters: DiagnosisParameters) -> NDArray[np.bool_]:
    """Return which frames (n,) have a much sharper one shortly before and after them."""
    if not len(motion.sharpness):
        return np.zeros(len(motion.timeline), bool)
    sharpness, reach = motion.sharpness.astype(np.float64), parameters.sharp_reach_frames
    before, after = (running_maximum(sharpness, reach + 1, before=side) for side in (reach, 0))
    return np.asarray(sharpness < parameters.blurred_sharpness_ratio * np.minimum(before, after))


def _is_motion_blur(motion: Motion, parameters: DiagnosisParameters) -> bool:
    """Return whether the sharpness falls when the camera speeds up. Under flashing lights, the two are unrelated.

    Clipped lights at night do the opposite: their streaks add gradients, so `--deblur` takes the frames with the
    longest streaks for the sharp ones and leaves them unchanged.
    """
    pair_speed = np.pad(np.linalg.norm(motion.H_next_prev[:, :2, 2], axis=1), 1, mode="edge")
    speed = (pair_speed[:-1] + pair_speed[1:]) / 2
    faster, sharper = (
        values - gaussian_mean(values, parameters.sharp_reach_frames / 2)
        for values in (speed, np.log(motion.sharpness.astype(np.float64) + 1e-3))
    )
    return bool(faster @ sharper < parameters.blur_correlation_max * np.linalg.norm(faster) * np.linalg.norm(sharper))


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
