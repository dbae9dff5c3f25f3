"""Which of a path's steps were measured and how well, and whether that is enough to state its shake.

Interpolated motion always looks smooth, and in less than a second sway looks like a pan, so neither counts.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Motion, PairStatus, Timeline
from stabilize.core.gyro_sync import GyroSync
from stabilize.geometry.smoothing import running_sum, true_runs
from stabilize.notes.motion import Unmeasurable
from stabilize.reporting.doubt import is_doubtful

type Mask = NDArray[np.bool_]
RUN_S_MIN = 1.0  # as in `metrics`: in less time, sway looks like a pan and every path like a perfect one
UNTRACKED_MAX = 0.5  # fraction of the pairs
SUPPORT_MIN = 0.2  # fraction of the frame; with less, `metrics` saw 1.2x steadier where the estimate said 95x
CLEAR_GAIN = 2.0  # a smaller lower bound was false on a real clip with less support than that
TEXTURE_MIN = 0.5  # fraction of the frame with clear corners: snow and plain walls have up to 0.45, streets over 0.7
AMBIGUITY_MIN = 0.5  # of a pair whose motion may be that of the wrong layer
AMBIGUOUS_MAX = 0.1  # fraction of the pairs; fewer are only left out of the shake, so a long video keeps its ratio


class LogUse(Protocol):
    """How a gyro log was used in n frames. A `CameraRotation` is one."""

    @property
    def in_use(self) -> Mask:
        """(n,) whether the log gives each frame's rotation."""

    @property
    def sync(self) -> GyroSync | None:
        """How it was synchronised, if that is known."""


@dataclass(frozen=True, slots=True)
class Tracking:
    """The measurements behind a path of n frames."""

    known: Mask
    """(n-1,) whether each step comes from the frames or a gyro log, and is neither interpolated nor ambiguous."""
    untracked: float = 0.0
    """Fraction of the input's pairs, other than cuts, that have no motion."""
    support: float = 1.0
    """Median fraction of the frame that agrees with the motion of a known pair; a gyro log counts as all of it."""
    texture: float | None = None
    """Median fraction of the frame with clear corners, if the motion records it."""
    ambiguous: float = 0.0
    """Fraction of the input's pairs that are in its `ambiguous_runs`."""
    visual: Mask | None = None
    """Whether each of the input's pairs was tracked precisely, or at least roughly where there is no gyro log."""
    error: Float | None = None
    """(n-1,) standard error of each step in units, if the motion records it. Only the `visual` pairs add to it."""
    is_analysed: bool = True
    """Whether the frames were analysed at all. If not, the steps are those of an unconfirmed gyro log."""
    is_log_assumed: bool = False
    """Whether the timing of the log was given, and the frames have not confirmed it."""
    is_doubtful: bool = False
    """Whether most steps come from the frames alone, and their matches disagree with them (`reporting.doubt`)."""
    rests_on_log: bool = False
    """Whether most steps come from a log and were not tracked precisely. A log cannot show the translation that it
    misses or its own errors, which can be most of the remaining shake, so no bound follows from it."""

    @property
    def is_unconfirmed(self) -> bool:
        """Whether the steps rest on a log that would seem just as steady if its timing were wrong."""
        return self.rests_on_log and self.is_log_assumed

    def runs(self, parts: Sequence[slice], interval_s: float) -> list[slice]:
        """Return the ranges of known pairs, inside the given frame ranges, that are long enough to show shake."""
        inside = np.zeros(len(self.known), bool)
        for part in parts:
            inside[part.start : part.stop - 1] = True
        return long_runs(inside & self.known, interval_s)

    def unmeasurable(
        self, shots: Sequence[slice], parts: Sequence[slice], interval_s: float, *, least_gain: float = 0.0
    ) -> Unmeasurable | None:
        """Return why the shake cannot be stated, or None if it can. `parts` are the shots without their whip pans.

        `least_gain` is the input's shake divided by the upper bound of the output's. A clear gain needs no more
        support, provided that the bound includes the errors of the steps.
        """
        if not self.is_analysed:
            return "unchecked"
        if self.is_unconfirmed:
            return "unconfirmed"
        return self._weakness_of_steps(shots, parts, interval_s, least_gain)

    def _weakness_of_steps(
        self, shots: Sequence[slice], parts: Sequence[slice], interval_s: float, least_gain: float
    ) -> Unmeasurable | None:
        """Return why the known steps are too few or too uncertain to show the shake, or None if they suffice."""
        is_supported = self.support >= SUPPORT_MIN or (least_gain >= CLEAR_GAIN and self.error is not None)
        ideal = Tracking(np.ones_like(self.known))
        if self.untracked >= UNTRACKED_MAX or self.ambiguous >= AMBIGUOUS_MAX:
            return "untracked" if self.untracked >= UNTRACKED_MAX else "ambiguous"
        if not ideal.runs(shots, interval_s):
            return "short"
        if not is_supported:  # before the whip pans, because wrong estimates look like them
            return "texture" if self.texture is not None and self.texture < TEXTURE_MIN else "inconsistent"
        if not (possible := pair_count(ideal.runs(parts, interval_s))):
            return "fast"
        if pair_count(self.runs(parts, interval_s)) >= (1 - UNTRACKED_MAX) * possible:
            return "imprecise" if self.rests_on_log else "doubtful" if self.is_doubtful else None
        gaps = len(true_runs(~self.known)) - (len(shots) - 1)  # a cut is none
        return "interrupted" if gaps > 1 else "short"


