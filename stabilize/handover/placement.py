"""Approximate each frame's warp by a transform (a similarity) and by a corner pin (a homography).

Most editors can move a frame only as a whole. Coordinates are in display orientation: x points right, y points down,
and angles are clockwise.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from stabilize.core import Float, StablePath
from stabilize.geometry.similarity import Complex, inverse, nearest_similarity
from stabilize.handover.maps import Size, identity_map, input_size, output_size, warp_map
from stabilize.motion.fitting.models import homography, transfer
from stabilize.runtime.progress import StageProgress

CORNER_NAMES = ("upper_left", "upper_right", "lower_left", "lower_right")
CORNERS = np.array([[0.0, 0], [1, 0], [0, 1], [1, 1]])


@dataclass(frozen=True, slots=True)
class Placement:
    """The transform and the corner pin that are nearest to the warp of each of n frames."""

    input_size: Size
    output_size: Size
    pixel_aspect: float
    """Width of a pixel in pixel heights."""
    transform: Complex
    """(n, 2) similarities from the input frame to the output frame, about their centres, in pixel heights."""
    corners_px: Float
    """(n, 4, 2) the corner pin: positions of the input's CORNERS, from the output's upper left corner."""
    crop_px: Float
    """(n, 4, 2) the inverse corner pin: positions of the output's CORNERS in the input frame."""
    transform_error_px: float
    """RMS distance of the transform from the warp, in input pixels."""
    pin_error_px: float
    """RMS distance of the corner pin from the warp, in input pixels."""

    @property
    def shift_px(self) -> Float:
        """The translation (n, 2) of the frame's centre, in pixels."""
        return np.column_stack([self.transform[:, 1].real / self.pixel_aspect, self.transform[:, 1].imag])

    @property
    def rotation_deg(self) -> Float:
        """The clockwise rotation (n,) about the centre, without jumps of 360 degrees."""
        return np.asarray(np.degrees(np.unwrap(np.angle(self.transform[:, 0]))))

    @property
    def scale(self) -> Float:
        """The scale factor (n,) about the centre."""
        return np.abs(self.transform[:, 0])


def fit_placement(path: StablePath, progress: StageProgress | None = None) -> Placement:
    """Fit a transform and a corner pin to the warp of each frame of a path, by least squares."""
    geometry, frames = path.geometry, len(path.timeline)
    size_in, size_out = input_size(path), output_size(path)
    aspect = 1 / geometry.pixel_aspect if geometry.lies_on_its_side else geometry.pixel_aspect
    output_nodes = identity_map(*warp_map(path, 0).shape[:2]).reshape(-1, 2)
    output_px = (output_nodes - 0.5) * size_out * (aspect, 1)  # a similarity needs centred, square pixels
    crop_pose, squared_errors = np.zeros((frames, 2), np.complex128), np.zeros(2)
    corners, crop = np.zeros((2, frames, 4, 2))
    for frame in range(frames):
        input_nodes = warp_map(path, frame).reshape(-1, 2)
        input_px = (input_nodes - 0.5) * size_in * (aspect, 1)
        pose, transform_residual_px = nearest_similarity(input_px[None], output_px)
        crop_pose[frame] = pose[0]

        H_input_output = homography(output_nodes, input_nodes, np.ones(len(output_nodes)))
        H_output_input = np.asarray(np.linalg.pinv(H_input_output), np.float64)
        crop[frame], corners[frame] = transfer(H_input_output, CORNERS), transfer(H_output_input, CORNERS)
        pin_residual_px = (transfer(H_input_output, output_nodes) - input_nodes) * size_in

        squared_errors += np.sum(np.abs(transform_residual_px) ** 2), np.sum(pin_residual_px**2)
        if progress:
            progress("fit", frame + 1, frames)
    errors_px = np.sqrt(squared_errors / (frames * len(output_nodes))).tolist()
    return Placement(size_in, size_out, aspect, inverse(crop_pose), corners * size_out, crop * size_in, *errors_px)
