"""Read a solved path and say where it falls short, and which options would help. Nothing is solved again."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace
from itertools import islice

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Motion
from stabilize.geometry.crop import half_span, output_span
from stabilize.geometry.frame_rate import rate_factor
from stabilize.geometry.similarity import Complex, to_complex
from stabilize.geometry.smoothing import KERNEL_SIGMAS, gaussian_mean, in_frames, running_maximum, true_runs
from stabilize.geometry.wobble import overlapping_chunks
from stabilize.notes import path as notes
from stabilize.notes.note import Note
from stabilize.notes.path import AT_LIMIT_FRAMES, MAX_CROP_MOST, larger_max_crop, round_up_limit
from stabilize.path.cadence import Cadence, without_stutter
from stabilize.path.crop_solver.chosen_view import chosen_frame, largest_upright_view, poses_from_frame
from stabilize.path.crop_solver.inputs import apply_strength, stored_strength
from stabilize.path.crop_solver.transitions import without_fades
from stabilize.path.crop_solver.tripod import largest_still_view
from stabilize.path.measure import SolvedPath, at_crop_limit, path_intervals, path_steps, shake, steadied_parts
from stabilize.path.parameters import DEFAULT_PARAMETERS, DiagnosisParameters, PathParameters
from stabilize.path.residual import Residual, scene_drift
from stabilize.path.shake import PERCENT_PER_UNIT, ROLL_RADIUS_UNITS, output_steps
from stabilize.path.similarity import SimilarityPath
from stabilize.settings import AxisStrength, PathConfig
from stabilize.settings.keyframes import values_at
from stabilize.settings.values import LEAST_SQUARES
from stabilize.text.messages import Message, Option

ADVICE_MAX = 2


def diagnose(
    motion: Motion,
    path: SolvedPath,
    residual: Residual,
    config: PathConfig,
    available: Collection[str],
    *,
    cadence: Cadence | None = None,
    parameters: PathParameters = DEFAULT_PARAMETERS,
) -> tuple[Note, ...]:
    """Return the warnings about a path, and at most ADVICE_MAX suggestions, the most important first.

    `available` are those of "--quality high", "--deblur" and "--subject" that this run could use and does not.
    The stutter of a `cadence` is not reported as shake, because it has its own note and remedy.
    """
    thresholds = parameters.diagnosis
    if config.strength == AxisStrength(0.0, 0.0, 0.0):  # no stabilisation is requested
        return ()
    timeline = motion.timeline
    poor = _poor_stretches(residual, timeline.interval_s, parameters)
    at_limit = at_crop_limit(path, values_at(config.max_crop, timeline.time_s))
    own = _shake_acceleration(_without_intended_motion(path, config.strength), steadied_parts(path), residual, cadence)
    # Other limits help only where the path itself shakes, rather than what it failed to measure.
    unsteady = [
        part
        for part in poor
        if own[part].sum() > thresholds.path_acceleration_fraction * np.nansum(residual.jerk_after[part])
    ]
    limited = [part for part in unsteady if at_limit[part].any()]
    is_bound = at_limit.mean() >= AT_LIMIT_FRAMES and config.solver == LEAST_SQUARES and not config.tripod
    warnings = [*_lock_warnings(motion, path, config, parameters)] if config.tripod else []

    def advice() -> Iterator[Note]:
        if limited and config.solver == LEAST_SQUARES:
            yield notes.still_shakes(timeline.ranges_s(limited), _more_room(config))
        elif is_bound and shake(path, residual)[1].shift_percent > PERCENT_PER_UNIT * thresholds.lock_tolerance:
            yield notes.crop_limit_binds(_more_room(config))
        subject = motion.subject if config.steady != "background" and not config.tripod else None
        followed = [part for part in unsteady if part not in limited and subject and subject.share[part].any()]
        if followed and config.solver == LEAST_SQUARES:
            yield notes.still_shakes(timeline.ranges_s(followed), Option("--stabilize-on", "background"))
        if "--subject" in available and _is_one_object(motion, thresholds):
            yield notes.single_object()
        is_blurred = _blurred_frames(motion, thresholds)
        flickers = is_blurred.mean() >= thresholds.blurred_frames and _is_motion_blur(motion, thresholds)
        if flickers and "--deblur" in available:
            yield notes.sharpness_flickers(float(is_blurred.mean()))
        if Option("--quality", "high") in available and _has_bob(motion, thresholds):
            yield notes.near_objects_bob()

    return (*warnings, *islice(advice(), ADVICE_MAX))


def disputed_pairs(residual: Residual, interval_s: float, parameters: PathParameters) -> NDArray[np.bool_]:
    """Return the pairs (n-1,) in which most of the frame keeps shaking, because the tracked layer is a steady one."""
    disputed = np.zeros(len(residual.step_before), bool)
    for part in _poor_stretches(residual, interval_s, parameters):
        disputed[part] = _shakes_apart(residual, part, interval_s, parameters.diagnosis)
    return disputed


def _acceleration(steps: Complex, span_frames: float) -> Float:
    """Return the centre's acceleration (n,) from steps (n-1, 2), in units per `span_frames` squared; NaN at the ends.

    The differences are taken across that span, because scaling those of adjacent frames would amplify their noise.
    """
    lag = round(span_frames)
    acceleration = np.full(len(steps) + 1, np.nan)
    if len(steps) >= 2 * lag:
        travel = np.convolve(steps[:, 1], np.ones(lag), "valid")
        acceleration[lag:-lag] = np.abs(travel[lag:] - travel[:-lag]) * (span_frames / lag) ** 2
    return acceleration


def _shake_acceleration(path: SolvedPath, parts: list[slice], residual: Residual, cadence: Cadence | None) -> Float:
    """Return the output path's `_acceleration` (n,) without stutter; 0 outside the `parts` and where it is unknown."""
    runs = [slice(part.start, part.stop - 1) for part in parts]
    steps = without_stutter(_output_steps(path), runs, path_intervals(path), cadence)
    acceleration = np.zeros(len(path.timeline))
    for part, run in zip(parts, runs, strict=True):
        acceleration[part] = np.nan_to_num(_acceleration(steps[run], rate_factor(path.timeline.interval_s)))
    return np.where(np.isnan(residual.jerk_after), 0.0, acceleration * path.width_share)


