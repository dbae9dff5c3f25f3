"""The training task of the narrow DVS network (`nets.path.dvs.NarrowNet`).

The network steers virtual cameras through whole generated shots, each with its own lens, aspect ratio, crop, rolling
shutter and OIS. The losses are differentiated through that closed loop. Rotations are treated as small, so they add.
"""

from collections.abc import Mapping
from functools import partial
from typing import NamedTuple

import numpy as np
import torch
from scipy.signal import butter, lfilter
from torch import Tensor
from torch.nn import functional

from stabilize.core import Float
from stabilize.nets.path.dvs import WINDOW_STEPS, NarrowNet, Window
from stabilize.path.learned.dvs_narrow import BORDER, LEAD_STEPS, NORMALS, in_margins
from stabilize.training.cameras import STEP_S, CameraMaker, camera_maker, log_uniform, varied_angles
from stabilize.training.task import HELD_OUT_SEED, Batch, Task

SHOTS, SHOT_STEPS = 96, 100  # of a batch
VALIDATION_SHOTS, VALIDATION_STEPS = 128, 300  # longer, to show an LSTM state that drifts
LEARNING_RATE = 6e-3
FOCAL_UNITS, CROP, READOUT_S = (0.8, 2.5), (0.05, 0.3), (0.0, 0.035)
HALF_EXTENTS = ((1, 9 / 16), (1, 9 / 16), (1, 3 / 4), (1, 3 / 4), (9 / 16, 1), (3 / 4, 1))
FLOW_FRACTION, OIS_FRACTION = 0.5, 0.4  # of the shots
OIS_RAD, OIS_CUTOFF_HZ = (0.005, 0.025), (0.3, 3.0)  # range of the lens shift; the slowest shake that it cancels
PEAK_FRACTION = 0.4  # of the acceleration per step: how far the camera may swing out between two steps
ROLL_RADIUS = 0.5  # units: the distance from the centre at which roll is weighed against pitch and yaw
FREE_FRACTION = 0.93  # of the margin; the rest is a reserve for the linearisation of the crop
STEP_GRADIENT_MAX = 0.2  # exceeded by 0.1 % of the steps; without it, one unstable loop makes the gradient overflow
CALM = 1e-3  # acceleration below which a shot gains no more weight
STILL = 1e-4  # margins per step: keeps the gradient of a norm finite

LOSS_WEIGHTS: Mapping[str, float] = {"acceleration": 1.0, "velocity": 0.015, "margin": 0.1, "centre": 0.0005}


class Shots(NamedTuple):
    """A batch of shots. Angles are in margins, as in `Window`."""

    poses: Tensor
    """(shots, steps, 3) of the real camera, with the flow if the shot has any."""
    slopes: Tensor
    """(shots, limits, 3) as in `Window`."""
    used: Tensor
    """(shots, steps, limits) as in `Window`."""
    scale: Tensor
    """(shots, 1, 3) image motion per margin of each axis, relative to the crop."""


def narrow_task(cameras: CameraMaker, weights: Mapping[str, float]) -> Task:
    """Return the task with these loss weights. It is validated on synthetic cameras."""
    unseen = make_shots(np.random.default_rng(HELD_OUT_SEED), camera_maker([]), VALIDATION_SHOTS, VALIDATION_STEPS)
    return Task(
        name="dvs",
        network=NarrowNet,
        batch=lambda rng: tuple(make_shots(rng, cameras, SHOTS, SHOT_STEPS)),
        losses=shot_losses,
        weights=weights,
        held_out=(tuple(unseen),),
        val_metric=remaining_acceleration,
        val_metric_name="acceleration within the crop, % of the input's",
        learning_rate=LEARNING_RATE,
    )


def make_shots(rng: np.random.Generator, cameras: CameraMaker, count: int, steps: int) -> Shots:
    """Draw shots, each with its own motion, pinhole lens, crop and readout time, and with or without flow and OIS."""
    drawn = cameras(rng, count, steps)
    return shots_of_angles(rng, varied_angles(rng, drawn), drawn.shift)[0]


def shots_of_angles(rng: np.random.Generator, angles: Float, shift: Float | None = None) -> tuple[Shots, Float]:
    """Return `make_shots` for given pitch, yaw and roll (shots, steps, 3), and the margins (shots, 3) in radians."""
    count = len(angles)
    focal, crop = (log_uniform(rng, limits, count)[:, None] for limits in (FOCAL_UNITS, CROP))
    extent = rng.choice(HALF_EXTENTS, count)[:, None]
    slopes = _pinhole_slopes(BORDER * extent * (1 - crop[..., None] / 2), focal)
    slopes /= (crop * (np.abs(NORMALS) * extent).sum(axis=-1))[..., None]
    delay = rng.uniform(*READOUT_S, (count, 1, 1)) / STEP_S * BORDER[:, 1] / 2
    has_ois, has_flow = (rng.uniform(size=(count, 1, 1)) < fraction for fraction in (OIS_FRACTION, FLOW_FRACTION))
    per_angle = slopes.swapaxes(1, 2)
    used = has_ois * _lens_shift(rng, angles) @ per_angle - delay * (np.gradient(angles, axis=1) @ per_angle)
    used += rng.uniform(0, PEAK_FRACTION, used.shape) * (
        np.gradient(np.gradient(angles, axis=1), axis=1) @ per_angle
    ).clip(0)
    if shift is not None:
        angles = angles + has_flow * np.pad(shift[..., ::-1] * [1, -1], ((0, 0), (0, 0), (0, 1)))
    slopes, margin = in_margins(slopes)
    scale = margin * np.column_stack([focal, focal, np.full(count, ROLL_RADIUS)]) / crop
    parts = (angles - angles[:, :1]) / margin[:, None], slopes, used, scale[:, None]
    return Shots(*(torch.tensor(part, dtype=torch.float32) for part in parts)), margin


