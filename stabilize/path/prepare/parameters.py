"""The tunable parameters for sweeps, holds, the subject and its framing. They are groups of `PathParameters`.

Lengths are in units of half the frame's long side, so 1 px of a 640 px frame is 1/320. A `sigma_s` is the standard
deviation of a Gaussian window in seconds. `docs/method.md` has the equations, and `docs/decisions.md` gives the reasons
for the values under "The path".
"""

from __future__ import annotations

from dataclasses import field

from stabilize.runtime.parameter_class import parameter_class


@parameter_class
class SweepParameters:
    """The detection of sweeps: moves that are too fast for any crop, and pass into the output unstabilised.

    A speed is the length of the vector (x, y, roll), in units and radians per second. A run-out is a sweep at the start
    or end of a shot, as when the camera is raised or lowered.
    """

    whip_pan_speed_min: float = 1.5
    """A whip pan lasts for as long as the camera is faster than this."""
    pan_pass_speeds: tuple[float, float] = (2.8, 3.8)
    """Peak speeds at which none and all of a whip pan's smooth motion passes into the output."""
    shake_pass_speeds: tuple[float, float] = (4.0, 6.0)
    """Peak speeds at which none and all of its shake passes too. Shake is invisible if the whole view changes within
    half a second."""
    pan_sigma_s: float = 0.15
    """Window that separates a whip pan's smooth motion from its shake."""
    baseline_s: float = 4.0
    """Time at each end of a shot over which the camera's usual velocity and its spread are measured."""
    baseline_spread_factor: float = 2.0
    """Multiple of the median deviation from that velocity which is still usual. It covers 94 % of Gaussian shake."""
    run_out_distances: tuple[float, float] = (0.1, 0.2)
    """Travel beyond the usual at which none and all of a run-out passes into the output."""
    run_out_durations_s: tuple[float, float] = (1.0, 1.2)
    """Durations at which all and none of a run-out passes. A longer move is a pan."""
    bump_return_s: float = 0.3
    """A camera that returns within this time was only bumped, which is not a run-out."""
    onset_sigma_s: float = 0.05
    """Window that rounds off the start of a run-out."""


@parameter_class
class AccelerationLimitParameters:
    """The acceleration that following a subject may add to the background."""

    search_radius_s: float = 0.5
    """Time before and after a frame in which the input's peak acceleration is found."""
    input_fraction: float = 0.8
    """Fraction of that peak that may be added. The rest is left for shake that the crop cannot remove."""
    invisible_acceleration: float = 0.002
    """Acceleration per frame squared, at 30 fps, that is allowed even if the camera stands still."""
    demand_window_pairs: int = 25
    """Number of pairs over which the accelerations along x and y are compared to divide the limit between them."""
    demand_min: float = 0.3
    """Fraction of the limit that is added to each axis in that comparison, so that neither gets nothing."""


@parameter_class
class SubjectParameters:
    """The blend of the background's motion with a subject's."""

    comparison_sigma_s: float = 1.0
    """Window in which the shake of the two layers is compared."""
    remaining_shake_max: float = 0.8
    """Fraction of a prominent subject's shake that may remain. It is below 1 because the crop magnifies shake."""
    rattle_ratios: tuple[float, float] = (0.6, 1.0)
    """Accelerations of the subject, relative to the scene's, between which it loses that protection."""
    rattle_sigma_s: float = 0.04
    """Motion faster than this Gaussian window never has that protection."""
    band_sigmas_s: tuple[float, ...] = (0.04, 0.1, 0.25, 1.2)
    """Gaussian windows that give the lower ends of the frequency bands: about 5, 2, 0.75 and 0.15 Hz."""
    gaze_sigmas: tuple[float, float] = (0.22, 0.17)
    """Spread of a viewer's gaze around the centre, as fractions of the displayed width and height."""
    attention_range: tuple[float, float] = (0.16, 0.3)
    """Fractions of the gaze between which a subject goes from no weight to the full one."""
    attention_max: float = 0.75
    """Largest fraction of the gaze that counts. The scene still matters behind a face that fills the frame."""
    streaming_speed: float = 0.7
    """Speed of the scene, in units per second, at which its loss counts half. A fast pan hides its shake."""
    passing_speeds: tuple[float, float] = (0.25, 0.5)
    """Speeds through the frame, in units per second, between which a subject loses its weight: no crop can keep up."""
    visible_gains: tuple[float, float] = (1.1, 1.4)
    """Factors by which following must reduce the subject's shake for none and for all of it to be done."""
    sway_cost: float = 1.0
    """Cost of the scene's sway relative to the subject's, at equal attention."""
    acceleration_cost: float = 2.0
    """The same for the scene's acceleration."""
    fade_s: float = 0.5
    """Time over which a subject's weight fades in and out."""
    acceleration_limit: AccelerationLimitParameters = field(default_factory=AccelerationLimitParameters)
    """Limits the acceleration that the blend adds to the background."""


