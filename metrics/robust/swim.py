"""Swim: the slow motion of the image that is not a similarity, such as the keystone that a shifting crop leaves.

1. A quadratic flow is fitted to the tracks of each pair. To second order, it includes the flow of a rotation through
   any radial lens, shear, and the stretch of a rolling shutter.
2. Its part that no similarity explains is summed over time, and band-passed. That removes the perspective of an even
   pan, whose flow is constant.
3. A pan that starts or stops changes the perspective in proportion to the image's shift. The factor is fitted to motion
   that is slower than the band, so that sway cannot explain itself, and that part is subtracted.

Positions and displacements are complex numbers, x + iy.
"""

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.robust.cells import CellTracks
from stabilize.metrics.robust.common_motion import (
    CHUNK_MARGIN_S,
    LOST_WEIGHT,
    Field,
    agreement_weights,
    halves_of_cells,
    mean_over_time,
)
from stabilize.metrics.robust.departure import SMOOTH_S, smoothed
from stabilize.metrics.robust.path import MIN_WINDOW_S, frame_radius, in_frames, integrate
from stabilize.metrics.robust.series import Signal, gaussian, reduce_finite, true_runs
from stabilize.metrics.robust.sweeps import split_at, sweeps
from stabilize.metrics.video import Size

SWIM_LONG_SIDE_PX = 640.0
FAST_S = 0.05  # standard deviation of the low-pass filter, which passes half at 3.7 Hz; the high-pass is that of shake
CHUNK_S = 8.0  # for which the tracked region and the perspective of a pan are taken to be constant
PAN_S = 1.0  # standard deviation of the filter that separates a pan from sway
# Half of the perspective is subtracted if the slow velocity varies by as much as the shift in the band times this
# rate, or by this speed in long sides per second if that is more. A pan of 2 s has a rate of over 2, and sway 0.3.
PAN_RATE_HZ, PAN_SPEED_MIN = 0.8, 1 / 640
PAN_STEEPNESS = 8
BLENDS = 9  # of the two shifts in `_without_pan`
ROUNDS, FAST_ROUNDS = 4, 2
TRACKS_MIN = 24  # of equal weight in a pair: four for each term of the flow
EXTENT_MIN = 0.5  # RMS radius of the tracked region, relative to the frame's; a small one moves like a similarity
RIDGE = 1e-6 * np.eye(6)  # relative to the total weight; keeps a degenerate fit finite
CENTRE_SHIFT, MEAN_SHIFT, OTHER_TERMS = slice(0, 2), slice(2, 4), slice(6, 14)  # of `_flows`, as real columns


def swim_squares(t_s: Signal, tracks: CellTracks, step: Signal, size: Size) -> Signal:
    """Return the mean square of the swim over the tracked region, in px² at a long side of 640.

    Args:
        t_s: Times (N + 1,) of the frames.
        tracks: The tracks (N, cells, 5) between them, in frames of `size`.
        step: Their `CommonMotion.step` (N, 4), which selects the layer and marks cuts and failures.
        size: Width and height in px.

    Returns:
        (N, 7) for each pair: from all cells, and from each of the `halves_of_cells`. NaN where it cannot be measured.
    """
    subsets = [np.ones(tracks.shape[1], bool), *halves_of_cells(tracks.shape[1])]
    squares = np.full((len(tracks), len(subsets)), np.nan)
    step, fps = split_at(sweeps(t_s, step), t_s, step), in_frames(1.0, t_s)
    margin = round(CHUNK_MARGIN_S * fps)
    for start, stop in true_runs(np.asarray(~np.isinf(step).any(axis=1))):
        for inner in np.array_split(np.arange(start, stop), max(round((stop - start) / max(CHUNK_S * fps, 1)), 1)):
            first, last = max(inner[0] - margin, start), min(inner[-1] + 1 + margin, stop)
            if t_s[last] - t_s[first] >= MIN_WINDOW_S - 1e-6 and np.isfinite(step[inner]).any():
                flows = _flows(tracks[first:last], step[first:last], size, fps, subsets)
                squares[inner] = _squares(t_s[first : last + 1], flows)[inner - first]
    return np.asarray(SWIM_LONG_SIDE_PX**2 * squares)


