"""Motion, and rotation from a gyroscope log where there is one -> CameraPath.

The picture gives each pair's whole field of motion. A log gives the part that rotation and rolling shutter explain. How
much of either is used is decided pair by pair. Then each field is split into a similarity, which the path solver works
on, and the wobble around it.
"""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from stabilize import spool
from stabilize.core import CameraPath, Float, Float16, Float32, Motion, PairStatus
from stabilize.fields.grid import node_positions, sample
from stabilize.fields.picture_motion import bridge_gaps, picture_motion
from stabilize.fields.pumping import pumping
from stabilize.fields.similarity import nearest_similarity, to_real
from stabilize.fields.smoothing import KERNEL_SIGMAS, gaussian_mean, in_frames, running_median, stretch_maximum
from stabilize.fields.subject import spare_subject
from stabilize.fields.wobble import LOCAL_UNITS_MAX, accumulate_wobble, limit_wobble, neighbourhoods
from stabilize.gyroscope.fields import RotationFields
from stabilize.settings import FuseConfig

COVERAGE_FULL, COVERAGE_MIN = 0.35, 0.1  # share of the picture in support: full trust above, none below
RESIDUAL_SIGMA_S = 0.3  # of the mean over neighbours that replaces the residual of pairs with little support
FAINT_SIGMA_S = 0.035  # of the mean over faint pairs: noise differs from pair to pair, parallax hardly
RESIDUAL_UNITS_MAX = 0.05  # what is left after rotation is parallax of a translation, which is small
USUAL_PAIRS, HOP_RATIO = 61, 10.0  # around a pair, whose median speed is the usual one; of what leads far away to it
SCALE_MIN, SCALE_MAX, SHIFT_UNITS_MAX = 0.1, 10.0, 16.0  # of a step that a camera can make
SHUTTER_UNITS_MAX = 2.0  # more is no rolling shutter
CHUNK_FRAMES = 256  # whose fields by a log are in memory at once
Mask = NDArray[np.bool_]


def camera_path(motion: Motion, config: FuseConfig, rotation: RotationFields | None = None) -> CameraPath:
    """The camera path, from the picture alone or from picture and log."""
    measured: Mask = motion.measured & ~_beside_nothing(motion)
    wobble: Float16 = spool.zeros((len(motion.timeline), *motion.mesh.shape[1:]), np.float16)
    local = wobble[1:]  # first each pair's local motion, then, in the same array, the wobble of each frame
    step = _split(motion, rotation, local)
    valid = (measured if rotation is None else measured | rotation.known) & _is_plausible(step)
    step[~valid] = (1, 0, 0, 0)
    local[~valid] = 0
    interval_s, too_large = motion.timeline.interval_s, np.zeros(len(wobble))
    for shot in motion.shots:
        pairs = _pairs_of(shot)
        bridge_gaps(step[pairs], valid[pairs])
        accumulate_wobble(wobble[shot], in_frames(config.wobble_s, interval_s))
        if config.wobble_s:
            too_large[shot] = pumping(step[pairs], interval_s)
    _add_pumping(wobble, too_large, motion.geometry.half_extent)
    too_large *= limit_wobble(wobble, config.wobble_limit)
    step = _rectified(step, wobble, too_large, motion.geometry.half_extent)
    if rotation is not None:
        for part in spool.chunks(len(wobble), wobble, size=CHUNK_FRAMES):
            wobble[part] += rotation.shutter(part).clip(-SHUTTER_UNITS_MAX, SHUTTER_UNITS_MAX).astype(np.float16)
    if motion.subject is not None:
        for shot in motion.shots:
            spare_subject(wobble, step, motion.subject, shot, interval_s)
    level = None if rotation is None else rotation.level
    return CameraPath(motion.timeline, motion.geometry, step, wobble, tuple(motion.shots), level, motion.subject)


def _add_pumping(wobble: Float16, too_large: Float, half_extent: tuple[float, float]) -> None:
    """Add to the wobble, in place, that each frame is `too_large` (n,) by a share of its size."""
    nodes = node_positions(wobble.shape[1], wobble.shape[2], half_extent)
    for part in spool.chunks(len(wobble), wobble):
        if too_large[part].any():
            wobble[part] += (too_large[part, None, None, None] * nodes).astype(np.float16)


def _rectified(step: Float, wobble: Float16, too_large: Float, half_extent: tuple[float, float]) -> Float:
    """The steps (n-1, 4) between frames without their wobble, of which each is `too_large` (n,) by a share.

    What stretches a frame stretches the shift that leads into it, too.
    """
    to_slope = np.linalg.pinv(node_positions(wobble.shape[1], wobble.shape[2], half_extent).reshape(-1, 2))
    shift, size = step[:, 2:].copy(), 1 + too_large[:, None]
    for part in spool.chunks(len(step), wobble):
        slope = to_slope @ wobble[1:][part].reshape(len(shift[part]), -1, 2)
        shift[part] -= np.einsum("ni,nij->nj", shift[part], slope)
    return np.concatenate([step[:, :2] * size[:-1] / size[1:], shift], axis=1)


def _support(motion: Motion) -> Float:
    """Support of each pair (n-1,), 0 to 1, by the share of the picture that agrees with its motion; 0 if unmeasured."""
    support = ((motion.coverage - COVERAGE_MIN) / (COVERAGE_FULL - COVERAGE_MIN)).clip(0, 1) * motion.measured
    return support.astype(np.float64)


