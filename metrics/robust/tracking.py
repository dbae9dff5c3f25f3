"""What is measured between the consecutive frames of one video, and the camera's motion that is fitted to it."""

import hashlib
from dataclasses import dataclass, field, replace

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.robust.cells import CellTracks, Corners, confident_tracks, track_cells
from stabilize.metrics.robust.common_motion import CHUNK_MARGIN_S, fit_common_motion, halves_of_cells
from stabilize.metrics.robust.fidelity import aligned_itf_db, itf_db
from stabilize.metrics.robust.groups import Groups, cell_moves, grouped
from stabilize.metrics.robust.motion import PairMotion, fit, is_cut
from stabilize.metrics.robust.path import CUT
from stabilize.metrics.robust.pulse import sharpness_levels
from stabilize.metrics.robust.repetition import pattern_shifts
from stabilize.metrics.robust.rest import KeyStep
from stabilize.metrics.robust.series import Signal
from stabilize.metrics.robust.swim import swim_squares
from stabilize.metrics.robust.wobble import COLUMNS, ROWS, residuals
from stabilize.metrics.spool import Spool
from stabilize.metrics.video import Gray, Size

WOBBLE_CONFIDENCE_MIN = 0.9  # relative to the best track; the noise of weaker ones would count as wobble
AMBIGUOUS_S = 1.0  # Within this time of a step of half a period, larger steps are likely, which pass for small ones.
# The tracks are the largest part of a frame's measurements, so the motion is fitted in blocks, and they are dropped. A
# block sees a margin on either side.
BLOCK_PAIRS, BLOCK_MARGIN_S = 1800, CHUNK_MARGIN_S + AMBIGUOUS_S


@dataclass(frozen=True)
class Step:
    """Measurements between two consecutive frames."""

    size: Size
    cells: CellTracks
    motion: PairMotion | None
    """The homography of most tracks, for aligning frames. The camera's motion is not taken from it."""
    is_cut: bool
    grid: NDArray[np.float32] | None = None
    """The `wobble.residuals`, if they were asked for."""
    itf_db: float = np.nan
    aligned_itf_db: float = np.nan
    is_ambiguous: bool = False
    """Whether the tracks are lost because a repetitive pattern allows several motions."""
    sharpness_levels: tuple[float, float] = (np.nan, np.nan)
    """Of the later frame."""


def measure_step(prev: Gray, gray: Gray, corners: Corners, main_only: bool = False) -> Step:
    """Track the corners of `prev` into the next frame. `main_only` leaves out wobble, ITF and the pulse."""
    cells = track_cells(prev, gray, corners)
    motion = fit(*confident_tracks(cells))
    step = Step((gray.shape[1], gray.shape[0]), cells, motion, motion is None and is_cut(prev, gray))
    step = replace(step, is_ambiguous=not cells[:, 4].any() and pattern_shifts(prev, gray) is not None)
    if main_only:
        return step
    step = replace(step, itf_db=itf_db(prev, gray), sharpness_levels=sharpness_levels(gray))
    if motion is None:
        return replace(step, grid=np.full((ROWS * COLUMNS, 2), CUT if step.is_cut else np.nan, np.float32))
    aligned_db = aligned_itf_db(prev, gray, motion.H_next_prev)
    exact = confident_tracks(cells[cells[:, 4] >= WOBBLE_CONFIDENCE_MIN * cells[:, 4].max()])
    grid = residuals(PairMotion(motion.H_next_prev, *exact, np.ones(len(exact[0]), bool)), step.size)
    return replace(step, grid=grid, aligned_itf_db=np.nan if aligned_db is None else aligned_db)


