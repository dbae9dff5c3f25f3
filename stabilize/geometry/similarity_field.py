"""The warp field of a crop pose and a wobble. Filling a border needs one for each neighbour of every frame."""

from __future__ import annotations

import numpy as np

from stabilize import kernels
from stabilize.core import Float16, FrameGeometry, WarpField
from stabilize.geometry.similarity import Complex
from stabilize.geometry.warp import Margin, node_counts, nodes_for, output_nodes


def compiled_similarity_field(pose: Complex, wobble: Float16, geometry: FrameGeometry, margin: Margin) -> WarpField:
    """Map the `output_nodes` by a pose (2,), and add a frame's wobble (1, rows, cols, 2). This needs the kernels."""
    grid = geometry, margin, nodes_for(wobble)
    source_px = np.empty((*node_counts(*grid), 2), np.float32)
    rotation_scale, shift = pose.tolist()
    kernels.compiled.similarity_field(
        wobble.astype(np.float64, order="C").reshape(1, -1),
        output_nodes(*grid).reshape(1, -1),
        source_px.reshape(1, -1),
        wobble.shape[2],
        geometry.half_extent,
        (rotation_scale.real, rotation_scale.imag, shift.real, shift.imag),
        (geometry.half_long_px / geometry.pixel_aspect, geometry.half_long_px),
        ((geometry.width - 1) / 2, (geometry.height - 1) / 2),
    )
    return WarpField(source_px)
