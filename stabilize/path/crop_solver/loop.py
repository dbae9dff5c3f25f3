"""The solver loop of one shot: solve, measure the result, revise the problem, until nothing changes.

The problem is convex only for a given roll, given margins for the wobble and given weights. Each round takes these from
the previous solution. A long shot is solved in overlapping windows, and a round repeats only those that have changed.
If the warp still leaves the frame in the end, the crop is shrunk.
"""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from functools import partial

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.geometry.crop import half_span, margins
from stabilize.geometry.smoothing import smoothstep
from stabilize.path.crop_solver.balance import Balance, after_solution, first_balance, with_calm
from stabilize.path.crop_solver.full_frame import at_full_scale, fill_room, reach_term
from stabilize.path.crop_solver.interior_point import solve
from stabilize.path.crop_solver.problem import SAFETY_UNITS, SCALE_ROOM, crop_problem, within_max_crop
from stabilize.path.crop_solver.shrink import shrink_into_frame
from stabilize.path.crop_solver.terms import SolverInput, drift_terms, zoom_limit_terms, zooms_too_fast
from stabilize.path.crop_solver.tripod import hold_term, holding, locked_poses
from stabilize.runtime import heap
from stabilize.runtime.parallel import cores

WINDOW_FRAMES = 3000  # a larger window falls out of the cache, and needs more iterations
OVERLAP_FRAMES = 300  # over which two windows are cross-faded
ROUNDS = 8  # solves of a window at most,
BALANCE_ROUNDS = 3  # of which the first ones may change the weights
CHANGE_MIN = 1.1  # factor by which a weight must grow to be worth another solve


@dataclass(frozen=True, slots=True)
class _Round:
    """What the problem of a shot's n frames takes from earlier solutions."""

    balance: Balance
    margin: Float
    """(n, 4) that the wobble needs at each of `crop.SIDES`."""
    too_fast: NDArray[np.bool_]
    """(n,) where the crop has exceeded its zoom speed. Only such a window gets the costly terms of that limit."""
    scale: float | None = None
    """Of the crop in all frames, if that is given."""
    pose: Float | None = None
    """(n, 4) of the previous solution; None in the first round."""
    outside: float = np.inf
    """How far its warp leaves the frame."""
    held: Float | None = None
    """(n-1,) from 0 to 1, where the first solution of a tripod is nearly still."""


def solve_shot(data: SolverInput, shot: slice, first: Float | None = None) -> Float:
    """Return the crop poses (n, 4) of a shot of at least two frames. Raises SolveError if there is no solution.

    `first` (n, 2, 4) replaces the first solution, which ignores the wobble.
    """
    frames, cropped = shot.stop - shot.start, data.config.output_border == "crop"
    state = _Round(first_balance(data, shot), np.zeros((frames, 4)), np.zeros(frames, bool), None if cropped else 1.0)
    windows, stale = shot_windows(shot), np.ones(frames, bool)
    parts: dict[int, Float] = {}
    is_static = data.config.zoom == "static"
    for done in range(ROUNDS):
        poses, room = None if done else first, _room(data, state)
        locked = locked_poses(data, shot, room) if data.config.tripod else None
        if locked is not None:
            poses = np.stack([locked, locked], axis=1)
        elif poses is None:
            due = [one for one in windows if one.start not in parts or stale[_within(one, shot)].any()]
            solved = map_windows(partial(_solve_window, data, shot, state, room), due)
            parts |= {one.start: part for one, part in zip(due, solved, strict=True)}
            poses = cross_fade([parts[one.start] for one in windows])
        old, may_balance = state, done < BALANCE_ROUNDS
        state, stale = _revise(data, shot, old, poses, may_balance=may_balance, is_locked=locked is not None)
        # A margin holds for one roll. The solver may evade a wider one by rolling, and then it gets worse.
        if done > BALANCE_ROUNDS + is_static and state.outside > max(old.outside, 0):
            break
        pose = np.ascontiguousarray(poses[:, 0])
        if not stale.any():
            break
    if not cropped:
        return at_full_scale(data, pose)
    if is_static:
        least = float(np.hypot(pose[:, 0], pose[:, 1]).min())
        pose = _scaled(pose, least if state.scale is None else min(state.scale, least + SCALE_ROOM))
    if is_static or stale.any():
        pose = shrink_into_frame(data.camera, shot, pose, is_static, data.window)
    return pose if is_static else _with_calmer_zoom(data, shot, pose)


def _room(data: SolverInput, state: _Round) -> Float:
    """Return how far (n, 4) from the centre of the frame the output may reach."""
    if data.config.output_border != "crop":
        return np.tile(fill_room(data), (len(state.margin), 2))
    return np.asarray(np.tile(half_span(data.camera.geometry), 2) - (state.margin + SAFETY_UNITS))


def _solve_window(data: SolverInput, shot: slice, state: _Round, room: Float, window: slice) -> Float:
    """Return the poses (m, 2, 4) of the crop and its smooth path in one window."""
    part, cropped = _within(window, shot), data.config.output_border == "crop"
    balance = state.balance.part(part)
    terms = drift_terms(data, window) if cropped else (reach_term(data, window),)
    if data.config.tripod:
        terms += (hold_term(data, window, None if state.held is None else state.held[part.start : part.stop - 1]),)
    if state.scale is None and state.pose is not None and state.too_fast[part].any():
        terms += zoom_limit_terms(data, window, state.pose[part])
    real_scale = None if state.scale is None else state.scale * np.cos(balance.roll)
    poses = solve(crop_problem(data, window, room[part], balance, real_scale, terms))
    if state.scale is None:
        poses[:, 0] = within_max_crop(data, window, room[part], poses[:, 0])
    return poses


