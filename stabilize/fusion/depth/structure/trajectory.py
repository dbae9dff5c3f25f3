"""The trajectory of a camera: windows are adjusted one by one, brought to one scale, and blended where they overlap."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from itertools import pairwise

import numpy as np

from stabilize.core import Float, Float32, Motion, UInt8
from stabilize.fusion.depth.structure.bundle import fit_rotation, fit_structure, weighted_quantile
from stabilize.fusion.depth.structure.calibration import calibrate
from stabilize.fusion.depth.structure.evidence import translation_confidence
from stabilize.fusion.depth.structure.model import LOG_FOCAL, READOUT, Window, rotation_matrices, rotation_vectors
from stabilize.fusion.depth.structure.tracks import Bool, Tracks, track_features
from stabilize.fusion.depth.structure.windows import Observations, gyro_steps
from stabilize.geometry.rotation import CameraRotation, nearest_rotations
from stabilize.geometry.visual_motion import bridge_gaps
from stabilize.runtime.progress import StageProgress

PAIRS_MIN = 8  # of a window with translation: in fewer, a moving object cannot be told from depth
GYRO_PULL_S = 1.0  # time constant with which the orientation returns to the log's, so that it does not drift from it
SCALE_MAX = 1e4  # the scale drifts; beyond this factor a new segment starts, before positions lose precision


@dataclass(frozen=True, slots=True)
class Trajectory:
    """The pose of a camera in n frames, at the time of the middle line. Axes: x right, y down, z forward, as stored."""

    R_world_cam: Float
    """(n, 3, 3). The world of a shot is that of the gyro log, or else the camera's axes in its first frame."""
    position: Float
    """(n, 3) in the world. It is 0 at the start of each shot, and constant where no translation was observed."""
    focal: float
    """Focal length in the unit frame."""
    segments: tuple[slice, ...]
    """Frame ranges that share a scale and an origin. They cover all frames, and none spans a cut."""
    confidence: Float
    """(n,) from 0 to 1, that the translation is real and measured."""
    inverse_depth: Float
    """(n,) mean inverse depth of the static scene, in the scale of `position`; about 1 at the start of a segment."""
    readout: tuple[float, float] = (0.0, 0.0)
    """A point `p` of the unit frame is exposed `readout . p` frame intervals after the centre."""


@dataclass(frozen=True, slots=True)
class _Piece:
    """The result for one window, in its own scale."""

    pairs: slice
    points: Float32
    rotvec: Float
    translation: Float
    confidence: Float
    inverse_depth: Float32
    weight: Float32


def estimate_trajectory(
    images: Iterable[UInt8],
    motion: Motion,
    rotation: CameraRotation | None = None,
    progress: StageProgress | None = None,
    *,
    excluded: Bool | None = None,
) -> Trajectory:
    """Estimate the camera's rotation, and its translation up to scale.

    Args:
        images: One gray image of the active area per frame of `motion`, at the size of the analysis.
        motion: The visual motion of the same frames.
        rotation: The rotation and the lens from a gyro log. Without it, the lens is estimated.
        progress: Called for the stages "track" and "trajectory".
        excluded: The blocks (rows, cols) of the images that must not be tracked, from `excluded_blocks`.

    Raises:
        MotionError: The number of images is not that of the frames.
    """
    frames = len(motion.timeline)
    on_frame = (lambda done: progress("track", done, frames)) if progress else None
    return solve_trajectory(track_features(images, motion, on_frame, excluded), motion, rotation, progress)


def solve_trajectory(
    tracks: Tracks, motion: Motion, rotation: CameraRotation | None = None, progress: StageProgress | None = None
) -> Trajectory:
    """Estimate the trajectory from tracks; see `estimate_trajectory`."""
    frames = len(motion.timeline)
    observations = Observations(tracks, motion.timeline.interval_s, motion.timeline.intervals, rotation)
    intrinsics = calibrate(observations)
    # Weighted sums per pair: rotation vector, translation, confidence; and of the inverse depth where it is measured.
    steps, blend, depth, depth_blend = np.zeros((frames - 1, 7)), *np.zeros((3, frames - 1))
    before: _Piece | None = None
    scale, restarts = 1.0, []
    for pairs in observations.spans():
        piece = _solve_window(observations.window(pairs), pairs, intrinsics, before)
        index = np.arange(pairs.stop - pairs.start)
        fade = np.minimum(index + 1, len(index) - index) ** 2.0  # the ends of a window are the least certain
        if piece.confidence.any():
            scale *= np.nan if before is None else _scale_ratio(before, piece)
            if not 1 / SCALE_MAX < scale < SCALE_MAX:
                scale = 1.0
                restarts.append(pairs.start)
                steps[pairs] = blend[pairs] = depth[pairs] = depth_blend[pairs] = 0
            depth[pairs] += fade * (piece.inverse_depth * piece.weight).sum(axis=1) / scale
            depth_blend[pairs] += fade * piece.weight.sum(axis=1)
        steps[pairs] += fade[:, None] * np.column_stack([piece.rotvec, scale * piece.translation, piece.confidence])
        blend[pairs] += fade
        before = piece if piece.confidence.any() else None
        if progress:
            progress("trajectory", pairs.stop + 1, frames)
    steps /= np.maximum(blend, 1)[:, None]
    R_world_cam, position = _integrate(steps, blend > 0, motion, rotation)
    segments = _segments(motion.shots, restarts)
    confidence, inverse_depth = np.zeros(frames), np.ones(frames)
    for segment in segments:
        pairs = slice(segment.start, segment.stop - 1)
        known = np.flatnonzero(depth_blend[pairs] > 0)
        if len(known):
            mean = depth[pairs][known] / depth_blend[pairs][known]
            inverse_depth[segment] = np.interp(np.arange(segment.stop - segment.start), known, mean)
            padded = np.pad(steps[pairs, 6], 1, mode="edge")
            confidence[segment] = np.minimum(padded[:-1], padded[1:])
    focal, readout = float(np.exp(intrinsics[LOG_FOCAL])), intrinsics[READOUT].tolist()
    return Trajectory(R_world_cam, position, focal, segments, confidence, inverse_depth, (readout[0], readout[1]))


