"""Divide the tracks of a video into overlapping windows, and apply what a gyro log knows to their matches."""

from __future__ import annotations

from dataclasses import dataclass
from math import ceil

import numpy as np

from stabilize.core import Float, Float32
from stabilize.fusion.depth.structure.model import Window, rotation_matrices, rotation_vectors
from stabilize.fusion.depth.structure.tracks import Tracks
from stabilize.geometry.rotation import BANDS, CameraRotation, rotate_rays
from stabilize.runtime import spool

WINDOW_S = 1.6  # three steps of a walk
WINDOW_PAIRS = 24, 96  # limits; the cost per frame grows with the square of the length
OVERLAP = 0.25  # of a window, at least
MATCHES_MIN = 12  # of a pair; with fewer, the tracks before and after it count as unconnected
DEVIATION_UNITS_MIN = 1e-3  # 0.3 px of 640: a track that is this close to the background's motion belongs to it
DEVIATION_MEDIANS = 3.0  # the same relative to the median track, which differs by parallax
RAY_Z_MIN = 0.35  # rays more than 70 degrees off the axis are too distorted in a pinhole image
INTERVAL_MIN = 0.25  # relative to the median; shorter ones are errors of the timestamps


@dataclass(frozen=True, slots=True)
class Observations:
    """Everything that is measured of a video."""

    tracks: Tracks
    interval_s: float
    """Median time between two frames."""
    intervals: Float
    """(n-1,) relative to that."""
    rotation: CameraRotation | None

    def spans(self) -> list[slice]:
        """Return the pairs of each window, in order. Windows overlap, except where the tracks are interrupted."""
        track = self.tracks.track
        connected = np.zeros(len(track) + 2, bool)
        for part in spool.chunks(len(track), track):
            connected[1:-1][part] = np.count_nonzero(track[part] >= 0, axis=1) >= MATCHES_MIN
        longest = int(np.clip(round(WINDOW_S / self.interval_s), *WINDOW_PAIRS))
        overlap, spans = round(OVERLAP * longest), []
        for start, stop in np.flatnonzero(np.diff(connected)).reshape(-1, 2).tolist():
            count = max(ceil((stop - start - overlap) / (longest - overlap)), 1)
            edges = np.linspace(start, stop - overlap, count + 1).round().astype(int).tolist()
            spans += [slice(edges[i], edges[i + 1] + overlap) for i in range(count)]
        return spans

    def window(self, pairs: slice) -> Window:
        """Return the observations of one of the `spans`."""
        tracks, frames = self.tracks.part(pairs), slice(pairs.start, pairs.stop + 1)
        points, valid = tracks.points, tracks.track >= 0
        rotvec, weight = np.zeros((len(points), 3)), np.zeros(len(points))
        if self.rotation is not None:
            rotation = self.rotation.part(frames)
            rotvec, weight = gyro_steps(rotation)
            ends = (points[:, :2], slice(0, -1)), (points[:, 2:], slice(1, None))
            ideal = np.concatenate([_rectified(at, rotation.part(part), weight) for at, part in ends], axis=1)
            seen = valid & np.isfinite(ideal).all(axis=1)
            if seen.any():
                points, valid = np.nan_to_num(ideal), seen
        numbers, index = np.unique(tracks.track[valid], return_inverse=True)
        track = np.full(valid.shape, len(numbers), np.intp)
        track[valid] = index
        deviation = np.sqrt(np.bincount(index, tracks.deviation[valid] ** 2) / np.bincount(index))
        scale = max(DEVIATION_MEDIANS * float(np.median(deviation[index])), DEVIATION_UNITS_MIN)
        background = np.append(1 / (1 + (deviation / scale) ** 2) ** 2, 0).astype(np.float32)[track]
        intervals = self.intervals[pairs].clip(INTERVAL_MIN)
        return Window(track, len(numbers), points, tracks.edge, background, intervals, rotvec, weight)


def gyro_steps(rotation: CameraRotation) -> tuple[Float, Float]:
    """Return the rotation vectors (n-1, 3) of `R_next_prev`, and the confidence (n-1,) in them."""
    R_world_cam, weight = rotation_matrices(rotation.orientation), rotation.weight
    return rotation_vectors(R_world_cam[1:].transpose(0, 2, 1) @ R_world_cam[:-1]), np.minimum(weight[1:], weight[:-1])


def _rectified(points: Float32, rotation: CameraRotation, weight: Float) -> Float32:
    """Return where a pinhole camera with the middle line's orientation sees points (m, 2, s); NaN if it does not."""
    xy, axis = points.transpose(0, 2, 1).astype(np.float64), 0 if rotation.by_columns else 1
    line = ((xy[..., axis] / rotation.half_extent[axis] + 1) / 2 * (BANDS - 1)).clip(0, BANDS - 1)
    band, frame = np.minimum(line.astype(np.intp), BANDS - 2), np.arange(len(xy))[:, None]
    bands = np.concatenate([rotation.line_turn, rotation.line_shift], axis=2) * weight[:, None, None]
    at_line = bands[frame, band] + (line - band)[..., None] * np.diff(bands, axis=1)[frame, band]
    rays = rotate_rays(-at_line[..., :3], rotation.lens.rays(xy - at_line[..., 3:]))
    ideal = rotation.lens.focal * rays[..., :2] / np.where(rays[..., 2:] > RAY_Z_MIN, rays[..., 2:], np.nan)
    return np.asarray(ideal.transpose(0, 2, 1), np.float32)
