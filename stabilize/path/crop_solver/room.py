"""Where the output window may be. Every border is a case of one rule.

The window may leave its frame up to a limit, and pays for each unit by which it does. A plain crop has the limit 0. A
crop that borrows has what neighbouring frames reliably show (`path.strips`). A filled border has `max_fill`, at a low
price, and its scale is fixed.

A *reach* (n, 4) is a distance from the frame's centre to the right, bottom, left and top.
A *flare* (n, 4, 3) is added to the limit of each side at its left or upper end, its middle and its other end, because a
rolled window leaves the frame at one corner only.
"""

from dataclasses import dataclass

import numpy as np

from stabilize.core import CameraPath, Float, FrameGeometry
from stabilize.geometry.crop import border_points, extents, half_span, outline_extents, output_span
from stabilize.geometry.turn import apply_turns
from stabilize.geometry.warp import Margin
from stabilize.path.crop_solver.parameters import ObjectiveParameters
from stabilize.path.parameters import DEFAULT_PARAMETERS
from stabilize.settings import PathConfig
from stabilize.settings.keyframes import values_at

# Space kept free at each side of the frame (0.13 px of 640), because the warp is checked only at sample points.
SAFETY_UNITS = 4e-4
CORNERS = border_points(np.ones(2), 2)


@dataclass(frozen=True, slots=True)
class Room:
    """The limits of the window in a video of n frames, apart from the strips that it may borrow."""

    frame: Float
    """(4,) reach of the frame."""
    beyond: Float
    """(4,) how much further the window may reach, whatever its neighbours show."""
    price: float
    """Cost of leaving the frame, over that of the crop which would avoid it."""
    scale_min: Float
    """(n,) the user's limit on the scale."""
    is_scale_fixed: bool
    """Whether the scale is always 1. The limit then concerns only the crop pose, since no zoom could absorb wobble."""
    window: Margin
    """Pixels (x, y) by which the output exceeds the frame on each side."""

    def centre_range(self, geometry: FrameGeometry) -> Float:
        """Return how far (n, 2) the centre of the smallest window can be from the frame's, without roll and wobble."""
        return np.asarray((self.frame + self.beyond)[:2] - np.outer(self.scale_min, output_span(geometry, self.window)))

    def corners(self, camera: CameraPath, pose: Float, frames: slice) -> Float:
        """Return the window's corners (m, 4, 2) at the crop poses (m, 4) of some frames, without the wobble."""
        lens = None if self.is_scale_fixed or camera.lens is None else camera.lens[frames]
        return apply_turns(CORNERS * output_span(camera.geometry, self.window), pose, lens)

    def reached(self, camera: CameraPath, pose: Float, frames: slice, flare: Float | None = None) -> Float:
        """Return the reach (m, 4) of the window with the wobble, less a flare."""
        if self.is_scale_fixed:
            return extents(self.corners(camera, pose, frames))
        return outline_extents(camera, pose, frames, self.window, flare)

    def margin(self, camera: CameraPath, pose: Float, frames: slice) -> Float:
        """Return what the wobble adds to the reach (m, 4) of the corners."""
        return self.reached(camera, pose, frames) - extents(self.corners(camera, pose, frames))


def room_of(
    camera: CameraPath,
    config: PathConfig,
    window: Margin,
    parameters: ObjectiveParameters = DEFAULT_PARAMETERS.objective,
) -> Room:
    """Return the room that the settings give the window."""
    frame, time_s = np.tile(half_span(camera.geometry), 2), camera.timeline.time_s
    if config.output_border == "crop":
        return Room(frame, 0 * frame, parameters.borrow_price, 1 - values_at(config.max_crop, time_s), False, window)
    beyond = np.maximum(2 * config.max_fill * frame, 3 * SAFETY_UNITS)  # so that the whole frame always fits
    return Room(frame, beyond, parameters.fill_price, np.ones(len(time_s)), True, window)
