"""Where each filmed frame lies in the steady picture, for programs that move a picture as a whole.

All is of pictures as a player shows them: x to the right, y down, angles clockwise.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from stabilize.core import Float, StablePath
from stabilize.fields.similarity import Complex, inverse, nearest_similarity
from stabilize.handover.maps import Size, filmed_size, identity_map, steady_map, steady_size
from stabilize.motion.fitting.models import homography, transfer
from stabilize.runtime.progress import StageProgress

CORNER_NAMES = ("upper_left", "upper_right", "lower_left", "lower_right")
CORNERS = np.array([[0.0, 0], [1, 0], [0, 1], [1, 1]])


@dataclass(frozen=True, slots=True)
class Placement:
    """The transform and the corner pin that are nearest to the warp of each of n frames."""

    filmed_size: Size
    steady_size: Size
    pixel_aspect: float
    """Width of a pixel in pixel heights."""
    transform: Complex
    """(n, 2) similarities from the filmed picture to the steady one, about their centres, in pixel heights."""
    corners_px: Float
    """(n, 4, 2) where the CORNERS of the filmed picture go, from the upper left corner of the steady one."""
    crop_px: Float
    """(n, 4, 2) where the CORNERS of the steady picture come from, by the same corner pin."""
    transform_error_px: float
    """RMS distance of the transform from the warp, in the filmed picture."""
    pin_error_px: float
    """The same of the corner pin."""

    @property
    def shift_px(self) -> Float:
        """(n, 2) of the centre."""
        return np.column_stack([self.transform[:, 1].real / self.pixel_aspect, self.transform[:, 1].imag])

    @property
    def rotation_deg(self) -> Float:
        """(n,) about the centre."""
        return np.asarray(np.degrees(np.unwrap(np.angle(self.transform[:, 0]))))

    @property
    def scale(self) -> Float:
        """(n,) about the centre."""
        return np.abs(self.transform[:, 0])


def place(path: StablePath, progress: StageProgress | None = None) -> Placement:
    """Fit both to the field of each frame, by least squares."""
    geometry, frames, filmed, steady = path.geometry, len(path.timeline), filmed_size(path), steady_size(path)
    aspect = 1 / geometry.pixel_aspect if geometry.lies_on_its_side else geometry.pixel_aspect
    nodes = identity_map(*steady_map(path, 0).shape[:2]).reshape(-1, 2)
    square_nodes = (nodes - 0.5) * steady * (aspect, 1)
    crop_pose, squares = np.zeros((frames, 2), np.complex128), np.zeros(2)
    corners, crop = np.zeros((2, frames, 4, 2))
    for frame in range(frames):
        found = steady_map(path, frame).reshape(-1, 2)
        pose, left = nearest_similarity((found[None] - 0.5) * filmed * (aspect, 1), square_nodes)
        H_filmed_steady = homography(nodes, found, np.ones(len(nodes)))
        crop_pose[frame], crop[frame] = pose[0], transfer(H_filmed_steady, CORNERS)
        corners[frame] = transfer(np.asarray(np.linalg.pinv(H_filmed_steady), np.float64), CORNERS)
        squares += np.sum(np.abs(left) ** 2), np.sum(((transfer(H_filmed_steady, nodes) - found) * filmed) ** 2)
        if progress:
            progress("fit", frame + 1, frames)
    errors_px = np.sqrt(squares / (frames * len(nodes))).tolist()
    return Placement(filmed, steady, aspect, inverse(crop_pose), corners * steady, crop * filmed, *errors_px)
