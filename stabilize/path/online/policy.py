"""The trained policy that moves the online solver's crop. `pretraining.online` states its objective and trains it.

The policy is a filter whose gains a small recurrent network chooses for every frame. Simple rules each propose a
velocity for the output: to stand still, to go on like the camera, or to accelerate just in time to stay in the room.
The network sets the rate at which the output's velocity approaches each proposal. Rates are per second, and the future
is sampled at fixed times, so one network serves every frame rate and look-ahead.

The three axes x, y and roll share their weights, and measure lengths in their own room. Every signal is *odd* or
*even*: it changes its sign when the axis is mirrored, or it does not. The layers preserve that, so mirrored video gets
the mirrored crop, and a still camera gets a still one.

The policy only advises: its caller keeps the crop within the frame. The code is written for a module `xp`, which is
NumPy when a video is stabilised, and PyTorch for training and for the export to ONNX.
"""

from collections.abc import Mapping
from functools import cache
from pathlib import Path
from types import ModuleType
from typing import Any, NamedTuple

import numpy as np

type Array = Any
"""An array of `xp`. Its leading axes are (..., 3) for x, y and roll, and its last axis holds features."""
type Weights = Mapping[str, Array]

WEIGHTS_FILE = Path(__file__).with_name("policy.npz")
# Times after the frame that is decided, at which the policy sees the camera. They are denser where it must be exact.
SAMPLE_TIMES_S = np.array([*range(12), *range(12, 32, 2), 33, 36, 40, 45, 52, 60]) / 30
AVERAGING_S = (0.04, 0.15, 0.5, 1.5)  # time constants of the running averages of the camera's velocity
HORIZONS_S = (0.1, 0.3, 0.8, 2.0)  # over which the future offsets of the crop are averaged
ROOM_FRACTIONS = (0.95, 0.75, 0.4)  # of the room, within which a proposal keeps the crop
REACTION_S = 0.1  # is added to the time until the crop reaches a limit, so that the proposals stay finite
PROPOSAL_S = 0.2  # a proposed acceleration counts as the velocity that it reaches in this time
TYPICAL_ROOM = 0.15  # in units; the network sees the room relative to this
MEMORY = 12  # learned values of each parity in the state
PROPOSALS = 2 + 2 * len(AVERAGING_S) + 2 * len(HORIZONS_S) + len(ROOM_FRACTIONS)
STATE_SIZE = 3 * len(AVERAGING_S) + 2 * MEMORY
LOG_RATE_MAX = 8.0
COASTING_MAX = 250.0  # in rooms; its square fits into float16, and its feature has long been saturated
NORM_FLOOR = 1e-2  # one more value in a soft maximum, which keeps its gradient finite at 0


class Observation(NamedTuple):
    """What the policy knows when it decides a frame. Lengths are in units, and radians for the roll."""

    offset: Array
    """(..., 3, k) of the crop from the middle of its room at the sample times, if the output stood still."""
    room: Array
    """(..., 3, k) largest offset at those times."""
    time_s: Array
    """(..., 1, k) the sample times, limited to that of the newest known frame."""
    scale: Array
    """(..., 3, 1) typical room; above 0."""
    camera_velocity: Array
    """(..., 3, 1) per second, from the previous frame to this one."""
    output_velocity: Array
    """(..., 3, 1) per second, into the previous frame."""
    interval_s: Array
    """(..., 1, 1) since the previous frame; the usual one in the first frame of a shot."""
    age_s: Array
    """(..., 1, 1) since the first frame of the shot."""
    log_smoothness: Array
    """(..., 1, 1) binary logarithm of the smoothing time in seconds, from -3 to 3."""
    tripod: Array
    """(..., 1, 1) 1 if the output should stand still for as long as possible, else 0."""


@cache
def bundled_weights() -> Weights:
    """Return the trained weights with the `constants`, as NumPy arrays."""
    with np.load(WEIGHTS_FILE) as stored:
        return {name: stored[name].astype(np.float64) for name in stored.files} | constants()


