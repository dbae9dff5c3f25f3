"""Record the optical flow of an analysis, colour it, and write it as .flo files.

The colours and the file format are those of the Middlebury benchmark (Baker et al. 2011, "A Database and Evaluation
Methodology for Optical Flow").
"""

import struct
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float32, UInt8
from stabilize.errors import file_errors
from stabilize.files.writing import write_bytes
from stabilize.inspection.sphere_tracks import equirect_flow, equirect_tracks
from stabilize.inspection.store import ArrayStore
from stabilize.inspection.viewport import upright_image, upright_vectors
from stabilize.motion.observer import TrackedPoints
from stabilize.motion.sources import DenseField
from stabilize.runtime.interpolation import interpolate_columns
from stabilize.video.decode.trim import frame_number
from stabilize.video.probe import VideoInfo

# The wheel has 55 hues. These are the positions of red, yellow, green, cyan, blue, magenta, and red again.
WHEEL_POSITIONS = (0, 15, 21, 25, 36, 49, 55)
WHEEL_COLOURS = ((1, 0, 0), (1, 1, 0), (0, 1, 0), (0, 1, 1), (0, 0, 1), (1, 0, 1), (1, 0, 0))
OUT_OF_RANGE_BRIGHTNESS = 0.75
TABLE_STEPS = 256  # of the colour table, along the direction and along the length
FLO_TAG = b"PIEH"
FLO_UNKNOWN = 1e10  # readers take components above 1e9 for unknown flow
STORED_LONG_SIDE_PX = 320  # of the dense flow that is kept for the panel
RANGE_QUANTILE = 0.9  # of the vectors of a frame, and then of the frames, that lie within the colour range
RANGE_UNITS_MIN = 1 / 320  # 1 px of 640, so that the noise of a still camera stays pale


@cache
def _colour_table() -> UInt8:
    """Return the colours (length, direction, 3). The last row is for vectors that are out of range."""
    position = np.linspace(0, WHEEL_POSITIONS[-1] - 1, TABLE_STEPS + 1)
    hue = interpolate_columns(position, np.array(WHEEL_POSITIONS), np.array(WHEEL_COLOURS))
    saturation = np.linspace(0, 1, TABLE_STEPS + 1)[:, None, None]
    colours = np.vstack([1 - saturation * (1 - hue), OUT_OF_RANGE_BRIGHTNESS * hue[None]])
    return np.asarray(np.rint(255 * colours), np.uint8)


def flow_colours(flow: Float32) -> UInt8:
    """Return the RGB colours (rows, cols, 3) of flow (rows, cols, 2), in which a length of 1 is fully saturated."""
    x, y = (np.ascontiguousarray(flow[..., axis], np.float32) for axis in (0, 1))
    length, direction = cv2.cartToPolar(x, y)
    col = direction * np.float32(TABLE_STEPS / (2 * np.pi))
    row = np.minimum(length * np.float32(TABLE_STEPS), np.float32(TABLE_STEPS + 1))
    return np.asarray(cv2.remap(_colour_table(), col, row, cv2.INTER_NEAREST), np.uint8)


def flo_bytes(tracked: TrackedPoints, dense: DenseField | None, rotation: int | None) -> bytes:
    """Return the .flo file of a pair: upright, at the analysis size, and unknown between the points of sparse flow."""
    width, height = tracked.corners.size
    if dense is None:
        is_found = tracked.matches.weight > 0
        start = tracked.corners.points[is_found]
        col, row = np.rint(start).astype(np.intp).clip(0, (width - 1, height - 1)).T
        flow = np.full((height, width, 2), FLO_UNKNOWN, np.float32)
        flow[row, col] = upright_vectors(tracked.matches.points[is_found] - start, rotation)
    else:
        flow = upright_vectors(cv2.resize(np.asarray(dense.flow, np.float32), (width, height)), rotation)
    upright = upright_image(flow, rotation)
    return FLO_TAG + struct.pack("<ii", upright.shape[1], upright.shape[0]) + upright.astype("<f4").tobytes()


@dataclass(frozen=True, slots=True)
class FrameFlow:
    """The flow from a frame to the next, in the unit frame."""

    vectors: Float32
    """(rows, cols, 2) over the active area for dense flow; (k, 2) for sparse flow."""
    points: Float32 | None = None
    """(k, 2) where sparse vectors start."""


class FlowRecorder:
    """Keeps the flow of an analysis in a temporary file.

    Args:
        video: The analysed video.
        keeps: Selects by their timestamp the frames whose flow will be shown.
        folder: Where to write a .flo file for each pair; None writes none.
        overwrite: Whether those files may be replaced.
    """

    def __init__(self, video: VideoInfo, keeps: Callable[[int], bool], folder: Path | None, overwrite: bool) -> None:
        self._video, self._keeps, self._folder, self._overwrite = video, keeps, folder, overwrite
        self._store = ArrayStore()
        self._lengths_unit: list[float] = []
        self._first_number = 0
        self.file_count = 0
        """Number of .flo files written so far."""

    def close(self) -> None:
        """Remove the temporary file."""
        self._store.close()

    def add(self, tracked: TrackedPoints, dense: DenseField | None) -> None:
        """Record the next pair. This is the `on_flow` callback of `pipeline.analysis.measure`."""
        if (geometry := self._video.geometry).is_sphere:
            is_needed = self._folder is not None or self._keeps(tracked.pts)
            dense = equirect_flow(tracked, dense, geometry) if dense is not None and is_needed else None
            tracked = equirect_tracks(tracked, geometry)
        if not self._lengths_unit:
            self._first_number = frame_number(self._video, tracked.pts)
        if self._folder is not None:
            file = self._folder / f"{self._first_number + len(self._lengths_unit):06d}.flo"
            with file_errors():
                write_bytes(file, flo_bytes(tracked, dense, self._video.rotation), overwrite=self._overwrite)
            self.file_count += 1
        corners, is_found = tracked.corners, tracked.matches.weight > 0
        units_per_px = 2 / max(corners.size)
        vectors = (tracked.matches.points - corners.points)[is_found] * units_per_px
        lengths = np.sort(np.hypot(*vectors.T))
        self._lengths_unit.append(float(lengths[int(RANGE_QUANTILE * len(lengths))]) if len(lengths) else 0.0)
        if not self._keeps(tracked.pts):
            return
        if dense is None:
            arrays: list[NDArray[np.floating]] = [vectors, corners.to_unit(corners.points)[is_found]]
        else:
            scale = min(STORED_LONG_SIDE_PX / max(corners.size), 1)
            size = [max(round(side * scale), 1) for side in corners.size]
            small = cv2.resize(np.asarray(dense.flow, np.float32), size, interpolation=cv2.INTER_AREA)
            arrays = [np.nan_to_num(small * units_per_px).clip(-2, 2)]
        self._store.put(tracked.pts, [array.astype(np.float16) for array in arrays])

    def flow(self, pts: int) -> FrameFlow | None:
        """Return the flow from the frame with this timestamp, or None if there is none."""
        arrays = self._store.get(pts)
        return None if arrays is None else FrameFlow(*(array.astype(np.float32) for array in arrays))

    def range_unit(self) -> float:
        """Return the length of flow that gets a fully saturated colour, which is the same for the whole clip."""
        return max(float(np.quantile(self._lengths_unit or [0.0], RANGE_QUANTILE)), RANGE_UNITS_MIN)
