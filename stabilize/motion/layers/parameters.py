"""The thresholds that separate the background from foreground, overlays, drifting clouds and the subject.

These are groups of `MotionParameters`. Pixels are those of the analysed frames; a unit is half their long side.
"""

from dataclasses import dataclass, field


@dataclass(frozen=True)
class RiderParameters:
    """The separation of a rider from the scene by their motions (`layers.riders`).

    Speeds are per step of about 1/30 s, and a range gives the ends of a linear ramp. The values were chosen on the
    corpus and on the robustness benchmark.
    """

    prior_min: float = 0.3
    """Probability of a rider that the most probable cells need, for its motion to be fitted."""
    rattle_px: float = 8.0
    """Speed at which a match has a quarter of its weight in that fit."""
    tolerance_px: float = 1.0
    """Deviation from that motion beyond which a match shows something else."""
    noise_px: float = 0.3
    """Deviation below which a match cannot tell two motions apart."""
    match_odds: float = 2.0
    """Prior odds that a match shows the rider. Above 1, a mixture of both motions loses weight too."""
    reach_fraction: float = 0.5
    """Fraction of the usual distance between the two motions up to which a match may go to the rider."""
    layer_weight_range: tuple[float, float] = (30.0, 45.0)
    """Median total weights of a layer's matches between which it becomes measurable."""
    step_weight_range: tuple[float, float] = (5.0, 20.0)
    """The same for the scene in a single step."""
    overlap_range: tuple[float, float] = (0.1, 0.16)
    """Intersections of the layers' densities between which they come to share their cells. An opaque object, which
    may be a subject before a still background, has under 0.1, and a net 0.2 to 0.5."""
    shake_range_px: tuple[float, float] = (0.5, 0.8)
    """Accelerations of one layer against the other between which parallax ceases to explain their difference."""
    distinct_px: float = 2.5
    """Median distance between the two motions from which they may overrule the classifier's background."""
    slipped_fraction: float = 0.05
    """Fraction of the steps in which that background must have slipped onto the rider, for it to be overruled."""
    travel_sigma_steps: float = 8.0
    """Standard deviation of the Gaussian that averages out a rattle. The speed that remains is a layer's travel."""
    travel_range_px: tuple[float, float] = (0.5, 0.8)
    """Travels between which a layer ceases to stay in the frame as a rider does."""
    scene_travel_range_px: tuple[float, float] = (0.8, 2.5)
    """Travels of the other layer between which it becomes evident that this one cannot be the rider."""
    travel_log_odds: float = 1.0
    """Weight of that evidence."""
    calm_log_odds: float = 1.5
    """Prior log odds of the slower layer as the scene, where neither travels. Following it adds the least shake."""
    log_odds_range: tuple[float, float] = (0.2, 0.6)
    """Log odds that the layers are not the other way round, between which the separation is accepted."""


@dataclass(frozen=True)
class DoubtParameters:
    """The choice of the calmer of two plausible layers (`layers.rules`).

    A range gives the ends of a linear ramp. The values were chosen on the classifier's generated shots.
    """

    area_range: tuple[float, float] = (0.04, 0.08)
    """Fractions of the frame between which the smaller layer becomes large enough to matter."""
    shake_ratio_range: tuple[float, float] = (1.3, 1.8)
    """Ratios of the layers' shakes between which one of them becomes the calmer one."""
    plausible_range: tuple[float, float] = (0.2, 0.33)
    """Fractions of both layers' probability of background between which the calmer one becomes plausible."""
    match_weight_range: tuple[float, float] = (0.3, 0.45)
    """Mean weights of its matches between which it does so too. Clear corners have about 0.7."""
    enclosure_range: tuple[float, float] = (0.03, 0.1)
    """The same for how clearly it lies on both sides of the other layer, from 0 to 1."""
    sure_range: tuple[float, float] = (0.86, 0.92)
    """Probabilities of background of the most probable cells between which the doubt ends."""
    log_odds: float = 4.0
    """Log odds of background that the calmer layer gains in full doubt, and that the other one loses."""


