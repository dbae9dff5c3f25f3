"""The relative weights that the image and a gyro log had in the motion of each frame pair."""

from dataclasses import replace

import numpy as np

from stabilize.core import Float, Motion, PairStatus
from stabilize.fusion.corrected_frames import correct_frames
from stabilize.fusion.gyro import blend
from stabilize.fusion.gyro.rotation_fields import RotationFields, rotation_fields
from stabilize.fusion.pair_motion import pairs_of_shot
from stabilize.fusion.uncertainty import image_error
from stabilize.geometry.rotation import CameraRotation, StatedLens
from stabilize.path.rotation.path import RotationPath
from stabilize.path.similarity import SimilarityPath
from stabilize.reporting.solution import Solution
from stabilize.runtime import spool


def source_weights(solution: Solution, motion: Motion, rotation: CameraRotation | None) -> dict[str, Float]:
    """Return values (n-1,) from 0 to 1 by name, or nothing if the solution does not record how it used its log.

    "image" and "gyro" add up to 1, or to less where the motion was interpolated. "trust in the log" is the factor on
    the log's precision, which is 0 where the log has no samples or was rejected. A sphere with a log has only that.
    """
    if not solution.evidence.gyro_used:
        return {"image": motion.measured.astype(np.float64)}
    if rotation is None or solution.gyro_weight is None:
        return {}
    path = solution.path
    if path.geometry.is_sphere:
        return {"trust in the log": np.minimum(solution.gyro_weight[1:], solution.gyro_weight[:-1])}
    fields = rotation_fields(replace(rotation, agreement=solution.gyro_weight), motion.mesh_shape)
    trust = fields.trust * (motion.status != PairStatus.CUT)
    if isinstance(path, SimilarityPath) and path.correction is not None:
        motion, _, correction = correct_frames(motion, fields, StatedLens(), path.correction.share)
        fields = replace(fields, correction=correction)
    # The rotation solvers cross-fade the sources by the trust alone (`blend_with_visual_rotation`).
    gyro = trust if isinstance(path, RotationPath) else _blended_log_weight(motion, fields)
    return {"image": (1 - gyro) * motion.measured, "gyro": gyro, "trust in the log": trust}


def _blended_log_weight(motion: Motion, rotation: RotationFields) -> Float:
    """Return the log's weight (n-1,) in the smoother of `fusion.gyro.blend`."""
    interval_s, error, trust = motion.timeline.interval_s, image_error(motion), rotation.trust
    overlap = blend.influence_pairs(interval_s)
    weight = np.zeros(len(error))
    for pairs in map(pairs_of_shot, motion.shots):
        for chunk in spool.chunks(pairs.stop, motion.mesh, start=pairs.start):
            window = slice(max(chunk.start - overlap, pairs.start), min(chunk.stop + overlap, pairs.stop))
            fields = blend.pair_fields(motion, rotation, window)
            in_window = blend.log_weight(fields, error[window], trust[window], interval_s)
            weight[chunk] = in_window[chunk.start - window.start : chunk.stop - window.start]
    return weight
