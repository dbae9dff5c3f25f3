"""The objective of the online solver: what the output's motion should be like.

Each term is the logarithm of an RMS value, so it counts by which factor a clip gets steadier, whether it is calm or
violent. A floor ends that gain where the motion is invisible. Vibration and acceleration weigh more than resting, so in
a pan the crop keeps room for the tremor instead of riding its limit. Lengths are output pixels at a long side of 640.
"""

from typing import NamedTuple

import torch
from torch import Tensor

VIBRATION_SIGMA_S, SHAKE_SIGMA_S = 0.1, 0.5  # of the high-pass filters; the latter is for a smoothness of 1 s
ROLL_RADIUS = 0.6  # in units, at which the roll counts as a displacement
WINDOW_FRAMES = 32  # over which the local part of a term is measured
LOCAL_FRACTION = 0.3  # of a term. More of it would reward standing still until the crop hits its limit.


class Term(NamedTuple):
    """The weight of a term, and the RMS value below which it hardly falls."""

    weight: float
    floor_px: float


TERMS = {
    "vibration": Term(4.0, 0.06),
    "acceleration": Term(3.0, 0.05),  # per frame squared at 30 fps
    "worst jerk": Term(0.5, 0.1),
    "shake": Term(2.6, 0.3),
    "roll": Term(1.9, 0.15),
    "unintended speed": Term(2.4, 0.7),  # per second
}
GUESSED_INTENT_FRACTION = 0.3  # of the weight of the unintended speed, in a recording
TRIPOD_SPEED_WEIGHT = 3.0  # A tripod's intended speed is 0, and weighs this much.
CENTRING_WEIGHT = 0.5  # of the squared offset in rooms, which keeps the framing near the operator's
FOLLOWING_WEIGHT = 1.5  # of the logarithm of the RMS offset, for each halving of the smoothing time below 1 s
RESTING_WEIGHT = 0.4  # of the logarithm of the speed, for each doubling of the smoothing time above 1 s
OVERSHOOT_WEIGHT = 0.016  # of the speed in px/s at which the output moves away from a camera that is held
RESERVE_WEIGHT = 1.0  # of the sixth power of the offset in rooms, which keeps room for a jolt
STALL_WEIGHT = 3.0  # of the squared fraction by which the output is slower than a generated pan
PAN_SPEED_MIN_PX_S = 2.0  # below which that fraction hardly counts


class Outcome(NamedTuple):
    """The output of b episodes in n frames."""

    velocity: Tensor
    """(b, n, 3) of x, y and roll, in output units per second."""
    intended: Tensor
    """(b, n, 3) the velocity that the operator meant."""
    offset: Tensor
    """(b, n, 3) of the crop, as a fraction of its room."""
    interval_s: Tensor
    """(b,)."""
    is_generated: Tensor
    """(b,) 1 if the intended velocity is known, and 0 if it is a guess."""
    log_smoothness: Tensor
    """(b,) binary logarithm of the smoothing time."""
    tripod: Tensor
    """(b,) 1 or 0."""


