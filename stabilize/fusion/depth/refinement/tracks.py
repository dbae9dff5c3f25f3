"""Three-frame tracks through the nodes of the fine grid, and their acceleration.

A *correction* is a complex array (n, rows, cols) in units: the point at a node is shown that far back. It changes the
acceleration of the tracks by its own second difference along them.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial

import cv2
import numpy as np
from scipy import sparse

from stabilize.core import Float, Float32
from stabilize.fusion.depth.refinement.flow import Complex64, NodeFlow
from stabilize.geometry.grid import node_positions
from stabilize.geometry.similarity import inverse, to_complex

FRAMES_MIN = 3  # that have an acceleration
MEAN_WEIGHT_MIN = 0.1  # weights are relative to the mean of their frame, unless it has hardly any texture
CHANNELS_MAX = 4  # of an image that OpenCV remaps


@dataclass(frozen=True, slots=True)
class NodeTracks:
    """The tracks of n consecutive frames of one shot, n >= 3. The first and the last frame have none."""

    nodes: Complex64
    """(rows, cols) positions, units."""
    acceleration: Complex64
    """(n, rows, cols) in units per frame squared, without the shift and rotation that the path solver smooths."""
    weight: Float32
    """(n, rows, cols), about 1 on average in a frame with texture."""
    following: Float32
    """(n, rows, cols, 2) column and row at which each node lies in the next frame."""
    preceding: Float32
    """The same in the previous frame."""
    difference: sparse.csr_array
    """The second difference along the tracks, as a square matrix over all nodes of all frames."""

    def corrected(self, correction: Complex64) -> NodeTracks:
        """Return the tracks that remain after a correction."""
        return replace(self, acceleration=self.acceleration - apply(self.difference, correction))

    def summed(self, values: Float32, decay: float) -> Float32:
        """Average values (n, rows, cols, channels) along the tracks, with weights that decay by a factor per frame."""
        past, future = values.copy(), values.copy()
        for frame in range(1, len(values)):
            past[frame] += decay * _read(past[frame - 1], self.preceding[frame])
            future[-1 - frame] += decay * _read(future[-frame], self.following[-1 - frame])
        past += future
        past -= values
        past *= (1 - decay) / (1 + decay)
        return past


def apply(matrix: sparse.csr_array | sparse.csc_array, values: Complex64) -> Complex64:
    """Multiply a real matrix by a complex array of any shape, without converting the matrix."""
    return np.asarray(matrix @ values.view(np.float32).reshape(-1, 2)).view(np.complex64).reshape(values.shape)


def node_tracks(flows: Sequence[NodeFlow], step: Float, intervals: Float, extent: tuple[float, float]) -> NodeTracks:
    """Join the flows of n frames, with the camera's steps (n-1, 4) and capture intervals (n-1,) between them."""
    forward, backward, weight = (np.array([getattr(one, name) for one in flows]) for name in NodeFlow.__slots__)
    shape = weight.shape[1:]
    nodes = (node_positions(*shape, extent) @ (1, 1j)).astype(np.complex64)
    steps = to_complex(step)
    ahead, behind = (
        np.pad(one, pad, mode="edge").astype(np.complex64).T[..., None, None]
        for one, pad in ((steps, ((0, 1), (0, 0))), (inverse(steps), ((1, 0), (0, 0))))
    )
    following = _in_cells(ahead[0] * (nodes + forward) + ahead[1], shape, extent)
    preceding = _in_cells(behind[0] * (nodes + backward) + behind[1], shape, extent)
    # Each difference is scaled to the mean of both intervals, so that a constant velocity gives 0.
    mean = (intervals[1:] + intervals[:-1]) / 2
    to_next, to_previous = (
        np.pad(mean / one, 1).astype(np.float32)[:, None, None] for one in (intervals[1:], intervals[:-1])
    )
    # The solver leaves the camera's zoom alone, so its jitter is removed here.
    forward += nodes * np.log(np.abs(ahead[0]))
    backward += nodes * np.log(np.abs(behind[0]))
    weight[[0, -1]] = 0
    weight /= np.maximum(weight.mean(axis=(1, 2), keepdims=True), MEAN_WEIGHT_MIN)
    difference = _second_difference(following, preceding, to_next, to_previous)
    return NodeTracks(nodes, to_next * forward + to_previous * backward, weight, following, preceding, difference)


def _in_cells(points: Complex64, shape: tuple[int, ...], extent: tuple[float, float]) -> Float32:
    """Column and row (..., 2) of points in units, clamped to the grid."""
    cells = np.array(shape[::-1], np.float32) - 1
    return np.asarray(
        ((points[..., None].view(np.float32) / np.array(extent, np.float32) + 1) / 2 * cells).clip(0, cells)
    )


def _second_difference(
    following: Float32, preceding: Float32, to_next: Float32, to_previous: Float32
) -> sparse.csr_array:
    """Each row has nine entries: its own node, and the four nodes around its track in each neighbouring frame."""
    frames, rows, cols, _ = following.shape
    count = frames * rows * cols
    columns, values = np.empty((frames, rows, cols, 9), np.int32), np.empty((frames, rows, cols, 9), np.float32)
    columns[..., 4], values[..., 4] = np.arange(count).reshape(frames, rows, cols), -to_next - to_previous
    for first, places, factor, shift in ((0, preceding, to_previous, -1), (5, following, to_next, 1)):
        corner = np.minimum(places.astype(np.int32), np.array([cols - 2, rows - 2], np.int32))
        across, down = np.moveaxis(places - corner.astype(np.float32), -1, 0)
        frame = (np.arange(frames, dtype=np.int32) + shift).clip(0, frames - 1)[:, None, None]
        top_left = (frame * rows + corner[..., 1]) * cols + corner[..., 0]
        for entry, (below, right) in enumerate(((0, 0), (0, 1), (1, 0), (1, 1)), first):
            columns[..., entry] = top_left + below * cols + right
            values[..., entry] = factor * (down if below else 1 - down) * (across if right else 1 - across)
    return sparse.csr_array(
        (values.ravel(), columns.ravel(), np.arange(0, 9 * count + 1, 9, dtype=np.int32)), (count, count)
    )


def _read(values: Float32, places: Float32) -> Float32:
    """Interpolate values (rows, cols, channels) bilinearly at columns and rows (rows, cols, 2)."""
    groups = np.array_split(values, -(-values.shape[2] // CHANNELS_MAX), axis=2)
    read = partial(cv2.remap, interpolation=cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
    return np.dstack([read(np.ascontiguousarray(group), places, None) for group in groups])
