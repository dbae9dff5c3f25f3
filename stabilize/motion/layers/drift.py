"""For a camera that is meant to stand still: tell the ground from clouds or water that drift across it.

No pair of frames shows which of two layers is the ground, and a slow drift is below the threshold of any robust fit.
Over seconds both become plain. The flow of each cell is split into the camera's motion in each pair and a constant
velocity of the cell. Shake averages out, so the ground is the rigid layer that gets nowhere. Cells that move steadily
against it are hidden from the motion estimate. People and hand-held objects do not move steadily, and a camera that
travels sees a continuum of parallax instead of a rigid ground: in both cases nothing is hidden.
"""

import logging
from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float, Float32
from stabilize.geometry.frame_rate import REFERENCE_INTERVAL_S, RateMeter
from stabilize.geometry.similarity import Complex, complex_points, real_points
from stabilize.geometry.smoothing import gaussian_mean
from stabilize.motion.fitting.models import errors, robust_weight
from stabilize.motion.layers.model import Index
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.sources import PointMatches
from stabilize.motion.tracking.corners import Corners
from stabilize.motion.tracking.view import CellHider, Mask, MaskReason, View

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class CellFlow:
    """The matches of one pair by cell, as complex pixel coordinates."""

    point: Complex
    """(cells,) where the corner is; 0 without one."""
    flow: Complex
    """(cells,) how far it moves; 0 without a match."""
    strength: Float32
    """(cells,) of the corner; 0 without a match."""

    @classmethod
    def of(cls, corners: Corners, matches: PointMatches, parameters: MotionParameters = PARAMETERS) -> CellFlow:
        """From the corners of a frame and their matches in the next one."""
        cells, found = corners.grid[0] * corners.grid[1], matches.weight >= parameters.tracking.weight_min
        point, flow, strength = np.zeros(cells, complex), np.zeros(cells, complex), np.zeros(cells, np.float32)
        cell = corners.cell[found]
        point[cell] = complex_points(corners.points)[found]
        flow[cell] = complex_points(matches.points - corners.points)[found]
        strength[cell] = corners.strength[found]
        return cls(point, flow, strength)


class DriftFilter:
    """Passes views on without the corners and matches of drifting cells, at most `look_ahead` frames late.

    That number and the window grow with the frame rate, for which `tick_s` is the time base in seconds.
    """

    def __init__(
        self, look_ahead: int, parameters: MotionParameters = PARAMETERS, *, tick_s: float = REFERENCE_INTERVAL_S
    ) -> None:
        self._parameters = parameters
        self._rate = RateMeter(tick_s)
        self.look_ahead = self._reference_look_ahead = look_ahead
        self._waiting: deque[View] = deque()
        self._window: deque[CellFlow] = deque()
        self._undecided = 0  # pairs since the last decision
        self._before: Corners | None = None
        self._drifting: Mask | None = None
        self._hider = CellHider(MaskReason.DRIFT)

    def push(self, view: View) -> list[View]:
        """The views that are decided now. Each view but the first must have its matches."""
        decided = []
        if self._before is not None and view.matches is not None:
            if view.is_cut:
                decided = self.finish()
            else:
                self._window.append(CellFlow.of(self._before, view.matches, self._parameters))
                self._undecided += 1
        self._before = view.corners
        self._waiting.append(view)
        thresholds = self._parameters.drift
        rate_factor = min(self._rate.push(view.pts), thresholds.rate_factor_max)
        self.look_ahead = round(self._reference_look_ahead * rate_factor)
        while len(self._window) > thresholds.window_pairs * rate_factor:
            self._window.popleft()
        while len(self._waiting) > self.look_ahead:
            if self._undecided >= thresholds.update_pairs * rate_factor:
                self._decide()
            decided.append(self._next())
        return decided

    def finish(self) -> list[View]:
        """The rest, at the end of the video or of a view."""
        if self._waiting:
            self._decide()
        decided = [self._next() for _ in range(len(self._waiting))]
        self._window.clear()
        self._drifting, self._undecided = None, 0
        return decided

    def _decide(self) -> None:
        self._drifting = drifting_cells(self._window, self._waiting[0].corners, self._parameters)
        self._undecided = 0
        if self._drifting is not None:
            logger.debug("PTS %d: masking %d cells that drift steadily", self._waiting[0].pts, self._drifting.sum())

    def _next(self) -> View:
        return self._hider.hide(self._waiting.popleft(), self._drifting)


