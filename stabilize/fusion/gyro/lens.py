"""Adapt a lens model of `stabilize.gyro`, which works in pixels, to the unit frame, and serialise it for path files."""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

import numpy as np

from stabilize.core import Float, FrameGeometry
from stabilize.gyro.errors import LensError
from stabilize.gyro.lens import Lens, project, simple_lens, unproject

# Inverting a distortion takes milliseconds, and online fusion asks for the rays of the same mesh nodes in every frame.
CACHED_POINTS_MAX = 1000


@dataclass(frozen=True, slots=True)
class UnitFrameLens:
    """A lens that maps between points of the unit frame and rays in camera axes; a `geometry.rotation.UnitLens`."""

    lens: Lens
    """Lens of the frame in square pixels."""
    half_long_px: float
    """Half the long side of the frame."""

    @property
    def focal(self) -> float:
        """Focal length in units, at the centre of the frame."""
        return float(self.lens.K[0, 0]) / self.half_long_px

    def rays(self, points: Float) -> Float:
        """Unproject points (..., 2) to unit rays (..., 3); NaN for points outside the lens's image circle."""
        lens, points_px = self.lens, points * self.half_long_px + self._centre_px
        if points_px.size > 2 * CACHED_POINTS_MAX:
            return unproject(lens, points_px)
        numbers = (np.asarray(one, np.float64).tobytes() for one in (lens.K, lens.coefficients, points_px))
        return _cached_rays(lens.width, lens.height, lens.model, *numbers).reshape(*points_px.shape[:-1], 3).copy()

    def points(self, rays: Float) -> Float:
        """Project rays (..., 3) to points (..., 2); NaN for rays outside the lens's field of view."""
        return np.asarray((project(self.lens, rays) - self._centre_px) / self.half_long_px)

    def facts(self) -> dict[str, Any]:
        """Serialise the frame size, distortion model, camera matrix and coefficients to JSON values."""
        lens = self.lens
        numbers = {"K": lens.K.tolist(), "coefficients": list(lens.coefficients)}
        return {"width": lens.width, "height": lens.height, "model": lens.model} | numbers

    @property
    def _centre_px(self) -> Float:
        return np.array([(self.lens.width - 1) / 2, (self.lens.height - 1) / 2])


@lru_cache(8)
def _cached_rays(  # noqa: PLR0917
    width: int, height: int, model: str, K: bytes, coefficients: bytes, points_px: bytes
) -> Float:
    """Return the rays (k, 3) of k points. The arrays are given as bytes of float64, which can be hashed."""
    lens = Lens(width, height, np.frombuffer(K).reshape(3, 3), model, tuple(np.frombuffer(coefficients).tolist()))
    return unproject(lens, np.frombuffer(points_px).reshape(-1, 2))


def lens_from_json(facts: Mapping[str, Any], geometry: FrameGeometry) -> UnitFrameLens:
    """Rebuild a lens from the JSON values of `UnitFrameLens.facts`. Raises ValueError if they are invalid."""
    K = np.array(facts["K"], np.float64)
    coefficients = tuple(float(value) for value in facts["coefficients"])
    try:
        lens = Lens(facts["width"], facts["height"], K, str(facts["model"]), coefficients)
    except LensError as error:
        raise ValueError(str(error)) from error
    return UnitFrameLens(lens, geometry.half_long_px)


def pinhole(geometry: FrameGeometry, focal_units: float) -> UnitFrameLens:
    """Return a lens without distortion, given its focal length in units of half the frame's long side."""
    lens = simple_lens(*size_in_square_pixels(geometry), focal_units * geometry.half_long_px)
    return UnitFrameLens(lens, geometry.half_long_px)


def size_in_square_pixels(geometry: FrameGeometry) -> tuple[int, int]:
    """Return the frame's width and height after anamorphic pixels are stretched to squares."""
    return max(round(geometry.width * geometry.pixel_aspect), 1), geometry.height
