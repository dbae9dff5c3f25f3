"""Dense inverse search (Kroeger et al. 2016), there and back."""

from __future__ import annotations

from collections.abc import Sequence

import cv2
import numpy as np

from stabilize.core import UInt8
from stabilize.geometry.flow import dense_flow, forward_backward_error
from stabilize.motion.sources.contract import DenseField, MotionSource, PicturePair, PointMatches
from stabilize.motion.sources.klt import klt
from stabilize.motion.sources.picture import FLAT_LEVELS

DENSE_ROUND_TRIP_MAX_PX = 1.0  # forward-backward error
NOISE_RATIO = 0.3  # of the Laplacians at half and full size; noise has 0.2, and DIS finds that it stands still
SHORT_SIDE_MIN_PX = 32  # DIS has a coarsest level of its own that needs some picture


def dis(pair: PicturePair) -> DenseField | PointMatches:
    """The field, sure where forward and backward agree; tiny, flat and noisy pictures are followed by points."""
    is_flat = min(pair.prev.deviation, pair.next.deviation) < FLAT_LEVELS  # both flows are zero, and so agree
    if pair.prev.faint or is_flat or min(pair.prev.gray.shape) < SHORT_SIDE_MIN_PX or _is_noise(pair.prev.gray):
        return klt(pair)
    forward = dense_flow(pair.prev.gray, pair.next.gray)
    backward = dense_flow(pair.next.gray, pair.prev.gray)
    error = forward_backward_error(forward, backward)
    return DenseField(forward, (error < DENSE_ROUND_TRIP_MAX_PX).astype(np.float32))


def _is_noise(gray: UInt8) -> bool:
    full, half = (np.abs(cv2.Laplacian(image, cv2.CV_32F)).mean() for image in (gray, cv2.pyrDown(gray)))
    return bool(half < NOISE_RATIO * full)


def _follow(pairs: Sequence[PicturePair]) -> list[DenseField | PointMatches]:
    return [dis(pair) for pair in pairs]


DIS = MotionSource(lambda _: _follow)
