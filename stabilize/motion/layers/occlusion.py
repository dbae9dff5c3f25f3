"""Tell which of two layers is in front: the border between them moves with the front one (Thompson et al. 1985).

The map of the layers is treated as an image. Its change over time is explained by its gradient, as in optical flow,
with one unknown: whether the border follows the path of the first layer or that of the second.
"""

from __future__ import annotations

import cv2
import numpy as np

from stabilize.core import Float32
from stabilize.geometry.similarity import Complex
from stabilize.motion.layers.flow_block import affine_basis
from stabilize.motion.tracking.corners import CELL_PX

PRIOR_WEIGHT = 0.1  # of "unknown", in the units of the sum of squared changes of the map
# A cell keeps its track until the border has covered it, so the border seems slower than it is. Measured with mounts.
SLOWER_LAYER_BIAS = 0.4
SOLID_SIGMA = 1 / 32  # of the blur, as a fraction of the long side
SOLIDITIES = 0.55, 0.75  # between which the layers change from interleaved to solid


def measure_occlusion(
    in_first: Float32, weight: Float32, motions: tuple[Complex, Complex], grid: tuple[int, int]
) -> tuple[float, float]:
    """Return which layer is in front, and whether the layers have a border at all.

    Args:
        in_first: (m, c) probability that a cell shows the first layer in a step.
        weight: (m, c) how well that is known.
        motions: (m, 3) coefficients of each layer's flow in the `affine_basis`, in pixels.
        grid: Rows and columns of cells.

    Returns:
        first_in_front: 1 if the border moves with the first layer, -1 if it moves with the second, and 0 if unknown.
        interleaved: From 0 for two solid regions to 1 for layers that are mixed all over, as with drops or a net.
    """
    cell_weight = weight.sum(axis=0) + 1e-6
    mean_map = (weight * in_first).sum(axis=0) / cell_weight
    down, across = np.gradient(_blur(mean_map, cell_weight, grid, 0.5), CELL_PX)
    # The change (3, c) of the map by each coefficient of a displacement, as the real part of their product.
    sensitivity = (-affine_basis(grid) * (across - 1j * down).ravel()).astype(np.complex64)

    def predicted_change(motion: Complex) -> Float32:
        change = ((np.cumsum(motion, axis=0) - motion).astype(np.complex64) @ sensitivity).real
        return np.asarray(change - (weight * change).sum(axis=0) / cell_weight)

    first, second = motions
    unexplained = in_first - mean_map - predicted_change((first + second) / 2)
    half_difference = predicted_change((first - second) / 2)
    weighted_difference = weight * half_difference
    information = np.vdot(weighted_difference, half_difference)
    bias = SLOWER_LAYER_BIAS * np.sign(np.abs(second[:, 0]).sum() - np.abs(first[:, 0]).sum())
    slope = (np.vdot(weighted_difference, unexplained) - bias * information) / (information + PRIOR_WEIGHT)
    is_solid = float(np.interp(_solidity(mean_map, cell_weight, grid), SOLIDITIES, (0, 1)))
    return float(np.clip(slope, -1, 1)) * is_solid, 1 - is_solid


def _solidity(layer_map: Float32, weight: Float32, grid: tuple[int, int]) -> float:
    """Return the fraction of a map's variance that survives a slight blur."""
    centred = layer_map - weight @ layer_map / weight.sum()
    blurred = _blur(centred, weight, grid, max(max(grid) * SOLID_SIGMA, 0.6)).ravel()
    return float(weight @ blurred**2 / (weight @ centred**2 + 1e-9))


def _blur(values: Float32, weight: Float32, grid: tuple[int, int], sigma_cells: float) -> Float32:
    """Return the local mean (rows, cols) of values (c,) with positive weights (c,)."""
    weighted, total = (cv2.GaussianBlur(one.reshape(grid), (0, 0), sigma_cells) for one in (values * weight, weight))
    return np.asarray(weighted / total, np.float32)