def rms_swim(squares: Signal) -> float | None:
    """Return the swim of a video from one column of `swim_squares`; None if no pair was measured."""
    return reduce_finite(squares, lambda known: np.sqrt(known.mean()))


def _terms(position: Field) -> Field:
    """Return a basis (..., 6) of the quadratic flows. Its first two terms span the similarities."""
    mirrored = position.conj()
    return np.stack([np.ones_like(position), position, mirrored, position**2, position * mirrored, mirrored**2], -1)


def _flows(tracks: CellTracks, step: Signal, size: Size, fps: float, subsets: list[NDArray[np.bool_]]) -> Field:
    """Return the flow (pairs, subsets, 7) that each subset of the cells gives, in long sides; NaN if it is unknown.

    The first entry is the shift of the frame's centre. The rest refers to a basis that is orthonormal over the tracked
    region: the mean shift, roll with zoom, and four other terms.
    """
    x, y, dx, dy, confidence = np.ascontiguousarray(np.moveaxis(tracks, -1, 0), np.float32)
    position = (x - (size[0] - 1) / 2 + 1j * (y - (size[1] - 1) / 2)) / max(size)
    terms, moved, is_known = _terms(position), dx + 1j * dy, np.asarray(np.isfinite(step).all(axis=1))
    confidence = confidence * is_known[:, None] + LOST_WEIGHT
    across, down, roll, log_scale = np.nan_to_num(step).astype(np.float32).T[..., None]
    common = max(size) * (across + 1j * down + np.expm1(log_scale + 1j * roll) * position)
    moved, weight = _without_other_layers(terms, moved, moved - common, confidence, fps)
    is_known &= weight.sum(axis=1) ** 2 / (weight**2).sum(axis=1) >= TRACKS_MIN
    is_known &= np.count_nonzero(tracks[..., 4], axis=1) >= TRACKS_MIN

    region = _gram(terms.reshape(1, -1, terms.shape[-1]).astype(complex), weight.reshape(1, -1))[0]
    to_orthonormal = np.linalg.cholesky(region).conj()
    is_known &= to_orthonormal[1, 1].real >= EXTENT_MIN * frame_radius(size)
    flows = np.stack([_fit(terms[:, used], moved[:, used], weight[:, used]) for used in subsets], axis=1)
    flows = np.concatenate([flows[..., :1], flows @ to_orthonormal], axis=-1)
    return np.asarray(np.where(is_known[:, None, None], flows / max(size), np.nan))


def _without_other_layers(terms: Field, moved: Field, own: Field, confidence: Field, fps: float) -> tuple[Field, Field]:
    """Return the displacements without each cell's own slow velocity, and the weights of the cells.

    `own` is what the common motion leaves of the displacements. With their slow velocities, which are mostly parallax,
    the fit would change whenever a track is lost or found.
    """

    def residual(displacement: Field, weight: Field) -> Field:
        fitted = terms @ _fit(terms, displacement, weight).astype(np.complex64)[..., None]
        return np.asarray(displacement - fitted[..., 0])

    for _ in range(ROUNDS):
        weight = confidence * agreement_weights(own, confidence, confidence, fps) + LOST_WEIGHT
        own = residual(moved, weight)
    for _ in range(FAST_ROUNDS):
        slow = mean_over_time(own, weight, SMOOTH_S * fps)
        own = residual(moved - slow, weight) + slow
    return moved - slow, weight


def _gram(terms: Field, weight: Field) -> Field:
    """Return the weighted means (pairs, 6, 6) of the products of the terms (pairs, cells, 6)."""
    weighted = terms.conj() * (weight / weight.sum(axis=1, keepdims=True))[..., None]
    return np.asarray(weighted.swapaxes(1, 2) @ terms + RIDGE)


