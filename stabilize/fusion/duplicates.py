"""Decide which duplicate frames are *frozen*, and leave those out of the inputs of fusion.

A duplicate frame repeats the one before it, so everything seems to stop for one pair. Normally it stays in the camera
path, and the solver shifts it to where the camera should be, which keeps the background's motion even. A subject that
the camera follows would jump by the same distance. There the duplicate is frozen instead: fusion and the default solver
work without it, and it gets the warp of its original.
"""

from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from stabilize.core import PAIR_FRACTIONS, Float, Float32, Motion, Timeline
from stabilize.core.matches import no_matches
from stabilize.fusion.gyro.rotation_fields import RotationFields
from stabilize.fusion.pair_motion import pairs_of_shot
from stabilize.fusion.parameters import DuplicateParameters
from stabilize.geometry.duplicates import subject_would_jump
from stabilize.geometry.frame_selection import Index, frames_without, select_subject, take_rows
from stabilize.geometry.rotation import FRAME_ARRAYS
from stabilize.geometry.similarity import Complex
from stabilize.geometry.smoothing import gaussian_mean, in_frames
from stabilize.geometry.subject import displacement_at
from stabilize.geometry.visual_motion import apply_homographies
from stabilize.settings import PathConfig

MOTION_PAIR_ARRAYS = ("H_next_prev", "mesh", "status", "model", "coverage", "residual", *PAIR_FRACTIONS)


def frozen_duplicates(motion: Motion, config: PathConfig, parameters: DuplicateParameters) -> NDArray[np.bool_]:
    """Return which pairs (n-1,) end in a duplicate whose shift would make a followed subject jump."""
    frozen, subject = np.zeros(len(motion.status), bool), motion.subject
    if motion.duplicate is None or subject is None or config.steady == "background":
        return frozen
    is_duplicate = motion.duplicate > 0
    sigma_frames = in_frames(parameters.velocity_sigma_s, motion.timeline.interval_s)
    for pairs in map(pairs_of_shot, motion.shots):
        if not is_duplicate[pairs].any():
            continue
        is_known = motion.measured[pairs] & ~is_duplicate[pairs]
        is_present = subject.share[pairs] > 0
        weight, centre = subject.weight[pairs] * is_known * is_present, subject.centre[pairs]
        own_shift = displacement_at(subject.step[pairs], centre)
        against_background = _mean_speed(own_shift - background_shift(motion, pairs, centre), weight, sigma_frames)
        in_frame = _mean_speed(own_shift, weight, sigma_frames)
        frozen[pairs] = is_present & subject_would_jump(in_frame, against_background, config, parameters.jump)
    return frozen & is_duplicate


def hard_to_shift(motion: Motion, parameters: DuplicateParameters) -> NDArray[np.bool_]:
    """Return in which pairs (n-1,) the solver would shift a duplicate only a part of the way.

    That happens in a fast pan, and where it blends in a subject's motion. Frame interpolation needs a path that either
    moves evenly through a duplicate or stands still, so it has these duplicates frozen.
    """
    shift = background_shift(motion, slice(None), np.zeros((len(motion.status), 2)))
    weight = motion.measured * (1.0 if motion.duplicate is None else 1.0 - motion.duplicate)
    speed = _mean_speed(shift, weight, in_frames(parameters.velocity_sigma_s, motion.timeline.interval_s))
    is_fast = speed > parameters.full_shift_max
    return is_fast if motion.subject is None else is_fast | (motion.subject.share[:-1] > 0)


def background_shift(motion: Motion, pairs: slice | Index, points: Float) -> Complex:
    """Return the displacement x + iy (m,) of the background at one point (m, 2) in each pair."""
    return np.asarray((apply_homographies(motion.H_next_prev[pairs], points[:, None])[:, 0] - points) @ (1, 1j))


def _mean_speed(shift: Complex, weight: Float | Float32, sigma_frames: float) -> Float:
    """Return the length (m,) of the weighted mean of the shifts (m,) around each pair, in which shake cancels."""
    x, y, total = gaussian_mean(np.column_stack([shift.real * weight, shift.imag * weight, weight]), sigma_frames).T
    return np.asarray(np.hypot(x, y) / np.maximum(total, 1e-6))


def distinct_frames(motion: Motion, frozen: NDArray[np.bool_] | bool = True) -> Index | None:
    """Return the indices of all frames except the frozen duplicates, or None if no frame is left out."""
    return None if motion.duplicate is None else frames_without((motion.duplicate > 0) & frozen)


def without_duplicates(motion: Motion, distinct: Index) -> Motion:
    """Return the motion of the distinct frames, without its point matches."""
    pairs_into_distinct = distinct[1:] - 1
    return replace(
        motion,
        timeline=Timeline(motion.timeline.pts[distinct], motion.timeline.time_base),
        sharpness=motion.sharpness[distinct] if len(motion.sharpness) else motion.sharpness,
        matches=no_matches(),
        subject=select_subject(motion.subject, distinct),
        focus=None if motion.focus is None else motion.focus[distinct],
        **_take_fields(motion, (*MOTION_PAIR_ARRAYS, "match_residual", "edge_change"), pairs_into_distinct),
    )


def rotation_without_duplicates(rotation: RotationFields, distinct: Index) -> RotationFields:
    """Return a gyro log's rotation in the distinct frames."""
    horizon_error = rotation.camera.horizon_error
    if horizon_error is not None:
        horizon_error = horizon_error.part(distinct)
    arrays = _take_fields(rotation.camera, FRAME_ARRAYS, distinct)
    return replace(
        rotation,
        camera=replace(rotation.camera, horizon_error=horizon_error, **arrays),
        known=rotation.known[distinct[1:] - 1],
        **_take_fields(rotation, ("level", "shutter_weight"), distinct),
    )


def _take_fields(owner: object, names: tuple[str, ...], rows: Index) -> dict[str, Any]:
    """Return the given rows of each named array of a dataclass, except for fields that are None."""
    return {name: take_rows(values, rows) for name in names if (values := getattr(owner, name)) is not None}
