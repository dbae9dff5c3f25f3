"""Ground-truth tracks and lines of the static scene of a generated clip. They do not depend on the stabiliser."""

from dataclasses import dataclass, replace
from functools import cache

import numpy as np
from numpy.typing import NDArray
from scipy.spatial.transform import Rotation

from samples import CLIPS, ClipSpec, ScenePoints, Truth, truth
from samples.motion import CameraTrack

from ..judge import Float

WALKS = ("near-lane", "near-market", "near-arcade", "near-stalls")
SHUTTER, SHUTTER_DURATION_S = ("shutter", "shutter-columns"), 3
GENERATED = (*WALKS, *SHUTTER)
GRID_COLUMNS = 32  # points across the frame
SEED_EVERY = 8  # frames between the grids whose points are followed
GAIT_STEPS = 2  # the length of a track
LINES_PER_SEED = 120
LINE_POINTS = 17
LINE_LENGTH = (1 / 8, 3 / 8)  # of the frame's width
POSE_RATE_HZ = 2000  # linear interpolation at this rate is within 0.001 px for a vibration of 2 degrees at 5 Hz


@dataclass(frozen=True, slots=True)
class Tracks:
    """k static world points, spread evenly over one frame and followed through the m frames around it."""

    seed: int
    """The frame in which they were chosen."""
    frames: range
    world_m: Float
    """(k, 3)."""
    depth_m: Float
    """(k,) in the seed frame."""
    input_px: Float
    """(m, k, 2); NaN where a point is occluded or outside the frame."""
    smooth_px: Float
    """(m, k, 2) in a pinhole camera with the same constant velocity and no other motion."""
    lines_px: Float
    """(lines, points, 2) straight lines on the surfaces of the world, in the seed frame; NaN where occluded."""


@dataclass(frozen=True, slots=True)
class _TabulatedTrack(CameraTrack):
    """The camera's pose from a table, which is several times faster when each point has its own line time."""

    times_s: Float
    quaternions: Float
    """(4, n)."""
    positions_m: Float
    """(3, n)."""

    def rotation_world_cam(self, t_s: Float) -> Rotation:
        return Rotation.from_quat(np.column_stack([np.interp(t_s, self.times_s, row) for row in self.quaternions]))

    def position_m(self, t_s: Float) -> Float:
        return np.column_stack([np.interp(t_s, self.times_s, row) for row in self.positions_m])


@cache
def fast_truth(spec: ClipSpec) -> Truth:
    """Return the ground truth of a clip, prepared for many points."""
    true = truth(spec)
    exact, times_s = true.track, np.arange(-0.2, spec.duration_s + 0.2, 1 / POSE_RATE_HZ)
    tables = exact.rotation_world_cam(times_s).as_quat().T.copy(), exact.position_m(times_s).T.copy()
    return replace(true, track=_TabulatedTrack(exact.motion, exact.velocity_m_s, times_s, *tables))


def clip_spec(name: str) -> ClipSpec:
    """Return the specification of a generated clip as these benchmarks use it."""
    return replace(CLIPS[name], duration_s=SHUTTER_DURATION_S) if name in SHUTTER else CLIPS[name]


def scene_tracks(spec: ClipSpec) -> list[Tracks]:
    """Follow a grid of points from every 8th frame for two steps of the gait."""
    true, rng = fast_truth(spec), np.random.default_rng(0)
    count = len(true.time_s)
    length = min(max(round(GAIT_STEPS * spec.fps / spec.motion.step_hz), 2 * SEED_EVERY) + 1, count)
    found = []
    for seed in range(SEED_EVERY // 2, count, SEED_EVERY):
        first = int(np.clip(seed - length // 2, 0, count - length))
        frames, grid_px = range(first, first + length), _jittered_grid(spec, rng)
        points = true.scene_points(grid_px, seed)
        world_m, surface = points.world_m[points.static], points.surface[points.static]
        input_px = np.array([visible_px(true, world_m, surface, frame) for frame in frames])
        local = world_m - true.time_s[frames, None, None] * true.track.velocity_m_s
        smooth_px = spec.lens.f_px * local[..., :2] / local[..., 2:] + true.K[seed, :2, 2]
        lines_px = _lines(true, seed, grid_px, points, rng)
        found.append(Tracks(seed, frames, world_m, points.depth_m[points.static], input_px, smooth_px, lines_px))
    return found


def visible_px(true: Truth, world_m: Float, surface: NDArray[np.intp], frame: int) -> Float:
    """Project points (k, 3) of the given surfaces into a frame; NaN where the frame does not show them."""
    xy = true.project(world_m, frame)
    seen = np.asarray(((xy >= 0) & (xy <= (true.spec.width - 1, true.spec.height - 1))).all(axis=1))
    if seen.any():
        seen[seen] = true.scene_points(xy[seen], frame).surface == surface[seen]
    return np.where(seen[:, None], xy, np.nan)


def _jittered_grid(spec: ClipSpec, rng: np.random.Generator) -> Float:
    """One random point per cell: a regular grid could coincide with the nodes of a warp field."""
    counts = np.array([GRID_COLUMNS, round(GRID_COLUMNS * spec.height / spec.width)])
    cells = np.indices(tuple(counts)).reshape(2, -1).T
    return np.asarray((cells + rng.random(cells.shape)) / counts * (spec.width - 1, spec.height - 1))


def _lines(true: Truth, frame: int, grid_px: Float, points: ScenePoints, rng: np.random.Generator) -> Float:
    """Join pairs of points on one plane. A line may pass behind a nearer object, which is where a warp bends it."""
    length = np.linalg.norm(grid_px[:, None] - grid_px, axis=2) / true.spec.width
    joinable = (points.surface[:, None] == points.surface) & points.static
    joinable &= (length > LINE_LENGTH[0]) & (length < LINE_LENGTH[1])
    start = rng.choice(np.flatnonzero(joinable.any(axis=1)), LINES_PER_SEED)
    end = np.argmax(joinable[start] * rng.random((len(start), len(grid_px))), axis=1)
    along = np.linspace(0, 1, LINE_POINTS)[:, None, None]
    weights = (1 - along) / points.depth_m[start, None], along / points.depth_m[end, None]  # even steps in the image
    world_m = (weights[0] * points.world_m[start] + weights[1] * points.world_m[end]) / (weights[0] + weights[1])
    xy = visible_px(true, world_m.reshape(-1, 3), np.tile(points.surface[start], LINE_POINTS), frame)
    return xy.reshape(LINE_POINTS, -1, 2).swapaxes(0, 1)
