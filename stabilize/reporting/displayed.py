"""The motion and the crop of a path along the axes of the displayed frame, that is, after the display rotation."""

import numpy as np

from stabilize.core import Float, FrameGeometry
from stabilize.geometry.smoothing import running_sum
from stabilize.path.measure import SolvedPath, path_steps

EDGES = ("left", "right", "top", "bottom")


def unit_to_displayed_px(geometry: FrameGeometry) -> complex:
    """Return the factor that converts a vector x + iy of the unit frame to displayed pixels."""
    return geometry.half_long_px * 1j ** ((geometry.rotation or 0) // 90)


def scene_motion(path: SolvedPath, which: int) -> Float:
    """Return the accumulated image motion (n, 3) of the input (`which` = 0) or the output (1), as displayed.

    The columns are px to the right, px down and degrees clockwise.
    """
    steps = path_steps(path.poses()[which])
    steps[[shot.start - 1 for shot in path.shots if shot.start], :] = (1, 0)  # across cuts
    shift = running_sum(steps[:, 1]) * unit_to_displayed_px(path.geometry)
    return np.stack([shift.real, shift.imag, np.degrees(running_sum(np.angle(steps[:, 0])))], axis=1)


def displayed_edge_crop(path: SolvedPath) -> Float:
    """Return the fractions (n, 4) of the displayed width or height that are cropped at the `EDGES`."""
    left, right, top, bottom = path.edge_crop.T
    for _ in range((path.geometry.rotation or 0) // 90):
        left, right, top, bottom = bottom, top, left, right
    return np.column_stack([left, right, top, bottom])
