"""The fallback: where a solved path jerks and the input does not, solve again from the image's global motion alone.

The subject's motion, a gyro log and the mesh can each mislead a solver without its own poses showing it.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any, cast

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Motion
from stabilize.errors import SolveError
from stabilize.geometry.frame_rate import rate_factor
from stabilize.geometry.rotation import CameraRotation
from stabilize.notes.path import source_left_out
from stabilize.path.measure import SolvedPath
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.residual import excess_jerk, jerky_stretches, residual_motion
from stabilize.runtime import spool

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Sources:
    """What a path is solved from."""

    motion: Motion
    rotation: CameraRotation | None
    notes: tuple[str, ...] = ()
    """What was left out of them, and where."""


def repaired_path(
    sources: Sources,
    path: SolvedPath,
    solve: Callable[[Sources], SolvedPath],
    *,
    parameters: PathParameters = DEFAULT_PARAMETERS,
) -> tuple[SolvedPath, Sources]:
    """Return the `path` that `solve` gave for `sources` or a repaired one, and what it was solved from.

    The notes of those sources are not yet in the path: see `with_notes`.
    """
    motion, timeline = sources.motion, sources.motion.timeline
    excess = excess_jerk(residual_motion(motion, path), timeline.interval_s, parameters=parameters.repair)
    found = [
        (part, _suspects(sources, part, excess[part].max()))
        for part in jerky_stretches(excess, timeline.interval_s, parameters=parameters.repair)
    ]
    if not (parts := [part for part, suspects in found if suspects]):
        if found:
            logger.info("no repair: none of %d new jerks can come from the subject, the log or the mesh", len(found))
        else:
            logger.info("no repair is needed: the output has no jerk that the input lacks")
        return path, sources
    names = dict.fromkeys(name for _, suspects in found for name in suspects)
    logger.info(
        "new jerks %s may come from %s: solving again from the global motion there",
        timeline.describe(parts),
        " or ".join(names),
    )
    frames = np.zeros(len(timeline), bool)
    frames[np.r_[tuple(parts)]] = True
    plain = _global_motion_only(sources, frames)
    try:
        trial = solve(plain)
    except SolveError as error:
        logger.info("repair failed: %s", error)
        return path, sources
    left = excess_jerk(residual_motion(motion, trial), timeline.interval_s, parameters=parameters.repair)
    totals_px = excess.sum() * motion.geometry.half_long_px, left.sum() * motion.geometry.half_long_px
    repairs_none = all(left[part].sum() > parameters.repair.remaining_jerk_max * excess[part].sum() for part in parts)
    if left.sum() >= excess.sum() or repairs_none:
        logger.info("repair rejected: the total excess jerk would go from %.1f to %.1f px", *totals_px)
        return path, sources
    logger.info("repair accepted: the total excess jerk falls from %.1f to %.1f px", *totals_px)
    return trial, replace(plain, notes=(source_left_out(list(names), timeline.ranges_s(parts)),))


def with_notes(path: SolvedPath, sources: Sources) -> SolvedPath:
    """Return a path that also has the notes of the sources from which it was solved."""
    return replace(cast(Any, path), notes=(*path.notes, *sources.notes)) if sources.notes else path


def _suspects(sources: Sources, frames: slice, jerk: float) -> list[str]:
    """Return the names of the sources that can have caused a jerk in some frames."""
    subject, rotation = sources.motion.subject, sources.rotation
    mesh = np.linalg.norm(sources.motion.mesh[frames.start : frames.stop - 1].astype(np.float64), axis=-1)
    mesh *= rate_factor(sources.motion.timeline.interval_s)  # over the time across which a jerk is measured
    used = {
        "the subject's motion": subject is not None and subject.share[frames].any(),
        "the gyro log": rotation is not None and rotation.weight[frames].any(),
        "the mesh correction": 2 * np.median(mesh, axis=(1, 2)).max() >= jerk,
    }
    return [name for name, is_used in used.items() if is_used]


def _global_motion_only(sources: Sources, frames: NDArray[np.bool_]) -> Sources:
    """Leave all three out of some frames (n,). The subject still frames the output, with an interpolated motion."""
    motion, rotation, pairs = sources.motion, sources.rotation, frames[1:] & frames[:-1]
    mesh = spool.resized(motion.mesh, len(motion.mesh))
    mesh[pairs] = 0
    spool.release(mesh)
    subject = motion.subject and replace(motion.subject, weight=motion.subject.weight * ~pairs)
    rotation = rotation and replace(rotation, agreement=rotation.weight * ~frames)
    return Sources(replace(motion, mesh=mesh, subject=subject), rotation)
