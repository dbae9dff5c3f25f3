"""Steadiness and distortion of a solved path against the ground truth of a generated clip, without rendering.

Visible points of the static world are projected into the input and followed through the inverse warp fields. Lengths
are output pixels at a long side of 640. docs/internals/benchmarks/features.md defines the metrics.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np

from samples import ClipSpec

from ..judge import Float
from .depth_truth import Tracks, fast_truth
from .depth_warps import Warps
from .distortion import camera_residuals_px, line_bends_px, percentile_95, rms

NEAR_M, FAR_M = 5.0, 10.0
CAMERA_EVERY = 2  # frames between the fits of a camera
TREND_DEGREE = 2


@dataclass(frozen=True, slots=True)
class TrueScores:
    """Lower is better, except for `view`. NaN where the clip has no such points."""

    near_bob: float
    """RMS vertical oscillation at the step frequency and twice that, of points nearer than 5 m."""
    far_bob: float
    """The same beyond 10 m."""
    acceleration: float
    """Mean over the frames of the median second difference of the points."""
    worst_jerk: float
    """The largest of those medians."""
    acceleration_rms: float
    """RMS over all points, which includes the minority that the median ignores."""
    pinhole: float
    """RMS distance from the best pinhole camera of each frame."""
    pinhole_p95: float
    projective: float
    """RMS distance from the best projective camera of each frame."""
    bend: float
    """RMS distance of straight world lines from a straight line."""
    bend_p95: float
    """Over the lines."""
    view: float
    """Median fraction of the input's area that is retained."""


def score_warps(warps: Warps, spec: ClipSpec, tracks: Sequence[Tracks]) -> TrueScores:
    """Score the warp fields of all frames of a clip. Raises ValueError if their number differs."""
    count = len(fast_truth(spec).time_s)
    if len(warps.source_px) != count:
        raise ValueError(f"{spec.name} has {count} frames and the path {len(warps.source_px)}: check duration_s")
    output_px = output_tracks(warps, tracks)
    view = float(np.median(warps.source_area_px())) / (spec.width * spec.height)
    zoom = np.sqrt(np.prod(warps.size) / (view * spec.width * spec.height)) * warps.scale
    bobs = np.concatenate([_bobs(spec, group, xy, zoom) for group, xy in zip(tracks, output_px, strict=True)])
    depth_m = np.concatenate([group.depth_m for group in tracks])
    near, far = (rms(bobs[np.isfinite(bobs) & layer]) for layer in (depth_m < NEAR_M, depth_m > FAR_M))
    lengths = [np.hypot(*second.T) for second in second_differences(tracks, output_px)]
    lengths = [frame[np.isfinite(frame)] for frame in lengths]
    medians = np.array([np.median(frame) for frame in lengths])
    pinhole, projective = np.concatenate(list(_camera_residuals(spec, tracks, output_px)), axis=1)
    bends = np.concatenate([line_bends_px(warps.to_output(group.seed, group.lines_px)) for group in tracks])
    bends *= warps.scale
    motion = near, far, float(medians.mean()), float(medians.max()), rms(np.concatenate(lengths))
    return TrueScores(
        *motion, rms(pinhole), percentile_95(pinhole), rms(projective), rms(bends), percentile_95(bends), view
    )


def output_tracks(warps: Warps, tracks: Sequence[Tracks]) -> list[Float]:
    """Return the positions (m, k, 2) of each group of tracks in the output, at a long side of 640."""
    output_px = [np.empty_like(group.input_px) for group in tracks]
    for frame in range(len(warps.source_px)):
        rows = [(number, frame - group.frames.start) for number, group in enumerate(tracks) if frame in group.frames]
        inputs = [tracks[number].input_px[row] for number, row in rows]
        mapped = warps.to_output(frame, np.concatenate(inputs)) * warps.scale
        for (number, row), part in zip(rows, np.split(mapped, np.cumsum([len(xy) for xy in inputs])), strict=False):
            output_px[number][row] = part
    return output_px


def nearest_groups(tracks: Sequence[Tracks]) -> Iterator[tuple[int, int]]:
    """For each inner frame, yield the index of the group whose seed is nearest and the frame's row in that group."""
    for frame in range(1, tracks[-1].frames.stop - 1):
        number = int(np.argmin([abs(group.seed - frame) for group in tracks]))
        yield number, frame - tracks[number].frames.start


def second_differences(tracks: Sequence[Tracks], positions_px: Sequence[Float]) -> Iterator[Float]:
    """For each inner frame, yield the second differences (k, 2) of the points of the nearest group; some are NaN."""
    for number, row in nearest_groups(tracks):
        yield np.diff(positions_px[number][row - 1 : row + 2], 2, axis=0)[0]


def _bobs(spec: ClipSpec, group: Tracks, output_px: Float, zoom: float) -> Float:
    """Return the RMS bob (k,) of the points; NaN unless a point is visible throughout.

    A near point follows a hyperbola as the camera approaches, and a polynomial flexible enough for that would absorb
    the bob too. So the exact track of a smooth camera is subtracted first. The polynomial then only has to cover the
    slow rotation of the output, and it is fitted together with the oscillation.
    """
    time_s = fast_truth(spec).time_s[group.frames]
    time_s = time_s - time_s.mean()
    phase = 2 * np.pi * spec.motion.step_hz * time_s[:, None] * [1, 2]
    waves = np.column_stack([np.sin(phase), np.cos(phase)])
    fit = np.linalg.pinv(np.column_stack([waves, np.vander(time_s, TREND_DEGREE + 1)]))[: waves.shape[1]]
    amplitudes = fit @ (output_px[..., 1] - zoom * group.smooth_px[..., 1])
    return np.asarray(np.sqrt(np.sum(amplitudes**2, axis=0) / 2))


def _camera_residuals(spec: ClipSpec, tracks: Sequence[Tracks], output_px: Sequence[Float]) -> Iterator[Float]:
    true = fast_truth(spec)
    for number, row in list(nearest_groups(tracks))[::CAMERA_EVERY]:
        group, xy = tracks[number], output_px[number][row]
        frame, seen = group.frames[row], np.isfinite(xy[:, 0])
        local_m = (group.world_m[seen] - true.position_m[frame]) @ true.R_world_cam[frame]
        yield np.array(camera_residuals_px(local_m, xy[seen]))
