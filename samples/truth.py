"""Ground truth of a clip, for tests and benchmarks."""

from dataclasses import asdict, dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray
from scipy.spatial.transform import Rotation

from .camera import centre_px, focal_px, lens_at, lens_shift_px, line_offset_s, project, rays
from .gyrolog import R_gyro_cam
from .motion import CameraTrack, camera_track, frame_times, timestamps
from .movers import movers
from .render import NEAR_PLANE_M, Pose, plane_map
from .spec import ClipSpec
from .world import Surface, shots

type Float = NDArray[np.float64]
type Bool = NDArray[np.bool_]
BACKDROP_M = 1e6  # stands for infinity: a walk of 10 m moves it by less than 0.01 px
CONVERGED_PX = 1e-4  # a step of the iteration for the line times; the error that remains is a fraction of it


@dataclass(frozen=True, slots=True)
class ScenePoints:
    """What n image points of a frame show."""

    world_m: Float
    """(n, 3); the backdrop is placed at `BACKDROP_M`."""
    depth_m: Float
    """(n,) along the optical axis."""
    static: Bool
    """(n,) False on objects that move by themselves."""
    surface: NDArray[np.intp]
    """(n,) index of the plane in the shot's world; -1 for the backdrop."""


@dataclass(frozen=True, slots=True)
class Truth:
    """Per frame: `time_s` (n,), `R_world_cam` (n, 3, 3) and `position_m` (n, 3) at the time of the middle line, `K` (n,
    3, 3).

    `H_next_prev` (n-1, 3, 3) maps ideal (undistorted) pixels of the background from each frame to the next: exact with
    a global shutter where the background is at infinity or a single wall; of the middle line with a rolling one. `cut`
    (n-1,) marks shot changes.

    `objects_px` (n, m, 2) is where the centre of each object appears and `H_next_prev_objects` (n-1, m, 3, 3) moves
    its pixels, both ideal, and of the middle line as well.

    `time_s` is the capture time of the image that a frame shows; with `FrameDefects` it differs from `timestamp_s`.
    """

    spec: ClipSpec
    time_s: Float
    R_world_cam: Float
    position_m: Float
    K: Float
    H_next_prev: Float
    cut: Bool
    objects_px: Float
    H_next_prev_objects: Float
    track: CameraTrack

    @property
    def timestamp_s(self) -> Float:
        """Timestamps (n,) of the frames in the video file."""
        return timestamps(self.spec)

    @property
    def duplicate(self) -> Bool:
        """Which frames (n,) are a copy of the one before."""
        return np.asarray(np.diff(self.time_s, prepend=-1.0) == 0)

    def rotation_world_cam(self, t_s: Float) -> Rotation:
        """Return the camera orientation at (n,) video times."""
        return self.track.rotation_world_cam(t_s)

    def lens_shift_px(self, t_s: Float) -> Float:
        """Return the OIS shift of the principal point at (n,) video times, (n, 2)."""
        return lens_shift_px(self.spec, t_s)

    def line_times_s(self, frame: int, xy_px: Float) -> Float:
        """Return the exposure times of image points (..., 2) of a frame."""
        return np.asarray(self.time_s[frame] + line_offset_s(self.spec, xy_px))

    def project(self, points_world_m: Float, frame: int) -> Float:
        """Where world points (n, 3) appear in a frame, (n, 2) px: lens, lens shift and each point's own line time. NaN
        behind the camera.
        """
        middle, lens = centre_px(self.spec), lens_at(self.spec, self.time_s[frame])
        xy = np.repeat(middle[None], len(points_world_m), axis=0)
        for _ in range(8 if self.spec.shutter.readout_s else 1):
            t_s = self.line_times_s(frame, np.nan_to_num(xy))
            local = self.track.rotation_world_cam(t_s).inv().apply(points_world_m - self.track.position_m(t_s))
            previous, xy = xy, project(lens, local, middle + lens_shift_px(self.spec, t_s))
            if not (np.abs(xy - previous) > CONVERGED_PX).any():
                break
        return xy

    def directions_world(self, xy_px: Float, frame: int) -> Float:
        """Return unit world directions (n, 3) of image points (n, 2) of a frame."""
        t_s = self.line_times_s(frame, xy_px)
        lens = lens_at(self.spec, self.time_s[frame])
        local = rays(lens, xy_px, centre_px(self.spec) + lens_shift_px(self.spec, t_s))
        world = self.track.rotation_world_cam(t_s).apply(local)
        return np.asarray(world / np.linalg.norm(world, axis=1, keepdims=True))

    def scene_points(self, xy_px: Float, frame: int) -> ScenePoints:
        """Return the world points behind image points (n, 2) of a frame, with occlusion as it is rendered."""
        t_s, time_s = self.line_times_s(frame, xy_px), float(self.time_s[frame])
        origin_m, direction = self.track.position_m(t_s), self.directions_world(xy_px, frame)
        world = next(world for start, world in reversed(shots(self.spec)) if time_s >= start)
        range_m, index = np.full(len(xy_px), BACKDROP_M), np.full(len(xy_px), -1)
        for number, surface in enumerate(world.surfaces):
            hit_m = _range_to(surface, origin_m, direction, t_s, time_s)
            hit = hit_m < BACKDROP_M
            range_m[hit], index[hit] = hit_m[hit], number
        static = np.array([*(surface.mover is None for surface in world.surfaces), True])[index]
        depth_m = range_m * (direction @ self.R_world_cam[frame, :, 2])
        return ScenePoints(origin_m + range_m[:, None] * direction, depth_m, static, index)


