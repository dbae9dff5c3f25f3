"""What the setting `look_ahead` allows the motion estimate and the path to wait for."""

from typing import NamedTuple

FLASH_FRAMES = 2  # later frames that tell a flash from a cut


class LookAhead(NamedTuple):
    """Numbers of later frames. Their sum is how many have arrived when a frame is decided."""

    motion: int
    """For which the motion of a frame waits if it may begin a new shot. Other frames do not wait."""
    path: int
    """Whose motion is final even then."""


def split_look_ahead(look_ahead: int) -> LookAhead:
    """Divide the setting `look_ahead`. Its last frame is not used, so that its interval is left for computing."""
    known = max(look_ahead - 1, 0)
    motion = min(FLASH_FRAMES, known)
    return LookAhead(motion, known - motion)
