"""The motion that is left in the output: the final warp fields applied to the measured image motion.

A solver's own poses cannot show that a subject, a gyro log or the mesh has led it astray. This module uses only what
the renderer gets, and what was tracked in the frames.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.core import MATCH_PARTS, Float, Motion, PairStatus, StablePath
from stabilize.geometry.frame_rate import rate_factor
from stabilize.geometry.grid import cells_of, node_points, sample
from stabilize.geometry.similarity import Complex, complex_points, nearest_similarity, real_points
from stabilize.geometry.smoothing import gaussian_mean, high_pass, in_frames
from stabilize.geometry.visual_motion import apply_homographies, mesh_nodes, moved_points
from stabilize.path.shake import SHAKE_SIGMA_S
from stabilize.path.similarity import SimilarityPath
from stabilize.path.whole_frame import active_area_field
from stabilize.runtime import spool
from stabilize.runtime.interpolation import interpolate_columns

PROBES = (6, 8)  # rows and columns of the output points that are followed
PROBE_POSITIONS = node_points(PROBES, (1 - 1 / PROBES[1], 1 - 1 / PROBES[0]))
CORNER_PROBES = [0, PROBES[1] - 1, -PROBES[1], -1]
PROBES_MIN = 8  # with a measurement, for a frame to be judged
PART_FRACTION = 1 / 3  # of the probes; half of a split screen has at least as many, and limbs or leaves have fewer
COVERAGE_MIN = 0.1  # of the frame, below which a pair's motion is too uncertain to contradict the path
# A probe is shakier if its speed, apart from pans, has grown by this factor and then by this many units per second.
SHAKIER_RATIO, SHAKIER_SPEED = 1.5, 0.03


@dataclass(frozen=True, slots=True)
class Residual:
    """The motion in n frames of the input and of the output. NaN wherever nothing was measured."""

    jerk_before: Float
    """(n,) median length of the second difference of the points that the output shows, in the input; units.
    Above 30 fps, it is the larger of the differences across one frame and across 1/30 s."""
    jerk_after: Float
    """(n,) the same in the output, in units of the input: the crop's enlargement does not count."""
    step_before: Complex
    """(n-1, 2) the similarity by which the background moves in the input."""
    step_after: Complex
    """(n-1, 2) the same in the output."""
    visual_steps: Complex | None = None
    """(2, n-1, 2) those two steps, also for the pairs that were tracked only roughly."""
    local_shake: Float | None = None
    """(n-1,) RMS shake of the output's parts against `step_after`, in units. It is mostly parallax."""
    corner_steps: Complex | None = None
    """(n-1, 4) how far the background moves at the probes nearest to the output's corners, in units."""
    shakier_fraction: Float | None = None
    """(n-1,) fraction of the output that shows another layer than the background, and shakes more than in the input.
    Overlays and mounts do not count, because they have no matches."""
    part_jerk: Float | None = None
    """(n,) like `jerk_after`, but the acceleration that PART_FRACTION of the output has in common."""


def residual_motion(motion: Motion, path: StablePath) -> Residual:
    """Follow the measured motion through a path that has the same frames."""
    frames = len(motion.timeline)
    jerks, steps = np.full((3, frames), np.nan), np.full((2, frames - 1, 2), np.nan, complex)
    span_frames = rate_factor(motion.timeline.interval_s)
    lag = round(span_frames)  # a jerk needs this many pairs on each side
    local_shake, corners = np.zeros(frames - 1), np.zeros((frames - 1, len(CORNER_PROBES)), complex)
    shakier = np.zeros(frames - 1)
    for chunk in spool.chunks(frames - 1, motion.mesh, motion.match_residual):
        pairs = slice(max(chunk.start - lag, 0), min(chunk.stop + lag - 1, frames - 1))
        output, source = trace_to_source(path, slice(pairs.start, pairs.stop + 1), PROBE_POSITIONS)
        between = slice(pairs.start + 1, pairs.stop)
        jerks[:, between] = np.fmax(jerks[:, between], _jerks(motion, pairs, source, span_frames))
        left = _left(motion, pairs, output, source)
        steps[:, pairs] = _steps(motion, pairs, output, left)
        shakier[pairs] = _shakier_fraction(motion, pairs, source)
        corners[pairs] = left[:, CORNER_PROBES]
        local = _local_motion(left, output, steps[1, pairs])
        local_shake[pairs] = _local_shake(local, motion.measured[pairs], motion.timeline.interval_s)
    steps[:, ~motion.measured] = np.nan
    is_reliable = (motion.status == PairStatus.OK) & (motion.coverage >= COVERAGE_MIN)
    before, after = np.where(is_reliable[:, None], steps, np.nan)
    corners[~is_reliable] = np.nan
    return Residual(jerks[0], jerks[1], before, after, steps, local_shake, corners, shakier, jerks[2])


