"""Measure how well the image along the frame's edge follows the fitted motion (`Motion.edge_change`).

Each frame is compared with one that is a little earlier, because a slow object changes less from one frame to the
next than noise does. Pixels are compared and not tracks, since water, skin and changing light have few of those.
"""

from collections import deque
from dataclasses import dataclass, replace

import cv2
import numpy as np

from stabilize.core import Float, Float32, FrameGeometry
from stabilize.core.motion import EDGE_LAG_S, EDGE_SEGMENTS, EDGE_UNKNOWN
from stabilize.geometry.crop import border_points
from stabilize.geometry.grid import bilinear_weights
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.motion.observation import FrameMotion
from stabilize.motion.tracking.view import View

RADII = 0.975, 0.945, 0.915, 0.885  # of the rings of samples, where 1 is the frame's outline: 1 to 6 % inside it
SEGMENT_SAMPLES = 8  # of each ring in a segment
WINDOW = 3, 2  # samples along and across the rings over which a difference is averaged: about the size of a hand


@dataclass(frozen=True, slots=True)
class _Frame:
    """A recent frame, and the camera's motion up to it."""

    time_s: float
    image: Float32
    """Small and blurred."""
    samples: Float32
    """(rings, k) its gray levels along the edge."""
    H_frame_previous: Float
    """(3, 3) homography of the pair that ends with it."""
    mesh: Float32
    """(nodes, 2) sum of the meshes since the last pair without a measurement."""


class EdgeMeter:
    """Adds `FrameMotion.edge_change`. It must `see` every view before it gets the motion of that frame."""

    def __init__(self, geometry: FrameGeometry, tick_s: float) -> None:
        self._extent, self._tick_s = np.array(geometry.half_extent, np.float32), tick_s
        outline = border_points(self._extent, EDGE_SEGMENTS * SEGMENT_SAMPLES // 2 + 1)[1::2]
        self._points = np.multiply.outer(RADII, outline).astype(np.float32)
        # The mesh is smooth, so all rings take its value on the middle one.
        shape = mesh_shape(geometry.half_extent)
        nodes, weights = bilinear_weights(np.mean(RADII) * outline, shape, geometry.half_extent)
        self._mesh_to_outline = np.zeros((len(outline), shape[0] * shape[1]), np.float32)
        self._mesh_to_outline[np.arange(len(outline)), nodes] = weights
        self._images: deque[Float32] = deque()  # of the frames whose motion is not final
        self._recent: deque[_Frame] = deque()

    def see(self, view: View) -> None:
        """Keep what is needed of the next view."""
        self._images.append(view.picture.coarse)

    def measured(self, frame: FrameMotion) -> FrameMotion:
        """Return the next frame with its `edge_change`, which stays None if its motion is unknown."""
        image = np.asarray(cv2.GaussianBlur(self._images.popleft(), (3, 3), 0), np.float32)
        time_s, samples, motion = frame.pts * self._tick_s, self._sample(image, self._points), frame.motion
        if motion is None or not motion.measured:
            no_mesh = np.zeros((self._mesh_to_outline.shape[1], 2), np.float32)
            self._recent = deque([_Frame(time_s, image, samples, np.eye(3), no_mesh)])
            return frame
        while len(self._recent) > 1 and time_s - self._recent[0].time_s > EDGE_LAG_S:
            self._recent.popleft()
        mesh = self._recent[-1].mesh + motion.mesh.reshape(-1, 2)
        self._recent.append(_Frame(time_s, image, samples, motion.H_next_prev, mesh))
        earlier, *later = self._recent
        H_later_earlier = np.eye(3)
        for one in later:
            H_later_earlier = one.H_frame_previous @ H_later_earlier
        local = self._mesh_to_outline @ (mesh - earlier.mesh)

        # What leaves the frame on one side can be compared in only one direction.
        in_later = cv2.perspectiveTransform(self._points, H_later_earlier) + local
        in_earlier = cv2.perspectiveTransform(self._points - local, np.linalg.inv(H_later_earlier))
        forward = np.abs(self._sample(image, in_later) - earlier.samples)
        backward = np.abs(self._sample(earlier.image, in_earlier) - samples)
        difference = np.fmax(np.fmax(forward, backward), 0)  # `fmax` ignores NaN
        change = cv2.blur(difference, WINDOW).max(axis=0).reshape(EDGE_SEGMENTS, -1).max(axis=1)
        return replace(frame, edge_change=np.rint(change).clip(max=EDGE_UNKNOWN - 1).astype(np.uint8))

    def _sample(self, image: Float32, points: np.ndarray) -> Float32:
        """Return the gray levels (rings, k) at points (rings, k, 2) of the unit frame; NaN near or beyond its edge."""
        rows, cols = image.shape
        x = points[..., 0] * np.float32(cols / 2 / self._extent[0]) + np.float32((cols - 1) / 2)
        y = points[..., 1] * np.float32(rows / 2 / self._extent[1]) + np.float32((rows - 1) / 2)
        return np.asarray(cv2.remap(image, x, y, cv2.INTER_LINEAR, borderValue=np.nan), np.float32)
