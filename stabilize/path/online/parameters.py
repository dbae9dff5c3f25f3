"""The parameters of the online solver. `docs/decisions.md` gives their reasons under "The online solver"."""

from __future__ import annotations

from dataclasses import field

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
    rate_max_hz: float = 120.0
    """Above this frame rate, the three lengths are shorter, which bounds the time per frame."""


@parameter_class
class ControlParameters:
    """The cost of a path, against a weight of 1 for its squared acceleration. Chosen in closed loop on real clips.

    Each weight is given as a time. Shift and roll have the same ones.
    """

    hold_s: float = 0.025
    """A speed costs as much as the acceleration that reaches it in this time. This term damps the response."""
    hold_growth: float = 0.06
    """Fraction of the known time ahead that is added to it: an output that knows more can ease its moves."""
    return_s: float = 3.2
    """A distance of the crop from the centre costs as much as the speed that covers it in this many smoothing times."""
    tripod_return_s: float = 300.0
    """The same for a tripod, in seconds."""
    tripod_carry: float = 2.0
    """A tripod that has to move goes on until its offset is the room over this, so that it then has room to hold."""
    follow_s: tuple[float, float] = (0.25, 0.8)
    """`hold_s` and `return_s`, in seconds, of a crop that follows a subject: it must ease into its moves."""
    limit_s: float = 0.032
    """A distance beyond the room costs as much as that distance over the square of this time, as an acceleration."""
    softness: float = 0.07
    """Half the width of the band around the limit in which its weight sets in, as a fraction of the room."""
    softness_errors: float = 0.9
    """Standard errors of the forecast by which that band widens."""
    softness_max: float = 0.4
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


@parameter_class
class ZoomParameters:
    """The dynamic zoom. A crop is a fraction of the width."""

    travel_s: float = 0.33
    """The crop leaves room for the distance that the camera covers in this time, at the RMS speed of its sway."""
    speed_s: float = 3.0
    """Length of the past over which that speed is measured."""
    first_s: float = 0.25
    """If only this much of a shot is known at its start, the first crop is twice what those frames need."""
    least: float = 0.3
    """Fraction of the crop limit that even a still camera keeps, because the zoom is too slow for a sudden shake."""
    hold_s: float = 15.0
    """Time for which a crop is kept after it was last needed."""
    speed: float = 0.028
    """Largest change of the crop per second."""
    release_speed: float = 0.004
    """The same for giving up a crop that is no longer needed."""
    ease_s: float = 0.25
    """Time constant with which that speed changes."""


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
