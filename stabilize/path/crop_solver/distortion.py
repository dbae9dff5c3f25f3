"""Leave slow wobble uncorrected where the output sways by much more anyway.

The slow part of the wobble causes about half of a frame's distortion, and hardly any acceleration. Correcting it pays
only in a steady output. With its size d and the output's sway s, it gets the weight 1 / (1 + (s / (k d))**4), where k
is `DistortionParameters.masking_ratio`. Where a gyro log is used, it includes the true skew of a pan, and is corrected.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import islice

import numpy as np

from stabilize.core import CameraPath, Float, Float16
from stabilize.errors import SolveError
from stabilize.geometry.grid import node_points
from stabilize.geometry.similarity import nearest_similarity
from stabilize.geometry.smoothing import KERNEL_SIGMAS, gaussian_mean, in_frames, local_mean
from stabilize.geometry.wobble import overlapping_chunks
from stabilize.path.crop_solver.constraints import to_pose
from stabilize.path.crop_solver.inputs import SolverInput
from stabilize.path.crop_solver.loop import solve_rounds
from stabilize.path.crop_solver.windows import cross_fade, map_windows, shot_windows
from stabilize.path.shake import frame_shake, output_steps
from stabilize.runtime import spool

TRIAL_ROUNDS = 3  # The trial only has to give the size of the sway.


def without_masked_wobble(
    camera: CameraPath, data: SolverInput, wobble_s: float, log_weight: Float | None = None
) -> CameraPath:
    """Return the camera path with its slow wobble weighted, unless the view is to be locked or `wobble_s` is 0.

    `log_weight` (n,) is the weight of a gyro log in each frame.
    """
    if not wobble_s or data.config.tripod or data.config.model != "mesh":
        return camera
    wobble = spool.resized(camera.wobble, len(camera.wobble))
    visual = np.ones(len(wobble)) if log_weight is None else 1 - log_weight
    for shot in camera.shots:
        if shot.stop - shot.start > 2 and visual[shot].any():
            with suppress(SolveError):  # The solver reports it if the shot has no solution.
                sway = cross_fade(map_windows(partial(_output_sway, camera, data), shot_windows(shot, data.interval_s)))
                _weigh_slow_part(wobble[shot], sway, visual[shot], data, wobble_s)
    return replace(camera, wobble=wobble)


def _output_sway(camera: CameraPath, data: SolverInput, frames: slice) -> Float:
    """Return the distance (n,) of a trial output from its smoothed path, in units. Intended moves count too."""
    pairs = slice(frames.start, frames.stop - 1)
    *_, placement = islice(solve_rounds(data, frames), TRIAL_ROUNDS)
    steps = output_steps(camera.step[pairs], to_pose(placement, data.is_cropped))
    return frame_shake(steps, data.interval_s, data.intervals[pairs]).distance


def _weigh_slow_part(wobble: Float16, sway: Float, visual: Float, data: SolverInput, wobble_s: float) -> None:
    """Reduce a shot's wobble (n, rows, cols, 2) in place. Its change of scale distorts nothing, and is kept.

    `visual` (n,) is the fraction of each frame's wobble that does not come from a gyro log.
    """
    parameters = data.parameters.distortion
    slow_sigma = in_frames(parameters.slow_fraction * wobble_s, data.interval_s)
    window_sigma = in_frames(parameters.window_sigma_s, data.interval_s)
    nodes = node_points(wobble.shape[1:3], data.camera.geometry.half_extent)
    for chunk, inner, padded in overlapping_chunks(wobble, int(KERNEL_SIGMAS * (slow_sigma + window_sigma)) + 2):
        smoothed = gaussian_mean(padded.astype(np.float64), slow_sigma)
        _, slow = nearest_similarity(smoothed.reshape(len(padded), -1, 2), nodes)
        frames = np.arange(len(padded)) + chunk.start - inner.start
        per_frame = np.column_stack([np.abs(slow).mean(axis=1), sway[frames], visual[frames]])
        size, mean_sway, mean_visual = local_mean(per_frame, window_sigma)[inner].T
        weight = 1 / (1 + (mean_sway / (parameters.masking_ratio * size + 1e-9)) ** 4)
        uncorrected = (mean_visual * (1 - weight))[:, None] * slow[inner]
        wobble[chunk] = padded[inner] - uncorrected.view(np.float64).reshape(padded[inner].shape)
