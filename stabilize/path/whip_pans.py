"""Find the pans that are so fast that their shake is invisible. Reports leave them out; no solver uses them."""

import numpy as np

from stabilize.core import Timeline
from stabilize.geometry.similarity import Complex, real_points
from stabilize.geometry.smoothing import (
    frame_count,
    gaussian_mean,
    in_frames,
    running_maximum,
    stretch_maximum,
    true_runs,
)

# Speeds are in units (half the long side) per second.
PEAK_SPEED_MIN = 4.0  # Shake is invisible if the whole view changes within half a second.
SPEED_MIN = 1.5  # A whip pan lasts for as long as the camera is faster than this.
PAN_SIGMA_S = 0.15  # window that separates a whip pan from its shake
# Time before and after a whip pan in which the camera speeds up and slows down.
WHIP_PAN_PADDING_S = 0.2


def between_whip_pans(shift: Complex, shot: slice, timeline: Timeline) -> list[slice]:
    """Return the frame ranges of a shot that lie outside whip pans so fast that their shake is invisible.

    Reports measure shake only in these ranges. `shift` (m,) is the motion x + iy of each pair of the shot, in units.
    """
    interval_s = timeline.interval_s
    # Without a lower bound, a repeated timestamp would look like a very high speed.
    intervals = timeline.intervals[shot.start : shot.stop - 1].clip(min=0.5)
    velocity = shift / (intervals * interval_s)
    sigma_frames = in_frames(PAN_SIGMA_S, interval_s)
    smooth_velocity = gaussian_mean(real_points(velocity), sigma_frames)
    speed = np.linalg.norm(smooth_velocity, axis=1)
    hides_shake = stretch_maximum(speed, speed > SPEED_MIN) > PEAK_SPEED_MIN
    if not hides_shake.any():
        return [shot]
    padding_frames = frame_count(WHIP_PAN_PADDING_S, interval_s)
    is_outside = running_maximum(hides_shake.astype(np.float64), 2 * padding_frames + 1) == 0
    return [slice(shot.start + pairs.start, shot.start + pairs.stop + 1) for pairs in true_runs(is_outside)]
