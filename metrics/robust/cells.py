"""Track one corner in each cell of a grid, so that a part of the frame counts by its area and not by its contrast."""

from dataclasses import dataclass
from functools import lru_cache

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.opencv import cv2
from stabilize.metrics.robust.fidelity import BLACK_MAX
from stabilize.metrics.robust.motion import (
    FORWARD_BACKWARD_MAX_PX,
    LK_WINDOW_PX,
    MIN_INLIERS,
    Mask,
    Points,
    forward_backward_px,
)
from stabilize.metrics.robust.repetition import track_unambiguously
from stabilize.metrics.video import Gray

CELL_COUNT, CELL_MIN_PX = 220, 12  # A frame of 640x360 has cells of 32 px.
EDGE_PX = 6  # Closer to the frame's edge, much of a tracking window lies outside the frame.
WEAK_CORNER = 2e-5  # the strength (`cv2.cornerMinEigenVal`) at which a corner has half its confidence
# Noise makes corners too, which stay where they are. Per squared grey level by which their windows differ, they have
# a third of this strength, and real corners usually over ten times as much.
NOISE_CORNER = 1.2e-5
RATIO_MAX = 2.0  # A track has half its confidence at the limit of noise or error, and is lost at this multiple.
# The edge of a black border moves with the warp and not with the scene. In a night scene, all corners get this factor.
NEXT_TO_BLACK_FACTOR = 0.05
# An encoder does not code the motion of faint detail: it copies the blocks, whose corners then stand still however the
# camera moves. With H.264 at CRF 23 to 38, such corners have a contrast of up to 6 grey levels, which is this strength.
FAINT_CORNER = 4e-4
FROZEN_PX, FROZEN_FRACTION_MAX = 0.2, 0.3  # Tracks are frozen if so many of them move less than this.

type CellTracks = NDArray[np.float16]
"""(..., cells, 5): x, y, dx and dy in px, and a confidence from 0 to 1. A lost track has a confidence of 0."""


@dataclass(frozen=True)
class Corners:
    """The strongest corner of each cell of a frame."""

    points: Points
    """(cells, 2) in px."""
    confidence: NDArray[np.float32]
    """(cells,) from 0, for a cell without texture, to 1."""
    strength: NDArray[np.float32]
    """(cells,) as of `cv2.cornerMinEigenVal`."""

    @property
    def reliable(self) -> Points:
        """The better corners, for fits that take no weights."""
        return self.points[_is_reliable(self.confidence)]