def _local_motion(displacement: Complex, output: Float, steps: Complex) -> Complex:
    """Return the part of a displacement (m, k) of output points (k, 2) that the similarities (m, 2) do not explain."""
    return np.asarray(displacement - (steps[:, :1] - 1) * complex_points(output) - steps[:, 1:])


def _local_shake(local: Complex, is_measured: NDArray[np.bool_], interval_s: float) -> Float:
    """Return the RMS (m,) over k probes of the shake to which their own displacements (m, k) add up."""
    known = np.flatnonzero(is_measured & np.isfinite(local).all(axis=1))
    if not len(known):
        return np.zeros(len(local))
    steps = interpolate_columns(np.arange(len(local)), known, local[known], axis=0)
    shakes = high_pass(steps.T.cumsum(axis=0), in_frames(SHAKE_SIGMA_S, interval_s))
    return np.asarray(np.sqrt(np.mean(np.abs(shakes) ** 2, axis=1)))


def _shakier_fraction(motion: Motion, pairs: slice, source: Float) -> Float:
    """Return `Residual.shakier_fraction` (m,) of some pairs, given the probes' sources (m+1, k, 2).

    This compares speeds and not accelerations, because following another layer can also make the scene swing slowly.
    """
    interval_s = motion.timeline.interval_s
    tracked, background = tracked_points(motion, pairs, source[:-1]), moved_points(motion, pairs, source[:-1])
    velocities = np.stack([tracked - source[:-1], tracked - source[1:], background - source[1:]], axis=1) / interval_s
    is_known = np.isfinite(tracked[:, None, :, :1])
    sigma = in_frames(SHAKE_SIGMA_S, interval_s)
    known_fraction = gaussian_mean(is_known.astype(np.float64), sigma)

    def local_mean(values: Float) -> Float:
        return gaussian_mean(np.where(is_known, values, 0), sigma) / np.maximum(known_fraction, 1e-6)

    # At a high frame rate, the noise of single pairs would hide the speeds.
    shake = gaussian_mean(np.where(is_known, velocities - local_mean(velocities), 0), (rate_factor(interval_s) - 1) / 2)
    speeds = local_mean(np.linalg.norm(shake, axis=-1, keepdims=True))
    before, after, background_after = speeds[..., 0].swapaxes(0, 1)
    is_shakier = after > SHAKIER_RATIO * np.maximum(before, background_after) + SHAKIER_SPEED
    return np.asarray(np.mean(is_shakier & (known_fraction[:, 0, :, 0] > 0.5), axis=1))


def scene_drift(motion: Motion, path: StablePath, pairs: slice, steps: Complex) -> float:
    """Return how far the tracked scene departs, over some pairs, from the output's own `steps` (n-1, 2); in units.

    It is the median over the frame, and comes from parallax and from the errors of all pairs.
    """
    total, largest = np.zeros(len(PROBE_POSITIONS), complex), 0.0
    for part in spool.chunks(pairs.stop, motion.mesh, start=pairs.start):
        output, source = trace_to_source(path, slice(part.start, part.stop + 1), PROBE_POSITIONS)
        local = _local_motion(_left(motion, part, output, source), output, steps[part])
        sums = total + np.cumsum(np.nan_to_num(local) * (motion.status[part] == PairStatus.OK)[:, None], axis=0)
        total, largest = sums[-1], max(largest, float(np.median(np.abs(sums), axis=1).max()))
    return largest


def trace_to_source(path: StablePath, frames: slice, positions: Float) -> tuple[Float, Float]:
    """Return points (k, 2) of the output, and their sources (m, k, 2) in some frames, both in units.

    `positions` (k, 2) select the points, from -1 to 1 between the edges of the output.
    """
    geometry = path.geometry
    output = positions * geometry.half_extent * (1 + 2 * np.array(path.margin) / (geometry.width, geometry.height))
    if isinstance(path, SimilarityPath):  # the same as below, without building every field
        return output, path.source_points(frames, output)
    fields = (
        active_area_field(path, index, path.timeline.time_at(index)) for index in range(frames.start, frames.stop)
    )
    source_px = np.concatenate([sample(field.source_px[None], positions, (1, 1)) for field in fields])
    return output, geometry.to_unit(source_px)


