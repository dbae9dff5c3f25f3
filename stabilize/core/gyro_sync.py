"""What a report says about the synchronisation of a gyro log."""

import math
from dataclasses import dataclass
from typing import Literal

type OisUse = Literal["logged", "estimated", "none"]


@dataclass(frozen=True, slots=True)
class GyroSync:
    """The timing and calibration with which a run used its gyro log."""

    offset_s: float
    """Log time of the first analysed frame in seconds, including the user's adjustment."""
    video_start_s: float
    """The same time, counted from the log's first sample."""
    readout_s: float
    """Rolling-shutter readout time in seconds."""
    focal_px: float
    """Focal length in pixels of the input."""
    ois: OisUse
    """The source of the shift of optical image stabilisation that was removed."""
    start_s: float | None = None
    """Seconds from the log's first sample to the first frame of the whole video, as `--gyro-start` takes them. None for
    a path saved by an earlier version."""
    is_assumed: bool = False
    """Whether these rest on known values, which at most a few seconds of the video have checked."""

    def __post_init__(self) -> None:
        values = self.offset_s, self.video_start_s, self.readout_s, self.focal_px, self.start_s or 0
        if not all(map(math.isfinite, values)):
            raise ValueError("the gyro offset, readout time and focal length must be finite")