def detect_corners(gray: Gray, excluded: Mask | None = None) -> Corners:
    """Find the corners outside the `excluded` pixels. The cells depend only on that mask and the frame's size."""
    half = cv2.pyrDown(gray)
    grid = _cell_grid(half.shape, None if excluded is None else excluded[::2, ::2].tobytes())
    strength = cv2.cornerMinEigenVal(half, 3)
    strength *= grid.allowed
    preference, is_next_to_black = strength, np.zeros(half.shape, bool)
    if (without_specks := cv2.dilate(half, None)).min() <= BLACK_MAX:
        is_next_to_black = cv2.erode(without_specks, np.ones((LK_WINDOW_PX[0] // 2 + 5,) * 2)) <= BLACK_MAX
        preference = np.where(is_next_to_black, NEXT_TO_BLACK_FACTOR**2 * strength, strength)

    best = _split_into_cells(preference, grid.side_px).argmax(axis=2)[grid.is_used]
    y, x = grid.origins_px + np.divmod(best, grid.side_px)
    texture = np.maximum(strength[y, x], 0)
    confidence = texture / (texture + WEAK_CORNER) * np.where(is_next_to_black[y, x], NEXT_TO_BLACK_FACTOR, 1)
    confidence[texture < WEAK_CORNER / 20] = 0
    return Corners(2 * np.column_stack([x, y]).astype(np.float32), confidence.astype(np.float32), texture)


@dataclass(frozen=True)
class _CellGrid:
    """The cells of an image, which are the same for all frames of a video."""

    allowed: NDArray[np.float32]
    """(H, W): 1 where a corner may lie, and 0 elsewhere."""
    side_px: int
    is_used: Mask
    """(rows, columns): whether a cell has an allowed pixel."""
    origins_px: NDArray[np.intp]
    """(2, used cells): y and x of their top left pixels."""


@lru_cache(maxsize=4)
def _cell_grid(shape: tuple[int, int], excluded: bytes | None) -> _CellGrid:
    """Divide a frame at half size into cells. The mask comes as bytes, because an array cannot be a cache key."""
    allowed, inner = np.zeros(shape, bool), (slice(EDGE_PX // 2, -EDGE_PX // 2),) * 2
    allowed[inner] = True if excluded is None else ~np.frombuffer(excluded, bool).reshape(shape)[inner]
    side = max(round(np.sqrt(np.count_nonzero(allowed) / CELL_COUNT)), CELL_MIN_PX // 2)
    is_used = np.asarray(_split_into_cells(allowed, side).any(axis=2))
    origins = np.mod(shape, side) // 2 + side * np.argwhere(is_used)
    return _CellGrid(allowed.astype(np.float32), side, is_used, origins.T)


def _split_into_cells(image: NDArray[np.generic], side: int) -> NDArray[np.generic]:
    """Return the pixels (rows, columns, side * side) of the largest centred grid of square cells."""
    (rows, columns), (top, left) = np.floor_divide(image.shape, side), np.mod(image.shape, side) // 2
    grid = image[top : top + rows * side, left : left + columns * side]
    return grid.reshape(rows, side, columns, side).swapaxes(1, 2).reshape(rows, columns, side * side)


def track_cells(prev: Gray, following: Gray, corners: Corners) -> CellTracks:
    """Track the corners of `prev` into the following frame."""
    tracks = np.zeros((len(corners.points), 5), np.float16)
    tracks[:, :2] = corners.points
    is_textured = corners.confidence > 0
    start = corners.points[is_textured]
    end, difference = track_unambiguously(prev, following, start)
    noise_ratio = NOISE_CORNER * difference**2 / corners.strength[is_textured]
    error_ratio = forward_backward_px(prev, following, start, end) / FORWARD_BACKWARD_MAX_PX
    is_found = np.maximum(noise_ratio, error_ratio) < RATIO_MAX
    tracks[is_textured, 2:4] = np.where(is_found[:, None], end - start, 0)
    tracks[is_textured, 4] = is_found * corners.confidence[is_textured] / (1 + noise_ratio**4 + error_ratio**4)
    tracks[_may_be_frozen(tracks, corners), 4] = 0
    return tracks


def _may_be_frozen(tracks: CellTracks, corners: Corners) -> Mask:
    """Select the faint tracks if many of them stand still, and too few clear ones could outvote them.

    Those that move are selected too, because their windows reach into the copied blocks.
    """
    is_found, is_clear = tracks[:, 4] > 0, corners.strength >= FAINT_CORNER
    is_faint = is_found & ~is_clear
    is_still = np.hypot(tracks[:, 2], tracks[:, 3]) < FROZEN_PX
    has_evidence = np.count_nonzero(is_found & is_clear) >= MIN_INLIERS
    is_frozen = np.count_nonzero(is_faint & is_still) > FROZEN_FRACTION_MAX * np.count_nonzero(is_faint)
    return np.asarray(is_faint & (is_frozen and not has_evidence))


def confident_tracks(tracks: CellTracks) -> tuple[Points, Points]:
    """Return the start and end points of the better tracks of one frame pair, for fits that take no weights."""
    good = tracks[_is_reliable(tracks[:, 4])].astype(np.float32)
    return good[:, :2].copy(), good[:, :2] + good[:, 2:4]


def _is_reliable(confidence: NDArray[np.floating]) -> Mask:
    """The limit is relative, because all corners of a dim or blurred frame are weak."""
    mean = confidence.sum() / max(np.count_nonzero(confidence), 1)
    return np.asarray(confidence > mean / 3)
