"""Motion and rotation as they are in frames whose lens is corrected: there the solver of similarities works."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import numpy as np

from stabilize.core import MESH_UNITS_MAX, Float, FrameGeometry, Motion
from stabilize.errors import UsageError
from stabilize.fusion.gyro.rotation_fields import RotationFields
from stabilize.fusion.rotation_from_motion import lens_of_settings
from stabilize.geometry.grid import node_positions, sample
from stabilize.geometry.lens_correction import LensCorrection, correct_lens
from stabilize.geometry.rotation import UnitLens
from stabilize.geometry.visual_motion import picture_motion
from stabilize.runtime import spool
from stabilize.settings import GyroConfig

CHUNK_FRAMES = 256  # whose points are in memory at once
NO_LENS = (
    "--lens-correction needs a lens model: give a lens profile with --lens (`stabilize calibrate` creates one), or a "
    "gyroscope log that matches the video"
)


def correct_frames(
    motion: Motion, fields: RotationFields | None, known: GyroConfig, share: float, video: Path | None = None
) -> tuple[Motion, RotationFields | None, LensCorrection]:
    """Correct a share of the lens's distortion: the lens is that of the log, if there is one, or of the settings.

    Raises UsageError if there is neither, GyroError if the profile of the settings cannot be read, SolveError if its
    distortion cannot be removed.
    """
    geometry = motion.geometry
    lens: UnitLens | None = None
    if fields is not None:
        lens = fields.camera.lens
    elif known.lens is not None:
        lens, notes = lens_of_settings(known, motion, video)
        if lens is None:
            raise UsageError(f"--lens-correction needs a lens model, and {notes[0].text}")
    if lens is None:
        raise UsageError(NO_LENS)
    correction = correct_lens(lens, geometry, share)
    corrected = None if fields is None else replace(fields, correction=correction)
    return _corrected_motion(motion, correction), corrected, correction


def _corrected_motion(motion: Motion, correction: LensCorrection) -> Motion:
    """The motion of the corrected frames: the same homographies, and what differs in the mesh."""
    nodes = node_positions(*motion.mesh_shape, motion.geometry.half_extent).reshape(-1, 2)
    mesh = spool.zeros(motion.mesh.shape, np.float16)
    for part in spool.chunks(len(mesh), mesh, motion.mesh, size=CHUNK_FRAMES):
        moved = (picture_motion(motion, part, nodes) - nodes).reshape(mesh[part].shape)
        changed = motion.mesh[part] + _corrected(moved, correction, motion.geometry) - moved
        mesh[part] = changed.clip(-MESH_UNITS_MAX, MESH_UNITS_MAX)
    return replace(motion, mesh=mesh)


def _corrected(displacement: Float, correction: LensCorrection, geometry: FrameGeometry) -> Float:
    """Displacements (m, rows, cols, 2) of the nodes of corrected frames, from those of the real ones' nodes."""
    _, rows, cols, _ = displacement.shape
    nodes = node_positions(rows, cols, geometry.half_extent).reshape(-1, 2)
    in_frame = np.broadcast_to(correction.to_frame(nodes), (len(displacement), *nodes.shape))
    moved = in_frame + sample(displacement, in_frame, geometry.half_extent)
    return (correction.from_frame(moved, nodes) - nodes).reshape(displacement.shape)