def objective(outcome: Outcome) -> tuple[Tensor, dict[str, Tensor]]:
    """Return the loss (b,) of each episode, and its terms without their weights."""
    to_px = 320 * torch.tensor([1, 1, ROLL_RADIUS])
    velocity, interval_s, tripod = outcome.velocity * to_px, outcome.interval_s[:, None, None], outcome.tripod
    position = (velocity * interval_s).cumsum(1)
    shake_sigma_s = SHAKE_SIGMA_S * 2 ** outcome.log_smoothness[:, None, None]
    shake = _high_pass(position, shake_sigma_s / interval_s)
    acceleration, intended = _acceleration(velocity, interval_s), outcome.intended * to_px
    error = velocity - intended * (1 - tripod[:, None, None])
    worst_energy = (_energy(acceleration) + TERMS["worst jerk"].floor_px ** 2).log().mul(3).logsumexp(1) / 3
    speed_energy = _energy(error) + TERMS["unintended speed"].floor_px ** 2
    is_held = (_energy(intended) < TERMS["unintended speed"].floor_px ** 2).float()
    terms = {
        "vibration": _log_rms(_high_pass(position, VIBRATION_SIGMA_S / interval_s), "vibration"),
        "acceleration": _log_rms(acceleration, "acceleration"),
        "worst jerk": worst_energy / 2,
        "shake": _log_rms(shake[..., :2], "shake"),
        "roll": _log_rms(shake[..., 2:], "roll"),
        # Its local half is taken frame by frame, which rewards true rest and truly even pans.
        "unintended speed": (speed_energy.log().mean(1) + speed_energy.mean(1).log()) / 4,
    }
    is_guess = (1 - outcome.is_generated) * (1 - tripod)
    certainty = {"unintended speed": 1 - (1 - GUESSED_INTENT_FRACTION) * is_guess}
    loss = sum(TERMS[name].weight * certainty.get(name, 1) * term for name, term in terms.items())
    offset_energy = _energy(outcome.offset).mean(1)
    following = FOLLOWING_WEIGHT * (-outcome.log_smoothness).relu() * (offset_energy + 0.03**2).log() / 2
    overshoot = (is_held * (-velocity * (10 * outcome.offset).tanh()).relu().sum(-1)).mean(1)
    log_speed = (_energy(velocity) + TERMS["unintended speed"].floor_px ** 2).log().mean(1) / 2
    resting = RESTING_WEIGHT * outcome.log_smoothness.relu() * log_speed
    centring = CENTRING_WEIGHT * offset_energy + RESERVE_WEIGHT * (outcome.offset**6).sum(-1).mean(1)
    shortfall = (-(error * intended).sum(-1) / (_energy(intended) + PAN_SPEED_MIN_PX_S**2)).clamp(0, 1.5)
    stall = STALL_WEIGHT * outcome.is_generated * (shortfall**2).mean(1)
    framing = centring + following + resting + OVERSHOOT_WEIGHT * overshoot + stall
    return loss + torch.where(tripod > 0, TRIPOD_SPEED_WEIGHT * terms["unintended speed"], framing), terms


def _acceleration(velocity: Tensor, interval_s: Tensor) -> Tensor:
    """Return the change (b, n - 1, k) of a velocity per frame squared at 30 fps.

    Above that rate it is taken between steps of about 1/30 s. Between single frames, noise would outweigh the shake.
    """
    span = (1 / (30 * interval_s)).round().clamp(min=1)
    position = torch.nn.functional.pad((velocity - velocity.mean(1, keepdim=True)).cumsum(1), (0, 0, 1, 0))
    frame = torch.arange(1, velocity.shape[1])[:, None].expand_as(velocity[:, 1:])
    middle = frame.clamp(span.long(), velocity.shape[1] - span.long())
    before, now, after = (position.gather(1, middle + side * span.long()) for side in (-1, 0, 1))
    return (before - 2 * now + after) / (span**2 * interval_s * 30**2)


def _energy(signal: Tensor) -> Tensor:
    return (signal**2).sum(-1)


def _log_rms(signal: Tensor, name: str) -> Tensor:
    """Blend the logarithm of the whole RMS of a signal (b, n, k) with the mean logarithm of its local RMS."""
    energy = _energy(signal) + TERMS[name].floor_px ** 2
    local = torch.nn.functional.avg_pool1d(energy[:, None], WINDOW_FRAMES, WINDOW_FRAMES // 2)[:, 0]
    return torch.lerp(energy.mean(1).log(), local.log().mean(1), LOCAL_FRACTION) / 2


def _high_pass(position: Tensor, sigma_frames: Tensor) -> Tensor:
    """Subtract a Gaussian mean from paths (b, n, k), whose ends are extended by point reflection."""
    count = position.shape[1]
    chord = position[:, :1] + (position[:, -1:] - position[:, :1]) * torch.linspace(0, 1, count)[:, None]
    deviation = position - chord
    spectrum = torch.fft.rfft(torch.cat([deviation, -deviation.flip(1)[:, 1:-1]], 1), dim=1)
    frequency = torch.linspace(0, torch.pi, count)[:, None]
    filtered: Tensor = torch.fft.irfft(spectrum * -torch.expm1(-((frequency * sigma_frames) ** 2) / 2), dim=1)
    return filtered[:, :count]
