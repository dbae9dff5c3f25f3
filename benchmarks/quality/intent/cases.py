"""Intended camera moves, and the shots that result when shake and duplicate frames are added.

A pose is a pair of complex numbers (a, b): the point p = x + iy of a frame shows the scene's point a p + b.
Points are in pixels from the centre of a 640x360 frame.
"""

from dataclasses import dataclass, replace
from itertools import product
from zlib import crc32

import numpy as np

from .shake import SHAKES, sample_shake

WIDTH, HEIGHT = 640, 360
MOVES = ("hold", "pan", "tilt", "creep", "steady", "zoom", "walk", "reframe", "start", "ramp")
FRAME_RATES = (24, 30, 60, 120, 240)
DUPLICATE_GAPS = (3, 10)  # least and most frames from one duplicate to the next


@dataclass(frozen=True)
class Case:
    """The description of a shot. Cases that differ only in `fps` or `duplicates` have the same camera motion."""

    move: str
    shake: str
    fps: int = 30
    seconds: float = 10
    duplicates: bool = False

    def __str__(self) -> str:
        return f"{self.move} {self.shake} {self.fps} fps {self.seconds:g} s" + " duplicates" * self.duplicates


@dataclass(frozen=True)
class Shot:
    """The ground truth of a case."""

    fps: int
    intended: np.ndarray
    """(n, 2) poses that the operator intended."""
    filmed: np.ndarray
    """(n, 2) poses of the input frames."""
    duplicate: np.ndarray
    """(n,) whether a frame repeats the one before it."""

    def cropped(self, crop: np.ndarray) -> np.ndarray:
        """Return the poses (n, 2) in the scene of windows that have the poses `crop` (n, 2) in the input frames."""
        return np.asarray(self.filmed[:, :1] * crop + self.filmed * [0, 1])


RENDERED_CASES = (
    *(Case(move, "gimbal", fps, 4) for move in ("hold", "creep") for fps in (30, 60)),
    Case("pan", "none", seconds=8),
    Case("pan", "hand", seconds=8),
    Case("steady", "hand", seconds=4, duplicates=True),
    Case("walk", "walking", seconds=4),
)


def standard_cases(quick: bool) -> list[Case]:
    """Return the full or the quick set: moves at several levels of shake, lengths and rates, and with duplicates."""
    cases = [Case(move, shake) for move, shake in product(MOVES, SHAKES)]
    varied = [Case("hold", "gimbal"), Case("pan", "hand"), Case("creep", "gimbal")]
    if quick:
        cases = [case for case in cases if case.move in ("hold", "pan") or case.shake in ("none", "hand")]
        cases += [Case("creep", "gimbal"), Case("walk", "walking"), Case("hold", "hand", seconds=2)]
        cases += [replace(case, fps=fps) for case, fps in zip(varied, (24, 120, 60), strict=True)]
    else:
        varied += [Case("tilt", "none"), Case("steady", "walking"), Case("zoom", "hand"), Case("walk", "running")]
        cases += [replace(case, seconds=seconds) for case in cases for seconds in (2, 60)]
        cases += [replace(case, fps=fps) for case in varied for fps in FRAME_RATES if fps != case.fps]
    return cases + [Case(move, shake, duplicates=True) for move in ("pan", "steady") for shake in ("none", "hand")]


def make_shot(case: Case, seed: int) -> Shot:
    """Generate a case's poses. They do not depend on which other cases are run."""
    key = crc32(f"{case.move} {case.seconds:g}".encode())
    move_rng, shake_rng, duplicate_rng = (np.random.default_rng([seed, key, stream]) for stream in range(3))
    frames = np.arange(round(case.seconds * case.fps) + 1)
    time_s = frames / case.fps
    scale, centre = _intended_move(case, time_s, move_rng)
    shift, roll = sample_shake(case.shake, time_s, shake_rng)
    filmed = np.column_stack([scale * np.exp(1j * roll), centre + scale * shift])
    gaps = duplicate_rng.integers(*DUPLICATE_GAPS, len(frames), endpoint=True)
    duplicate = np.isin(frames, gaps.cumsum()) & case.duplicates
    return Shot(case.fps, np.column_stack([scale, centre]).astype(complex), filmed[frames - duplicate], duplicate)