def _fit(terms: Field, moved: Field, weight: Field) -> Field:
    """Return the least-squares coefficients (pairs, 6) of the terms (pairs, cells, 6)."""
    weighted = moved * weight / weight.sum(axis=1, keepdims=True)
    projections = (weighted.conj()[:, None] @ terms).conj().swapaxes(1, 2)
    return np.asarray(np.linalg.solve(_gram(terms, weight), projections)[..., 0])


def _squares(t_s: Signal, flows: Field) -> Signal:
    """Return the squared swim (pairs, subsets) of the result of `_flows`, in each piece that lasts long enough."""
    pairs, subsets = flows.shape[:2]
    squares = np.full((pairs, subsets), np.nan)
    for times_s, position in integrate(t_s, flows.view(np.float64).reshape(pairs, -1)).pieces:
        if times_s[-1] - times_s[0] < MIN_WINDOW_S - 1e-6:
            continue
        first = min(np.searchsorted(t_s, times_s[0], side="right") - 1, len(t_s) - len(times_s))
        in_band = smoothed(times_s, position - smoothed(times_s, position, SMOOTH_S), FAST_S)
        velocity = _slow_velocity_change(times_s, position)
        by_subset = zip(np.hsplit(in_band[1:], subsets), np.hsplit(velocity, subsets), strict=True)
        swims = np.stack([_without_pan(*one) for one in by_subset], axis=1)
        squares[first : first + len(swims)] = np.square(swims).sum(axis=2)
    return squares


def _slow_velocity_change(t_s: Signal, position: Signal) -> Signal:
    """Return the slow velocities (N - 1, K) of positions (N, K), without their mean, which is an even pan or travel."""
    velocity = np.diff(position, axis=0) / np.diff(t_s)[:, None]
    # Without a taper, the sway that is cut off at either end would pass the filter.
    to_end_s = np.minimum(t_s[1:] - t_s[0], t_s[-1] - t_s[:-1])
    taper = np.sin(np.pi / 2 * np.minimum(to_end_s / PAN_S, 1)) ** 2
    change = taper[:, None] * (velocity - np.average(velocity, axis=0, weights=taper))
    return gaussian(change, in_frames(PAN_S, t_s), mirrored=True)


def _without_pan(in_band: Signal, velocity: Signal) -> Signal:
    """Return the swim (N, 8), given the band-passed positions and the slow velocities (N, 14) of a flow's terms.

    A stabiliser may hold the centre or the mean of the frame, and the swim then moves the other. So the pan is read
    from the blend of both shifts that moves least.
    """
    of_centre, of_mean = (_pan_perspective(in_band, velocity, shift) for shift in (CENTRE_SHIFT, MEAN_SHIFT))
    blends = np.linspace(of_centre, of_mean, BLENDS)
    least = np.sqrt(np.linalg.norm(blends, axis=2)).sum(axis=1).argmin()  # the root favours the times between pans
    return np.asarray(in_band[:, OTHER_TERMS] - blends[least])


def _pan_perspective(in_band: Signal, velocity: Signal, shift: slice) -> Signal:
    """Return the part (N, 8) of the other terms that follows a shift, in the directions in which that has a pan.

    This is a regression on the principal components of the shift's slow velocity, in which the small ones fade out.
    """
    components, norms, directions = np.linalg.svd(velocity[:, shift], full_matrices=False)
    speed_min = max(PAN_RATE_HZ * np.sqrt(np.square(in_band[:, shift]).sum(axis=1).mean()), PAN_SPEED_MIN)
    norm_min = speed_min * np.sqrt(len(velocity))
    inverse = norms ** (PAN_STEEPNESS - 1) / (norms**PAN_STEEPNESS + norm_min**PAN_STEEPNESS)
    return np.asarray(in_band[:, shift] @ directions.T * inverse @ (components.T @ velocity[:, OTHER_TERMS]))