@dataclass(frozen=True)
class ClassifierParameters:
    """How the layer classifier is applied (`layers.assignment`, `layers.decision`, `layers.rules`).

    A step lasts about 1/30 s, and a range gives the ends of a linear ramp. The classifier was trained with the first
    two values. The others were chosen on the tuning clips of the corpus and of the robustness benchmark.
    """

    window_steps: int = 72
    """Length of a window. Consecutive windows overlap by half."""
    coherence_steps: int = 6
    """Time between the frames whose gradients are compared. A shot needs twice this to be classified."""
    live_update_steps: int = 24
    """Time between the windows of live video. The first one ends after half of that."""
    noise_px: float = 0.2
    """Acceleration that a match on a still layer may have."""
    certain_range: tuple[float, float] = (0.75, 0.9)
    """Probabilities of a rider from which it is reported, and from which single matches are tested."""
    outlier_odds: float = 10.0
    """Factor by which the test of a match raises the odds of a rider for an outlier, and lowers them otherwise."""
    foreground_range: tuple[float, float] = (0.7, 1.0)
    """Probabilities of not being background between which a match ceases to count as such."""
    apart_range: tuple[float, float] = (0.18, 0.3)
    """Probabilities of a mover between which a match that sways or shows a screen loses its weight."""
    outline_sway: float = 0.5
    """Fraction of that loss which the neighbouring cells share, because their tracking windows may see both layers."""
    visible_weight_range: tuple[float, float] = (3.0, 10.0)
    """Total weights of the background's tracks between which the fits cease to need a swaying foreground."""
    best_odds_min: float = 4.0
    """Odds of background to which the most probable cells are raised, and all others by the same factor."""
    background_weight_min: float = 12.0
    """Total weight of matches that the background needs. The noise of a plain, compressed sky has 3 to 8."""
    ambiguity_range: tuple[float, float] = (0.15, 0.35)
    """Doubts about the most probable background cells between which the choice becomes ambiguous."""
    shaking_log_odds: float = 12.0
    """Log odds of a shaking layer against a still one, if the user or a gyro log says that the scene shakes."""
    straightness_range: tuple[float, float] = (0.6, 0.85)
    """Ratios of a mover's travel to the length of its path between which it ceases to sway. A train has almost 1."""
    parallax_range: tuple[float, float] = (0.25, 0.5)
    """Correlations of its relative motion with the camera's motion, between which it ceases to sway by itself."""
    inertia_range: tuple[float, float] = (0.55, 0.75)
    """Mean cosines between its directions in consecutive steps, between which it ceases to resemble noise.
    Noise has 0, the jello of a vibrating sensor about 0.35, and plants in the wind 0.8."""
    sliding_range: tuple[float, float] = (0.5, 0.7)
    """Certainties that a layer's outline stays with its surround, between which it becomes a screen, and no subject.
    A screen has 0.3 to 1, by how far its image moves. A runner can have as much, but is seldom enclosed."""
    screen_enclosure_range: tuple[float, float] = (0.35, 0.6)
    """The same for its enclosure by the other layer, which is above 0.65 for screens."""
    still_sliding_range: tuple[float, float] = (0.0, 0.2)
    """Certainties about the outline between which a screen of the previous window remains one."""
    coherence_min: float = 0.25
    """Gradient coherence from which a rider is an overlay. Text of 30 % opacity has 0.3 to 0.8."""
    riders: RiderParameters = field(default_factory=RiderParameters)
    """The separation of a rider that shares its cells with the scene."""
    doubt: DoubtParameters = field(default_factory=DoubtParameters)
    """The choice between two layers that the classifier leaves open."""


@dataclass(frozen=True)
class LayerParameters:
    """The probability that a track is background (`layers.model`)."""

    centre_prior: float = 0.3
    """Prior probability at the centre of the frame, where people put what they film."""
    border_prior: float = 0.9
    """Prior probability at the top and at the sides."""
    bottom_penalty: float = 0.5
    """Amount by which it is lower at the bottom edge, which shows bodies, bonnets and nearby ground."""


@dataclass(frozen=True)
class OverlayParameters:
    """The report of overlays (`layers.overlays`), and the regions that the user excludes."""

    reported_blocks_min: int = 6
    """Number of blocks in the smallest region that is reported."""
    word_gap_blocks: int = 5
    """Size of the morphological closing that joins the words of a caption into one region."""
    excluded_margin_px: int = 10
    """Margin around the regions that the user excludes: half a tracking window plus half a block."""