def _lens_shift(rng: np.random.Generator, angles: Float) -> Float:
    """Return the pitch and yaw (shots, steps, 3) that an optical stabiliser cancels: the shake, up to its range."""
    high_pass = butter(1, rng.uniform(*OIS_CUTOFF_HZ), "highpass", fs=1 / STEP_S)
    limit = rng.uniform(*OIS_RAD, (len(angles), 1, 1))
    return np.asarray(limit * np.tanh(lfilter(*high_pass, angles - angles[:, :1], axis=1) / limit) * [1, 1, 0])


def _pinhole_slopes(points: Float, focal: Float) -> Float:
    """Return how far border points (shots, limits, 2) move outwards per radian about each axis."""
    x, y = np.moveaxis(points, -1, 0)
    along_x = np.stack([-x * y / focal, focal + x * x / focal, -y], axis=-1)
    along_y = np.stack([-focal - y * y / focal, x * y / focal, x], axis=-1)
    return np.asarray(NORMALS[:, :1] * along_x + NORMALS[:, 1:] * along_y)


def steer(net: NarrowNet, shots: Shots) -> tuple[Tensor, Tensor]:
    """Return the poses and accelerations (shots, steps, 3) of the virtual cameras, before the crop limits them."""
    before, size = LEAD_STEPS + WINDOW_STEPS, 2 * WINDOW_STEPS + 1
    poses, used = (
        functional.pad(part, (0, 0, before, WINDOW_STEPS), "replicate") for part in (shots.poses, shots.used)
    )
    recorded = functional.pad(torch.ones_like(shots.poses[..., 0]), (before, WINDOW_STEPS))
    pose, velocity, memory = poses[:, 0], torch.zeros_like(poses[:, 0]), None
    path, accelerations = [], []
    for first in range(LEAD_STEPS + shots.poses.shape[1]):
        around, ahead = slice(first, first + size), slice(first + WINDOW_STEPS + 1, first + size)
        window = Window(poses[:, around] - pose[:, None], recorded[:, around], velocity, shots.slopes, used[:, ahead])
        acceleration, memory = net(window, memory)
        if acceleration.requires_grad:
            acceleration.register_hook(partial(torch.clamp, min=-STEP_GRADIENT_MAX, max=STEP_GRADIENT_MAX))
        path.append(pose)
        accelerations.append(acceleration)
        pose, velocity = (pose + velocity).add(acceleration, alpha=0.5), velocity + acceleration
    return torch.stack(path[LEAD_STEPS:], dim=1), torch.stack(accelerations[LEAD_STEPS:], dim=1)


def shot_losses(net: NarrowNet, batch: Batch) -> dict[str, Tensor]:
    """Return the losses. Shots that end up steady weigh more, or the few that no crop can hold would dominate."""
    shots = Shots(*batch)
    path, acceleration = steer(net, shots)
    deviation = path - shots.poses
    used = shots.used + deviation @ shots.slopes.mT
    losses = {
        "acceleration": _rms(shots.scale * _output_acceleration(shots, path, acceleration)),
        "velocity": _rms(shots.scale * path.diff(dim=1)),
        "margin": _rms((used - FREE_FRACTION).relu()),
        "centre": deviation.square().sum(dim=2).add(1).sqrt().sub(1).mean(dim=1),
    }
    weight = (losses["acceleration"].detach() + CALM).rsqrt()
    return {name: 10 * (weight * loss).mean() for name, loss in losses.items()}


def remaining_acceleration(net: NarrowNet, batch: Batch) -> Tensor:
    """Return the geometric mean over the shots of the output's RMS acceleration, in percent of the input's."""
    shots = Shots(*batch)
    after = _rms(shots.scale * _output_acceleration(shots, *steer(net, shots)))
    return 100 * (after / _rms(shots.scale * shots.poses.diff(n=2, dim=1))).log().mean().exp()


def _output_acceleration(shots: Shots, path: Tensor, acceleration: Tensor) -> Tensor:
    """Add what the solver causes where it keeps the crop."""
    return acceleration[:, 1:-1] + (within_crop(shots, path) - path).diff(n=2, dim=1)


def within_crop(shots: Shots, path: Tensor) -> Tensor:
    """Turn virtual cameras (shots, steps, 3) back towards the real ones until the crop fits, as the solver does."""
    deviation = path - shots.poses
    excess = (deviation @ shots.slopes.mT / (1 - shots.used).clamp(min=0.05)).amax(dim=2, keepdim=True).clamp(min=1)
    return path + (deviation / excess - deviation)


def _rms(values: Tensor) -> Tensor:
    return (values.square().sum(dim=2).mean(dim=1) + STILL**2).sqrt()
