"""Warn where `--tripod` or `--lock-at` does not hold the view, and find a crop limit at which it would."""

from collections.abc import Iterator

import numpy as np

from stabilize.core import Motion
from stabilize.core.motion import shot_containing
from stabilize.geometry.crop import half_span, output_span
from stabilize.geometry.similarity import Complex, poses_from_frame, to_complex
from stabilize.geometry.smoothing import gaussian_mean, in_frames, true_runs
from stabilize.notes import path as notes
from stabilize.notes.messages import Option
from stabilize.notes.note import Note
from stabilize.notes.path import MAX_CROP_MOST, round_up_limit
from stabilize.path.crop_solver.chosen_view import chosen_frame, largest_upright_view
from stabilize.path.crop_solver.tripod import largest_still_view
from stabilize.path.diagnose import shown_steps, without_intended_motion
from stabilize.path.fading import warp_weights
from stabilize.path.measure import SolvedPath, path_steps
from stabilize.path.parameters import DiagnosisParameters, PathParameters
from stabilize.path.residual import scene_drift
from stabilize.path.shake import ROLL_RADIUS_UNITS
from stabilize.path.similarity import SimilarityPath
from stabilize.settings import AxisStrength, PathConfig
from stabilize.settings.keyframes import values_at
from stabilize.settings.values import LEAST_SQUARES


def lock_warnings(motion: Motion, path: SolvedPath, config: PathConfig, parameters: PathParameters) -> Iterator[Note]:
    """Yield the warnings about `--tripod` and `--lock-at`."""
    shots, timeline = list(path.shots), path.timeline
    if config.lock_at_s is not None and isinstance(path, SimilarityPath):
        frame = chosen_frame(timeline, config.lock_at_s)
        shot = shot_containing(shots, frame)
        _, roll, *shift = path.crop_pose[frame]
        if roll != 0 or (path.border != "crop" and any(shift)):
            shots.remove(shot)
            needed = _crop_to_lock(path, slice(shot.start, shot.stop - 1), parameters.diagnosis, frame)
            yield notes.frame_not_locked(timeline.ranges_s([shot]), _if_helpful(needed, path, config), path.border)
        elif beyond := _beyond_gaps(motion, shot, frame):
            yield notes.lock_interrupted(timeline.ranges_s(beyond))
    is_framed = config.lock_at_s is None and (config.center or config.aspect)
    if motion.subject is None or not (config.steady == "subject" or is_framed):
        is_stabilised = warp_weights(config, timeline.time_s) == 1
        runs = ((shot.start, run) for shot in shots for run in true_runs(is_stabilised[shot]))
        parts = [slice(first + run.start, first + run.stop) for first, run in runs]
        yield from _unlocked(motion, path, parts, config, parameters)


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
    steps, timeline = shown_steps(path), path.timeline
    requested = without_intended_motion(path, config.strength)
    change = _view_changes(shown_steps(requested))
    if config.model == "translation":  # It leaves the camera's zoom and roll in on purpose.
        change[:, 0] = 0
    moving, drifting, needed = [], [], 0.0
    for shot in shots:
        pairs = slice(shot.start, shot.stop - 1)
        drifts = scene_drift(motion, path, pairs, steps) > thresholds.drift_tolerance
        if _largest_travel(change[pairs]) > _lock_tolerance(path, config.strength, pairs, thresholds):
            speed = np.linalg.norm(change[pairs], axis=1)
            speed = gaussian_mean(speed, in_frames(thresholds.window_s, timeline.interval_s))
            parts = true_runs(speed >= min(thresholds.lock_tolerance * timeline.interval_s, speed.max() / 2))
            moving += [slice(pairs.start + part.start, pairs.start + part.stop + 1) for part in parts]
            zooms = np.ptp(np.cumsum(change[pairs, 0].real)) > thresholds.lock_tolerance
            can_lock = config.solver == LEAST_SQUARES and not drifts and not (zooms and config.zoom == "static")
            needed = max(needed, _crop_to_lock(requested, pairs, thresholds) if can_lock else np.inf)
        elif drifts:
            drifting.append(shot)
    option = notes.TRIPOD if config.lock_at_s is None else Option("--lock-at")
    if moving:
        yield notes.view_not_locked(timeline.ranges_s(moving), _if_helpful(needed, path, config), option)
    if drifting:
        yield notes.scene_drifts(timeline.ranges_s(drifting), option)


def _if_helpful(max_crop: float, path: SolvedPath, config: PathConfig) -> float | None:
    """Return a crop limit if it is larger than the present one, and small enough to suggest."""
    return max_crop if values_at(config.max_crop, path.timeline.time_s).max() < max_crop <= MAX_CROP_MOST else None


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
