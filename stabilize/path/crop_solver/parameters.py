"""The tunable parameters of the default solver. They are groups of `PathParameters`.

Lengths are in units of half the frame's long side, so 1 px of a 640 px frame is 1/320. A `sigma_s` is the standard
deviation of a Gaussian window in seconds. `docs/method.md` has the equations, and `docs/decisions.md` gives the reasons
for the values under "The path". *Sway* is slow camera motion that returns to where it began, unlike a pan.
"""

from __future__ import annotations

from stabilize.runtime.parameter_class import parameter_class


@parameter_class
class ObjectiveParameters:
    """The weights of the objective, per frame, relative to a reward of 1 for retaining the whole width.

    Times whose names do not end in `_s` are multiples of the smoothing time.
    """

    shake: tuple[float, float, float, float] = (130.0, 520.0, 130.0, 130.0)
    """Weights of the squared distance between the output and the smooth path, for scale, roll, x and y. The first is
    unused, because `zoom` applies to the scale."""
    zoom: float = 750.0
    """Weight of breathing: the squared distance of the crop's scale from the smooth path's scale."""
    smooth_sigma: float = 0.5
    """Stiffness of the smooth path, as the standard deviation of a Gaussian filter that smooths about as much."""
    acceleration_time: float = 0.23
    """An acceleration of the output costs as much as a shake of that acceleration times the square of this time."""
    zoom_times: tuple[float, float] = (0.1, 0.12)
    """Times that convert the speed and the acceleration of the crop's scale into an equally costly breathing. Without
    these two penalties the scale would drift and jump."""
    zoom_speed_max: float = 0.037
    """Soft limit on the relative change of the crop's scale per second."""
    zoom_limit_s: float = 3.0
    """A change of scale beyond that limit costs as much as losing the same width for this time."""
    drift_times_s: tuple[float, float] = (0.3, 3.0)
    """Times that convert a departure from the intended velocity into an equally costly shake: where the camera was
    meant to move, and where it was meant to rest."""
    resting_speed: float = 0.005
    """Intended speed, in units per second, at which the weight lies halfway between those two."""
    visible_zoom_time_s: float = 1.2
    """Time that converts the speed of the crop's scale into an equally costly breathing, if nothing else moves."""
    zoom_masking_speed: float = 0.03
    """Intended speed of the image, in units per second, that halves this cost."""
    short_shot_s: float = 2.0
    """Longest shot in which drift is penalised. In a longer one, sway can be told from a pan because it returns."""
    short_pan_distance: float = 0.1
    """Camera travel above which a short shot counts as a pan. Removing this much takes 5 % of the width."""
    horizon: float = 10.0
    """Weight per radian of horizon tilt. It exceeds the cost of any crop, so only the constraints stop levelling."""
    target: float = 2.0
    """Weight of the absolute distance from a network's target pose, measured in halves of the frame's short side. At 1,
    it just balances the width that is lost by following a shift along that side."""
    tripod_speed_weight: float = 3.3
    """In tripod mode, the weight of the output's absolute speed. Where the view is nearly still, it is multiplied by
    the number of frames, because one move could widen the crop in all of them. Above 2, no such gain outweighs it."""
    tripod_creep_speed: float = 0.04
    """In tripod mode, the output speed in units per second below which a move is unwanted creep, not a pan."""
    full_frame_centring: float = 5.0
    """Weight of the squared offset of an uncropped output from its source frame. From about 20, the result can be less
    steady than a cropped one."""


@parameter_class
class ReweightingParameters:
    """How the weights of the objective are adapted to the previous solution, and how often a shot is solved.

    Unless stated otherwise, a tuple of two values is a linear ramp: no effect at the first, and full at the second.
    """

    view_growth: float = 4.0
    """Largest factor by which the reward for the field of view grows in one round."""
    zoom_growth: float = 8.0
    """Largest factor by which the penalty on breathing grows in one round."""
    added_shake_ratio: tuple[float, float] = (1.0, 1.04)
    """Ratio of the output's shake or acceleration to the input's, at which the crop counts as adding shake."""
    comparison_sigma_s: float = 0.5
    """Window in which that ratio and the breathing are measured."""
    visibility_thresholds: tuple[float, float] = (6e-3, 1e-3)
    """Not a ramp: the RMS shake and the RMS acceleration (per frame squared, at 30 fps) that the ratio ignores. They
    let a pan of the output ease in while the input is still at rest."""
    ineffective_shake_ratio: tuple[float, float] = (0.68, 0.74)
    """Ratio of output to input at which a crop counts as ineffective, if both shake and acceleration reach it."""
    tolerated_crop_loss: tuple[float, float] = (0.06, 0.09)
    """Crop loss (1 minus the cropping ratio) above which an ineffective crop is penalised."""
    effectiveness_sigma_s: float = 2.0
    """Window in which the effectiveness of the crop is measured."""
    visible_breathing: tuple[float, float] = (8e-3, 1e-2)
    """RMS distance of the crop's log scale from its smoothed version, at which the penalty on breathing grows."""
    subject_fraction: float = 0.05
    """Fraction of the frame that a subject must cover for the background to be checked separately for added shake."""
    fade_s: float = 0.5
    """Standard deviation of the Gaussian with which a change of weight fades in and out."""
    light_shake: float = 0.007
    """Remaining RMS shake below which the weight of shake is raised, so that the output comes to rest."""
    light_shake_factor_max: float = 4.0
    """Largest factor by which light shake is upweighted."""
    averaging_sigma_s: float = 1.0
    """Window in which the remaining shake and the certainty of the motion are averaged."""
    uncertain_step_error: float = 0.0014
    """Standard error at which a step counts as half certain."""
    view_factor_max: float = 30.0
    """Largest factor by which uncertain motion raises the reward for the field of view."""
    constant_zoom_loss: tuple[float, float] = (0.02, 0.03)
    """The zoom is made constant if that loses less cropping ratio than the first value, and is left unchanged if it
    would lose more than the second."""
    wobble_fade_s: float = 0.5
    """Time before and after a frame whose wobble exceeds the crop limit, in which the correction is reduced too."""
    rounds_max: int = 8
    """Largest number of times that a shot is solved; at least 1."""
    reweighting_rounds: int = 3
    """Number of initial rounds after which the weights may change. Later rounds only enforce the limits."""
    weight_growth_min: float = 1.1
    """Factor by which a weight must grow to justify another round."""


