"""Measure how far a solved path follows the subject instead of the scene.

The crop window moves with `scene + weight * (subject - scene)`, plus a smooth motion. The weight is therefore the slope
of a local regression between accelerations. It needs only the warp fields, so it applies to any solver or saved path.
"""

import numpy as np

from stabilize.core import Float, Motion, StablePath
from stabilize.geometry.similarity import real_points
from stabilize.geometry.smoothing import gaussian_mean, in_frames, true_runs
from stabilize.geometry.subject import displacement_at
from stabilize.geometry.visual_motion import moved_points
from stabilize.path.residual import trace_to_source
from stabilize.runtime import spool

SIGMA_S = 0.5  # of the regression's Gaussian window
NOISE_UNITS = 1e-4  # 0.03 px of 640: a smaller relative acceleration does not tell the layers apart


def subject_weights(motion: Motion, path: StablePath) -> Float:
    """Return for each frame (n,) 0 if the path holds the scene steady, up to 1 if it holds the subject steady."""
    weights, subject = np.zeros(len(motion.timeline)), motion.subject
    if subject is None:
        return weights
    is_seen = (subject.weight > 0) & motion.measured
    own_shift = displacement_at(subject.step, subject.centre[:-1])
    # The shifts of the subject and of the crop window in each pair, both relative to the scene.
    subject_shift, window_shift = real_points(own_shift), np.zeros((len(is_seen), 2))
    for run in true_runs(is_seen):
        for pairs in spool.chunks(run.stop, motion.mesh, start=run.start):
            _, window_centre = trace_to_source(path, slice(pairs.start, pairs.stop + 1), np.zeros((1, 2)))
            points = np.hstack([subject.centre[pairs, None], window_centre[:-1]])
            with_scene = moved_points(motion, pairs, points)
            subject_shift[pairs] -= with_scene[:, 0] - points[:, 0]
            window_shift[pairs] = window_centre[1:, 0] - with_scene[:, 1]
    sigma = in_frames(SIGMA_S, motion.timeline.interval_s)
    for shot in motion.shots:
        inside = slice(shot.start, shot.stop - 1)
        if shot.stop - shot.start >= 3:
            is_known = is_seen[inside][1:] & is_seen[inside][:-1]
            of_subject = np.diff(subject_shift[inside], axis=0) * is_known[:, None]
            of_window = np.diff(window_shift[inside], axis=0)
            covariance = gaussian_mean((of_subject * of_window).sum(axis=1), sigma)
            variance = gaussian_mean((of_subject**2).sum(axis=1), sigma)
            weights[shot] = np.pad(covariance / (variance + NOISE_UNITS**2), 1, mode="edge")
    return np.asarray(weights.clip(0, 1) * (subject.share > 0))
