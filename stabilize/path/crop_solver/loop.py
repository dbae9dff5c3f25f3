"""Solve the crop poses of one shot in rounds: solve a convex problem, measure the result, and revise the problem.

Three things must be fixed for the problem to be convex: the roll at which the crop's scale is linearised, the margins
that the wobble correction needs, and the weights of the objective. Each round takes them from the previous solution.
A frame is *stale* if they have changed enough there to solve it again, and the rounds end when no frame is stale.

A crop pose (a, b, x, y) is a similarity with the scale hypot(a, b), the roll atan2(b, a) and the centre (x, y). A
*solution* (n, 2, 4) holds two poses for each of the shot's n frames: that of the crop, then that of the smooth path.
The *room* (n, 4) is how far the crop may extend from the frame's centre to the right, bottom, left and top. Lengths are
in units of half the frame's long side.
"""

from __future__ import annotations

import logging
from collections.abc import Container
from dataclasses import dataclass, replace
from functools import partial

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float32
from stabilize.geometry.crop import half_span, margins
from stabilize.path.crop_solver.balance import (
    ObjectiveWeights,
    initial_weights,
    reweight_objective,
    upweight_light_shake,
)
from stabilize.path.crop_solver.corridor import admits_locked_view, release_broken_holds, tighten_limits, within_limits
from stabilize.path.crop_solver.full_frame import at_full_scale, fill_room, full_frame_centring_term
from stabilize.path.crop_solver.inputs import SolverInput, held_zoom
from stabilize.path.crop_solver.interior_point import solve
from stabilize.path.crop_solver.problem import SAFETY_UNITS, SCALE_TOLERANCE, crop_problem, enlarge_to_crop_limit
from stabilize.path.crop_solver.shrink import shrink_into_frame
from stabilize.path.crop_solver.terms import drift_terms, zoom_limit_terms, zooms_too_fast
from stabilize.path.crop_solver.tripod import locked_poses, measure_stillness, tripod_speed_term
from stabilize.path.crop_solver.windows import cross_fade, map_windows, relative_to_shot, shot_windows
from stabilize.path.shot_names import describe_shot

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class _RoundState:
    """What the next round takes from the earlier solutions of a shot with n frames."""

    weights: ObjectiveWeights
    """The weights of the objective, and the roll at which it is linearised."""
    wobble_margin: Float
    """(n, 4) space that the wobble correction needs between the crop and each side of the frame."""
    zoomed_too_fast: NDArray[np.bool_]
    """(n,) frames in which any earlier solution exceeded the limit on the zoom speed."""
    stale: NDArray[np.bool_]
    """(n,) frames that must be solved again."""
    fixed_scale: float | None
    """The scale that the crop must have in all frames, or None if the solver chooses it."""
    previous_pose: Float | None = None
    """(n, 4) crop poses of the previous solution; None before the first."""
    overshoot: float = np.inf
    """Largest distance by which that solution's warp leaves the frame; negative if it stays inside."""
    stillness: Float | None = None
    """(n-1,) in tripod mode, how nearly still the output of the first solution is in each pair, from 0 to 1."""
    corridor_limits: Float32 | None = None
    """(n, k) the planes found so far that keep a filled border within what was recorded; see `crop_solver.corridor`."""

    def mark_stale(self, frames: NDArray[np.bool_]) -> _RoundState:
        """Return the state in which the given frames (n,) are stale too."""
        return replace(self, stale=self.stale | frames)


def solve_shot(data: SolverInput, shot: slice, first: Float | None = None) -> Float:
    """Find the crop poses that stabilise one shot within the crop or fill limit.

    Args:
        data: The camera path and the settings of the whole video.
        shot: The n frames to solve; at least two.
        first: A solution (n, 2, 4) that ignores the wobble. If it is given, the first round uses it instead of solving.

    Returns:
        The crop poses (n, 4).

    Raises:
        SolveError: No crop fits inside the frame, or the optimiser did not converge.
    """
    pose, state = _run_rounds(data, shot, first)
    if not data.is_cropped:
        return at_full_scale(data, pose)
    if data.config.zoom == "static":
        pose = _apply_static_zoom(pose, state.fixed_scale)
        return shrink_into_frame(data.camera, shot, pose, uniform=True, window=data.output_margin)
    if state.stale.any():  # The rounds did not converge, so the warp may still leave the frame.
        pose = shrink_into_frame(data.camera, shot, pose, uniform=False, window=data.output_margin)
    return _flatten_zoom_if_cheap(data, shot, pose)


