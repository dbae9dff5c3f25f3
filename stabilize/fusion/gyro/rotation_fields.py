"""How a camera's rotation moves the nodes of its frames, computed for the frames that are asked for."""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.fusion.gyro.horizon import level_roll
from stabilize.geometry.grid import node_positions
from stabilize.geometry.lens_correction import LensCorrection
from stabilize.geometry.rotation import CameraRotation, UnitLens
from stabilize.geometry.smoothing import KERNEL_SIGMAS, gaussian_mean, running_maximum
from stabilize_aliases.old_names import keep_old_names

EDGE_FACTOR = 1.05  # of a point's distance from the middle, at which a ray must be left: the camera turns
DRAWN_IN = np.linspace(1, 0, 51)[:, None, None]  # shares of a node's distance from the middle
OUT_OF_SIGHT_UNITS = 100.0  # no camera turns so far between two frames: such a pair is bridged
SHUTTER_FADE_FRAMES = 3  # half the length of a transition between the log's rolling shutter and none
Mask = NDArray[np.bool_]


@dataclass(frozen=True, slots=True)
class RotationFields:
    """What a camera's rotation says of n frames, on nodes spread edge to edge, in units.

    A node of which the lens has no ray moves like the outermost point towards the middle that has one, and a node that
    leaves the lens like the mean of the others.
    """

    camera: CameraRotation
    """The rotation."""
    known: Mask
    """(n-1,) whether it is known of each pair."""
    mesh_shape: tuple[int, int]
    """Rows and columns of the nodes."""
    level: Float | None = None
    """As in `CameraPath`."""
    shutter_weight: Float | None = None
    """(n,) fraction of each frame's rolling shutter that is corrected by the log, not left to the mesh; None: all."""
    correction: LensCorrection | None = None
    """Of the frames that the nodes are spread over; None: they are the filmed ones."""

    @property
    def trust(self) -> Float:
        """(n-1,) in the rotation of each pair, 0 to 1."""
        weight = self.camera.weight
        return np.asarray(self.known * np.minimum(weight[1:], weight[:-1]))

    def displacement(self, pairs: slice) -> Float:
        """(m, rows, cols, 2) of the nodes from frame to frame, by rotation alone and without rolling shutter."""
        points = self._points()
        return self._displacement(points, self.camera.next_points(pairs, points))

    def shutter(self, frames: slice) -> Float:
        """(m, rows, cols, 2) displacement by rolling shutter, from rectified to real frames."""
        points = self._points()
        moved = self._displacement(points, self.camera.filmed_points(frames, points))
        return moved if self.shutter_weight is None else moved * self.shutter_weight[frames, None, None, None]

    def part(self, first: int, frames: int) -> RotationFields:
        """The fields of some frames alone."""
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

    def _points(self) -> Float:
        """Where the nodes (k, 2) are in the filmed frame."""
        nodes = self._nodes()
        return within_lens(self.camera.lens, nodes if self.correction is None else self.correction.to_frame(nodes))

    def _displacement(self, points: Float, moved: Float) -> Float:
        if self.correction is None:
            displacement = moved - points
        else:
            nodes = self._nodes()
            displacement = self.correction.from_frame(moved, nodes) - nodes
        return _filled(displacement).reshape(-1, *self.mesh_shape, 2)


def rotation_fields(camera: CameraRotation, mesh_shape: tuple[int, int]) -> RotationFields:
    """The fields of all frames."""
    # A correction that ends abruptly would bend the image between two frames.
    lowest = -running_maximum(-camera.weight, 2 * SHUTTER_FADE_FRAMES + 1)
    faded = gaussian_mean(lowest, SHUTTER_FADE_FRAMES / KERNEL_SIGMAS)
    return RotationFields(camera, camera.known[1:] & camera.known[:-1], mesh_shape, level_roll(camera), faded)


def within_lens(lens: UnitLens, points: Float) -> Float:
    """The points (k, 2), those at or beyond the edge of the lens drawn in towards the middle as far as it takes."""
    if np.isfinite(lens.rays(EDGE_FACTOR * points)).all():
        return points
    nearer = DRAWN_IN * points
    inside = np.isfinite(lens.rays(EDGE_FACTOR * nearer)).all(axis=-1)
    return np.asarray(nearer[inside.argmax(axis=0), np.arange(len(points))])


def _filled(displacement: Float) -> Float:
    """Displacements (m, k, 2), the mean of the others where there is none; out of sight if all nodes leave the lens."""
    there = np.isfinite(displacement).all(axis=-1, keepdims=True)
    if there.all():
        return displacement
    count, total = there.sum(axis=1, keepdims=True), np.where(there, displacement, 0).sum(axis=1, keepdims=True)
    return np.where(there, displacement, np.where(count > 0, total / np.maximum(count, 1), OUT_OF_SIGHT_UNITS))


keep_old_names(__name__)
