"""Decide the crop of one shot frame by frame: forecast the motion, choose the zoom, and control roll and shift.

The roll is planned first, within a part of the room. The shift gets the room that this roll leaves. Only the first
frame of each plan is used. The three axes are x, y and roll, in this order.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import CameraPath, Float, Float16
from stabilize.fields.similarity import Complex, to_complex
from stabilize.fields.warp import window_margin
from stabilize.path.crop import half_span, output_span
from stabilize.path.crop_solver.terms import scaled, stored_strength
from stabilize.path.online.controller import AxisProblem, plan_axis
from stabilize.path.online.forecast import forecast_motion, in_samples
from stabilize.path.online.parameters import CONTROL, FORECAST, ZOOM
from stabilize.path.online.room import fitting_wobble, roll_room, shift_room, without_reserve, wobble_reach
from stabilize.path.online.zoom import Zoom, first_crop, needed_crop, recent_sway
from stabilize.path.prepare.capture_time import capture_intervals
from stabilize.path.prepare.framing import Framing, framing_of, within_reach
from stabilize.path.prepare.subject import with_subject
from stabilize.settings import PathConfig

ROLL = 2
SOFTNESS_MIN = 1e-5  # units or radians; a crop limit of 0 leaves no room
REST_WEIGHT_MIN = 1e-10  # keeps the first frame's system positive definite at any frame rate


@dataclass(frozen=True, slots=True)
class Window:
    """The last shown frames of a shot and all known ones after them, m in total."""

    camera: CameraPath
    config: PathConfig
    """Without keyframes."""
    followed: Float
    """(m-1, 4) the steps of the camera, blended with those of a subject."""
    intervals: Float
    """(m-1,) between the captures, relative to their median."""
    framing: Framing | None
    output: Float
    """(2,) half span of the output."""
    reach: Float
    """(2,) how far the wobble usually moves the frame's edges outwards."""

    @classmethod
    def of(cls, camera: CameraPath, config: PathConfig) -> Window:
        """Prepare some frames of one shot."""
        margin = window_margin(camera.geometry, config.width_over_height)
        followed, framing = with_subject(camera, config).step, framing_of(camera, config, margin)
        output = output_span(camera.geometry, margin)
        return cls(camera, config, followed, capture_intervals(camera), framing, output, wobble_reach(camera.wobble))


@dataclass(frozen=True, slots=True)
class _Prediction:
    """What would happen to the crop in the next n frames if the output stood still."""

    known: int
    """Number of these frames that are not forecast."""
    interval_s: float
    intervals: Float
    """(n,) from the previous frame, relative to `interval_s`."""
    offset: Float
    """(3, n) of the crop from the frame's centre."""
    error: Float
    """(3, n) its standard error."""

    def extended(self, values: Float) -> Float:
        """Continue values of the known frames (known, ...) with the last one."""
        return values[np.minimum(np.arange(len(self.intervals)), self.known - 1)]


@dataclass(frozen=True, slots=True)
class _AxisTarget:
    """Where the crop should be along one axis, in the next n frames."""

    rest: Float
    """(n,) its resting place."""
    slack: Float
    """(n,) how far from there it may be, besides the room."""
    return_s: float
    """Time constant of its return there."""
    hold_s: float = CONTROL.hold_s
    """Time constant with which the output's speed changes."""
    softness_max: float = CONTROL.softness_max
    """Fraction of the room."""
    carry: float = 0.0
    """As `ControlParameters.tripod_carry`."""


