"""Smooth the camera's rotation within the crop limit: `CameraRotation` to `RotationPath`.

Orientations are smoothed by chordal means (Hartley et al., Rotation averaging, IJCV 2013): Gaussian means of rotation
matrices over the smoothing horizon, projected back to rotations. Where the output would leave the frame, the horizon
is shorter, as far as needed and smoothly in time.

This solver enforces the crop limit itself. Fitting the default solver's crop to its path would make the zoom pulse, and
can fail under strong rolling shutter.
"""

import logging
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

import numpy as np
from numpy.typing import NDArray
from scipy.spatial.transform import Rotation

from stabilize.core import CameraPath, Float, FrameGeometry
from stabilize.errors import SolveError, UsageError
from stabilize.geometry.crop import border_points, half_span
from stabilize.geometry.lens_correction import LensCorrection, correct_lens
from stabilize.geometry.rotation import CameraRotation, nearest_rotations, rotate_rays
from stabilize.geometry.smoothing import gaussian_mean, in_frames, running_maximum, true_runs
from stabilize.notes.messages import Message, Option
from stabilize.notes.path import rotation_extrapolated
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.rotation.parameters import RotationParameters
from stabilize.path.rotation.path import RotationPath
from stabilize.path.shot_names import describe_shot
from stabilize.runtime import spool
from stabilize.runtime.progress import SolverProgress
from stabilize.settings import AxisStrength, PathConfig
from stabilize.settings.keyframes import values_at

logger = logging.getLogger(__name__)

SAFETY_UNITS = 2e-3  # kept free at each side: the field between the points that are checked
BORDER_NODES = 17  # along each edge of the output where it is checked
CHUNK_FRAMES = 256  # whose borders are in memory at once
BISECTIONS = 10  # of the effort, and of the zoom: to a thousandth of their range
ROUNDS_MAX = 8  # after each of which frames that are outside still get less smoothing, or more zoom
FADE_FRAMES_MAX, ZOOM_FADE_FRAMES_MAX = 60, 240  # bound the fades of effort and zoom at very high frame rates
SIGMA_FRAMES_MIN = 0.1  # a shorter horizon smooths nothing
SIGMA_RATIO = 1.6  # of neighbouring means that are blended where the smoothing horizon varies over time
NO_ROTATION = "the solver 'rotation' needs the camera's rotation, from a gyro log or estimated from the video"


@dataclass(frozen=True, slots=True)
class _Shot:
    """The frames of one shot, and the limits of their path."""

    geometry: FrameGeometry
    """Of each frame."""
    camera: CameraRotation
    """The real camera, of the whole video."""
    frames: slice
    """The n frames of the shot."""
    correction: LensCorrection
    """The virtual camera's lens at zoom 1."""
    zoom_limit: Float
    """(n,) the largest zoom that the crop allows."""
    fade_frames: int
    """Frames before and after one with less effort, over which that fades."""
    zoom_fade_frames: int
    """Frames before and after one with more zoom, over which that fades."""
    parameters: RotationParameters

    @property
    def real(self) -> Rotation:
        """R_world_cam of the n frames."""
        return Rotation.from_rotvec(self.camera.orientation[self.frames])

    def outside(self, virtual: Rotation, zoom: Float) -> Float:
        """Return how far (n,) the output's border leaves the frame, in units; infinite outside the lens model."""
        border = border_points(half_span(self.geometry), BORDER_NODES)
        span = half_span(self.geometry) - SAFETY_UNITS
        back = (self.real.inv() * virtual).as_rotvec()
        out = np.empty(len(zoom))
        for part in spool.chunks(len(zoom), size=CHUNK_FRAMES):
            frames = slice(self.frames.start + part.start, self.frames.start + part.stop)
            zooms, kind = np.unique(zoom[part], return_inverse=True)  # mostly few, and the rays of a lens take time
            rays = self.correction.rays(border / zooms[:, None, None])[kind]
            source_units = self.camera.project(frames, rotate_rays(back[part, None], rays))
            out[part] = np.nan_to_num(np.abs(source_units) - span, nan=np.inf).max(axis=(1, 2))
        return out


type Target = Callable[[slice], Rotation]
"""target(frames of a shot): where the virtual camera would look if there were no crop."""