def _beside_nothing(motion: Motion) -> Mask:
    """Which pairs (n-1,), beside some that show nothing, lead far away with little support: what they follow is a hand
    before the lens, not the view.
    """
    lost: Mask = ~motion.measured & (motion.status != PairStatus.CUT)
    if not lost.any():
        return lost
    speed = np.linalg.norm(motion.H_next_prev[:, :2, 2], axis=1) / motion.timeline.intervals
    usual = running_median(speed, USUAL_PAIRS, "edge")
    doubtful = motion.measured & (motion.coverage < COVERAGE_FULL) & (speed > HOP_RATIO * usual)
    return (stretch_maximum(lost.astype(np.float64), lost | doubtful) > 0) & ~lost


def _is_plausible(step: Float) -> Mask:
    """Which steps (m, 4) a camera can have made; a wrong mesh or log may contain any."""
    scale, shift = np.hypot(step[:, 0], step[:, 1]), np.hypot(step[:, 2], step[:, 3])
    return np.asarray((scale > SCALE_MIN) & (scale < SCALE_MAX) & (shift < SHIFT_UNITS_MAX))


def _pairs_of(shot: slice) -> slice:
    return slice(shot.start, max(shot.stop - 1, shot.start))


def _split(motion: Motion, rotation: RotationFields | None, local: Float16) -> Float:
    """Steps (m, 4): the similarity nearest to the whole field of each pair.

    Fills `local` (m, rows, cols, 2) with the rest of the field.
    """
    rows, cols = motion.mesh.shape[1:3]
    nodes = node_positions(rows, cols, motion.geometry.half_extent).reshape(-1, 2)
    step = np.zeros((len(motion.mesh), 4))
    residual = None if rotation is None else _residual(motion, rotation, nodes)
    spooled = () if residual is None else (residual,)
    for part in spool.chunks(len(step), motion.mesh, local, *spooled, size=CHUNK_FRAMES):
        field = picture_motion(motion, part, nodes)
        if rotation is not None and residual is not None:
            fused = nodes + (rotation.displacement(part) + residual[part]).reshape(-1, len(nodes), 2)
            field = np.where(rotation.known[part, None, None], fused, field)
        nearest, rest = nearest_similarity(field, nodes)
        step[part] = to_real(nearest)
        rest_xy = np.stack([rest.real, rest.imag], axis=-1).clip(-LOCAL_UNITS_MAX, LOCAL_UNITS_MAX)
        local[part] = rest_xy.reshape(-1, rows, cols, 2)
    return step


def _residual(motion: Motion, rotation: RotationFields, nodes: Float) -> Float32:
    """The picture's motion less that of rotation and shutter (m, rows, cols, 2), smoothed where support is low."""
    residual: Float32 = spool.zeros(motion.mesh.shape, np.float32)
    for part in spool.chunks(len(residual), residual, motion.mesh, size=CHUNK_FRAMES):
        shown = picture_motion(motion, part, nodes) - _rotation_motion(motion, rotation, part, nodes)
        residual[part] = shown.clip(-RESIDUAL_UNITS_MAX, RESIDUAL_UNITS_MAX).reshape(residual[part].shape)
    support, interval_s = _support(motion), motion.timeline.interval_s
    faint = motion.status == PairStatus.FAINT
    for shot in motion.shots:
        pairs = _pairs_of(shot)
        _fill_from_neighbours(residual[pairs], support[pairs], in_frames(RESIDUAL_SIGMA_S, interval_s))
        _smooth_faint(residual[pairs], faint[pairs], in_frames(FAINT_SIGMA_S, interval_s))
    return residual


def _fill_from_neighbours(residual: Float32, support: Float, sigma: float) -> None:
    """Replace, in place, the residual of pairs with little support by that of better neighbours, or by 0."""
    reach = int(KERNEL_SIGMAS * sigma) + 2
    weight = np.maximum(gaussian_mean(support, sigma), 0.05) if len(support) else support
    for part, inner, near in neighbourhoods(residual, reach):
        share = support[max(part.start - inner.start, 0) :][: len(near)].reshape(-1, 1, 1, 1)
        around = gaussian_mean(near * share, sigma)[inner] / weight[part].reshape(-1, 1, 1, 1)
        residual[part] += (1 - share[inner]) * (around - near[inner])


def _smooth_faint(residual: Float32, faint: Mask, sigma: float) -> None:
    """Average, in place, the residual of faint pairs with their neighbours'."""
    for part, inner, near in neighbourhoods(residual, int(KERNEL_SIGMAS * sigma) + 2):
        if faint[part].any():
            residual[part][faint[part]] = gaussian_mean(near.astype(np.float64), sigma)[inner][faint[part]]


def _rotation_motion(motion: Motion, rotation: RotationFields, part: slice, nodes: Float) -> Float:
    """Where the nodes (k, 2) of real frames are in the next one, by rotation and shutter alone: (m, k, 2)."""
    extent = motion.geometry.half_extent
    displacement, shutter = rotation.displacement(part), rotation.shutter(slice(part.start, part.stop + 1))
    before, after = shutter[:-1], shutter[1:]
    start = np.broadcast_to(nodes, (len(displacement), *nodes.shape))
    rectified = start - sample(before, start - sample(before, start, extent), extent)
    arrived = rectified + sample(displacement, rectified, extent)
    return arrived + sample(after, arrived, extent)