@parameter_class
class HeadParameters:
    """The search for the head in a subject's silhouette, which is given as the covered fraction of each mesh cell."""

    silhouette_level: float = 0.5
    """Cover, relative to the most covered cell, from which a cell belongs to the silhouette."""
    height_in_widths: float = 1.0
    """Height of the head above the shoulders, relative to its width."""
    blur_cells: float = 0.5
    """Amount by which a silhouette is wider and higher than the real object."""
    neck_cells: float = 1.75
    """Height added below the head, because a silhouette does not show where the chin is."""
    hysteresis: float = 3.0
    """Extra weight of the silhouette chosen in the previous frame, if there are several."""
    default_half_size: float = 0.08
    """Half the size assumed for a subject without a silhouette."""


@parameter_class
class FramingParameters:
    """The placement of the output window for `--aspect` and `--center`.

    The corridor is the range of window positions that keep the head in view. The focus is the salient region that is
    followed where there is no subject. Weights are per frame, relative to a reward of 1 for the whole width.
    """

    subject_hold_s: float = 2.0
    """Time before and after a subject is detected in which the window stays with it, since it may only have paused."""
    focus_hold_s: float = 0.5
    """The corresponding time for the focus, whose track already includes its pauses."""
    focus_padding: float = 0.06
    """Extra padding around the focus, which is often only the moving part of a body."""
    focus_half_size_max: float = 0.08
    """Largest half size of the focus. Its size is too uncertain to give up more room for stabilisation."""
    fade_sigma_s: float = 0.5
    """Window that smooths the move between the subject and the centre of the frame."""
    position_sigma_s: float = 0.7
    """Window in which the position of the head is averaged."""
    size_sigma_s: float = 0.5
    """Window in which the size of the head is averaged."""
    focus_velocity_sigma_s: float = 0.3
    """Window in which the velocity of the focus relative to the background is averaged."""
    head_padding: float = 0.06
    """Space kept around the head, where the output has room for it."""
    slack_min: float = 0.01
    """Smallest half width of the corridor. Within it, noise in the head's position is ignored."""
    slack_without_subject: float = 0.25
    """How far from the frame's centre a window without a subject may move."""
    edge_overshoot: float = 0.015
    """How far the corridor may lie beyond the frame's edge, which presses the window against that edge."""
    scale_max: float = 0.94
    """Largest crop scale that a large head can demand."""
    corridor_weight: float = 1000.0
    """Weight of the distance by which the window leaves the corridor."""
    scale_weight: float = 700.0
    """Weight of the amount by which the crop is too small for the head. It exceeds what a smaller crop gains by
    shifting along the short side."""
    center_weight: float = 2.0
    """Weight of the subject's distance from the centre, per half height, with `--center`. It is twice the width that
    centring costs, so only the crop limit stops it."""
    corridor_middle_weight: float = 5.0
    """Weight of the squared distance from the middle of the corridor, in half widths and half heights."""
    center_room_fraction: float = 0.75
    """Fraction of the crop's freedom of movement that `--center` may use. The rest is left for stabilisation."""
    off_centre_distance: float = 0.1
    """Distance above which a subject counts as not centred."""
    off_centre_fraction: float = 0.25
    """Fraction of such frames from which the user gets a note."""
    narrow_margin: float = 0.2
    """Fraction of the frame cut off at each side, above which a window is narrow enough to miss the subject."""
    head: HeadParameters = field(default_factory=HeadParameters)
    """Locates the head."""
    acceleration_limit: AccelerationLimitParameters = field(default_factory=AccelerationLimitParameters)
    """Limits the acceleration of the corridor relative to the background."""