def _run_rounds(data: SolverInput, shot: slice, first: Float | None) -> tuple[Float, _RoundState]:
    """Alternate between solving and revising. Return the last accepted crop poses (n, 4) and the final state."""
    parameters = data.parameters.reweighting
    state = _initial_state(data, shot)
    window_solutions: dict[int, Float] = {}
    outcome = "the limit on rounds was reached"
    for index in range(parameters.rounds_max):
        room = _available_room(data, state)
        locked = locked_poses(data, shot, room) if data.config.tripod else None
        if locked is not None and not admits_locked_view(data, shot, locked):
            locked = None
        if locked is not None:  # A view that never moves is its own smooth path.
            solution = np.stack([locked, locked], axis=1)
        elif index == 0 and first is not None:
            solution = first
        else:
            window_solutions |= _solve_stale_windows(data, shot, state, room, solved=window_solutions)
            solution = cross_fade([window_solutions[window.start] for window in shot_windows(shot, data.interval_s)])

        previous = state
        may_reweight = index < parameters.reweighting_rounds
        state = _revise_state(data, shot, previous, solution, may_reweight=may_reweight, is_locked=locked is not None)
        if previous.corridor_limits is not None:
            data, released = release_broken_holds(data, shot, previous.corridor_limits, solution[:, 0])
            state = state.mark_stale(released)
        _log_round(data, shot, index, state)
        if _is_diverging(data, index, previous, state):
            outcome = "the last one left the frame by more than its predecessor, and was discarded"
            break
        pose = np.ascontiguousarray(solution[:, 0])
        if not state.stale.any():
            outcome = "margins and weights have converged"
            break
    if data.config.tripod:
        outcome += "; the view is locked" if locked is not None else "; no single locked view meets the constraints"
    logger.info("%s: stopped after %d rounds: %s", describe_shot(shot), index + 1, outcome)
    return pose, state


def _initial_state(data: SolverInput, shot: slice) -> _RoundState:
    """Return the state before the first round, in which the wobble has no margin yet."""
    count = shot.stop - shot.start
    return _RoundState(
        weights=initial_weights(data, shot),
        wobble_margin=np.zeros((count, 4)),
        zoomed_too_fast=np.zeros(count, bool),
        stale=np.ones(count, bool),
        fixed_scale=None if data.is_cropped else 1.0,
    )


def _available_room(data: SolverInput, state: _RoundState) -> Float:
    """Return the room (n, 4): the frame less the margins, or the fill limit if the output is not cropped."""
    if not data.is_cropped:
        return np.tile(fill_room(data), (len(state.wobble_margin), 2))
    frame_edges = np.tile(half_span(data.camera.geometry), 2)
    return np.asarray(frame_edges - (state.wobble_margin + SAFETY_UNITS))


def _is_diverging(data: SolverInput, index: int, previous: _RoundState, state: _RoundState) -> bool:
    """Return whether round `index` left the frame by more than the round before, although the weights were final.

    A margin is valid only for the roll at which it was measured. The solver can evade a wider margin by rolling the
    crop, and further rounds then make the overshoot worse.
    """
    settling_rounds = data.parameters.reweighting.reweighting_rounds
    if data.config.zoom == "static":
        settling_rounds += 1  # Fixing the scale changes the problem once more.
    return index > settling_rounds and state.overshoot > max(previous.overshoot, 0)


def _solve_stale_windows(
    data: SolverInput, shot: slice, state: _RoundState, room: Float, *, solved: Container[int]
) -> dict[int, Float]:
    """Solve the time windows that have a stale frame or are not yet `solved`. Their first frames identify them."""
    windows = [
        window
        for window in shot_windows(shot, data.interval_s)
        if window.start not in solved or state.stale[relative_to_shot(window, shot)].any()
    ]
    solutions = map_windows(partial(_solve_window, data, shot, state, room), windows)
    return {window.start: solution for window, solution in zip(windows, solutions, strict=True)}


