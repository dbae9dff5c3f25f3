"""Estimate the camera's trajectory in space from tracked points.

Overlapping windows of frame pairs are solved by bundle adjustment, one after the other. A single camera cannot measure
absolute distances, so each window has its own scale. The depths in the overlap convert it to the previous window's
scale; where that fails, a new *segment* starts.
"""

import logging
from collections.abc import Iterable
from dataclasses import dataclass
from itertools import pairwise

import numpy as np

from stabilize.core import Float, Float32, Motion, UInt8
from stabilize.fusion.depth.parameters import (
    DepthParameters,
)
from stabilize.fusion.depth.structure.bundle import fit_rotation, fit_structure, weighted_quantile
from stabilize.fusion.depth.structure.calibration import calibrate
from stabilize.fusion.depth.structure.evidence import translation_confidence
from stabilize.fusion.depth.structure.model import LOG_FOCAL, READOUT, Window, rotation_matrices, rotation_vectors
from stabilize.fusion.depth.structure.tracks import Bool, Tracks, track_features
from stabilize.fusion.depth.structure.windows import Observations, gyro_steps
from stabilize.geometry.parameters import PX
from stabilize.geometry.rotation import CameraRotation, nearest_rotations
from stabilize.geometry.visual_motion import bridge_gaps
from stabilize.runtime.progress import StageProgress

logger = logging.getLogger(__name__)

SCALE_MAX = 1e4  # the scale drifts; beyond this factor a new segment starts, before positions lose precision


@dataclass(frozen=True, slots=True)
class Trajectory:
    """The pose of a camera in n frames, at the time of each frame's middle scan line.

    The camera's axes are x right, y down and z forward, before any display rotation.
    """

    R_world_cam: Float
    """(n, 3, 3) orientations. World axes are the gyro log's, or else the camera's in the first frame of each shot."""
    position: Float
    """(n, 3) in the world. It is 0 at the start of each shot, and constant where no translation was observed."""
    focal: float
    """Focal length in the unit frame."""
    segments: tuple[slice, ...]
    """Frame ranges that share a scale and an origin. They cover all frames, and none spans a cut."""
    confidence: Float
    """(n,) confidence that the translation is real and was measured, from 0 to 1."""
    inverse_depth: Float
    """(n,) mean inverse depth of the static scene, in the scale of `position`; about 1 at the start of a segment."""
    readout: tuple[float, float] = (0.0, 0.0)
    """A point `p` of the unit frame is exposed `readout . p` frame intervals after the centre."""


@dataclass(frozen=True, slots=True)
class _WindowResult:
    """The result for one window in its own scale. It has m pairs, with s slots for matches each."""

    pairs: slice
    points: Float32
    """(m, 4, s) x and y of each match in the earlier frame, then in the later one."""
    rotvec: Float
    """(m, 3) rotation vectors of `R_next_prev`."""
    translation: Float
    """(m, 3) motion of the camera; 0 if the window shows no parallax."""
    confidence: Float
    """(m,) confidence in the translation, from 0 to 1."""
    inverse_depth: Float32
    """(m, s) inverse depth of each match in its earlier frame."""
    weight: Float32
    """(m, s) robust weight of each match; 0 in an empty slot."""


@dataclass(frozen=True, slots=True)
class _PairEstimates:
    """The blended results of all windows, for the n-1 pairs of the video."""

    rotvec: Float
    """(n-1, 3) rotation vectors of `R_next_prev`."""
    translation: Float
    """(n-1, 3) motion of the camera, in the axes of the earlier frame."""
    confidence: Float
    """(n-1,) confidence in the translation, from 0 to 1."""
    inverse_depth: Float
    """(n-1,) mean inverse depth of the scene; NaN where it was not measured."""
    solved: Bool
    """(n-1,) whether a window covers the pair."""
    restarts: list[int]
    """The pairs at which a new scale starts."""


def estimate_trajectory(
    images: Iterable[UInt8],
    motion: Motion,
    rotation: CameraRotation | None = None,
    progress: StageProgress | None = None,
    *,
    excluded: Bool | None = None,
    parameters: DepthParameters | None = None,
) -> Trajectory:
    """Estimate the camera's rotation, and its translation up to scale.

    Args:
        images: One gray image per frame of `motion`, without black bars, at the resolution of the analysis.
        motion: The visual motion of the same frames.
        rotation: The rotation and the lens from a gyro log. Without it, the lens is estimated.
        progress: Called for the stages "track" and "trajectory".
        excluded: The blocks (rows, cols) that must not be tracked, or those of each frame (n, rows, cols).
        parameters: Thresholds; None selects the defaults.

    Raises:
        MotionError: The number of images is not that of the frames.
    """
    parameters = parameters or DepthParameters()
    frames = len(motion.timeline)
    on_frame = (lambda done: progress("track", done, frames)) if progress else None
    tracks = track_features(images, motion, on_frame, excluded, parameters.tracking)
    return solve_trajectory(tracks, motion, rotation, progress, parameters=parameters)


