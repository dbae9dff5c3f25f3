"""Sum up the crop and the steadiness of live video, in constant memory.

As in `path.residual`, the warps are applied to the tracked matches. The solver's own poses would hide its errors.
"""

from __future__ import annotations

import numpy as np

from stabilize.core import MATCH_PARTS, Float, PairStatus
from stabilize.geometry.grid import cells_of
from stabilize.geometry.visual_motion import apply_homographies
from stabilize.motion.observation import FrameMotion
from stabilize.path.measure import area_fractions
from stabilize.path.residual import PROBE_POSITIONS, PROBES_MIN, trace_to_source
from stabilize.path.similarity import SimilarityPath

ACCELERATION_MIN = 2e-4  # in units per frame squared; an input with less is steady, and a ratio says nothing
TRACKED_FRACTION_MIN = 0.5  # of the frames, below which their acceleration does not describe the video


class Steadiness:
    """Compares the acceleration of tracked points in the output with that in the input."""

    def __init__(self) -> None:
        self._frames = self._compared = 0
        self._area, self._accelerations = 0.0, np.zeros(2)  # sums; the latter of the input and the output
        self._source: Float | None = None  # (k, 2) where the last output frame has taken its probes from
        self._velocities: Float | None = None  # (2, k, 2) of the probes into that frame, in the input and the output

    @property
    def cropping_ratio(self) -> float | None:
        """The mean retained fraction of the frame's area; None before the first frame."""
        return self._area / self._frames if self._frames else None

    @property
    def acceleration_ratio(self) -> float | None:
        """The mean acceleration in the output over that in the input; None if that is steady or mostly untracked."""
        before, after = self._accelerations
        is_known = self._compared > TRACKED_FRACTION_MIN * self._frames and before > self._compared * ACCELERATION_MIN
        return float(after / before) if is_known else None

    def add(self, path: SimilarityPath, frame: FrameMotion) -> None:
        """Count a frame, given the path of that frame alone."""
        self._frames, self._area = self._frames + 1, self._area + float(area_fractions(path)[0])
        pair, previous, earlier = frame.motion, self._source, self._velocities
        self._source = self._velocities = None
        if pair is None or pair.status != PairStatus.OK or frame.match_residual is None:
            return
        source = self._source = trace_to_source(path, slice(0, 1), PROBE_POSITIONS)[1][0]
        if previous is None:
            return
        row, col = cells_of(previous, MATCH_PARTS, path.geometry.half_extent)
        arrived = apply_homographies(pair.H_next_prev[None], previous)[0] + frame.match_residual[row, col]
        self._velocities = np.array([arrived - previous, (arrived - source) / path.width_share[0]])
        if earlier is not None:
            lengths = np.linalg.norm(self._velocities - earlier, axis=-1)
            lengths = np.sort(lengths[:, np.isfinite(lengths[0])])  # a part of the frame may have no matches
            if lengths.shape[1] >= PROBES_MIN:
                self._accelerations += lengths[:, lengths.shape[1] // 2]
                self._compared += 1
