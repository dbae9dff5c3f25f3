"""The tracks of each frame with the layer that the motion estimator gave them, as plain data.

```python
with TrackRecorder(geometry) as recorder:
    motion, _ = measure(info, config, on_pair=recorder.add)
    tracks = recorder.tracks(motion, 12)
```
"""

from dataclasses import dataclass
from enum import IntEnum
from typing import Self

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float32, FrameGeometry, Motion, UInt8
from stabilize.geometry.grid import cells_of, sample
from stabilize.inspection.sphere_tracks import equirect_tracks
from stabilize.inspection.store import ArrayStore
from stabilize.motion.fitting.models import transfer
from stabilize.motion.layers.subject import is_fixed_to_frame
from stabilize.motion.observation import FrameMotion
from stabilize.motion.parameters import PARAMETERS
from stabilize.motion.tracking.view import RIDER_MAX, MaskReason

INLIER_AGREEMENT_MIN = 0.5
SUBJECT_COVER_MIN = 128  # half of a cell, in the units of `Subject.cover`


class Layer(IntEnum):
    """What the estimator takes a track for."""

    SCENE = 0
    SUBJECT = 1
    MOVING = 2
    FIXED = 3
    IGNORED = 4


LAYER_NAMES = {
    Layer.SCENE: "scene",
    Layer.SUBJECT: "subject",
    Layer.MOVING: "moving",
    Layer.FIXED: "fixed to the frame",
    Layer.IGNORED: "ignored",
}
LAYER_COLOURS = {
    Layer.SCENE: (40, 230, 130),
    Layer.SUBJECT: (255, 90, 235),
    Layer.MOVING: (255, 160, 20),
    Layer.FIXED: (70, 160, 255),
    Layer.IGNORED: (200, 200, 200),
}
"""(red, green, blue) from 0 to 255."""
MASK_LAYERS = {MaskReason.REGION: Layer.IGNORED, MaskReason.DRIFT: Layer.MOVING}
"""The layer of the tracks under each kind of mask."""


@dataclass(frozen=True, slots=True)
class FrameTracks:
    """The k tracks from one frame into the next. Coordinates are in the unit frame (`FrameGeometry`)."""

    prev_unit: Float32
    """(k, 2) positions in this frame."""
    next_unit: Float32
    """(k, 2) positions in the next frame."""
    residual_unit: Float32
    """(k, 2) the part of each displacement that the homography and the mesh do not explain."""
    layer: UInt8
    """(k,) `Layer` of each track."""
    is_inlier: NDArray[np.bool_]
    """(k,) whether each track agrees with the camera fit."""
    mask: UInt8
    """(rows, cols) `MaskReason` of each cell of the tracking grid, which spans the active area; 0 if not masked."""


class TrackRecorder:
    """Keeps the tracks of an analysis in a temporary file. Other threads may read while it records.

    Args:
        geometry: Geometry of the analysed frames.
    """

    def __init__(self, geometry: FrameGeometry) -> None:
        self._geometry = geometry
        self._store = ArrayStore()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Remove the temporary file."""
        self._store.close()

    def add(self, frame: FrameMotion) -> None:
        """Record the pair that ends with a frame. This is the `on_pair` callback of `pipeline.analysis.measure`."""
        tracked, fit, motion = frame.tracked, frame.fit, frame.motion
        if tracked is None or fit is None or motion is None:
            return
        rotated = None
        if self._geometry.is_sphere:
            rotated = equirect_tracks(tracked, self._geometry, motion.H_next_prev).matches.points
            tracked = equirect_tracks(tracked, self._geometry)
        corners, is_found = tracked.corners, tracked.matches.weight > 0
        prev, next_ = (corners.to_unit(points)[is_found] for points in (corners.points, tracked.matches.points))
        if rotated is None:
            local_motion = sample(motion.mesh[None], prev[None], self._geometry.half_extent)[0]
            residual = next_ - transfer(motion.H_next_prev, prev) - local_motion
        else:
            residual = next_ - corners.to_unit(rotated)[is_found]

        cell_count = corners.grid[0] * corners.grid[1]
        cell_layer = np.full(cell_count, Layer.IGNORED, np.uint8)
        cell_layer[fit.cell] = np.where(fit.background >= PARAMETERS.background_min, Layer.SCENE, Layer.MOVING)
        if fit.assignment is not None:
            cell_layer[fit.assignment.rider >= RIDER_MAX] = Layer.FIXED
        cell_is_inlier = np.zeros(cell_count, bool)
        cell_is_inlier[fit.cell] = fit.agreement >= INLIER_AGREEMENT_MIN
        mask = np.zeros(cell_count, np.uint8)
        for reason, cells in reversed(fit.masks):  # the mask that was applied first wins
            mask[cells], cell_layer[cells] = reason, MASK_LAYERS[reason]

        cell = corners.cell[is_found]
        layer, is_inlier = cell_layer[cell], cell_is_inlier[cell]
        is_fixed = is_fixed_to_frame(np.hypot(*(next_ - prev).T), np.hypot(*residual.T), PARAMETERS)
        layer[is_fixed & (layer == Layer.MOVING) & (mask[cell] == 0)] = Layer.FIXED
        vectors = np.array([prev, next_, residual], np.float32)
        self._store.put(tracked.pts, [vectors, layer, is_inlier, mask.reshape(corners.grid)])

    def tracks(self, motion: Motion, index: int) -> FrameTracks | None:
        """Return the tracks from a frame into the next; None for the last frame of a shot, or before a duplicate.

        `motion` is the result of the recorded analysis. It supplies the subject, which is confirmed only in hindsight.
        """
        arrays = self._store.get(int(motion.timeline.pts[index]))
        if arrays is None:
            return None
        (prev, next_, residual), layer, is_inlier, mask = arrays
        if (cells := subject_cells(motion, index)) is not None:
            is_covered = cells[cells_of(prev, cells.shape, self._geometry.half_extent)]
            is_off_scene = (layer == Layer.MOVING) | ((layer == Layer.SCENE) & ~is_inlier)
            layer = np.where(is_covered & is_off_scene, Layer.SUBJECT, layer).astype(np.uint8)
        return FrameTracks(prev, next_, residual, layer, is_inlier, mask)


def subject_cells(motion: Motion, index: int) -> NDArray[np.bool_] | None:
    """Return which cells (rows, cols) of the mesh show the subject in a frame; None if it has no outline there."""
    subject = motion.subject
    if subject is None or subject.cover is None or subject.share[index] == 0:
        return None
    return np.asarray(subject.cover[index] >= SUBJECT_COVER_MIN)
