"""Directions on the sphere, and their positions in an equirectangular frame.

The axes are those of a camera that looks at the centre of the frame: x right, y down, z forward. Longitude runs from
-pi at the left edge to pi at the right one, and latitude from -pi/2 at the top to pi/2 at the bottom.
"""

import numpy as np

from stabilize.core import Float

UP = np.array([0.0, -1.0, 0.0])  # the direction of the frame's top row
FULL_ANGLES_RAD = np.array([2 * np.pi, np.pi])  # longitude and latitude from edge to edge


def rays_at(angles: Float) -> Float:
    """Return the unit vectors (..., 3) at longitudes and latitudes (..., 2), in radians."""
    longitude, latitude = np.moveaxis(angles, -1, 0)
    radius = np.cos(latitude)
    return np.stack([radius * np.sin(longitude), np.sin(latitude), radius * np.cos(longitude)], axis=-1)


def angles_of(rays: Float) -> Float:
    """Return the longitudes and latitudes (..., 2) of vectors (..., 3), in radians."""
    x, y, z = np.moveaxis(rays, -1, 0)
    return np.stack([np.arctan2(x, z), np.arctan2(y, np.hypot(x, z))], axis=-1)


def equirect_rays(points_px: Float, size: tuple[int, int]) -> Float:
    """Return the unit vectors (..., 3) through pixels (..., 2) of a frame of this (width, height)."""
    return rays_at(((points_px + 0.5) / size - 0.5) * FULL_ANGLES_RAD)


def equirect_points(rays: Float, size: tuple[int, int]) -> Float:
    """Return the pixels (..., 2) at which a frame of this (width, height) shows vectors (..., 3)."""
    return np.asarray((angles_of(rays) / FULL_ANGLES_RAD + 0.5) * size - 0.5)
