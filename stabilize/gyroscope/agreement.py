"""Whether what a log says shows in the picture, shot by shot: where it does not, the picture's own motion is better.

A lens that moves to steady the picture, or a camera that does so, turns a right log into a wrong one.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from stabilize import spool
from stabilize.core import Float, Motion, PairStatus
from stabilize.fields.grid import node_positions
from stabilize.fields.picture_motion import picture_motion
from stabilize.fields.rotation import MIDDLE_BAND, CameraRotation
from stabilize.fields.similarity import nearest_similarity
from stabilize.fields.smoothing import gaussian_mean, in_frames
from stabilize.gyroscope.fields import RotationFields, rotation_fields
from stabilize.settings import FuseConfig

COVERAGE_MIN = 0.35  # share of the picture that must agree on a motion for a comparison
PAIRS_MIN = 15  # of a shot; with fewer the log is believed
SLOW_SIGMA_S = 0.2  # slower differences are parallax
LEFT_MAX = 0.5  # energy of quick motion that rotation by the log may leave, of what there is without it
SLOW_SHUTTER_UNITS = 0.002  # RMS (.6 px of 640) at the corners, of slow rolling shutter: above, the log takes it out
SURE_MIN = 0.8  # share of a shot's pairs whose mesh must be sound to take out quick rolling shutter by itself
CHUNK_PAIRS = 512


def confirmed(motion: Motion, log: CameraRotation) -> tuple[CameraRotation | None, tuple[str, ...]]:
    """The log's rotation without what the picture contradicts, None if that is all of it, and notes that say so.

    Compared are the quick motion of the frame's middle with and without the log's rotation, and how far each pair's
    field is from a similarity with and without its rolling shutter.
    """
    fields = rotation_fields(log, motion.mesh_shape)
    moved, bent = _left(motion, fields)
    sure, sigma = _sure(motion, fields), in_frames(SLOW_SIGMA_S, motion.timeline.interval_s)
    wrong, straight = [], []
    for shot in motion.shots:
        pairs = _pairs_of(shot)
        here = sure[pairs]
        if here.sum() < PAIRS_MIN:
            continue
        quick = [_quick(part[pairs], sigma)[here] for part in moved]
        if np.sum(quick[1] ** 2) > LEFT_MAX * np.sum(quick[0] ** 2):
            wrong.append(shot)
        elif np.median(bent[1, pairs][here]) > np.median(bent[0, pairs][here]):
            straight.append(shot)
    notes = _notes(len(motion.shots), len(wrong), len(straight))
    known = log.known.copy()
    for shot in wrong:
        known[shot] = False
    return (replace(_unrolled(log, wrong + straight), known=known) if known.any() else None), notes


def without_needless_shutter(motion: Motion, fields: RotationFields, config: FuseConfig) -> RotationFields:
    """The fields without the rolling shutter that the picture's mesh takes out as well: that is left to the mesh.

    What the log takes out besides is its errors, and that costs room in the crop.
    """
    sure, interval_s = _sure(motion, fields), motion.timeline.interval_s
    unrolled = np.zeros(len(motion.timeline), bool)
    for shot in motion.shots:
        here = sure[_pairs_of(shot)]
        if here.sum() >= PAIRS_MIN and np.mean(here) >= SURE_MIN:
            unrolled[shot] = _mesh_suffices(_corner_shutter(fields, shot), interval_s, config)
    return replace(fields, unrolled=unrolled)


def _pairs_of(shot: slice) -> slice:
    return slice(shot.start, max(shot.stop - 1, shot.start))


def _sure(motion: Motion, fields: RotationFields) -> NDArray[np.bool_]:
    """Pairs (n-1,) of which both log and picture tell the motion."""
    return np.asarray((motion.coverage >= COVERAGE_MIN) & (motion.status == PairStatus.OK) & fields.known)


def _unrolled(log: CameraRotation, shots: list[slice]) -> CameraRotation:
    """The rotation without rolling shutter in some shots."""
    if not shots:
        return log
    turn, shift = (spool.resized(values, len(values)) for values in (log.line_turn, log.line_shift))
    for shot in shots:
        turn[shot] = 0
        shift[shot] = shift[shot, MIDDLE_BAND, None]
    return replace(log, line_turn=turn, line_shift=shift)


def _left(motion: Motion, fields: RotationFields) -> tuple[Float, Float]:
    """Of each pair the motion of the middle (2, m, 2) and the distance from a similarity (2, m), in units: as the
    picture shows it, and less what the log explains.
    """
    rows, cols = motion.mesh_shape
    nodes = node_positions(rows, cols, motion.geometry.half_extent).reshape(-1, 2)
    moved, bent = np.zeros((2, len(motion.mesh), 2)), np.zeros((2, len(motion.mesh)))
    for part in spool.chunks(len(motion.mesh), motion.mesh, size=CHUNK_PAIRS):
        shown = (picture_motion(motion, part, nodes) - nodes).astype(np.float64)
        rolled = np.diff(fields.shutter(slice(part.start, part.stop + 1)), axis=0).reshape(shown.shape)
        turned = fields.displacement(part).reshape(shown.shape)
        moved[0, part], moved[1, part] = shown.mean(axis=1), (shown - rolled - turned).mean(axis=1)
        for i, field in enumerate((shown, shown - rolled)):
            rest = nearest_similarity(nodes + field, nodes)[1]
            bent[i, part] = np.sqrt(np.mean(np.abs(rest) ** 2, axis=1))
    return moved, bent


def _corner_shutter(fields: RotationFields, shot: slice) -> Float:
    """Displacement (n, 4, 2) by rolling shutter at the corners of a shot's frames, where it is largest."""
    parts = [slice(shot.start + part.start, shot.start + part.stop) for part in spool.chunks(shot.stop - shot.start)]
    corners = replace(fields, mesh_shape=(2, 2))
    return np.concatenate([corners.shutter(part).reshape(-1, 4, 2) for part in parts])


def _mesh_suffices(corners: Float, interval_s: float, config: FuseConfig) -> bool:
    """Whether the mesh takes out the rolling shutter at a shot's corners (n, 4, 2): it is quick, and within limits."""
    slow = gaussian_mean(corners, in_frames(config.wobble_s, interval_s))
    within = np.abs(corners - slow).max() < config.wobble_limit
    return bool(within and np.sqrt(np.mean(np.sum(slow**2, axis=-1))) < SLOW_SHUTTER_UNITS)


def _quick(values: Float, sigma: float) -> Float:
    return np.asarray(values - gaussian_mean(values, sigma))


def _notes(shots: int, wrong: int, straight: int) -> tuple[str, ...]:
    cause = "; the lens or the camera may have steadied the picture"
    notes = []
    if wrong:
        notes.append(f"the picture does not turn as the log says in {_of(wrong, shots)}: there it is used alone{cause}")
    if straight:
        notes.append(f"the log's rolling shutter does not show in {_of(straight, shots)}: it is left out there{cause}")
    return tuple(notes)


def _of(number: int, shots: int) -> str:
    return f"{number} of {shots} shots" if shots > 1 else "the video"
