"""Turn the settings, the horizon and the framing of a subject into a target for each axis of the online crop."""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import CameraPath, Float
from stabilize.path.online.parameters import ControlParameters
from stabilize.path.online.window import ROLL, Prediction
from stabilize.path.prepare.framing import Framing
from stabilize.settings import PathConfig

_RELEASED_DEFAULTS = ControlParameters()  # for released callers of AxisTarget; this module passes every value


@dataclass(frozen=True, slots=True)
class AxisTarget:
    """Where the crop should be along one axis, in the next n frames."""

    rest: Float
    """(n,) its resting place."""
    middle: Float
    """(n,) of a corridor that it should stay in, besides the room."""
    slack: Float
    """(n,) half the width of that corridor."""
    return_s: float
    """Time constant of its return to the resting place."""
    hold_s: float = _RELEASED_DEFAULTS.hold_s
    """Time constant with which the output's speed changes."""
    softness_max: float = _RELEASED_DEFAULTS.softness_max
    """Fraction of the room."""
    carry: float = 0.0
    """As `ControlParameters.tripod_carry`."""
    follows_intent: bool = False
    """Whether the output rests in a hold, wherever the crop is, and adopts the velocity of an intended move."""


def _free_target(prediction: Prediction, config: PathConfig, parameters: ControlParameters) -> AxisTarget:
    """Return the target of a crop that may be anywhere in its room, and returns to the centre during moves."""
    assert not isinstance(config.smoothness_s, tuple)
    centre, anywhere = np.zeros(len(prediction.intervals)), np.full(len(prediction.intervals), np.inf)
    return_s = parameters.tripod_return_s if config.tripod else parameters.return_s * config.smoothness_s
    target = AxisTarget(centre, centre, anywhere, return_s, parameters.hold_s, parameters.softness_max)
    if config.tripod:
        return replace(target, softness_max=parameters.tripod_softness_max, carry=parameters.tripod_carry)
    return replace(target, follows_intent=True)


def known_level(camera: CameraPath, position: int, config: PathConfig) -> Float | None:
    """Return the roll that levels the horizon in the known frames, if that is asked for and known in all of them."""
    if camera.level is None or config.horizon_deg is None or not np.isfinite(camera.level[position:]).all():
        return None
    return camera.level[position:]


def tilt_limit(config: PathConfig) -> float:
    """Return the tilt in radians that the horizon may keep."""
    assert isinstance(config.horizon_deg, float | int)
    return float(np.radians(config.horizon_deg))


def roll_target(
    prediction: Prediction, level: Float | None, config: PathConfig, *, parameters: ControlParameters
) -> AxisTarget:
    """Return the target of the roll, which keeps the horizon within its limit."""
    free = _free_target(prediction, config, parameters)
    if level is None:
        return free
    # The horizon keeps its place in the scene, so it moves through the frame with the forecast.
    rest = prediction.extended(level) + prediction.offset[ROLL] - prediction.extended(prediction.offset[ROLL])
    return replace(free, rest=rest, middle=rest, slack=np.full(len(rest), tilt_limit(config)), follows_intent=False)


def continued_framing(framing: Framing, prediction: Prediction) -> Framing:
    """Continue a window's framing through the forecast, in which a subject keeps its place in the frame."""
    last = len(framing.slack) - 1
    index = np.arange(last + 1 + len(prediction.intervals) - prediction.known).clip(max=last)
    centred = None if framing.centred is None else framing.centred[index]
    return Framing(framing.middle[index], framing.slack[index], framing.scale[index], framing.presence[index], centred)


def shift_target(
    prediction: Prediction, framing: Framing | None, axis: int, config: PathConfig, *, parameters: ControlParameters
) -> AxisTarget:
    """Return the target of x or y, which stays in the corridor of a reframed output, and follows its subject."""
    free, first = _free_target(prediction, config, parameters), -len(prediction.intervals)
    if framing is None:
        return free
    rest, presence = framing.middle if framing.centred is None else framing.centred, float(framing.presence[first])
    rate = presence / parameters.follow_s[1] + (1 - presence) / free.return_s
    hold_s = max(presence * parameters.follow_s[0], free.hold_s)
    rest, middle, slack = (one[first:, axis] for one in (rest, framing.middle, framing.slack))
    return replace(free, rest=rest, middle=middle, slack=slack, return_s=1 / rate, hold_s=hold_s, follows_intent=False)