def _solve_window(data: SolverInput, shot: slice, state: _RoundState, room: Float, window: slice) -> Float:
    """Build the convex problem of one time window with m frames, and return its solution (m, 2, 4)."""
    frames = relative_to_shot(window, shot)
    weights = state.weights.part(frames)
    extra_terms = drift_terms(data, window) if data.is_cropped else (full_frame_centring_term(data, window),)
    if data.config.tripod:
        stillness = None if state.stillness is None else state.stillness[frames.start : frames.stop - 1]
        extra_terms += (tripod_speed_term(data, window, stillness),)
    # The zoom limit slows the optimiser down, so only windows that have exceeded it get its terms.
    if state.fixed_scale is None and state.previous_pose is not None and state.zoomed_too_fast[frames].any():
        extra_terms += zoom_limit_terms(data, window, state.previous_pose[frames])

    fixed_a = None if state.fixed_scale is None else state.fixed_scale * np.cos(weights.roll)
    problem = crop_problem(data, window, room[frames], weights, fixed_a, extra_terms)
    if state.corridor_limits is not None:
        problem = within_limits(problem, state.corridor_limits[frames])
    solution = solve(problem)
    if state.fixed_scale is None:
        solution[:, 0] = enlarge_to_crop_limit(data, window, room[frames], solution[:, 0])
    return solution


def _revise_state(
    data: SolverInput, shot: slice, previous: _RoundState, solution: Float, *, may_reweight: bool, is_locked: bool
) -> _RoundState:
    """Measure a solution, and return the state for the next round. `is_locked` marks a tripod's motionless view."""
    pose = solution[:, 0]
    state = _record_solution(data, shot, previous, solution)
    if data.is_cropped:
        state = _revise_margins(data, shot, state, pose, is_first=previous.previous_pose is None)
    if is_locked:
        return state
    if data.coverage is not None:
        limits, is_outside = tighten_limits(data, shot, state.corridor_limits, pose)
        state = replace(state, corridor_limits=limits).mark_stale(is_outside)
    if state.fixed_scale is not None:
        # The constraint fixed a = scale * cos(roll) at the previous roll, so the scale is off where the roll changed.
        scale_error = np.abs(np.cos(state.weights.roll) - np.cos(previous.weights.roll))
        return state.mark_stale(scale_error > SCALE_TOLERANCE)

    if may_reweight and not data.holds_view_or_horizon and data.max_crop(shot).any():
        state = _revise_weights(data, shot, state, pose)
    state = _activate_zoom_limit(data, shot, state, pose)

    # A static zoom is first solved as a dynamic one. Once that has settled, its smallest scale is fixed for all frames.
    has_settled = not (may_reweight and state.stale.any())
    if data.config.zoom == "static" and has_settled:
        return replace(state, fixed_scale=float(_crop_scale(pose).min()), stale=np.ones(len(pose), bool))
    return state


def _record_solution(data: SolverInput, shot: slice, state: _RoundState, solution: Float) -> _RoundState:
    """Store a solution's poses and roll, and reset the stale frames.

    The first solution also determines the weight of shake and where a tripod is still, so it leaves every frame stale.
    """
    pose = solution[:, 0]
    is_first = state.previous_pose is None
    if is_first:
        weights = upweight_light_shake(state.weights, solution, data.interval_s, parameters=data.parameters.reweighting)
        state = replace(state, stillness=measure_stillness(data, shot, pose))
    else:
        weights = replace(state.weights, roll=np.arctan2(pose[:, 1], pose[:, 0]))
    return replace(state, weights=weights, previous_pose=pose, stale=np.full(len(pose), is_first))


def _revise_margins(data: SolverInput, shot: slice, state: _RoundState, pose: Float, *, is_first: bool) -> _RoundState:
    """Widen the margins of the frames whose full warp, including the wobble, touches or crosses the frame's edge.

    The first round sets all margins. After that they only grow, so that they cannot oscillate.
    """
    needed, overshoot = margins(data.camera, pose, shot, data.output_margin)
    touches_edge = overshoot > -SAFETY_UNITS / 2
    widened = np.maximum(state.wobble_margin, needed + SAFETY_UNITS)
    margin = needed if is_first else np.where(touches_edge[:, None], widened, state.wobble_margin)
    return replace(state, wobble_margin=margin, overshoot=float(overshoot.max())).mark_stale(touches_edge)


