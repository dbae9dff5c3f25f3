"""Dense optical flow between two images, and its forward-backward check."""

from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float32, UInt8

QUICK_STRIDE_PX, QUICK_SEARCH_STEPS, QUICK_REFINEMENTS = 4, 12, 2


def dense_flow(first: UInt8, second: UInt8, finest_scale: int = 1, *, is_quick: bool = False) -> Float32:
    """Return the flow (h, w, 2) in pixels from one gray image (h, w) to another.

    It is computed by dense inverse search (Kroeger et al. 2016) on images that are downscaled by 2**`finest_scale`, and
    then upsampled. With `is_quick`, fewer patches and iterations halve the time, at a small loss of precision.
    """
    search = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
    search.setFinestScale(finest_scale)
    if is_quick:
        search.setPatchStride(QUICK_STRIDE_PX)
        search.setGradientDescentIterations(QUICK_SEARCH_STEPS)
        search.setVariationalRefinementIterations(QUICK_REFINEMENTS)
    return np.asarray(search.calc(first, second, None), np.float32)  # type: ignore[call-overload]


def warp_by_flow(image: NDArray[Any], flow: Float32) -> NDArray[Any]:
    """Warp an image (h, w, ...) backwards by a flow (h, w, 2), bilinearly and with replicated edges."""
    y, x = np.indices(flow.shape[:2], np.float32)
    return cv2.remap(image, x + flow[..., 0], y + flow[..., 1], cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)


def forward_backward_error(forward: Float32, backward: Float32) -> Float32:
    """Return how far (h, w) each pixel ends from its start after following both flows (h, w, 2), in pixels."""
    error = cv2.split(forward + warp_by_flow(backward, forward))
    return np.asarray(cv2.magnitude(error[0], error[1]), np.float32)
