"""The rotation solver for 360-degree video, where no crop limits the virtual camera (Kopf 2016)."""

from collections.abc import Callable
from functools import partial

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize.core import Float
from stabilize.core.sphere_camera import SphereCamera
from stabilize.geometry.smoothing import gaussian_mean, in_frames, running_sum
from stabilize.geometry.sphere import UP
from stabilize.path.rotation.parameters import RotationParameters
from stabilize.path.rotation.solver import ROUNDS_MAX, axis_strengths, smooth_below
from stabilize.path.rotation.sphere_path import SpherePath
from stabilize.path.rotation.spline import smooth_orientations
from stabilize.runtime.progress import SolverProgress
from stabilize.settings import PathConfig
from stabilize.settings.keyframes import values_at

INTERVALS = 0.25, 100.0  # range of the frame intervals, relative to the median; others come from a damaged clock
UPRIGHT_MIN = 0.5  # length of the mean of the camera's up vector, below which it tumbles and has no usual attitude
TINY = 1e-12


def solve_sphere(
    camera: SphereCamera, config: PathConfig, progress: SolverProgress | None, parameters: RotationParameters
) -> SpherePath:
    """Return the path of a virtual camera that follows the real one smoothly, or with `tripod` stands still."""
    time_s, virtual = camera.timeline.time_s, np.empty_like(camera.orientation)
    is_levelled = False
    for shot in camera.shots:
        real = Rotation.from_rotvec(camera.orientation[shot])
        follow = partial(_follow, time_s[shot], camera.timeline.interval_s, parameters)
        target = _lock(real) if config.tripod else follow(config, real)
        target = _towards(real, target, axis_strengths(config.strength, camera.geometry, time_s[shot]))
        if config.horizon_deg is not None and camera.up is not None and np.isfinite(camera.up[shot]).all():
            limit_rad = np.radians(values_at(config.horizon_deg, time_s[shot]))
            follow_evenly = partial(follow, PathConfig(smoothness_s=parameters.sphere_smoothness_s))
            target = _level(target, camera.up[shot], limit_rad, follow_evenly)
            is_levelled = True
        virtual[shot] = target.as_rotvec()
        if progress:
            progress(shot.stop, len(time_s))
    return SpherePath(
        camera.timeline, camera.geometry, camera.shots, camera.orientation, virtual, is_levelled=is_levelled
    )


def _follow(
    time_s: Float, interval_s: float, parameters: RotationParameters, config: PathConfig, real: Rotation
) -> Rotation:
    """Return the smoothed orientations of a shot. An automatic smoothing time is shorter around quick turns."""
    smoothness_s = parameters.sphere_smoothness_s if config.auto_smoothness else config.smoothness_s
    sigma = values_at(smoothness_s, time_s) / interval_s
    time = running_sum((np.diff(time_s) / interval_s).clip(*INTERVALS))
    shortest = in_frames(parameters.turn_smoothness_s, interval_s)
    fade_frames = min(round(in_frames(parameters.sphere_smoothness_s, interval_s)), len(time))
    smooth = _fit_spline(real, time, sigma, parameters)
    for _ in range(ROUNDS_MAX if config.auto_smoothness else 0):
        lag_deg = np.linalg.norm(gaussian_mean((smooth.inv() * real).as_rotvec(degrees=True), shortest), axis=1)
        lags = (lag_deg > parameters.lag_max_deg) & (sigma > shortest)
        if not lags.any():
            break
        sigma = np.maximum(sigma * smooth_below(np.where(lags, parameters.effort_factor, 1), fade_frames), shortest)
        smooth = _fit_spline(real, time, sigma, parameters)
    return smooth


def _fit_spline(real: Rotation, time: Float, sigma: Float, parameters: RotationParameters) -> Rotation:
    # An end of the shot cuts a swing in half. With its full weight, that half would tilt the path for seconds.
    from_end = 1 + np.minimum(time, time[-1] - time)
    taper = np.minimum(parameters.end_taper_sigmas * sigma, from_end.max())
    weight = np.sin(np.pi / 2 * np.minimum(from_end / taper, 1)) ** 2
    return smooth_orientations(real, time, np.minimum(sigma, len(time)), weight)


def _lock(real: Rotation) -> Rotation:
    """Return the one orientation with the heading of the first frame and the camera's mean attitude."""
    start, mean_up = real[0], real.apply(UP).mean(axis=0)
    return _shortest_turn(start.apply(UP), mean_up) * start if np.linalg.norm(mean_up) > UPRIGHT_MIN else start


def _level(virtual: Rotation, up: Float, limit_rad: Float, follow: Callable[[Rotation], Rotation]) -> Rotation:
    """Bring the top of the frame within `limit_rad` (n,) of the world's `up` (n, 3), in both pitch and roll."""

    def turn_to_level(orientation: Rotation) -> Rotation:
        return _shortest_turn(UP, orientation.inv().apply(up))

    # The mount's attitude is removed first: for a camera that hangs upside down, the shortest turn is unstable.
    mounted = virtual * _shortest_turn(UP, virtual.inv().apply(up).mean(axis=0))
    levelling = turn_to_level(mounted)
    level = mounted * levelling
    if np.max(levelling.magnitude()) > np.pi / 2:  # The heading spins while the camera turns over.
        smoothed = follow(level)
        level = smoothed * turn_to_level(smoothed)
    tilt = -turn_to_level(virtual).as_rotvec()
    tilt_rad = np.linalg.norm(tilt, axis=1)
    kept_rad = np.min([tilt_rad, limit_rad, np.pi - tilt_rad], axis=0)  # At half a turn, a tilt has no direction.
    return level * Rotation.from_rotvec(tilt * (kept_rad / (tilt_rad + TINY))[:, None])


def _towards(start: Rotation, end: Rotation, fraction: Float) -> Rotation:
    """Return the orientations at fractions (n, 3), one for each axis, of the way from `start` to `end`."""
    turn = (start.inv() * end).as_rotvec()
    # At half a turn the shortest way changes sides, and only the whole way does not jump.
    least_fraction = np.interp(np.linalg.norm(turn, axis=1, keepdims=True), (np.pi / 2, np.pi), (0, 1))
    return start * Rotation.from_rotvec(np.maximum(fraction, least_fraction) * turn)


def _shortest_turn(start: Float, end: Float) -> Rotation:
    """Return the smallest rotations that take the directions `start` (..., 3) to `end`; a roll if they are opposite."""
    axis = np.cross(start, end) + np.array([0, 0, TINY])
    sine = np.linalg.norm(axis, axis=-1, keepdims=True)
    return Rotation.from_rotvec(axis / sine * np.arctan2(sine, np.sum(start * end, axis=-1, keepdims=True)))