class Planner:
    """The controller of one shot."""

    def __init__(self) -> None:
        self._offset = np.zeros(3)  # of the crop from the centre
        self._zoom: Zoom | None = None
        self._velocity = np.zeros(3)  # of the output, per second
        self._past = np.zeros((3, 0))  # velocities of the camera, per second
        self._followed = 0j  # what following a subject added to the last shift
        self._corridor: Float | None = None  # (3, 2) its last middle and slack, and how far it was moved to the crop
        self._age = 0  # frames decided

    def resume(self, window: Window, shown: Float) -> None:
        """Continue from the first frames of a window, which were `shown` with these poses (k, 4); k is at least 1."""
        self._age, self._zoom = len(shown), Zoom(1 - float(np.hypot(*shown[-1, :2])))
        self._offset = np.array([*shown[-1, 2:], np.arctan2(shown[-1, 1], shown[-1, 0])])
        if len(shown) > 1:
            pairs = slice(0, len(shown) - 1)
            steps = _with_strength(window.followed[pairs], window)
            time_s = window.intervals[pairs] * window.camera.timeline.interval_s
            self._past = _moves(steps, complex(*shown[-1, 2:])) / time_s
            before, after = to_complex(shown[-2:])
            shift, roll = after[1] - before[1], np.angle(after[0] / before[0])
            self._velocity = self._past[:, -1] - np.array([shift.real, shift.imag, roll]) / time_s[-1]
            self._followed = complex(*(window.followed - window.camera.step)[pairs][-1, 2:])

    def decide(self, window: Window, shown: Float) -> tuple[Float, Float16]:
        """Return the next frame's crop pose (4,), and its wobble (rows, cols, 2). Their warp is inside the frame.

        The first frames of the window were `shown` with these poses (k, 4): at least two, or else the whole shot.
        """
        camera, config, position = window.camera, window.config, len(shown)
        frame, output = half_span(camera.geometry), window.output
        prediction, velocity = self._predict(window, position)
        framing = (
            None if window.framing is None else self._reachable(_continued(window.framing, prediction), window, shown)
        )
        level = _level(camera, position, config)
        scale = 1 - self._crop(window, prediction, velocity, level)

        upright = shift_room(frame, output, scale, np.zeros(len(scale)))
        room = roll_room(upright, output, scale) * (CONTROL.roll_room if level is None else CONTROL.level_room)
        roll = self._control(ROLL, prediction, _roll_target(prediction, level, config), room, room[0])
        room = shift_room(frame, output, scale, roll)
        for axis, usual in enumerate(without_reserve(room, window.reach).T):
            target = _shift_target(prediction, framing, axis, config)
            self._control(axis, prediction, target, usual, room[0, axis])
        self._age += 1
        pose = np.array([scale[0] * np.cos(roll[0]), scale[0] * np.sin(roll[0]), *self._offset[:ROLL]])
        return pose, fitting_wobble(camera.wobble[position], pose, camera.geometry, output)

    def _predict(self, window: Window, position: int) -> tuple[_Prediction, Float]:
        """Return the prediction from a frame on, and all known velocities (3, m) of the camera, per second."""
        interval_s, is_first = window.camera.timeline.interval_s, position == 0
        moves = _moves(self._steps(window, position), complex(*self._offset[:ROLL]))
        intervals = window.intervals[max(position - 1, 0) :]
        velocity = np.hstack([self._past, moves / (intervals * interval_s)])
        if not is_first:
            self._past = velocity[:, : self._past.shape[1] + 1][:, -in_samples(FORECAST.memory_s, interval_s) :]
        forecast, known = forecast_motion(velocity * interval_s, interval_s), len(intervals) + is_first
        moves = np.hstack([np.zeros((3, int(is_first))), moves, CONTROL.forecast_gain * forecast.velocity])
        intervals = np.concatenate([np.ones(int(is_first)), intervals, np.ones(forecast.error.shape[1])])
        offset = self._offset[:, None] + np.cumsum(moves, axis=1)
        error = np.hstack([np.zeros((3, known)), forecast.error])
        return _Prediction(known, interval_s, intervals, offset, error), velocity

    def _steps(self, window: Window, position: int) -> Complex:
        """Return the steps (m, 2) to stabilise, from the one into a frame on.

        The weight of a subject is estimated again for every window. A change of it fades in, or it would be a jerk.
        """
        camera, step, first = window.camera, window.followed.copy(), max(position - 1, 0)
        followed = to_complex(step - camera.step)[:, 1]
        if position > 1:
            later_s = np.arange(1, len(step) - first + 1) * camera.timeline.interval_s
            revision = (self._followed - followed[first - 1]) * np.exp(-later_s / CONTROL.revision_s)
            step[first:, 2:] += np.column_stack([revision.real, revision.imag])
        if position:
            self._followed = complex(*(step - camera.step)[first, 2:])
        return _with_strength(step[first:], window)

    def _reachable(self, framing: Framing, window: Window, shown: Float) -> Framing:
        """Return `within_reach` of a framing, but move its corridor only by as much as that has jumped.

        Otherwise a crop that lags behind a pan would take the corridor with it.
        """
        position, camera = len(shown), window.camera
        middle, slack = framing.middle[position], framing.slack[position]
        moved = within_reach(framing, shown, camera.step, camera.timeline.interval_s).middle - framing.middle
        if self._corridor is not None:
            last_middle, last_slack, last_moved = self._corridor
            most = np.abs(last_moved) + np.abs(middle - last_middle) + np.maximum(last_slack - slack, 0)
            moved = moved.clip(-most, most)
        self._corridor = np.array([middle, slack, moved[position]])
        return replace(framing, middle=framing.middle + moved)

    def _crop(self, window: Window, prediction: _Prediction, velocity: Float, level: Float | None) -> Float:
        """Return the crop (n,) of the next frames, for the camera's velocities (3, m) per second."""
        config, interval_s = window.config, prediction.interval_s
        assert not isinstance(config.max_crop, tuple)
        if config.zoom == "static":
            return np.full(len(prediction.intervals), config.max_crop)
        framed = 1.0 if window.framing is None else 1 - float(window.framing.scale[-prediction.known])
        least = config.max_crop * (1 if config.tripod or config.center else ZOOM.least)
        tilt = 0.0 if level is None else max(np.abs(level).max() - _tilt_limit(config), 0) / CONTROL.level_room
        reserved = window.reach + tilt * window.output[::-1]
        spans = half_span(window.camera.geometry), window.output
        if self._zoom is None:
            first = first_crop(needed_crop(velocity, reserved, *spans), (prediction.known - 1) * interval_s)
            self._zoom = Zoom(min(max(first, least), framed, config.max_crop))
        needed = max(needed_crop(recent_sway(velocity, interval_s), reserved, *spans), least)
        return self._zoom.advance(needed, framed, config.max_crop, prediction.intervals * interval_s)

    def _control(self, axis: int, prediction: _Prediction, target: _AxisTarget, room: Float, limit: float) -> Float:
        """Move the crop along one axis, and return its planned offsets (n,).

        They should be within the `room` (n,). The first one is within the `limit`.
        """
        offset, interval_s, frames = prediction.offset[axis], prediction.interval_s, np.arange(len(room))
        slack = target.slack / (1 - CONTROL.softness)  # its soft limit sets in at its edge
        low, high = ((target.rest + side * slack).clip(-room, room) for side in (-1, 1))
        age = self._age + frames
        speed_weight = (target.hold_s / interval_s + CONTROL.hold_growth * (prediction.known - 1)) ** -2
        return_rate = 1 / target.return_s + target.carry * abs(self._velocity[axis]) / (limit + SOFTNESS_MIN)
        softness = CONTROL.softness * (high - low) / 2 + CONTROL.softness_errors * prediction.error[axis]
        problem = AxisProblem(
            velocity=self._velocity[axis] * interval_s,
            intervals=prediction.intervals,
            rest=prediction.extended(offset) - target.rest.clip(-room, room),
            low=offset - high,
            high=offset - low,
            softness=np.minimum(softness, target.softness_max * room) + SOFTNESS_MIN,
            acceleration_weight=(age > 1) * np.minimum(age * interval_s / CONTROL.onset_s, 1) ** 2,
            speed_weight=np.where(age > 0, speed_weight, 0.0),
            rest_weight=max(
                speed_weight * min(interval_s * return_rate, interval_s / CONTROL.follow_s[0], 1) ** 2, REST_WEIGHT_MIN
            ),
            limit_weight=(interval_s / CONTROL.limit_s) ** 4,
        )
        planned = (offset - plan_axis(problem)).clip(-np.append(limit, room[1:]), np.append(limit, room[1:]))
        self._offset[axis] = planned[0]
        self._velocity[axis] = (offset[0] - planned[0]) / (prediction.intervals[0] * interval_s) if self._age else 0
        return np.asarray(planned)


