"""The tunable thresholds of `--quality high`, grouped by step.

Lengths are in units of half the frame's long side; equivalents in pixels are for a long side of 640 px. A range (low,
high) over which something changes is a linear ramp. `sigma` is the standard deviation of a Gaussian. The values for the
corrections were chosen on the tuning clips of docs/internals/benchmarks/features.md.
"""

from dataclasses import dataclass, field

from stabilize.geometry.parameters import (
    PX,
    GapParameters,
    StrainParameters,
    SubjectProtectionParameters,
)


@dataclass(frozen=True)
class TrackingParameters:
    """How corners are tracked when the frames must be read again. Pixels are those of the analysis."""

    slots: int = 320
    """Largest number of simultaneous tracks, also of linked ones. The cost of the trajectory is proportional to it."""
    cells: int = 300
    """Number of image cells over which new tracks are spread."""
    tracks_per_cell_max: int = 2
    """Limit per cell. Tracks converge when the camera moves backwards, and would otherwise occupy all slots."""
    detect_every_frames: int = 4
    """Interval at which new corners are detected."""
    error_max_px: float = 0.2
    """Standard error of a match at which its track ends."""
    edge_power: float = 0.5
    """A match's error across an edge, over that along it, is the structure tensor's eigenvalue ratio to this power."""
    static_ratio: float = 0.1
    """A point that moves less than this fraction of the background's motion lies on an overlay."""
    static_px_min: float = 1.0
    """Background motion below which overlays cannot be recognised in this way."""
    subject_cover_max: int = 64
    """Coverage of a mesh cell by the subject, out of 255, above which its points are left out."""


@dataclass(frozen=True)
class LinkingParameters:
    """How the matches that the analysis has stored are linked into tracks."""

    stored_fraction_min: float = 0.95
    """Fraction of the measured pairs that must have stored matches. With fewer, the frames are tracked again."""
    distance_max: float = 2.5 * PX
    """Largest distance from the end of one match to the start of the next, for both to belong to the same track."""
    pause_pairs_max: int = 6
    """Number of consecutive pairs without a match that a track survives."""
    length_range: tuple[int, int] = (3, 8)
    """Matches per track: below the first number a track is always dropped, and from the second it is always kept."""
    enough_matches: int = 100
    """Within `length_range`, each pair keeps its longest tracks until it has this many matches."""


@dataclass(frozen=True)
class WindowParameters:
    """How the video is divided into windows for the bundle adjustment, and how their results are joined."""

    duration_s: float = 1.6
    """Length of a window: about three steps of a walk."""
    pairs_range: tuple[int, int] = (24, 96)
    """Limits of that length in pairs. The cost per frame grows with its square."""
    overlap: float = 0.25
    """Fraction of that length by which neighbouring windows overlap."""
    matches_min: int = 12
    """A pair with fewer matches interrupts the tracks, and belongs to no window."""
    deviation_medians: float = 3.0
    """RMS deviation from the background's motion that quarters a track's weight, in multiples of the median one."""
    deviation_min: float = 1e-3
    """Lower bound of that deviation in units: 0.3 px."""
    gyro_pull_s: float = 1.0
    """Time constant with which the chained orientation returns to that of a gyro log, so that it cannot drift."""


@dataclass(frozen=True)
class BundleParameters:
    """The iterations, robust weights and priors of the bundle adjustment."""

    rotation_iterations: int = 3
    """Gauss-Newton steps of the fit without depth."""
    start_iterations: int = 2
    """Steps after each initial guess of the depths in which tracks count only as far as they follow the background."""
    intrinsics_iterations: int = 4
    """Steps in which the intrinsics are estimated too."""
    iterations_max: int = 12
    """Largest number of steps of the full fit."""
    cost_tolerance: float = 0.01
    """Relative decrease of the cost in one step below which the fit has converged."""
    noise_min: float = 5e-5
    """Lower bound of the estimated noise: 0.016 px. No tracker is better, but duplicate frames would suggest it."""
    match_sigmas: float = 3.0
    """Residual at which a match keeps half of its weight, in standard deviations of the noise."""
    track_sigmas: float = 2.5
    """RMS residual at which a whole track keeps a quarter of its weight, in the same unit."""
    inverse_distance_std: float = 1.5
    """Standard deviation of the prior on inverse distances, relative to their mean."""
    inverse_distance_max: float = 15.0
    """Largest inverse distance, relative to their mean."""
    translation_std: float = 0.02
    """Standard deviation of the prior on the translation per frame, relative to the distance of the scene."""
    gyro_std_rad: float = 1e-4
    """Standard error of a gyro log's rotation per pair, including errors of synchronisation."""
    forward_ratio: float = 1.0
    """Ratio of forward to sideways translation below which a fit with the depth order reversed is considered.

    Sideways motion looks almost the same as the opposite motion with near and far exchanged.
    """


