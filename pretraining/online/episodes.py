"""Draw training episodes: varied recordings, and generated moves with recorded or generated shake.

A path has the columns x, y, roll and log scale. Lengths are in units of half the frame's long side.
"""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from numpy.random import Generator
from scipy.ndimage import uniform_filter1d
from scipy.signal import butter, sosfiltfilt

from stabilize.core import Float

from .recordings import RATE_HZ

PX = 1 / 320
FRAME_RATES_HZ = {12: 0.02, 15: 0.07, 24: 0.16, 25: 0.05, 30: 0.5, 45: 0.03, 60: 0.12, 120: 0.05}  # with probabilities
KINDS = {"recorded": 0.51, "generated": 0.47, "mounted": 0.02}  # with probabilities; a mounted camera is only knocked
CREEP_FRACTION = 0.3  # of the generated pans, which are so slow that shake hides them for a while
MARGIN_S = 3.0  # of path before and after an episode, in which the filters settle
MOVE_MIN = 70 * PX  # A generated move goes at least this far. A shorter one could not be told from sway.
HELD_TRAVEL, HELD_S = 45 * PX, 6.0  # A recorded camera that travels less far in this time is taken to be held in place.
SWAY_FRACTION = 0.45  # of the generated episodes, in which the camera also wanders slowly
KNOCKS_PER_S = 0.2  # on a mounted camera


class Episode(NamedTuple):
    """The camera's motion in n frames."""

    step: Float
    """(n, 4) into each frame."""
    intended: Float
    """(n, 3) the steps that the operator meant."""
    interval_s: float
    is_generated: bool
    """Whether the intended steps are known. Those of a recording are a guess."""


def draw_episode(
    recorded: Sequence[Float], frame_count: int, rng: Generator, interval_s: float | None = None
) -> Episode:
    """Return a random episode, by default at a random frame rate."""
    interval_s = interval_s or 1 / rng.choice(list(FRAME_RATES_HZ), p=list(FRAME_RATES_HZ.values()))
    count = round((frame_count * interval_s + 2 * MARGIN_S) * RATE_HZ)
    kind = rng.choice(list(KINDS), p=list(KINDS.values()))
    if kind == "recorded":
        path = _recorded_move(recorded, count, rng)
        intended = _likely_intent(path)
    elif kind == "generated":
        intended = _generated_move(count, rng)
        path = intended + _shake(recorded, count, rng) + (rng.random() < SWAY_FRACTION) * _sway(count, rng)
    else:
        intended = np.zeros((count, 4))
        path = sum((_knock(count, rng) for _ in range(rng.poisson(KNOCKS_PER_S * count / RATE_HZ))), intended)
    sample = (MARGIN_S + interval_s * np.arange(frame_count + 1, dtype=np.float64)) * RATE_HZ
    path, intended = (_at(one, sample) for one in (path, intended))
    path[:, :3] += rng.choice([0, 0.01, 0.04]) * PX * rng.standard_normal((len(path), 3))  # the tracker's noise
    if rng.random() < 0.04:  # duplicate frames
        path = path[np.maximum(np.arange(len(path)) - (rng.random(len(path)) < 0.15), 0)]
    return Episode(np.diff(path, axis=0), np.diff(intended, axis=0)[:, :3], interval_s, kind != "recorded")


def _recorded_move(recorded: Sequence[Float], count: int, rng: Generator) -> Float:
    """Return a varied recording, or the slow motion of one with the fast motion of another."""
    path = _varied(recorded, count, rng)
    if rng.random() < 0.4:
        other, corner_hz = _varied(recorded, count, rng), rng.uniform(0.3, 1.5)
        path = other + _low_pass(path - other, corner_hz)
    return path


def _varied(recorded: Sequence[Float], count: int, rng: Generator) -> Float:
    """Return a random part of a recording, retimed, rescaled and perhaps transposed. It is extended by reflection."""
    velocity = np.diff(recorded[int(rng.integers(len(recorded)))], axis=0)
    sample = rng.uniform(0, 2 * len(velocity)) + np.exp(rng.uniform(-0.3, 0.3)) * np.arange(count)
    path = _at(np.pad(velocity, ((0, int(sample[-1])), (0, 0)), "symmetric").cumsum(axis=0), sample)
    axes = [1, 0, 2, 3] if rng.random() < 0.25 else [0, 1, 2, 3]
    gain = np.exp(rng.uniform(-0.6, 0.6) + rng.uniform(-0.25, 0.25, 4)) * rng.choice([-1, 1], 4)
    return np.asarray(path[:, axes] * gain)


def _likely_intent(path: Float) -> Float:
    """Return the slow part of a recorded path, without the drift of a camera that is held in place."""
    step = _low_pass(np.gradient(path, axis=0), 0.15)
    travel = HELD_S * RATE_HZ * uniform_filter1d(step, round(HELD_S * RATE_HZ), axis=0)
    moving = travel**4 / (travel**4 + (HELD_TRAVEL * np.array([1, 1, 3, 1])) ** 4)
    return np.asarray((moving * step).cumsum(axis=0))