def _solve_window(window: Window, pairs: slice, intrinsics: Float, before: _Piece | None) -> _Piece:
    fit, confidence = fit_rotation(window, intrinsics), np.zeros(len(window.track))
    if len(window.track) >= PAIRS_MIN:
        structure = fit_structure(window, fit, None if before is None else _continued_depths(before, window, pairs))
        confidence = translation_confidence(window, structure)
        fit = structure if confidence.any() else fit
    rotvec = rotation_vectors(fit.state.R_next_prev)
    translation = fit.state.translation * confidence.any()
    return _Piece(pairs, window.points, rotvec, translation, confidence, fit.inverse_depth, fit.weight)


def _continued_depths(before: _Piece, window: Window, pairs: slice) -> Float | None:
    """Guess the inverse distances (k + 1,) of a window: the layout of the scene in the image changes slowly."""
    pair = pairs.start - before.pairs.start
    if pairs.start >= before.pairs.stop or not before.weight[pair].any():
        return None
    known = before.weight[pair] >= np.median(before.weight[pair][before.weight[pair] > 0])
    numbers, first = np.unique(window.track, return_index=True)
    x, y = (window.points[:, axis].ravel()[first, None] - before.points[pair, axis, known] for axis in (0, 1))
    guess = np.ones(window.count + 1)
    guess[numbers] = before.inverse_depth[pair, known][np.argmin(x * x + y * y, axis=1)]
    return guess


def _scale_ratio(before: _Piece, after: _Piece) -> float:
    """Return the factor that converts lengths of `after` to those of `before`; NaN if they share no depths."""
    shared = before.pairs.stop - after.pairs.start
    if shared <= 0:
        return np.nan
    old, new = before.inverse_depth[-shared:], after.inverse_depth[:shared]
    weight = before.weight[-shared:] * after.weight[:shared] * old * new  # near points have the most precise depth
    used = weight > 0
    return weighted_quantile(new[used] / old[used], weight[used], 0.5) if used.any() else np.nan


def _integrate(steps: Float, solved: Bool, motion: Motion, rotation: CameraRotation | None) -> tuple[Float, Float]:
    """Chain the steps (n-1, 6 or more) of each shot to orientations (n, 3, 3) and positions (n, 3)."""
    frames = len(motion.timeline)
    R_world_cam, position = np.tile(np.eye(3), (frames, 1, 1)), np.zeros((frames, 3))
    for shot in motion.shots:
        pairs = slice(shot.start, shot.stop - 1)
        rotvec, known = steps[pairs, :3].copy(), solved[pairs]
        pull = np.zeros(len(rotvec))
        if rotation is not None:
            logged, weight = gyro_steps(rotation.part(shot))
            rotvec, known = np.where(known[:, None], rotvec, logged), known | (weight > 0.5)
            R_world_cam[shot] = rotation_matrices(rotation.orientation[shot])
            pull = weight * min(motion.timeline.interval_s / GYRO_PULL_S, 1)
        bridge_gaps(rotvec, known, motion.timeline.interval_s)
        for frame, R_prev_next in enumerate(rotation_matrices(-rotvec), start=shot.start):
            chained, fraction = R_world_cam[frame] @ R_prev_next, pull[frame - shot.start]
            if fraction:
                chained = nearest_rotations(((1 - fraction) * chained + fraction * R_world_cam[frame + 1])[None])[0]
            R_world_cam[frame + 1] = chained
        position[shot][1:] = np.cumsum((R_world_cam[pairs] @ steps[pairs, 3:6, None])[..., 0], axis=0)
    return R_world_cam, position


def _segments(shots: list[slice], restarts: list[int]) -> tuple[slice, ...]:
    """Divide the shots where a new scale starts; the first scale of a shot holds from its beginning."""
    starts = [shot.start for shot in shots]
    shot_of = np.searchsorted(starts, restarts, side="right")
    starts += [frame for frame, same in zip(restarts[1:], np.diff(shot_of) == 0, strict=True) if same]
    return tuple(slice(start, stop) for start, stop in pairwise([*sorted(starts), shots[-1].stop]))
