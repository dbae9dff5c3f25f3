"""Fit the motion that all parts of the frame share.

The displacement of each cell is modelled as

    a similarity of the frame pair + a slow velocity of the cell + noise whose level changes slowly.

Camera shake moves near objects, far objects and people together, so it goes into the first term. Parallax and steady
movers go into the second, and restless cells lose their weight through the third. Weights are continuous, and no
track is assigned to a layer. The result can still tip where two rigid layers have nearly equal weights.

Slow motion could belong to either of the first two terms. It is that of a robust mean of the cells, which starts from
their weighted median. Positions and displacements are complex numbers, x + iy.
"""

from dataclasses import dataclass
from itertools import combinations
from typing import Any

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.opencv import cv2
from stabilize.metrics.robust.cells import CellTracks
from stabilize.metrics.robust.path import CUT, in_frames
from stabilize.metrics.robust.series import Signal, true_runs
from stabilize.metrics.video import Size

type Field = NDArray[Any]  # (pairs, cells), real or complex, in single precision

# These values were chosen on generated clips, and on real ones other than those of the study `quality.metrics`.
SLOW_S, LEVEL_S = 0.25, 0.3  # standard deviations of the time over which a cell's velocity and noise are averaged
NOISE_FLOOR_PX = 0.05  # No track is taken to be more exact than this.
# A cell whose error is this multiple of the typical one has half its weight. Beyond that, the weight falls with this
# power, because an object can have more cells than the background.
OUTLIER_FACTOR, OUTLIER_STEEPNESS = 3.0, 8
MOVER_WEIGHT = 0.1  # in the fit of fast motion, of a cell that does not share the slow motion
SHIFT_EXPONENTS = (1, 1, 2, 2, 2)  # Weights of 1 / error approach the median, and of 1 / error^2 the mode near it.
MODE_ROUNDS, MEAN_ROUNDS, FAST_ROUNDS = 3, 3, 3
CENTRE_WEIGHT, BOTTOM_WEIGHT, RESTLESS_WEIGHT = 0.05, 0.15, 0.15  # see `_rim_weight` and `_background_prior`
# If this fraction of the frame's rim shakes together, a cell that moves less is fixed to the camera, like a logo or a
# visor. Its weight falls with this power of its speed, which outweighs the preference for calm cells.
MAJORITY, FIXED_STEEPNESS = 0.65, 4
SHAKE_S = 0.15  # standard deviation of the time over which such shake averages out
LOST_WEIGHT = 1e-9  # keeps the sums of a pair without tracks finite
TRACKS_MIN = 8  # of equal weight, for the motion of a pair
STANDARD_ERROR_MAX_PX = 1.0  # of a pair's shift; with more, its tracks have no common motion
CHUNK_PAIRS, CHUNK_MARGIN_S = 300, 3.0  # A long shot is fitted in overlapping chunks, to bound the memory.


@dataclass(frozen=True)
class CommonMotion:
    """The camera's motion in N frame pairs."""

    step: Signal
    """(N, 4): dx and dy as fractions of the long side, roll and log scale. NaN if unknown, and `CUT` at a cut."""
    support: Signal
    """(N,) fraction of the tracked cells that also share the slow motion."""


def fit_common_motion(t_s: Signal, tracks: CellTracks, is_cut: NDArray[np.bool_], size: Size) -> CommonMotion:
    """Fit the tracks (N, cells, 5) between frames of `size` at the times (N + 1,). Each shot is fitted by itself."""
    step, support = np.full((len(tracks), 4), CUT), np.ones(len(tracks))
    for start, stop in true_runs(~is_cut):
        fps, margin = in_frames(1.0, t_s), round(in_frames(CHUNK_MARGIN_S, t_s))
        for first in range(start, stop, CHUNK_PAIRS):
            last, before = min(first + CHUNK_PAIRS, stop), min(margin, first - start)
            chunk = _fit_chunk(tracks[first - before : min(last + margin, stop)], size, fps)
            inner = slice(before, before + last - first)
            step[first:last], support[first:last] = chunk.step[inner], chunk.support[inner]
    return CommonMotion(step, support)


