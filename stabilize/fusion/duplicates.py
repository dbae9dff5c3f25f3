"""Leave duplicate frames out of a camera path, and put them back.

A path that is smooth through a duplicate shifts the copy to where the camera should be, which makes a subject jump. So
the path is solved for the distinct frames, and each copy is shown like its original.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any, TypeVar

import numpy as np
from numpy.typing import NDArray

from stabilize.core import PAIR_FRACTIONS, CameraPath, Float, Motion, Subject, Timeline
from stabilize.core.matches import no_matches
from stabilize.runtime import spool

Index = NDArray[np.intp]
T = TypeVar("T", bound=np.generic)


def distinct_frames(motion: Motion) -> Index | None:
    """Return the frames that do not repeat the one before them; None if that is all of them."""
    if motion.duplicate is None or not motion.duplicate.any():
        return None
    return np.flatnonzero(np.append(0, motion.duplicate) == 0)


def originals(distinct: Index, count: int) -> Index:
    """Return for each of `count` frames the position of its original among the `distinct` ones."""
    return np.searchsorted(distinct, np.arange(count), "right") - 1


def without_duplicates(motion: Motion, distinct: Index) -> Motion:
    """Return the motion of the distinct frames, without its matches."""
    pairs = distinct[1:] - 1
    arrays: dict[str, Any] = {
        name: _rows(values, pairs)
        for name in ("H_next_prev", "mesh", "status", "model", "coverage", "residual", *PAIR_FRACTIONS)
        if (values := getattr(motion, name)) is not None
    }
    return replace(
        motion,
        timeline=Timeline(motion.timeline.pts[distinct], motion.timeline.time_base),
        sharpness=motion.sharpness[distinct] if len(motion.sharpness) else motion.sharpness,
        matches=no_matches(),
        match_residual=None,
        subject=_subject(motion.subject, distinct),
        focus=None if motion.focus is None else motion.focus[distinct],
        **arrays,
    )


def select_frames(camera: CameraPath, frames: Index, timeline: Timeline) -> CameraPath:
    """Return the path of the given frames, in ascending order. A frame may be repeated, and a duplicate left out."""
    starts = np.searchsorted(frames, [shot.start for shot in camera.shots]).tolist()
    return replace(
        camera,
        timeline=timeline,
        step=_steps(camera.step, frames),
        wobble=_rows(camera.wobble, frames),
        shots=tuple(map(slice, starts, [*starts[1:], len(frames)])),
        level=None if camera.level is None else camera.level[frames],
        subject=_subject(camera.subject, frames),
        focus=None if camera.focus is None else camera.focus[frames],
    )


def _subject(subject: Subject | None, frames: Index) -> Subject | None:
    if subject is None:
        return None
    cover = None if subject.cover is None else _rows(subject.cover, frames)
    weight = subject.weight[np.maximum(frames[1:] - 1, 0)]
    return Subject(_steps(subject.step, frames), subject.centre[frames], subject.share[frames], weight, cover)


def _steps(step: Float, frames: Index) -> Float:
    return np.where(np.diff(frames)[:, None] > 0, step[frames[1:] - 1], (1.0, 0, 0, 0))


def _rows(values: NDArray[T], index: Index) -> NDArray[T]:
    rows: NDArray[T] = spool.zeros((len(index), *values.shape[1:]), values.dtype)
    for part in spool.chunks(len(index), rows, values):
        rows[part] = values[index[part]]
    return rows