def solve_rotation(
    camera: CameraPath,
    rotation: CameraRotation | None,
    config: PathConfig,
    progress: SolverProgress | None = None,
    target: Target | None = None,
    *,
    fade_s: float | None = None,
    parameters: PathParameters = DEFAULT_PARAMETERS,
) -> RotationPath:
    """Return the path of the virtual camera. If there is a `target`, it is followed as far as the crop allows.

    The camera yields to the crop gradually over `fade_s`; with 0, each frame is limited separately. Raises UsageError
    without a rotation, for a log that does not cover the video, or for a border other than "crop". Raises SolveError if
    the rolling-shutter and lens corrections alone exceed the crop limit. By default `fade_s` is the parameter
    `rotation.effort_fade_s`.
    """
    _ = config.output_border  # refuses any but "crop"
    if rotation is None:
        raise UsageError(NO_ROTATION)
    time_s, interval_s, frames = camera.timeline.time_s, camera.timeline.interval_s, len(camera.timeline)
    correction = correct_lens(rotation.lens, camera.geometry, config.lens_correction)
    fade_s = parameters.rotation.effort_fade_s if fade_s is None else fade_s
    virtual, zoom = np.empty((frames, 3)), np.empty(frames)
    for part in camera.shots:
        limit = 1 / (1 - values_at(config.max_crop, time_s[part]))
        fade = min(round(in_frames(fade_s, interval_s)), FADE_FRAMES_MAX)
        zoom_fade = min(round(in_frames(parameters.rotation.zoom_fade_s, interval_s)), ZOOM_FADE_FRAMES_MAX)
        shot = _Shot(camera.geometry, rotation, part, correction, limit, fade, zoom_fade, parameters.rotation)
        if target is None:
            virtual_at = partial(_virtual, shot, config, time_s[part], interval_s)
        elif fade_s:
            virtual_at = partial(_yielding, shot, target(part), interval_s)
        else:
            virtual_at = partial(_towards, shot.real, target(part))
        inside = _turn_into_frame(shot, virtual_at)
        virtual[part], zoom[part] = inside.as_rotvec(), _zoom(shot, inside, config)
        logger.info(
            "%s: the virtual camera zooms by %.3f to %.3f; the limit is %.3f",
            describe_shot(part),
            zoom[part].min(),
            zoom[part].max(),
            limit.max(),
        )
        if progress:
            progress(part.stop, frames)
    return RotationPath(
        camera.timeline,
        camera.geometry,
        camera.shots,
        rotation,
        virtual,
        zoom,
        correction,
        _notes(rotation, time_s, parameters.rotation),
        camera.capture_time,
    )


def _towards(real: Rotation, target: Rotation, fraction: Float) -> Rotation:
    """Turn by a fraction (n,) of the way to the target, or by one fraction (n, 3) for each axis."""
    return real * Rotation.from_rotvec(fraction.reshape(len(real), -1) * (real.inv() * target).as_rotvec())


def _yielding(shot: _Shot, target: Rotation, interval_s: float, effort: Float) -> Rotation:
    """Return the orientations for efforts (n,) from 0, the real camera, to 1, the target.

    The correction gives up its slow part first, and then ever faster ones. A blend would let vibration through at once.
    """
    real, parameters = shot.real, shot.parameters
    correction = (real.inv() * target).as_rotvec()
    horizon = (effort / parameters.yielding_effort).clip(max=1)
    weight = ((1 - effort) / (1 - parameters.yielding_effort)).clip(max=1)
    slow = _varying_mean(correction[..., None], horizon * parameters.yielding_s / interval_s)[..., 0]
    return real * Rotation.from_rotvec(correction - weight[:, None] * slow)


def _notes(rotation: CameraRotation, time_s: Float, parameters: RotationParameters) -> tuple[str, ...]:
    """Return the rotation's notes and a warning about gaps in the log. Raises UsageError if those are too long."""
    unknown = np.flatnonzero(~rotation.known)
    if not len(unknown):
        return rotation.notes
    if len(unknown) > parameters.uncovered_fraction_max * len(time_s):
        ends = f"{time_s[unknown[0]]:.2f} and {time_s[unknown[-1]]:.2f} s"
        raise UsageError(
            Message(
                f"the gyroscope log does not cover {len(unknown)} of {len(time_s)} frames, between {ends}: ",
                "use ",
                Option("--solver", "least-squares"),
            )
        )
    ranges_s = [(time_s[part.start], time_s[part.stop - 1]) for part in true_runs(~rotation.known)]
    return (*rotation.notes, rotation_extrapolated(ranges_s))


def _virtual(shot: _Shot, config: PathConfig, time_s: Float, interval_s: float, effort: Float) -> Rotation:
    """Return the virtual orientations for efforts (n,) from 0, the real camera, to 1, the full smoothing.

    In between, the smoothing time is shorter. A blend of both ends would keep a fraction of the shake instead.
    """
    real, levelling_effort = shot.real, shot.parameters.levelling_effort
    matrices = real.as_matrix()
    if config.tripod:
        weight, mean = effort, np.broadcast_to(matrices.mean(axis=0), matrices.shape)
    else:
        horizon = (effort - levelling_effort).clip(0) / (1 - levelling_effort)
        weight = (effort / levelling_effort).clip(0, 1)
        mean = _varying_mean(matrices, horizon * values_at(config.smoothness_s, time_s) / interval_s)
    smooth = Rotation.from_matrix(nearest_rotations(mean))
    target = _towards(real, smooth, axis_strengths(config.strength, shot.geometry, time_s))
    if config.horizon_deg is not None and shot.camera.gravity:
        limit_rad, error = np.radians(values_at(config.horizon_deg, time_s)), shot.camera.horizon_error
        error_rad = np.zeros(len(time_s)) if error is None else error.roll_rad[shot.frames]
        target = target * _levelling(target, limit_rad, error_rad, shot.parameters)
    return _towards(real, target, weight)


