"""A face is not bent: what straightens the background does not reach into the subject.

Nothing that curves a line is applied to it. What skews and stretches it evenly is, as far as the subject shakes along
with the background, for a rolling shutter skews each thing by how fast it crosses the picture. Who holds the camera
shares the tremor of the wrist with the background, but not the swings of the arm: so quick and slow are told apart.
"""

from __future__ import annotations

import numpy as np

from stabilize.core import Float, Float16, Subject, UInt8
from stabilize.geometry.grid import node_positions
from stabilize.geometry.similarity import Complex, to_complex
from stabilize.geometry.smoothing import KERNEL_SIGMAS, gaussian_mean, in_frames
from stabilize.geometry.wobble import neighbourhoods
from stabilize.runtime import spool

WINDOW_S = 1.0  # standard deviation of the window in which the shake of both is compared
QUICK_S, SLOW_S = 0.07, 0.3  # the same of the smoothing that takes out tremor, and swings too
SHARE = 0.02, 0.06  # of the picture, from which on a subject is spared in part, and wholly: a few cells are not bent
EDGE_CELLS = 3  # around the subject, over which the background's correction sets in
UNSEEN_UNITS = 1e-4


def moved_by(step: Float, points: Float) -> Complex:
    """How far (m,) each step (m, 4) moves a point (m, 2) of its own."""
    (turn, shift), at = to_complex(step).T, points[:, 0] + 1j * points[:, 1]
    return np.asarray(turn * at + shift - at)


def spare_subject(wobble: Float16, step: Float, subject: Subject, shot: slice, interval_s: float) -> None:
    """Take, in place, the wobble (n, rows, cols, 2) of a shot off the subject; `step` (n-1, 4) is the background's."""
    if subject.cover is None or shot.stop - shot.start < 2 or subject.share[shot].max() <= SHARE[0]:
        return
    amount = np.interp(subject.share[shot], SHARE, (0, 1))[:, None, None, None]
    of_tremor, of_swings = _shared(step, subject, shot, interval_s).T[..., None, None, None]
    wobble, cover, sigma = wobble[shot], subject.cover[shot], in_frames(QUICK_S, interval_s)
    for part, inner, near in neighbourhoods(wobble, int(KERNEL_SIGMAS * sigma) + 2):
        inside = gaussian_mean(_at_nodes(cover[part.start - inner.start :][: len(near)]), sigma)[inner, ..., None]
        slow = gaussian_mean(near.astype(np.float64), sigma)[inner]
        own = nearest_affine(of_tremor[part] * (near[inner] - slow) + of_swings[part] * slow, inside)
        wobble[part] += (amount[part] * inside * (own - near[inner])).astype(np.float16)
        spool.release(cover)


def subject_weight(subject: Subject, frames: slice, interval_s: float) -> Float | None:
    """Return how far (n, rows, cols) each mesh node is spared in some frames of a shot, 0 to 1; None if none is."""
    if subject.cover is None or subject.share[frames].max() <= SHARE[0]:
        return None
    inside = gaussian_mean(_at_nodes(subject.cover[frames]), in_frames(QUICK_S, interval_s))
    return np.asarray(np.interp(subject.share[frames], SHARE, (0, 1))[:, None, None] * inside)


def _shared(step: Float, subject: Subject, shot: slice, interval_s: float) -> Float:
    """(n, 2) how much of the background's tremor, and of its swings, the subject has around each frame, 0 to 1."""
    pairs = slice(shot.start, shot.stop - 1)
    weight = subject.weight[pairs]
    behind, own = (moved_by(one[pairs], subject.centre[pairs]) for one in (step, subject.step))
    speed = np.column_stack([np.where(weight > 0, own, behind), behind]).view(np.float64).reshape(-1, 2, 2)
    slow, smooth = (gaussian_mean(speed, in_frames(sigma_s, interval_s)) for sigma_s in (QUICK_S, SLOW_S))
    bands = np.stack([speed - slow, slow - smooth], axis=1)  # pair, band, subject or background, axis
    products = weight[:, None, None] * (bands * bands[:, :, 1:]).sum(axis=3)
    mean = gaussian_mean(products, in_frames(WINDOW_S, interval_s))
    return np.pad((mean[..., 0] / (mean[..., 1] + UNSEEN_UNITS**2)).clip(0, 1), ((0, 1), (0, 0)), mode="edge")


def nearest_affine(fields: Float, weight: Float) -> Float:
    """The affine fields nearest to some (n, rows, cols, 2), by a `weight` (n, rows, cols, 1) of their nodes."""
    frames, rows, cols, _ = fields.shape
    places = np.column_stack([node_positions(rows, cols, (1, 1)).reshape(-1, 2), np.ones(rows * cols)])
    weighted = (weight.reshape(frames, 1, -1) + 1e-6) * places.T
    fit = np.linalg.solve(weighted @ places, weighted @ fields.reshape(frames, -1, 2))
    return np.asarray(places @ fit).reshape(fields.shape)


def _at_nodes(cover: UInt8) -> Float:
    """(n, rows, cols) 1 at the corners of cells that are half covered, falling to 0 within EDGE_CELLS around them."""
    cells = np.pad((cover / 128).clip(0, 1), ((0, 0), (1, 1), (1, 1)))
    nodes = np.maximum.reduce([cells[:, 1:, 1:], cells[:, 1:, :-1], cells[:, :-1, 1:], cells[:, :-1, :-1]])
    for _ in range(EDGE_CELLS - 1):
        wide = np.pad(nodes, ((0, 0), (1, 1), (1, 1)))
        beside = np.maximum.reduce([wide[:, 2:, 1:-1], wide[:, :-2, 1:-1], wide[:, 1:-1, 2:], wide[:, 1:-1, :-2]])
        nodes = np.maximum(nodes, beside - 1 / EDGE_CELLS)
    return np.asarray(nodes * nodes * (3 - 2 * nodes))
