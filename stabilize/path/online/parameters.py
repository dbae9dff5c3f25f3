"""The parameters of the online solver. See "The online solver" in docs/internals/method.md."""

from __future__ import annotations

from dataclasses import field

from stabilize.geometry.parameters import PX, SubjectJumpParameters
from stabilize.runtime.parameter_class import parameter_class


@parameter_class
class ForecastParameters:
    """The autoregressive model of the camera's velocity. Chosen for the least forecast error on real clips."""

    memory_s: float = 6.0
    """Length of the past that the model is fitted to. The oldest sample has 1/e of the newest one's weight."""
    order_s: float = 0.6
    """Length of the past from which it predicts a sample: one step of a walk."""
    prior_samples: float = 5.0
    """Samples per lag that count as evidence for no correlation, so that a short past gives a simple model."""
    horizon_s: float = 1.5
    """How far the forecast reaches beyond the last known frame."""
    rate_max_hz: float = 32.0
    """Above this frame rate, a sample is the mean of several frames, so that the model is alike at all rates."""


@parameter_class
class ControlParameters:
    """The cost of a path, against a weight of 1 for its squared acceleration. Chosen in closed loop on real clips.

    Each weight is given as a time. Shift and roll have the same ones.
    """

    hold_s: float = 0.02
    """A speed costs as much as the acceleration that reaches it in this time. This term damps the response."""
    hold_growth: float = 0.07
    """Fraction of the known time ahead that is added to it: an output that knows more can ease its moves."""
    return_s: float = 3.2
    """In a move, the crop's offset costs as much as the speed that covers it in this many smoothing times."""
    tripod_return_s: float = 300.0
    """The same for a tripod, in seconds."""
    tripod_carry: float = 2.0
    """A tripod that has to move goes on until its offset is the room over this, so that it then has room to hold."""
    follow_s: tuple[float, float] = (0.25, 0.8)
    """`hold_s` and `return_s`, in seconds, of a crop that follows a subject: it must ease into its moves."""
    limit_s: float = 0.032
    """A distance beyond the room costs as much as that distance over the square of this time, as an acceleration."""
    softness: float = 0.05
    """Half the width of the band around the limit in which its weight sets in, as a fraction of the room."""
    softness_errors: float = 0.9
    """Standard errors of the forecast by which that band widens."""
    softness_max: float = 0.3
    """Largest half width. The rest of the room stays free, or an uncertain forecast would shake a hold after a pan."""
    tripod_softness_max: float = 0.1
    """The same for a tripod, which moves only when it must."""
    forecast_gain: float = 0.8
    """Fraction of the forecast motion that is believed."""
    onset_s: float = 0.2
    """At the start of a shot, in which the output takes up the speed of a pan at a lower cost."""
    roll_room: float = 0.37
    """Fraction of the room that the roll may take. The shift gets whatever the roll does not use."""
    level_room: float = 0.9
    """The same while the horizon is levelled."""
    revision_s: float = 0.3
    """Time constant with which a revised estimate of a subject's motion takes effect."""
    carry: float = 0.4
    """As `tripod_carry`, without a tripod. It eases the output into a hold, and away from the edge of the room."""
    carry_s: float = 0.5
    """Time constant with which the output's speed is averaged for `carry` and for the zoom."""
    stop_carry: float = 1.0
    """Is added to `carry` as a move ends, so that the output catches up before the hold and not during it."""
    stop_ease_s: float = 0.15
    """Time constant with which the output follows a stop of the camera. The known time ahead is added to it."""
    catch_up_s: float = 1.5
    """The adopted velocity takes at least this long to reach the camera, so the output never overshoots a pan."""