def _jerks(motion: Motion, pairs: slice, source: Float, span_frames: float) -> Float:
    """Return the jerks (3, m-1) of the input, the output and a part of the output, at the frames between m pairs."""
    arrived = tracked_points(motion, pairs, source[:-1])
    departed = source[1:-1] - tracked_points(motion, slice(pairs.start, pairs.stop - 1), source[1:-1])
    before = arrived[1:] - source[1:-1] + departed
    after = np.diff(arrived - source[1:], axis=0)
    accelerations = np.array([before, after])
    spans = [accelerations] if span_frames == 1 else [accelerations, _across_span(accelerations, span_frames)]
    return np.asarray(np.fmax.reduce([np.vstack([_median_lengths(one), _shared_length(one[1])]) for one in spans]))


def _shared_length(accelerations: Float) -> Float:
    """Return the length (m,) of the acceleration that PART_FRACTION of the probes (m, k, 2) reach in one direction."""
    ordered = np.sort(np.nan_to_num(accelerations), axis=1)
    rank = int(PART_FRACTION * ordered.shape[1]) - 1
    return np.asarray(np.linalg.norm(np.maximum(-ordered[:, rank], ordered[:, -1 - rank]).clip(min=0), axis=-1))


def _across_span(accelerations: Float, span_frames: float) -> Float:
    """Convert second differences (2, m, k, 2) of adjacent frames to those across a span; NaN near the ends.

    The acceleration per frame of the same shake falls with the square of the frame rate. Scaling it back would amplify
    its noise, whereas the sum under a triangular window is exactly the difference across the longer span.
    """
    lag, count = round(span_frames), accelerations.shape[1]
    padded = np.pad(accelerations, ((0, 0), (lag - 1, lag - 1), (0, 0), (0, 0)), constant_values=np.nan)
    triangle = np.convolve(np.ones(lag), np.ones(lag)) * (span_frames / lag) ** 2
    return np.asarray(sum(weight * padded[:, start : start + count] for start, weight in enumerate(triangle)))


def _median_lengths(accelerations: Float) -> Float:
    """Return the median lengths (2, m) of accelerations (2, m, k, 2), over the probes at which both are known."""
    lengths = np.linalg.norm(accelerations, axis=-1)
    lengths[:, np.isnan(lengths).any(axis=0)] = np.nan
    count = np.isfinite(lengths).sum(axis=-1, keepdims=True)
    median = np.take_along_axis(np.sort(lengths, axis=-1), count // 2 % lengths.shape[-1], axis=-1)
    return np.where(count >= PROBES_MIN, median, np.nan)[..., 0]


def tracked_points(motion: Motion, pairs: slice, points: Float) -> Float:
    """Return where the matches around some points (m, k, 2) move them; NaN where there are none.

    A motion without the residuals of its matches is taken at its word.
    """
    extent = motion.geometry.half_extent
    if motion.match_residual is None:
        arrived = moved_points(motion, pairs, points)
    else:
        row, col = cells_of(points, MATCH_PARTS, extent)
        residual = motion.match_residual[pairs][np.arange(len(points))[:, None], row, col]
        arrived = apply_homographies(motion.H_next_prev[pairs], points) + residual
    known = (np.abs(points) <= extent).all(axis=-1) & (motion.status[pairs] == PairStatus.OK)[:, None]
    return np.where(known[..., None], arrived, np.nan)


def _steps(motion: Motion, pairs: slice, output: Float, left: Complex) -> Complex:
    """Return the steps (2, m, 2) of the input and the output."""
    nodes = mesh_nodes(motion)
    before = nearest_similarity(moved_points(motion, pairs, nodes), nodes)[0]
    after = nearest_similarity(output + real_points(left), output)[0]
    return np.array([before, after])


def _left(motion: Motion, pairs: slice, output: Float, source: Float) -> Complex:
    """Return how far (m, k) the background moves at the probes of the output."""
    zoom = nearest_similarity(source[1:], output)[0][:, :1]
    return np.asarray(complex_points(moved_points(motion, pairs, source[:-1]) - source[1:]) / zoom)
