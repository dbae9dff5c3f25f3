"""The entry point of the fusion stage: a `Motion`, and the rotation from a gyro log if any, become a `CameraPath`.

`pair_motion` gives each frame pair a step, a local motion and an error. This module accumulates the local motion to the
wobble of each frame, and expresses the steps between rectified frames, that is, frames without their wobble.
"""

import logging
from functools import partial

import numpy as np
from numpy.typing import NDArray

from stabilize.core import CameraPath, Float, Float16, Float32, Motion, PairStatus
from stabilize.fusion.duplicates import distinct_frames, rotation_without_duplicates, without_duplicates
from stabilize.fusion.gyro.rotation_fields import RotationFields
from stabilize.fusion.lens_fit import fit_lens
from stabilize.fusion.locked_view import turn_to_one_view
from stabilize.fusion.mesh_drift import mesh_drift
from stabilize.fusion.pair_motion import (
    CHUNK_FRAMES,
    PairMeasurements,
    bridged_steps,
    measure_pairs,
    pairs_of_shot,
    split_off_turns,
)
from stabilize.fusion.parameters import DEFAULT_FUSION, FusionParameters
from stabilize.fusion.pumping import shot_scale_error
from stabilize.fusion.rectification import InputMotion, add_fast_wobble, rectified_steps
from stabilize.fusion.slow_wobble import add_locked_wobble, add_slow_wobble
from stabilize.fusion.warp_model import restrict_wobble
from stabilize.geometry.capture_time import intervals_from_shifts
from stabilize.geometry.crop import place
from stabilize.geometry.frame_selection import originals, select_frames
from stabilize.geometry.rotation import UnitLens
from stabilize.geometry.similarity import to_complex
from stabilize.geometry.smoothing import in_frames
from stabilize.geometry.subject import protect_subject
from stabilize.geometry.visual_motion import mesh_nodes
from stabilize.geometry.wobble import accumulate_wobble, compose_wobble, limit_wobble
from stabilize.runtime import spool
from stabilize.settings import FuseConfig
from stabilize.settings.values import WarpModel

logger = logging.getLogger(__name__)
SHUTTER_UNITS_MAX = 2.0  # A larger displacement by the rolling shutter can only come from a damaged log.


def camera_path(
    motion: Motion,
    config: FuseConfig,
    rotation: RotationFields | None = None,
    *,
    tripod: bool = False,
    hold_duplicates: NDArray[np.bool_] | bool = False,
    max_crop: Float | None = None,
    model: WarpModel = "mesh",
    turns: bool = False,
    known_lens: UnitLens | None = None,
    parameters: FusionParameters = DEFAULT_FUSION,
) -> CameraPath:
    """Return the camera path of all frames, with one step and one standard error for each pair.

    Args:
        motion: The visual motion.
        config: The time scale and the limit of the wobble correction.
        rotation: The rotation from a gyro log, which may cover only some frames; None without a log.
        tripod: Whether the view will be locked. If so, unknown motion is taken to be zero, because an interpolation
            error would displace all later frames. The wobble then also includes the slow change of perspective.
        hold_duplicates: Whether to freeze duplicate frames, for all pairs or for each (n-1,). A frozen one gets its
            original's wobble and no motion, and is marked in `CameraPath.duplicate`.
        max_crop: (n,) crop limit of each frame, which bounds the removal of breathing; None if nothing is cropped.
        model: The family of warps to which the wobble is restricted.
        turns: Whether the solver turns the view, and so takes a path with `CameraPath.lens`.
        known_lens: The lens of these frames, if a log or a profile gives it.
        parameters: The tunable thresholds.
    """
    fuse = partial(
        _fuse_frames,
        config=config,
        tripod=tripod,
        model=model,
        turns=turns,
        known_lens=known_lens,
        parameters=parameters,
    )
    distinct = distinct_frames(motion, hold_duplicates)
    if distinct is None:
        return fuse(motion, rotation, max_crop)

    frame_count = len(motion.timeline)
    logger.info("%d of %d frames are duplicates, and are left out", frame_count - len(distinct), frame_count)
    distinct_motion = without_duplicates(motion, distinct)
    distinct_rotation = None if rotation is None else rotation_without_duplicates(rotation, distinct)
    distinct_max_crop = None if max_crop is None else max_crop[distinct]
    camera = fuse(distinct_motion, distinct_rotation, distinct_max_crop)
    return select_frames(camera, originals(distinct, frame_count), motion.timeline)


def has_perspective(config: FuseConfig, model: WarpModel) -> bool:
    """Return whether the settings let the warp change the perspective."""
    return bool(config.wobble_s and config.wobble_limit) and model in ("homography", "mesh")


