"""Measure how well the image along the frame's edge follows the fitted motion (`Motion.edge_change`).

Each frame is compared with one that is a little earlier, because a slow object changes less from one frame to the
next than noise does. Pixels are compared and not tracks, since water, skin and changing light have few of those.

A ticker differs hardly more than foliage does, but always in the same place and direction, so the signed differences
are also averaged over time. What is fixed to the frame counts as the largest change (`motion.edge_overlays`).
"""

from collections import deque
from dataclasses import dataclass, replace

import cv2
import numpy as np

from stabilize.core import Float, Float32, FrameGeometry
from stabilize.core.motion import EDGE_LAG_S, EDGE_SEGMENTS, EDGE_UNKNOWN
from stabilize.geometry.crop import border_points
from stabilize.geometry.grid import bilinear_weights
from stabilize.motion.edge_overlays import EdgeOverlays
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.motion.observation import FrameMotion
from stabilize.motion.tracking.view import View

RADII = 0.975, 0.945, 0.915, 0.885  # of the rings of samples, where 1 is the frame's outline: 1 to 6 % inside it
SEGMENT_SAMPLES = 8  # of each ring in a segment
WINDOW = 3, 2  # samples along and across the rings over which a difference is averaged: about the size of a hand
LASTING_FRAMES = 24  # before and after a frame, over which the signed differences are averaged
LASTING_NOISE_LEVELS, LASTING_GAIN = 5.0, 12.0  # what parallax leaves of that average, and the weight of the rest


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
    """The stage that adds `FrameMotion.edge_change`. It must `see` every view before it gets that frame's motion."""

    look_ahead = LASTING_FRAMES

    def __init__(self, geometry: FrameGeometry, tick_s: float) -> None:
        self._extent, self._tick_s = np.array(geometry.half_extent, np.float32), tick_s
        outline = border_points(np.array(geometry.half_extent), EDGE_SEGMENTS * SEGMENT_SAMPLES // 2 + 1)[1::2]
        self._points = np.multiply.outer(RADII, outline).astype(np.float32)
        # The mesh is smooth, so all rings take its value on the middle one.
        shape = mesh_shape(geometry.half_extent)
        nodes, weights = bilinear_weights(np.mean(RADII) * outline, shape, geometry.half_extent)
        self._mesh_to_outline = np.zeros((len(outline), shape[0] * shape[1]), np.float32)
        self._mesh_to_outline[np.arange(len(outline)), nodes] = weights
        self._overlays = EdgeOverlays(geometry)
        self._images: deque[Float32] = deque()  # of the frames that have not been pushed
        self._recent: deque[_Frame] = deque()
        self._waiting: deque[tuple[FrameMotion, Float32]] = deque()  # each with its change (segments,), or NaN
        self._signed: deque[Float32] = deque()  # the differences (rings, k) around the oldest of those
        self._signed_sum = np.zeros(self._points.shape[:2], np.float32)

    def see(self, view: View) -> None:
        """Keep what is needed of the next view."""
        self._images.append(view.picture.coarse)

    def push(self, frame: FrameMotion) -> list[FrameMotion]:
        """Add the next frame, and return those that are final now."""
        image = np.asarray(cv2.GaussianBlur(self._images.popleft(), (3, 3), 0), np.float32)
        time_s, samples, motion = frame.pts * self._tick_s, self._sample(image, self._points), frame.motion
        if motion is None or not motion.measured:
            no_mesh = np.zeros((self._mesh_to_outline.shape[1], 2), np.float32)
            self._recent = deque([_Frame(time_s, image, samples, np.eye(3), no_mesh)])
            change = np.full(EDGE_SEGMENTS, np.nan, np.float32)
        else:
            while len(self._recent) > 1 and time_s - self._recent[0].time_s > EDGE_LAG_S:
                self._recent.popleft()
            mesh = self._recent[-1].mesh + motion.mesh.reshape(-1, 2).astype(np.float32)
            self._recent.append(_Frame(time_s, image, samples, motion.H_next_prev, mesh))
            change, signed = self._compare()
            self._signed.append(signed)
            self._signed_sum += signed
            if len(self._signed) > 2 * LASTING_FRAMES:
                self._signed_sum -= self._signed.popleft()
        self._overlays.add(frame)
        self._waiting.append((frame, change))
        return [self._finalise_oldest()] if len(self._waiting) > self.look_ahead else []

    def finish(self) -> list[FrameMotion]:
        """Return the frames that are still waiting at the end of the video."""
        return [self._finalise_oldest() for _ in range(len(self._waiting))]

    def _compare(self) -> tuple[Float32, Float32]:
        """Compare the first and the last recent frame.

        Returns:
            The change (segments,), which is NaN where nothing could be compared, and the signed differences (rings, k)
            of the last frame, which are 0 there.
        """
        earlier, *later = self._recent
        H_later_earlier = np.eye(3)
        for one in later:
            H_later_earlier = one.H_frame_previous @ H_later_earlier
        local = self._mesh_to_outline @ (later[-1].mesh - earlier.mesh)

        # What leaves the frame on one side can be compared in only one direction.
        in_later = _transformed(self._points, H_later_earlier) + local
        in_earlier = _transformed(np.subtract(self._points, local), np.linalg.inv(H_later_earlier))
        forward = self._sample(later[-1].image, in_later) - earlier.samples
        backward = later[-1].samples - self._sample(earlier.image, in_earlier)
        difference = np.fmax(np.abs(forward), np.abs(backward))
        change = _segment_maxima(np.asarray(cv2.blur(np.fmax(difference, 0), WINDOW), np.float32))
        change[np.isnan(_segment_maxima(difference))] = np.nan
        backward[np.isnan(backward)] = 0
        return change, backward

    def _finalise_oldest(self) -> FrameMotion:
        frame, change = self._waiting.popleft()
        lasting = _segment_maxima(np.abs(self._signed_sum)) / max(len(self._signed), LASTING_FRAMES)
        least = np.maximum(LASTING_GAIN * (lasting - LASTING_NOISE_LEVELS), EDGE_UNKNOWN * self._overlays.segments)
        levels = np.maximum(change, least).clip(max=EDGE_UNKNOWN - 1)
        return replace(frame, coherence=None, edge_change=np.fmin(np.rint(levels), EDGE_UNKNOWN).astype(np.uint8))

    def _sample(self, image: Float32, points: Float32) -> Float32:
        """Return the gray levels (rings, k) at points (rings, k, 2) of the unit frame; NaN near or beyond its edge."""
        rows, cols = image.shape
        x = points[..., 0] * np.float32(cols / 2 / self._extent[0]) + np.float32((cols - 1) / 2)
        y = points[..., 1] * np.float32(rows / 2 / self._extent[1]) + np.float32((rows - 1) / 2)
        return np.asarray(cv2.remap(image, x, y, cv2.INTER_LINEAR, borderValue=np.nan), np.float32)


def _transformed(points: Float32, H: Float) -> Float32:
    return np.asarray(cv2.perspectiveTransform(points, H), np.float32)


def _segment_maxima(values: Float32) -> Float32:
    """Return the largest of the values (rings, k) in each segment, which is NaN only if all are."""
    return np.asarray(np.fmax.reduce(np.fmax.reduce(values).reshape(EDGE_SEGMENTS, -1), axis=1))
