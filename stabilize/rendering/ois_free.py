"""A path that undoes only the image shift of optical image stabilisation (OIS)."""

from dataclasses import dataclass, replace
from functools import partial

import numpy as np

from stabilize.core import Float, FrameGeometry, Timeline, WarpField
from stabilize.geometry.grid import node_positions
from stabilize.geometry.rotation import BANDS, SHUTTER_ITERATIONS, CameraRotation, interpolate_lines, rotate_rays
from stabilize.settings import Border


@dataclass(frozen=True, slots=True)
class OisFreePath:
    """A `StablePath` that shows each frame as if the lens had stayed at its centre, without zoom."""

    timeline: Timeline
    geometry: FrameGeometry
    shots: tuple[slice, ...]
    camera: CameraRotation
    """The lens, and the shift and rotation at each scan line."""
    margin: tuple[int, int] = (0, 0)
    border: Border = "black"

    @property
    def width_share(self) -> Float:
        """(n,) ones, because nothing is cropped."""
        return np.ones(len(self.timeline))

    def resized(self, geometry: FrameGeometry) -> OisFreePath:
        """Return the same path for a scaled version of the video."""
        return replace(self, geometry=geometry)

    def field(self, source: int, time_s: float) -> WarpField:
        """Return the backward map of an input frame. It does not depend on the output time."""
        lens = self.camera.lens
        at_lines = partial(
            interpolate_lines, self.camera, self.camera.line_turn[source, None], self.camera.line_shift[source, None]
        )
        nodes = node_positions(BANDS, BANDS, self.geometry.half_extent).reshape(1, -1, 2)
        rays, (node_rotvec, _) = lens.rays(nodes), at_lines(nodes)
        # A point has the shift of the line on which it was recorded, and that line depends on the shift. It was
        # exposed at another time than the point's line without OIS, so the camera has also rotated a little.
        recorded = nodes
        for _ in range(SHUTTER_ITERATIONS):
            rotvec, shift = at_lines(recorded)
            rotated_rays = rotate_rays(rotvec - node_rotvec, rays)
            rotation_shift = np.nan_to_num(lens.points(rotated_rays) - lens.points(rays))  # 0 outside the lens model
            recorded = nodes + rotation_shift + shift
        return WarpField(self.geometry.to_px(recorded).reshape(BANDS, BANDS, 2).astype(np.float32))