@dataclass(frozen=True)
class CalibrationParameters:
    """How the intrinsics are estimated without a gyro log."""

    windows: int = 3
    """Largest number of windows that are used."""
    prior_std: tuple[float, float, float, float] = (0.3, 0.05, 0.5, 0.5)
    """Standard deviations of the prior on the log focal length, the distortion, and the readout along x and y."""
    overconfidence: float = 3.0
    """Factor by which a fit understates its standard errors, because neighbouring matches have correlated errors."""


@dataclass(frozen=True)
class EvidenceParameters:
    """When the translation of a window is believed."""

    pairs_min: int = 8
    """Shortest window with translation. In a shorter one, a moving object cannot be distinguished from depth."""
    parallax_range: tuple[float, float] = (2.1, 3.0)
    """Parallax over which the confidence rises, in standard deviations of the noise."""
    inliers_range: tuple[float, float] = (10.0, 30.0)
    """Summed weight of a pair's matches over which the confidence rises."""
    noise_min: float = 1.5e-4
    """Lower bound of the noise: 0.05 px. The tracker's systematic errors dominate in a nearly still video."""
    isotropic_noise: float = 1.3
    """Factor by which the noise is overestimated if the direction of each match's uncertainty is unknown."""
    reweightings: int = 3
    """Iterations of the robust fit of the smooth field against which parallax is measured."""


@dataclass(frozen=True)
class ResidualFlowParameters:
    """How the optical flow between rectified frames is weighted."""

    edge_distance_min: float = 4 * PX
    """Smallest distance of a match from the frame's edge. Any closer, much of its tracking window lies outside."""
    static_ratio: float = 0.3
    """A point that moves less than this fraction of the camera's motion is an overlay, or attached to the camera."""
    mean_weight_min: float = 0.1
    """Weights are divided by their frame's mean, but at least by this, so that a textureless frame counts little."""


@dataclass(frozen=True)
class BobParameters:
    """How the bob, the fast part of the camera's translation, is extracted, and when it is corrected."""

    cut_off_hz: float = 1.3
    """Frequency above which translation is bob. A lower one removes slower motion, but bends lines at depth edges."""
    denoise_sigma_frames: float = 0.6
    """Gaussian filter that removes the noise of the trajectory."""
    fade_sigma_s: float = 0.15
    """Gaussian filter with which the correction fades in and out."""
    travel_sigma_s: float = 0.7
    """Gaussian window for the camera's mean velocity and the scene's mean inverse depth."""
    confidence_range: tuple[float, float] = (0.1, 0.4)
    """Confidence in the trajectory over which the correction sets in.

    The range can be low, because a wrong trajectory does not correlate with the flow and so gives no correction.
    """
    straightness_range: tuple[float, float] = (0.7, 0.85)
    """Ratio of the camera's net displacement to its path length over which it sets in. Walks have more than 0.9."""


@dataclass(frozen=True)
class ParallaxParameters:
    """How each node's relative inverse depth is estimated. Accelerations are in units per frame squared."""

    track_s: float = 0.2
    """Time constant of the regression along a track. A longer one blurs depth edges."""
    outlier_acceleration: float = 2 * PX
    """Acceleration at which a track keeps half of its weight. Larger ones are mostly mismatches."""
    noise: float = 0.3 * PX
    """Unexplained acceleration at which a fit keeps half of its weight. More suggests a moving object."""
    ridge: float = (0.015 * PX) ** 2
    """Weight of the prior that no correction is needed, as a variance of the predicted acceleration."""
    layer_weight: float = 1.0
    """Weight of smoothness between neighbouring nodes, relative to the mean weight of the data."""
    layer_step: float = 0.12
    """Difference in inverse depth at which that weight is halved, so that depth edges stay sharp."""
    layer_iterations: int = 20
    """Iterations of the edge-preserving smoothing."""


