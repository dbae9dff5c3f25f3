"""Carry the measured motion into the rectified frames, and remove the fast wobble that it still shows there.

Summing local motion at fixed nodes is only a first estimate of the wobble: the scene moves under the nodes, and the sum
is limited. Following each node exactly, from its rectified frame through both input frames into the next rectified
frame, shows what that estimate has left. This needs no new measurement, so it makes the mesh no more flexible.
"""

from dataclasses import dataclass, field

import numpy as np

from stabilize.core import Float, Float16
from stabilize.core.view_lens import ViewLens
from stabilize.geometry.grid import node_points, sample_extrapolated
from stabilize.geometry.parameters import PX, StrainParameters
from stabilize.geometry.similarity import complex_points, nearest_similarity, real_points, to_real
from stabilize.geometry.smoothing import KERNEL_SIGMAS, gaussian_mean, local_mean
from stabilize.geometry.turn import apply_turns
from stabilize.geometry.wobble import compose_wobble, limit_strain, limit_wobble, overlapping_chunks
from stabilize.runtime import spool

INVERSION_STEPS = 2  # Each step multiplies the error of the inverse by the wobble's strain, which is rarely above 0.1.


@dataclass(frozen=True)
class FastWobbleParameters:
    """Which wobble is corrected in full. The values were chosen on tuning clips, violent ones and ground truth."""

    sigma_s: float = 0.09
    """Standard deviation of the high-pass filter. It is applied twice, so wobble above about 3 Hz is fast."""
    rounds: int = 2
    """Number of times that the remaining wobble is computed and removed."""
    half_weight_error: float = 1.25 * PX
    """Standard error of a pair at which a round removes half of its remaining wobble, in units."""
    half_weight_travel: float = 0.08
    """The same for the distance that a pan covers within `sigma_s`, in units.

    In a faster pan, a node does not stay on one part of the scene, and the change of perspective is intended.
    """
    limit: float = 0.2
    """Largest displacement of a node unless the user sets a limit, in units."""
    strain: StrainParameters = field(default_factory=StrainParameters)
    """Prevention of folds."""


@dataclass(frozen=True, slots=True)
class InputMotion:
    """The fused motion of m pairs of input frames. A point p moves to `apply_step(p) + local(p)`."""

    step: Float
    """(m, 4) similarities."""
    local: Float16
    """(m, rows, cols, 2) local motion, in units."""
    extent: tuple[float, float]
    """Half the width and height of the frame, in units."""
    lens: ViewLens | None = None
    """The lens of each pair's later frame, if the steps are turns."""

    def apply_step(self, points: Float) -> Float:
        """Return where the steps alone move points (k, 2) or (m, k, 2)."""
        return apply_turns(points, self.step, self.lens)

    @property
    def nodes(self) -> Float:
        """(k, 2) positions of the mesh nodes."""
        return node_points(self.local.shape[1:3], self.extent)

    def part(self, pairs: slice) -> InputMotion:
        """Return a view of a range of pairs."""
        return InputMotion(self.step[pairs], self.local[pairs], self.extent, self.lens and self.lens[pairs])


def rectified_steps(motion: InputMotion, wobble: Float16) -> Float:
    """Return the steps (n-1, 4) between the frames of a shot after their wobble (n, rows, cols, 2) is removed."""
    step = np.empty_like(motion.step)
    for pairs in spool.chunks(len(step), wobble, motion.local):
        frames = slice(pairs.start, pairs.stop + 1)
        step[pairs], _ = rectified_motion(motion.part(pairs), wobble[frames].astype(np.float64))
    return step


