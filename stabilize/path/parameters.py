"""The parameters of the default solver and of the diagnosis. Lengths are units, half the long side of the frame.

`docs/decisions.md` gives the reasons for the values under "The path".
"""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class ObjectiveParameters:
    """Weights per frame, against a reward of 1 for the whole width. Times without a unit are in smoothing times."""

    shake: tuple[float, float, float, float] = (130.0, 520.0, 130.0, 130.0)
    """Curvature of the distance from the smooth path, for zoom, roll, x and y."""
    zoom: float = 750.0
    """The same for the crop's own scale, whatever the camera's zoom does."""
    smooth_sigma: float = 0.5
    """Standard deviation of the Gaussian that is as smooth as the smooth path."""
    acceleration_time: float = 0.23
    """Time within which an acceleration of the output costs as much as the distance that it covers."""
    zoom_times: tuple[float, float] = (0.1, 0.12)
    """The same for the speed and the acceleration of the crop's scale, which would otherwise drift and jump."""
    zoom_speed_max: float = 0.037
    """Relative change of the crop's scale per second."""
    zoom_limit_s: float = 3.0
    """A faster zoom costs as much as losing that width for this time."""
    short_shot_s: float = 2.0
    """A longer shot shows its swings, however long the smoothing time is."""
    short_pan: float = 0.1
    """Travel beyond which a short shot is a pan. Holding it still takes 5 % of the width."""
    horizon: float = 10.0
    """Weight per radian of tilt. It exceeds the cost of any crop, so only the frame's edge stops the levelling."""
    target: float = 2.0
    """Weight of the distance from a target: twice the field of view that following it costs."""
    hold: float = 3.3
    """Weight of a tripod's speed, per frame that a move would gain room for. Above 2, no gain pays for the move."""
    hold_speed: float = 0.04
    """Speed per second below which a tripod's view is creeping, not panning: 13 px of 640."""
    reach: float = 5.0
    """Curvature of an uncropped output's distance from its frame. From 20 on, a crop can be steadier."""


@dataclass(frozen=True, slots=True)
class BalanceParameters:
    """How a solution changes the weights of the next one. Each pair is the range in which a response sets in."""

    view_growth: float = 4.0
    """Largest factor per round for the value of the field of view."""
    zoom_growth: float = 8.0
    """The same for the penalty of the crop's breathing."""
    shakier: tuple[float, float] = (1.0, 1.04)
    """Ratio of the output's shake or acceleration to the input's, within `compare_s`."""
    compare_s: float = 0.5
    """Standard deviation of that window."""
    unseen: tuple[float, float] = (6e-3, 1e-3)
    """RMS shake and acceleration that do not count there, so that a pan may ease in before the input's does."""
    unpaid: tuple[float, float] = (0.68, 0.74)
    """The better of both ratios within `pay_s`, at which a crop does not pay."""
    free_loss: tuple[float, float] = (0.06, 0.09)
    """Loss of cropping ratio that has to pay."""
    pay_s: float = 2.0
    """Standard deviation of that window."""
    ripple: tuple[float, float] = (8e-3, 1e-2)
    """RMS distance of the crop's log scale from its smoothed version."""
    subject_fraction: float = 0.05
    """Size of a subject from which the background is also compared by itself."""
    fade_s: float = 0.5
    """Standard deviation with which a response fades in and out."""
    calm: float = 0.007
    """Remaining RMS shake (2.2 px of 640) below which it counts for more, up to `calm_factor_max` times."""
    calm_factor_max: float = 4.0
    calm_s: float = 1.0
    """Standard deviation of the window of that RMS, and of the uncertainty."""
    uncertain: float = 0.0014
    """Standard error of a step (0.45 px of 640) from which the view counts for more, up to `view_factor_max` times."""
    view_factor_max: float = 30.0
    constant_zoom_loss: tuple[float, float] = (0.02, 0.03)
    """Loss of cropping ratio up to which the zoom is made constant, and from which it is left as it is."""


@dataclass(frozen=True, slots=True)
class SmoothnessParameters:
    """The choice of the smoothing time. Chosen on real clips and generated pans."""

    doublings: int = 2
    """Of the smoothing time, at most."""
    crop_budget: float = 0.15
    """Loss of cropping ratio beyond which the price rises steeply. Half of it must remove a sixth of the shake."""
    unseen: float = 0.0015
    """Shake that is not worth removing: 0.5 px at a long side of 640."""
    enough: float = 0.05
    """The same as a fraction of what the shortest time leaves, which bounds the crop that any gain can justify."""
    clear_gain: float = 0.2
    """Net gain, in halvings of the shake, from which a doubling is taken in full."""
    stretch_s: float = 3.0
    """Standard deviation of the window in which shake and area are compared."""
    sway_s: float = 2.5
    """A move that comes back within this time is sway."""
    hold_fraction: float = 0.1
    """A pan has a hold if the camera is slow for this fraction of the time."""
    hold_speed: float = 0.15
    """That slow speed, as a fraction of the pan's."""
    rounding_s: float = 2.5
    """Standard deviation of a Gaussian that rounds a pan like the longest smoothing time."""
    pan_ratios: tuple[float, float] = (1.0, 1.8)
    """Of that rounding to the sway, from which a move is a pan in part, and wholly."""
    guard_s: float = 1.0
    """Time before and after the start or end of a pan that is treated like it."""


@dataclass(frozen=True, slots=True)
class DiagnosisParameters:
    """When a warning or a suggestion is given. Accelerations are per frame squared."""

    window_s: float = 0.3
    """Standard deviation of the window in which accelerations and speeds are averaged."""
    shaky: float = 2 / 320
    """Mean acceleration that viewers see as shake, if it is also `shaky_fraction` of the input's."""
    shaky_fraction: float = 0.6
    own_fraction: float = 0.5
    """Part of that acceleration which the path itself must have, for other limits to help."""
    apart_fraction: float = 0.25
    """Part of the frame's acceleration below which the tracked background is another layer."""
    locked: float = 1 / 320
    """Distance by which the view of a tripod may move."""
    drifting: float = 10 / 320
    """The same for the tracked scene in a locked view, which has parallax and the errors of all pairs."""
    wobble_room: float = 0.03
    """Allowed for in the crop limit that would lock it."""
    evidence_s: float = 1.0
    """Length of a video below which its statistics are too uncertain to suggest an option."""
    fine_jitter: float = 0.3 / 320
    """Median acceleration of the tracks beyond the path's, from which `--quality high` gains visibly."""
    tracked_fraction: float = 0.2
    """Part of the frame that must support the motion, for that option or `--deblur` to work."""
    subject_fraction: float = 0.07
    """Mean size of a subject whose own motion explains the acceleration."""
    blurred: float = 0.89
    """Mean gradient of a frame relative to its sharp neighbours, below which `--deblur` changes it."""
    sharp_reach_frames: int = 4
    """How far it looks for them."""
    blurred_frames: float = 0.2
    """Fraction of such frames that is seen as flicker."""
    object_span: float = 0.5
    """Largest width and height of a single object, as fractions of the frame's."""


DIAGNOSIS = DiagnosisParameters()
OBJECTIVE, BALANCE, SMOOTHNESS = ObjectiveParameters(), BalanceParameters(), SmoothnessParameters()
