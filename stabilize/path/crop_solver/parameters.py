"""The tunable parameters of the default solver. They are groups of `PathParameters`.

Lengths are in units of half the frame's long side, so 1 px of a 640 px frame is 1/320. A `sigma_s` is the standard
deviation of a Gaussian window in seconds. See "The path" in docs/internals/method.md.
*Sway* is slow camera motion that returns to where it began, unlike a pan.
"""

from dataclasses import dataclass


@dataclass(frozen=True)
class Energy:
    """A term of the objective: the logarithm of a quantity's local RMS size, above a floor."""

    weight: float = 1.0
    """Cost per frame of a size that is e times as large. With a `power`, this holds near a size of 1."""
    floor: float = 2e-4
    """Size below which the quantity is not worth reducing. Time is measured in smoothing times."""
    power: float = 0.0
    """Above 0, this power of the energy replaces its logarithm, so halving a large motion is worth more crop."""


@dataclass(frozen=True)
class ObjectiveParameters:
    """The objective of `crop_solver.objective`.

    The values were searched on the tuning clips of `benchmarks.quality.corpus` and on generated moves.
    """

    correction: Energy = Energy(weight=0.8)
    """The crop's distance from the whole frame. This term leaves footage without shake alone."""
    velocity: Energy = Energy(weight=4.6, power=0.18)
    """The output's velocity. This term makes holds."""
    acceleration: Energy = Energy(weight=0.9, power=0.045)
    """The output's acceleration. This term makes pans even."""
    jerk: Energy = Energy(weight=0.45, floor=0.15)
    """The change of the output's acceleration. This term removes the sway of footsteps from a pan that speeds up."""
    short_sigma_s: float = 0.125
    """Window of the velocity, which sets how sharply a hold ends. A briefer peak of the camera's velocity is a jolt."""
    medium_sigma_s: float = 0.5
    """Window of the acceleration, the jerk, the camera's zoom, the motion's certainty, and the wobble's fading."""
    long_sigma_s: float = 4.0
    """Window of the correction, and a second one of the acceleration, without which changes of speed are abrupt."""
    shake_radius_s: float = 1.35
    """Time before and after a frame in which a deliberate move has at most one peak of velocity."""
    reversal_distances: tuple[float, float] = (0.4, 0.8)
    """Distances out and back between which sway becomes a pan that reverses. The default crop has room for 0.4."""
    jolt_weight: float = 0.12
    """Weight of the squared speed of jolts in the camera's shake. They are fast, but do not travel far."""
    shake_time_s: float = 1.65
    """Converts the speed of the camera's shake into the expected correction, at a smoothing time of 1 s."""
    fidelity: float = 18.0
    """Weight of the squared correction, relative to the expected one plus `drift`."""
    drift: float = 0.1
    """Distance that a standing camera may wander although it hardly shakes."""
    radius: float = 1.5
    """Distance from the centre at which the output's roll and zoom speed are measured."""
    crop_radius: float = 0.16
    """The same for the crop's scale in the other terms. It is small, so that a hold can follow a slow zoom."""
    crop_price: float = 19.3
    """Cost per frame of losing the whole width, at a smoothing time of 1 s."""
    zoom: float = 750.0
    """Weight of the squared changes of the crop's scale and of its speed."""
    zoom_time_s: float = 2.0
    """Time over which those changes are taken."""
    leaning_speed: float = 0.02
    """Relative change of the image's scale per second above which the camera walks or zooms, and is not followed."""
    uncertain_error_ratio: float = 0.0014
    """Standard error of the steps, relative to the expected correction plus `drift`, at which the price doubles."""
    initial_shake: float = 0.0015
    """Size of the shake that the first round assumes."""
    initial_time: float = 0.057
    """Its period divided by 2 pi, in smoothing times."""
    rounds: int = 14
    """Number of times that the weights are computed; at least 1."""
    borrow_price: float = 1.25
    """Cost of a borrowed strip, over that of the crop which would avoid it. Below 1, the window would keep growing."""
    fill_price: float = 0.2
    """The same for a filled border."""
    plain_rounds: int = 5
    """Number of rounds without strips, which show what a plain crop would cost. It must be below `rounds`."""
    borrowing_crops: tuple[float, float] = (0.04, 0.06)
    """Fractions of the width that a plain crop would lose, between which the allowed strip grows to its full width."""
    thinnest_strip: float = 0.002
    """Width below which a strip is given up in the last round. It gains little, but takes as long to render."""
    horizon: float = 10.0
    """Cost per radian of horizon tilt, in crop prices. It exceeds what levelling crops, so only the limit stops it."""
    target: float = 2.0
    """Cost of the distance from a network's target pose, in crop prices per half of the frame's short side. At 1, it
    just balances the width that is lost by following a shift along that side."""
    tripod_speed_weight: float = 3.3
    """Factor for the weight of the velocity in tripod mode, where no single view fits the whole shot."""


@dataclass(frozen=True)
class MismatchParameters:
    """What gives a `CameraPath.mismatch` of 1, each by itself. The defaults are those of a filled border."""

    parallax: float = 0.55
    """Distance that the tracks at the frame's edge travel against the camera path."""
    track_noise: float = 0.0
    """The part of that distance in each pair which does not count."""
    step_error: float = 0.09
    """Sum of the standard errors of the steps, at 30 fps."""
    change_levels: float = 280.0
    """`Motion.edge_change` that lasts for `EDGE_LAG_S`. It counts by its square."""
    noise_levels: float = 6.0
    """The part of that change which noise, blur and resampling cause in a static scene."""
    foreground_s: float = 1.2
    """For a motion without `edge_change`: the time between the frames, multiplied by the fraction of the frame that has
    texture but moves differently."""


@dataclass(frozen=True)
class CoverageParameters:
    """What neighbouring frames add to a frame: the corridor of a filled border, and the strips of a crop."""

    border: MismatchParameters = MismatchParameters()
    """For a filled border. Counting only neighbours that are sure to fit would leave more shake than a crop does."""
    strip: MismatchParameters = MismatchParameters(parallax=0.05, track_noise=0.001, change_levels=18.0)
    """For a strip, which is planned from neighbours with a mismatch of up to 1. A ghost there is worse than sway."""
    mismatch_levels: tuple[float, float, float] = (0.28, 0.5, 1.0)
    """Largest mismatch of a filled border's neighbour in a bad, a typical and a good case."""
    faded_edge: float = 0.008
    """Width at the edge of a neighbour in which the renderer fades it out, and which therefore does not count."""
    strip_faded_edge: float = 0.003
    """The same for the strips of a crop."""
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
    """Speed of the output, in units per second, below which it counts on the renderer's mosaic of a hold."""


@dataclass(frozen=True)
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
