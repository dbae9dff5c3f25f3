"""Divide the look-ahead between the motion estimate and the path."""

from __future__ import annotations

from typing import NamedTuple

MOTION_FRACTION, MOTION_FRAMES_MAX = 0.25, 6
MOTION_FRAMES_MIN = 2  # tell a flash from a cut; the motion gets them first, because a false cut restarts the path


class LookAhead(NamedTuple):
    """Numbers of later frames. Their sum is how many have arrived when a frame is decided."""

    motion: int
    """For which the motion of a frame may wait."""
    path: int
    """Whose motion is final when a frame is decided."""


def split_look_ahead(look_ahead: int) -> LookAhead:
    """Divide the setting `look_ahead`. Its last frame is not used, so that its interval is left for computing."""
    known = max(look_ahead - 1, 0)
    motion = min(max(int(MOTION_FRACTION * known), MOTION_FRAMES_MIN), MOTION_FRAMES_MAX, known)
    return LookAhead(motion, known - motion)
