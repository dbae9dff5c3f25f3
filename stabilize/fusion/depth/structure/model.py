"""The motion of tracked points that a moving camera predicts, and its derivatives.

A point that is tracked from frame to frame drifts like a random walk: the errors of its matches are independent, but
those of its positions are not.
The model therefore predicts each match from its position in the earlier frame. The unknowns are a rotation and a
translation per pair, and one inverse distance per track, which ties the pairs together.

*Distance* is measured along a point's ray, and *depth* along the optical axis. Each pair has s *slots*, each of which
holds one match or is empty. Arrays are (m, ..., s) for m pairs, because NumPy is slow along a short last axis.
"""

from dataclasses import dataclass, field

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray

from stabilize.core import Float, Float32
from stabilize.fusion.depth.parameters import (
    DepthParameters,
)
from stabilize.geometry.rotation import rotate_rays

LOG_FOCAL, DISTORTION, READOUT = 0, 1, slice(2, 4)
"""Indices into the intrinsics (4,): the log of the focal length, radial distortion, and the readout along x and y.

A point `p` of the unit frame has the ray `(p (1 + distortion |p|^2), focal)`. The rolling shutter exposes it `readout .
p` frame intervals after the centre.
"""
# The filter that gives the velocity at a frame from the eight steps around it. It needs this high order because hand
# tremor reaches a third of the frame rate.
RATE_KERNEL = np.array([-3, 29, -139, 533, 533, -139, 29, -3]) / 840
# The smallest ratio of a point's depth to its previous depth. It keeps a wrong estimate in front of the camera.
DEPTH_RATIO_MIN = 0.2


@dataclass(frozen=True, slots=True)
class Window:
    """The observations of m consecutive frame pairs, with k tracks in s slots."""

    track: NDArray[np.intp]
    """(m, s) index of the track that each match belongs to, from 0 to k - 1; k in an empty slot."""
    count: int
    """The number of tracks, k."""
    points: Float32
    """(m, 4, s) x and y in the earlier frame, then in the later one, in the unit frame.

    With a gyro log, lens distortion and the rotation during the readout have been removed from them.
    """
    edge: Float32
    """(m, 2, s) direction of the image edge along which a match is uncertain; its length is 0 at a corner."""
    background: Float32
    """(m, s) how well each match's track follows the background of the `Motion`, from 0 to 1; 0 in an empty slot."""
    intervals: Float
    """(m,) duration of each pair, relative to the median."""
    gyro_rotvec: Float
    """(m, 3) rotation vectors of `R_next_prev` from the gyro log."""
    gyro_weight: Float
    """(m,) confidence in them, from 0 to 1."""
    parameters: DepthParameters = field(default_factory=DepthParameters)
    """The thresholds with which the window is fitted."""

    @property
    def valid(self) -> NDArray[np.bool_]:
        """(m, s) which slots hold a match."""
        return self.track < self.count

    def whiten(self, errors: Float32) -> Float32:
        """Shrink errors (m, c, 2, s) along the edge that each match lies on, so that their noise is isotropic."""
        edge = self.edge[:, None]
        return np.asarray(errors - edge * (edge[:, :, :1] * errors[:, :, :1] + edge[:, :, 1:] * errors[:, :, 1:]))

    def sums(self, values: Float | Float32 | NDArray[np.bool_]) -> Float:
        """Sum values (m, s) per track: (k + 1,), with the empty slots last."""
        return np.asarray(np.bincount(self.track.ravel(), values.ravel(), self.count + 1), np.float64)


@dataclass(frozen=True, slots=True)
class State:
    """The unknowns of a window."""

    R_next_prev: Float
    """(m, 3, 3) rotations from the camera's axes in the earlier frame of each pair to those in the later one."""
    translation: Float
    """(m, 3) motion of the camera in each pair, in the axes of the earlier frame."""
    inverse_distance: Float
    """(k + 1,) inverse distance of each track's point when the camera is closest; the last is for empty slots."""
    intrinsics: Float
    """(4,) see `LOG_FOCAL`."""


def rotation_matrices(rotvec: Float) -> Float:
    """Convert rotation vectors (m, 3) to matrices (m, 3, 3)."""
    return rotate_rays(rotvec[:, None], np.eye(3)).transpose(0, 2, 1)


def rotation_vectors(R: Float) -> Float:
    """Convert rotations (m, 3, 3) by clearly less than 180 degrees to rotation vectors (m, 3)."""
    axis = (R - R.transpose(0, 2, 1))[:, [2, 0, 1], [1, 2, 0]] / 2
    angle = np.arctan2(np.linalg.norm(axis, axis=1), (np.trace(R, axis1=1, axis2=2) - 1) / 2)
    return np.asarray(axis / np.sinc(angle / np.pi)[:, None])


def frame_rates(steps: Float, intervals: Float) -> Float:
    """Return the velocity (m + 1, c) at each frame from the steps (m, c) between them, by eighth-order differences."""
    rate = np.pad(steps / intervals[:, None], ((4, 4), (0, 0)), mode="edge")
    return np.asarray(sliding_window_view(rate, len(RATE_KERNEL), axis=0) @ RATE_KERNEL)