@dataclass(frozen=True, slots=True)
class _Trends:
    """How the k cells with enough matches move over a window, px."""

    cell: Index
    """(k,) as in `Corners`."""
    start: Float
    """(k, 2) each cell's mean corner."""
    end: Float
    """(k, 2) where a straight line through its path leads."""
    wander_px: Float
    """(k,) RMS distance of each cell's own path from that line, without the camera's shake."""
    contrast: Float
    """(k,) of its corners, in proportion to gray levels."""
    sigma_px: float
    """The trend that the camera's unsteadiness alone may show."""
    tolerance_px: float
    """Cells whose trends differ by less move together."""


def drifting_cells(
    window: Sequence[CellFlow], corners: Corners, parameters: MotionParameters = PARAMETERS
) -> Mask | None:
    """The cells (rows * cols,) of the grid of `corners` that drift across the ground in consecutive pairs, and those
    around them; None where no large part does.
    """
    thresholds = parameters.drift
    least = max(thresholds.layer_fraction_min * corners.visible_cells, parameters.support_min)
    trends = _trends(window, corners, least, parameters) if len(window) >= thresholds.window_pairs_min else None
    if trends is None:
        return None
    layers = [
        layer for layer in _layers(trends, least, parameters) if _spans(trends.cell[layer[0]], corners.grid, parameters)
    ]
    if not layers:
        return None
    ground, drift_px = max(layers, key=lambda layer: _log_odds(trends, layer[0]))
    trend_px = _trend_px(trends, ground)
    least_px = trends.tolerance_px + thresholds.parallax_ratio * np.hypot(trend_px, trends.sigma_px)
    drifts = (drift_px > least_px) & (trends.wander_px < thresholds.wander_max * drift_px)
    if drifts.sum() < least or trend_px > thresholds.travel_sigmas * trends.sigma_px:
        return None
    noise_px = max(thresholds.noise_px * np.sqrt(len(window)), thresholds.bias_px * len(window))
    if np.median(drift_px[ground]) > noise_px + thresholds.ground_deformation_max * np.median(drift_px[drifts]):
        return None  # one slice of a scene in depth that the camera moves through
    to_ground, to_drift = (_distance_cells(trends.cell[cells], corners.grid) for cells in (ground, drifts))
    hidden = to_drift <= np.maximum(to_ground, 1)  # shake moves the horizon into the next cell
    return hidden if np.count_nonzero(~hidden[trends.cell[ground]]) >= least / 2 else None


def _trends(window: Sequence[CellFlow], corners: Corners, least: float, parameters: MotionParameters) -> _Trends | None:
    """None where fewer than `least` cells have enough matches."""
    thresholds = parameters.drift
    strength = np.array([pair.strength for pair in window])
    cell = np.flatnonzero((strength > 0).mean(axis=0) >= thresholds.measured_fraction_min)
    if len(cell) < least:
        return None
    point, flow = (np.array([getattr(pair, name)[cell] for pair in window]) for name in ("point", "flow"))
    measured = strength[:, cell] > 0
    place = point.sum(axis=0) / measured.sum(axis=0)
    centre = place.mean()
    turn, shift, velocity = _split(point - centre, flow, measured, parameters)
    own = (flow - turn[:, None] * (point - centre) - shift[:, None] - velocity) * measured
    path = _about_line(np.cumsum(shift)[:, None])
    slow = gaussian_mean(real_points(path), len(window) / 10)
    # With parabolic weights, the mean of the steps is the slope of the least-squares line through the path.
    weight = np.arange(1, len(window) + 1) * np.arange(len(window), 0, -1)
    mean_turn, mean_shift = (np.average(steps, weights=weight) for steps in (turn, shift))
    # The median is biased on a slope. Under a rotating sky, the ground's velocities have one, but its trends do not.
    trend = len(window) * _local_median(velocity + mean_turn * (place - centre) + mean_shift, cell, corners.grid)
    spread_px = np.quantile(np.abs(trend - trend.mean()), 0.9)
    wander_px = np.sqrt(np.mean(np.abs(_about_line(np.cumsum(own, axis=0))) ** 2, axis=0))
    noise_px = thresholds.trend_per_wander * np.median(wander_px)
    return _Trends(
        cell,
        real_points(np.asarray(place, np.complex128)),
        real_points(place + trend),
        wander_px,
        np.sqrt(strength[:, cell].sum(axis=0) / measured.sum(axis=0)),
        float(np.hypot(thresholds.trend_per_wander * np.sqrt(np.mean(slow**2)), thresholds.drift_min_px / 2)),
        float(max(thresholds.drift_min_px, thresholds.spread_tolerance * spread_px, 2 * noise_px)),
    )


