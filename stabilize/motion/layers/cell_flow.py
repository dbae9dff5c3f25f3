"""Arrange the matches of consecutive frame pairs by time and by cell of the tracking grid.

A *step* lasts about 1/30 s. It is one pair, or several at a high frame rate, in which two layers would otherwise move
apart by less than the noise. Lengths are pixels of the analysed frames.
"""

from collections.abc import Sequence

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float32
from stabilize.geometry.similarity import complex_points
from stabilize.motion.fitting.models import robust_weight
from stabilize.motion.tracking.view import View

type Flow = NDArray[np.complex64]
"""Displacements x + iy."""
type Cells = NDArray[np.void]
"""An array (..., rows, cols) of the type CELL."""
# The match that starts in a cell, which has no weight if there is none, and the cell's gray level and its change.
CELL = np.dtype([("flow", "c8"), ("weight", "f4"), ("error", "f4"), ("level", "f4"), ("change", "f4")])
TINY = 1e-6
FIT_SCALE_PX = 0.5  # residual at which a match has a quarter of its weight in `affine_flow`
SLOPE_RIDGES = (0.03, 0.003, 0.001)  # weight that draws each iteration of that fit towards a translation
CANDIDATES = 23  # number of cells from which that fit may start; a prime, so that they form no columns


def pair_cells(previous: View, view: View) -> Cells:
    """Return what each cell (rows, cols) shows of the pair of frames that ends with a tracked view."""
    assert view.matches is not None
    corners = previous.corners
    cells = np.zeros(corners.grid, CELL)
    cells["flow"].flat[corners.cell] = complex_points(view.matches.points - corners.points)
    cells["weight"].flat[corners.cell] = view.matches.weight
    cells["error"].flat[corners.cell] = view.matches.error_px
    before, after = (cv2.resize(one.thumbnail.astype(np.float32), corners.grid[::-1]) for one in (previous, view))
    cells["level"], cells["change"] = before, after - before
    return cells


def join_steps(pairs: Sequence[Cells], stride: int) -> Cells:
    """Return the steps (m, rows, cols) of `stride` pairs each. The last one may be extrapolated from fewer."""
    # Joining the bytes is many times faster than stacking structured arrays. Zeros complete the last step.
    missing = bytes(-len(pairs) % stride * pairs[0].nbytes)
    data = b"".join([*(pair.tobytes() for pair in pairs), missing])
    cells = np.frombuffer(data, CELL).reshape(-1, stride, *pairs[0].shape)
    steps, total_weight = cells[:, 0].copy(), cells["weight"].sum(axis=1)
    # The error of a frame's position cancels between its two pairs, so the errors do not add up.
    steps["flow"] = (cells["weight"] * cells["flow"]).sum(axis=1) * (stride / (total_weight + TINY))
    steps["weight"], steps["change"] = total_weight / stride, cells["change"].sum(axis=1)
    return steps


def flow_and_weight(steps: Cells) -> tuple[Flow, Float32]:
    """Return the flow (m, c) of some steps, and its weight (m, c), which is never quite 0."""
    cells = steps.reshape(len(steps), -1)
    return cells["flow"].copy(), np.asarray(cells["weight"] + TINY, np.float32)


def affine_basis(grid: tuple[int, ...]) -> Float32:
    """Return 1, x and y (3, c) of the cells' centres. Both coordinates run from -1 to 1 across the frame."""
    x, y = np.meshgrid(np.linspace(-1, 1, grid[1]), np.linspace(-1, 1, grid[0]))
    return np.array([np.ones(x.size), x.ravel(), y.ravel()], np.float32)


def affine_flow(flow: Flow, weight: Float | Float32, grid: tuple[int, ...]) -> Flow:
    """Return the affine motion (m, c) that fits most of the weighted flow (m, c) in each step.

    This is iteratively reweighted least squares with Geman-McClure weights. It starts from the flow of the cell with
    which most others agree, in that step and in all, because a start from the mean would bridge two layers.
    """
    sample = sample_cells(weight.mean(axis=0) + TINY**2, CANDIDATES)
    candidates, candidate_weight = flow[:, sample], np.sqrt(weight[:, sample])
    agreement = robust_weight(np.abs(candidates[:, None] - candidates[..., None]), FIT_SCALE_PX)
    support = np.sum(candidate_weight[:, None] * agreement, axis=2)
    score = np.sqrt(candidate_weight * support) * support.mean(axis=0)
    basis, fitted = affine_basis(grid), np.take_along_axis(candidates, score.argmax(axis=1, keepdims=True), axis=1)
    for ridge in SLOPE_RIDGES:
        inlier_weight = weight * robust_weight(np.abs(flow - fitted), FIT_SCALE_PX) + TINY**2
        normal = np.tensordot(inlier_weight, basis[:, None] * basis, (1, 2))
        normal += normal[:, :1, :1] * np.diag([0, ridge, ridge])
        coefficients = np.linalg.solve(normal, (inlier_weight * flow @ basis.T)[..., None])[..., 0]
        fitted = np.asarray(coefficients @ basis, np.complex64)
    return fitted


def blur_cells(images: Float32) -> Float32:
    """Filter each image (m, rows, cols) with the binomial kernel of 3x3 taps."""
    padded = np.pad(images, ((0, 0), (1, 1), (1, 1)), "reflect")
    across = padded[..., :-2] + 2 * padded[..., 1:-1] + padded[..., 2:]
    return np.asarray((across[:, :-2] + 2 * across[:, 1:-1] + across[:, 2:]) / 16, np.float32)


def sample_cells(weight: Float | Float32, count: int) -> NDArray[np.intp]:
    """Return some cells that are spread evenly, in proportion to their weights (c,)."""
    cumulative_weight = np.cumsum(weight)
    return np.searchsorted(cumulative_weight, np.linspace(0, cumulative_weight[-1], 2 * count + 1)[1::2])