def _with_strength(step: Float, window: Window) -> Complex:
    """Return the part of some steps (m, 4) that the strengths ask to stabilise."""
    strength = stored_strength(window.config.strength, window.camera.geometry)
    return to_complex(scaled(step, strength, np.zeros(len(step))))


def _moves(steps: Complex, centre: complex) -> Float:
    """Return how steps (m, 2) move the scene at the `centre` of the crop, along the three axes (3, m)."""
    shift = steps[:, 1] + (steps[:, 0] - 1) * centre
    return np.array([shift.real, shift.imag, np.angle(steps[:, 0])])


def _free_target(prediction: _Prediction, config: PathConfig) -> _AxisTarget:
    """Return the target of a crop that may be anywhere in its room, and slowly returns to the centre."""
    assert not isinstance(config.smoothness_s, tuple)
    centre, anywhere = np.zeros(len(prediction.intervals)), np.full(len(prediction.intervals), np.inf)
    if config.tripod:
        held = _AxisTarget(centre, anywhere, CONTROL.tripod_return_s)
        return replace(held, softness_max=CONTROL.tripod_softness_max, carry=CONTROL.tripod_carry)
    return _AxisTarget(centre, anywhere, CONTROL.return_s * config.smoothness_s)


def _level(camera: CameraPath, position: int, config: PathConfig) -> Float | None:
    """Return the roll that levels the horizon in the known frames, if that is asked for and known in all of them."""
    if camera.level is None or config.horizon_deg is None or not np.isfinite(camera.level[position:]).all():
        return None
    return camera.level[position:]


