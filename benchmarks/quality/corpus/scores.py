"""Carry reference tracks through warp fields, and measure the motion that the output would show.

Points are complex numbers x + iy, and lengths are px at a long side of 640.
"""

from dataclasses import dataclass

import cv2
import numpy as np

from ... import judge
from ..intent.scores import RADIUS_PX, REST_PX_S
from .clips import Tracks
from .deformation import curvature, swim

type Scores = dict[str, float]
"""By metric; NaN where a clip has too few tracks."""
TILT_SIGMA_S = 1.0
INVERSION_STEPS = 3
REWEIGHTINGS = 5
TRACK_NOISE_PX = 0.05
WITHHELD_SHOWN_MIN = 7  # points inside the crop, for a median that a few wrong tracks cannot decide


@dataclass(frozen=True, slots=True)
class Warps:
    """The warp fields of n frames, each split into a similarity and a remainder."""

    factor: np.ndarray
    """(n, 1) rotation and scale from the output to the input."""
    centre: np.ndarray
    """(n, 1) input position of the output's centre."""
    remainder: np.ndarray
    """(n, rows, cols, 2) displacement of the nodes from that similarity."""
    size: tuple[int, int]
    """Width and height of the output."""

    @classmethod
    def from_fields(cls, source_px: np.ndarray, size: tuple[int, int]) -> Warps:
        """Split backward maps (n, rows, cols, 2) whose nodes span the output from edge to edge."""
        count, rows, cols, _ = source_px.shape
        nodes = _nodes(rows, cols, size).ravel()
        source = source_px.reshape(count, -1, 2) @ (1, 1j)
        factor, centre = source @ nodes.conj()[:, None] / np.vdot(nodes, nodes), source.mean(axis=1, keepdims=True)
        remainder = (source - factor * nodes - centre).astype(np.complex64)
        return cls(factor, centre, remainder.view(np.float32).reshape(source_px.shape), size)

    @property
    def source_px(self) -> np.ndarray:
        """The backward maps (n, rows, cols, 2)."""
        _, rows, cols, _ = self.remainder.shape
        rigid = self.factor[..., None] * _nodes(rows, cols, self.size) + self.centre[..., None]
        return np.asarray(np.stack([rigid.real, rigid.imag], axis=-1) + self.remainder)

    def to_output(self, frames: np.ndarray, points: np.ndarray) -> np.ndarray:
        """Map input points (m, k) of some frames (m,) to positions from the output's centre; NaN if cropped away."""
        (width, height), (rows, cols) = self.size, self.remainder.shape[1:3]
        rigid = output = (np.nan_to_num(points) - self.centre[frames]) / self.factor[frames]
        for _ in range(INVERSION_STEPS):
            col = ((output.real / width + 0.5) * (cols - 1)).astype(np.float32)
            row = ((output.imag / height + 0.5) * (rows - 1)).astype(np.float32)
            remainder = [
                cv2.remap(self.remainder[frame], x[None], y[None], cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
                for frame, x, y in zip(frames, col, row, strict=True)
            ]
            output = rigid - np.concatenate(remainder) @ (1, 1j) / self.factor[frames]
        is_shown = np.isfinite(points) & (np.abs(output.real) < width / 2) & (np.abs(output.imag) < height / 2)
        return np.asarray(np.where(is_shown, output, np.nan))


def _nodes(rows: int, cols: int, size: tuple[int, int]) -> np.ndarray:
    return size[0] * np.linspace(-0.5, 0.5, cols) + 1j * size[1] * np.linspace(-0.5, 0.5, rows)[:, None]


def score(tracks: Tracks, warps: Warps) -> Scores:
    """Return the metrics that benchmarks/README.md defines."""
    before, middle, after = _in_output(tracks.short, warps)
    acceleration = _row_medians(np.abs(before - 2 * middle + after))
    factor, shift = fit_similarities(middle, after)

    keys, span_s = tracks.lag * np.arange(tracks.long.shape[1]), tracks.lag / tracks.fps
    start, end = warps.to_output(keys, tracks.long[0]), warps.to_output(keys + tracks.lag, tracks.long[1])
    long_factor, long_shift = fit_similarities(start, end)
    speed = (np.abs(long_shift) + RADIUS_PX * np.abs(long_factor - 1)) / span_s
    log_zoom = np.log(np.abs(warps.factor[:: tracks.lag, 0]))
    return {
        "shake": _shake(shift, tracks.fps),
        "roll": _shake(np.angle(factor, deg=True), tracks.fps),
        "acceleration": _mean(acceleration),
        "worst_jerk": float(np.fmax.reduce(acceleration)),
        "travel": _mean(np.abs(long_shift)) / span_s,
        "added_zoom": 100 * _mean(np.abs(np.diff(log_zoom))) / span_s,
        "added_tilt": _mean(np.abs(judge.smooth(np.angle(warps.factor, deg=True), TILT_SIGMA_S * tracks.fps))),
        "swim": swim(middle, after, warps.size, tracks.fps),
        "curvature": curvature(warps.source_px),
        "rest": _mean(speed[np.isfinite(speed)] < REST_PX_S),
        "cropping_ratio": _mean(np.abs(warps.factor) ** 2),
    }


def withheld_accelerations(withheld: np.ndarray, warps: Warps) -> np.ndarray:
    """Return the median second difference (n-2,) of the withheld points in each inner frame; NaN with too few."""
    before, middle, after = _in_output(withheld, warps)
    return _row_medians(np.abs(before - 2 * middle + after), WITHHELD_SHOWN_MIN)


def score_withheld(withheld: np.ndarray, warps: Warps) -> Scores:
    """Return the acceleration and the worst jerk at the points (3, n-2, k) that the warps were not fitted to."""
    acceleration = withheld_accelerations(withheld, warps)
    return {"withheld_acceleration": _mean(acceleration), "withheld_jerk": float(np.fmax.reduce(acceleration))}


def _in_output(short_tracks: np.ndarray, warps: Warps) -> list[np.ndarray]:
    first = np.arange(short_tracks.shape[1])
    return [warps.to_output(first + index, points) for index, points in enumerate(short_tracks)]


def fit_similarities(start: np.ndarray, end: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Fit `end = factor * start + shift` to each row (m, k), and return both (m,); NaN with too few tracks.

    The Geman-McClure weights are continuous, so the fit does not jump between the planes of a scene as RANSAC does.
    """
    flow = end - start
    median_flow = _row_medians(flow.real) + 1j * _row_medians(np.where(np.isfinite(flow), flow.imag, np.nan))
    factor, shift = np.full((2, len(flow)), np.nan, complex)
    rows = np.isfinite(median_flow)
    start, end, distance = start[rows], end[rows], np.abs(flow - median_flow[:, None])[rows]
    source, target = np.nan_to_num(start), np.nan_to_num(end)
    for _ in range(REWEIGHTINGS):
        tolerance = 2 * _row_medians(distance)[:, None] + TRACK_NOISE_PX
        weight = np.nan_to_num(1 / (1 + (distance / tolerance) ** 2) ** 2)
        weight /= weight.sum(axis=1, keepdims=True)
        centred = source - np.sum(weight * source, axis=1, keepdims=True)
        factor[rows] = np.sum(weight * target * centred.conj(), axis=1) / np.sum(weight * np.abs(centred) ** 2, axis=1)
        shift[rows] = np.sum(weight * (target - factor[rows, None] * source), axis=1)
        distance = np.abs(end - factor[rows, None] * start - shift[rows, None])
    return factor, shift


def _row_medians(values: np.ndarray, count_min: int = judge.MIN_INLIERS) -> np.ndarray:
    """Return the median (m,) of the finite values in each row (m, k), or NaN if there are too few."""
    count = np.isfinite(values).sum(axis=1)
    median = np.sort(values, axis=1)[np.arange(len(values)), count // 2]
    return np.where(count >= count_min, median, np.nan)


def _shake(steps: np.ndarray, fps: float) -> float:
    """Return the RMS distance of the steps' running sum from its smoothed version. Unknown steps are interpolated."""
    known = np.flatnonzero(np.isfinite(steps))
    if len(known) < 2:
        return np.nan
    position = np.interp(np.arange(known[0], known[-1] + 1), known, steps[known]).cumsum()
    path = np.column_stack([position.real, position.imag])
    return float(np.sqrt(np.mean(np.sum((path - judge.smooth(path, judge.SMOOTH_S * fps)) ** 2, axis=1))))


def _mean(values: np.ndarray) -> float:
    known = values[np.isfinite(values)]
    return float(known.mean()) if known.size else np.nan