def _revise(
    data: SolverInput, shot: slice, old: _Round, poses: Float, *, may_balance: bool, is_locked: bool
) -> tuple[_Round, NDArray[np.bool_]]:
    """Return the state after a solution, and the frames (n,) in which it differs enough to solve again."""
    config, pose, is_first = data.config, poses[:, 0], old.pose is None
    roll, stale = np.arctan2(pose[:, 1], pose[:, 0]), np.full(len(pose), is_first)
    balance = (
        with_calm(old.balance, poses, data.interval_s, parameters=data.parameters.reweighting)
        if is_first
        else replace(old.balance, roll=roll)
    )
    new = replace(old, balance=balance, pose=pose, held=holding(data, shot, pose) if is_first else old.held)
    if config.output_border == "crop":
        needed, outside = margins(data.camera, pose, shot, data.window)
        reaches_out = outside > -SAFETY_UNITS / 2
        wider = np.where(reaches_out[:, None], np.maximum(old.margin, needed + SAFETY_UNITS), old.margin)
        new = replace(new, margin=needed if is_first else wider, outside=float(outside.max()))
        stale |= reaches_out
    if is_locked:
        return new, stale
    if old.scale is not None:  # the scale was exact only along the previous roll
        return new, stale | (np.abs(np.cos(roll) - np.cos(old.balance.roll)) > SCALE_ROOM)
    # A lock or a level horizon is worth its crop, whatever the shake.
    if may_balance and not config.tripod and config.horizon_deg is None and data.max_crop(shot).any():
        revised = _rebalanced(data, shot, balance, pose)
        grown = np.maximum(revised.view / balance.view, revised.zoom / balance.zoom) > CHANGE_MIN
        new, stale = replace(new, balance=revised), stale | grown
    too_fast = zooms_too_fast(data, shot, pose)
    for window in shot_windows(shot):
        part = _within(window, shot)
        stale[part] |= too_fast[part] & ~old.too_fast[part].any()
    new = replace(new, too_fast=old.too_fast | too_fast)
    if config.zoom == "static" and not (stale.any() and may_balance):
        return replace(new, scale=float(np.hypot(pose[:, 0], pose[:, 1]).min())), np.ones(len(pose), bool)
    return new, stale


def _rebalanced(data: SolverInput, shot: slice, balance: Balance, pose: Float) -> Balance:
    """Return `after_solution` of a shot, window by window, because it needs several hundred bytes per frame."""
    factors = []
    for window in shot_windows(shot):
        part = _within(window, shot)
        revised = after_solution(balance.part(part), data, window, pose[part])
        factors.append(np.column_stack([revised.view, revised.zoom]))
    view, zoom = cross_fade(factors).T
    return replace(balance, view=view, zoom=zoom)


def _with_calmer_zoom(data: SolverInput, shot: slice, pose: Float) -> Float:
    """Shrink all crops to the smallest if that costs little. Solving again would spend the new room on easing pans."""
    scale = np.hypot(pose[:, :1], pose[:, 1:2])
    amount = np.interp(np.mean(scale**2) - scale.min() ** 2, data.parameters.reweighting.constant_zoom_loss, (1, 0))
    if not amount or data.framing is not None or data.config.tripod or np.ptp(data.max_crop(shot)):
        return pose
    return _scaled(pose, scale + amount * (scale.min() - scale))


def _scaled(pose: Float, scale: Float | float) -> Float:
    """Return crop poses (n, 4) with other scales (n, 1). A crop that shrinks about its own centre stays inside."""
    return np.hstack([pose[:, :2] * (scale / np.hypot(pose[:, :1], pose[:, 1:2])), pose[:, 2:]])


def shot_windows(shot: slice) -> list[slice]:
    """Divide a shot into windows that overlap by OVERLAP_FRAMES."""
    starts = range(shot.start, max(shot.stop - OVERLAP_FRAMES, shot.start + 1), WINDOW_FRAMES)
    return [slice(start, min(start + WINDOW_FRAMES + OVERLAP_FRAMES, shot.stop)) for start in starts]


def _within(window: slice, shot: slice) -> slice:
    return slice(window.start - shot.start, window.stop - shot.start)


def map_windows(function: Callable[[slice], Float], windows: list[slice]) -> list[Float]:
    """Apply a function to some windows in parallel."""

    def call(window: slice) -> Float:
        result = function(window)
        heap.trim()  # or the freed memory of each window would stay with the process
        return result

    with ThreadPoolExecutor(max_workers=min(cores(), len(windows))) as pool:
        return list(pool.map(call, windows))


def cross_fade(parts: list[Float]) -> Float:
    """Join the results (m, ...) of all `shot_windows`. A blend of two poses inside the frame is inside it too."""
    joined = np.concatenate([parts[0], *(part[OVERLAP_FRAMES:] for part in parts[1:])])
    fade = smoothstep(np.arange(OVERLAP_FRAMES, dtype=float), -1, OVERLAP_FRAMES).reshape(-1, *[1] * (joined.ndim - 1))
    for index, part in enumerate(parts[1:], start=1):
        shared = joined[index * WINDOW_FRAMES :][:OVERLAP_FRAMES]
        shared += fade * (part[:OVERLAP_FRAMES] - shared)
    return joined