@parameter_class
class IntentParameters:
    """How shake, holds and moves are told apart. Chosen in closed loop on real clips and generated moves."""

    window_s: float = 4.0
    """Length of the latest known motion that is examined."""
    averaging_s: float = 0.1
    """Time over which the velocity is averaged before its oscillation is measured, to suppress tracking noise."""
    oscillation_s: float = 0.2
    """The speed of the shake is at most what the oscillating part of the acceleration reaches in this time."""
    opening_gain: float = 4.0
    """Until the window is full, it may also be this multiple of the velocity's median deviation in the opening."""
    jolt_s: float = 0.2
    """Length of the latest motion in which a jolt is measured. It needs no oscillation to count as shake."""
    jolt_units: tuple[float, float] = (0.8 * PX, 1.8 * PX)
    """Sizes between which a jolt begins to count. A pan that is rounded to whole pixels stays below them."""
    noise_speed: float = 0.001
    """Tracking noise that is subtracted from the speed of the shake, in units per second."""
    noise_units: float = 0.0001
    """Tracking noise of a position."""
    straightness: tuple[float, float] = (2.1, 8.5)
    """Distance travelled over the RMS distance from an even motion: the most of a hold, and the least of a move."""
    half_adopted_straightness: float = 12.0
    """Straightness at which the output adopts half of the camera's velocity without waiting for an offset."""
    stop_slowdown: tuple[float, float] = (1.5, 4.0)
    """Speed over a longer time divided by that of the latest frames: the most in a move, and the least after a stop."""
    stop_speed_max: float = 0.08
    """Bounds that earlier speed, in quadrature with the shake's, so a pan that only slows down goes on. In units/s."""
    stop_doubt_s: float = 0.05
    """Shake can cancel a move for a moment, so positions spread at least as far as the shake travels in this time."""
    stop_doubt_units: float = 0.7 * PX
    """Distance that is added to that, so that an uneven slow pan does not stop and go."""
    moving_speed: float = 0.005
    """Intended speed, in units per second, from which the camera fully counts as moving."""
    radius: float = 0.26
    """Distance from the centre, in units, at which roll and zoom count towards that speed."""


@parameter_class
class ZoomParameters:
    """The dynamic zoom. A crop is a fraction of the width."""

    travel_s: float = 0.33
    """The crop leaves room for the distance that the camera covers in this time, at the RMS speed of its shake."""
    speed_s: float = 3.0
    """Length of the past over which that speed is measured."""
    first_s: float = 0.25
    """If only this much of a shot is known at its start, the first crop is twice what those frames need."""
    least: float = 0.35
    """Fraction of the crop limit up to which `headroom` applies."""
    hold_s: float = 15.0
    """Time for which a crop is kept after it was last needed."""
    speed: float = 0.028
    """Largest change of the crop per second."""
    release_speed: float = 0.03
    """Crop that is given up, once it is no longer needed, for each unit that the output travels."""
    ease_s: float = 0.25
    """Time constant with which that speed changes."""
    jolt_room: float = 3.5
    """Room that a jolt asks for, as a multiple of its size, up to `least`."""
    jolt_speed: float = 0.2
    """Replaces `speed` while the crop makes room for a jolt."""
    jolt_lead_s: float = 0.25
    """That zoom takes the time until the jolt is shown, but at least this long."""
    headroom: float = 9.0
    """Light shake gets this multiple of the crop that it needs, because the zoom is too slow for a sudden rise."""
    resting_shortfall: float = 2.0
    """While the output rests, the crop grows only if the need is this multiple of it."""
    hiding_speed: float = 0.08
    """Speed of the output, in units per second, that hides a zoom: the crop then grows with any need."""
    usable: float = 4.0
    """The output uses the room of at most this multiple of the needed crop, so a steady move keeps its timing."""
    opening_s: float = 0.8
    """Start of a shot in which shake cannot be told from a move. The limit of `usable` fades in during it."""


@parameter_class
class FreezeParameters:
    """Which duplicate frames keep the warp of their original."""

    jump: SubjectJumpParameters = field(default_factory=SubjectJumpParameters)
    """When a followed subject would jump."""


@parameter_class
class OnlineParameters:
    """All parameters of the online solver. They are a group of `PathParameters`."""

    forecast: ForecastParameters = field(default_factory=ForecastParameters)
    """Predicts the camera's motion beyond the look-ahead."""
    control: ControlParameters = field(default_factory=ControlParameters)
    """Chooses the shift and roll of the crop."""
    zoom: ZoomParameters = field(default_factory=ZoomParameters)
    """Chooses the scale of the crop."""
    past_s: float = 0.75
    """Duration of the frames that are kept after output, because the wobble and a subject's weight depend on them."""
    wobble_reserve_max: float = 0.3
    """Largest fraction of the crop's freedom of movement that is reserved for the wobble correction."""
    intent: IntentParameters = field(default_factory=IntentParameters)
    """Tells shake, holds and moves apart."""
    freeze: FreezeParameters = field(default_factory=FreezeParameters)
    """Finds the duplicate frames that are not shifted along the path."""