def constants() -> dict[str, Array]:
    """Return the arrays that `advise` needs besides the trained ones."""
    horizon_weights = np.gradient(SAMPLE_TIMES_S)[:, None] * np.exp(-2 * SAMPLE_TIMES_S[:, None] / HORIZONS_S)
    return {
        "averaging_s": np.array(AVERAGING_S),
        "horizons_s": np.array(HORIZONS_S),
        "horizon_weights": horizon_weights / horizon_weights.sum(axis=0),
        "room_fractions": np.array(ROOM_FRACTIONS)[:, None],
    }


def advise(xp: ModuleType, weights: Weights, seen: Observation, state: Array) -> tuple[Array, Array]:
    """Return the crop's offset (..., 3, 1) for one frame, and the new state (..., 3, STATE_SIZE).

    The state of a shot's first frame is 0, and so are its offset and its velocities.
    """
    count, interval_s = len(AVERAGING_S), seen.interval_s
    averages = _update_averages(xp, weights, seen, state[..., : 3 * count])
    even_memory, odd_memory = state[..., 3 * count : -MEMORY], state[..., -MEMORY:]
    velocity = seen.output_velocity / seen.scale
    # The future offsets if the output keeps its velocity
    coasting = seen.offset / seen.scale - velocity * (interval_s + seen.time_s)
    mean_coasting = coasting @ weights["horizon_weights"]
    push_up, push_down = _limit_accelerations(xp, weights, seen, coasting)
    changes = _proposed_changes(xp, weights, seen, averages, mean_coasting, push_up - push_down)

    speeds = xp.concat([changes, averages[..., : 2 * count] / seen.scale], -1)
    up, down = xp.asinh(push_up) / 3, xp.asinh(push_down) / 3
    near = coasting.clip(-COASTING_MAX, COASTING_MAX)
    odd = xp.concat([near / xp.sqrt(1 + near * near / 4), xp.asinh(20 * speeds) / 3, up - down, odd_memory], -1)
    activity = xp.asinh(20 * averages[..., 2 * count :] / seen.scale) / 3
    even = xp.concat([activity, up + down, xp.log(seen.scale / TYPICAL_ROOM).clip(-4, 2) / 2, even_memory], -1)
    is_first = xp.exp(-1e4 * seen.age_s)
    context = _context(xp, seen, is_first) @ weights["context"] + weights["axis"]
    even, odd = _mirror_layer(even @ weights["even_1"] + context, odd @ weights["odd_1"])
    of_all_axes = even.mean(-2)[..., None, :] @ weights["pooled"] + weights["bias_2"]
    even, odd = _mirror_layer(even @ weights["even_2"] + of_all_axes, odd @ weights["odd_2"])
    even, odd = even @ weights["even_3"] + weights["bias_3"] + is_first * weights["first"], odd @ weights["odd_3"]

    # An implicit Euler step approaches the proposals without overshoot, at any interval.
    gain = interval_s * xp.exp(even[..., : PROPOSALS + 2 * MEMORY].clip(max=LOG_RATE_MAX))
    pull, memory_gain = gain[..., :PROPOSALS], gain[..., PROPOSALS:]
    learned_change = odd[..., :1] * (averages[..., -2:-1] / seen.scale + abs(velocity))
    fractions = pull / (1 + pull.sum(-1)[..., None])  # divided first, or the products could overflow in float16
    change = (fractions * xp.concat([changes, learned_change], -1)).sum(-1)
    first_shift = (mean_coasting * even[..., -len(HORIZONS_S) :]).sum(-1)
    offset = seen.offset[..., :1] - seen.scale * (
        (velocity + change[..., None]) * interval_s + is_first * first_shift[..., None]
    )
    remembered = xp.tanh(xp.concat([even[..., PROPOSALS + 2 * MEMORY : -len(HORIZONS_S)], odd[..., 1:]], -1))
    memory = (state[..., 3 * count :] + memory_gain * remembered) / (1 + memory_gain)
    return offset, xp.concat([averages, memory], -1)


