"""Dense inverse search (Kroeger et al. 2016), with a forward-backward check."""

from collections.abc import Sequence

import cv2
import numpy as np

from stabilize.core import UInt8
from stabilize.geometry.flow import dense_flow, forward_backward_error
from stabilize.motion.parameters import MotionParameters
from stabilize.motion.sources.contract import DenseField, MotionSource, PicturePair, PointMatches
from stabilize.motion.sources.klt import klt
from stabilize.motion.sources.picture import FLAT_LEVELS

SHORT_SIDE_MIN_PX = 32  # DIS has a coarsest level of its own that needs some picture
BACKWARD_SCALE = 2  # the finest pyramid level of the backward flow, a quarter of each side; it only checks the other


def dis(pair: PicturePair) -> DenseField | PointMatches:
    """The field, sure where forward and backward agree; tiny, flat and noisy pictures are followed by points."""
    is_flat = min(pair.prev.deviation, pair.next.deviation) < FLAT_LEVELS  # both flows are zero, and so agree
    is_tiny = min(pair.prev.gray.shape) < SHORT_SIDE_MIN_PX
    if pair.prev.faint or is_flat or is_tiny or _is_noise(pair.prev.gray, pair.parameters):
        return klt(pair)
    forward = dense_flow(pair.prev.gray, pair.next.gray, is_quick=True)
    backward = dense_flow(pair.next.gray, pair.prev.gray, BACKWARD_SCALE, is_quick=True)
    error = forward_backward_error(forward, backward)
    return DenseField(forward, (error < pair.parameters.tracking.forward_backward_max_px).astype(np.float32))


def _is_noise(gray: UInt8, parameters: MotionParameters) -> bool:
    full, half = (np.abs(cv2.Laplacian(image, cv2.CV_32F)).mean() for image in (gray, cv2.pyrDown(gray)))
    return bool(half < parameters.tracking.noise_laplacian_ratio * full)


def _follow(pairs: Sequence[PicturePair]) -> list[DenseField | PointMatches]:
    return [dis(pair) for pair in pairs]


DIS = MotionSource(lambda _: _follow)