def _split(
    point: Complex, flow: Complex, measured: Mask, parameters: MotionParameters
) -> tuple[Complex, Complex, Complex]:
    """Fit flow (m, k) = turn (m,) * point + shift (m,) + velocity (k,) by alternating, reweighted least squares."""
    velocity, weight = np.zeros(flow.shape[1], complex), measured + 1e-9
    for scale_px in parameters.drift.fit_scales_px:
        common, total = flow - velocity, weight.sum(axis=1)
        centre, shift = ((weight * values).sum(axis=1) / total for values in (point, common))
        lever = point - centre[:, None]
        turn = (weight * lever.conj() * common).sum(axis=1) / ((weight * np.abs(lever) ** 2).sum(axis=1) + 1)
        shift -= turn * centre
        own = flow - turn[:, None] * point - shift[:, None]
        velocity = (weight * own).sum(axis=0) / weight.sum(axis=0)
        weight = measured * robust_weight(np.abs(own - velocity), scale_px) + 1e-9
    return turn, shift, (weight * own).sum(axis=0) / weight.sum(axis=0)


def _local_median(values: Complex, cell: Index, grid: tuple[int, int]) -> Complex:
    """Of the values (k,) of some cells, over each cell and its eight neighbours. It keeps the horizon sharp."""
    padded = np.full((2, grid[0] + 2, grid[1] + 2), np.nan)
    row, col = np.divmod(cell, grid[1])
    padded[:, row + 1, col + 1] = values.real, values.imag
    x, y = np.nanmedian([padded[:, row + down, col + right] for down in range(3) for right in range(3)], axis=0)
    return np.asarray(x + 1j * y)


def _about_line(paths: Complex) -> Complex:
    """Paths (m, k) less their least-squares lines."""
    time = np.arange(len(paths)) - (len(paths) - 1) / 2
    return np.asarray(paths - paths.mean(axis=0) - np.outer(time, time @ paths / (time @ time)))


def _layers(trends: _Trends, least: float, parameters: MotionParameters) -> Iterator[tuple[Mask, Float]]:
    """The largest rigid groups of cells: which cells (k,) belong to each, and how far (k,) each moves against it."""
    free = np.ones(len(trends.cell), bool)
    for _ in range(parameters.drift.layers_max):
        if free.sum() < least:
            return
        A, _inliers = cv2.estimateAffinePartial2D(
            trends.start[free], trends.end[free], method=cv2.RANSAC, ransacReprojThreshold=trends.tolerance_px
        )
        if A is None:
            return
        apart_px = errors(np.vstack([A, [0, 0, 1.0]]), trends.start, trends.end)
        members = free & (apart_px < trends.tolerance_px)
        if members.sum() < least:
            return
        free &= ~members
        yield members, apart_px


def _spans(cell: Index, grid: tuple[int, int], parameters: MotionParameters) -> bool:
    reach = (np.ptp(np.quantile(along, (0.05, 0.95))) + 1 for along in np.divmod(cell, grid[1]))
    return any(cells >= parameters.drift.ground_span_min * count for cells, count in zip(reach, grid, strict=True))


def _trend_px(trends: _Trends, layer: Mask) -> float:
    """How far a layer's cells (k,) get over the window, in the median."""
    return float(np.median(np.linalg.norm((trends.end - trends.start)[layer], axis=1)))


def _log_odds(trends: _Trends, layer: Mask) -> float:
    """That a layer is the ground, up to a constant: Student's distribution of its trend. Where the camera wanders more
    than the layers drift apart, contrast decides, because clouds are soft.
    """
    sigmas = _trend_px(trends, layer) / trends.sigma_px
    return float(np.log(np.median(trends.contrast[layer])) - 3 * np.log1p(sigmas**2 / 4))


def _distance_cells(cell: Index, grid: tuple[int, int]) -> Float32:
    """From each cell (rows * cols,) to the nearest of the given ones; isolated ones do not count."""
    given = np.zeros(grid, np.uint8)
    given.reshape(-1)[cell] = 1
    neighbours = cv2.boxFilter(given, -1, (3, 3), normalize=False)
    elsewhere = ((given == 0) | (neighbours < 3)).astype(np.uint8)
    return np.asarray(cv2.distanceTransform(elsewhere, cv2.DIST_C, 3), np.float32).ravel()
