"""The virtual camera of the narrow DVS network (`nets.path.dvs.NarrowNet`), and the flow that rotation leaves.

Every 40 ms the network chooses an angular acceleration, which holds until the next step. It sees the real camera and
the edges of its frames for 0.36 s ahead, so no frame depends on one that is more than 0.4 s later (from 25 fps on).
Orientations are R_world_cam.

The published architecture has no input for the lens or the crop limit, and learns too slowly without them. Optical flow
corrects the poses beforehand, because a network at 25 Hz cannot cancel motion that differs in every frame.
"""

from collections.abc import Callable

import numpy as np
from scipy.spatial.transform import Rotation, Slerp

from stabilize.core import CameraPath, Float
from stabilize.geometry.crop import half_span, place
from stabilize.geometry.grid import node_points, sample
from stabilize.geometry.lens_correction import correct_lens
from stabilize.geometry.rotation import CameraRotation, UnitLens, pair_rotations, rotate_rays
from stabilize.geometry.visual_rotation import chain_rotations
from stabilize.path.learned.dvs_published import STEP_S
from stabilize.path.rotation.solver import CHUNK_FRAMES, SAFETY_UNITS
from stabilize.runtime import spool
from stabilize.runtime.interpolation import interpolate_columns
from stabilize.settings import PathConfig
from stabilize.settings.keyframes import values_at

LEAD_STEPS = 9  # before the first frame, in which the network chooses the initial pose and velocity
NORMALS = np.repeat([[1.0, 0], [-1, 0], [0, 1], [0, -1]], 3, axis=0)
BORDER = NORMALS + np.tile([-1, 0, 1], 4)[:, None] * np.abs(NORMALS[:, ::-1])
"""The limits of the crop: the ends and the middle of each edge, which must not move too far along their `NORMALS`."""
MARGIN_UNITS_MIN = 0.005  # keeps the inputs finite without a crop
DERIVATIVE_RAD = 1e-3
FLOW_PROBES, FLOW_EXTENT = (5, 7), 0.7  # rows and columns; the fraction of the frame that they span

type Accelerate = Callable[[Float, Float, Float, Float, Float], Float]
"""accelerate(*fields of `nets.path.dvs.Window`) returns the angular acceleration (3,)."""


def steer_camera(
    camera: CameraPath, rotation: CameraRotation, frames: slice, config: PathConfig, *, net: Accelerate, flow: bool
) -> Rotation:
    """Return the virtual camera's orientations in one shot of at least two frames. They may exceed the crop.

    With `flow`, the network steadies the apparent rotation, which includes the image motion that the log leaves.
    """
    time_s, real = camera.timeline.time_s[frames], Rotation.from_rotvec(rotation.orientation[frames])
    apparent = real
    if flow:
        turns = real[:-1].inv() * real[1:] * Rotation.from_rotvec(residual_flow(camera, rotation, frames))
        apparent = Rotation.from_rotvec(chain_rotations(-turns.as_rotvec()))
    virtual = _steer(time_s, apparent, *_crop_limits(camera, rotation, frames, config), net)
    return real * apparent.inv() * virtual


def _steer(time_s: Float, real: Rotation, slopes: Float, used: Float, net: Accelerate) -> Rotation:
    from stabilize.nets.path.dvs import WINDOW_STEPS  # imported late: it loads PyTorch

    count = LEAD_STEPS + int((time_s[-1] - time_s[0]) / STEP_S) + 1
    steps_s = time_s[0] + STEP_S * (np.arange(count + 2 * WINDOW_STEPS) - LEAD_STEPS - WINDOW_STEPS)
    poses = Slerp(time_s, real)(steps_s.clip(time_s[0], time_s[-1]))
    recorded = ((steps_s >= time_s[0]) & (steps_s < time_s[-1] + STEP_S)).astype(np.float64)
    skipped = (real.inv() * Slerp(steps_s, poses)(time_s)).as_rotvec()
    used, peaks = _at_steps(steps_s, time_s, used, np.einsum("nlk,nk->nl", slopes, skipped))
    frame = np.searchsorted(time_s, steps_s[WINDOW_STEPS:]).clip(max=len(time_s) - 1)
    pose, velocity = poses[0], np.zeros(3)
    quaternions, velocities, accelerations = np.empty((count, 4)), np.empty((count, 3)), np.empty((count, 3))
    for step in range(count):
        around = slice(step, step + 2 * WINDOW_STEPS + 1)
        slope, margin = in_margins(slopes[frame[step]])
        relative = (pose.inv() * poses[around]).as_rotvec() / margin
        ahead = slice(around.stop - WINDOW_STEPS, around.stop)
        reserve = np.maximum(peaks[ahead], np.vstack([peaks[ahead][1:], np.zeros(len(BORDER))]))
        acceleration = margin * net(relative, recorded[around], velocity / margin, slope, used[ahead] + reserve)
        quaternions[step], velocities[step], accelerations[step] = pose.as_quat(), velocity, acceleration
        pose, velocity = pose * Rotation.from_rotvec(velocity + acceleration / 2), velocity + acceleration
    whole, part = np.divmod((time_s - time_s[0]) / STEP_S, 1)
    last, part = LEAD_STEPS + whole.astype(np.intp), part[:, None]
    since = part * velocities[last] + part**2 / 2 * accelerations[last]
    return Rotation.from_quat(quaternions[last]) * Rotation.from_rotvec(since)