@parameter_class
class HoldParameters:
    """The division of a shot into holds and moves. Costs are natural logarithms of the RMS shake, times seconds."""

    move_cost: float = 0.7
    """Cost of a move per second. A move wins over a hold if it explains half of the RMS motion (log 2)."""
    segment_cost_s: float = 4.0
    """Cost of one more segment. Below 3, the slow sway of real standing shots is divided into holds and moves."""
    long_shot_s: float = 9.0
    """In a shorter shot, which has fewer chances to mimic a hold, that cost falls with the root of the duration."""
    noise: float = 3e-4
    """RMS shake in units that tracking errors alone may cause."""
    short_shot_s: tuple[float, float] = (1.0, 1.9)
    """Durations of a shot in which sway has no time to return, and enough time."""
    short_shot_sway: float = 0.017
    """RMS sway in units that is assumed where it has no time to return. A drift of six times this size is removed."""
    zoom_speed_max: float = 0.01
    """Relative change of scale per second above which the camera walks or zooms."""
    step_error_max: float = 4e-4
    """Largest typical standard error of the steps in a hold, in units. Larger ones add up to a visible drift."""
    subject_speed_max: float = 0.01
    """Speed in units per second at which the path may follow a subject in a hold."""
    sway_ratio: float = 5.0
    """A move that stays within this multiple of a neighbouring hold's RMS shake is sway."""
    jolt_s: float = 0.45
    """A briefer move is a jolt."""
    jolt_cost_max_s: float = 0.8
    """Largest product of a jolt's lasting shift, in units, and the duration of the hold that absorbs it."""
    lull_ratio: float = 1.5
    """A hold is part of a pan if an even move through its neighbours leaves at most this multiple of its shake."""
    ease_s: float = 0.9
    """Time by which a hold is shortened next to a move."""
    creep_accelerations: tuple[float, float] = (2e-6, 3e-5)
    """Acceleration of a held view's position and of its scale, in units per second squared, that a gain in field of
    view justifies. Both are too small to see, but keep a single bump from setting the crop of a very long hold."""
    block_s: float = 0.1
    """Resolution of the boundaries."""
    segment_max_s: float = 60.0
    """Longest segment, which bounds the time of the search. A longer hold is joined from several."""


@parameter_class
class IntentParameters:
    """The estimate of the intended path. Tuples of three values are for its velocity, acceleration and jerk.

    The values were chosen on generated moves with recorded shake, and on the first 8 s of real clips.
    """

    sample_s: float = 0.04
    """Time between the samples of the path."""
    anti_alias_sigma_s: float = 0.012
    """Window that removes vibration before the path is sampled."""
    shake_sigma_s: float = 1.5
    """Window in which the size of the shake is measured."""
    sway_s: float = 2.5
    """A position that returns within this time is sway, not a pan."""
    deliberate_extents: tuple[float, float] = (0.25, 0.5)
    """Extents over which sway becomes a pan that turns back, and a jolt a whip pan. No crop could remove those."""
    masking_s: float = 0.015
    """A change of speed hides half of the shake if it covers the size of the shake in this time."""
    unevenness_s: float = 1.0
    """A velocity that keeps returning within this time is that of an uneven pan."""
    unevenness_bands_s: tuple[tuple[float, float], ...] = ((0.0, 0.09), (0.08, 0.45), (0.2, 1.3))
    """For fast to slow shake: the window that smooths the velocity, and the time that converts its error to a size."""
    unevenness_quantile: float = 0.25
    """Quantile of that size over time that counts. Deliberate moves may take up the rest of the time."""
    pan_variation_max: float = 0.7
    """Fraction by which the speed of a continuous pan may vary. With more, it consists of separate moves."""
    spike_s: float = 0.04
    """A peak of the velocity that lasts at most this time, or one frame, is never intended."""
    jolt_s: float = 0.3
    """A briefer peak of the velocity is a jolt."""
    jolt_speed_fraction: float = 0.5
    """Height of a deliberate move's peak, as a fraction of the change of velocity around it."""
    crest_factor: float = 2.2
    """Ratio of the peak of shake to its RMS size. It gives a single jolt the size of shake with the same peak."""
    shake_range: tuple[float, float] = (5e-5, 0.2)
    """Bounds on the size of the shake: the noise of good tracking, and the largest shift of a default crop."""
    corridor: float = 2.5
    """Distance from the camera's path, as a multiple of the shake, beyond which the cost rises steeply."""
    sparsity_times_s: tuple[float, float, float] = (1.0, 1.0, 0.5)
    """Times whose first, second and third power convert the derivatives into equally costly distances."""
    sparsity_powers: tuple[float, float, float] = (1.0, 0.5, 0.5)
    """Exponents of their penalties. A lower one favours fewer and larger changes."""
    negligible_derivatives: tuple[float, float, float] = (0.02, 0.05, 0.2)
    """Converted derivatives, as multiples of the shake, below which the penalties become squares."""
    pan_speed: float = 1.2
    """Converted velocity above which its penalty levels off, so that a pan keeps its speed to the end of a shot."""
    zoom_sigma_s: float = 0.3
    """Window that smooths the speed of the image's scale."""
    leaning_range: tuple[float, float] = (0.03, 0.045)
    """Ranges of the log scale in a hold up to which the operator only leans, and from which the camera zooms."""
    iterations: int = 16
    """Number of times that the least-squares problem is reweighted."""
