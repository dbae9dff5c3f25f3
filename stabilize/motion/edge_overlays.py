"""Find the segments of the frame's outline near which something is fixed to the frame, such as text or a watermark.

A strip from a neighbour would show it a second time. It is often too fine or too faint to change the blurred image, so
it is found by its corners, which stay in place while the scene moves (`geometry.coherence`).
"""

from collections import deque

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float32, FrameGeometry
from stabilize.core.motion import EDGE_SEGMENTS
from stabilize.geometry.crop import border_points
from stabilize.geometry.grid import cell_centres
from stabilize.motion.observation import FrameMotion

DEPTH = 0.15  # fraction of the frame's side; a neighbour's strip seldom comes from further inside it
MOVED_BLOCKS = 0.5  # how far the scene must have moved for its own corners to have left their place
COMPARISONS = 10  # the number of recent ones that count; they are about 0.2 s apart
COMPARISONS_MIN = 3  # Fewer count as if the missing ones had shown nothing.
COHERENCE_MIN = 0.3  # mean over those in which the scene moved; text of 30 % opacity has 0.3 to 0.8


class EdgeOverlays:
    """Gathers the `FrameMotion.coherence` of recent frames."""

    def __init__(self, geometry: FrameGeometry) -> None:
        self._extent = geometry.half_extent
        self._H_frame_compared = np.eye(3)  # from the frame of the last comparison
        self._comparisons: deque[Float32] = deque(maxlen=COMPARISONS)  # each (2, blocks): coherence if moved, and 1
        self.segments: NDArray[np.bool_] = np.zeros(EDGE_SEGMENTS, bool)
        """(48,) which have an overlay, by the recent frames."""

    def add(self, frame: FrameMotion) -> None:
        """Add the next frame."""
        if frame.motion is not None:
            self._H_frame_compared = frame.motion.H_next_prev @ self._H_frame_compared
        if frame.coherence is None or not frame.coherence.size:
            return
        rows, cols = frame.coherence.shape
        blocks = cell_centres((rows, cols), self._extent)
        flow = cv2.perspectiveTransform(blocks[None], self._H_frame_compared)[0] - blocks
        self._H_frame_compared = np.eye(3)
        has_moved = np.hypot(*flow.T) > MOVED_BLOCKS * 2 * self._extent[0] / cols
        self._comparisons.append(np.array([has_moved * frame.coherence.ravel(), has_moved], np.float32))

        total, count = np.sum(self._comparisons, axis=0)
        fixed = blocks[total > COHERENCE_MIN * np.maximum(count, COMPARISONS_MIN)] / self._extent
        # A block concerns each segment whose middle is near it along the side, and within DEPTH across it.
        middles = border_points(np.ones(2), EDGE_SEGMENTS // 2 + 1)[1::2]
        reach = np.where(np.abs(middles) == 1, 2 * DEPTH, 8 / EDGE_SEGMENTS)
        self.segments = np.asarray((np.abs(fixed[:, None] - middles) < reach).all(axis=2).any(axis=0))