def _at_steps(steps_s: Float, time_s: Float, used: Float, skipped: Float) -> tuple[Float, Float]:
    """Resample the used margins (n, limits), and return also how much more a frame since the previous step needs.

    `skipped` (n, limits) is what each frame needs because its pose is off the line between the steps around it.
    """
    at_steps = interpolate_columns(steps_s, time_s, used)
    between = interpolate_columns(time_s, steps_s, at_steps)
    peaks = np.zeros_like(at_steps)
    np.maximum.at(peaks, np.searchsorted(steps_s, time_s), used + skipped - between)
    return at_steps, peaks


def in_margins(slopes: Float) -> tuple[Float, Float]:
    """Convert slopes (..., limits, 3) from per radian to per margin. Also return the margins (..., 3) in radians."""
    margin = 1 / np.abs(slopes).max(axis=-2).clip(min=1.0)
    return slopes * margin[..., None, :], margin


def _crop_limits(
    camera: CameraPath, rotation: CameraRotation, frames: slice, config: PathConfig
) -> tuple[Float, Float]:
    """Linearise the crop constraint: a deviation d of the virtual camera fits if `used + slopes @ d <= 1`.

    Returns slopes (n, limits, 3) per radian, and the fraction (n, limits) that rolling shutter and OIS use.
    """
    lens, span = rotation.lens, half_span(camera.geometry)
    correction = correct_lens(lens, camera.geometry, config.lens_correction)
    crop = values_at(config.max_crop, camera.timeline.time_s[frames])[:, None, None]
    slopes, used = spool.zeros((len(crop), len(BORDER), 3), np.float64), np.empty((len(crop), len(BORDER)))
    for part in spool.chunks(len(crop), slopes, size=CHUNK_FRAMES):
        rays, halfway = (correction.rays(BORDER * span * (1 - share * crop[part])) for share in (1, 0.5))
        still = lens.points(rays)
        margin = (np.abs(NORMALS) @ span - SAFETY_UNITS - (still * NORMALS).sum(axis=-1)).clip(min=MARGIN_UNITS_MIN)
        exposed = rotation.project(slice(frames.start + part.start, frames.start + part.stop), rays)
        used[part] = np.nan_to_num(((exposed - still) * NORMALS).sum(axis=-1) / margin)
        slopes[part] = np.nan_to_num((_jacobian(lens, halfway) * NORMALS[..., None]).sum(axis=-2) / margin[..., None])
    return slopes, used


def residual_flow(camera: CameraPath, rotation: CameraRotation, frames: slice) -> Float:
    """Return the camera rotations (n-1, 3) that best explain the flow left by rotation, rolling shutter and OIS.

    That flow comes from translation and from errors of the log.
    """
    extent = camera.geometry.half_extent
    rays = rotation.lens.rays(FLOW_EXTENT * node_points(FLOW_PROBES, extent))
    rays = rays[np.isfinite(rays).all(axis=1)]
    to_rotation = np.linalg.pinv(np.nan_to_num(_jacobian(rotation.lens, rays)).reshape(-1, 3))
    found = np.empty((frames.stop - frames.start - 1, 3))
    for part in spool.chunks(len(found), camera.wobble, size=CHUNK_FRAMES):
        this, following = (slice(frames.start + part.start + i, frames.start + part.stop + i) for i in (0, 1))
        rotvec = pair_rotations(rotation.orientation[this.start : following.stop]).as_rotvec()
        start = rotation.project(this, np.broadcast_to(rays, (len(rotvec), *rays.shape)))
        expected = rotation.project(following, rotate_rays(rotvec[:, None], rays))
        rectified = start = np.nan_to_num(start)
        for _ in range(2):
            rectified = start - sample(camera.wobble[this], rectified, extent)
        moved = place(rectified, camera.step[this])
        measured = moved + sample(camera.wobble[following], moved, extent)
        found[part] = np.nan_to_num(expected - measured).reshape(len(rotvec), -1) @ to_rotation.T
    return found


def _jacobian(lens: UnitLens, rays: Float) -> Float:
    """Return the derivatives (..., 2, 3) of the points of rays (..., 3) with respect to their rotation."""
    halves = DERIVATIVE_RAD / 2 * np.eye(3)
    moved = [lens.points(rotate_rays(half, rays)) - lens.points(rotate_rays(-half, rays)) for half in halves]
    return np.stack(moved, axis=-1) / DERIVATIVE_RAD
