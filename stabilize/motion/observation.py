"""What passes through the stream: one frame at a time, with the motion from the frame before it."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

import numpy as np

from stabilize.core import Float, Float16, Float32, MotionModel, PairMotion, PairStatus, UInt8


@dataclass(frozen=True, slots=True)
class PairMatches:
    """Points of the frame before, and where they are in this one: `matches.Matches` of one pair."""

    prev_unit: Float32
    """(k, 2)."""
    next_unit: Float32
    """(k, 2)."""
    weight: Float32
    """(k,) up to 1."""


@dataclass(frozen=True, slots=True)
class Followed:
    """What may be the subject, in a frame."""

    step: Float
    """(4,) its similarity (a, b, x, y) from the frame before, units."""
    centre: Float
    """(2,) units."""
    share: float
    """Of the picture that it covers; 0 while nothing is known of it."""
    weight: float
    """Trust in the step, 0 to 1."""
    cover: UInt8 | None = None
    """How much of each cell of the mesh shows it, 0 to 255; None: its outline is not known."""
    confirmed: bool = True
    """Whether it is known to be a subject; if so, it was one for as long as it has had a share without a break."""
    backwards: Iterable[Followed] = ()
    """Replaces what was followed in this frame and in those before it, latest first; computed as it is read, once."""


NOTHING = Followed(np.array([1.0, 0, 0, 0]), np.zeros(2), 0.0, 0.0)


@dataclass(frozen=True, slots=True)
class FrameMotion:
    """A frame, and how the camera came to it."""

    pts: int
    sharpness: float
    """Mean gradient, gray levels."""
    motion: PairMotion | None
    """From the frame before; None for the first."""
    matches: PairMatches | None = None
    """None where none are kept."""
    followed: Followed = NOTHING
    match_residual: Float16 | None = None
    """That of `Motion`, once the frame's motion is final."""
    texture: float = 0.0
    """Fraction of the visible scene that has clear corners."""
    overlay: float = 0.0
    """Fraction of the frame that detected overlays cover."""
    is_duplicate: bool = False
    """Whether it repeats the previous frame."""
    is_transition: bool = False
    """Whether the cut before it is the middle of a dissolve or a wipe."""
    row_term: Float | None = None
    """(rows, cols, 2) the part of the mesh that is a vibration of the sensor; not stored."""


def unmeasured(status: PairStatus, shape: tuple[int, int]) -> PairMotion:
    """Return the motion of a pair without a measurement; `shape` is that of the mesh."""
    return PairMotion(status, MotionModel.NONE, np.eye(3), np.zeros((*shape, 2), np.float16), 0.0, 0.0)


def still_motion(shape: tuple[int, int]) -> PairMotion:
    """Return the motion between two copies of a frame."""
    return PairMotion(PairStatus.OK, MotionModel.STILL, np.eye(3), np.zeros((*shape, 2), np.float16), 1.0, 0.0)