def solve_trajectory(
    tracks: Tracks,
    motion: Motion,
    rotation: CameraRotation | None = None,
    progress: StageProgress | None = None,
    *,
    parameters: DepthParameters | None = None,
) -> Trajectory:
    """Estimate the trajectory from tracks; see `estimate_trajectory`."""
    parameters = parameters or DepthParameters()
    timeline = motion.timeline
    observations = Observations(tracks, timeline.interval_s, timeline.intervals, rotation, parameters=parameters)
    intrinsics = calibrate(observations)
    focal = float(np.exp(intrinsics[LOG_FOCAL]))
    readout_x, readout_y = intrinsics[READOUT].tolist()
    logger.info(
        "intrinsics from the %s: focal length of %.0f px at 640 px, readout of (%.2f, %.2f) frames per unit",
        "tracks" if rotation is None else "gyro log",
        focal / PX,
        readout_x,
        readout_y,
    )
    estimates = _blend_windows(observations, intrinsics, progress)
    R_world_cam, position = _integrate_poses(estimates, motion, rotation, parameters)
    segments = _split_segments(motion.shots, estimates.restarts)
    confidence, inverse_depth = _confidence_and_depth(estimates, segments)
    logger.info(
        "trajectory: %d of %d pairs have enough tracks, and parallax shows translation in %d",
        np.count_nonzero(estimates.solved),
        len(estimates.solved),
        np.count_nonzero(estimates.confidence),
    )
    return Trajectory(R_world_cam, position, focal, segments, confidence, inverse_depth, (readout_x, readout_y))


def _blend_windows(observations: Observations, intrinsics: Float, progress: StageProgress | None) -> _PairEstimates:
    """Solve the windows in order, convert each to the scale of the previous one, and average where they overlap."""
    count = len(observations.intervals)
    step_sum = np.zeros((count, 7))  # the columns are the rotation vector, the translation and the confidence
    step_weight, depth_sum, depth_weight = np.zeros((3, count))
    previous: _WindowResult | None = None  # the previous window, if it had translation
    scale, restarts = 1.0, []
    for pairs in observations.spans():
        result = _solve_window(observations.window(pairs), pairs, intrinsics, previous)
        index = np.arange(pairs.stop - pairs.start)
        fade = np.minimum(index + 1, len(index) - index) ** 2.0  # the ends of a window are the least certain
        has_translation = result.confidence.any()
        if has_translation:
            scale *= np.nan if previous is None else _scale_ratio(previous, result)
            if not 1 / SCALE_MAX < scale < SCALE_MAX:  # the scale is unknown, or has drifted too far
                logger.debug("a new scale starts at pair %d", pairs.start)
                scale = 1.0
                restarts.append(pairs.start)
                step_sum[pairs] = step_weight[pairs] = depth_sum[pairs] = depth_weight[pairs] = 0
            depth_sum[pairs] += fade * (result.inverse_depth * result.weight).sum(axis=1) / scale
            depth_weight[pairs] += fade * result.weight.sum(axis=1)
        steps = np.column_stack([result.rotvec, scale * result.translation, result.confidence])
        step_sum[pairs] += fade[:, None] * steps
        step_weight[pairs] += fade
        previous = result if has_translation else None
        if progress:
            progress("trajectory", pairs.stop + 1, count + 1)
    mean = step_sum / np.maximum(step_weight, 1)[:, None]
    inverse_depth = depth_sum / np.where(depth_weight > 0, depth_weight, np.nan)
    return _PairEstimates(mean[:, :3], mean[:, 3:6], mean[:, 6], inverse_depth, step_weight > 0, restarts)


def _confidence_and_depth(estimates: _PairEstimates, segments: tuple[slice, ...]) -> tuple[Float, Float]:
    """Return the confidence (n,) and the mean inverse depth (n,) of each frame.

    A frame has the lower confidence of its two pairs. Missing depths are interpolated within their segment.
    """
    frames = len(estimates.solved) + 1
    confidence, inverse_depth = np.zeros(frames), np.ones(frames)
    for segment in segments:
        pairs = slice(segment.start, segment.stop - 1)
        measured = estimates.inverse_depth[pairs]
        known = np.flatnonzero(~np.isnan(measured))
        if len(known):
            inverse_depth[segment] = np.interp(np.arange(segment.stop - segment.start), known, measured[known])
            padded = np.pad(estimates.confidence[pairs], 1, mode="edge")
            confidence[segment] = np.minimum(padded[:-1], padded[1:])
    return confidence, inverse_depth


