"""The tracks of a video grouped into the background and what moves apart from it.

Both are groups of cells of the picture whose motion follows a model of its own. A cell belongs to the group that
explains it better over a second or two, as the two often move alike for a moment.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.robust.motion import Points
from stabilize.metrics.robust.path import in_frames
from stabilize.metrics.robust.series import Signal, gaussian
from stabilize.metrics.video import Size

type Cells = NDArray[np.float32]  # (N, ROWS * COLUMNS) of N frame pairs
type Moves = NDArray[np.float32]  # (N, ROWS * COLUMNS, 2) shares of the long side

COLUMNS, ROWS = 16, 9
NOISE = 0.001  # of the long side, at which a departure from a group's motion is half an outlier
BELIEF_S = 1.0  # standard deviation of the time over which a cell is judged
LEAST_APART = 0.02  # mean of the separation (0 to 1) at which the evidence counts half
ROUNDS, REFITS = 4, 3
MIN_CELLS = 2  # with tracks, for a group's motion
LONGEST = 600  # frame pairs that are grouped at once


def cell_moves(prev: Points, following: Points, size: Size) -> NDArray[np.float16]:
    """Return the mean motion of the tracks in each cell, (ROWS * COLUMNS, 2); NaN in cells without any."""
    column = np.clip((prev[:, 0] * (COLUMNS / size[0])).astype(int), 0, COLUMNS - 1)
    row = np.clip((prev[:, 1] * (ROWS / size[1])).astype(int), 0, ROWS - 1)
    cell, moved = row * COLUMNS + column, (following - prev) / max(size)
    count = np.bincount(cell, minlength=ROWS * COLUMNS)
    sums = np.stack([np.bincount(cell, axis, ROWS * COLUMNS) for axis in moved.T], axis=1)
    return np.asarray(np.where(count[:, None] > 0, sums / np.maximum(count, 1)[:, None], np.nan), np.float16)


@dataclass(frozen=True)
class _Model:
    """Motion linear in its parameters: `basis` (2 * cells, P), and `prior` (P, P), which holds what no cell tells."""

    basis: NDArray[np.float32]
    prior: NDArray[np.float32]

    def fit(self, moves: Moves, weight: Cells) -> NDArray[np.float32]:
        """Parameters (N, P) by least squares."""
        count = self.basis.shape[1]
        by_cell = self.basis.reshape(-1, 2, count)
        products = np.einsum("cri,crj->cij", by_cell, by_cell).reshape(-1, count * count)
        normal = (weight @ products).reshape(-1, count, count) + self.prior
        right = (weight[..., None] * moves).reshape(len(moves), -1) @ self.basis
        return np.asarray(np.linalg.solve(normal, right[..., None])[..., 0], np.float32)

    def robust(self, moves: Moves, weight: Cells) -> NDArray[np.float32]:
        """The same, refitted without the cells that depart from it."""
        found = self.fit(moves, weight)
        for widening in 4.0 ** np.arange(REFITS - 1, -1, -1):
            away = _outlier(moves - self.moves(found), NOISE * widening)
            found = self.fit(moves, weight * (1 - away) ** 2)
        return found

    def moves(self, parameters: NDArray[np.float32]) -> Moves:
        """Motion of all cells."""
        return np.asarray(parameters @ self.basis.T).reshape(len(parameters), -1, 2)


def _outlier(departure: Moves, noise: float = NOISE) -> Cells:
    """How much a departure is beyond noise, 0 to 1 (Geman and McClure 1987)."""
    square = np.einsum("ncr,ncr->nc", departure, departure)
    return np.asarray(square / (square + np.float32(noise**2)), np.float32)


def _middles(size: Size) -> tuple[Signal, Signal]:
    """x and y of the cells' middles from the frame's centre, in shares of the long side."""
    x = ((np.arange(COLUMNS) + 0.5) / COLUMNS - 0.5) * size[0] / max(size)
    y = ((np.arange(ROWS) + 0.5) / ROWS - 0.5) * size[1] / max(size)
    return np.tile(x, ROWS), np.repeat(y, COLUMNS)


def _models(size: Size) -> tuple[_Model, _Model]:
    """A homography of little motion for the background, a similarity for the subject. The first four parameters of
    both are (dx, dy, log scale, roll).
    """
    x, y = _middles(size)
    one, zero = np.ones_like(x), np.zeros_like(x)
    across = [one, zero, x, -y, x, y, x * x, x * y]
    down = [zero, one, y, x, -y, x, x * y, y * y]
    basis = np.stack([np.stack(across, axis=1), np.stack(down, axis=1)], axis=1).reshape(-1, 8).astype(np.float32)
    prior = np.diag([1e-3, 1e-3, 1e-2, 1e-2, 1e-1, 1e-1, 1e-1, 1e-1]).astype(np.float32)
    return _Model(basis, prior), _Model(basis[:, :4], 10 * prior[:4, :4])


@dataclass(frozen=True)
class Groups:
    """The two groups of one video, per frame pair; steps as of `path.integrate`, NaN where too little was tracked."""

    t_s: Signal
    """(N + 1,) of the frames."""
    share: Signal
    """(N,) of the picture that the second group takes up."""
    background: Signal
    """(N, 4) of the frame's centre."""
    subject: Signal
    """(N, 4) of the middle of the second group."""
    there: Signal
    """(N, 2) how the background would have moved that middle."""