@dataclass(frozen=True)
class DenseParameters:
    """The objective and the robust weights of the dense correction."""

    magnitude_weight: float = 0.02
    """Weight of the squared correction against the squared acceleration, at 30 fps."""
    bending_weight: float = 1000.0
    """Weight of the thin-plate energy, at 30 fps and 64 cells along the long side.

    A softer field follows the tracker's noise: it looks steadier by the same tracks, and shakes the true scene.
    """
    untracked_fraction: float = 0.05
    """Fraction of `magnitude_weight` at nodes without a track. It is small, so the field continues without a bend."""
    interval_ratio_range: tuple[float, float] = (0.5, 2.0)
    """Limits of the frame interval, relative to 1/30 s, by which the weights are scaled.

    Real accelerations per frame depend on the frame rate, but tracking noise does not, so the scaling is limited.
    """
    outlier_medians: tuple[float, ...] = (14.0, 10.0, 7.0)
    """For each round, the acceleration at which a track is rejected, in multiples of its frame's median."""
    median_min: float = 0.1 * PX
    """Lower bound of that median."""
    textured_weight: float = 0.3
    """Weight above which a node counts towards that median."""
    unexplained_range: tuple[float, float] = (1.5 * PX, 3 * PX)
    """Median acceleration after the first round over which a frame, such as a blurred one, is no longer trusted."""
    steady_sigma_s: float = 0.3
    """Gaussian window whose mean acceleration is kept as true perspective, as when approaching a wall."""
    steady_prior_weight: float = 0.05
    """Weight of the prior that this mean is zero."""
    iterations: int = 5
    """Conjugate gradient steps per round."""


@dataclass(frozen=True)
class CorrectionParameters:
    """Where the sum of the corrections is reduced. Accelerations are in units per frame squared."""

    window_sigma_s: float = 0.5
    """Gaussian window in which the camera's shake and the subject's own motion are measured."""
    shake_range: tuple[float, float] = (0.15 * PX, 0.4 * PX)
    """RMS acceleration of the camera over which the correction sets in. Below it, only objects move."""
    rattle_areas: tuple[float, float] = (0.02, 0.06)
    """Fractions of the frame under a rattling layer between which the dense correction fades out."""
    own_motion_range: tuple[float, float] = (0.3 * PX, 0.8 * PX)
    """Acceleration over which a node of the subject changes from static to moving."""
    static_fraction_range: tuple[float, float] = (0.6, 0.8)
    """Fraction of static nodes over which a subject becomes a part of the scene, and loses its protection."""
    moving_prior_weight: float = 0.1
    """Weight of the prior that the subject moves. It decides where the subject has no tracks."""
    length_max: float = 16 * PX
    """Largest correction of a node."""


@dataclass(frozen=True)
class DepthParameters:
    """All thresholds of the trajectory's estimation and of the corrections that use it."""

    tracking: TrackingParameters = field(default_factory=TrackingParameters)
    """Tracking of corners, and the rejection of overlays and subjects."""
    linking: LinkingParameters = field(default_factory=LinkingParameters)
    """Tracks from stored matches."""
    windows: WindowParameters = field(default_factory=WindowParameters)
    """Windows of the bundle adjustment."""
    bundle: BundleParameters = field(default_factory=BundleParameters)
    """The bundle adjustment of one window."""
    calibration: CalibrationParameters = field(default_factory=CalibrationParameters)
    """Focal length, distortion and readout time."""
    evidence: EvidenceParameters = field(default_factory=EvidenceParameters)
    """Confidence in the translation."""
    gaps: GapParameters = field(default_factory=GapParameters)
    """Interpolation of the rotation where there are no tracks."""
    flow: ResidualFlowParameters = field(default_factory=ResidualFlowParameters)
    """Weights of the residual flow."""
    bob: BobParameters = field(default_factory=BobParameters)
    """The translation that is removed."""
    parallax: ParallaxParameters = field(default_factory=ParallaxParameters)
    """The depth of each node."""
    dense: DenseParameters = field(default_factory=DenseParameters)
    """The dense correction."""
    correction: CorrectionParameters = field(default_factory=CorrectionParameters)
    """Limits of the summed correction."""
    subject: SubjectProtectionParameters = field(default_factory=SubjectProtectionParameters)
    """The mask of a subject that must not be bent."""
    strain: StrainParameters = field(default_factory=StrainParameters)
    """Prevention of folds in the correction."""
