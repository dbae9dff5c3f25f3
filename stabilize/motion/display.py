"""The rotation that players apply to a picture, for motions of the first version, which do not say it."""

from dataclasses import replace

from stabilize.core import Motion


def displayed(motion: Motion, rotation_deg: int) -> Motion:
    """The motion with the display rotation of its video, where it does not say one itself."""
    if motion.geometry.rotation is not None:
        return motion
    return replace(motion, geometry=replace(motion.geometry, rotation=rotation_deg % 360))
