"""Measure the image's velocity so that the result does not depend on the encoding.

Under parallax, the velocity depends on which corners are tracked, and every change of that set would count as shake.
The *change* of velocity on the same tracks does not. So fast motion is taken from the changes, and slow motion from the
velocities. Both are fitted with continuous weights, because a hard choice of inliers jumps between planes.

A *step* is the motion (dx, dy, roll, log scale) of a frame pair, with the shift as a fraction of the long side. Every
fit is repeated on several halves of the tracks, whose spread gives the uncertainty of the metrics.

The changes are summed over a fixed number of frames, not of seconds, because their noise adds up per frame.
"""

from __future__ import annotations

from itertools import combinations

import numpy as np

from stabilize.metrics.opencv import cv2
from stabilize.metrics.robust.motion import TO_COMPLEX, PairMotion, Points, fit_line
from stabilize.metrics.robust.series import Signal
from stabilize.metrics.video import Size

# The scale of the Geman-McClure weights is a multiple of a quantile of the residuals. It is wide under parallax, and
# narrow where over a third of the tracks move rigidly.
SCALE_QUANTILE, SCALE_FACTOR, SCALE_MIN_PX = 0.35, 5.0, 0.1
ITERATIONS, TRACKS_MIN = 3, 6
SAME_CORNER_PX = 3.0  # A corner that is detected this close to the end of a track continues it.
CROSSOVER_FRAMES = 6.0  # within which the sum of the changes, and of their noise, returns to the measured velocity
TILE_PX = 40  # The tracks are divided among the four tiles of a repeating 2x2 pattern.
# Row 0 selects all four tiles, and each other row two of them.
SAMPLES = np.array([np.isin(range(4), tiles) for tiles in (range(4), *combinations(range(4), 2))])
UNKNOWN = np.full((len(SAMPLES), 4), np.nan)


def fit_steps(motion: PairMotion, size: Size) -> Signal:
    """Return the step (7, 4) of a frame pair for each of the `SAMPLES`."""
    start, end = motion.camera_tracks
    steps = _fit_similarities(start, end - start, size)
    scaled_rotation = 1 + steps[:, 3] + 1j * steps[:, 2]
    return np.column_stack([steps[:, :2], np.angle(scaled_rotation), np.log(np.abs(scaled_rotation))])


def fit_changes(earlier: PairMotion, later: PairMotion, size: Size) -> Signal:
    """Return the change of the step (7, 4) between consecutive pairs, on the tracks that run through both."""
    (first, arrived), (start, end) = earlier.camera_tracks, later.camera_tracks
    distance_px, nearest = cv2.batchDistance(start, arrived, cv2.CV_32F, normType=cv2.NORM_L2, K=1)
    is_continued = distance_px[:, 0] < SAME_CORNER_PX
    change = (end - start) - (arrived - first)[nearest[:, 0]]
    return _fit_similarities(start[is_continued], change[is_continued], size)


def _fit_similarities(points: Points, displacements: Points, size: Size) -> Signal:
    """Fit displacement = shift + (scale + i roll) * position, with positions as complex numbers from the centre."""
    if len(points) < TRACKS_MIN:
        return UNKNOWN
    position, moved = (points - (np.array(size) - 1) / 2) @ TO_COMPLEX, displacements @ TO_COMPLEX
    residual = moved - np.median(displacements, axis=0) @ TO_COMPLEX
    rank = int(SCALE_QUANTILE * len(points))
    for _ in range(ITERATIONS):
        squared = np.abs(residual) ** 2
        weight = (1 + squared / (SCALE_MIN_PX**2 + SCALE_FACTOR**2 * np.partition(squared, rank)[rank])) ** -2
        shift, gradient = fit_line(position, moved, weight)
        residual = moved - shift - gradient * position
    tile = (points // TILE_PX % 2).astype(int) @ [1, 2]
    shift, gradient = fit_line(position, moved, np.maximum(SAMPLES[:, tile], 1e-6) * weight)
    return np.column_stack([shift.real / max(size), shift.imag / max(size), gradient.imag, gradient.real])


def combine_with_changes(step: Signal, change: Signal) -> Signal:
    """Return the steps (N-1, K) that agree best with measured ones and their changes.

    They minimise |diff(result) - change|^2 + |result - step|^2 / crossover^2. `change` is (N-2, K).
    Rows that are not finite have no weight, and such steps stay as they are.
    """
    from scipy.linalg import solveh_banded

    is_measured = np.isfinite(step).all(axis=1, keepdims=True)
    excess = change - np.diff(np.where(is_measured, step, np.nan), axis=0)
    coupling = np.isfinite(excess).all(axis=1).astype(float)
    diagonal = CROSSOVER_FRAMES**-2 + np.append(coupling, 0) + np.append(0, coupling)
    right_side = -np.diff(np.pad(np.nan_to_num(excess), ((1, 1), (0, 0))), axis=0)
    return np.asarray(step + solveh_banded([np.append(0, -coupling), diagonal], right_side))