def _fuse_frames(
    motion: Motion,
    rotation: RotationFields | None,
    max_crop: Float | None,
    *,
    config: FuseConfig,
    tripod: bool,
    model: WarpModel,
    turns: bool,
    known_lens: UnitLens | None,
    parameters: FusionParameters,
) -> CameraPath:
    """Return the camera path of frames of which none is frozen. The arguments are those of `camera_path`."""
    local: Float16 = spool.zeros(motion.mesh.shape, np.float16)
    measurements = measure_pairs(motion, rotation, local, parameters)
    if not tripod:  # A locked view relies on the exact sum of the steps.
        measurements.step[:] -= mesh_drift(motion, measurements, parameters.drift_sigma_s)
    lens = None
    if turns:
        measured = measurements.step, local, measurements.is_known
        lens = fit_lens(motion, *measured, known_lens, parameters.lens, is_pinhole=model == "homography")
    if lens is not None:
        split_off_turns(measurements.step, local, mesh_nodes(motion), lens[1:])
    input_step = measurements.step if tripod else bridged_steps(motion, measurements, parameters)
    fused = InputMotion(input_step, local, motion.geometry.half_extent, lens and lens[1:])

    wobble, kept_fraction = _estimate_wobble(
        motion, fused, measurements, max_crop, config=config, tripod=tripod, parameters=parameters
    )
    step = input_step.copy()
    if config.wobble_s and config.wobble_limit:
        for shot in motion.shots:
            pairs = pairs_of_shot(shot)
            step[pairs] = rectified_steps(fused.part(pairs), wobble[shot])

    if rotation is not None:
        for frames in spool.chunks(len(wobble), wobble, size=CHUNK_FRAMES):
            shutter = rolling_shutter(rotation, frames)
            wobble[frames] = compose_wobble(shutter, wobble[frames].astype(np.float64), motion.geometry.half_extent)
    restrict_wobble(step, wobble, mesh_nodes(motion), model)
    if motion.subject is not None and model == "mesh":
        interval_s = motion.timeline.interval_s
        for shot in motion.shots:
            protect_subject(wobble, step, motion.subject, shot, interval_s, parameters=parameters.subject)
    _log_decisions(motion, measurements, kept_fraction)
    camera = CameraPath(
        motion.timeline,
        motion.geometry,
        step,
        wobble,
        tuple(motion.shots),
        level=None if rotation is None else rotation.level,
        subject=motion.subject,
        focus=motion.focus,
        error=measurements.error,
        lens=lens,
        capture_time=parameters.capture_time,
    )
    return turn_to_one_view(camera, max_crop) if tripod else camera


def vertex_flow(
    motion: Motion, rotation: RotationFields | None = None, *, parameters: FusionParameters = DEFAULT_FUSION
) -> Float32:
    """Return the flow (n-1, rows, cols, 2) of the background at the mesh nodes of the input frames, in units.

    This is the fused motion of each pair, before any of it is classed as wobble. Networks that predict a mesh use it.
    """
    flow: Float32 = spool.zeros(motion.mesh.shape, np.float32)  # at first only the local motion
    step = bridged_steps(motion, measure_pairs(motion, rotation, flow, parameters), parameters)
    nodes = mesh_nodes(motion)
    for pairs in spool.chunks(len(flow), flow, size=CHUNK_FRAMES):
        step_flow = place(nodes, step[pairs]) - nodes
        flow[pairs] += step_flow.reshape(flow[pairs].shape)
        if rotation is not None:  # the fused motion is that of frames without rolling shutter
            frames = slice(pairs.start, pairs.stop + 1)
            flow[pairs] += np.diff(rolling_shutter(rotation, frames), axis=0)
    return flow


def rolling_shutter(rotation: RotationFields, frames: slice) -> Float:
    """Return the displacement (m, rows, cols, 2) by the rolling shutter that the log predicts, in units."""
    return rotation.shutter(frames).clip(-SHUTTER_UNITS_MAX, SHUTTER_UNITS_MAX)


def _estimate_wobble(
    motion: Motion,
    fused: InputMotion,
    measurements: PairMeasurements,
    max_crop: Float | None,
    *,
    config: FuseConfig,
    tripod: bool,
    parameters: FusionParameters,
) -> tuple[Float16, Float]:
    """Return the wobble (n, rows, cols, 2), and the fraction (n,) of its first estimate that the limit has kept."""
    wobble = _summed_wobble(motion, fused.local, config.wobble_s)
    scale_error = np.zeros(len(wobble))
    if config.wobble_s:
        for shot in motion.shots:
            if shot.stop - shot.start > 2 and not tripod:
                add_slow_wobble(
                    wobble[shot],
                    fused.part(pairs_of_shot(shot)),
                    config.wobble_s,
                    motion.timeline.interval_s,
                    parameters.slow_wobble,
                )
        room = _breathing_room(motion, wobble, config, max_crop)
        scale_error = _estimate_scale_error(motion, fused.step, room, parameters)
    _add_scale_error(wobble, scale_error, fused.nodes)
    kept_fraction = limit_wobble(wobble, config.wobble_limit)
    if config.wobble_s and config.wobble_limit:
        _complete_wobble(wobble, scale_error, motion, fused, measurements, config=config, parameters=parameters)
        for shot in motion.shots if tripod else ():
            add_locked_wobble(
                wobble[shot],
                fused.part(pairs_of_shot(shot)),
                config,
                motion.timeline.interval_s,
                parameters.slow_wobble,
            )
    return wobble, kept_fraction