@dataclass(frozen=True)
class DriftParameters:
    """The separation of the ground from drifting clouds or water in tripod mode (`layers.drift`).

    A cell's *trend* is its displacement along a straight line fitted to its path; its *wander* is the rest.
    """

    window_pairs: int = 300
    """Number of frame pairs over which trends are measured."""
    window_pairs_min: int = 10
    """Number of pairs below which nothing is masked."""
    update_pairs: int = 30
    """Number of pairs between two decisions."""
    rate_factor_max: float = 4.0
    """Above 30 fps, the window, the time between decisions and the look-ahead keep their duration up to this multiple
    of that rate. The limit bounds the memory of the waiting frames."""
    measured_fraction_min: float = 0.4
    """Fraction of the window's pairs in which a cell needs a match."""
    fit_scales_px: tuple[float, ...] = (8.0, 2.0, 0.5)
    """Robust scale of each iteration that separates the camera's motion from the cells' velocities."""
    layers_max: int = 6
    """Largest number of rigid layers. Clouds in perspective form several."""
    layer_fraction_min: float = 0.06
    """Fraction of the cells in the smallest layer."""
    ground_span_min: float = 0.6
    """Fraction of the frame's width or height that the ground spans, unlike a subject that the camera follows."""
    drift_min_px: float = 1.0
    """Smallest displacement relative to the ground, over the window, that counts as drift."""
    spread_tolerance: float = 0.03
    """Fraction of the spread of all trends by which the trends within one layer may differ."""
    parallax_ratio: float = 0.25
    """Fraction of the camera's own travel that perspective, lens distortion and parallax may add to that."""
    noise_px: float = 0.07
    """Random error of a cell's match in each pair."""
    bias_px: float = 0.007
    """Systematic error of a cell's match in each pair, which does not average out."""
    ground_deformation_max: float = 0.01
    """Fraction of the drift by which the ground's cells may move apart, beyond their noise."""
    wander_max: float = 0.15
    """Largest RMS wander of a drifting cell, as a fraction of its drift."""
    trend_per_wander: float = 4.0
    """RMS trend of a random walk divided by its RMS low-frequency wander."""
    travel_sigmas: float = 4.0
    """Trend, in standard deviations, beyond which a layer cannot be the ground under a stationary camera."""


@dataclass(frozen=True)
class SubjectParameters:
    """The search for a subject that moves differently from the background (`layers.subject`).

    A cell's *belief*, from 0 to 1, says how likely it shows the subject. A range gives the ends of a linear ramp.
    """

    noise_units: float = 0.002
    """Residual below which a match cannot tell two motions apart: 0.6 px of 640."""
    outlier_units: float = 0.006
    """Residual from the camera's motion from which a match clearly has another motion."""
    fixed_units: float = 0.00125
    """Displacement below which a match is fixed to the frame: 0.4 px of 640."""
    fit_scales_units: tuple[float, ...] = (0.015, 0.006)
    """Robust scale of each iteration of the fit of the subject's motion."""
    zoom_range: tuple[float, float] = (0.8, 1.25)
    """Limits of the subject's change of scale in one pair. Other values come from matches without a consensus."""
    learn_s: float = 0.5
    """Time constant with which a cell that moves with the subject gains belief."""
    forget_s: float = 4.0
    """Time constant with which belief decays without evidence."""
    initial_weight: float = 0.1
    """Weight of an outlier without belief. It makes the search start at the largest group near the centre."""
    candidate_belief: float = 0.15
    """Belief from which a cell is part of a candidate."""
    membership_range: tuple[float, float] = (0.4, 0.75)
    """Fractions of the highest belief between which a cell becomes part of the subject."""
    highest_belief_min: float = 0.75
    """Lower limit of that highest belief. Limbs and thin shapes reach less."""
    outline_range: tuple[float, float] = (0.1, 0.4)
    """Beliefs between which a cell becomes part of the outline, which should be too wide rather than too narrow."""
    area_range: tuple[float, float] = (0.01, 0.03)
    """Fractions of the frame between which a region becomes large enough for a subject."""
    matches_min: int = 12
    """Number of matches below which a pair is skipped."""
    detection_delay_s: float = 1.2
    """Time that it takes to detect a subject. The result is extended backwards by this time."""
    complete_outline_ratio: float = 0.6
    """Fraction of the area reached within that time from which an outline counts as complete."""
    fade_s: float = 0.2
    """Standard deviation of the Gaussian that fades a subject in and out."""
    person_overlap_min: float = 0.25
    """Fraction of a segmented person that must move with the subject for the person to be part of it."""
    people_fraction_min: float = 0.5
    """Fraction of the subject that people must cover for the segmentation to replace its outline."""


@dataclass(frozen=True)
class CandidateParameters:
    """The confirmation of a moving region as the subject (`layers.candidate`)."""

    area_min: float = 0.055
    """Smallest fraction of the frame that the region must cover."""
    support_min: float = 8.0
    """Smallest mean total weight of the matches that follow the region and clearly not the camera."""
    side_contact_max: float = 0.6
    """Largest fraction of its height along which it may touch the left or right edge of the frame."""
    speed_max: float = 0.35
    """Largest speed in units per second. A faster region crosses the frame within six seconds."""
    growth_max: float = 0.25
    """Largest change of its log scale per second. Beyond it, the camera passes the region within four seconds."""
    averaging_s: float = 0.7
    """Time constant of the mean support, speed and growth. Shake cancels within it."""
    confirmation_s: float = 1.0
    """Duration of evidence from which the region is a subject."""
    evidence_max_s: float = 2.0
    """Most evidence that is remembered. A subject may look like background for this long."""
