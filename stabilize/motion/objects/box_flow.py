"""The motion of a box by point tracks inside it, with a forward-backward check (after Kalal et al. 2010)."""

from dataclasses import dataclass
from typing import Any

import cv2
import numpy as np

from stabilize.core import Float, UInt8
from stabilize.motion.fitting.models import robust_weight
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.tracking.corners import BLOCK_PX

BORDER_PX = 20  # around the box, for the windows and for what the guess is wrong by
LUCAS_KANADE: dict[str, Any] = {"winSize": (11, 11), "maxLevel": 1, "criteria": (3, 15, 0.01)}


@dataclass(frozen=True, slots=True)
class BoxFlow:
    """The consensus of the point tracks."""

    shift: Float
    """(2,) px."""
    scale: float
    """Change of size; 1 where too few tracks tell it."""
    support: float
    """Weighted fraction of the corners that agree, 0 to 1."""


def box_flow(
    prev: UInt8, next_: UInt8, centre: Float, size: Float, guess: Float, *, parameters: MotionParameters = PARAMETERS
) -> BoxFlow | None:
    """The motion, near a `guess` (2,), of the box of this centre and size (2,) in `prev`; None without corners."""
    thresholds = parameters.box_flow
    half = np.rint(size / 2).astype(int) + BORDER_PX
    origin, offset = np.rint(centre) - half, np.rint(guess)
    first, second = (_crop(gray, np.rint(centre) + shift, half) for gray, shift in ((prev, 0), (next_, offset)))
    inner = np.s_[BORDER_PX:-BORDER_PX, BORDER_PX:-BORDER_PX]
    second = np.asarray(cv2.add(second, float(first[inner].mean() - second[inner].mean())), np.uint8)
    weaker, stronger = np.sort(cv2.cornerEigenValsAndVecs(first[inner], BLOCK_PX, 3)[..., :2]).max(axis=(0, 1))
    if weaker <= thresholds.edge_ratio * stronger:
        return None
    spacing = max(float(np.sqrt(size.prod())) / 10, 2)
    found = cv2.goodFeaturesToTrack(
        first[inner], thresholds.corners_max, thresholds.corner_quality, spacing, blockSize=BLOCK_PX
    )
    if found is None:
        return None
    points = found[:, 0] + np.float32(BORDER_PX)
    there, is_found, _ = cv2.calcOpticalFlowPyrLK(first, second, points, np.empty_like(points), **LUCAS_KANADE)
    back, is_back, _ = cv2.calcOpticalFlowPyrLK(second, first, there, np.empty_like(points), **LUCAS_KANADE)
    both = np.array([points + origin, there + origin + offset])
    is_inside = ((both >= 0) & (both < prev.shape[::-1])).all(axis=(0, 2))
    is_tracked = np.logical_and(is_found, is_back).ravel()
    is_good = is_inside & is_tracked & (np.hypot(*(back - points).T) < thresholds.forward_backward_max_px)
    if is_good.sum() < thresholds.corners_min:
        return None
    weight = np.exp(-0.5 * (((both[0] - centre) / (thresholds.weight_sigma_sides * size)) ** 2).sum(axis=1))
    tolerance = thresholds.inlier_px + thresholds.inlier_sides * float(np.sqrt(size.prod()))
    arm, moved = (both[0] - centre)[is_good], (both[1] - both[0])[is_good]
    return _consensus(arm, moved, weight[is_good] / weight.sum(), guess, tolerance, parameters=parameters)


def _consensus(
    arm: Float, moved: Float, weight: Float, guess: Float, tolerance: float, *, parameters: MotionParameters
) -> BoxFlow:
    """The mode nearest to the guess of the shifts (k, 2) of points at `arm` (k, 2) from the centre."""
    shift = guess
    for _ in range(5):
        agreement = robust_weight(np.hypot(*(moved - shift).T), tolerance)
        trust = weight * agreement + 1e-12
        shift = trust @ moved / trust.sum()
    arm = arm - trust @ arm / trust.sum()
    growth = trust @ (arm * (moved - shift)).sum(axis=1) / max(trust @ (arm**2).sum(axis=1), 1e-9)
    support = weight[np.hypot(*(moved - shift).T) < tolerance].sum()
    return BoxFlow(
        shift,
        1 + float(growth) if agreement.sum() >= parameters.box_flow.scale_corners_min else 1.0,
        min(float(support), 1.0),
    )


def _crop(gray: UInt8, centre: Float, half: Float) -> UInt8:
    width, height = (2 * half + 1).tolist()
    return np.asarray(cv2.getRectSubPix(gray, (width, height), tuple(centre.tolist())), np.uint8)
