"""The tunable thresholds of motion estimation.

`estimate_motion` and `MotionStream` take them as `parameters`. To compare values, run for example
`python -m benchmarks.quality.robustness --set inlier_px=1 mesh.stiffness=3`. See docs/internals/method.md.
"""

from dataclasses import dataclass, field

from stabilize.motion.fitting.parameters import (
    CameraParameters,
    HomographyParameters,
    MeshParameters,
    VibrationParameters,
)
from stabilize.motion.layers.parameters import (
    CandidateParameters,
    ClassifierParameters,
    DriftParameters,
    LayerParameters,
    OverlayParameters,
    SubjectParameters,
)
from stabilize.motion.objects.parameters import BoxFlowParameters, BoxTrackParameters
from stabilize.motion.sphere.parameters import SphereParameters
from stabilize.motion.tracking.parameters import LucasKanadeParameters, RivalParameters, TrackingParameters


@dataclass(frozen=True)
class ShotParameters:
    """The detection of cuts and duplicate frames (`motion.shots`)."""

    same_scene_correlation: float = 0.55
    """Correlation from which two thumbnails show the same scene."""
    other_scene_correlation: float = 0.4
    """Correlation below which they show different scenes, whatever their histograms."""
    histogram_change_min: float = 0.25
    """Fraction of the histogram that must change at a cut, if the correlation lies between those two."""
    flash_frames: int = 3
    """Number of frames on each side of a cut that are compared, so that a shorter flash is no cut. Above 30 fps,
    they are about 1/30 s apart, except in live video."""
    duplicate_ratio: float = 0.1
    """Largest displacement of a duplicate frame, as a fraction of that of the frames around it."""


@dataclass(frozen=True)
class LookAheadParameters:
    """The number of later frames that each stage waits for (`motion.stream`)."""

    smoother_frames: int = 30
    """Look-ahead of the Kalman smoother of the camera fit. Its errors add up per pair, so this is not a time."""
    live_smoother_frames: int = 4
    """The smoother's largest part of a limited look-ahead. The online solver leaves it none: the path needs those."""
    still_frames: int = 12
    """Look-ahead of the detection of a still camera at 30 fps; faster video gets the same time."""
    drift_frames: int = 150
    """Look-ahead of the mask of drifting clouds: half of `drift.window_pairs`, and scaled like it."""


@dataclass(frozen=True)
class MotionParameters:
    """The main thresholds of the camera fit, followed by a group for each part of the analysis.

    Lengths are pixels of the analysed frames, in which the tracker's noise is constant. The *support* of a motion is
    the total weight of its inliers, where a precise match counts as 1. Values are not validated.
    """

    inlier_px: float = 0.8
    """Residual beyond which a precise match is probably an outlier."""
    local_px: float = 4.0
    """Largest displacement that parallax and rolling shutter add to a homography."""
    model_error_px: float = 0.15
    """Error of the motion model. A match that is more precise than this gets no more weight."""
    distortion: float = 0.05
    """Standard deviation of zoom, shear and perspective, as a fraction of the shift."""
    turn_keystone: float = 0.5
    """The same for the perspective along the shift from a key frame. A turn gives 0.4 at 67 degrees, and 1.4 at 120."""
    support_min: float = 8.0
    """Number of inliers that determines a motion."""
    precise_support_min: float = 2.0
    """Support with which fewer inliers determine it too: that of about three sharp corners."""
    consensus_min: float = 1.5
    """Smallest squared support over the total weight. Agreement by chance grows with the total's square root."""
    row_gain: float = 0.45
    """Fraction of the outliers, or of the inliers if they are fewer, that a row term must turn into inliers."""
    background_min: float = 0.25
    """Probability of background below which a track counts against the motion that it supports."""
    learn_s: float = 0.15
    """Time constant with which a track's background probability follows the evidence."""
    forget_s: float = 2.2
    """Time constant with which it returns to the prior, so that a wrong choice cannot last."""
    hidden_s: float = 0.7
    """Time constant with which trust in the predicted camera motion decays while the background is hidden. Without
    that trust, a track that disagrees with the prediction is not marked as foreground."""
    steady_weight: float = 0.1
    """Least weight of a track in the mesh of the acceleration fit. Half of it is added to its weight in that fit."""
    drift_ratio: float = 4.0
    """Factor on a direct fit's standard error in the smoother, for errors that its residuals do not show."""
    faint_px: float = 0.25
    """Standard error from which a pair is `FAINT`."""
    still_px: float = 0.1
    """Half the distance that a still camera may seem to move."""
    still_s: float = 0.33
    """Time for which it must stay there."""
    settled_s: float = 3.0
    """Time of rest over which that distance grows to twice its value."""
    mesh_fade_px: float = 0.1
    """RMS displacement of the frame in 1/30 s at which half of the mesh is kept."""
    duplicate_px: float = 0.08
    """Mean displacement of the tracks below which a frame may be a duplicate."""

    tracking: TrackingParameters = field(default_factory=TrackingParameters)
    """Which matches are used, and when a track continues."""
    lucas_kanade: LucasKanadeParameters = field(default_factory=LucasKanadeParameters)
    """The built-in tracker and its error model."""
    rivals: RivalParameters = field(default_factory=RivalParameters)
    """The choice between equally good matches, as on a repetitive pattern."""
    camera: CameraParameters = field(default_factory=CameraParameters)
    """The reasons for a failure, key frames and stereo views."""
    homography: HomographyParameters = field(default_factory=HomographyParameters)
    """RANSAC and iteratively reweighted least squares."""
    mesh: MeshParameters = field(default_factory=MeshParameters)
    """The regularisation of the mesh."""
    vibration: VibrationParameters = field(default_factory=VibrationParameters)
    """The detection of rolling-shutter vibration."""
    classifier: ClassifierParameters = field(default_factory=ClassifierParameters)
    """The decision between the background, things that ride with the camera, and things that move."""
    layers: LayerParameters = field(default_factory=LayerParameters)
    """The probability that a track is background."""
    overlays: OverlayParameters = field(default_factory=OverlayParameters)
    """The report of overlays, and the regions that the user excludes."""
    drift: DriftParameters = field(default_factory=DriftParameters)
    """The separation of the ground from drifting clouds or water in tripod mode."""
    subject: SubjectParameters = field(default_factory=SubjectParameters)
    """The search for a subject that moves differently from the background."""
    candidate: CandidateParameters = field(default_factory=CandidateParameters)
    """The confirmation of a moving region as the subject."""
    box_track: BoxTrackParameters = field(default_factory=BoxTrackParameters)
    """Template tracking of the object's box."""
    box_flow: BoxFlowParameters = field(default_factory=BoxFlowParameters)
    """The point tracks inside the object's box."""
    shots: ShotParameters = field(default_factory=ShotParameters)
    """The detection of cuts and duplicate frames."""
    look_ahead: LookAheadParameters = field(default_factory=LookAheadParameters)
    """The number of later frames that each stage waits for."""
    sphere: SphereParameters = field(default_factory=SphereParameters)
    """The rotation fit of 360-degree video."""


PARAMETERS = MotionParameters()
"""The defaults. Functions that can be called on their own default to it; an analysis passes its own to all of them."""
