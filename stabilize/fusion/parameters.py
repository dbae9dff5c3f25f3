"""The tunable thresholds of the fusion stage. Each group is described beside the code that uses it."""

from dataclasses import dataclass, field

from stabilize.core.capture_time import CaptureTimeParameters
from stabilize.fusion.depth.parameters import DepthParameters
from stabilize.fusion.gyro.blend import BlendParameters
from stabilize.fusion.gyro.parameters import LogParameters
from stabilize.fusion.lens_fit import LensFitParameters
from stabilize.fusion.pumping import PumpingParameters
from stabilize.fusion.rectification import FastWobbleParameters
from stabilize.fusion.slow_wobble import SlowWobbleParameters
from stabilize.fusion.uncertainty import UncertaintyParameters
from stabilize.geometry.parameters import (
    PX,
    GapParameters,
    SubjectJumpParameters,
    SubjectProtectionParameters,
    VisualRotationParameters,
)


@dataclass(frozen=True)
class DuplicateParameters:
    """Which duplicate frames are frozen (`fusion.duplicates`), and when the user is told of stutter."""

    velocity_sigma_s: float = 0.5
    """Standard deviation of the window in which velocities are averaged. It is the time scale of shake."""
    jump: SubjectJumpParameters = field(default_factory=SubjectJumpParameters)
    """When a followed subject would jump."""
    full_shift_max: float = 10.0 * PX
    """With frame interpolation, duplicates are frozen if the camera moves further in one pair, in units."""
    visible_stutter: float = 2.0 * PX
    """The distance by which something must fall behind at a duplicate to cause a note, in units."""
    stutter_area_min: float = 0.1
    """The fraction of the frame that must fall behind that far, unless a subject does."""


@dataclass(frozen=True)
class SphereFusionParameters:
    """The weights of the sources of a 360-degree camera's rotation (`fusion.sphere`)."""

    log_error_rad: float = 1e-3
    """Standard error of a pair's rotation by the log, mostly from its timing."""
    prior_error_rad: float = 0.03
    """Standard deviation of a pair's rotation from the mean of its neighbours."""
    prior_sigma_s: float = 0.5
    """Standard deviation of the window of that mean."""
    prior_support_min: float = 0.1
    """Known fraction of the window below which the mean fades to no rotation."""
    gravity_sigma_s: float = 1.0
    """Standard deviation of the window in which the direction of gravity is averaged."""


@dataclass(frozen=True)
class FusionParameters:
    """The thresholds by which the visual motion and a gyro log are combined."""

    log: LogParameters = field(default_factory=LogParameters)
    """How a gyro log is compared with the image, and how the horizon and the focal length are estimated."""
    uncertainty: UncertaintyParameters = field(default_factory=UncertaintyParameters)
    """The error model of the visual motion."""
    blend: BlendParameters = field(default_factory=BlendParameters)
    """The weights of image and log."""
    gaps: GapParameters = field(default_factory=GapParameters)
    """The interpolation across pairs that neither source measures."""
    pumping: PumpingParameters = field(default_factory=PumpingParameters)
    """Which changes of scale count as wobble."""
    lens: LensFitParameters = field(default_factory=LensFitParameters)
    """The fit of the lens through which the view is turned."""
    slow_wobble: SlowWobbleParameters = field(default_factory=SlowWobbleParameters)
    """Where slow wobble is corrected."""
    subject: SubjectProtectionParameters = field(default_factory=SubjectProtectionParameters)
    """How a foreground subject is protected from the correction of the wobble."""
    visual_rotation: VisualRotationParameters = field(default_factory=VisualRotationParameters)
    """The fit of a rotation to the visual motion, for the solvers that need one."""
    depth: DepthParameters = field(default_factory=DepthParameters)
    """The corrections of `--quality high`."""
    log_error: float = 0.15 * PX
    """The assumed standard error of a step by a fully trusted log, in units.

    It leaves out the parallax that a gyroscope cannot see, because that makes the rotation no less safe to correct.
    """
    drift_sigma_s: float = 0.5
    """Standard deviation of the window over which the mesh adds nothing to the steps (`fusion.mesh_drift`).

    Of 0.1 to 1.5, this leaves the least shake on the tuning clips.
    """
    duplicates: DuplicateParameters = field(default_factory=DuplicateParameters)
    """Which duplicate frames get the warp of their original."""
    sphere: SphereFusionParameters = field(default_factory=SphereFusionParameters)
    """The same weights for 360-degree video."""
    fast_wobble: FastWobbleParameters = field(default_factory=FastWobbleParameters)
    """Which wobble is corrected in full."""
    capture_time: CaptureTimeParameters = field(default_factory=CaptureTimeParameters)
    """Whether uneven timestamps are believed, here and in the later stages."""


DEFAULT_FUSION = FusionParameters()