def _update_averages(xp: ModuleType, weights: Weights, seen: Observation, averages: Array) -> Array:
    """Update the running averages of the camera's velocity, of those averages, and of its distance from them."""
    count, velocity = len(AVERAGING_S), seen.camera_velocity
    # While a shot is young, each is the plain mean so far.
    gain = xp.maximum(
        1 - xp.exp(-seen.interval_s / weights["averaging_s"]), seen.interval_s / xp.maximum(seen.age_s, seen.interval_s)
    )
    once = averages[..., :count] + gain * (velocity - averages[..., :count])
    twice = averages[..., count : 2 * count] + gain * (once - averages[..., count : 2 * count])
    slow_gain = gain[..., -2:-1]
    activity = averages[..., 2 * count :] + slow_gain * (abs(velocity - once) - averages[..., 2 * count :])
    return xp.concat([once, twice, activity], -1)


def _limit_accelerations(xp: ModuleType, weights: Weights, seen: Observation, coasting: Array) -> tuple[Array, Array]:
    """Return the least accelerations, in either direction, that keep the crop within each fraction of its room."""
    limit = weights["room_fractions"] * (seen.room / seen.scale)[..., None, :]
    per_distance = 1 / (seen.time_s[..., None, :] + REACTION_S) ** 2
    coasting = coasting[..., None, :]
    return _soft_maximum(xp, (coasting - limit) * per_distance), _soft_maximum(xp, (-coasting - limit) * per_distance)


def _soft_maximum(xp: ModuleType, values: Array) -> Array:
    """Return the 4-norm of the positive values along the last axis. Unlike their maximum, it changes smoothly."""
    positive = (values + abs(values)) / 2
    # The fourth power of a value above 16 overflows in float16, so the values are first divided by about their maximum.
    scale = xp.amax(positive, -1) + NORM_FLOOR
    relative, relative_floor = positive / scale[..., None], NORM_FLOOR / scale
    squared, squared_floor = relative * relative, relative_floor * relative_floor
    return scale * xp.sqrt(xp.sqrt((squared * squared).sum(-1) + squared_floor * squared_floor)) - NORM_FLOOR


def _proposed_changes(  # noqa: PLR0917
    xp: ModuleType, weights: Weights, seen: Observation, averages: Array, mean_coasting: Array, avoiding: Array
) -> Array:
    """Return by how much the rules would change the output's velocity, in rooms per second."""
    count, horizons_s = len(AVERAGING_S), weights["horizons_s"]
    travel = (seen.offset - seen.offset[..., :1]) @ weights["horizon_weights"]
    duration_s = seen.time_s @ weights["horizon_weights"]
    past_s = weights["averaging_s"] / 2
    around_now = (travel + past_s * averages[..., :count]) / (duration_s + past_s)  # the camera's velocity
    velocities = xp.concat([0 * seen.scale, averages[..., : 2 * count], around_now], -1)
    to_velocities = (velocities - seen.output_velocity) / seen.scale
    return xp.concat([to_velocities, mean_coasting / (horizons_s / 2 + PROPOSAL_S), PROPOSAL_S * avoiding], -1)


def _context(xp: ModuleType, seen: Observation, is_first: Array) -> Array:
    """Return the features that all axes share."""
    lead_s, age_s = seen.time_s[..., -1:], seen.age_s
    decays = xp.exp(-xp.concat([15 * lead_s, 5 * lead_s, 1.5 * lead_s, 5 * age_s, age_s / 1.5], -1))
    return xp.concat([decays, is_first, 30 * seen.interval_s - 1, seen.log_smoothness / 2, seen.tripod], -1)


def _mirror_layer(even: Array, odd: Array) -> tuple[Array, Array]:
    """Apply a ReLU to a signal and to its mirror image, and return the even and the odd part of the result."""
    direct, mirrored = abs(even + odd) / 2, abs(even - odd) / 2  # ReLU(x) is (x + |x|) / 2
    return even + direct + mirrored, odd + direct - mirrored
