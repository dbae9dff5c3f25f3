"""What passes through the stream: one frame at a time, with the motion from the frame before it."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from stabilize.core import Float, Float16, Float32, MotionModel, PairMotion, PairStatus, UInt8

if TYPE_CHECKING:
    from stabilize.motion.observer import FitDetail, TrackedPoints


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
class SubjectObservation:
    """The position and motion of a possible subject in one frame."""

    step: Float
    """(4,) its similarity (a, b, x, y) from the frame before, units."""
    centre: Float
    """(2,) units."""
    share: float
    """Fraction of the frame that it covers; 0 while nothing is known of it."""
    weight: float
    """Confidence in the step, 0 to 1."""
    cover: UInt8 | None = None
    """How much of each cell of the mesh shows it, 0 to 255; None: its outline is not known."""
    confirmed: bool = True
    """Whether it is known to be a subject; if so, that also holds for the unbroken run of frames before."""
    backwards: Iterable[SubjectObservation] = ()
    """Revised observations of this frame and earlier ones, latest first. They are computed lazily, only once."""


NOTHING = SubjectObservation(np.array([1.0, 0, 0, 0]), np.zeros(2), 0.0, 0.0)


@dataclass(frozen=True, slots=True)
class FrameMotion:
    """A frame's motion from its predecessor."""

    pts: int
    sharpness: float
    """Mean gradient, gray levels."""
    motion: PairMotion | None
    """The camera's motion from the previous frame; None for the first."""
    matches: PairMatches | None = None
    """The matches with the previous frame; None if they are not stored."""
    followed: SubjectObservation = NOTHING
    """The possible subject."""
    match_residual: Float16 | None = None
    """This pair's `Motion.match_residual`, once the frame's motion is final."""
    texture: float = 0.0
    """Fraction of the visible scene that has clear corners."""
    overlay: float = 0.0
    """Fraction of the frame that detected overlays cover."""
    is_duplicate: bool = False
    """Whether it repeats the previous frame."""
    row_term: Float | None = None
    """(rows, cols, 2) the part of the mesh that is a vibration of the sensor; not stored."""
    tracked: TrackedPoints | None = None
    """All tracks from the previous frame, if the analysis is observed; not stored."""
    fit: FitDetail | None = None
    """How the camera fit treated them, if the analysis is observed and the pair was fitted; not stored."""
    ambiguity: float = 0.0
    """This pair's `Motion.ambiguity`."""
    rattle: float = 0.0
    """This pair's `Motion.rattle`."""
    contrast: float = 0.0
    """This pair's `Motion.contrast`."""
    H_background: Float | None = None
    """(3, 3) the direct fit, if it lies on the background and is precise (`fitting.pair`); not stored."""
    screen: Float32 | None = None
    """This pair's `Assignment.screen`; not stored."""
    coherence: Float32 | None = None
    """Its `View.coherence`; not stored."""
    edge_change: UInt8 | None = None
    """This pair's `Motion.edge_change`, once the frame's motion is final; None if it is unknown."""


type PairCallback = Callable[[FrameMotion], None]
"""Called with each frame whose motion is final, including its `tracked` and `fit`."""


def unmeasured(status: PairStatus, shape: tuple[int, int]) -> PairMotion:
    """Return the motion of a pair without a measurement; `shape` is that of the mesh."""
    return PairMotion(status, MotionModel.NONE, np.eye(3), np.zeros((*shape, 2), np.float16), 0.0, 0.0)


def still_motion(shape: tuple[int, int]) -> PairMotion:
    """Return the motion between two copies of a frame."""
    return PairMotion(PairStatus.OK, MotionModel.STILL, np.eye(3), np.zeros((*shape, 2), np.float16), 1.0, 0.0)
