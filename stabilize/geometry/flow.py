"""Dense optical flow between two pictures, and whether both directions agree on it."""

from __future__ import annotations

import cv2
import numpy as np

from stabilize.core import Float32, UInt8


def dense_flow(first: UInt8, second: UInt8, finest_scale: int = 1) -> Float32:
    """(h, w, 2) from the pixels of one picture (h, w) to the other's, px, by dense inverse search (Kroeger 2016).

    It is found in pictures that are smaller by 2**`finest_scale`, and enlarged.
    """
    search = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
    search.setFinestScale(finest_scale)
    return np.asarray(search.calc(first, second, None), np.float32)  # type: ignore[call-overload]


def forward_backward_error(forward: Float32, backward: Float32) -> Float32:
    """How far from home (h, w) each pixel ends that follows one field (h, w, 2) and then the other, px."""
    height, width = forward.shape[:2]
    home = np.stack(np.meshgrid(np.arange(width, dtype=np.float32), np.arange(height, dtype=np.float32)), axis=-1)
    there = home + forward
    back = cv2.remap(backward, there, None, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)  # type: ignore[call-overload]
    return np.asarray(np.linalg.norm(there + back - home, axis=2), np.float32)
