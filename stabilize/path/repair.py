"""Check a solved path before it is rendered, and repair jerks that the input does not have.

Where the output would jerk, the path is solved again without one suspect at a time: the subject, the gyro log, the
mesh. A suspect is left out only in the stretches where that removes most of the jerk.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any, cast

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Motion
from stabilize.errors import SolveError
from stabilize.fields.rotation import CameraRotation
from stabilize.fields.smoothing import in_frames, running_maximum
from stabilize.notes.path import source_left_out
from stabilize.path.measure import SolvedPath
from stabilize.path.residual import Residual, residual_motion
from stabilize.path.sweeps import stretches
from stabilize.runtime import spool

Mask = NDArray[np.bool_]
JERK_UNITS = 1 / 320  # by which the output must exceed the input: 1 px at a long side of 640
NEARBY_S = 0.25  # before and after a frame: a jerk of the input in this time hides one of the output
STRETCH_S = 0.2  # before and after a jerk, in which a suspect is left out
ROUNDS = 2  # solves without a suspect: in all stretches, then in those where that helped
REPAIRED = 0.5  # fraction of the excess jerk that may remain


@dataclass(frozen=True, slots=True)
class Sources:
    """What a path is solved from."""

    motion: Motion
    rotation: CameraRotation | None
    notes: tuple[str, ...] = ()
    """What was left out of them, and where."""


@dataclass(frozen=True, slots=True)
class _Attempt:
    sources: Sources
    path: SolvedPath
    excess: Float
    """(n,) as `excess_jerk` gives it."""


LeaveOut = Callable[[Sources, Mask], Sources]


def repaired_path(
    sources: Sources, path: SolvedPath, solve: Callable[[Sources], SolvedPath]
) -> tuple[SolvedPath, Sources]:
    """Return the `path` that `solve` gave for `sources` or a repaired one, and what it was solved from.

    The notes of those sources are not yet in the path: see `with_notes`.
    """
    timeline = sources.motion.timeline

    def checked(used: Sources, path: SolvedPath) -> _Attempt:
        return _Attempt(used, path, excess_jerk(residual_motion(sources.motion, path), timeline.interval_s))

    best, notes = checked(sources, path), []
    for name, leave_out in _suspects(sources):
        parts = jerky_stretches(best.excess, timeline.interval_s)
        if leave_out is _without_mesh:  # spares a solve wherever it is too small to be the cause
            parts = [part for part in parts if _mesh_jerk(sources.motion, part) >= best.excess[part].max()]
        with suppress(SolveError):
            for _ in range(ROUNDS):
                if not parts:
                    break
                fewer = leave_out(best.sources, _frames_of(parts, len(timeline)))
                trial = checked(fewer, solve(fewer))
                helped = [part for part in parts if trial.excess[part].sum() <= REPAIRED * best.excess[part].sum()]
                if helped == parts and trial.excess.sum() < best.excess.sum():  # the jerk has not merely moved
                    best = trial
                    notes.append(source_left_out(name, timeline.ranges_s(parts)))
                parts = [] if helped == parts else helped
    return best.path, replace(best.sources, notes=tuple(notes))


def with_notes(path: SolvedPath, sources: Sources) -> SolvedPath:
    """Return a path that also has the notes of the sources from which it was solved."""
    return replace(cast(Any, path), notes=(*path.notes, *sources.notes)) if sources.notes else path


def excess_jerk(residual: Residual, interval_s: float) -> Float:
    """(n,) by how much the output's jerk exceeds the input's nearby, units; 0 where it does not clearly."""
    nearby = 2 * max(round(in_frames(NEARBY_S, interval_s)), 1) + 1
    excess = np.nan_to_num(residual.jerk_after) - running_maximum(np.nan_to_num(residual.jerk_before), nearby)
    return np.where(excess > JERK_UNITS, excess, 0.0)


def jerky_stretches(excess: Float, interval_s: float) -> list[slice]:
    """The frames around each excess jerk (n,)."""
    return stretches(running_maximum(excess, 2 * max(round(in_frames(STRETCH_S, interval_s)), 1) + 1) > 0)


def _frames_of(parts: list[slice], frames: int) -> Mask:
    chosen = np.zeros(frames, bool)
    for part in parts:
        chosen[part] = True
    return chosen


def _suspects(sources: Sources) -> Iterator[tuple[str, LeaveOut]]:
    """Their names, and how each is left out of some frames (n,); the least trusted comes first."""
    if sources.motion.subject is not None:
        yield "the subject's motion", _without_subject
    if sources.rotation is not None:
        yield "the gyro log", _without_gyro
    yield "the mesh correction", _without_mesh


def _without_subject(sources: Sources, frames: Mask) -> Sources:
    """It still frames the output; its motion is interpolated."""
    subject = sources.motion.subject
    assert subject is not None
    subject = replace(subject, weight=np.where(frames[1:] & frames[:-1], 0.0, subject.weight))
    return replace(sources, motion=replace(sources.motion, subject=subject))


def _without_gyro(sources: Sources, frames: Mask) -> Sources:
    rotation = sources.rotation
    assert rotation is not None
    return replace(sources, rotation=replace(rotation, agreement=rotation.weight * ~frames))


def _mesh_jerk(motion: Motion, frames: slice) -> float:
    """An upper bound of the jerk that the mesh can cause in some frames, units."""
    lengths = np.linalg.norm(motion.mesh[frames.start : frames.stop - 1].astype(np.float64), axis=-1)
    return 2 * float(np.median(lengths, axis=(1, 2)).max())


def _without_mesh(sources: Sources, frames: Mask) -> Sources:
    mesh = spool.resized(sources.motion.mesh, len(sources.motion.mesh))
    mesh[frames[1:] & frames[:-1]] = 0
    spool.release(mesh)
    return replace(sources, motion=replace(sources.motion, mesh=mesh))