def _without_intended_motion(path: SolvedPath, strength: AxisStrength) -> SolvedPath:
    """Return a similarity path without the camera motion that a strength below 1 keeps on purpose.

    This is the camera that the solver was asked to stabilise, so any motion of its output is a shortfall. Other kinds
    of path are returned unchanged; see `_lock_tolerance`.
    """
    if strength == AxisStrength() or not isinstance(path, SimilarityPath):
        return path
    step = apply_strength(path.camera.step, stored_strength(strength, path.geometry), path.timeline.time_s[:-1])
    return replace(path, camera=replace(path.camera, step=step))


def _lock_tolerance(path: SolvedPath, strength: AxisStrength, pairs: slice, parameters: DiagnosisParameters) -> float:
    """Return how far a locked view may move, in units. For a rotation path it includes the intended motion."""
    if strength == AxisStrength() or isinstance(path, SimilarityPath):
        return parameters.lock_tolerance
    time_s = path.timeline.time_s[pairs]
    weakest = min(values_at(axis, time_s).min(initial=1) for axis in (strength.x, strength.y, strength.roll))
    camera_travel = _largest_travel(_view_changes(path_steps(path.poses()[0])[pairs]))
    # With keyframes, the kept motion can lie on both sides of the locked view. The crop magnifies it.
    intended_travel = 2 * (1 - weakest) * camera_travel / path.width_share.min()
    return float(parameters.lock_tolerance + intended_travel)


def _view_changes(steps: Complex) -> Complex:
    """Convert steps (m, 2) to displacements (m, 2) in units: that by zoom and roll, and the shift."""
    return np.column_stack([ROLL_RADIUS_UNITS * np.log(steps[:, 0]), steps[:, 1]])


def _largest_travel(changes: Complex) -> float:
    """Return the largest distance from the first view that the result of `_view_changes` adds up to."""
    return float(np.linalg.norm(np.cumsum(changes, axis=0), axis=1).max(initial=0))


def _output_steps(path: SolvedPath) -> Complex:
    if isinstance(path, SimilarityPath):  # its poses lack the camera's zoom
        return output_steps(path.camera.step, path.crop_pose)
    return path_steps(path.poses()[1])


def _more_room(config: PathConfig) -> str:
    limit = config.max_crop
    if isinstance(limit, float) and larger_max_crop(limit) > limit:
        return Message(Option("--max-crop", f"{larger_max_crop(limit):g}"), " or ", notes.FULL_FRAME)
    return notes.FULL_FRAME


