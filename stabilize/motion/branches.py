"""Which of two motions is the camera's, decided over time.

Where two large parts of the picture move apart, no single pair tells which of them is the background. Both assumptions
are then followed side by side, each with a belief of its own, until the frames after have shown which of them holds:
a simple form of multiple hypothesis tracking (Reid 1979).
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field, replace

import numpy as np

from stabilize.core import Float
from stabilize.motion.belief import Belief
from stabilize.motion.observation import Observation
from stabilize.motion.stand import Stand, step

BRANCH_LOOK_AHEAD_FRAMES = 45
EVEN_UNITS = 1 / 640  # acceleration below which no path is smoother than another: half a pixel of 640
CORNERS_MIN = 0.05  # share of the corners below which fewer make no difference
MEASURED_WEIGHT = 2.0  # a layer that is lost in half of the pairs must be four times as smooth


@dataclass(slots=True)
class Branch:
    """One assumption, and what was observed under it."""

    belief: Belief
    """Where there is background, in the last frame."""
    stand: Stand | None = None
    observations: list[Observation] = field(default_factory=list)
    corner_shares: list[float] = field(default_factory=list)
    """Of the frame's corners that moved with the assumed background, pair by pair."""


class Branches:
    """What is followed: one belief, or two while it is open which is right, for `look_ahead` frames at the most."""

    def __init__(self, look_ahead: int) -> None:
        self._look_ahead = look_ahead
        self._followed: list[Branch] = []
        self._before: Float | None = None  # the step of the last pair before there were two

    def __iter__(self) -> Iterator[Branch]:
        return iter(self._followed)

    @property
    def disputed(self) -> bool:
        """Whether there are two."""
        return len(self._followed) > 1

    def begin(self, belief: Belief) -> None:
        """Follow this one."""
        self._followed = [Branch(belief)]

    def part(self, beliefs: tuple[Belief, Belief]) -> None:
        """Follow two in the place of the one."""
        stand = self._followed[0].stand
        self._followed = [Branch(belief, stand) for belief in beliefs]

    def decided(self) -> list[Observation]:
        """What was observed and no longer waits, once every branch has the last pair."""
        last = [one.observations[-1].frame.motion for one in self._followed]
        lost = not any(motion is not None and motion.measured for motion in last)
        waits = len(self._followed[0].observations) <= self._look_ahead and not lost
        return [] if self.disputed and waits else self._decide()

    def finish(self) -> list[Observation]:
        """What still waits, at the end of the video."""
        return self._decide() if self.disputed else []

    def _decide(self) -> list[Observation]:
        best = likelier(self._followed, self._before) if self.disputed else self._followed[0]
        self._followed = [Branch(replace(best.belief, is_assumed=False), best.stand)]
        last = best.observations[-1].frame.motion
        self._before = step(last.H_next_prev) if last is not None and last.measured else None
        return best.observations


def likelier(branches: list[Branch], before: Float | None) -> Branch:
    """The branch that the evidence speaks for; `before`: the step (2,) of the last pair before them, in units."""
    return max(branches, key=lambda branch: log_odds(branch, before))


def log_odds(branch: Branch, before: Float | None) -> float:
    """Up to a constant. Background holds the corners of the frame, where an object seldom reaches all four; and a hand
    moves a camera more smoothly than it would move if it went along with an object. Background can also be measured
    in every pair; the still pattern that a sensor or an encoder leaves on a plain wall comes and goes.
    """
    motions = [one.frame.motion for one in branch.observations]
    measured = (1 + sum(motion is not None and motion.measured for motion in motions)) / (1 + len(motions))
    corners = max(float(np.mean(branch.corner_shares)), CORNERS_MIN)
    roughness = np.hypot(EVEN_UNITS, _acceleration(branch, before))
    return float(np.log(corners) - np.log(roughness) + MEASURED_WEIGHT * np.log(measured))


def _acceleration(branch: Branch, before: Float | None) -> float:
    """RMS in units per frame^2, over the measured pairs."""
    motions = [one.frame.motion for one in branch.observations]
    steps = [] if before is None else [before]
    steps += [step(m.H_next_prev) for m in motions if m is not None and m.measured]
    return float(np.sqrt(np.mean(np.sum(np.diff(steps, axis=0) ** 2, axis=1)))) if len(steps) > 1 else 0.0
