"""The tunable thresholds of the estimators in `geometry`. The stage that calls an estimator passes them in.

Lengths are in units: one unit is half the long side of the frame. A pair is two neighbouring frames.
"""

from dataclasses import dataclass, field

PX = 1 / 320  # One pixel of a frame whose long side has 640 pixels, in units.


@dataclass(frozen=True)
class SkipParameters:
    """How a conversion to a lower frame rate is recognised from the camera's motion (`geometry.skipped_frames`)."""

    periods: tuple[int, ...] = (4, 5)
    """Numbers of pairs from one skip to the next: 4 from 30 to 24 fps, and 5 from 30 to 25 fps."""
    step_error: float = 0.25
    """Standard error of a step that is predicted from its neighbours, as a fraction of its length."""
    noise_units: float = 0.2 * PX
    """Standard error of that prediction for a still camera."""
    slip_cost: float = 6.0
    """Negative log probability that a skip comes one pair early or late, as it does from 29.97 to 25 fps."""
    evidence_min: float = 15.0
    """Log likelihood ratio that the skips of a shot need in total."""
    evidence_per_skip_min: float = 0.3
    """Log likelihood ratio that they need on average, so that chance does not add up in a long shot."""
    stop_ratio: float = 0.1
    """A step below this fraction of both of its neighbours is taken for a duplicate frame."""
    stop_fraction_max: float = 0.05
    """A shot with a larger fraction of such steps is left alone."""


@dataclass(frozen=True)
class SubjectProtectionParameters:
    """How a foreground subject is protected from the mesh correction of the background."""

    area_range: tuple[float, float] = (0.02, 0.06)
    """Fractions of the frame that the subject must cover for the protection to start, and to be complete."""
    edge_cells: int = 3
    """Number of mesh cells around the subject over which the protection fades out."""
    tremor_sigma_s: float = 0.07
    """Standard deviation of the Gaussian filter that removes tremor, the fast band of shake."""
    swing_sigma_s: float = 0.3
    """Standard deviation of the Gaussian filter that also removes swings, the slow band of shake."""
    window_sigma_s: float = 1.0
    """Standard deviation of the window in which the shake of subject and background is compared."""
    shake_floor_units: float = 1e-4
    """Background shake per frame below which the subject is assumed not to share it; above 30 fps, per 1/30 s."""


@dataclass(frozen=True)
class StrainParameters:
    """How far a mesh correction may stretch or shear its cells."""

    strain_max: float = 0.4
    """Largest difference between neighbouring nodes' displacements, over their distance. At 0.5, a cell can fold."""
    relaxations: int = 8
    """Number of iterations that spread excess strain to the neighbouring cells."""


@dataclass(frozen=True)
class GapParameters:
    """How motion is interpolated across pairs without a measurement."""

    pan_sigma_s: float = 0.5
    """Standard deviation of the Gaussian filter that separates a pan from shake."""
    memory_s: float = 0.25
    """Time from the edge of a gap after which about a third of the shake there remains."""


@dataclass(frozen=True)
class VisualRotationParameters:
    """How the camera's rotation is fitted to the image motion."""

    rounds: int = 5
    """Number of iterations of reweighted least squares."""
    outlier_medians: float = 2.0
    """Residual at which a mesh node has half of its weight, in multiples of the median residual."""
    residual_rad_min: float = 1e-4
    """Lower bound of that median: 0.1 px at a focal length of 1000 px."""
    rotation_rad_max: float = 0.5
    """A larger rotation between two frames is rejected as a wrong measurement."""
    gaps: GapParameters = field(default_factory=GapParameters)
    """Interpolation of the rotation across pairs without a measurement."""


@dataclass(frozen=True)
class SubjectJumpParameters:
    """When the shift of a duplicate frame would make a followed subject jump (`geometry.duplicates`)."""

    followed_speed_ratio: float = 0.5
    """A subject is followed if its speed in the frame is below this fraction of its speed against the background."""
    subject_jump_min: float = 1.0 * PX
    """The smallest jump of a followed subject for which a duplicate is frozen, in units."""
