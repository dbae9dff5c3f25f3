"""Estimate one motion and one standard error for each frame pair, from the image and a gyro log.

The log has a weight, its *trust*, in each pair. Where that is 0, the result is the same as without a log.
A *precision* is an inverse variance. In names, `log` is the gyro log, not a logarithm.

The error of a confirmed log is a constant. Its difference from the visual motion would overstate that error, because it
includes parallax.
"""

from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float16, Float32, Motion
from stabilize.core.view_lens import ViewLens
from stabilize.fusion.gyro.blend import blend_sources, influence_pairs, pair_fields
from stabilize.fusion.gyro.rotation_fields import RotationFields
from stabilize.fusion.parameters import FusionParameters
from stabilize.fusion.uncertainty import image_error
from stabilize.geometry.crop import IDENTITY, place
from stabilize.geometry.similarity import nearest_similarity, real_points, to_real
from stabilize.geometry.turn import apply_turns
from stabilize.geometry.visual_motion import bridge_gaps, mesh_nodes, nodes_in_next_frame
from stabilize.geometry.wobble import LOCAL_UNITS_MAX
from stabilize.runtime import spool

# No camera moves this much between two frames, but a damaged mesh or log may say so.
SCALE_MIN, SCALE_MAX, SHIFT_UNITS_MAX = 0.1, 10.0, 16.0
CHUNK_FRAMES = 256  # The number of frames whose fields are in memory at once.


@dataclass(frozen=True, slots=True)
class PairMeasurements:
    """What the image and the log together measure of the n-1 frame pairs."""

    step: Float
    """(n-1, 4) the similarity nearest to each pair's motion; the identity where it is not known."""
    is_known: NDArray[np.bool_]
    """(n-1,) whether either source gave a plausible step."""
    trust: Float
    """(n-1,) weight of the log, from 0 to 1."""
    error: Float | None
    """(n-1,) standard error in units, infinite where nothing was measured; None if the motion records no errors."""


def measure_pairs(
    motion: Motion, rotation: RotationFields | None, local: Float16 | Float32, parameters: FusionParameters
) -> PairMeasurements:
    """Combine image and log, and split the motion of each pair into a step and the local motion around it.

    The local motion is written to `local` (n-1, rows, cols, 2), which is on disk for a long video.
    """
    nodes = mesh_nodes(motion)
    step = np.zeros((len(local), 4))
    chunks = _visual_chunks(motion) if rotation is None else _blended_chunks(motion, rotation, parameters)
    for pairs, moved_nodes in chunks:
        step[pairs], remainder = split_motion(moved_nodes, nodes)
        local[pairs] = remainder.reshape(local[pairs].shape)
        spool.release(local)

    trust = np.zeros(len(step)) if rotation is None else rotation.trust
    is_known = (motion.measured | (trust > 0)) & is_plausible_step(step)
    step[~is_known] = IDENTITY
    local[~is_known] = 0
    trust = trust * is_known
    log_precision = trust / parameters.log_error**2
    return PairMeasurements(step, is_known, trust, _combined_error(motion, log_precision))


def split_motion(moved_nodes: Float, nodes: Float) -> tuple[Float, Float]:
    """Split m motions (m, k, 2) of the nodes (k, 2) into the nearest steps (m, 4) and the local motion (m, k, 2)."""
    similarity, remainder = nearest_similarity(moved_nodes, nodes)
    return to_real(similarity), real_points(remainder).clip(-LOCAL_UNITS_MAX, LOCAL_UNITS_MAX)


def split_off_turns(step: Float, local: Float16 | Float, nodes: Float, lens: ViewLens) -> None:
    """Make the steps (m, 4) turns through a lens, in place. Their perspective leaves the local motion of the nodes."""
    for pairs in spool.chunks(len(step), local, size=CHUNK_FRAMES):
        perspective = apply_turns(nodes, step[pairs], lens[pairs]) - place(nodes, step[pairs])
        step_change, remainder = split_motion(local[pairs].reshape(perspective.shape) - perspective, nodes)
        step[pairs] += step_change
        local[pairs] = remainder.reshape(local[pairs].shape)


def bridged_steps(motion: Motion, measurements: PairMeasurements, parameters: FusionParameters) -> Float:
    """Return the steps (n-1, 4), with the unknown ones interpolated within their shots."""
    step = measurements.step.copy()
    is_duplicate = np.zeros(len(step), bool) if motion.duplicate is None else motion.duplicate > 0
    for pairs in map(pairs_of_shot, motion.shots):
        # A duplicate frame says nothing about the camera's velocity, so the pairs on both sides of it are neighbours.
        moving = pairs.start + np.flatnonzero(~is_duplicate[pairs])
        moving_step = step[moving]
        bridge_gaps(moving_step, measurements.is_known[moving], motion.timeline.interval_s, parameters.gaps)
        step[moving] = moving_step
    return step


def pairs_of_shot(shot: slice) -> slice:
    """Return the range of the pairs within a range of frames."""
    return slice(shot.start, max(shot.stop - 1, shot.start))


def _visual_chunks(motion: Motion) -> Iterator[tuple[slice, Float]]:
    """Yield ranges of m pairs, and the positions (m, k, 2) that their nodes move to."""
    nodes = mesh_nodes(motion)
    for pairs in spool.chunks(len(motion.mesh), motion.mesh, size=CHUNK_FRAMES):
        yield pairs, nodes_in_next_frame(motion, pairs, nodes)


def _blended_chunks(
    motion: Motion, rotation: RotationFields, parameters: FusionParameters
) -> Iterator[tuple[slice, Float]]:
    """Yield the same as `_visual_chunks`, with a log. Each chunk is blended in a wider window, so it has no seams."""
    nodes, interval_s = mesh_nodes(motion), motion.timeline.interval_s
    error, trust = image_error(motion, parameters.uncertainty), rotation.trust
    overlap = influence_pairs(interval_s, parameters.blend)
    chunk_size = max(CHUNK_FRAMES, 4 * overlap)  # so that the two overlaps add at most 50 % to the work
    for shot_pairs in map(pairs_of_shot, motion.shots):
        for start in range(shot_pairs.start, shot_pairs.stop, chunk_size):
            stop = min(start + chunk_size, shot_pairs.stop)
            window = slice(max(start - overlap, shot_pairs.start), min(stop + overlap, shot_pairs.stop))
            fields = pair_fields(motion, rotation, window, parameters.uncertainty)
            displacement = blend_sources(fields, error[window], trust[window], interval_s, parameters.blend)
            in_window = slice(start - window.start, stop - window.start)
            yield slice(start, stop), nodes + displacement[in_window]
            spool.release(motion.mesh)


def _combined_error(motion: Motion, log_precision: Float) -> Float | None:
    """Return the standard error (n-1,) of each step. The sources are independent, so their precisions add."""
    if motion.error is None:
        return None
    visual_error = np.where(motion.measured, motion.error, np.inf).astype(np.float64)
    with np.errstate(divide="ignore"):
        combined = 1 / np.sqrt(1 / visual_error**2 + log_precision)
    return np.where(log_precision > 0, combined, visual_error)


def is_plausible_step(step: Float) -> NDArray[np.bool_]:
    """Return which of the steps (m, 4) a camera can have made."""
    scale, shift = np.hypot(step[:, 0], step[:, 1]), np.hypot(step[:, 2], step[:, 3])
    return np.asarray((scale > SCALE_MIN) & (scale < SCALE_MAX) & (shift < SHIFT_UNITS_MAX))
