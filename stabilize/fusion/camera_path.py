"""Motion, and rotation from a gyroscope log where there is one -> CameraPath.

The image gives each pair's whole field of motion. A log gives the part that rotation and rolling shutter explain, and
`fusion/gyro/blend.py` weights both. Then each field is split into a similarity, which the path solver works on, and the
wobble around it.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from stabilize.core import CameraPath, Float, Float16, Float32, Motion, MotionModel, PairStatus
from stabilize.fusion.anchoring import anchor_shot
from stabilize.fusion.gyro.blend import DEFAULT_BLEND, blend_sources, influence_pairs, pair_fields
from stabilize.fusion.gyro.rotation_fields import RotationFields
from stabilize.fusion.prior import smooth_uncertain
from stabilize.fusion.pumping import pumping, scale_jitter
from stabilize.fusion.uncertainty import image_error
from stabilize.geometry.grid import node_positions
from stabilize.geometry.similarity import nearest_similarity, to_complex, to_real
from stabilize.geometry.smoothing import in_frames
from stabilize.geometry.subject import spare_subject
from stabilize.geometry.visual_motion import bridge_gaps, picture_motion
from stabilize.geometry.wobble import LOCAL_UNITS_MAX, accumulate_wobble, limit_wobble, window_wobble
from stabilize.runtime import spool
from stabilize.settings import FuseConfig

SCALE_MIN, SCALE_MAX, SHIFT_UNITS_MAX = 0.1, 10.0, 16.0  # of a step that a camera can make
SHUTTER_UNITS_MAX = 2.0  # more is no rolling shutter
PERSPECTIVE_LIMITS = 4.0  # largest change of a tripod's perspective, in wobble limits: it bends nothing locally
CHUNK_FRAMES = 256  # whose fields by a log are in memory at once
Mask = NDArray[np.bool_]


def camera_path(
    motion: Motion,
    config: FuseConfig,
    rotation: RotationFields | None = None,
    *,
    tripod: bool = False,
    is_window: bool = False,
) -> CameraPath:
    """Return the camera path, from the image alone or from image and log.

    A `tripod` is taken to rest while its motion is unknown: its lock would keep an interpolated drift for good.
    Its wobble includes the slow change of perspective (`fields.anchoring`). With `is_window`, the motion is a short
    part of live video, whose last frames are not the end of the shot.
    """
    wobble: Float16 = spool.zeros((len(motion.timeline), *motion.mesh.shape[1:]), np.float16)
    # First each pair's local motion, then, in the same array, the wobble of each frame.
    step, measured = _pair_motion(motion, rotation, wobble[1:], bridges=not tripod)
    interval_s, too_large = motion.timeline.interval_s, np.zeros(len(wobble))
    coverage = np.where(measured & (motion.status == PairStatus.OK), motion.coverage, 0).astype(np.float64)
    for shot in motion.shots:
        pairs = _pairs_of(shot)
        (window_wobble if is_window else accumulate_wobble)(wobble[shot], in_frames(config.wobble_s, interval_s))
        if config.wobble_s:
            too_large[shot] = pumping(step[pairs], interval_s)
            too_large[shot] += scale_jitter(step[pairs], too_large[shot], coverage[pairs], interval_s)
    _add_pumping(wobble, too_large, motion.geometry.half_extent)
    too_large *= limit_wobble(wobble, config.wobble_limit)
    step = _rectified(step, wobble, too_large, motion.geometry.half_extent)
    if tripod and config.wobble_s and config.wobble_limit:
        _anchor(motion, rotation, config, step, wobble)
    if rotation is not None:
        for part in spool.chunks(len(wobble), wobble, size=CHUNK_FRAMES):
            wobble[part] += rotation.shutter(part).clip(-SHUTTER_UNITS_MAX, SHUTTER_UNITS_MAX).astype(np.float16)
    if motion.subject is not None:
        for shot in motion.shots:
            spare_subject(wobble, step, motion.subject, shot, interval_s)
    level = None if rotation is None else rotation.level
    shots = tuple(motion.shots)
    return CameraPath(motion.timeline, motion.geometry, step, wobble, shots, level, motion.subject, focus=motion.focus)


def _anchor(motion: Motion, rotation: RotationFields | None, config: FuseConfig, step: Float, wobble: Float16) -> None:
    local: Float16 = spool.zeros(motion.mesh.shape, np.float16)
    raw = _pair_motion(replace(motion, error=None) if rotation is None else motion, rotation, local, bridges=False)[0]
    sigma, limit = in_frames(config.wobble_s, motion.timeline.interval_s), PERSPECTIVE_LIMITS * config.wobble_limit
    for shot in motion.shots:
        pairs, extent = _pairs_of(shot), motion.geometry.half_extent
        anchor_shot(step[pairs], wobble[shot], (raw[pairs], local[pairs]), extent, sigma=sigma, limit=limit)


def vertex_flow(motion: Motion, rotation: RotationFields | None = None) -> Float32:
    """Return the flow (n-1, rows, cols, 2) of the background at the mesh vertices of the input frames, in units.

    It is the tracked homography plus the tracked mesh, fused with the log if there is one. Nothing is filtered or
    limited. A pair without a measurement has the similarity that is interpolated from the pairs around it.
    """
    flow: Float32 = spool.zeros(motion.mesh.shape, np.float32)
    step, nodes = _pair_motion(motion, rotation, flow)[0], _nodes(motion)
    for part in spool.chunks(len(flow), flow, size=CHUNK_FRAMES):
        turn, shift = to_complex(step[part]).T[..., None]
        flow[part] += ((turn - 1) * (nodes @ (1, 1j)) + shift).view(np.float64).reshape(flow[part].shape)
        if rotation is not None:  # the fused motion is that of frames without rolling shutter
            shutter = rotation.shutter(slice(part.start, part.stop + 1))
            flow[part] += np.diff(shutter.clip(-SHUTTER_UNITS_MAX, SHUTTER_UNITS_MAX), axis=0)
    return flow


def _pair_motion(
    motion: Motion, rotation: RotationFields | None, local: Float16 | Float32, *, bridges: bool = True
) -> tuple[Float, Mask]:
    """Return the steps (n-1, 4), interpolated in gaps if it `bridges` them, and which pairs the image has measured.

    Fills `local` (n-1, rows, cols, 2) with the rest of the motion.
    """
    measured: Mask = motion.measured
    fields = _image_fields(motion, local) if rotation is None else _fused_fields(motion, rotation, measured, local)
    step = _split(motion, fields, local)
    valid = (measured if rotation is None else measured | (rotation.trust > 0)) & _is_plausible(step)
    step[~valid] = (1, 0, 0, 0)
    local[~valid] = 0
    for pairs in map(_pairs_of, motion.shots):
        if bridges:
            bridge_gaps(step[pairs], valid[pairs], motion.timeline.interval_s)
        if rotation is None and motion.error is not None:
            error = np.where(motion.model[pairs] == MotionModel.STILL, 0.0, motion.error[pairs]).astype(np.float64)
            error[~valid[pairs]] = error.max(initial=0)  # a bridged step is no better than the worst measurement
            smooth_uncertain(step[pairs], local[pairs], error, motion.timeline.interval_s)
    return step, measured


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


def _is_plausible(step: Float) -> Mask:
    """Which steps (m, 4) a camera can have made; a wrong mesh or log may contain any."""
    scale, shift = np.hypot(step[:, 0], step[:, 1]), np.hypot(step[:, 2], step[:, 3])
    return np.asarray((scale > SCALE_MIN) & (scale < SCALE_MAX) & (shift < SHIFT_UNITS_MAX))


def _pairs_of(shot: slice) -> slice:
    return slice(shot.start, max(shot.stop - 1, shot.start))


def _split(motion: Motion, fields: Iterator[tuple[slice, Float]], local: Float16 | Float32) -> Float:
    """Steps (n-1, 4): the similarity nearest to where the nodes go (m, k, 2), in each part of the pairs.

    Fills `local` (n-1, rows, cols, 2) with the rest of the field.
    """
    nodes, step = _nodes(motion), np.zeros((len(motion.mesh), 4))
    for part, field in fields:
        nearest, rest = nearest_similarity(field, nodes)
        step[part] = to_real(nearest)
        rest_xy = np.stack([rest.real, rest.imag], axis=-1).clip(-LOCAL_UNITS_MAX, LOCAL_UNITS_MAX)
        local[part] = rest_xy.reshape(local[part].shape)
    return step


def _nodes(motion: Motion) -> Float:
    return node_positions(*motion.mesh_shape, motion.geometry.half_extent).reshape(-1, 2)


def _image_fields(motion: Motion, local: Float16 | Float32) -> Iterator[tuple[slice, Float]]:
    for part in spool.chunks(len(local), motion.mesh, local, size=CHUNK_FRAMES):
        yield part, picture_motion(motion, part, _nodes(motion))


def _fused_fields(
    motion: Motion, rotation: RotationFields, measured: Mask, local: Float16 | Float32
) -> Iterator[tuple[slice, Float]]:
    error, interval_s = np.where(measured, image_error(motion), np.inf), motion.timeline.interval_s
    overlap = influence_pairs(interval_s)
    for shot in motion.shots:
        pairs = _pairs_of(shot)
        for chunk in spool.chunks(pairs.stop - pairs.start, size=max(CHUNK_FRAMES, 4 * overlap)):
            part = slice(pairs.start + chunk.start, pairs.start + chunk.stop)
            near = slice(max(part.start - overlap, pairs.start), min(part.stop + overlap, pairs.stop))
            fused, _ = blend_sources(
                pair_fields(motion, rotation, near), error[near], rotation.trust[near], interval_s, DEFAULT_BLEND
            )
            yield part, _nodes(motion) + fused[part.start - near.start : part.stop - near.start]
            spool.release(motion.mesh)
            spool.release(local)
