"""The objective of the default solver: the output's shake, the crop's breathing, and the tilt of the horizon.

Shake is the distance of the output's path from a smooth path that is solved for jointly. That path is unconstrained,
but its acceleration is penalised. Together they form a banded second-order Butterworth high-pass: at a smoothing time
of 1 s, swings above about 0.4 Hz count, and a pan of any speed does not. The differences are those of Grundmann, Kwatra
and Essa 2011, with the zoom as a variable.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial

import numpy as np
from numpy.typing import NDArray

from stabilize.core import CameraPath, Float, FrameGeometry
from stabilize.geometry.capture_time import capture_intervals
from stabilize.geometry.crop import half_span
from stabilize.geometry.similarity import Complex, to_complex, to_real
from stabilize.geometry.warp import Margin, window_margin
from stabilize.path.crop_solver.differences import Difference, Tap, between_paths, differences, distance_from
from stabilize.path.crop_solver.interior_point import Term
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.prepare.framing import Framing, framing_of
from stabilize.path.prepare.subject import with_subject
from stabilize.path.prepare.sweeps import without_sweeps
from stabilize.settings import AxisStrength, PathConfig
from stabilize.settings.keyframes import values_at

HORIZON_FRAMES_MAX = 3000  # of smoothing: the weights grow with its fourth power
ZOOM, PATH, SHIFT = np.array([[1.0, 0, 0, 0], [0, 1, 1, 1], [0, 0, 1, 1]])  # what a penalty is of


@dataclass(frozen=True, slots=True)
class SolverInput:
    """A camera path, the settings, and the times of the whole video, computed once rather than for every shot."""

    camera: CameraPath
    """The motion to stabilise in n frames, without the sweeps that no crop can follow."""
    config: PathConfig
    """Settings of the path."""
    time_s: Float
    """(n,) time of each frame, seconds since the first."""
    intervals: Float
    """(n-1,) between the captures of frames, in units of the median interval."""
    interval_s: float
    """Median time between frames, seconds."""
    window: Margin
    """(x, y) px at each side of the output; negative if it has another aspect ratio than the frame."""
    target: Float | None = None
    """(n, 4) poses that the crop is drawn to, whatever its scale."""
    background: CameraPath | None = None
    """Like `camera`, of the background alone, where that is held together with a subject."""
    framing: Framing | None = None
    """Where the window has to be, with `aspect` or `center`."""
    error: Float | None = None
    """(n-1,) standard error of each step, units; infinite where it is unknown. None: all are exact."""
    chosen_s: Float | None = None
    """(n,) smoothing time at each frame, where it replaces that of the settings."""
    unswept: Float | None = None
    """(n-1, 4) the steps of `camera` with their sweeps."""
    jitter: Float | None = None
    """(n-1,) acceleration of the tracks that the camera path does not explain, so that no crop removes it; units."""
    parameters: PathParameters = DEFAULT_PARAMETERS

    def smoothness_s(self, frames: slice) -> Float:
        """Return the smoothing time (n,) at some frames."""
        if self.chosen_s is None:
            return values_at(self.config.smoothness_s, self.time_s[frames])
        return self.chosen_s[frames]

    def max_crop(self, frames: slice) -> Float:
        """Return the crop limit (n,) of some frames, as a fraction of the width."""
        return values_at(self.config.max_crop, self.time_s[frames])

    def follows(self, frames: slice) -> NDArray[np.bool_]:
        """Return the frames (n,) in which the window follows a subject, even if the background then moves more."""
        return np.zeros(frames.stop - frames.start, bool) if self.framing is None else self.framing.presence[frames] > 0


def solver_input(
    camera: CameraPath, config: PathConfig, *, parameters: PathParameters = DEFAULT_PARAMETERS
) -> SolverInput:
    """Prepare the input of the solver for all shots of a video."""
    timeline = camera.timeline
    intervals = capture_intervals(camera, parameters.capture_time)
    followed = partial(without_sweeps, intervals=intervals, parameters=parameters.sweeps)
    held = with_subject(camera, config, parameters=parameters.subject)
    steadied = followed(held)
    window = window_margin(camera.geometry, config.width_over_height)
    background = followed(camera) if camera.subject is not None and config.steady == "auto" else None
    times = timeline.time_s, intervals, timeline.interval_s
    framing = framing_of(camera, config, window, parameters=parameters.framing)
    return SolverInput(
        steadied,
        config,
        *times,
        window,
        background=background,
        framing=framing,
        unswept=held.step,
        parameters=parameters,
    )


def objective_terms(data: SolverInput, frames: slice, shake: Float, zoom: Float, roll: Float) -> tuple[Term, ...]:
    """Return the penalties for some frames of one shot.

    `shake` and `zoom` (n,) multiply the penalties of the output's shake and of the crop's breathing. The crop's scale
    is measured along a `roll` (n,), that of the solution before: a crop that turns does not zoom.
    """
    camera, config, time_s = data.camera, data.config, data.time_s[frames]
    pairs = slice(frames.start, frames.stop - 1)
    steps = wanted_steps(data, frames)
    of_path = differences(steps, data.intervals[pairs], orders=2)
    of_crop, upright = _own_differences(data.intervals[pairs], roll), np.exp(-1j * roll)
    horizon_frames = np.minimum(data.smoothness_s(frames) / data.interval_s, HORIZON_FRAMES_MAX)
    of_shake = shake[:, None] * PATH * data.parameters.objective.shake
    of_zoom = zoom[:, None] * ZOOM * data.parameters.objective.zoom
    terms = [_squares(between_paths(len(time_s)).times(upright), of_shake + of_zoom)]
    slow = (data.parameters.objective.zoom_times[0] * horizon_frames[:-1, None]) ** 2
    terms.append(_squares(of_crop[0], slow * of_zoom[:-1]))
    if len(time_s) > 2:
        inner = slice(1, -1)
        smooth = (data.parameters.objective.smooth_sigma * horizon_frames[inner, None]) ** 4 / 4
        # Along the axes of the middle frame's crop: along any others, noise of the zoom would count as roll.
        acceleration = of_path[1].times(steps[:-1, 0] * upright[inner])
        terms += [
            _squares(acceleration.on_path(1), smooth * of_shake[inner]),
            _squares(
                acceleration,
                (data.parameters.objective.acceleration_time * horizon_frames[inner, None]) ** 4 * of_shake[inner],
            ),
            _squares(of_crop[1].on_path(1), smooth * of_zoom[inner]),
            _squares(
                of_crop[1],
                (data.parameters.objective.zoom_times[1] * horizon_frames[inner, None]) ** 4 * of_zoom[inner],
            ),
        ]
    if config.horizon_deg is not None and camera.level is not None:
        terms += _horizon_terms(
            camera.level[frames], np.radians(values_at(config.horizon_deg, time_s)), data.parameters
        )
    if data.target is not None:
        terms.append(_target_term(data.target[frames], half_span(camera.geometry), data.parameters))
    return tuple(terms)


def _own_differences(intervals: Float, roll: Float) -> list[Difference]:
    """Return the first and second differences of the crop itself along its `roll` (n,); column 0 is its scale."""
    turning = np.column_stack([np.exp(1j * np.diff(roll)), np.zeros(len(intervals))])
    return [one.times(np.exp(-1j * roll[: len(one.offset)])) for one in differences(turning, intervals, orders=2)]


def zooms_too_fast(data: SolverInput, frames: slice, pose: Float) -> NDArray[np.bool_]:
    """Return the frames (n,) into which crop poses (n, 4) zoom faster than the limit."""
    speed = np.abs(np.diff(np.log(np.hypot(pose[:, 0], pose[:, 1])))) / data.intervals[frames.start : frames.stop - 1]
    return np.append(False, speed > data.parameters.objective.zoom_speed_max * data.interval_s)


def zoom_limit_terms(data: SolverInput, frames: slice, pose: Float) -> tuple[Term, ...]:
    """Return the crop's zoom speed beyond its limit, linearised at the poses (n, 4) of a solution.

    |speed - limit| + |speed + limit| is constant within the limit, so a path that keeps to it stays as it is.
    """
    intervals, turn = data.intervals[frames.start : frames.stop - 1], to_complex(pose)[:, 0]
    limit = data.parameters.objective.zoom_speed_max * data.interval_s * (np.abs(turn[1:]) + np.abs(turn[:-1])) / 2
    speed, offset = _own_differences(intervals, np.angle(turn))[0], to_complex(limit[:, None] * ZOOM)
    weight = data.parameters.objective.zoom_limit_s / data.interval_s / 2 * ZOOM
    return tuple(Term(replace(speed, offset=sign * offset), weight) for sign in (-1, 1))


def drift_terms(data: SolverInput, frames: slice) -> tuple[Term, ...]:
    """Return the squared speed of the output in a shot that is shorter than a swing; nothing for other frames.

    Half a swing is as smooth as a pan, and differs from one only by how little it moves the image.
    """
    pairs = slice(frames.start, frames.stop - 1)
    horizon_s = min(float(data.smoothness_s(frames).mean()), data.parameters.objective.short_shot_s / 2)
    shortness = min(2 - data.intervals[pairs].sum() * data.interval_s / horizon_s, 1)
    if shortness <= 0 or frames not in data.camera.shots:
        return ()
    steps = wanted_steps(data, frames)
    halfway = np.sqrt(steps[:, 0])  # between the axes of both frames
    drift = abs((steps[:, 1] / halfway).sum())
    weight = (
        shortness
        * (horizon_s / data.interval_s) ** 2
        / (1 + (drift / data.parameters.objective.short_pan_distance) ** 6)
    )
    speed = differences(steps, data.intervals[pairs], orders=1)[0].times(halfway)
    return (_squares(speed, weight * SHIFT * data.parameters.objective.shake),)


def wanted_steps(data: SolverInput, frames: slice, *, with_sweeps: bool = False) -> Complex:
    """Return the part of the steps (n-1, 2) between some frames that the strengths ask to stabilise."""
    pairs, strength = slice(frames.start, frames.stop - 1), stored_strength(data.config.strength, data.camera.geometry)
    step = data.unswept if with_sweeps and data.unswept is not None else data.camera.step
    return to_complex(scaled(step[pairs], strength, data.time_s[pairs]))


def _target_term(target: Float, span: Float, parameters: PathParameters) -> Term:
    """Return the rotation and shift of the crop relative to target poses (n, 4)."""
    turn, shift = to_complex(target).T
    back = turn.conj() / np.abs(turn)
    offset = np.stack([np.zeros_like(back), -back * shift], axis=1)
    return Term(Difference(back[None], offset, (Tap(0),)), parameters.objective.target / span.min() * PATH)


def towards(target: Float, curvature: Float) -> Term:
    """Return the squared distance of the crop from target poses (m, 4), in the first m frames."""
    return _squares(distance_from(target), curvature)


def _squares(difference: Difference, curvature: Float) -> Term:
    return Term(difference, curvature, squared=True)


def stored_strength(strength: AxisStrength, geometry: FrameGeometry) -> AxisStrength:
    """Convert the strengths from the axes of the displayed frame to those of the stored one."""
    return AxisStrength(strength.y, strength.x, strength.roll) if geometry.lies_on_its_side else strength


def scaled(step: Float, strength: AxisStrength, time_s: Float) -> Float:
    """Scale steps or poses (n, 4) by the strength of each axis. The zoom is unchanged."""
    if strength == AxisStrength():
        return step
    x, y, roll = (values_at(share, time_s) for share in (strength.x, strength.y, strength.roll))
    z = np.exp(1j * np.angle(to_complex(step)[:, 0]) * roll) * np.abs(to_complex(step)[:, 0])
    w = step[:, 2] * x + 1j * step[:, 3] * y
    return to_real(np.stack([z, w], axis=1))


def _horizon_terms(level: Float, limit: Float, parameters: PathParameters) -> list[Term]:
    """Return the tilt r beyond a limit (n,) in radians: |r| for a limit of 0, else (|r - limit| + |r + limit|) / 2.

    The latter is constant within the limit. Frames whose level (n,) is NaN have no such term.
    """
    offsets = (-limit, limit) if limit.any() else (limit,)
    weight = np.zeros((len(level), 4))
    weight[np.isfinite(level), 1] = parameters.objective.horizon / len(offsets)
    upright = np.nan_to_num(level)
    zero = np.zeros((len(level), 2), complex)
    return [Term(Difference(np.exp(-1j * (upright + offset))[None], zero, (Tap(0),)), weight) for offset in offsets]
