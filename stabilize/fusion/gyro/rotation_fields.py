"""The displacement of the mesh nodes that a camera's rotation causes, computed on demand for a range of frames."""

from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.fusion.gyro.horizon import level_roll
from stabilize.fusion.gyro.parameters import DEFAULT_LOG_PARAMETERS, LogParameters
from stabilize.geometry.frame_rate import REFERENCE_INTERVAL_S, rate_factor
from stabilize.geometry.grid import node_positions
from stabilize.geometry.lens_correction import LensCorrection
from stabilize.geometry.rotation import CameraRotation, UnitLens
from stabilize.geometry.smoothing import KERNEL_SIGMAS, gaussian_mean, running_maximum

# The lens model must still be valid at this multiple of a point's radius, which leaves room for the rotation.
RADIUS_MARGIN = 1.05
# A point at which the lens model is invalid is scaled towards the centre by the first of these factors that is valid.
RADIUS_FRACTIONS = np.linspace(1, 0, 51)[:, None, None]
# The displacement if all nodes rotate out of the lens's field of view. It is so large that fusion rejects the pair.
OUT_OF_SIGHT_UNITS = 100.0
SHUTTER_FADE_FRAMES = 3  # Half of the fade where the log's rolling-shutter correction starts or ends, at 30 fps.


@dataclass(frozen=True, slots=True)
class RotationFields:
    """The rotation of n frames as displacements, in units, of mesh nodes that span the frame from edge to edge.

    A lens model may have no ray for the corners of a frame. A node there moves like the outermost point on its radius
    that has one. A node that rotates out of the lens's field of view moves like the mean of the other nodes.
    """

    camera: CameraRotation
    """The rotation and the lens."""
    known: NDArray[np.bool_]
    """(n-1,) whether the log covers both frames of each pair."""
    mesh_shape: tuple[int, int]
    """Rows and columns of the nodes."""
    level: Float | None = None
    """(n,) the roll that levels the horizon, in radians; None if the direction of gravity is unknown."""
    shutter_weight: Float | None = None
    """(n,) the fraction of each frame's rolling shutter that the log corrects, instead of the mesh; None means 1."""
    correction: LensCorrection | None = None
    """If given, the nodes span the frames after this correction of lens distortion, instead of the input frames."""

    @property
    def trust(self) -> Float:
        """(n-1,) weight of the log in each pair: 0 where it has no samples or the image contradicts it, and up to 1."""
        weight = self.camera.weight
        return np.asarray(self.known * np.minimum(weight[1:], weight[:-1]))

    def displacement(self, pairs: slice) -> Float:
        """Return how rotation and lens shift move the nodes (m, rows, cols, 2) in m pairs, with a global shutter."""
        points = self._nodes_in_input()
        return self._to_node_displacement(points, self.camera.next_points(pairs, points))

    def shutter(self, frames: slice) -> Float:
        """Return how the rolling shutter displaces the nodes (m, rows, cols, 2) within each of m frames."""
        points = self._nodes_in_input()
        moved = self._to_node_displacement(points, self.camera.filmed_points(frames, points))
        return moved if self.shutter_weight is None else moved * self.shutter_weight[frames, None, None, None]

    def part(self, first: int, frames: int) -> RotationFields:
        """Return the fields of a number of `frames`, starting at the index `first`."""
        pairs, chosen = slice(first, first + frames - 1), slice(first, first + frames)
        return replace(
            self,
            camera=self.camera.part(chosen),
            known=self.known[pairs],
            level=None if self.level is None else self.level[chosen],
            shutter_weight=None if self.shutter_weight is None else self.shutter_weight[chosen],
        )

    def _nodes(self) -> Float:
        return node_positions(*self.mesh_shape, self.camera.half_extent).reshape(-1, 2)

    def _nodes_in_input(self) -> Float:
        """Return the points (k, 2) of the input frame at which the nodes' motion is computed."""
        nodes = self._nodes()
        return within_lens(self.camera.lens, nodes if self.correction is None else self.correction.to_frame(nodes))

    def _to_node_displacement(self, points: Float, moved: Float) -> Float:
        """Convert the motion of input points (k, 2) to positions (m, k, 2) into displacements of the mesh."""
        if self.correction is None:
            displacement = moved - points
        else:
            nodes = self._nodes()
            displacement = self.correction.from_frame(moved, nodes) - nodes
        return _fill_missing_nodes(displacement).reshape(-1, *self.mesh_shape, 2)


def rotation_fields(
    camera: CameraRotation, mesh_shape: tuple[int, int], *, parameters: LogParameters = DEFAULT_LOG_PARAMETERS
) -> RotationFields:
    """Return the fields of all frames of a rotation, on a mesh with the given rows and columns of nodes."""
    # A rolling-shutter correction that ended abruptly would bend the image between two frames. Taking a running minimum
    # before smoothing keeps the fade inside the frames that the log covers.
    capture_s = camera.capture_s
    duration_s = 0.0 if capture_s is None else float(np.ptp(capture_s))
    interval_s = duration_s / (len(camera.known) - 1) if duration_s > 0 else REFERENCE_INTERVAL_S
    fade_frames = round(SHUTTER_FADE_FRAMES * rate_factor(interval_s))
    lowest_weight = -running_maximum(-camera.weight, 2 * fade_frames + 1)
    shutter_weight = gaussian_mean(lowest_weight, fade_frames / KERNEL_SIGMAS)
    level = level_roll(camera, parameters=parameters)
    return RotationFields(camera, camera.known[1:] & camera.known[:-1], mesh_shape, level, shutter_weight)


def within_lens(lens: UnitLens, points: Float) -> Float:
    """Return the points (k, 2), with those outside the lens model's valid range moved towards the centre into it."""
    if np.isfinite(lens.rays(RADIUS_MARGIN * points)).all():
        return points
    candidates = RADIUS_FRACTIONS * points
    is_valid = np.isfinite(lens.rays(RADIUS_MARGIN * candidates)).all(axis=-1)
    outermost_valid = is_valid.argmax(axis=0)
    return np.asarray(candidates[outermost_valid, np.arange(len(points))])


def _fill_missing_nodes(displacement: Float) -> Float:
    """Replace each NaN in displacements (m, k, 2) by the mean over the valid nodes of its pair."""
    is_valid = np.isfinite(displacement).all(axis=-1, keepdims=True)
    if is_valid.all():
        return displacement
    count = is_valid.sum(axis=1, keepdims=True)
    total = np.where(is_valid, displacement, 0).sum(axis=1, keepdims=True)
    mean = np.where(count > 0, total / np.maximum(count, 1), OUT_OF_SIGHT_UNITS)
    return np.where(is_valid, displacement, mean)
