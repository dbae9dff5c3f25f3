"""Decide the crop of one shot frame by frame: estimate the intent, choose the zoom, and control roll and shift.

The roll is planned first, within a part of the room. The shift gets the room that this roll leaves. Only the first
frame of each plan is used.

More room for the roll would leave more shake, and planning the axes separately keeps each optimisation small.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from stabilize.core import Float, Float16
from stabilize.geometry.crop import half_span
from stabilize.geometry.similarity import real_points, to_complex
from stabilize.geometry.subject import displacement_at
from stabilize.path.crop_solver.inputs import apply_strength, stored_strength
from stabilize.path.online.controller import AxisProblem, plan_axis
from stabilize.path.online.forecast import forecast_motion, in_samples
from stabilize.path.online.intent import Intent, estimate_intent
from stabilize.path.online.room import fitting_wobble, roll_room, scaled_wobble, shift_room, without_reserve
from stabilize.path.online.targets import (
    AxisTarget,
    continued_framing,
    known_level,
    roll_target,
    shift_target,
    tilt_limit,
)
from stabilize.path.online.window import ROLL, SCALE, Prediction, Window
from stabilize.path.online.zoom import Zoom, crop_for_travel, first_crop, needed_crop
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.prepare.framing import Framing, within_reach

SOFTNESS_MIN = 1e-5  # units or radians; a crop limit of 0 leaves no room
REST_WEIGHT_MIN = 1e-10  # keeps the first frame's system positive definite at any frame rate


class Planner:
    """The controller of one shot."""

    def __init__(self, *, parameters: PathParameters = DEFAULT_PARAMETERS) -> None:
        self._online, self._framing_parameters = parameters.online, parameters.framing
        self._offset = np.zeros(3)  # of the crop from the centre
        self._zoom: Zoom | None = None
        self._velocity = np.zeros(3)  # of the output, per second
        self._mean_velocity = np.zeros(3)  # its recent average
        self._past = np.zeros((4, 0))  # velocities of the camera, per second
        self._followed = 0j  # what following a subject added to the last shift
        self._corridor: Float | None = None  # (3, 2) its last middle and slack, and how far it was moved to the crop
        self._stopped = 0.0  # `Intent.stopped`, delayed from the newest known frame to the one that is decided
        self._age = 0  # frames decided

    def resume(self, window: Window, shown: Float) -> None:
        """Continue from the first frames of a window, which were `shown` with these poses (k, 4); k is at least 1."""
        self._age, self._zoom = len(shown), Zoom(1 - float(np.hypot(*shown[-1, :2])), parameters=self._online.zoom)
        self._offset = np.array([*shown[-1, 2:], np.arctan2(shown[-1, 1], shown[-1, 0])])
        if len(shown) > 1:
            pairs = slice(0, len(shown) - 1)
            time_s = window.intervals[pairs] * window.camera.timeline.interval_s
            self._past = _moves(window.followed[pairs], window, shown[-1, 2:]) / time_s
            before, after = to_complex(shown[-2:])
            shift, roll = after[1] - before[1], np.angle(after[0] / before[0])
            self._velocity = self._past[:SCALE, -1] - np.array([shift.real, shift.imag, roll]) / time_s[-1]
            self._mean_velocity = self._velocity.copy()
            self._followed = complex(*(window.followed - window.camera.step)[pairs][-1, 2:])

    def decide(self, window: Window, shown: Float) -> tuple[Float, Float16]:
        """Return the next frame's crop pose (4,), and its wobble (rows, cols, 2). Their warp is inside the frame.

        The first frames of the window were `shown` with these poses (k, 4): at least two, or else the whole shot.
        """
        control = self._online.control
        camera, config, position = window.camera, window.config, len(shown)
        frame, output = half_span(camera.geometry), window.output
        prediction, velocity = self._predict(window, position)
        framing = window.framing and self._reachable(continued_framing(window.framing, prediction), window, shown)
        level = known_level(camera, position, config)
        intent = estimate_intent(velocity, prediction.interval_s, parameters=self._online)
        delay_s = control.stop_ease_s + prediction.lead_s
        self._stopped += (intent.stopped - self._stopped) * min(prediction.interval_s / delay_s, 1)
        scale = 1 - self._crop(window, prediction, velocity[:SCALE], intent, level)
        usable = self._zoom.usable_fraction if self._zoom and framing is None else 1.0

        upright = shift_room(frame, output, scale, np.zeros(len(scale)))
        room = roll_room(upright, output, scale) * (control.roll_room if level is None else control.level_room)
        target = roll_target(prediction, level, config, parameters=control)
        roll = self._control(ROLL, prediction, target, intent, room=usable * room, limit=room[0])
        room = shift_room(frame, output, scale, roll)
        for axis, usual in enumerate(without_reserve(room, window.reach, parameters=self._online).T):
            target = shift_target(prediction, framing, axis, config, parameters=control)
            self._control(axis, prediction, target, intent, room=usable * usual, limit=room[0, axis])
        self._mean_velocity += (self._velocity - self._mean_velocity) * min(prediction.interval_s / control.carry_s, 1)
        self._age += 1
        pose = np.array([scale[0] * np.cos(roll[0]), scale[0] * np.sin(roll[0]), *self._offset[:ROLL]])
        fit = fitting_wobble if config.model == "mesh" else scaled_wobble
        return pose, fit(camera.wobble[position], pose, camera.geometry, output)

    def _predict(self, window: Window, position: int) -> tuple[Prediction, Float]:
        """Return the prediction from a frame on, and all known velocities (4, m) of the camera, per second."""
        interval_s, is_first = window.camera.timeline.interval_s, position == 0
        moves = _moves(self._steps(window, position), window, self._offset[:ROLL])
        intervals = window.intervals[max(position - 1, 0) :]
        velocity = np.hstack([self._past, moves / (intervals * interval_s)])
        if not is_first:
            memory = in_samples(self._online.forecast.memory_s, interval_s, parameters=self._online.forecast)
            self._past = velocity[:, : self._past.shape[1] + 1][:, -memory:]
        forecast = forecast_motion(velocity[:SCALE] * interval_s, interval_s, parameters=self._online.forecast)
        known = len(intervals) + is_first
        expected = self._online.control.forecast_gain * forecast.velocity
        moves = np.hstack([np.zeros((3, int(is_first))), moves[:SCALE], expected])
        intervals = np.concatenate([np.ones(int(is_first)), intervals, np.ones(forecast.error.shape[1])])
        offset = self._offset[:, None] + np.cumsum(moves, axis=1)
        error = np.hstack([np.zeros((3, known)), forecast.error])
        return Prediction(known, interval_s, intervals, offset, error), velocity

    def _steps(self, window: Window, position: int) -> Float:
        """Return the steps (m, 4) of camera and subject, from the one into a frame on.

        The weight of a subject is estimated again for every window. A change of it fades in, or it would be a jerk.
        """
        camera, step, first = window.camera, window.followed.copy(), max(position - 1, 0)
        followed = to_complex(step - camera.step)[:, 1]
        if position > 1:
            later_s = np.arange(1, len(step) - first + 1) * camera.timeline.interval_s
            revision = (self._followed - followed[first - 1]) * np.exp(-later_s / self._online.control.revision_s)
            step[first:, 2:] += real_points(revision)
        if position:
            self._followed = complex(*(step - camera.step)[first, 2:])
        return step[first:]

    def _reachable(self, framing: Framing, window: Window, shown: Float) -> Framing:
        """Return `within_reach` of a framing, but move its corridor only by as much as that has jumped.

        Otherwise a crop that lags behind a pan would take the corridor with it.
        """
        position, camera = len(shown), window.camera
        middle, slack = framing.middle[position], framing.slack[position]
        reachable = within_reach(
            framing, shown, camera.step, camera.timeline.interval_s, parameters=self._framing_parameters
        )
        moved = reachable.middle - framing.middle
        if self._corridor is not None:
            last_middle, last_slack, last_moved = self._corridor
            most = np.abs(last_moved) + np.abs(middle - last_middle) + np.maximum(last_slack - slack, 0)
            moved = moved.clip(-most, most)
        self._corridor = np.array([middle, slack, moved[position]])
        return replace(framing, middle=framing.middle + moved)

    def _crop(
        self, window: Window, prediction: Prediction, velocity: Float, intent: Intent, level: Float | None
    ) -> Float:
        """Return the crop (n,) of the next frames, for the camera's velocities (3, m)."""
        zoom, shake = self._online.zoom, intent.shake
        config, interval_s = window.config, prediction.interval_s
        assert not isinstance(config.max_crop, tuple)
        if config.zoom == "static":
            return np.full(len(prediction.intervals), config.max_crop)
        framed = 1.0 if window.framing is None else 1 - float(window.framing.scale[-prediction.known])
        tilt = (
            0.0 if level is None else max(np.abs(level).max() - tilt_limit(config), 0) / self._online.control.level_room
        )
        reserved = window.reach + tilt * window.output[::-1]
        spans = half_span(window.camera.geometry), window.output
        needed = needed_crop(shake[:, None], reserved, *spans, parameters=zoom)
        light_max = zoom.least * config.max_crop
        for_jolt = min(crop_for_travel(zoom.jolt_room * intent.jolt, np.zeros(2), *spans), light_max)
        least = max(min(zoom.headroom * needed, light_max), for_jolt)
        needed = config.max_crop if config.tripod or config.center else max(needed, least)
        if self._zoom is None:
            # What looks like a pan in the first frames of a shaky shot may be a part of its sway.
            shake_max = zoom.headroom * shake[:, None] if velocity.shape[1] > 1 else np.inf
            first = needed_crop(np.minimum(np.abs(velocity), shake_max), reserved, *spans, parameters=zoom)
            first = first_crop(first, prediction.lead_s, parameters=zoom)
            self._zoom = Zoom(min(max(first, needed), framed, config.max_crop), parameters=zoom)
        self._zoom.make_room(for_jolt, prediction.lead_s)
        output_speed = (1 - intent.stopped) * float(np.hypot(*self._mean_velocity[:ROLL]))
        return self._zoom.advance(needed, framed, config.max_crop, prediction.intervals * interval_s, output_speed)

    def _control(
        self, axis: int, prediction: Prediction, target: AxisTarget, intent: Intent, *, room: Float, limit: float
    ) -> Float:
        """Move the crop along one axis, and return its planned offsets (n,).

        They should be within the `room` (n,). The first one is within the `limit`.
        """
        control = self._online.control
        offset, interval_s, frames = prediction.offset[axis], prediction.interval_s, np.arange(len(room))
        slack = target.slack / (1 - control.softness)  # its soft limit sets in at its edge
        low, high = ((target.middle + side * slack).clip(-room, room) for side in (-1, 1))
        age = self._age + frames
        speed_weight = (target.hold_s / interval_s + control.hold_growth * (prediction.known - 1)) ** -2
        moving, intended, carried, reach = 1.0, 0.0, target.carry * self._velocity[axis], limit
        if target.follows_intent:
            moving = intent.moving if self._age else 1.0  # the first crop has no other reason to be near the centre
            catching_up = offset[prediction.known - 1] / control.catch_up_s
            intended = min(max(intent.velocity[axis], min(catching_up, 0)), max(catching_up, 0)) * interval_s
            carry = (1 - self._stopped) * (control.carry + control.stop_carry * intent.stopped)
            carried, reach = carry * self._mean_velocity[axis], room[0]
            # The forecast has learnt the pan, and would take each sway after it for the start of another.
            offset = offset + intent.stopped * (prediction.extended(offset) - offset)
        return_rate = moving / target.return_s + abs(carried) / (reach + SOFTNESS_MIN)
        return_rate = min(return_rate, 1 / control.follow_s[0], 1 / interval_s)  # a faster return would oscillate
        softness = control.softness * (high - low) / 2 + control.softness_errors * prediction.error[axis]
        camera = prediction.extended(offset) + intended * np.maximum(frames + 1 - prediction.known, 0)
        problem = AxisProblem(
            velocity=self._velocity[axis] * interval_s,
            intervals=prediction.intervals,
            rest=camera - target.rest.clip(-room, room),
            low=offset - high,
            high=offset - low,
            softness=np.minimum(softness, target.softness_max * room) + SOFTNESS_MIN,
            acceleration_weight=(age > 1) * np.minimum(age * interval_s / control.onset_s, 1) ** 2,
            speed_weight=np.where(age > 0, speed_weight, 0.0),
            rest_weight=max(speed_weight * (interval_s * return_rate) ** 2, REST_WEIGHT_MIN),
            limit_weight=(interval_s / control.limit_s) ** 4,
            intended_velocity=intended,
        )
        bound = np.append(limit, room[1:])
        planned = (offset - plan_axis(problem)).clip(-bound, bound)
        self._offset[axis] = planned[0]
        self._velocity[axis] = (offset[0] - planned[0]) / (prediction.intervals[0] * interval_s) if self._age else 0
        return np.asarray(planned)


def _moves(step: Float, window: Window, centre: Float) -> Float:
    """Return the motion (4, m) that the strengths ask to stabilise, of steps (m, 4) at the crop's `centre` (2,)."""
    step = apply_strength(step, stored_strength(window.config.strength, window.camera.geometry), np.zeros(len(step)))
    shift = displacement_at(step, centre[None])
    log_factor = np.log(to_complex(step)[:, 0])
    return np.array([shift.real, shift.imag, log_factor.imag, log_factor.real])
