"""Show frames and points of the unit frame in a panel: upright, in square pixels, and with any black bars."""

from dataclasses import dataclass, replace
from functools import cache
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, FrameGeometry, UInt8
from stabilize.video.decode.downscale import downscale_plane
from stabilize.video.frame import Frame, PixelLayout, Plane
from stabilize.video.metadata.colour import MATRIX_CODES, Colour
from stabilize.video.ycbcr import samples_from_rgb

type Size = tuple[int, int]  # (width, height) in px
# The matrix with which a video's own is shown. As in FFmpeg, BT.601 applies to all others and to untagged video.
SHOWN_MATRICES = {"bt709": "bt709", "bt2020nc": "bt2020nc", "bt2020c": "bt2020nc"}
ROTATIONS = {90: cv2.ROTATE_90_CLOCKWISE, 180: cv2.ROTATE_180, 270: cv2.ROTATE_90_COUNTERCLOCKWISE}


def upright_image(image: NDArray[Any], rotation: int | None) -> NDArray[Any]:
    """Apply the display rotation, in degrees clockwise, to a stored image."""
    return np.asarray(cv2.rotate(image, ROTATIONS[rotation])) if rotation else image


def upright_vectors(vectors: NDArray[Any], rotation: int | None) -> NDArray[Any]:
    """Apply the display rotation to vectors (..., 2)."""
    for _ in range((rotation or 0) // 90):
        vectors = np.stack([-vectors[..., 1], vectors[..., 0]], axis=-1)
    return vectors


@dataclass(frozen=True, slots=True)
class Viewport:
    """The image area of a panel."""

    geometry: FrameGeometry
    """Geometry of the frames that it shows."""
    size: Size
    """The size at which it shows a whole frame."""

    @classmethod
    def within(cls, geometry: FrameGeometry, limit: Size) -> Viewport:
        """Return the largest viewport with even sides that fits into an even size."""
        width, height = geometry.displayed_size
        scale = min(limit[0] / width, limit[1] / height)
        return cls(geometry, (2 * max(round(width * scale / 2), 1), 2 * max(round(height * scale / 2), 1)))

    def to_px(self, points_unit: NDArray[Any]) -> Float:
        """Map points (..., 2) of the unit frame to pixels of the panel."""
        whole = self.geometry.whole
        stored_px = self.geometry.to_px(points_unit) + self.geometry.bars.sides[:2]
        from_centre = (stored_px + 0.5) / (whole.width, whole.height) - 0.5
        return np.asarray((upright_vectors(from_centre, whole.rotation) + 0.5) * self.size - 0.5)

    @property
    def active_area(self) -> tuple[slice, slice]:
        """The rows and columns of the panel that lie inside the black bars."""
        edges = np.sort(self.to_px(np.outer([-1, 1], self.geometry.half_extent)) + 0.5, axis=0)
        (left, top), (right, bottom) = np.rint(edges).astype(int).tolist()
        return slice(min(top, self.size[1] - 1), max(bottom, top + 1)), slice(
            min(left, self.size[0] - 1), max(right, left + 1)
        )

    def spread(self, values: UInt8, interpolation: int = cv2.INTER_NEAREST_EXACT) -> UInt8:
        """Enlarge a stored image or grid of the active area to that area of the panel; the bars are 0."""
        rows, cols = self.active_area
        image = np.zeros((*self.size[::-1], *values.shape[2:]), np.uint8)
        area_size = cols.stop - cols.start, rows.stop - rows.start
        upright = upright_image(values, self.geometry.rotation)
        image[rows, cols] = cv2.resize(upright, area_size, interpolation=interpolation)
        return image

    def rgb(self, frame: Frame, colour: Colour) -> UInt8:
        """Return a whole frame as an RGB image (height, width, 3) of the panel."""
        stored_size = self.size[::-1] if self.geometry.lies_on_its_side else self.size
        luma, *chroma = (_resized(plane, stored_size) for plane in frame.planes[:3])
        matrix = _yuv_to_rgb(frame.layout, colour)
        if not chroma:
            chroma = [np.full_like(luma, frame.layout.neutral)] * 2
        # Unlike swscale's exact conversion, this one saturates at colours far outside the gamut, and it is faster.
        image = cv2.transform(cv2.merge([luma, *chroma]), matrix)
        return upright_image(image if image.dtype == np.uint8 else cv2.convertScaleAbs(image), self.geometry.rotation)


def _resized(plane: Plane, size: Size) -> Plane:
    """Resize a plane, by area averaging only where linear interpolation would skip pixels."""
    if plane.shape[1] < 2 * size[0] and plane.shape[0] < 2 * size[1]:
        return np.asarray(cv2.resize(plane, size))
    return downscale_plane(plane, size) if plane.ndim == 2 else cv2.resize(plane, size, interpolation=cv2.INTER_AREA)


@cache
def _yuv_to_rgb(layout: PixelLayout, colour: Colour) -> Float:
    """Return the affine map (3, 4) from samples in their stored order to 8-bit RGB levels."""
    matrix = MATRIX_CODES[SHOWN_MATRICES.get(colour.matrix_name, "smpte170m")]
    rgb_from_samples = 255 * np.linalg.inv(samples_from_rgb(replace(colour, matrix=matrix), 8))[:3]
    rgb_from_samples[:, :3] = rgb_from_samples[:, layout.component_order] / (1 << layout.bits + layout.lsb_shift - 8)
    return np.asarray(rgb_from_samples, np.float64)