def depth_factors(window: Window, state: State) -> tuple[Float32, Float32]:
    """Convert the inverse distance of each track to the inverse depths of its matches.

    Returns:
        The inverse depth (m, s) of each match in its earlier frame, and its derivative (m, s) with respect to the
            track's inverse distance.
    """
    focal, pairs = float(np.exp(state.intrinsics[LOG_FOCAL])), np.arange(len(window.track))[:, None]
    x, y = _undistort(window.points[:, :2], state.intrinsics).transpose(1, 0, 2) / focal
    ray_length = np.sqrt(1 + x * x + y * y)
    tx, ty, tz = state.translation.astype(np.float32).T[..., None]
    # Sum the camera's translation along each track's ray, to find how much closer it has come by each frame.
    approach = np.zeros((len(pairs) + 1, window.count + 1), np.float32)
    approach[pairs + 1, window.track] = (x * tx + y * ty + tz) / ray_length
    approach = np.cumsum(approach, axis=0)
    extra_distance = (approach.max(axis=0) - approach)[pairs, window.track]
    closest_inverse_distance = state.inverse_distance.astype(np.float32)[window.track]
    distance_ratio = 1 / (1 + closest_inverse_distance * extra_distance)
    return closest_inverse_distance * distance_ratio * ray_length, distance_ratio * distance_ratio * ray_length


def residuals(window: Window, state: State, inverse_depth: Float32) -> Float32:
    """Return the predicted minus the observed position (m, 2, s) of each match in its later frame, whitened."""
    focal, distortion = float(np.exp(state.intrinsics[LOG_FOCAL])), float(state.intrinsics[DISTORTION])
    before, after = window.points[:, :2], window.points[:, 2:]
    shutter_motion = _rolling_shutter_motion(window, state)

    # Translate and rotate the rays of the earlier frame into the later one.
    rays = np.concatenate([_undistort(before, state.intrinsics) / focal, np.ones_like(before[:, :1])], axis=1)
    rays -= inverse_depth[:, None] * (state.translation.astype(np.float32)[..., None] + shutter_motion[:, 3:])
    x, y, z = (state.R_next_prev.astype(np.float32) @ rays).transpose(1, 0, 2)
    # Add the small rotation w of the rolling shutter as a cross product, and project.
    wx, wy, wz = shutter_motion[:, :3].transpose(1, 0, 2)
    scale = focal / np.maximum(z + wx * y - wy * x, DEPTH_RATIO_MIN)
    error = np.stack([x + wy * z - wz * y, y + wz * x - wx * z], axis=1) * scale[:, None]
    error -= _undistort(after, state.intrinsics)

    # The inverse Jacobian of `_undistort` takes the error back to the input frame, where the noise arises. Otherwise a
    # lens that shrinks the image would fit best.
    radial = distortion * _dot(after, after)
    error = (error - after * (2 * distortion * _dot(after, error) / (1 + 3 * radial))) / (1 + radial)
    return window.whiten(error[:, None])[:, 0]


def _rolling_shutter_motion(window: Window, state: State) -> Float32:
    """Return the additional rotation vector and translation (m, 6, s) that the rolling shutter gives each match.

    A pair's pose refers to the times of the frames' centres, but both ends of a match are exposed earlier or later.
    """
    steps = np.hstack([rotation_vectors(state.R_next_prev), state.translation])
    rates = frame_rates(steps, window.intervals).astype(np.float32)
    # A later exposure in the first frame shortens the motion of a match, and one in the second frame lengthens it.
    velocities = np.stack([-rates[:-1], rates[1:]], axis=2)
    velocities[:, :3] *= 1 - window.gyro_weight[:, None, None]  # a gyro log has already removed this rotation
    readout = state.intrinsics[READOUT].astype(np.float32)
    delays = np.stack([readout @ window.points[:, :2], readout @ window.points[:, 2:]], axis=1)
    return np.asarray(velocities @ delays)


def pose_jacobian(window: Window, state: State, inverse_depth: Float32) -> tuple[Float32, Float32]:
    """Differentiate the predicted positions for small motion (Longuet-Higgins and Prazdny 1980).

    Returns:
        The derivatives (m, 6, 2, s) by rotation and translation, and (m, 2, s) by the inverse depth.
    """
    focal, after = float(np.exp(state.intrinsics[LOG_FOCAL])), window.points[:, 2:]
    x, y = _undistort(after, state.intrinsics).transpose(1, 0, 2) / focal
    # With distortion k, `_undistort` magnifies by 1 + 3 k |p|^2 radially and 1 + k |p|^2 tangentially. Use the mean.
    local_focal = focal / (1 + 2 * float(state.intrinsics[DISTORTION]) * _dot(after, after))
    zero = np.zeros_like(x)
    # Each list holds the image motion (dx, dy) for the camera's x, y and z axes in turn.
    J_rotation = [-x * y, -1 - y * y, 1 + x * x, x * y, -y, x]
    J_translation = [-inverse_depth, zero, zero, -inverse_depth, inverse_depth * x, inverse_depth * y]
    J_pose = np.stack([*J_rotation, *J_translation], axis=1).reshape(len(x), 6, 2, -1) * local_focal[:, None]
    tx, ty, tz = (state.R_next_prev @ state.translation[..., None]).astype(np.float32).transpose(1, 0, 2)
    return np.asarray(J_pose, np.float32), np.stack([x * tz - tx, y * tz - ty], axis=1) * local_focal


def _undistort(points: Float32, intrinsics: Float) -> Float32:
    """Remove the radial lens distortion from points (m, 2, s)."""
    return np.asarray(points * (1 + float(intrinsics[DISTORTION]) * _dot(points, points)))


def _dot(a: Float32, b: Float32) -> Float32:
    """Return the dot products (m, 1, s) of vectors (m, 2, s)."""
    return np.asarray(a[:, :1] * b[:, :1] + a[:, 1:] * b[:, 1:])
