"""Group the blocks that are fixed to the frame (`layers.decision`) into regions that are worth reporting."""

import cv2
import numpy as np

from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.tracking.view import Mask


def overlay_regions(blocks: Mask, parameters: MotionParameters = PARAMETERS) -> list[list[int]]:
    """Return left, top, width, height and area, in blocks, of each region that is large enough; the largest first."""
    thresholds = parameters.overlays
    gap = np.ones((thresholds.word_gap_blocks, thresholds.word_gap_blocks), np.uint8)
    joined = cv2.morphologyEx(blocks.astype(np.uint8), cv2.MORPH_CLOSE, gap)
    regions = cv2.connectedComponentsWithStats(joined)[2][1:].tolist()
    return sorted(
        (region for region in regions if region[4] >= thresholds.reported_blocks_min), key=lambda region: -region[4]
    )