def halves_of_cells(count: int) -> list[NDArray[np.bool_]]:
    """Return masks (count,) of six different halves of the cells, each spread over the whole frame."""
    in_fours = np.tile(np.arange(4), (count // 4 + 1, 1))
    quarter = np.random.default_rng(0).permuted(in_fours, axis=1).ravel()[:count]
    return [np.isin(quarter, two) for two in combinations(range(4), 2)]


def _fit_chunk(tracks: CellTracks, size: Size, fps: float) -> CommonMotion:
    tracks = tracks[:, tracks[..., 4].any(axis=0)]  # without the cells of a plain sky, for example
    if tracks.shape[1] < TRACKS_MIN:
        return CommonMotion(np.full((len(tracks), 4), np.nan), np.ones(len(tracks)))
    x, y, dx, dy, tracked = np.ascontiguousarray(np.moveaxis(tracks, -1, 0), np.float32)
    position = (x - (size[0] - 1) / 2 + 1j * (y - (size[1] - 1) / 2)) / max(size)
    moved, track_count = dx + 1j * dy, np.count_nonzero(tracked, axis=1)
    tracked = tracked * (track_count >= TRACKS_MIN)[:, None] + LOST_WEIGHT
    rim, speed = _rim_weight(x / size[0], y / size[1]), _error(moved, tracked, fps)
    relative_speed = speed / np.maximum(speed, _majority_shake(moved, tracked * rim, fps))
    confidence = tracked * relative_speed**FIXED_STEEPNESS + LOST_WEIGHT
    prior = confidence * rim * _background_prior(y / size[1], speed, confidence)

    # `own` is what the common motion leaves of each cell's displacement.
    # The first rounds fit only a shift, because a roll or a zoom could bridge the motions of two objects.
    own = moved - np.average(moved, axis=1, weights=prior, keepdims=True)
    for exponent in SHIFT_EXPONENTS:
        own -= np.average(own, axis=1, weights=prior / _error(own, confidence, fps) ** exponent, keepdims=True)
    for _ in range(MODE_ROUNDS):
        own -= _fit_similarity(position, own, prior / _error(own, confidence, fps) ** 2)
    # From here on, all places count alike.
    for _ in range(MEAN_ROUNDS):
        agreement = agreement_weights(own, confidence, prior, fps)
        weight = confidence * agreement
        own -= _fit_similarity(position, own, weight)
    # Under parallax, each change of the weights has moved that mean. Without the slow velocities, it no longer does.
    for _ in range(FAST_ROUNDS):
        noise = own - mean_over_time(own, weight, SLOW_S * fps)
        weight = confidence * agreement_weights(noise, confidence, prior, fps) * (agreement + MOVER_WEIGHT)
        own -= _fit_similarity(position, noise, weight)

    shift, gradient = (term[:, 0] / max(size) for term in _fit_line(position, moved - own, np.ones_like(weight)))
    log_rotation = np.log(1 + gradient.astype(complex))  # log scale + i roll
    step = np.column_stack([shift.real, shift.imag, log_rotation.imag, log_rotation.real])
    standard_error_px = np.linalg.norm(weight * noise, axis=1) / weight.sum(axis=1)
    effective_count = np.minimum(track_count, (weight.sum(axis=1) / np.linalg.norm(weight, axis=1)) ** 2)
    step[(effective_count < TRACKS_MIN) | (standard_error_px > STANDARD_ERROR_MAX_PX)] = np.nan
    return CommonMotion(step, np.average(agreement, axis=1, weights=tracked))


def agreement_weights(residual: Field, confidence: Field, prior: Field, fps: float) -> Field:
    """Return weights from 0 to 1. They are wide under parallax, and narrow where the background is rigid."""
    error = _error(residual, confidence, fps)
    relative = np.minimum(error / (OUTLIER_FACTOR * _typical(error, prior)), 10)  # the cap avoids an overflow
    return np.asarray(1 / (1 + relative**OUTLIER_STEEPNESS))


def _majority_shake(moved: Field, weight: Field, fps: float) -> Field:
    """Return the level (pairs, 1) of the fast motion that a weighted majority of the tracks has in one direction."""
    fast = moved - mean_over_time(moved, weight, SHAKE_S * fps)
    shared = []
    for along_axis in (fast.real, fast.imag):
        order = np.argsort(along_axis, axis=1)
        cumulative = np.take_along_axis(weight, order, axis=1).cumsum(axis=1)
        ranks = [(cumulative < fraction * cumulative[:, -1:]).sum(axis=1) for fraction in (1 - MAJORITY, MAJORITY)]
        pairs = np.arange(len(fast))
        low, high = along_axis[pairs, order[pairs, ranks]]
        shared.append(np.clip(0, low, high))  # 0 unless both quantiles have the same sign
    length = np.hypot(*shared).astype(np.float32)[:, None]
    return mean_over_time(length, np.ones_like(length), LEVEL_S * fps)


def _rim_weight(across: Field, down: Field) -> Field:
    """Return weights that rise to 1 at the frame's edges, because subjects are framed in its centre.

    `across` and `down` are the places of the cells, as fractions of the width and the height.
    """
    outwards = np.maximum(np.abs(2 * across - 1), np.abs(2 * down - 1))
    return np.asarray(CENTRE_WEIGHT + (1 - CENTRE_WEIGHT) * outwards**4)


def _background_prior(down: Field, speed: Field, confidence: Field) -> Field:
    """Return how likely each cell shows the background, from its height in the frame and its speed.

    Bodies, vehicles and dashboards reach in from below. An object also adds its own motion to the camera's. Calm cells
    gain nothing at the bottom, because a dashboard is calmest of all.
    """
    calm_max = 1 - (1 - RESTLESS_WEIGHT) * down**2
    calm = np.clip(_typical(speed, confidence) / speed, RESTLESS_WEIGHT, calm_max)
    return np.asarray((1 - (1 - BOTTOM_WEIGHT) * down) * calm)


def _error(residual: Field, confidence: Field, fps: float) -> Field:
    """Combine the length of each residual with the cell's noise level, which is its mean length around that time."""
    length = np.abs(residual)
    return np.asarray((length + mean_over_time(length, confidence, LEVEL_S * fps)) / 2 + NOISE_FLOOR_PX)


def _typical(error: Field, weight: Field) -> Field:
    """Return the harmonic mean (pairs, 1) over the cells. Like a median it ignores large errors, but it is smooth."""
    return np.asarray(weight.sum(axis=1, keepdims=True) / (weight / error).sum(axis=1, keepdims=True))


def mean_over_time(values: Field, weight: Field, sigma_frames: float) -> Field:
    """Return the weighted mean of each cell in a triangular window, whose cost does not grow with its width."""
    box = 1, 2 * max(round(np.sqrt(1.5) * sigma_frames), 1) + 1

    def smooth(field: Field) -> Field:
        return np.asarray(cv2.blur(cv2.blur(field.view(np.float32), box), box)).view(field.dtype)

    return np.asarray(smooth(weight * values) * (1 / np.maximum(smooth(weight), 1e-12)))


def _fit_similarity(position: Field, moved: Field, weight: Field) -> Field:
    """Return the displacements of the cells under the least-squares similarity of each pair."""
    shift, gradient = _fit_line(position, moved, weight)
    return np.asarray(shift + gradient * position)


def _fit_line(position: Field, moved: Field, weight: Field) -> tuple[Field, Field]:
    """Fit moved = shift + gradient * position. Return both (pairs, 1)."""
    weight = weight / weight.sum(axis=1, keepdims=True)
    centre, mean = ((weight * field).sum(axis=1, keepdims=True) for field in (position, moved))
    lever = weight * (position - centre).conj()
    covariance, variance = ((lever * field).sum(axis=1, keepdims=True) for field in (moved, position))
    gradient = covariance / (variance.real + 1e-5)
    return mean - gradient * centre, gradient
