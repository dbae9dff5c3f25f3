"""The parameters of the online solver. See "The online solver" in docs/internals/method.md."""

from dataclasses import dataclass, field

from stabilize.geometry.parameters import PX, SubjectJumpParameters


@dataclass(frozen=True)
class ControlParameters:
    """The limits within which the policy moves the crop. Its objective is in `pretraining.online.objective`."""

    roll_room: float = 0.5
    """Fraction of the room that the roll may take. The shift gets whatever the roll does not use."""
    level_room: float = 0.9
    """The same while the horizon is levelled."""
    revision_s: float = 0.3
    """Time constant with which a revised estimate of a subject's position or of the horizon takes effect."""
    centre_slack: float = 0.04
    """How far the crop may be from a subject that it centres, in units."""
    tremor_room: float = 0.02
    """Width that the corridor around a subject keeps at the edge of the frame, in units."""
    revision_acceleration: float = 2.0
    """Largest acceleration with which a revised estimate begins to take effect, in units per second squared."""


@dataclass(frozen=True)
class IntentParameters:
    """How the dynamic zoom tells shake from intended moves. Chosen in closed loop on real clips and generated moves."""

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


@dataclass(frozen=True)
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
    output_s: float = 0.5
    """Time constant with which the output's speed is averaged."""
    first_known_s_min: float = 0.09
    """If no more than this is known of a shot at its start, the first crop is the crop limit."""
    full_room: float = 0.9
    """Fraction of its room from which the crop is about to be pushed, so that `resting_shortfall` does not apply."""


@dataclass(frozen=True)
class FreezeParameters:
    """Which duplicate frames keep the warp of their original."""

    jump: SubjectJumpParameters = field(default_factory=SubjectJumpParameters)
    """When a followed subject would jump."""


@dataclass(frozen=True)
class TurningParameters:
    """When the view slides instead of turning (`online.turning`). The values were chosen on the tuning clips."""

    slow_s: float = 1.5
    """Time constant of the slow part of the crop's shift. The rest always turns the view."""
    recovery_s: float = 3.0
    """Time constant with which the slow part turns the view again, after room was short."""
    short_fraction: float = 0.1
    """Fraction of that part which slides when the zoom begins to make room for the turn."""
    kept_s: float = 10.0
    """The same for a slide that has kept the perspective still while the lens was found. It is too slow to be seen."""


@dataclass(frozen=True)
class OnlineParameters:
    """All parameters of the online solver. They are a group of `PathParameters`."""

    control: ControlParameters = field(default_factory=ControlParameters)
    """Limits the shift and roll of the crop."""
    zoom: ZoomParameters = field(default_factory=ZoomParameters)
    """Chooses the scale of the crop."""
    past_s: float = 0.75
    """Duration of the frames that are kept after output, because the wobble and a subject's weight depend on them."""
    wobble_reserve_max: float = 0.3
    """Largest fraction of the crop's freedom of movement that is reserved for the wobble correction."""
    intent: IntentParameters = field(default_factory=IntentParameters)
    """Measures the shake for the zoom."""
    freeze: FreezeParameters = field(default_factory=FreezeParameters)
    """Finds the duplicate frames that are not shifted along the path."""
    turning: TurningParameters = field(default_factory=TurningParameters)
    """When the view slides instead of turning."""