def tracking_of(motion: Motion, rotation: LogUse | None, timeline: Timeline, disputed: Mask | None = None) -> Tracking:
    """Return the measurements behind a path with the given frames; a hyperlapse has only some of the motion's.

    `disputed` is passed on to `ambiguous_runs`.
    """
    known, ambiguous = known_pairs(motion, rotation), ambiguous_runs(motion, rotation, disputed)
    is_gap = ~known
    for run in ambiguous:
        is_gap[run] = True
    frames = np.searchsorted(motion.timeline.pts, timeline.pts)
    gaps_so_far = np.concatenate([[0], np.cumsum(is_gap)])[frames]
    is_logged = _logged_pairs(motion, rotation)
    support = np.where(is_logged, 1.0, motion.coverage)[known]
    visual = np.where(is_logged, motion.status == PairStatus.OK, motion.measured)
    sync = None if rotation is None or not len(visual) else rotation.sync
    measured_s = np.count_nonzero(motion.measured) * motion.timeline.interval_s
    is_assumed = sync is not None and (sync.is_assumed or bool(measured_s < RUN_S_MIN))
    error = None
    if motion.error is not None:
        variance = np.where(visual, motion.error, 0).astype(np.float64) ** 2
        error = np.sqrt(np.diff(running_sum(variance)[frames]))
    rests_on_matches = 2 * np.count_nonzero(is_logged) < len(is_logged) and not motion.geometry.is_sphere
    return Tracking(
        np.diff(gaps_so_far) == 0,
        np.count_nonzero(~known & (motion.status != PairStatus.CUT)) / max(len(known), 1),
        float(np.median(support)) if len(support) else 1.0,
        float(np.median(motion.texture)) if motion.texture is not None and len(known) else None,
        pair_count(ambiguous) / max(len(known), 1),
        visual,
        error,
        is_log_assumed=is_assumed,
        is_doubtful=bool(rests_on_matches and is_doubtful(motion, ~is_logged & ~is_gap)),
        rests_on_log=bool(2 * np.count_nonzero(is_logged & ~visual) > len(visual)),
    )


def ambiguous_runs(motion: Motion, rotation: LogUse | None, disputed: Mask | None) -> list[slice]:
    """Return the lasting ranges of pairs in which another layer could be the scene, and no gyro log decides.

    Those are the pairs that the analysis found ambiguous, and those (n-1,) that the check of a path has `disputed`.
    """
    is_ambiguous = np.zeros(len(motion.status), bool) if disputed is None else disputed
    if motion.ambiguity is not None:
        # A duplicate frame shows no layers, so it takes the value of the last pair that moved.
        moved = True if motion.duplicate is None else motion.duplicate == 0
        last_moved = np.maximum.accumulate(np.arange(len(motion.status)) * moved)
        is_ambiguous = is_ambiguous | (motion.ambiguity[last_moved] >= AMBIGUITY_MIN)
    return long_runs(is_ambiguous & ~_logged_pairs(motion, rotation), motion.timeline.interval_s)


def known_pairs(motion: Motion, rotation: LogUse | None) -> Mask:
    """Return whether the frames or the gyro log give the motion of each pair (n-1,)."""
    return motion.measured | _logged_pairs(motion, rotation)


def _logged_pairs(motion: Motion, rotation: LogUse | None) -> Mask:
    if rotation is None:
        return np.zeros(len(motion.status), bool)
    return np.asarray(rotation.in_use[1:] & rotation.in_use[:-1] & (motion.status != PairStatus.CUT))


def long_runs(pairs: Mask, interval_s: float) -> list[slice]:
    """Return the unbroken ranges of the chosen pairs (n-1,) whose frames are shown for at least RUN_S_MIN."""
    frames_min = max(round(RUN_S_MIN / interval_s), 3)  # two frames always lie on a smooth path
    return [run for run in true_runs(pairs) if run.stop - run.start + 1 >= frames_min]


def pair_count(runs: list[slice]) -> int:
    """Return the number of pairs in some ranges of pairs."""
    return sum(run.stop - run.start for run in runs)
