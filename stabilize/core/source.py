"""Identify the video from which a motion or a path was computed."""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray


@dataclass(frozen=True, slots=True, eq=False)
class SourceVideo:
    """What is known about an analysed video, to recognise it when a path is rendered."""

    sha256: str
    """Hash of the file's size and of its first and last bytes (`storage.motion_file.fingerprint`)."""
    first_pts: int
    """Timestamp of the first analysed frame, in the time base of the video."""
    thumbnails: tuple[NDArray[np.uint8], ...] = ()
    """Small luma images of a few frames from `first_pts` on. Motion and path files do not store them."""