@parameter_class
class SmoothnessParameters:
    """The automatic choice of the smoothing time. The values were chosen on real clips and generated pans."""

    doublings: int = 2
    """Largest number of times that the configured smoothing time is doubled; at least 1."""
    crop_budget: float = 0.15
    """Additional loss of cropping ratio above which the cost of a longer time rises steeply. A loss of half this size
    must remove a sixth of the shake."""
    invisible_shake: float = 0.0015
    """RMS shake that is not worth removing."""
    negligible_shake_fraction: float = 0.05
    """Further shake that is not worth removing, as a fraction of what the shortest time leaves. It bounds the crop that
    any gain can justify."""
    clear_gain: float = 0.2
    """Decrease of the cost at which a doubling is applied in full. Halving the shake decreases the cost by 1."""
    comparison_sigma_s: float = 3.0
    """Window in which the shake and the cropping ratio of the trials are compared."""
    guard_s: float = 1.0
    """Standard deviation of the Gaussian with which the choice changes over time."""


@parameter_class
class DistortionParameters:
    """Where slow wobble is not worth the distortion that corrects it. The values were chosen on real clips."""

    slow_fraction: float = 0.4
    """Standard deviation of the Gaussian that gives the slow part of the wobble, as a fraction of `fuse.wobble_s`."""
    masking_ratio: float = 4.0
    """Half of the slow part is corrected where the output sways by this multiple of it."""
    window_sigma_s: float = 0.7
    """Standard deviation of the window in which the two are compared."""
    trial_smoothness_s: float = 2.0
    """Smoothing time of the solution that predicts the sway; the middle of the automatic range."""


@parameter_class
class CoverageParameters:
    """The corridor of an output whose border is filled from neighbouring frames.

    Each of the first three values alone gives a `CameraPath.mismatch` of 1. They were fitted to the renderer's
    confidence in neighbours on real clips.
    """

    parallax: float = 0.55
    """Distance that the tracks at the frame's edge travel against the camera path."""
    step_error: float = 0.09
    """Sum of the standard errors of the steps, at 30 fps."""
    foreground_s: float = 1.2
    """Time between the frames, multiplied by the fraction of the frame that has texture but moves differently."""
    mismatch_levels: tuple[float, float, float] = (0.28, 0.5, 1.0)
    """Largest mismatch of a usable neighbour in a bad, a typical and a good case."""
    faded_edge: float = 0.008
    """Width at the edge of a neighbour in which the renderer fades it out, and which therefore does not count."""
    planned_fraction: float = 0.3
    """Fraction of `path.max_invented` that the solver plans with. The rest is a reserve for errors of prediction."""
    tolerance: float = 0.1
    """Relative excess over that budget which justifies another round."""
    jitter_sigma_s: float = 0.05
    """Motion that a Gaussian of this width removes is corrected even beyond the budget: a jerk is more visible than a
    border that is invented for a frame or two."""
    spare_area: float = 0.003
    """Fraction of the output that may be invented in addition to what is unavoidable, so that a corridor remains."""
    creep_speed: float = 0.003
    """Speed of the output, in units per second, above which the corridor has broken a hold."""
    ease_s: float = 0.7
    """Time before and after such a move in which the hold is released too, so that the move starts and ends gently."""
    forced_move_smoothness_s: float = 4.0
    """Smoothing time of such a move; the longest of the automatic range."""


@parameter_class
class TransitionParameters:
    """How the warps of two shots are joined in a dissolve or a wipe."""

    hold_max_s: float = 1.0
    """Longest time for which one shot's warp is held while both shots are visible."""
    fade_s: float = 0.75
    """Duration of the following fade to the other shot's warp."""


@parameter_class
class HyperlapseParameters:
    """The frame selection of a hyperlapse. Weights are relative to that of the view's squared acceleration."""

    search_radius_strides: int = 8
    """How far a selected frame may lie from its evenly spaced position, in output frames."""
    view_speed_weight: float = 5.0
    """Weight of the squared motion of the view between output frames."""
    playback_speed_weight: float = 0.02
    """Weight of the squared relative error of the playback speed."""
    playback_acceleration_weight: float = 0.05
    """Weight of the squared change of the relative playback speed between output frames."""
    slow_roll_sigma_s: float = 4.0
    """Window, in input time, that separates slow roll, which is kept, from shake."""
    wobble_max_s: float = 1.0
    """Longest wobble filter, in input time. A warp cannot remove the parallax of a longer time."""
