"""A path that undoes only the image shift of optical image stabilisation (OIS)."""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import Float, FrameGeometry, Timeline, WarpField
from stabilize.geometry.grid import node_positions
from stabilize.geometry.rotation import BANDS, SHUTTER_ITERATIONS, CameraRotation, rotate_rays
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
        lens, line_rotvec, line_shift = self.camera.lens, self.camera.line_turn[source], self.camera.line_shift[source]
        nodes = node_positions(BANDS, BANDS, self.geometry.half_extent).reshape(-1, 2)
        rays, node_rotvec = lens.rays(nodes), self._at_lines(line_rotvec, nodes)
        # A point has the shift of the line on which it was recorded, and that line depends on the shift. It was
        # exposed at another time than the point's line without OIS, so the camera has also rotated a little.
        recorded = nodes
        for _ in range(SHUTTER_ITERATIONS):
            rotated_rays = rotate_rays(self._at_lines(line_rotvec, recorded) - node_rotvec, rays)
            rotation_shift = np.nan_to_num(lens.points(rotated_rays) - lens.points(rays))  # 0 outside the lens model
            recorded = nodes + rotation_shift + self._at_lines(line_shift, recorded)
        return WarpField(self.geometry.to_px(recorded).reshape(BANDS, BANDS, 2).astype(np.float32))

    def _at_lines(self, band_values: Float, points: Float) -> Float:
        """Interpolate values (BANDS, d) at the scan lines of points (k, 2) in the unit frame, giving (k, d)."""
        axis = 0 if self.camera.by_columns else 1
        band_positions = np.linspace(-1, 1, BANDS) * self.geometry.half_extent[axis]
        return np.column_stack([np.interp(points[:, axis], band_positions, values) for values in band_values.T])