def _varying_mean(matrices: Float, sigma: Float) -> Float:
    """Return Gaussian means of matrices (n, rows, cols) over `sigma` (n,) frames, blended from a few fixed widths."""
    sigma = np.maximum(sigma, SIGMA_FRAMES_MIN)
    lowest, highest = sigma.min(), sigma.max()
    levels = np.unique(np.geomspace(lowest, highest, 2 + int(np.log(highest / lowest) / np.log(SIGMA_RATIO))))
    mean = np.zeros_like(matrices)
    for level in levels:
        weight = np.interp(np.log(sigma), np.log(levels), levels == level)
        mean += weight[:, None, None] * gaussian_mean(matrices, in_frames(level, 1.0))
    return mean


def axis_strengths(strength: AxisStrength, geometry: FrameGeometry, time_s: Float) -> Float:
    """Return the strengths (n, 3) about the camera's x, y and z axes. A rotation about x moves the image along y."""
    x, y = (strength.y, strength.x) if geometry.lies_on_its_side else (strength.x, strength.y)
    return np.column_stack([values_at(fraction, time_s) for fraction in (y, x, strength.roll)])


def _levelling(virtual: Rotation, limit: Float, error: Float, parameters: RotationParameters) -> Rotation:
    """Return the rolls that bring the horizon within `limit` radians of the nearest quarter turn.

    `error` (n,) is the part of the tilt that is left, because it may be an error of the vertical.
    """
    up = virtual.inv().apply([0.0, 0.0, 1.0])
    lean = -up[:, 1] + 1j * up[:, 0]
    quarter_turns = np.round(np.angle(lean.mean()) / (np.pi / 2))
    roll = np.angle(lean * np.exp(-0.5j * np.pi * quarter_turns)) - error
    weight = np.interp(np.abs(lean), parameters.levelling_range, (0, 1))
    return Rotation.from_rotvec(np.outer(weight * (roll - roll.clip(-limit, limit)), (0, 0, 1)))


def _turn_into_frame(shot: _Shot, virtual: Callable[[Float], Rotation]) -> Rotation:
    """Return the orientations at the highest smooth effort that keeps the output inside at the largest zoom."""
    none, whole = np.zeros_like(shot.zoom_limit), np.ones_like(shot.zoom_limit)

    def is_outside(effort: Float) -> NDArray[np.bool_]:
        return np.asarray(shot.outside(virtual(effort), shot.zoom_limit) > 0)

    if is_outside(none).any():
        raise SolveError(
            Message(
                "rolling shutter and lens correction exceed the crop limit: raise ",
                Option("--max-crop"),
                ", or use ",
                Option("--solver", "least-squares"),
            )
        )
    most = _bisect(lambda effort: ~is_outside(effort), none, whole)
    logger.info("%s: the crop limit reduces the smoothing in %d frames", describe_shot(shot.frames), np.sum(most < 1))
    for _ in range(ROUNDS_MAX):
        effort = smooth_below(most, shot.fade_frames)
        outside = is_outside(effort)
        if not outside.any():
            return virtual(effort)
        most = np.where(outside, np.minimum(effort * shot.parameters.effort_factor, most), most)
    logger.info("%s: %d frames fit only without smoothing", describe_shot(shot.frames), outside.sum())
    most[outside] = 0  # without smoothing these frames are inside
    effort = smooth_below(most, shot.fade_frames)
    return virtual(np.where(is_outside(effort), 0.0, effort))


def _zoom(shot: _Shot, virtual: Rotation, config: PathConfig) -> Float:
    """Return the smallest zoom (n,), smooth or constant, that keeps the output inside the frame."""
    ones = np.ones_like(shot.zoom_limit)
    need = _bisect(lambda zoom: shot.outside(virtual, zoom) <= 0, shot.zoom_limit, ones)
    if config.zoom == "static":
        same = np.full_like(need, need.max())
        return same if (shot.outside(virtual, same) <= 0).all() else np.maximum(same, shot.zoom_limit)
    for _ in range(ROUNDS_MAX):
        zoom = np.minimum(-smooth_below(-need, shot.zoom_fade_frames), shot.zoom_limit)
        outside = shot.outside(virtual, zoom) > 0
        if not outside.any():
            return zoom
        need = np.where(outside, shot.zoom_limit, need)
    return np.where(outside, shot.zoom_limit, zoom)


def _bisect(fits: Callable[[Float], NDArray[np.bool_]], good: Float, target: Float) -> Float:
    """Return each frame's value nearest to the target that fits, by bisection from a `good` one."""
    good, bad = np.where(fits(target), target, good), target
    for _ in range(BISECTIONS):
        middle = (good + bad) / 2
        fitting = fits(middle)
        good, bad = np.where(fitting, middle, good), np.where(fitting, bad, middle)
    return good


def smooth_below(values: Float, radius: int) -> Float:
    """Return a smooth curve that is nowhere above the values (n,)."""
    bell = np.hanning(2 * radius + 3)[1:-1]
    lowest = -running_maximum(-values, 2 * radius + 1)
    return np.asarray(np.convolve(np.pad(lowest, radius, "edge"), bell / bell.sum(), "valid"))
