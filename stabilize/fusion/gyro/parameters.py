"""The tunable thresholds for using a gyro log, and for estimating the camera's rotation without one.

Lengths are in units of the unit frame, in which half the long side of the frame is 1. The equations that use these
values are in docs/internals/method.md. The priors of the synchronisation itself are `stabilize.gyro.SyncSettings`.
"""

import math
from dataclasses import dataclass, field

from stabilize.geometry.parameters import PX


@dataclass(frozen=True)
class MatchingParameters:
    """Which parts of the video and of the log are compared."""

    match_weight_min: float = 0.5
    """Smallest background weight of a feature match that is used. The synchronisation weights all of them equally."""
    log_margin_s: float = 60.0
    """How much of a long log is integrated before and after the video, so that the estimate of gravity can settle."""
    ois_gap_max_s: float = 0.1
    """Longest time from a frame to the nearest OIS sample. Beyond it, the log does not cover that frame."""
    folder_excerpt_s: float = 15.0
    """Duration of the excerpts at the start and the end of a video that are searched for in a folder of logs."""


@dataclass(frozen=True)
class AgreementParameters:
    """How the visual motion confirms or contradicts a synchronised log, frame by frame."""

    noise_sigmas: float = 4.0
    """An acceleration within this many standard errors of the visual motion counts as noise."""
    tolerance_units: float = 0.4 * PX
    """Error of the log's acceleration that is not held against it, such as that from a vibrating sensor.

    Above 30 fps, accelerations are measured between steps of about 1/30 s.
    """
    neighbourhood_sigma_s: float = 0.25
    """Standard deviation of the Gaussian window that collects the evidence of neighbouring frames."""
    prior_log_odds: float = 4.0
    """Log odds that an accepted log is right. The agreement is 1 at this value, and falls to 0 at even odds."""
    support_max: float = 2.0
    """Largest increase of a frame's log odds by its neighbourhood, and likewise by its shot.

    It is low, so that the frame's own evidence against the log can outweigh both.
    """
    contradiction_max: float = 10.0
    """Largest decrease of a frame's log odds by its neighbourhood, and likewise by its shot."""
    evidence_gain: float = 2.0
    """Factor from the logarithm of a ratio of squared accelerations to log odds."""
    note_duration_min_s: float = 1.0
    """Shortest disagreement that is reported to the user with its time range."""


@dataclass(frozen=True)
class HorizonParameters:
    """How far the direction of gravity is trusted when the horizon is levelled."""

    up_length_min: float = 0.3
    """Shortest projection of the unit vertical onto the image plane. A camera that looks straight down has no horizon.
    """
    error_sigma_s: float = 2.0
    """Standard deviation of the Gaussian that extracts the slow roll, which may be an error of the vertical."""
    negligible_std_rad: float = math.radians(1.0)
    """Standard error up to which the vertical is taken as exact. An accelerometer's own calibration is no better."""
    significance_sigmas: float = 2.0
    """A slow roll within this many standard errors is not corrected."""
    note_roll_min_rad: float = math.radians(0.5)
    """Smallest uncorrected roll that is reported to the user."""
    realignment_sigma_s: float = 2.0
    """Standard deviation of the Gaussian that smooths the alignment of a blended rotation with the log's vertical."""


@dataclass(frozen=True)
class SelfCalibrationParameters:
    """When the focal length of `fusion.lens_fit` is believed if there is neither a log nor a lens profile."""

    focal_typical_units: float = 2.0
    """Focal length that is assumed if the estimate fails: a field of view of 53 degrees, the median of 11 clips."""
    focal_min_units: float = 0.5
    """Shortest focal length that is accepted: a field of view of 127 degrees."""
    focal_max_units: float = 16.0
    """Longest focal length that is accepted (7 degrees). It is also assumed for a clip without perspective."""
    telephoto_min_units: float = 4.0
    """A clip has no perspective if its focal length exceeds this value by two standard errors."""
    relative_error_max: float = 0.1
    """Largest relative standard error of an estimate that is accepted."""


@dataclass(frozen=True)
class LogParameters:
    """The thresholds for deriving the camera's rotation from a gyro log or from the image, grouped by topic."""

    matching: MatchingParameters = field(default_factory=MatchingParameters)
    """Selection of the data to synchronise."""
    agreement: AgreementParameters = field(default_factory=AgreementParameters)
    """The weight of the log in each frame."""
    horizon: HorizonParameters = field(default_factory=HorizonParameters)
    """Horizon levelling."""
    self_calibration: SelfCalibrationParameters = field(default_factory=SelfCalibrationParameters)
    """The focal length without a log."""


DEFAULT_LOG_PARAMETERS = LogParameters()