def _summed_wobble(motion: Motion, local: Float16, wobble_s: float) -> Float16:
    """Return the first estimate (n, rows, cols, 2) of the wobble, from the local motion (n-1, rows, cols, 2)."""
    wobble: Float16 = spool.zeros((len(motion.timeline), *local.shape[1:]), np.float16)
    for pairs in spool.chunks(len(local), local, wobble):
        wobble[1:][pairs] = local[pairs]
    for shot in motion.shots:
        accumulate_wobble(wobble[shot], in_frames(wobble_s, motion.timeline.interval_s))
    return wobble


def _complete_wobble(
    wobble: Float16,
    scale_error: Float,
    motion: Motion,
    fused: InputMotion,
    measurements: PairMeasurements,
    *,
    config: FuseConfig,
    parameters: FusionParameters,
) -> None:
    """Add, in place, the fast wobble that the first estimate has missed or lost to its limit."""
    error = np.where(measurements.is_known, 0.0 if measurements.error is None else measurements.error, np.inf)
    shift = to_complex(fused.step)[:, 1]
    intervals = intervals_from_shifts(shift, motion.timeline, motion.shots, parameters.capture_time)
    for shot in motion.shots:
        pairs = pairs_of_shot(shot)
        add_fast_wobble(
            wobble[shot],
            fused.part(pairs),
            scale_error=scale_error[shot],
            error=error[pairs],
            intervals=intervals[pairs],
            sigma=in_frames(min(parameters.fast_wobble.sigma_s, config.wobble_s), motion.timeline.interval_s),
            limit=config.wobble_limit if config.is_wobble_limit_hard else parameters.fast_wobble.limit,
            parameters=parameters.fast_wobble,
        )


def _breathing_room(motion: Motion, wobble: Float16, config: FuseConfig, max_crop: Float | None) -> Float:
    """Return the largest correction (n,) of the scale that fits beside the wobble, within its limit and the crop's."""
    largest = _largest_wobble(wobble)
    room = config.wobble_limit - largest
    if max_crop is None:
        return room
    spare_crop = max_crop - largest / min(motion.geometry.half_extent)
    # The widest view is cropped to match the narrowest, which costs twice the amplitude.
    return np.minimum(room, spare_crop / 2)


def _largest_wobble(wobble: Float16) -> Float:
    """Return the largest displacement (n,) of any node in x or y, in units."""
    largest = [np.abs(wobble[frames]).max(axis=(1, 2, 3)) for frames in spool.chunks(len(wobble), wobble)]
    return np.concatenate(largest, dtype=np.float64)


def _estimate_scale_error(motion: Motion, step: Float, room: Float, parameters: FusionParameters) -> Float:
    """Return the fraction (n,) by which pumping and breathing enlarge each frame; see `shot_scale_error`."""
    interval_s = motion.timeline.interval_s
    coverage = np.where(motion.status == PairStatus.OK, motion.coverage, 0).astype(np.float64)
    scale_error = np.zeros(len(motion.timeline))
    for shot in motion.shots:
        pairs = pairs_of_shot(shot)
        scale_error[shot] = shot_scale_error(step[pairs], coverage[pairs], room[shot], interval_s, parameters.pumping)
    return scale_error


def _add_scale_error(wobble: Float16, scale_error: Float, nodes: Float) -> None:
    """Add to the wobble, in place, the radial displacement of the nodes (k, 2) by each frame's scale error (n,)."""
    grid = nodes.reshape(wobble.shape[1:])
    for frames in spool.chunks(len(wobble), wobble):
        if scale_error[frames].any():
            wobble[frames] += (scale_error[frames, None, None, None] * grid).astype(np.float16)


def _log_decisions(motion: Motion, measurements: PairMeasurements, kept_wobble_fraction: Float) -> None:
    """Log which sources measured the pairs, how precisely, and how often the wobble reached its limit."""
    if not logger.isEnabledFor(logging.INFO):
        return
    by_image, by_log = motion.measured & measurements.is_known, measurements.trust > 0
    logger.info(
        "frame pairs by source: %d image and gyro log, %d image alone, %d log alone, %d neither",
        np.count_nonzero(by_image & by_log),
        np.count_nonzero(by_image & ~by_log),
        np.count_nonzero(~by_image & by_log),
        np.count_nonzero(~measurements.is_known & (motion.status != PairStatus.CUT)),
    )
    if measurements.error is not None and measurements.is_known.any():
        error_px = measurements.error * motion.geometry.half_long_px
        known_px = error_px[measurements.is_known]
        logger.info(
            "standard error of the fused motion: median %.3f px, largest %.3f px", np.median(known_px), known_px.max()
        )
        time_s = motion.timeline.time_s
        for pair, trust in enumerate(measurements.trust):
            logger.debug("%.3f s: error %.3f px, weight of the log %.2f", time_s[pair + 1], error_px[pair], trust)
    if limited := np.count_nonzero(kept_wobble_fraction < 1):
        logger.info("the wobble of %d frames reaches fuse.wobble_limit", limited)