def _lock_warnings(motion: Motion, path: SolvedPath, config: PathConfig, parameters: PathParameters) -> Iterator[Note]:
    """Yield the warnings about `--tripod` and `--lock-at`."""
    shots, timeline = list(path.shots), path.timeline
    if config.lock_at_s is not None and isinstance(path, SimilarityPath):
        frame = chosen_frame(timeline, config.lock_at_s)
        shot = next(shot for shot in shots if frame < shot.stop)
        _, roll, *shift = path.crop_pose[frame]
        if roll != 0 or (path.border != "crop" and any(shift)):
            shots.remove(shot)
            needed = _crop_to_lock(path, slice(shot.start, shot.stop - 1), parameters.diagnosis, frame)
            helps = values_at(config.max_crop, timeline.time_s).max() < needed <= MAX_CROP_MOST
            yield notes.view_not_locked(timeline.ranges_s([shot]), needed if helps else None, Option("--lock-at"))
        elif beyond := _beyond_gaps(motion, shot, frame):
            yield notes.lock_interrupted(timeline.ranges_s(beyond))
    is_framed = config.lock_at_s is None and (config.center or config.aspect)
    if motion.subject is None or not (config.steady == "subject" or is_framed):
        yield from _unlocked(motion, path, shots, config, parameters)


def _beyond_gaps(motion: Motion, shot: slice, frame: int) -> list[slice]:
    """Return the frames of a shot that an unmeasured pair separates from one of its frames."""
    gaps = shot.start + np.flatnonzero(~motion.measured[shot.start : shot.stop - 1])
    earlier, later = gaps[gaps < frame].tolist(), gaps[gaps >= frame].tolist()
    return [slice(shot.start, gap + 1) for gap in earlier[-1:]] + [slice(gap + 1, shot.stop) for gap in later[:1]]


def _unlocked(
    motion: Motion, path: SolvedPath, shots: list[slice], config: PathConfig, parameters: PathParameters
) -> Iterator[Note]:
    """Yield a warning if the view of `--tripod` moves, and one if it is locked and the scene drifts in it."""
    thresholds = parameters.diagnosis
    steps, timeline = _output_steps(path), path.timeline
    requested = _without_intended_motion(path, config.strength)
    change = _view_changes(_output_steps(requested))
    if config.model == "translation":  # It leaves the camera's zoom and roll in on purpose.
        change[:, 0] = 0
    moving, drifting, needed = [], [], 0.0
    for shot in shots:
        pairs = without_fades(shot, motion.transition, timeline.interval_s, parameters=parameters.transitions)
        drifts = scene_drift(motion, path, pairs, steps) > thresholds.drift_tolerance
        if _largest_travel(change[pairs]) > _lock_tolerance(path, config.strength, pairs, thresholds):
            speed = np.linalg.norm(change[pairs], axis=1)
            speed = gaussian_mean(speed, in_frames(thresholds.window_s, timeline.interval_s))
            parts = true_runs(speed >= min(thresholds.lock_tolerance * timeline.interval_s, speed.max() / 2))
            moving += [slice(pairs.start + part.start, pairs.start + part.stop + 1) for part in parts]
            zooms = np.ptp(np.cumsum(change[pairs, 0].real)) > thresholds.lock_tolerance
            can_lock = config.solver == LEAST_SQUARES and not drifts and not (zooms and config.zoom == "static")
            needed = max(
                needed, _crop_to_lock(requested, slice(shot.start, shot.stop - 1), thresholds) if can_lock else np.inf
            )
        elif drifts:
            drifting.append(shot)
    option = Option("--tripod", True) if config.lock_at_s is None else Option("--lock-at")
    if moving:
        helps = values_at(config.max_crop, timeline.time_s).max() < needed <= MAX_CROP_MOST
        yield notes.view_not_locked(timeline.ranges_s(moving), needed if helps else None, option)
    if drifting:
        yield notes.scene_drifts(timeline.ranges_s(drifting), option)


def _crop_to_lock(path: SolvedPath, pairs: slice, parameters: DiagnosisParameters, frame: int | None = None) -> float:
    """Return the crop limit at which a shot has a still view, or that of a `frame`, with room for the wobble."""
    if not isinstance(path, SimilarityPath) or path.border != "crop":
        return np.inf
    room = np.tile(half_span(path.geometry) - parameters.wobble_room, (pairs.stop - pairs.start + 1, 2))
    steps, span = to_complex(path.camera.step[pairs]), output_span(path.geometry, path.margin)
    if frame is None:
        pose = largest_still_view(steps, room, span)
    else:
        pose = largest_upright_view(poses_from_frame(steps, frame - pairs.start), room, span)
    return round_up_limit(1 - np.hypot(pose[:, 0], pose[:, 1]).min())