def grouped(t_s: Signal, moves: NDArray[np.float16], size: Size) -> Groups:
    """Group the motion (N, cells, 2) of the pairs between frames at t_s (N + 1,); a long video in parts."""
    sigma = in_frames(BELIEF_S, t_s)
    parts = np.array_split(moves, -(-len(moves) // LONGEST))
    beliefs = [belief(part, size, sigma) for part in parts]
    steps = [_steps(part, of_part, size) for part, of_part in zip(parts, beliefs, strict=True)]
    background, subject, there = (np.concatenate(column) for column in zip(*steps, strict=True))
    share = np.concatenate([(of_part > 0.5).mean(axis=1) for of_part in beliefs])
    return Groups(t_s, share, background, subject, there)


def belief(moves: NDArray[np.float16], size: Size, sigma: float) -> Cells:
    """Return how likely each cell belongs to the second group, 0 to 1, (N, cells); `sigma` in frames."""
    known, filled = _filled(moves)
    row, column = np.divmod(np.arange(ROWS * COLUMNS), COLUMNS)
    rim = (row < 6) & ((row < 2) | (column < 2) | (column >= COLUMNS - 2))  # the background's: people come from below
    found = np.repeat(np.where(rim, 0, 0.7).astype(np.float32)[None], len(moves), axis=0)
    for _ in range(ROUNDS):
        evidence, apart = _compared(_models(size), filled, known, found)
        settled = _pooled(evidence, sigma) / (_pooled(apart, sigma) + LEAST_APART)
        found = np.clip(0.5 + settled / 0.6, 0, 1).astype(np.float32)
        swapped = found[:, rim].mean(axis=1) > 0.5
        found[swapped] = 1 - found[swapped]
    return found


def _filled(moves: NDArray[np.float16]) -> tuple[Cells, Moves]:
    """Which cells had tracks (1, else 0), and the motion with zeros in the others."""
    return np.isfinite(moves[..., 0]).astype(np.float32), np.nan_to_num(moves, nan=0.0).astype(np.float32)


def _compared(models: tuple[_Model, _Model], moves: Moves, known: Cells, belief: Cells) -> tuple[Cells, Cells]:
    """How much better the second group's motion explains each cell, and how far apart the two motions are there."""
    background, subject = models
    first = background.moves(background.robust(moves, known * (1 - belief)))
    away = _outlier(moves - first)
    second = subject.moves(subject.robust(moves, known * belief * away))
    return known * (away - _outlier(moves - second)), known * _outlier(second - first)


def _pooled(cells: Cells, sigma: float) -> Cells:
    """Sum over a second or two and over the neighbours."""
    down, across = (np.abs(np.subtract.outer(range(side), range(side))) <= 1 for side in (ROWS, COLUMNS))
    return np.asarray(gaussian(cells, sigma) @ np.kron(down, across) / 9, np.float32)


def _steps(moves: NDArray[np.float16], belief: Cells, size: Size) -> tuple[Signal, ...]:
    known, filled = _filled(moves)
    background, subject = _models(size)
    first = background.robust(filled, known * (1 - belief)).astype(np.float64)
    second = subject.robust(filled, known * belief).astype(np.float64)
    weight = (belief > 0.5) / np.maximum((belief > 0.5).sum(axis=1, keepdims=True), 1)
    x, y = (weight @ axis for axis in _middles(size))
    (dx, dy, scale, roll) = second.T
    at_middle = np.stack([dx + scale * x - roll * y, dy + roll * x + scale * y, roll, scale], axis=1)
    there = np.einsum("nc,ncr->nr", weight, background.moves(first.astype(np.float32)))
    found = [(known * group).sum(axis=1, keepdims=True) >= MIN_CELLS for group in (belief <= 0.5, belief > 0.5)]
    return (
        np.where(found[0], first[:, [0, 1, 3, 2]], np.nan),
        np.where(found[1], at_middle, np.nan),
        np.where(found[1], there, np.nan),
    )
