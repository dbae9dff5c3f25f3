"""Values by which a user can check a synchronisation."""

import numpy as np

from stabilize.gyro.axis_letters import split_mount
from stabilize.gyro.errors import SyncError

from .compare import Match
from .model import normals
from .ois.from_video import estimate_shift, synchronized_model
from .ois.shift import LensShift, logged_shift, remove_lens_shift
from .residuals import residual_px
from .result import SyncResult, signed_mount


def video_start_s(match: Match) -> float:
    """Return the time from the log's first sample to the first frame; it is negative if the video starts earlier."""
    return float(match.sync.offset_s - match.log.start_s)


def misalignment_deg(sync: SyncResult) -> float:
    """Return the angle between sensor and camera that remains after the axes are swapped as `sync.axes` says."""
    _, rotvec_deg = split_mount(signed_mount(sync))
    return float(np.linalg.norm(rotvec_deg))


def lens_shift(match: Match) -> LensShift | None:
    """Return the logged shift of OIS, or else the estimated one; None if there is neither, or the log was refused."""
    tracks, log, sync = match.tracks, match.log, match.sync
    if not sync.accepted:
        return None
    if log.ois is not None:
        return logged_shift(log.ois, sync, tracks.width, tracks.height)
    return None if sync.ois_model is None else estimate_shift(tracks, log, sync, match.settings)


def median_residual_px(match: Match, *, with_ois: bool) -> float | None:
    """Return the median distance between a feature's position in the next frame and the one that the log predicts.

    The result is None if the log was refused, covers too few tracked frames, or `with_ois` finds no lens shift.
    """
    tracks, log, sync = match.tracks, match.log, match.sync
    if not sync.accepted:
        return None
    if with_ois:
        if (shift := lens_shift(match)) is None:
            return None
        tracks = remove_lens_shift(tracks, shift, sync)
    try:
        geometry = normals(*synchronized_model(tracks, log, sync, match.settings))
    except SyncError:
        return None
    return float(np.median(np.hypot(*residual_px(geometry, None))))
