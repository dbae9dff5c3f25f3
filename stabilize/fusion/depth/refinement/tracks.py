"""Three-frame tracks through the nodes of the fine grid, and their acceleration.

Each node of each frame has a track from the previous frame to the next, which the residual flow gives.

A *correction* is a complex array x + iy (n, rows, cols) in units: the content at a node p is moved to p - correction.
This subtracts the correction's second difference along each track from the track's acceleration.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial

import cv2
import numpy as np
from scipy import sparse

from stabilize.core import Float, Float32
from stabilize.fusion.depth.parameters import (
    ResidualFlowParameters,
)
from stabilize.fusion.depth.refinement.flow import Complex64, NodeFlow
from stabilize.geometry.grid import node_positions
from stabilize.geometry.similarity import inverse, to_complex

FRAMES_MIN = 3  # number of frames that are needed to measure an acceleration
CHANNELS_MAX = 4  # largest number of channels that OpenCV remaps in one call


@dataclass(frozen=True, slots=True)
class NodeTracks:
    """The tracks of n consecutive frames of one shot, n >= 3. The first and the last frame have none."""

    nodes: Complex64
    """(rows, cols) positions, units."""
    acceleration: Complex64
    """(n, rows, cols) in units per frame squared, without the shift and rotation that the path solver smooths."""
    weight: Float32
    """(n, rows, cols) reliability of each track; about 1 on average in a frame with texture."""
    following: Float32
    """(n, rows, cols, 2) column and row at which each node lies in the next frame."""
    preceding: Float32
    """The same in the previous frame."""
    difference: sparse.csr_array
    """The second difference along the tracks, as a square matrix over all nodes of all frames."""

    def corrected(self, correction: Complex64) -> NodeTracks:
        """Return the tracks with the acceleration that remains after a correction."""
        return replace(self, acceleration=self.acceleration - multiply_complex(self.difference, correction))

    def summed(self, values: Float32, decay: float) -> Float32:
        """Average values (n, rows, cols, channels) along the tracks, with weights that decay by a factor per frame."""
        past, future = values.copy(), values.copy()
        for frame in range(1, len(values)):
            past[frame] += decay * _interpolate(past[frame - 1], self.preceding[frame])
            future[-1 - frame] += decay * _interpolate(future[-frame], self.following[-1 - frame])
        past += future  # in place, to save memory
        past -= values  # both sums contain the frame itself
        past *= (1 - decay) / (1 + decay)  # divide by the sum of the weights, a two-sided geometric series
        return past


def multiply_complex(matrix: sparse.csr_array | sparse.csc_array, values: Complex64) -> Complex64:
    """Multiply a real matrix by a complex array of any shape, without converting the matrix."""
    return np.asarray(matrix @ values.view(np.float32).reshape(-1, 2)).view(np.complex64).reshape(values.shape)


def node_tracks(
    flows: Sequence[NodeFlow],
    step: Float,
    intervals: Float,
    extent: tuple[float, float],
    parameters: ResidualFlowParameters | None = None,
) -> NodeTracks:
    """Build the tracks of n consecutive frames of one shot.

    Args:
        flows: The residual flow of each frame.
        step: (n-1, 4) similarities of the camera between the frames.
        intervals: (n-1,) times between the captures of the frames, in any unit.
        extent: Half the frame's width and height, in units.
        parameters: Thresholds; None selects the defaults.
    """
    parameters = parameters or ResidualFlowParameters()
    forward = np.array([flow.forward for flow in flows])
    backward = np.array([flow.backward for flow in flows])
    weight = np.array([flow.weight for flow in flows])
    shape = weight.shape[1:]
    nodes = (node_positions(*shape, extent) @ (1, 1j)).astype(np.complex64)

    # The camera moves a point p to z p + w in the neighbouring frame. The steps at both ends are repeated.
    steps = to_complex(step)
    z_next, w_next = np.pad(steps, ((0, 1), (0, 0)), mode="edge").astype(np.complex64).T[..., None, None]
    z_prev, w_prev = np.pad(inverse(steps), ((1, 0), (0, 0)), mode="edge").astype(np.complex64).T[..., None, None]
    following = _grid_coordinates(z_next * (nodes + forward) + w_next, shape, extent)
    preceding = _grid_coordinates(z_prev * (nodes + backward) + w_prev, shape, extent)

    # Each flow is scaled to the mean of both intervals, so that a constant velocity has no acceleration.
    mean_interval = (intervals[1:] + intervals[:-1]) / 2
    forward_scale = np.pad(mean_interval / intervals[1:], 1).astype(np.float32)[:, None, None]
    backward_scale = np.pad(mean_interval / intervals[:-1], 1).astype(np.float32)[:, None, None]
    # The path solver does not smooth the camera's zoom. Adding it to the flow lets the correction remove its jitter.
    forward += nodes * np.log(np.abs(z_next))
    backward += nodes * np.log(np.abs(z_prev))
    acceleration = forward_scale * forward + backward_scale * backward

    weight[[0, -1]] = 0
    weight /= np.maximum(weight.mean(axis=(1, 2), keepdims=True), parameters.mean_weight_min)
    difference = _second_difference(following, preceding, forward_scale, backward_scale)
    return NodeTracks(nodes, acceleration, weight, following, preceding, difference)


def _grid_coordinates(points: Complex64, shape: tuple[int, ...], extent: tuple[float, float]) -> Float32:
    """Convert points x + iy in units to fractional columns and rows (..., 2), clamped to the grid."""
    cells = np.array(shape[::-1], np.float32) - 1
    return np.asarray(
        ((points[..., None].view(np.float32) / np.array(extent, np.float32) + 1) / 2 * cells).clip(0, cells)
    )


def _second_difference(
    following: Float32, preceding: Float32, forward_scale: Float32, backward_scale: Float32
) -> sparse.csr_array:
    """Build the sparse matrix that takes the second difference of a field (n, rows, cols) along the tracks.

    Each row has nine entries. Entries 0 to 3 interpolate the previous frame bilinearly at `preceding`, entry 4 is the
    node itself, and entries 5 to 8 interpolate the next frame at `following`. The scales (n, 1, 1) allow for uneven
    frame intervals.
    """
    frames, rows, cols, _ = following.shape
    count = frames * rows * cols
    columns, values = np.empty((frames, rows, cols, 9), np.int32), np.empty((frames, rows, cols, 9), np.float32)
    columns[..., 4], values[..., 4] = np.arange(count).reshape(frames, rows, cols), -forward_scale - backward_scale
    for first_entry, positions, factor, direction in (
        (0, preceding, backward_scale, -1),
        (5, following, forward_scale, 1),
    ):
        corner = np.minimum(positions.astype(np.int32), np.array([cols - 2, rows - 2], np.int32))
        across, down = np.moveaxis(positions - corner.astype(np.float32), -1, 0)
        frame = (np.arange(frames, dtype=np.int32) + direction).clip(0, frames - 1)[:, None, None]
        top_left = (frame * rows + corner[..., 1]) * cols + corner[..., 0]
        for entry, (below, right) in enumerate(((0, 0), (0, 1), (1, 0), (1, 1)), first_entry):
            columns[..., entry] = top_left + below * cols + right
            values[..., entry] = factor * (down if below else 1 - down) * (across if right else 1 - across)
    return sparse.csr_array(
        (values.ravel(), columns.ravel(), np.arange(0, 9 * count + 1, 9, dtype=np.int32)), (count, count)
    )


def _interpolate(values: Float32, positions: Float32) -> Float32:
    """Interpolate values (rows, cols, channels) bilinearly at columns and rows (rows, cols, 2)."""
    groups = np.array_split(values, -(-values.shape[2] // CHANNELS_MAX), axis=2)
    remap = partial(cv2.remap, interpolation=cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
    return np.dstack([remap(np.ascontiguousarray(group), positions, None) for group in groups])