def _tilt_limit(config: PathConfig) -> float:
    assert isinstance(config.horizon_deg, float | int)
    return float(np.radians(config.horizon_deg))


def _roll_target(prediction: _Prediction, level: Float | None, config: PathConfig) -> _AxisTarget:
    """Return the target of the roll, which keeps the horizon within its limit."""
    free = _free_target(prediction, config)
    if level is None:
        return free
    # The horizon keeps its place in the scene, so it moves through the frame with the forecast.
    rest = prediction.extended(level) + prediction.offset[ROLL] - prediction.extended(prediction.offset[ROLL])
    return replace(free, rest=rest, slack=np.full(len(rest), _tilt_limit(config)))


def _continued(framing: Framing, prediction: _Prediction) -> Framing:
    """Continue a window's framing through the forecast, in which a subject keeps its place in the frame."""
    last = len(framing.slack) - 1
    index = np.arange(last + 1 + len(prediction.intervals) - prediction.known).clip(max=last)
    centred = None if framing.centred is None else framing.centred[index]
    return Framing(framing.middle[index], framing.slack[index], framing.scale[index], framing.presence[index], centred)


def _shift_target(prediction: _Prediction, framing: Framing | None, axis: int, config: PathConfig) -> _AxisTarget:
    """Return the target of x or y, which stays in the corridor of a reframed output, and follows its subject."""
    free, first = _free_target(prediction, config), -len(prediction.intervals)
    if framing is None:
        return free
    rest, presence = framing.middle if framing.centred is None else framing.centred, float(framing.presence[first])
    rate = presence / CONTROL.follow_s[1] + (1 - presence) / free.return_s
    hold_s = max(presence * CONTROL.follow_s[0], free.hold_s)
    return replace(free, rest=rest[first:, axis], slack=framing.slack[first:, axis], return_s=1 / rate, hold_s=hold_s)
