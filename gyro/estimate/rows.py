"""Exposure time, orientation and OIS shift for bands of lines of a rolling-shutter frame, for use in a renderer.

The first band is at the top of the frame, or at its left if `SyncResult.readout_axis` is "columns".
"""

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize.gyro.log import Float

from .integrate import OrientationTrack
from .ois.shift import LensShift
from .result import SyncResult


def band_times(sync: SyncResult, frame_time_s: float, bands: int) -> Float:
    """Return the exposure times of equal bands of lines in a rolling-shutter frame.

    Args:
        sync: The synchronisation, which supplies the readout time.
        frame_time_s: Video time of the frame's middle line, in seconds.
        bands: Number of bands.

    Returns:
        (bands,) video time of the middle of each band, in seconds.
    """
    return np.asarray(frame_time_s + sync.readout_s * ((np.arange(bands) + 0.5) / bands - 0.5))


def band_rotations(track: OrientationTrack, sync: SyncResult, frame_time_s: float, bands: int) -> Rotation:
    """Return the camera orientation for each band of lines in a rolling-shutter frame.

    Args:
        track: The result of `camera_orientation`.
        sync: The synchronisation, which supplies the readout time.
        frame_time_s: Video time of the frame's middle line, in seconds.
        bands: Number of bands.

    Returns:
        One rotation `R_world_cam` per band.
    """
    return track.evaluate(band_times(sync, frame_time_s, bands))


def principal_points(lens: LensShift, sync: SyncResult, frame_time_s: float, bands: int, centre_px: Float) -> Float:
    """Return the principal point for each band of lines in a frame with optical stabilisation.

    Args:
        lens: The lens shift over time.
        sync: The synchronisation, which supplies the readout time.
        frame_time_s: Video time of the frame's middle line, in seconds.
        bands: Number of bands.
        centre_px: (2,) principal point of the lens at rest, in pixels.

    Returns:
        (bands, 2) pixel coordinates (x, y).
    """
    return np.asarray(centre_px + lens.at(band_times(sync, frame_time_s, bands)))
