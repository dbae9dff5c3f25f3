"""Training frames, grouped into shots. `clip_loader` reads them."""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from stabilize.core import UInt8

type Shots = Sequence[UInt8]
"""RGB arrays (frames, h, w, 3) of varying size, each without a cut."""


@dataclass(frozen=True, slots=True)
class Footage:
    """Training and held-out shots. They share no frame, and no clip if there are several."""

    train: Shots
    held_out: Shots


def draw_frames(shots: Shots, rng: np.random.Generator, count: int, size: tuple[int, int]) -> UInt8:
    """Draw a patch (count, h, w, 3) of `size` (h, w) from consecutive frames; smaller frames are mirror-padded."""
    starts = np.array([max(len(shot) - count + 1, 0) for shot in shots])
    index = rng.choice(len(shots), p=starts / starts.sum())
    frames = shots[index][rng.integers(starts[index]) :][:count]
    top, left = (rng.integers(max(have - want, 0) + 1) for have, want in zip(frames.shape[1:3], size, strict=True))
    window = frames[:, top : top + size[0], left : left + size[1]]
    missing = (0, 0), (0, size[0] - window.shape[1]), (0, size[1] - window.shape[2]), (0, 0)
    return np.pad(window, missing, mode="symmetric")