def _poor_stretches(residual: Residual, interval_s: float, parameters: PathParameters) -> list[slice]:
    """Return the frame ranges in which most of a visible shake remains."""
    thresholds = parameters.diagnosis
    sigma = in_frames(thresholds.window_s, interval_s)
    before, after = (gaussian_mean(np.nan_to_num(jerk), sigma) for jerk in (residual.jerk_before, residual.jerk_after))
    shaky = after > np.maximum(thresholds.visible_acceleration, thresholds.shaky_fraction * before)
    return true_runs(shaky)


def _shakes_apart(residual: Residual, part: slice, interval_s: float, parameters: DiagnosisParameters) -> bool:
    """Return whether the tracked background is steady for at least a second while most of the input shakes."""
    background = _acceleration(residual.step_before[part], rate_factor(interval_s))
    if np.isfinite(background).sum() * interval_s < 1:
        return False
    return bool(np.nanmean(background) < parameters.other_layer_fraction * np.nanmean(residual.jerk_before[part]))


def _has_bob(motion: Motion, parameters: DiagnosisParameters) -> bool:
    """Return whether parts of the scene move up and down against each other at the rate of steps.

    The mesh holds the parallax that no homography explains. Tracking noise and the rolling shutter of a vibration are
    in it too, but they are mostly faster, and have no preferred direction.
    """
    has_subject = motion.subject is not None and motion.subject.share.mean() > parameters.subject_fraction
    if has_subject or not len(motion.mesh):
        return False
    interval_s = motion.timeline.interval_s
    short_sigma, long_sigma = (in_frames(sigma_s, interval_s) for sigma_s in parameters.step_sigmas_s)
    mean_squares = []
    for _, inner, mesh in overlapping_chunks(motion.mesh, round(KERNEL_SIGMAS * long_sigma)):
        velocity = mesh.astype(np.float64) / interval_s
        smoothed = gaussian_mean(velocity, short_sigma)
        bands = smoothed - gaussian_mean(velocity, long_sigma), (velocity - smoothed)[..., 1:]
        mean_squares.append(np.mean(np.concatenate(bands, axis=-1)[inner] ** 2, axis=(1, 2)))
    sideways, vertical, faster_vertical = np.sqrt(np.median(np.concatenate(mean_squares), axis=0))
    return bool(vertical > max(parameters.bob_speed, sideways, faster_vertical))


def _blurred_frames(motion: Motion, parameters: DiagnosisParameters) -> NDArray[np.bool_]:
    """Return which frames (n,) have a much sharper one shortly before and after them."""
    if not len(motion.sharpness):
        return np.zeros(len(motion.timeline), bool)
    sharpness, reach = motion.sharpness.astype(np.float64), parameters.sharp_reach_frames
    before, after = (running_maximum(sharpness, reach + 1, before=side) for side in (reach, 0))
    return np.asarray(sharpness < parameters.blurred_sharpness_ratio * np.minimum(before, after))


def _is_motion_blur(motion: Motion, parameters: DiagnosisParameters) -> bool:
    """Return whether the sharpness falls when the camera speeds up. Under flashing lights, the two are unrelated.

    Clipped lights at night do the opposite: their streaks add gradients, so `--deblur` takes the frames with the
    longest streaks for the sharp ones and leaves them unchanged.
    """
    pair_speed = np.pad(np.linalg.norm(motion.H_next_prev[:, :2, 2], axis=1), 1, mode="edge")
    speed = (pair_speed[:-1] + pair_speed[1:]) / 2
    faster, sharper = (
        values - gaussian_mean(values, parameters.sharp_reach_frames / 2)
        for values in (speed, np.log(motion.sharpness.astype(np.float64) + 1e-3))
    )
    return bool(faster @ sharper < parameters.blur_correlation_max * np.linalg.norm(faster) * np.linalg.norm(sharper))


def _is_one_object(motion: Motion, parameters: DiagnosisParameters) -> bool:
    """Return whether all that can be tracked lies in one small part of the frame, as with an aircraft in the sky."""
    if motion.match_residual is None or motion.texture is None or not len(motion.texture):
        return False
    seen = np.isfinite(motion.match_residual[:: len(motion.texture) // 100 + 1, ..., 0])
    rows, cols = seen.any(axis=2).mean(axis=1), seen.any(axis=1).mean(axis=1)
    is_compact = (rows > 0) & (np.maximum(rows, cols) <= parameters.object_span)
    return bool(is_compact.mean() > 0.5 and np.median(motion.texture) < parameters.tracked_fraction)
