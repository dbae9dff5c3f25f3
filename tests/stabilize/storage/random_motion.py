"""A motion with random content, to save and load."""

from fractions import Fraction

import numpy as np

from stabilize.core import FrameGeometry, Motion, Subject, Timeline
from stabilize.core.matches import Matches


def make_motion(frames: int = 5) -> Motion:
    rng = np.random.default_rng(0)
    pairs = frames - 1
    return Motion(
        Timeline(np.cumsum(rng.integers(1, 9, frames)).astype(np.int64), Fraction(1001, 30000)),
        FrameGeometry(640, 360, 1.5),
        np.eye(3) + rng.normal(0, 0.01, (pairs, 3, 3)),
        rng.normal(0, 0.01, (pairs, 10, 17, 2)).astype(np.float16),
        np.zeros(pairs, np.uint8),
        np.full(pairs, 5, np.uint8),
        np.ones(pairs, np.float32),
        np.ones(pairs, np.float32),
        np.ones(frames, np.float32),
        make_matches(rng, pairs),
        make_subject(rng, frames),
    )


def make_matches(rng: np.random.Generator, pairs: int) -> Matches:
    pair = np.repeat(np.arange(pairs), 3)
    prev_unit, next_unit = rng.uniform(-1, 1, (2, len(pair), 2)).astype(np.float32)
    return Matches(pair, prev_unit, next_unit, rng.uniform(0.1, 1, len(pair)).astype(np.float32))


def make_subject(rng: np.random.Generator, frames: int) -> Subject:
    step, centre = rng.uniform(0.5, 1, (frames - 1, 4)), rng.uniform(-1, 1, (frames, 2))
    cover = rng.integers(0, 256, (frames, 9, 16), np.uint8)
    return Subject(step, centre, rng.uniform(0, 1, frames), rng.uniform(0, 1, frames - 1), cover)
