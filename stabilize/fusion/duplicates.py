"""Leave duplicate frames out of the inputs of fusion.

A duplicate frame repeats the one before it, so the camera seems to stop for one pair. Fusion and the default solver
work on the distinct frames, and each duplicate is warped like its original. A path that was smooth through the
duplicate would shift it to where the camera should be, which makes a moving subject jump.

Where a gyro log has samples, duplicates stay in: `gyro.blend` treats each as a pair of zero duration, and the solver
shifts them along the path. Action cameras repeat every other frame in low light, and their pans would judder otherwise.
They also stay in during a brief gap in the log, because a switch between shifted and frozen duplicates would be seen.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import numpy as np

from stabilize.core import PAIR_FRACTIONS, Motion, Timeline
from stabilize.core.matches import no_matches
from stabilize.fusion.gyro.rotation_fields import RotationFields
from stabilize.fusion.parameters import DEFAULT_FUSION, FusionParameters
from stabilize.geometry.frame_selection import Index, frames_without, select_subject, take_rows
from stabilize.geometry.rotation import HorizonError
from stabilize.geometry.smoothing import true_runs

MOTION_PAIR_ARRAYS = ("H_next_prev", "mesh", "status", "model", "coverage", "residual", *PAIR_FRACTIONS)
ROTATION_FRAME_ARRAYS = ("orientation", "line_turn", "line_shift", "known", "wobble", "agreement", "capture_s")


def distinct_frames(
    motion: Motion, rotation: RotationFields | None = None, parameters: FusionParameters = DEFAULT_FUSION
) -> Index | None:
    """Return the indices of all frames except the duplicates outside a gyro log, or None if no frame is left out."""
    if motion.duplicate is None or rotation is None:
        return frames_without(motion.duplicate)
    brief_gap_pairs_max = min(
        parameters.brief_log_gap_s / motion.timeline.interval_s,
        parameters.brief_log_gap_fraction * len(rotation.known),
    )
    is_left_out = np.zeros(len(rotation.known), bool)
    for gap in true_runs(~rotation.known):
        if gap.stop - gap.start > brief_gap_pairs_max:
            is_left_out[gap] = motion.duplicate[gap] > 0
    return frames_without(is_left_out)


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
        **_take_fields(motion, (*MOTION_PAIR_ARRAYS, "match_residual"), pairs_into_distinct),
    )


def rotation_without_duplicates(rotation: RotationFields, distinct: Index) -> RotationFields:
    """Return a gyro log's rotation in the distinct frames."""
    horizon_error = rotation.camera.horizon_error
    if horizon_error is not None:
        horizon_error = HorizonError(horizon_error.roll_rad[distinct], horizon_error.std_rad[distinct])
    arrays = _take_fields(rotation.camera, ROTATION_FRAME_ARRAYS, distinct)
    return replace(
        rotation,
        camera=replace(rotation.camera, horizon_error=horizon_error, **arrays),
        known=rotation.known[distinct[1:] - 1],
        **_take_fields(rotation, ("level", "shutter_weight"), distinct),
    )


def _take_fields(owner: object, names: tuple[str, ...], rows: Index) -> dict[str, Any]:
    """Return the given rows of each named array of a dataclass, except for fields that are None."""
    return {name: take_rows(values, rows) for name in names if (values := getattr(owner, name)) is not None}
