"""A path of warps that another program has computed. It knows nothing of the camera's motion."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from typing import Literal, get_args

import numpy as np

from stabilize.core import MESH_NODES_MAX, Float, Float32, FrameGeometry, Timeline, WarpField
from stabilize.core.checks import require, require_all
from stabilize.geometry.crop import (
    CHUNK_FRAMES,
    border_points,
    edge_crop,
    edge_middles,
    fraction_outside,
    output_span,
    polygon_area,
)
from stabilize.geometry.grid import sample
from stabilize.geometry.similarity import Complex
from stabilize.geometry.warp import OFF_FRAME_UNITS
from stabilize.runtime import spool

type MeshBorder = Literal["crop", "black", "mirror", "blur"]  # filling would need the motion between frames


@dataclass(frozen=True, slots=True)
class MeshPath:
    """One warp field for each frame, as given to `path_from_warps`. It implements `SolvedPath`."""

    timeline: Timeline
    """Timestamps of the n frames."""
    geometry: FrameGeometry
    """Of each frame, and of the output."""
    nodes: Float32
    """(n, rows, cols, 2) where the nodes of a grid over the output lie in each input frame, in the unit frame."""
    border: MeshBorder = "black"
    """What the output shows beyond the frame; "crop" if no warp reaches there."""

    def __post_init__(self) -> None:
        shape = self.nodes.shape
        require(len(shape) == 4 and shape[::3] == (len(self.timeline), 2), "nodes must be (frames, rows, cols, 2)")
        require(2 <= min(shape[1:3]) <= max(shape[1:3]) <= MESH_NODES_MAX, "the mesh has too few or too many nodes")
        require(self.border in get_args(MeshBorder.__value__), "border must be crop, black, mirror or blur")
        for part in spool.chunks(len(self.nodes), self.nodes):
            require_all(np.abs(self.nodes[part]) <= OFF_FRAME_UNITS, "the nodes must be finite and near the frame")

    @property
    def notes(self) -> tuple[str, ...]:
        """There are none."""
        return ()

    @property
    def shots(self) -> tuple[slice, ...]:
        """One shot, because cuts are not known."""
        return (slice(0, len(self.timeline)),)

    @property
    def margin(self) -> tuple[int, int]:
        """The output is as large as the frame."""
        return 0, 0

    @property
    def width_share(self) -> Float:
        """(n,) retained fraction of the frame's width: the square root of that of its area."""
        outline = border_points(np.array(self.geometry.half_extent), MESH_NODES_MAX)
        return np.sqrt(self._of_sources(outline, polygon_area) / polygon_area(outline))

    @property
    def crop(self) -> Float:
        """(n,) fraction of the width that is cropped."""
        return 1 - self.width_share

    @property
    def filled(self) -> Float:
        """(n,) fraction of the output's area that lies outside its frame."""
        outline = border_points(output_span(self.geometry), MESH_NODES_MAX)
        return self._of_sources(outline, partial(fraction_outside, geometry=self.geometry))

    @property
    def edge_crop(self) -> Float:
        """(n, 4) fractions of the width or height that the warp crops at the left, right, top and bottom edge."""
        return self._of_sources(edge_middles(self.geometry), partial(edge_crop, geometry=self.geometry))

    def poses(self) -> tuple[Complex, Complex]:
        """Return the poses (n, 2) of a camera that stands still, twice, because its motion is not known."""
        still = np.tile(np.array([1, 0], complex), (len(self.timeline), 1))
        return still, still

    def resized(self, geometry: FrameGeometry) -> MeshPath:
        """Return the same path for another frame size."""
        return replace(self, geometry=geometry)

    def field(self, source: int, time_s: float) -> WarpField:
        """Return the warp of a frame. It is the same at any time, so frames are interpolated after their warps."""
        return WarpField(self.geometry.to_px(self.nodes[source].astype(np.float64)).astype(np.float32))

    def _of_sources(self, points: Float, measure: Callable[[Float], Float]) -> Float:
        """Apply a function to the sources (m, k, 2) of some points (k, 2) of the output, a few frames at a time."""
        parts = spool.chunks(len(self.nodes), self.nodes, size=CHUNK_FRAMES)
        return np.concatenate([measure(sample(self.nodes[part], points, self.geometry.half_extent)) for part in parts])
