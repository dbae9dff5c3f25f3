"""The backward map from output pixels to source pixels, which is all that a renderer needs to warp a frame."""

from dataclasses import dataclass

import numpy as np

from stabilize.core.arrays import Float, Float32
from stabilize.core.checks import require, require_all


def field_nodes(count: int, length: int) -> Float:
    """Return the pixel coordinates of `count` WarpField nodes that span `length` output pixels from edge to edge.

    The centre of the first pixel is 0.
    """
    return np.asarray(np.linspace(-0.5, length - 0.5, count))


@dataclass(frozen=True, slots=True)
class WarpField:
    """The backward map of one frame, from output pixels to source pixels.

    It is sampled on a regular grid that spans the output from edge to edge, and interpolated bilinearly.
    """

    source_px: Float32
    """(rows, cols, 2) luma pixel coordinates (x, y) in the source."""

    def __post_init__(self) -> None:
        require(self.source_px.ndim == 3 and self.source_px.shape[2] == 2, "source_px must be (rows, cols, 2)")
        require(min(self.source_px.shape[:2]) >= 2, "a field needs at least two nodes along either side")
        require_all(np.isfinite(self.source_px), "a field must be finite")


@dataclass(frozen=True, slots=True)
class SphereField(WarpField):
    """The backward map between equirectangular frames.

    Its nodes are exact, but cannot be interpolated across the seam or near a pole, so the renderer uses the rotation.
    """

    R_source_output: Float
    """(3, 3) maps a direction in the output to that in the source, in the axes of `geometry.sphere`."""
