"""One shot solved: in overlapping windows side by side, each under the true crop constraint, with one scale or many.

The crop window inside the frame is a hard constraint of the solver. It is tightened, and the window solved again, until
the field itself, wobble included, lies inside. On the way the balance of the objective is mended where the output is
shakier than the input or the crop breathes. Where nothing is cropped, `path.full_frame` solves each window instead.
"""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import numpy as np

from stabilize.core import Float
from stabilize.path.balance import after_solution, first_balance, with_calm
from stabilize.path.crop import half_span, margins
from stabilize.path.full_frame import at_full_scale, solve_full_frame
from stabilize.path.interior_point import Term, solve
from stabilize.path.problem import SAFETY_UNITS, crop_problem, within_max_crop
from stabilize.path.shrink import shrink_into_frame
from stabilize.path.smoothness import choose_smoothness
from stabilize.path.terms import SolverInput, drift_terms, zoom_limit_terms
from stabilize.runtime import heap
from stabilize.runtime.parallel import cores

WINDOW_FRAMES = 3000  # solved at once: larger falls out of the cache, and costs more iterations
OVERLAP_FRAMES = 300  # over which two windows are blended
ROUNDS = 7  # solves of a window; the first only tells the margins and the balance,
BALANCE_ROUNDS = 3  # of which so many may change the balance
STATIC_ZOOM_ROUNDS = 2  # each brings the scales of a static zoom nearer to one number; the rest is made equal


def solve_shot(data: SolverInput, shot: slice) -> Float:
    """Crop poses (n, 4) of a shot of at least two frames.

    Raises SolveError where there is no solution.
    """
    frames, cropped, windows = shot.stop - shot.start, data.config.output_border == "crop", _windows(shot)

    def solve_one(window: slice, real_scale: Float | None) -> Float:
        pose = _solve_window(data, window, real_scale) if cropped else solve_full_frame(data, window)
        heap.trim()  # or freed memory of each window would stay with the process
        return pose

    def solve_all(pool: ThreadPoolExecutor, real_scale: Float | None = None) -> Float:
        inside_shot = [slice(w.start - shot.start, w.stop - shot.start) for w in windows]
        scales = [None if real_scale is None else real_scale[part] for part in inside_shot]
        return _blend(list(pool.map(solve_one, windows, scales)), [part.start for part in inside_shot], frames)

    with ThreadPoolExecutor(max_workers=min(cores(), len(windows))) as pool:
        pose = solve_all(pool)
        if not cropped:
            return at_full_scale(data, pose)
        if data.config.zoom == "static":
            scale = float(_scales(pose).min())
            for _ in range(STATIC_ZOOM_ROUNDS):
                pose = solve_all(pool, scale * pose[:, 0] / _scales(pose))
            pose = shrink_into_frame(data.camera, shot, _equal_scales(pose), uniform=True, window=data.window)
    return pose


def shot_smoothness(data: SolverInput, shot: slice) -> Float:
    """Return the smoothing time (n,) that `choose_smoothness` finds for a shot of at least two frames, in seconds."""

    def choose(window: slice) -> Float:
        smoothness_s = choose_smoothness(data, window)
        heap.trim()
        return smoothness_s[:, None]

    windows = _windows(shot)
    with ThreadPoolExecutor(max_workers=min(cores(), len(windows))) as pool:
        parts = list(pool.map(choose, windows))
    return _blend(parts, [window.start - shot.start for window in windows], shot.stop - shot.start)[:, 0]


def _windows(shot: slice) -> list[slice]:
    starts = range(shot.start, max(shot.stop - OVERLAP_FRAMES, shot.start + 1), WINDOW_FRAMES)
    return [slice(start, min(start + WINDOW_FRAMES + OVERLAP_FRAMES, shot.stop)) for start in starts]


def _scales(pose: Float) -> Float:
    return np.asarray(np.hypot(pose[:, 0], pose[:, 1]))


def _equal_scales(pose: Float) -> Float:
    """All crops made as small as the smallest, each about its own centre, so that none grows out of the frame."""
    scale = _scales(pose)[:, None]
    return np.concatenate([pose[:, :2] * (scale.min() / scale), pose[:, 2:]], axis=1)


def _blend(parts: list[Float], starts: list[int], frames: int) -> Float:
    """Cross-fade windows where they overlap: a blend of two poses inside a convex set is inside it."""
    out = np.zeros((frames, parts[0].shape[1]))
    for part, start in zip(parts, starts, strict=True):
        shared = max(0, min(OVERLAP_FRAMES, len(part))) if start else 0
        t = np.linspace(0, 1, shared + 2)[1:-1, None] if shared else np.zeros((0, 1))
        fade = t * t * (3 - 2 * t)
        out[start : start + shared] += fade * (part[:shared] - out[start : start + shared])
        out[start + shared : start + len(part)] = part[shared:]
    return out


def _solve_window(data: SolverInput, window: slice, real_scale: Float | None) -> Float:
    """Solve, measure the margins that the wobble needs there, and solve until the field lies inside.

    `real_scale` (n,) is given for a static zoom.
    """
    frames, whole = window.stop - window.start, np.tile(half_span(data.camera.geometry), 2)
    margin, balance = np.zeros((frames, 4)), first_balance(data, window)
    # Levelling is worth a crop by itself; where the scale is given, or there is no crop, there is nothing to balance.
    may_balance = real_scale is None and data.config.horizon_deg is None and bool(data.max_crop(window).any())
    drift = drift_terms(data, window)
    zoom_limit: tuple[Term, ...] = ()
    for done in range(ROUNDS):
        room = whole - (margin + SAFETY_UNITS)
        poses = solve(crop_problem(data, window, room, balance, real_scale, (*drift, *zoom_limit)))
        pose = within_max_crop(data, window, room, poses[:, 0])
        needed, outside = margins(data.camera, pose, window, data.window)
        before, was_limited = balance, bool(zoom_limit)
        if real_scale is None:
            zoom_limit = zoom_limit or zoom_limit_terms(data, window, pose)
        if may_balance and done < BALANCE_ROUNDS:
            balance = after_solution(balance, data, window, pose)
        if done == 0:
            margin, balance = needed, with_calm(balance, poses, data.interval_s)
            continue
        reaches_out = outside > -SAFETY_UNITS / 2
        if balance is before and was_limited == bool(zoom_limit) and not reaches_out.any():
            return pose
        margin = np.where(reaches_out[:, None], np.maximum(margin, needed + SAFETY_UNITS), margin)
    return shrink_into_frame(data.camera, window, pose, window=data.window)