def _range_to(surface: Surface, origin_m: Float, direction: Float, t_s: Float, time_s: float) -> Float:
    """Return the distance (n,) along rays to a surface; infinite where they miss it or it is transparent."""
    if surface.mover is None:  # one pose for all rays is several times faster
        start, step = (origin_m - surface.origin_m) @ surface.axes, direction @ surface.axes
    else:
        axes, centre_m = surface.pose(t_s)
        start, step = (np.einsum("ni,nij->nj", vector, axes) for vector in (origin_m - centre_m, direction))
    range_m = np.divide(-start[:, 2], step[:, 2], out=np.zeros(len(step)), where=step[:, 2] != 0)
    on_plane_m = start[:, :2] + range_m[:, None] * step[:, :2]
    hit = (range_m > NEAR_PLANE_M) & (np.abs(on_plane_m) < surface.half_m).all(axis=1)
    if not surface.is_opaque:
        texture = surface.texture_at(time_s)
        texels = on_plane_m[hit] * surface.texels_per_m + np.array([texture.width, texture.height]) / 2
        x, y = (texels + texture.origin[0]).astype(int).T
        hit[hit] = texture.image[y, x, 3] > 255 / 2
    return np.asarray(np.where(hit, range_m, np.inf))


def truth(spec: ClipSpec) -> Truth:
    """Return the ground truth of a clip. Cheap: no frame is rendered."""
    track, time_s = camera_track(spec), frame_times(spec)
    R, position = track.rotation_world_cam(time_s).as_matrix(), track.position_m(time_s)
    K = np.repeat(np.eye(3)[None], len(time_s), axis=0)
    K[:, 0, 0] = K[:, 1, 1] = focal_px(spec, time_s)
    K[:, :2, 2] = centre_px(spec) + lens_shift_px(spec, time_s)
    starts = np.array([start for start, _ in spec.cuts])
    shot = np.searchsorted(np.sort(starts), time_s, side="right")
    H = _homographies(_wall(spec), R, position, K)
    objects = [mover.pose(time_s) for mover in movers(spec)]
    H_objects = np.stack([_homographies(pose, R, position, K) for pose in objects], axis=1) if objects else H[:, :0]
    centres = np.stack([_seen(at, R, position, K) for _, at in objects], axis=1) if objects else K[:, :0, :2]
    return Truth(spec, time_s, R, position, K, H, np.diff(shot) != 0, centres, H_objects, track)


def _wall(spec: ClipSpec) -> Pose | None:
    wall = shots(spec)[0][1].single_plane if spec.world in ("wall", "house") else None
    return None if wall is None else wall.pose(np.zeros_like(frame_times(spec)))


def _homographies(pose: Pose | None, R: Float, position: Float, K: Float) -> Float:
    """Return the maps of a plane's pixels, or of what is at infinity, from each frame to the next."""
    to_plane = R if pose is None else plane_map(pose, R, position)
    from_pixels = to_plane @ np.linalg.inv(K)
    H = np.linalg.inv(from_pixels[1:]) @ from_pixels[:-1]
    return np.asarray(H / H[:, 2:, 2:])


def _seen(points_m: Float, R: Float, position: Float, K: Float) -> Float:
    """Return the ideal pixels (n, 2) of one point of the world per frame."""
    seen = (K @ R.swapaxes(1, 2) @ (points_m - position)[..., None])[..., 0]
    return np.asarray(seen[:, :2] / seen[:, 2:])


def arrays(true: Truth) -> dict[str, NDArray[Any]]:
    """Return the arrays of `<stem>.truth.npz`."""
    names = ("time_s", "R_world_cam", "position_m", "K", "H_next_prev", "cut", "objects_px", "H_next_prev_objects")
    derived = {"lens_shift_px": true.lens_shift_px(true.time_s), "timestamp_s": true.timestamp_s}
    return {name: getattr(true, name) for name in names} | derived


def header(true: Truth) -> dict[str, Any]:
    """Return the content of `<stem>.truth.json`: the specification and the matrix from camera to log axes, if any."""
    spec = true.spec
    gyro = {} if spec.gyro is None else {"R_gyro_cam": R_gyro_cam(spec.gyro).tolist()}
    return {"spec": asdict(spec), "frames": len(true.time_s), "camera_axes": "x right, y down, z forward"} | gyro
