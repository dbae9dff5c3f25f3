"""Simulated matches with ground truth: 3-D points seen by a moving rolling-shutter camera, and its gyroscope log.

Shares no code with `gyro`: rotation and rate come from closed-form Euler angles, projection from the pinhole's
definition.
"""

from dataclasses import dataclass, field, replace

import numpy as np
from scipy.interpolate import CubicSpline
from scipy.spatial.transform import Rotation

from stabilize.gyro.estimate.tracks import Tracks
from stabilize.gyro.log import GyroLog
from stabilize.gyro.readers.clock import common_error, increasing_rows, spread_ties


@dataclass(frozen=True)
class Scene:
    """Ground truth of a clip; `motion` is walk, pan, hand, action, drive or still."""

    motion: str = "walk"
    duration_s: float = 10.0
    fps: float = 30.0
    width: int = 640
    height: int = 360
    focal_px: float = 520.0
    k1: float = 0.0
    readout_s: float = 0.016
    columns: bool = False
    exposure_s: float = 0.0
    zoom: float = 1.0  # focal length at the end over that at the start, `focal_px`
    ois_gain: float = 0.0  # share of the fast turning about x and y that the lens cancels, without a log of it
    rate_hz: float = 200.0
    clock_step_s: float = 0.0  # of the log's times
    offset_s: float = 0.35
    drift: float = 0.0
    bias_deg_s: tuple[float, float, float] = (0.0, 0.0, 0.0)
    noise_deg_s_rthz: float = 0.01
    R_cam_gyro: Rotation = field(default_factory=Rotation.identity)
    improper: bool = False
    translate: bool = True
    noise_px: float = 0.15
    outliers: float = 0.05
    movers: float = 0.0
    features: int = 120
    depth_m: tuple[float, float] = (2.0, 25.0)
    seed: int = 0


def _tones(rng: np.random.Generator, low: float, high: float, rms: float, n: int = 8) -> tuple[np.ndarray, ...]:
    freq = np.exp(rng.uniform(np.log(low), np.log(high), n))
    amplitude = rng.uniform(0.5, 1.5, n) / freq
    amplitude *= rms / np.sqrt(np.sum(amplitude**2) / 2)
    return freq, amplitude, rng.uniform(0, 2 * np.pi, n)


def _sum(tones: list[tuple[np.ndarray, ...]], t: np.ndarray, derivative: int = 0) -> np.ndarray:
    out = np.zeros_like(t)
    for freq, amplitude, phase in tones:
        w = 2 * np.pi * freq
        out = out + (amplitude * w**derivative * np.sin(w * t[..., None] + phase + derivative * np.pi / 2)).sum(-1)
    return out


RMS_DEG = {"walk": 0.6, "hand": 0.4, "pan": 0.3, "action": 2.0, "drive": 0.3, "still": 0.0}


class World:
    """The moving camera of a scene."""

    def __init__(self, scene: Scene) -> None:
        rng = np.random.default_rng((scene.seed, 11))
        rms = np.deg2rad(RMS_DEG[scene.motion])
        self.angles = [[_tones(rng, 0.8, 9.0, rms * s), _tones(rng, 0.1, 0.6, 2 * rms)] for s in (1, 1, 0.6)]
        if scene.motion == "pan":
            one = np.array([1 / 7.0])
            self.angles[1].append((one, np.deg2rad([30.0]), np.zeros(1)))
        moving = scene.translate and scene.motion != "still"
        gait = {"walk": (0.02, 1.2), "action": (0.05, 2.5), "drive": (0.01, 12.0)}.get(scene.motion, (0.003, 0.0))
        self.shift = [[_tones(rng, 0.8, 4.0, gait[0] * moving)] for _ in range(3)]
        self.speed = gait[1] * moving
        self.ois_gain = scene.ois_gain
        self.lever = 0.3 * moving  # metres from the axis of rotation to the lens: turning moves the lens too

    def rotation(self, t: np.ndarray) -> Rotation:
        pitch, yaw, roll = (_sum(tones, t).ravel() for tones in self.angles)
        return Rotation.from_euler("YXZ", np.stack([yaw, pitch, roll], axis=1))

    def rate(self, t: np.ndarray) -> np.ndarray:
        """Return the body rate of R = Ry(yaw) Rx(pitch) Rz(roll), closed form."""
        pitch, _, roll = (_sum(tones, t) for tones in self.angles)
        dp, dy, dr = (_sum(tones, t, 1) for tones in self.angles)
        cr, sr, cp, sp = np.cos(roll), np.sin(roll), np.cos(pitch), np.sin(pitch)
        return np.stack([dp * cr + dy * cp * sr, -dp * sr + dy * cp * cr, dr - dy * sp], axis=-1)

    def lens_shift(self, t: np.ndarray) -> np.ndarray:
        """Return the shift of the image by the stabilising lens (n, 2), in focal lengths."""
        pitch, yaw = (_sum(tones[:1], t).ravel() for tones in self.angles[:2])
        return np.asarray(self.ois_gain * np.stack([yaw, -pitch], axis=1))

    def position(self, t: np.ndarray) -> np.ndarray:
        p = np.stack([_sum(tones, t).ravel() for tones in self.shift], axis=1)
        p[:, 2] += self.speed * t.ravel()
        return p + self.rotation(t).apply([0, 0, self.lever])