def _revise_weights(data: SolverInput, shot: slice, state: _RoundState, pose: Float) -> _RoundState:
    """Reweight the objective for the crop poses (n, 4), and mark the frames whose weights grew noticeably as stale."""
    weights = state.weights
    factors = []
    # Windows bound the memory, which is several hundred bytes per frame.
    for window in shot_windows(shot, data.interval_s):
        frames = relative_to_shot(window, shot)
        revised = reweight_objective(weights.part(frames), data, window, pose[frames])
        factors.append(np.column_stack([revised.view, revised.zoom]))
    view, zoom = cross_fade(factors).T
    growth = np.maximum(view / weights.view, zoom / weights.zoom)
    state = replace(state, weights=replace(weights, view=view, zoom=zoom))
    return state.mark_stale(growth > data.parameters.reweighting.weight_growth_min)


def _activate_zoom_limit(data: SolverInput, shot: slice, state: _RoundState, pose: Float) -> _RoundState:
    """Record the frames that zoom too fast. They are stale unless their window was already solved with the limit."""
    too_fast = zooms_too_fast(data, shot, pose)
    stale = state.stale.copy()
    for window in shot_windows(shot, data.interval_s):
        frames = relative_to_shot(window, shot)
        if not state.zoomed_too_fast[frames].any():
            stale[frames] |= too_fast[frames]
    return replace(state, zoomed_too_fast=state.zoomed_too_fast | too_fast, stale=stale)


def _apply_static_zoom(pose: Float, fixed_scale: float | None) -> Float:
    """Give all crop poses (n, 4) exactly the same scale, which the solver meets only within a tolerance."""
    smallest = float(_crop_scale(pose).min())
    scale = smallest if fixed_scale is None else min(fixed_scale, smallest + SCALE_TOLERANCE)
    return _set_scale(pose, scale)


def _flatten_zoom_if_cheap(data: SolverInput, shot: slice, pose: Float) -> Float:
    """Shrink all crops (n, 4) towards the smallest one, if a constant zoom loses little of the field of view.

    The shot is not solved again, because the solver would use the additional room to round off deliberate pans.
    """
    limit_varies = np.ptp(data.max_crop(shot)) > 0
    if data.framing is not None or data.config.tripod or limit_varies:
        return pose
    scale = _crop_scale(pose)
    # In a hold, it is the output whose scale should be constant.
    followed = np.cumprod(np.append(1.0, held_zoom(data, shot)))[:, None]
    smallest_allowed = min(1 - data.max_crop(shot)[0], scale.min())
    flat_scale = np.maximum(followed * (scale / followed).min(), smallest_allowed)
    area_loss = np.mean(scale**2 - flat_scale**2)
    amount = np.interp(area_loss, data.parameters.reweighting.constant_zoom_loss, (1, 0))
    logger.debug(
        "%s: a constant zoom costs %.3f of the cropping ratio, so %.0f %% of the zoom's variation is removed",
        describe_shot(shot),
        area_loss,
        100 * amount,
    )
    return _set_scale(pose, scale + amount * (flat_scale - scale)) if amount else pose


def _crop_scale(pose: Float) -> Float:
    """Return the scale (n, 1) of crop poses (n, 4), which is the retained fraction of the width."""
    return np.asarray(np.hypot(pose[:, :1], pose[:, 1:2]))


def _set_scale(pose: Float, scale: Float | float) -> Float:
    """Resize crops (n, 4) about their own centres to a scale (n, 1). A crop that shrinks stays inside the frame."""
    return np.hstack([pose[:, :2] * (scale / _crop_scale(pose)), pose[:, 2:]])


def _log_round(data: SolverInput, shot: slice, index: int, state: _RoundState) -> None:
    """Log the state after a round at DEBUG level."""
    if not logger.isEnabledFor(logging.DEBUG):
        return
    overshoot_px = max(state.overshoot, 0) * data.camera.geometry.half_long_px if data.is_cropped else 0
    logger.debug(
        "%s, round %d: %d frames to solve again; the warp exceeds its limit by %.2f px; "
        "largest weights: field of view %.1f, zoom %.1f, shake %.1f",
        describe_shot(shot),
        index + 1,
        state.stale.sum(),
        overshoot_px,
        state.weights.view.max(),
        state.weights.zoom.max(),
        state.weights.shake.max(),
    )
