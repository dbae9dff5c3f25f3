"""Remove duplicate frames from a camera path, and put them back. A duplicate repeats the frame before it."""

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from stabilize.core import CameraPath, Float, Float32, Subject, Timeline
from stabilize.geometry.crop import IDENTITY
from stabilize.runtime import spool

type Index = NDArray[np.intp]


def frames_without(duplicate: NDArray[np.bool_] | Float32 | None) -> Index | None:
    """Return the indices of the distinct frames, given which pairs (n-1,) end in a duplicate; None if none does."""
    if duplicate is None or not duplicate.any():
        return None
    return np.flatnonzero(np.append(True, duplicate == 0))


def originals(distinct: Index, count: int) -> Index:
    """Return, for each of `count` frames, the position of its original in the list of `distinct` frames."""
    return np.searchsorted(distinct, np.arange(count), "right") - 1


def select_frames(camera: CameraPath, frames: Index, timeline: Timeline) -> CameraPath:
    """Return the camera path of the given frames, with the timestamps of `timeline`.

    The indices must not decrease. A repeated index becomes a duplicate frame, and between the first and the
    last, only duplicates may be left out.
    """
    is_repeat = np.diff(frames) == 0
    shot_starts = sorted(set(np.searchsorted(frames, [shot.start for shot in camera.shots]).tolist()) - {len(frames)})
    return replace(
        camera,
        timeline=timeline,
        step=_select_pairs(camera.step, frames, for_repeats=IDENTITY),
        wobble=take_rows(camera.wobble, frames),
        shots=tuple(map(slice, shot_starts, [*shot_starts[1:], len(frames)], strict=True)),
        level=None if camera.level is None else camera.level[frames],
        subject=select_subject(camera.subject, frames),
        focus=None if camera.focus is None else camera.focus[frames],
        error=None if camera.error is None else _select_pairs(camera.error, frames, for_repeats=0.0),
        duplicate=is_repeat if is_repeat.any() else None,
        mismatch=None if camera.mismatch is None else take_rows(camera.mismatch, frames),
        lens=None if camera.lens is None else camera.lens[frames],
    )


def with_duplicates(camera: CameraPath, rendered: Timeline | None) -> tuple[CameraPath, Index]:
    """Return the camera path of all `rendered` frames, and where its own are among them. None adds no frame."""
    if rendered is None:
        return camera, np.arange(len(camera.timeline))
    distinct = np.searchsorted(rendered.pts, camera.timeline.pts)
    return select_frames(camera, originals(distinct, len(rendered)), rendered), distinct


def select_subject(subject: Subject | None, frames: Index) -> Subject | None:
    """Return the subject in the given frames, which are chosen as for `select_frames`."""
    if subject is None:
        return None
    step = _select_pairs(subject.step, frames, for_repeats=IDENTITY)
    weight = subject.weight[np.maximum(frames[1:] - 1, 0)]
    cover = None if subject.cover is None else take_rows(subject.cover, frames)
    return Subject(step, subject.centre[frames], subject.share[frames], weight, cover)


def take_rows[T: np.generic](values: NDArray[T], index: Index) -> NDArray[T]:
    """Return `values[index]`, in a temporary file if it is large."""
    rows: NDArray[T] = spool.zeros((len(index), *values.shape[1:]), values.dtype)
    for chunk in spool.chunks(len(index), rows, values):
        rows[chunk] = values[index[chunk]]
    return rows


def _select_pairs(values: Float, frames: Index, *, for_repeats: Float | float) -> Float:
    """Return the value of the pair that leads into each selected frame but the first, or `for_repeats`."""
    is_new = np.diff(frames) > 0
    selected = np.full((len(is_new), *values.shape[1:]), for_repeats, np.float64)
    selected[is_new] = values[frames[1:][is_new] - 1]
    return selected
