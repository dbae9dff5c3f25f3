"""What one similarity does not show: the swim of the output, and the curvature of the warps. Read them together.

A warp that follows parallax lowers the swim, and pays with curvature.
"""

import cv2
import numpy as np

from stabilize.metrics.robust.cells import CELL_COUNT
from stabilize.metrics.robust.common_motion import fit_common_motion
from stabilize.metrics.robust.swim import rms_swim, swim_squares


def swim(start: np.ndarray, end: np.ndarray, size: tuple[int, int], fps: float) -> float:
    """Return the score "swim" of `stabilize metrics`; NaN if it cannot be measured.

    `start` and `end` (m, k) are the tracks of consecutive pairs, as x + iy from the output's centre, or NaN.
    """
    t_s, cells = np.arange(len(start) + 1) / fps, _one_track_per_cell(start, end, size)
    step = fit_common_motion(t_s, cells, np.zeros(len(start), bool), size).step
    value = rms_swim(swim_squares(t_s, cells, step, size)[:, 0])
    return np.nan if value is None else value


def _one_track_per_cell(start: np.ndarray, end: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Return the first track in each cell of a grid, as the `CellTracks` of the metrics."""
    columns, rows = np.ceil(np.array(size) * np.sqrt(CELL_COUNT / np.prod(size))).astype(int)
    pair, track = np.nonzero(np.isfinite(start + end))
    point, moved = start[pair, track] + complex(*size) / 2, (end - start)[pair, track]
    cell = (point.imag * rows // size[1] * columns + point.real * columns // size[0]).astype(int)
    slots, first = np.unique(pair * rows * columns + cell, return_index=True)
    cells = np.zeros((len(start) * rows * columns, 5), np.float16)
    cells[slots] = np.column_stack([point.real - 0.5, point.imag - 0.5, moved.real, moved.imag, np.ones(len(pair))])[
        first
    ]
    return cells.reshape(len(start), -1, 5)


def curvature(source_px: np.ndarray) -> float:
    """Return the RMS distance of backward maps (n, rows, cols, 2) from their nearest homographies, in input px.

    A homography keeps lines straight, so a change of perspective does not count.
    """
    rows, cols = source_px.shape[1:3]
    nodes = np.dstack(np.meshgrid(np.linspace(-1, 1, cols), np.linspace(-1, 1, rows))).reshape(-1, 1, 2)
    sources = source_px.reshape(len(source_px), -1, 1, 2).astype(float)
    errors = [cv2.perspectiveTransform(nodes, cv2.findHomography(nodes, one)[0]) - one for one in sources]
    return float(np.sqrt(np.square(errors).sum(axis=-1).mean()))
