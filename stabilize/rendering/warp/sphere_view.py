"""Warp a sphere into the flat view of `--view`."""

import cv2
import numpy as np

from stabilize.core import Float, WarpField
from stabilize.core.warp_field import SphereField
from stabilize.geometry.sphere import equirect_points
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.sphere import ViewField
from stabilize.settings.view import View
from stabilize.video.frame import Frame
from stabilize.video.metadata.side_data import Pose

CORNERS = np.array([[[-1, -1, 1], [1, -1, 1]], [[-1, 1, 1], [1, 1, 1]]])  # of a view, at a distance of 1


def view_rotation(view: View | None, pose_deg: Pose) -> Float:
    """Return R_sphere_view (3, 3); without a view, the identity.

    The view's angles refer to the sphere as it is displayed: rotated by its pose (FFmpeg's AVSphericalMapping).
    """
    if view is None:
        return np.eye(3)
    R_display_sphere, R_display_view = _rotation(*pose_deg), _rotation(view.yaw_deg, view.pitch_deg, 0)
    return np.asarray(R_display_sphere.T @ R_display_view)


def _rotation(yaw_deg: float, pitch_deg: float, roll_deg: float) -> Float:
    """Return the rotation (3, 3) that moves the front to the right, then upwards, and then tilts it clockwise."""
    pitch, yaw, roll = (cv2.Rodrigues(vector)[0] for vector in np.diag(np.radians([pitch_deg, yaw_deg, roll_deg])))
    return np.asarray(yaw @ pitch @ roll, np.float64)


def view_field(
    view: View, pose_deg: Pose, R_source_sphere: Float, source_size: tuple[int, int], size: tuple[int, int]
) -> ViewField:
    """Return the warp into a view with square pixels. Both sizes are (width, height)."""
    R_source_view = R_source_sphere @ view_rotation(view, pose_deg)
    half_extent = view.half_width, view.half_width * size[1] / size[0]
    corners_px = equirect_points((CORNERS * (*half_extent, 1)) @ R_source_view.T, source_size)
    return ViewField(corners_px.astype(np.float32), R_source_view, half_extent)


def with_view(warp: Warp, view: View | None, pose_deg: Pose) -> Warp:
    """Return a warp that writes the view, if there is one, in place of the whole rotated sphere."""
    if view is None:
        return warp

    def warp_view(source: Frame, field: WarpField, out: Frame) -> None:
        assert isinstance(field, SphereField)
        warp(source, view_field(view, pose_deg, field.R_source_output, source.size, out.size), out)

    return warp_view