@dataclass
class Track:
    """Measurements of one video, with one entry per frame pair unless stated. `add` all frames, then call `fitted`."""

    t_s: list[float] = field(default_factory=list)
    """One entry per frame."""
    step: list[Signal] | Signal = field(default_factory=list)
    """The rows of `CommonMotion.step`."""
    grid: list[NDArray[np.float32]] = field(default_factory=list)
    itf_db: list[float] = field(default_factory=list)
    aligned_itf_db: list[float] = field(default_factory=list)
    sharpness_levels: list[tuple[float, float]] = field(default_factory=list)
    is_cut: list[bool] = field(default_factory=list)
    key_steps: list[KeyStep] = field(default_factory=list)
    """One entry per tracked pair of key frames."""
    size: Size = (0, 0)
    """Of the tracked frames."""
    support: list[float] = field(default_factory=list)
    """As in `CommonMotion`."""
    swim_square: Signal = field(default_factory=lambda: np.empty(0))
    """As of `swim_squares`."""
    halves: list[Track] = field(default_factory=list)
    """The times, steps and swim that each half of the cells gives by itself."""
    is_ambiguous: list[bool] = field(default_factory=list)
    track_counts: list[float] = field(default_factory=list)
    """The number of tracks, each counted by its confidence."""
    cache: Spool | None = field(default=None, repr=False)
    """Equal tracks that share it are fitted once."""
    _cells: list[CellTracks] = field(default_factory=list, repr=False)  # of the latest pairs, which a fit still needs
    _fits: list[Signal] = field(default_factory=list, repr=False)  # `_fit_whole_and_halves` of each finished block
    _moves: list[NDArray[np.float16]] = field(default_factory=list, repr=False)  # `cell_moves` after those blocks
    _groups: list[Groups] = field(default_factory=list, repr=False)  # of each finished block, if the steps have a grid

    def add(self, t_s: float, step: Step | None, key_step: KeyStep | None = None) -> None:
        """Add a frame with the step that leads to it, which the first frame lacks."""
        self.t_s.append(t_s)
        if key_step is not None:
            self.key_steps.append(key_step)
        if step is None:
            return
        self.size = step.size
        self._cells.append(step.cells)
        self.is_cut.append(step.is_cut)
        self.is_ambiguous.append(step.is_ambiguous)
        self.track_counts.append(float(step.cells[:, 4].sum(dtype=np.float32)))
        if step.grid is not None:
            self.grid.append(step.grid)
            self.itf_db.append(step.itf_db)
            self.aligned_itf_db.append(step.aligned_itf_db)
            self.sharpness_levels.append(step.sharpness_levels)
            self._moves.append(cell_moves(*confident_tracks(step.cells), step.size))
        block_end = BLOCK_PAIRS * (len(self._fits) + 1)
        later_pairs = len(self.is_cut) - block_end
        if later_pairs > 0 and (t_s - self.t_s[block_end] > BLOCK_MARGIN_S or later_pairs == BLOCK_PAIRS):
            self._fits.append(self._fit_held_pairs()[:BLOCK_PAIRS].copy())
            del self._cells[: -2 * later_pairs]
            if self._moves:
                self._groups.append(self._group_held_pairs(BLOCK_PAIRS))
                del self._moves[:BLOCK_PAIRS]

    def fitted(self) -> Track:
        """Return the track with the camera's motion: `step`, `support`, `swim_square` and `halves`."""
        if not self.is_cut:
            return self
        fits = np.concatenate([*self._fits, self._fit_held_pairs()])
        support, (whole, *steps), (swim, *swims) = fits[:, 0, 0], fits[..., 1:5].swapaxes(0, 1), fits[..., 5].T
        # With other gaps than the whole, a half would be scored over other times.
        halves = [
            Track(
                self.t_s,
                np.where(np.isfinite(step + whole), step, whole),
                swim_square=of_half.copy(),
                track_counts=self.track_counts,
            )
            for step, of_half in zip(steps, swims, strict=True)
        ]
        return replace(self, step=whole.copy(), support=support.tolist(), swim_square=swim.copy(), halves=halves)

    def groups(self) -> Groups:
        """Return the background and the second group of all pairs. The steps must not be `main_only`."""
        blocks = [*self._groups, self._group_held_pairs(len(self._moves))]
        columns = zip(*((one.share, one.background, one.subject, one.there) for one in blocks), strict=True)
        return Groups(np.array(self.t_s), *map(np.concatenate, columns))

    def _group_held_pairs(self, count: int) -> Groups:
        t_s = self.t_s[-len(self._moves) - 1 :][: count + 1]
        return grouped(np.array(t_s), np.array(self._moves[:count]), self.size)

    def _fit_held_pairs(self) -> Signal:
        """Return `_fit_whole_and_halves` of the pairs after the finished blocks."""
        first = len(self.is_cut) - len(self._cells)
        t_s, cells = np.array(self.t_s[first:]), np.array(self._cells)
        for pair in np.flatnonzero(self.is_ambiguous[first:]):
            cells[np.abs(t_s[:-1] - t_s[pair]) <= AMBIGUOUS_S, :, 4] = 0
        arrays = t_s, cells, np.array(self.is_cut[first:])
        key = "fit", self.size, *(hashlib.sha256(array.data).digest() for array in arrays)
        fits = (self.cache or Spool(enabled=False)).cached(key, _fit_whole_and_halves, *arrays, self.size)
        return fits[BLOCK_PAIRS * len(self._fits) - first :]

    @property
    def arrays(self) -> tuple[Signal, Signal]:
        """The times (N,) and the steps (N-1, 4)."""
        return np.array(self.t_s), np.array(self.step).reshape(-1, 4)

    @property
    def failures(self) -> int:
        """Number of pairs whose motion could not be measured."""
        return int(np.count_nonzero(~np.isfinite(self.arrays[1]).all(axis=1)))


def _fit_whole_and_halves(t_s: Signal, cells: CellTracks, cuts: NDArray[np.bool_], size: Size) -> Signal:
    """Return (pairs, 7, 6): for all cells and each half of them, the support, the step (4,) and the squared swim."""
    whole = fit_common_motion(t_s, cells, cuts, size)
    halves = (fit_common_motion(t_s, cells[:, is_used], cuts, size) for is_used in halves_of_cells(cells.shape[1]))
    swims = swim_squares(t_s, cells, whole.step, size).T
    fits = zip((whole, *halves), swims, strict=True)
    return np.stack([np.column_stack([one.support, one.step, swim]) for one, swim in fits], axis=1)