def _solve_window(window: Window, pairs: slice, intrinsics: Float, previous: _WindowResult | None) -> _WindowResult:
    """Fit one window with translation and depth if its parallax supports them, and otherwise with rotation alone."""
    fit, confidence = fit_rotation(window, intrinsics), np.zeros(len(window.track))
    if len(window.track) >= window.parameters.evidence.pairs_min:
        guess = None if previous is None else _guess_depths(previous, window, pairs)
        structure = fit_structure(window, fit, guess)
        confidence = translation_confidence(window, structure)
        fit = structure if confidence.any() else fit
    logger.debug(
        "pairs %d-%d: fitted %s to %d tracks, with a noise of %.3f px at 640 px",
        pairs.start,
        pairs.stop - 1,
        "rotation and translation" if confidence.any() else "only rotation",
        window.count,
        fit.noise / PX,
    )
    rotvec = rotation_vectors(fit.state.R_next_prev)
    translation = fit.state.translation * confidence.any()
    return _WindowResult(pairs, window.points, rotvec, translation, confidence, fit.inverse_depth, fit.weight)


def _guess_depths(previous: _WindowResult, window: Window, pairs: slice) -> Float | None:
    """Guess the inverse distances of a window's tracks from the previous window; None if they do not overlap.

    The layout of the scene in the image changes slowly. Each track therefore takes the value of the reliable match that
    lies nearest to its own start, among those of the first pair that both windows share.
    """
    pair = pairs.start - previous.pairs.start
    if pairs.start >= previous.pairs.stop or not previous.weight[pair].any():
        return None
    reliable = previous.weight[pair] >= np.median(previous.weight[pair][previous.weight[pair] > 0])
    track_ids, first_match = np.unique(window.track, return_index=True)
    dx, dy = (
        window.points[:, axis].ravel()[first_match, None] - previous.points[pair, axis, reliable] for axis in (0, 1)
    )
    guess = np.ones(window.count + 1)
    guess[track_ids] = previous.inverse_depth[pair, reliable][np.argmin(dx * dx + dy * dy, axis=1)]
    return guess


def _scale_ratio(before: _WindowResult, after: _WindowResult) -> float:
    """Return the factor that converts lengths of `after` to those of `before`; NaN if they share no depths."""
    shared = before.pairs.stop - after.pairs.start
    if shared <= 0:
        return np.nan
    old, new = before.inverse_depth[-shared:], after.inverse_depth[:shared]
    weight = before.weight[-shared:] * after.weight[:shared] * old * new  # near points have the most precise depth
    used = weight > 0
    return weighted_quantile(new[used] / old[used], weight[used], 0.5) if used.any() else np.nan


def _integrate_poses(
    estimates: _PairEstimates, motion: Motion, rotation: CameraRotation | None, parameters: DepthParameters
) -> tuple[Float, Float]:
    """Chain the motion of the pairs in each shot to orientations (n, 3, 3) and positions (n, 3).

    A pair that was not solved takes its rotation from the gyro log, or else from its neighbours. With a log, each
    orientation is also pulled slightly towards the log's, as in a complementary filter, so that it cannot drift.
    """
    frames = len(motion.timeline)
    R_world_cam, position = np.tile(np.eye(3), (frames, 1, 1)), np.zeros((frames, 3))
    for shot in motion.shots:
        pairs = slice(shot.start, shot.stop - 1)
        rotvec, known = estimates.rotvec[pairs].copy(), estimates.solved[pairs]
        pull = np.zeros(len(rotvec))
        if rotation is not None:
            logged, weight = gyro_steps(rotation.part(shot))
            rotvec, known = np.where(known[:, None], rotvec, logged), known | (weight > 0.5)
            R_world_cam[shot] = rotation_matrices(rotation.orientation[shot])
            pull = weight * min(motion.timeline.interval_s / parameters.windows.gyro_pull_s, 1)
        bridge_gaps(rotvec, known, motion.timeline.interval_s, parameters.gaps)
        for frame, R_prev_next in enumerate(rotation_matrices(-rotvec), start=shot.start):
            chained, fraction = R_world_cam[frame] @ R_prev_next, pull[frame - shot.start]
            if fraction:  # the next frame still holds the log's orientation
                chained = nearest_rotations(((1 - fraction) * chained + fraction * R_world_cam[frame + 1])[None])[0]
            R_world_cam[frame + 1] = chained
        world_translation = (R_world_cam[pairs] @ estimates.translation[pairs, :, None])[..., 0]
        position[shot][1:] = np.cumsum(world_translation, axis=0)
    return R_world_cam, position


def _split_segments(shots: list[slice], restarts: list[int]) -> tuple[slice, ...]:
    """Divide the shots where a new scale starts; the first scale of a shot holds from its beginning."""
    starts = [shot.start for shot in shots]
    shot_of = np.searchsorted(starts, restarts, side="right")
    is_later_in_shot = np.diff(shot_of) == 0  # whether the restart before each one lies in the same shot
    starts += [frame for frame, is_later in zip(restarts[1:], is_later_in_shot, strict=True) if is_later]
    return tuple(slice(start, stop) for start, stop in pairwise([*sorted(starts), shots[-1].stop]))
