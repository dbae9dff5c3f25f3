"""Integration of gyroscope logs, synchronisation with a video, self-calibration and optical stabilisation (OIS)."""

from .compare import Match
from .integrate import OrientationTrack, integrate
from .known.fit import assume_log
from .known.priors import check_priors, prior_settings
from .known.sources import StatedValues
from .match import match_logs
from .ois.from_video import estimate_shift
from .ois.shift import LensShift, logged_shift, remove_lens_shift, synchronize_with_ois
from .orientation import camera_orientation
from .places import Place, VideoTurns, choose_places, find_places, video_turns
from .problem import SyncSettings
from .result import SyncResult, self_calibrated_lens
from .rows import band_rotations, band_times, principal_points
from .sync import synchronize
from .tracks import Tracks

__all__ = [
    "LensShift",
    "Match",
    "OrientationTrack",
    "Place",
    "StatedValues",
    "SyncResult",
    "SyncSettings",
    "Tracks",
    "VideoTurns",
    "assume_log",
    "band_rotations",
    "band_times",
    "camera_orientation",
    "check_priors",
    "choose_places",
    "estimate_shift",
    "find_places",
    "integrate",
    "logged_shift",
    "match_logs",
    "principal_points",
    "prior_settings",
    "remove_lens_shift",
    "self_calibrated_lens",
    "synchronize",
    "synchronize_with_ois",
    "video_turns",
]
