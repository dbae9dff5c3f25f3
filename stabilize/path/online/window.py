"""Solve one window of live video with the offline solver's objective and crop constraint.

The poses that were shown are fixed. The known frames ahead are solved together with some more, in which the camera is
assumed to keep its speed.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float, Subject, Timeline
from stabilize.fields.smoothing import in_frames, running_maximum
from stabilize.path.crop import IDENTITY, half_span, margins
from stabilize.path.crop_solver.balance import Balance, with_calm
from stabilize.path.crop_solver.interior_point import Problem, Term, solve
from stabilize.path.crop_solver.problem import SAFETY_UNITS, crop_problem, within_max_crop
from stabilize.path.crop_solver.shrink import shrink_into_frame
from stabilize.path.crop_solver.terms import SolverInput, solver_input, towards
from stabilize.path.crop_solver.tripod import hold_term
from stabilize.path.prepare.framing import within_reach
from stabilize.runtime import spool
from stabilize.settings import PathConfig

HORIZON_S = 0.5  # that is solved for beyond the next frame, known or not; twice as much costs time and changes nothing
SPEED_S = 0.25  # of the past, by which the camera is taken to go on
HOLD_WEIGHT = 1e6  # of the poses that were shown: they stay to a thousandth of a pixel
CENTRE_CURVATURE = 10.0  # of the crop's distance from the centre in frames not known yet; more helps strong shake alone
TOLERANCE = 1e-2  # of the solver: what is left is solved for again anyway
START_SLACK_UNITS = 5e-5  # of the start to the constraints, and at which fractions of the way inwards it is looked for
START_FRACTIONS = (0.1, 0.2, 0.35, 0.5, 0.75)


def next_poses(camera: CameraPath, shown: Float, count: int, config: PathConfig, expected: Float) -> Float:
    """Return the poses (m, 2, 4) of the crop and of the smooth path for all frames of `camera`, which is one shot.

    The crop continues from the poses `shown` (k, 4), and its next `count` poses lie inside the frame. `expected` (l, 2,
    4) is the previous solution for the same frames, as far as it reaches. Raises SolveError if there is no path.
    """
    known, first = len(camera.timeline), len(shown)
    beyond = max(0, first + round(in_frames(HORIZON_S, camera.timeline.interval_s)) + 1 - known)
    longer = _extrapolate_camera(camera, beyond, config.aspect is not None)
    frames = known + beyond
    expected = np.concatenate([expected, np.tile(expected[-1:], (frames - len(expected), 1, 1))])
    data = solver_input(longer, config, whole_shots=False)
    if data.framing is not None:
        data = replace(data, framing=within_reach(data.framing, shown, longer.step, data.interval_s))
    room = _room(data, expected[:, 0])
    poses = solve(_problem(data, room, shown, expected, known), TOLERANCE)[:known]
    soon = slice(first, first + count)
    allowed = within_max_crop(data, soon, room[soon], poses[soon, 0])
    poses[soon, 0] = shrink_into_frame(camera, soon, allowed, window=data.window)
    poses[:first, 0] = shown
    return poses


def _extrapolate_camera(camera: CameraPath, frames: int, reframed: bool = False) -> CameraPath:
    """Append frames in which the camera keeps its recent mean velocity."""
    timeline, last = camera.timeline, len(camera.timeline) - 1
    ticks = max(1, round(timeline.interval_s / float(timeline.time_base)))
    pts = np.concatenate([timeline.pts, timeline.pts[-1] + ticks * np.arange(1, frames + 1)])
    step = np.tile(_mean_step(camera), (frames, 1))
    level = None if camera.level is None else np.concatenate([camera.level, np.full(frames, np.nan)])
    return CameraPath(
        Timeline(pts, timeline.time_base),
        camera.geometry,
        np.concatenate([camera.step, step]),
        spool.resized(camera.wobble, last + 1 + frames),
        (slice(0, last + 1 + frames),),
        level,
        None if camera.subject is None else _extrapolate_subject(camera.subject, step, reframed),
    )


def _extrapolate_subject(subject: Subject, step: Float, reframed: bool) -> Subject:
    """Append frames in which the subject moves with the camera's `step` (m, 4).

    Where it is `reframed`, those steps count as not measured: the window expects it to keep its place in the frame.
    """
    last = {name: getattr(subject, name)[-1:] for name in ("centre", "share", "weight")}
    more = {name: np.repeat(value, len(step), axis=0) for name, value in last.items()} | {"step": step}
    if reframed:
        more["weight"] = np.zeros(len(step))
    longer = {name: np.concatenate([getattr(subject, name), value]) for name, value in more.items()}
    cover = None if subject.cover is None else np.pad(subject.cover, ((0, len(step)), (0, 0), (0, 0)), "edge")
    return Subject(**longer, cover=cover)


def _mean_step(camera: CameraPath) -> Float:
    """Return an exponentially weighted mean of the last steps, without their zoom."""
    count = min(len(camera.step), max(1, round(in_frames(SPEED_S, camera.timeline.interval_s))))
    if not count:
        return IDENTITY
    weight = np.exp(-2 * np.arange(count)[::-1] / count)
    _, b, x, y = (weight / weight.sum()) @ camera.step[-count:]
    return np.array([np.cos(b), np.sin(b), x, y])


def _room(data: SolverInput, crop: Float) -> Float:
    """Return how far (n, 4) the crop may reach to each side, from the margins of nearby poses (n, 4)."""
    needed, _ = margins(data.camera, crop, slice(0, len(crop)), data.window)
    return np.asarray(np.tile(half_span(data.camera.geometry), 2) - running_maximum(needed, 5) - SAFETY_UNITS)


def _problem(data: SolverInput, room: Float, shown: Float, expected: Float, known: int) -> Problem:
    """Return the offline problem with the shown poses fixed, and a start near the `expected` ones."""
    frames, first = len(room), len(shown)
    whole, crop = slice(0, frames), expected[:, 0]
    balance = with_calm(Balance.even(frames), expected, data.interval_s)
    hold = (hold_term(data, whole, None),) if data.config.tripod else ()
    problem = crop_problem(data, whole, room, balance, further=(*_held_and_centred(shown, known, frames), *hold))
    limit = problem.limit.copy()
    limit[:first] = np.maximum(limit[:first], shown @ problem.g.T + SAFETY_UNITS)  # they were inside by other margins
    return replace(problem, limit=limit, start=_warm_start(crop, problem.start, problem.g, limit))


def _held_and_centred(shown: Float, known: int, frames: int) -> tuple[Term, ...]:
    """Return the terms that fix the shown poses, and pull those of unknown frames to the centre."""
    terms = []
    if len(shown):
        terms.append(towards(shown, np.array(HOLD_WEIGHT)))
    if frames > known:
        pull = np.zeros((frames, 4))
        pull[known:, 2:] = CENTRE_CURVATURE
        terms.append(towards(np.zeros((frames, 4)), pull))
    return tuple(terms)


def _warm_start(expected: Float, inside: Float, rows: Float, limit: Float) -> Float:
    """Return a start strictly inside the constraints and near the `expected` poses, which halves the iterations."""
    start, open_ = inside.copy(), np.ones(len(inside), bool)
    for fraction in START_FRACTIONS:
        nearer = (1 - fraction) * expected + fraction * inside
        fits = open_ & ((limit - nearer @ rows.T).min(axis=1) > START_SLACK_UNITS)
        start[fits], open_ = nearer[fits], open_ & ~fits
    return start
