"""Lower the weights of matches that follow an encoder's frozen noise instead of the scene.

In a very dark frame, an encoder copies blocks from the previous frame with their noise, however the camera has moved.
Their matches are precise and agree with each other, so no robust fit could reject them.
"""

from dataclasses import replace

import numpy as np

from stabilize.motion.parameters import MotionParameters
from stabilize.motion.sources import Picture, PointMatches
from stabilize.motion.tracking.corners import Corners


def is_dark(picture: Picture, parameters: MotionParameters) -> bool:
    """Return whether a frame is both dim and of low contrast."""
    thresholds = parameters.camera
    return picture.mean < thresholds.dark_mean_level and picture.deviation < thresholds.dark_deviation_levels


def discount_frozen_noise(
    matches: PointMatches, corners: Corners, picture: Picture, parameters: MotionParameters
) -> PointMatches:
    """Return the matches of a frame's corners with lower weights, if it is dark and no corner is stronger than noise.

    A match that stands still then gets no weight. The more do, the less the others count, because their windows reach
    into the copied blocks.
    """
    thresholds = parameters.camera
    if not is_dark(picture, parameters) or corners.strength.max(initial=0) > thresholds.noise_strength_max:
        return matches
    is_frozen = np.linalg.norm(matches.points - corners.points, axis=1) < 2 * parameters.still_px
    frozen_fraction = np.average(is_frozen, weights=matches.weight + 1e-9) if len(is_frozen) else 0.0
    trust = np.clip(1.5 - frozen_fraction / thresholds.frozen_fraction, 0, 1)
    return replace(matches, weight=(matches.weight * ~is_frozen * trust).astype(np.float32))