def _intended_move(case: Case, time_s: np.ndarray, rng: np.random.Generator) -> tuple[np.ndarray, np.ndarray]:
    """Return the scale a (n,) and the centre b (n,) of the intended poses. Speeds are in px/s."""
    scale, centre = np.ones_like(time_s), np.zeros_like(time_s)
    direction = rng.choice([-1, 1])
    match case.move:
        case "pan":
            centre = direction * rng.uniform(50, 150) * _eased_moves(time_s, case.seconds, rng)
        case "tilt":
            centre = 1j * direction * rng.uniform(25, 70) * _eased_moves(time_s, case.seconds, rng)
        case "creep":
            centre = rng.uniform(4, 8) * np.exp(2j * np.pi * rng.random()) * time_s
        case "steady":
            centre = direction * rng.uniform(25, 100) * time_s
        case "zoom":
            scale = np.exp(-rng.uniform(0.08, 0.2) * _eased_moves(time_s, case.seconds, rng))
        case "reframe":  # a quick move in any direction between two holds
            progress = (time_s - rng.uniform(0.4, 0.6) * case.seconds) / rng.uniform(0.7, 1.5) + 0.5
            centre = rng.uniform(100, 250) * np.exp(2j * np.pi * rng.random()) * _minimum_jerk(progress)
        case "start":  # a hold, and then a pan that lasts to the end of the shot
            centre = direction * rng.uniform(40, 150) * _speeding_up(time_s, rng.uniform(0.4, 0.6) * case.seconds)
        case "ramp":  # a pan that slows down for the middle of the shot
            slow_time_s = _speeding_up(time_s, 0.3 * case.seconds) - _speeding_up(time_s, 0.7 * case.seconds)
            centre = direction * rng.uniform(80, 200) * (time_s - 0.8 * slow_time_s)
        case "walk":  # the image expands steadily, while the heading turns slowly from side to side
            expansion_per_s, turn_rad_s = rng.uniform(0.04, 0.1), 2 * np.pi / rng.uniform(20, 40)
            scale = np.exp(-expansion_per_s * time_s)
            exponent = -expansion_per_s + 1j * turn_rad_s
            scaled_cosine_integral = (np.expm1(exponent * time_s) / exponent).real
            centre = direction * rng.uniform(8, 25) * scaled_cosine_integral
    return scale, centre


def _eased_moves(time_s: np.ndarray, seconds: float, rng: np.random.Generator) -> np.ndarray:
    """Return the position (n,) of moves back and forth between holds. Each has a mean speed of 1 per second."""
    moves = max(round((seconds - 3) / 7), 1)
    durations_s = rng.uniform(1, 1.6, 2 * moves + 1)
    boundaries_s = seconds * durations_s.cumsum()[:-1] / durations_s.sum()
    position = np.zeros_like(time_s)
    for index, (start_s, end_s) in enumerate(boundaries_s.reshape(-1, 2)):
        position += (-1) ** index * (end_s - start_s) * _minimum_jerk((time_s - start_s) / (end_s - start_s))
    return position


def _minimum_jerk(progress: np.ndarray) -> np.ndarray:
    """Return the position (n,) of a hand that moves from 0 to 1 while the progress (n,) does."""
    progress = progress.clip(0, 1)
    return np.asarray(progress**3 * (10 - 15 * progress + 6 * progress**2))


def _speeding_up(time_s: np.ndarray, middle_s: float) -> np.ndarray:
    """Return the position (n,) of a move whose speed rises smoothly from 0 to 1 in the second around `middle_s`."""
    elapsed_s = (time_s - middle_s + 0.5).clip(min=0)
    return np.asarray(np.where(elapsed_s < 1, elapsed_s**3 - elapsed_s**4 / 2, elapsed_s - 0.5))
