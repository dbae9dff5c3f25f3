"""Divide a video's tracks into overlapping windows of frame pairs, which the bundle adjustment fits one at a time.

With a gyro log, lens distortion, optical stabilisation and the rolling shutter's rotation are removed from the matches.
"""

from dataclasses import dataclass, field
from math import ceil

import numpy as np

from stabilize.core import Float, Float32
from stabilize.fusion.depth.parameters import (
    DepthParameters,
)
from stabilize.fusion.depth.structure.model import Window, rotation_matrices, rotation_vectors
from stabilize.fusion.depth.structure.tracks import Tracks
from stabilize.geometry.rotation import CameraRotation, interpolate_lines, rotate_rays
from stabilize.geometry.smoothing import true_runs
from stabilize.runtime import spool

RAY_Z_MIN = 0.35  # rays more than 70 degrees off the axis are too distorted in a pinhole image
INTERVAL_MIN = 0.25  # shortest frame interval, relative to the median; shorter ones come from wrong timestamps


@dataclass(frozen=True, slots=True)
class Observations:
    """The measurements of a video with n frames from which the camera's trajectory is estimated."""

    tracks: Tracks
    """The matches of each pair, in a fixed number of slots; an empty slot has the track number -1."""
    interval_s: float
    """Median time between two frames."""
    intervals: Float
    """(n-1,) duration of each pair, relative to `interval_s`."""
    rotation: CameraRotation | None
    """The rotation and the lens from a gyro log, if there is one."""
    parameters: DepthParameters = field(default_factory=DepthParameters)
    """The thresholds with which windows are made and fitted."""

    def spans(self) -> list[slice]:
        """Return the pairs of each window, in order. Windows overlap, except where the tracks are interrupted."""
        parameters, track = self.parameters.windows, self.tracks.track
        connected = np.zeros(len(track), bool)  # whether each pair has enough matches
        for part in spool.chunks(len(track), track):
            connected[part] = np.count_nonzero(track[part] >= 0, axis=1) >= parameters.matches_min
        longest = int(np.clip(round(parameters.duration_s / self.interval_s), *parameters.pairs_range))
        overlap, spans = round(parameters.overlap * longest), []
        for run in true_runs(connected):
            count = max(ceil((run.stop - run.start - overlap) / (longest - overlap)), 1)
            edges = np.linspace(run.start, run.stop - overlap, count + 1).round().astype(int).tolist()
            spans += [slice(edges[i], edges[i + 1] + overlap) for i in range(count)]
        return spans

    def window(self, pairs: slice) -> Window:
        """Return the observations of one of the `spans`."""
        tracks, frames = self.tracks.part(pairs), slice(pairs.start, pairs.stop + 1)
        points, valid = tracks.points, tracks.track >= 0
        gyro_rotvec, gyro_weight = np.zeros((len(points), 3)), np.zeros(len(points))
        if self.rotation is not None:
            rotation = self.rotation.part(frames)
            gyro_rotvec, gyro_weight = gyro_steps(rotation)
            before = _to_pinhole(points[:, :2], rotation.part(slice(0, -1)), gyro_weight)
            after = _to_pinhole(points[:, 2:], rotation.part(slice(1, None)), gyro_weight)
            pinhole_points = np.concatenate([before, after], axis=1)
            visible = valid & np.isfinite(pinhole_points).all(axis=1)
            if visible.any():
                points, valid = np.nan_to_num(pinhole_points), visible
        # Number the window's tracks from 0 to count - 1. Empty slots get the number `count`.
        track_ids, index = np.unique(tracks.track[valid], return_inverse=True)
        count = len(track_ids)
        track = np.full(valid.shape, count, np.intp)
        track[valid] = index

        # A track that deviates from the background's motion much more than most do probably shows a moving object.
        parameters = self.parameters.windows
        rms_deviation = np.sqrt(np.bincount(index, tracks.deviation[valid] ** 2) / np.bincount(index))
        scale = max(parameters.deviation_medians * float(np.median(rms_deviation[index])), parameters.deviation_min)
        track_weight = 1 / (1 + (rms_deviation / scale) ** 2) ** 2
        background = np.append(track_weight, 0).astype(np.float32)[track]
        intervals = self.intervals[pairs].clip(INTERVAL_MIN)
        return Window(
            track,
            count,
            points,
            tracks.edge,
            background,
            intervals,
            gyro_rotvec,
            gyro_weight,
            parameters=self.parameters,
        )


def gyro_steps(rotation: CameraRotation) -> tuple[Float, Float]:
    """Return the rotation vectors (n-1, 3) of `R_next_prev`, and the confidence (n-1,) in them."""
    R_world_cam, weight = rotation_matrices(rotation.orientation), rotation.weight
    return rotation_vectors(R_world_cam[1:].transpose(0, 2, 1) @ R_world_cam[:-1]), np.minimum(weight[1:], weight[:-1])


def _to_pinhole(points: Float32, rotation: CameraRotation, weight: Float) -> Float32:
    """Convert points (m, 2, s) of m frames to those of a pinhole camera with a global shutter.

    `weight` (m,) is the confidence in the log, and scales the correction of the rolling shutter and the lens shift.
    Points too far from the optical axis become NaN.
    """
    xy, scale = points.transpose(0, 2, 1).astype(np.float64), weight[:, None, None]
    line_rotvec, lens_shift = interpolate_lines(rotation, scale * rotation.line_turn, scale * rotation.line_shift, xy)
    rays = rotate_rays(-line_rotvec, rotation.lens.rays(xy - lens_shift))
    projected = rotation.lens.focal * rays[..., :2] / np.where(rays[..., 2:] > RAY_Z_MIN, rays[..., 2:], np.nan)
    return np.asarray(projected.transpose(0, 2, 1), np.float32)
