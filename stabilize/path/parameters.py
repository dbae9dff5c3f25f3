"""`PathParameters`: all tunable thresholds of the path stage, grouped by topic.

These are for experiments; the user's settings are in `PathConfig`. To try another value, pass it to an entry point:

    parameters = PathParameters(objective=ObjectiveParameters(crop_price=30))
    path = solve_path(camera, config, parameters=parameters)

Lengths are in units of half the frame's long side, so 1 px of a 640 px frame is 1/320. A `sigma_s` is the standard
deviation of a Gaussian window in seconds. See "The path" in docs/internals/method.md.
"""

from dataclasses import dataclass, field

from stabilize.geometry.parameters import PX, StrainParameters, SubjectProtectionParameters
from stabilize.path.crop_solver.parameters import (
    CoverageParameters,
    HyperlapseParameters,
    ObjectiveParameters,
)
from stabilize.path.online.parameters import OnlineParameters
from stabilize.path.prepare.parameters import (
    FramingParameters,
    PanRollParameters,
    SubjectParameters,
)
from stabilize.path.rotation.parameters import RotationParameters


@dataclass(frozen=True)
class DiagnosisParameters:
    """When a warning or a suggestion is given. Accelerations are per frame squared; above 30 fps, per (1/30 s)²."""

    window_s: float = 0.3
    """Standard deviation of the Gaussian window in which accelerations and speeds are averaged."""
    visible_acceleration: float = 2 * PX
    """Mean acceleration of the output that viewers see as shake."""
    shaky_fraction: float = 0.6
    """Fraction of the input's acceleration that must also remain for the output to be reported as shaky."""
    path_acceleration_fraction: float = 0.5
    """Fraction of the remaining acceleration that must come from the solved path for a larger crop to help."""
    other_layer_fraction: float = 0.25
    """If the tracked background has less than this fraction of the whole frame's acceleration, the shake belongs to
    another layer of the scene."""
    helpful_ratio: float = 0.85
    """Fraction of the shake that a trial with another setting may leave, for that setting to be suggested."""
    harmless_ratio: float = 1.05
    """Factor by which a trial may raise a shake without a visible loss."""
    crop_pays_ratio: float = 0.5
    """A crop that leaves less than this fraction of the shake is needed, so no smaller one is tried."""
    shakier_area: float = 0.1
    """Fraction of the output from which another layer that got shakier rules out a gain, if that lasts a second."""
    lock_tolerance: float = PX
    """Distance by which the view may move in tripod mode and still count as locked."""
    drift_tolerance: float = 10 * PX
    """Distance by which the tracked scene may drift in a locked view, through parallax and accumulated errors."""
    wobble_room: float = 0.03
    """Space reserved for the wobble correction when suggesting a crop limit that would lock the view."""
    bob_speed: float = 6 * PX
    """RMS vertical speed of the parallax at the rate of steps from which `--quality high` helps, in units/s."""
    step_sigmas_s: tuple[float, float] = (0.05, 0.2)
    """Standard deviations of the two Gaussian filters whose difference passes that rate, about 1 to 4 Hz."""
    tracked_fraction: float = 0.2
    """Fraction of the frame with texture below which all of it may belong to a single object."""
    subject_fraction: float = 0.07
    """Mean fraction of the frame above which a subject's own motion may pass for parallax."""
    soft_losses: tuple[float, float] = (0.07, 0.13)
    """Logarithmic loss of a frame's mean gradient against the frames around it, above which it is soft."""
    blur_correlations: tuple[float, float] = (-0.6, -0.3)
    """The correlations of speed and sharpness at which those hold. Without one, a small loss may be the codec's."""
    pulse_reach_s: float = 0.24
    """Time on each side over which the median of those frames is taken; a longer change is no pulse."""
    soft_frames: float = 0.12
    """Fraction of soft frames from which the sharpness is seen to pulse."""
    streak_correlation: float = 0.2
    """Correlation of speed and sharpness above which lights leave streaks. Real clips that pulse have -0.9 to 0, the
    latter if the camera has stabilised them."""
    object_span: float = 0.5
    """Largest width and height of a single object, as fractions of the frame's."""


@dataclass(frozen=True)
class PathParameters:
    """The tunable thresholds of all solvers, and of the checks of their result."""

    subject: SubjectParameters = field(default_factory=SubjectParameters)
    """How a subject's motion is blended with the background's."""
    pan_roll: PanRollParameters = field(default_factory=PanRollParameters)
    """The roll that is a part of a pan."""
    framing: FramingParameters = field(default_factory=FramingParameters)
    """How the output keeps a subject in view, and where a reframed or centred one is placed."""
    objective: ObjectiveParameters = field(default_factory=ObjectiveParameters)
    """The weights of the default solver, including those of tripod mode."""
    coverage: CoverageParameters = field(default_factory=CoverageParameters)
    """How far an output with a filled border may leave its frame."""
    hyperlapse: HyperlapseParameters = field(default_factory=HyperlapseParameters)
    """Which frames a hyperlapse shows."""
    online: OnlineParameters = field(default_factory=OnlineParameters)
    """The solver with a limited look-ahead."""
    rotation: RotationParameters = field(default_factory=RotationParameters)
    """The solver that smooths the camera's orientation."""
    network_subject: SubjectProtectionParameters = field(default_factory=SubjectProtectionParameters)
    """How a subject is kept from being bent by the mesh that a network predicts."""
    network_strain: StrainParameters = field(default_factory=StrainParameters)
    """How far such a mesh may be deformed."""
    diagnosis: DiagnosisParameters = field(default_factory=DiagnosisParameters)
    """When the user gets a warning or a suggestion."""


DEFAULT_PARAMETERS = PathParameters()
"""The default argument of the entry points. Inner functions get their parameters from their caller."""
