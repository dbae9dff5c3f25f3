"""Convert the visual motion and the logged rotation to the coordinates of lens-corrected frames.

Motion is measured in the distorted input frames. With lens correction, the crop window moves within the undistorted
frames, so the path solver needs the motion as it appears there.
"""

from dataclasses import replace

import numpy as np

from stabilize.core import MESH_UNITS_MAX, Motion
from stabilize.errors import UsageError
from stabilize.fusion.gyro.rotation_fields import RotationFields
from stabilize.geometry.grid import sample
from stabilize.geometry.lens_correction import LensCorrection, correct_lens
from stabilize.geometry.rotation import StatedLens
from stabilize.geometry.visual_motion import mesh_nodes, nodes_in_next_frame
from stabilize.notes.messages import Message, Option
from stabilize.runtime import spool

CHUNK_FRAMES = 256  # number of frames whose mesh nodes are converted at once
NO_LENS = Message(
    Option("--lens-correction"),
    " needs a lens model: give a lens profile with ",
    Option("--lens"),
    " (`stabilize calibrate` creates one), or a gyroscope log that matches the video",
)


def correct_frames(
    motion: Motion, fields: RotationFields | None, stated: StatedLens, share: float
) -> tuple[Motion, RotationFields | None, LensCorrection]:
    """Build the lens correction, and express the motion in the corrected frames.

    Args:
        motion: The visual motion of the input frames.
        fields: The motion that the gyro log predicts, or None. Its lens takes precedence.
        stated: The lens to use without a log.
        share: Fraction of the distortion to remove, from 0 to 1.

    Returns:
        `motion` and `fields` for the corrected frames, and the mapping between input and corrected frames.

    Raises:
        UsageError: Neither the log nor the settings give a lens.
        SolveError: The distortion of this lens cannot be removed.
    """
    lens = stated.lens if fields is None else fields.camera.lens
    if lens is None and stated.notes:
        raise UsageError(Message(Option("--lens-correction"), " needs a lens model, and ", stated.notes[0].text))
    if lens is None:
        raise UsageError(NO_LENS)
    correction = correct_lens(lens, motion.geometry, share)
    corrected_fields = None if fields is None else replace(fields, correction=correction)
    return _undistort_motion(motion, correction), corrected_fields, correction


def _undistort_motion(motion: Motion, correction: LensCorrection) -> Motion:
    """Return the motion between corrected frames. The homographies are kept, and the mesh absorbs the difference.

    Each node of the corrected frame is mapped into the input frame, moved by the displacement there, and mapped back.
    """
    nodes = mesh_nodes(motion)
    input_points = correction.to_frame(nodes)
    mesh = spool.zeros(motion.mesh.shape, np.float16)
    for pairs in spool.chunks(len(mesh), mesh, motion.mesh, size=CHUNK_FRAMES):
        displacement = (nodes_in_next_frame(motion, pairs, nodes) - nodes).reshape(mesh[pairs].shape)
        next_input_points = input_points + sample(displacement, input_points, motion.geometry.half_extent)
        corrected_displacement = (correction.from_frame(next_input_points, nodes) - nodes).reshape(displacement.shape)
        mesh[pairs] = (motion.mesh[pairs] + corrected_displacement - displacement).clip(-MESH_UNITS_MAX, MESH_UNITS_MAX)
    return replace(motion, mesh=mesh)