def _pose_table(scene: Scene, world: World) -> CubicSpline:
    """R_world_cam (9), position (3) and lens shift (2) by time: within 0.001 px of the closed form, and far quicker."""
    t = np.arange(-1, scene.duration_s + 1, 0.004)
    R_world_cam = world.rotation(t).as_matrix().reshape(-1, 9)
    return CubicSpline(t, np.hstack([R_world_cam, world.position(t), world.lens_shift(t)]))


def _project(scene: Scene, poses: CubicSpline, points: np.ndarray, t: np.ndarray) -> np.ndarray:
    t = t.clip(poses.x[0], poses.x[-1])  # only points far outside the frame are seen at other times
    R_world_cam, position, lens_shift = np.split(poses(t), [9, 12], axis=1)
    camera = np.einsum("nij,ni->nj", R_world_cam.reshape(-1, 3, 3), points - position)
    x: np.ndarray = camera[:, :2] / camera[:, 2:]
    x = x * (1 + scene.k1 * np.sum(x**2, axis=1, keepdims=True))
    focal_px = scene.focal_px * scene.zoom ** (t[:, None] / scene.duration_s)
    return np.asarray((x + lens_shift) * focal_px + [(scene.width - 1) / 2, (scene.height - 1) / 2])


def _see(scene: Scene, poses: CubicSpline, points: np.ndarray, frame_s: np.ndarray) -> np.ndarray:
    """Where features are seen in frames at these times: the mean of where each was while its line was exposed."""
    t = frame_s
    # Gauss-Legendre quadrature over the exposure
    shutter, share = (np.sqrt(0.15) * np.array([-1, 0, 1]), (5, 8, 5)) if scene.exposure_s else (np.zeros(1), (1,))
    for _ in range(4):  # each brings it closer by the share of the readout in which the picture moves by its height
        seen = [_project(scene, poses, points, t + since) for since in shutter * scene.exposure_s]
        px = np.average(seen, axis=0, weights=share)
        line = px[:, 0] / (scene.width - 1) if scene.columns else px[:, 1] / (scene.height - 1)
        t = frame_s + scene.readout_s * (line - 0.5)
    return px


def tracks(scene: Scene) -> Tracks:
    """Return matches of points drawn anew in every frame and projected to it and the next."""
    rng = np.random.default_rng((scene.seed, 12))
    world, times = World(scene), np.arange(round(scene.duration_s * scene.fps)) / scene.fps
    size = np.array([scene.width, scene.height])
    pair = np.repeat(np.arange(len(times) - 1), scene.features)
    px = rng.uniform(0, size - 1, (len(pair), 2))
    ray = np.column_stack([(px - (size - 1) / 2) / scene.focal_px, np.ones(len(px))])
    depth = 1 / rng.uniform(1 / scene.depth_m[1], 1 / scene.depth_m[0], (len(px), 1))
    points = world.rotation(times)[pair].apply(ray * depth) + world.position(times)[pair]
    crowd = rng.random((len(px), 1)) < scene.movers
    moved = points + crowd * rng.normal(0, (0.04, 0.004, 0.02), points.shape)
    poses = _pose_table(scene, world)
    prev, next_ = _see(scene, poses, points, times[pair]), _see(scene, poses, moved, times[pair + 1])
    inside = np.all((prev >= 0) & (prev < size) & (next_ >= 0) & (next_ < size), axis=1)
    wild = rng.random((len(px), 1)) < scene.outliers
    next_ += rng.normal(0, scene.noise_px, next_.shape) + wild * rng.normal(0, 8, next_.shape)
    return Tracks(times, scene.width, scene.height, pair[inside], prev[inside], next_[inside])


def log(scene: Scene, pad_s: float = 2.0) -> GyroLog:
    """Return the log, t_log = (1 + drift) t_video + offset: rates are true, so it is the log's clock that drifts."""
    rng = np.random.default_rng((scene.seed, 13))
    n = round((scene.duration_s + 2 * pad_s) * scene.rate_hz)
    t_video = np.arange(n) / scene.rate_hz - pad_s
    rate = scene.R_cam_gyro.inv().apply(World(scene).rate(t_video)) * (-1 if scene.improper else 1)
    rate = rate + np.deg2rad(scene.bias_deg_s)
    rate += rng.normal(0, np.deg2rad(scene.noise_deg_s_rthz) * np.sqrt(scene.rate_hz / 2), rate.shape)
    time_s = t_video * (1 + scene.drift) + scene.offset_s
    if not scene.clock_step_s:
        return GyroLog("simulated", "simulated", time_s, rate)
    stamps = np.floor(time_s / scene.clock_step_s)
    spread = spread_ties(stamps) * scene.clock_step_s
    rows = increasing_rows(spread)
    std_s = common_error(stamps) * scene.clock_step_s
    return GyroLog("simulated", "simulated", spread[rows], rate[rows], clock_std_s=std_s)


def changed(scene: Scene, **fields: object) -> Scene:
    """Return a copy with other fields."""
    return replace(scene, **fields)  # type: ignore[arg-type]