def add_fast_wobble(
    wobble: Float16,
    motion: InputMotion,
    *,
    scale_error: Float,
    error: Float,
    intervals: Float,
    sigma: float,
    limit: float,
    parameters: FastWobbleParameters,
) -> None:
    """Add to the wobble of one shot, in place, the fast distortion that its rectified frames still have.

    Args:
        wobble: (n, rows, cols, 2) first estimate, in units.
        motion: The n-1 pairs of the shot.
        scale_error: (n,) fraction by which pumping and breathing enlarge each frame. The rest of the zoom is kept.
        error: (n-1,) standard error of each pair in units; infinite where it was not measured.
        intervals: (n-1,) time between the captures of each pair's frames, relative to the typical one.
        sigma: Standard deviation of the high-pass filter, in frames.
        limit: Largest displacement of a node in x or y, in units.
        parameters: The weights and the number of rounds.
    """
    if len(wobble) < 3:
        return
    travel = sigma * np.linalg.norm(local_mean(motion.step[:, 2:], 2 * sigma), axis=1)
    weight = 1 / (1 + (error / parameters.half_weight_error) ** 2 + (travel / parameters.half_weight_travel) ** 4)
    kept_zoom = np.hypot(*motion.step[:, :2].T) * (1 + scale_error[:-1]) / (1 + scale_error[1:])
    reach_of_round = 2 * round(KERNEL_SIGMAS * sigma) + 2  # two filters, and the other frame of a pair
    for chunk, inner, padded in overlapping_chunks(wobble, parameters.rounds * reach_of_round):
        first = chunk.start - inner.start
        pairs, estimate = slice(first, first + len(padded) - 1), padded.astype(np.float64)
        for _ in range(parameters.rounds):
            velocity = _non_rigid_motion(motion.part(pairs), estimate, kept_zoom[pairs])
            remaining = _fast_profile(velocity, weight[pairs], intervals[pairs], sigma).clip(-limit, limit)
            estimate = compose_wobble(estimate, remaining.reshape(estimate.shape), motion.extent)
        unfolded = limit_strain(complex_points(estimate[inner]).astype(np.complex64), motion.extent, parameters.strain)
        wobble[chunk] = unfolded[..., None].view(np.float32)
        spool.release(motion.local)
    limit_wobble(wobble, limit)


def rectified_motion(motion: InputMotion, wobble: Float) -> tuple[Float, Float]:
    """Return the steps (m, 4) and the local motion (m, k, 2) between m+1 frames without their wobble."""
    nodes, extent = motion.nodes, motion.extent
    in_input = nodes + wobble[:-1].reshape(-1, *nodes.shape)
    in_next_input = motion.apply_step(in_input) + sample_extrapolated(motion.local.astype(np.float64), in_input, extent)
    arrived = by_step = motion.apply_step(nodes)
    for _ in range(INVERSION_STEPS):
        arrived = in_next_input - sample_extrapolated(wobble[1:], arrived, extent)
    # Fitting only the deviation keeps the step of a still camera exact.
    step_change, local = nearest_similarity(arrived - by_step, nodes)
    step = motion.step + to_real(step_change)
    if motion.lens is not None:  # The change of the step is a turn too.
        step_change, local = nearest_similarity(arrived - apply_turns(nodes, step, motion.lens), nodes)
        step += to_real(step_change)
    return step, real_points(local)


def _non_rigid_motion(motion: InputMotion, wobble: Float, kept_zoom: Float) -> Float:
    """Return the motion (m, 2k) of the rectified nodes apart from shift, roll and the zoom factor (m,) to keep."""
    step, local = rectified_motion(motion, wobble)
    zoom = np.hypot(step[:, 0], step[:, 1]) - kept_zoom
    return np.asarray(local + zoom[:, None, None] * motion.nodes).reshape(len(step), -1)


def _fast_profile(displacement: Float, weight: Float, intervals: Float, sigma: float) -> Float:
    """Return the fast part (m+1, c) of the running sum of displacements (m, c), each of which has a weight (m,).

    The steady velocity is subtracted before summing, so that it leaves no step at a gap or at the ends of the shot.
    """
    weight, intervals = weight[:, None], intervals[:, None]
    steady_velocity = local_mean(weight * displacement, sigma) / (local_mean(weight * intervals, sigma) + 1e-12)
    fast = weight * (displacement - steady_velocity * intervals)
    profile = np.pad(fast.cumsum(axis=0), ((1, 0), (0, 0)))
    return np.asarray(profile - gaussian_mean(profile, sigma))