def _generated_move(count: int, rng: Generator) -> Float:
    """Return a sequence of holds, eased moves and even pans."""
    velocity, current = np.zeros((count, 4)), np.zeros(4)
    start, was_hold = 0, rng.random() < 0.5
    while start < count:
        direction = rng.choice([0, np.pi / 2, rng.uniform(0, np.pi)], p=[0.5, 0.2, 0.3]) + rng.choice([0, np.pi])
        kind = rng.choice(["hold", "move", "pan", "slower"], p=[0, 0.5, 0.5, 0] if was_hold else [0.4, 0, 0.1, 0.5])
        duration_s = rng.uniform(0.7, 4.5) if kind == "move" else rng.uniform(2, 10)
        speed = PX * (_log_uniform(rng, 4, 12) if rng.random() < CREEP_FRACTION else _log_uniform(rng, 12, 300))
        if kind == "move":
            speed = _log_uniform(rng, MOVE_MIN / duration_s, 300 * PX)
        elif kind == "pan":
            duration_s = max(duration_s, MOVE_MIN / speed)
        new, length = speed * np.array([np.cos(direction), np.sin(direction), 0, 0]), round(RATE_HZ * duration_s)
        progress = np.linspace(0, 1, length)[:, None]
        if kind == "move":  # the velocity of a hand that minimises its jerk
            part = 30 * (progress * (1 - progress)) ** 2 * new
        else:
            goal = {"hold": 0 * new, "pan": new, "slower": current * _log_uniform(rng, 0.05, 0.6)}[str(kind)]
            eased = (progress * length / RATE_HZ / rng.uniform(0.4, 1.8)).clip(max=1)
            part = current + (goal - current) * eased**2 * (3 - 2 * eased)
        velocity[start : start + length] = part[: count - start]
        start, current, was_hold = start + length, part[-1], kind == "hold"
    velocity[:, 3] = rng.choice([0, rng.uniform(-0.15, 0.15)], p=[0.75, 0.25])  # a walk or a zoom
    return np.asarray(velocity.cumsum(axis=0) / RATE_HZ)


def _shake(recorded: Sequence[Float], count: int, rng: Generator) -> Float:
    """Return the fast part of a recording, noise or a rhythm, at a random strength, and sometimes with a knock."""
    kind = rng.choice(["recorded", "noise", "rhythm"], p=[0.6, 0.25, 0.15])
    if kind == "recorded":
        shake = _varied(recorded, count, rng) * (1, 1, 1, 0)
    elif kind == "rhythm":  # of a swaying body, of steps or of an engine
        hz = _log_uniform(rng, 0.3, 6) * np.array([1, rng.uniform(1.5, 3)])
        phase = 2 * np.pi * (np.arange(count)[:, None] / RATE_HZ * hz + rng.random((4, 1, 2)))
        amplitude = rng.uniform(0.1, 1, (4, 1, 2)) * (1, 0.4)
        shake = (amplitude * np.sin(phase)).sum(axis=2).T * (1, 1, 0.4, 0)
    else:
        noise = rng.standard_normal((count, 4)) * (1, 1, rng.uniform(0.1, 0.8), 0)
        shake = _low_pass(_low_pass(noise, _log_uniform(rng, 0.5, 30), order=1), 15)
    shake = shake - _low_pass(shake, _log_uniform(rng, 0.15, 0.6))
    shake *= _log_uniform(rng, 0.6, 28) * PX / (np.linalg.norm(shake.std(axis=0)) + 1e-9) * (rng.random() > 0.1)
    return np.asarray(shake + _knock(count, rng) if rng.random() < 0.3 else shake)


def _knock(count: int, rng: Generator) -> Float:
    """Return a sudden blow, after which the camera rings or swings back."""
    since_s = (np.arange(count) - rng.integers(count)).clip(0)[:, None] / RATE_HZ
    decay_s = _log_uniform(rng, 0.02, 0.4)
    if rng.random() < 0.5:
        response = np.exp(-since_s / decay_s) * np.sin(rng.uniform(10, 50) * since_s)
    else:
        response = since_s / decay_s * np.exp(1 - since_s / decay_s)
    return np.asarray(response * rng.standard_normal(4) * (1, 1, 0.4, 0) * _log_uniform(rng, 4, 20) * PX)


def _sway(count: int, rng: Generator) -> Float:
    """Return the slow wandering of a hand, which the crop should absorb for as long as it can."""
    corner_hz, phase = _log_uniform(rng, 0.1, 0.5), 2 * np.pi * rng.random(4)
    noise = _low_pass(rng.standard_normal((3 * count, 4)), corner_hz)[count:-count]
    if rng.random() < 0.25:  # a standing person rocks regularly
        noise = rng.random(4) * np.sin(2 * np.pi * (corner_hz + 0.1) * np.arange(count)[:, None] / RATE_HZ + phase)
    noise *= (1, 1, 0.4, 0)
    return np.asarray(noise * _log_uniform(rng, 3, 18) * PX / np.linalg.norm(noise.std(axis=0)))


def _low_pass(signal: Float, corner_hz: float, order: int = 2) -> Float:
    sections = butter(order, corner_hz, fs=RATE_HZ, output="sos")
    return np.asarray(sosfiltfilt(sections, signal, axis=0, padlen=round(MARGIN_S * RATE_HZ)))


def _at(path: Float, sample: Float) -> Float:
    return np.column_stack([np.interp(sample, np.arange(len(path)), column) for column in path.T])


def _log_uniform(rng: Generator, low: float, high: float) -> float:
    return float(np.exp(rng.uniform(np.log(low), np.log(high))))
