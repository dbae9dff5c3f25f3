"""Remove the corners that do not belong to the scene: those on overlays, and those that the user excludes."""

from __future__ import annotations

from collections import deque
from dataclasses import replace
from functools import reduce

import cv2
import numpy as np

from stabilize.core import FrameGeometry
from stabilize.geometry.coherence import BLOCK_PX
from stabilize.geometry.frame_rate import REFERENCE_INTERVAL_S, RateMeter
from stabilize.motion.layers.overlays import Mask, OverlayDetector, overlay_regions
from stabilize.motion.layers.regions import excluded_blocks
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.sources import PointMatches
from stabilize.motion.tracking.corners import Corners
from stabilize.motion.tracking.view import CellHider, MaskReason, View
from stabilize.settings import MotionConfig


class SceneFilter:
    """Passes views on with only the scene's corners and matches, `look_ahead` frames late.

    The delay lets an overlay be masked from its first frame on. It grows with the frame rate, for which `tick_s` is
    the time base in seconds. Raises like `regions.excluded_blocks`.
    """

    def __init__(
        self,
        geometry: FrameGeometry,
        size: tuple[int, int],
        config: MotionConfig,
        look_ahead: int,
        parameters: MotionParameters = PARAMETERS,
        *,
        tick_s: float = REFERENCE_INTERVAL_S,
    ) -> None:
        self._rate = RateMeter(tick_s)
        self._parameters = parameters
        detects = config.overlays == "auto"
        self.look_ahead = self._reference_look_ahead = look_ahead if detects else 0
        self._detector = OverlayDetector(geometry.lies_on_its_side, parameters) if detects else None
        self._excluded = excluded_blocks(geometry, size, config, parameters)
        self._waiting: deque[tuple[View, Mask]] = deque()
        self._before: Corners | None = None
        self._regions, self._overlays = CellHider(MaskReason.REGION), CellHider(MaskReason.OVERLAY)
        self._latest: deque[Mask] = deque(maxlen=parameters.overlays.reported_masks_min)
        self._lasting = 0.0
        self._beside: tuple[Corners, Mask] | None = None  # the last view's corners, and its cells with an overlay

    def push(self, view: View) -> list[View]:
        """The views that are decided now. Each view but the first must have its matches."""
        if self._excluded is not None:  # first, so that what the user excludes cannot make the rest an overlay
            view = self._regions.hide(view, _cells_in(view.corners, self._excluded))
        if self._detector is None:
            return [view]
        stride = round(self._rate.push(view.pts))
        self.look_ahead = self._reference_look_ahead * stride
        before, self._before = self._before, view.corners
        if view.is_cut:
            decided, before = self.finish(), None  # the overlays of one shot say nothing of the next
        else:
            decided = []
        if view.is_cut or not view.is_duplicate:  # a copy stops all traffic at once, which would pass for shake
            self._count(self._detector.push(view.picture.gray, before, _world_matches(before, view), stride))
        self._waiting.append((view, self._latest[-1]))
        return decided + [self._next() for _ in range(len(self._waiting) - self.look_ahead)]

    def finish(self) -> list[View]:
        """The rest, at the end of the video or of a shot."""
        return [self._next() for _ in range(len(self._waiting))]

    def _next(self) -> View:
        masks = [mask for mask in {id(mask): mask for _, mask in self._waiting}.values() if mask.any()]
        view, _ = self._waiting.popleft()
        view = replace(view, overlay=self._lasting)
        cells = _cells_in(view.corners, reduce(np.logical_or, masks)) if masks else None
        view = self._overlays.hide(view, cells)
        beside, self._beside = self._beside, None if cells is None or not cells.any() else (view.corners, cells)
        if beside is None or view.matches is None:
            return view
        is_held = _held(*beside, view.matches, self._parameters)
        return replace(view, matches=replace(view.matches, weight=view.matches.weight * ~is_held))

    def _count(self, mask: Mask) -> None:
        """Update the fraction of the frame that has been an overlay in each of the latest masks."""
        if not self._latest or mask is not self._latest[-1]:
            self._latest.append(mask)
            lasting = reduce(np.logical_and, self._latest)
            regions = overlay_regions(lasting, self._parameters) if lasting.any() else []
            self._lasting = sum(area for *_, area in regions) / mask.size


def _world_matches(before: Corners | None, view: View) -> PointMatches | None:
    """Return the view's matches without those on other layers: only a moving world can show that something is fixed."""
    if before is None or view.matches is None or view.assignment is None:
        return view.matches
    return replace(view.matches, weight=view.matches.weight * (1 + view.assignment.evidence[before.cell]).clip(0, 1))


def _held(corners: Corners, cells: Mask, matches: PointMatches, parameters: MotionParameters) -> Mask:
    """Return which matches stand still because their coarse window shows one of the overlay's cells (rows * cols,)."""
    distance = cv2.distanceTransform((~cells).reshape(corners.grid).astype(np.uint8), cv2.DIST_L2, 3).ravel()
    # Overlapping windows share their weight, so the window of a match covers about 1 / weight cells.
    shows_overlay = 2 * matches.weight * distance[corners.cell] ** 2 < 1
    return np.asarray(shows_overlay & (np.hypot(*(matches.points - corners.points).T) < parameters.inlier_px / 2))


def _cells_in(corners: Corners, blocks: Mask) -> Mask:
    """The cells (rows * cols,) whose corner, or else whose centre, lies in one of the blocks."""
    rows, cols = corners.grid
    points_px = (np.indices((rows, cols))[::-1].reshape(2, -1).T + 0.5) * corners.size / (cols, rows)
    points_px[corners.cell] = corners.points
    col, row = np.minimum(points_px.astype(np.intp) // BLOCK_PX, np.array(blocks.shape[::-1]) - 1).T
    return np.asarray(blocks[row, col])
