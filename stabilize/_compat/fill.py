"""The released forms of the functions that compare a neighbour with a frame, which sampled the neighbour themselves."""

from __future__ import annotations

from stabilize.core import Float32
from stabilize.rendering.fill.layers import Placement, Tolerance, compare_images, luma_at_nodes
from stabilize.rendering.fill.lighting import chroma_at_nodes, estimate_tint


def compare_neighbour(
    neighbour: Placement, own: Placement, own_luma: Float32, tolerance: Tolerance
) -> tuple[Float32, Float32]:
    """Return the results of `compare_images` for a placed neighbour."""
    return compare_images(own_luma, luma_at_nodes(neighbour), own.seen * neighbour.seen, tolerance)


def measure_tint(neighbour: Placement, own: Placement, own_chroma: Float32, confidence: Float32) -> Float32 | None:
    """Return the result of `estimate_tint` for a placed neighbour."""
    return estimate_tint(own_chroma - chroma_at_nodes(neighbour), own.seen * neighbour.seen * confidence)
