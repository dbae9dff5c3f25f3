"""Decide the crop of one shot frame by frame: choose its scale, ask the policy, and enforce the limits.

The roll may take a part of the room, and the shift gets what the roll leaves. The axes are x, y and roll, in this
order. An *offset* is the crop's distance from the frame's centre, in units and radians.
"""

import numpy as np

from stabilize.core import Float, Float16, FrameGeometry
from stabilize.core.outlook import Outlook
from stabilize.geometry.crop import half_span, output_span, relax_edges
from stabilize.geometry.similarity import Complex, complex_points, real_points, to_complex, to_real
from stabilize.geometry.smoothing import running_sum
from stabilize.geometry.warp import window_margin
from stabilize.path.crop_solver.inputs import apply_strength, stored_strength
from stabilize.path.online.corridor import Corridor, CorridorFollower, HorizonFollower, within_room
from stabilize.path.online.following import SubjectFollowing
from stabilize.path.online.policy import SAMPLE_TIMES_S, STATE_SIZE, Observation, advise, bundled_weights
from stabilize.path.online.room import fitting_wobble, roll_room, scaled_wobble, shift_room, wobble_reach
from stabilize.path.online.smoothness import LOG_SMOOTHNESS_MAX
from stabilize.path.online.turning import ViewTurning
from stabilize.path.online.zoom import DynamicZoom
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.settings import PathConfig

ROLL = 2
# The policy was trained within these ranges. A slower video is treated as if it played faster.
INTERVAL_MAX_S, SCALE_MIN = 1 / 12, 0.002
BLIND_S = 0.5, 2.0  # without any measurement, over which the crop begins to return to the middle of its room
RETURN_S = 1.0  # time constant of that


class Planner:
    """The controller of one shot."""

    def __init__(
        self, geometry: FrameGeometry, config: PathConfig, *, parameters: PathParameters = DEFAULT_PARAMETERS
    ) -> None:
        margin = window_margin(geometry, config.width_over_height)
        self._geometry, self._online = geometry, parameters.online
        self._frame, self._output = half_span(geometry), output_span(geometry, margin)
        self._following = SubjectFollowing(parameters.subject)
        self._framing = CorridorFollower(margin, self._output, parameters)
        self._horizon = HorizonFollower(parameters.online.control)
        self._zoom = DynamicZoom(self._frame, self._output, parameters.online)
        self._turning = ViewTurning(geometry, self._output, parameters.online.turning)
        self._offset, self._velocity = np.zeros(3), np.zeros(3)  # of the crop, and of the output per second
        self._middle = np.zeros(3)  # of the last frame's room
        self._scale: float | None = None  # of the last crop
        self._is_reframed = any(margin)
        self._used = 0.0  # the largest fraction of that room which the last shift used
        self._state = np.zeros((3, STATE_SIZE))  # of the policy
        self._age_s = 0.0
        self._reach = np.zeros(2)  # how far the wobble has lately moved the frame's edges outwards

    def decide(self, outlook: Outlook, config: PathConfig) -> tuple[Float, Float16, Float]:
        """Return the due frame's crop pose (4,), its wobble (rows, cols, 2), and the camera's step (4,) into it.

        The wobble and the step include the turn of the view. The warp is inside the frame. `config` has no keyframes.
        """
        is_first, intervals_s = not outlook.position, outlook.interval_s[outlook.position :]
        wobble = relax_edges(outlook.wobble[None].copy())[0] if config.model == "mesh" else outlook.wobble
        gain = 1.0 if is_first else min(intervals_s[0] / self._online.past_s, 1)
        self._reach += gain * (wobble_reach(wobble[None]) - self._reach)

        if outlook.blind_s > BLIND_S[0]:
            returned = np.interp(outlook.blind_s, BLIND_S, (0, min(intervals_s[0] / RETURN_S, 1)))
            self._offset = self._offset + returned * (self._middle - self._offset)

        last_shift = complex(*self._offset[:ROLL])
        self._turning.set_lens(outlook.lens, last_shift)
        moves = self._moves(outlook, config)
        framing, horizon, framed_scale = self._corridors(outlook, config)
        reserved = self._reach + self._room_for_tilt(horizon) * self._output[::-1]
        crop = self._zoom.advance(
            outlook,
            config,
            moves,
            self._velocity,
            reserved=reserved,
            framed=1 - framed_scale,
            used=1.0 if self._turning.is_short else self._used,
            edge_gain=self._turning.edge_gain,
        )

        still = self._offset[:, None] + np.cumsum(moves, axis=1)  # the offsets if the output stood still
        self._move(outlook, config, still, 1 - crop, corridors=(framing, horizon))
        scale = self._scale = 1 - crop[0]
        roll = self._offset[ROLL]
        pose = np.array([scale * np.cos(roll), scale * np.sin(roll), *self._offset[:ROLL]])

        shifts = complex(*pose[2:]) + running_sum(self._coasting(complex_points(moves[:ROLL].T), intervals_s)[1:])
        room = shift_room(self._frame, self._output, np.full(1, scale), np.full(1, roll))
        expected = np.hstack([np.tile(pose[:2], (len(shifts), 1)), real_points(shifts).clip(-room, room)])
        self._turning.advance(expected, complex(*self._middle[:ROLL]), intervals_s[0])
        wobble = self._turning.turned(wobble, shifts[0])
        step = self._turning.steps(to_complex(outlook.step[outlook.position, None]), np.array([last_shift, shifts[0]]))
        fit = fitting_wobble if config.model == "mesh" else scaled_wobble
        return pose, fit(wobble, pose, self._geometry, self._output), to_real(step)[0]

    def _coasting(self, shift: Complex, intervals_s: Float) -> Complex:
        """Return how the crop moves (n,) with the camera's shifts if the output keeps its velocity."""
        return np.asarray(shift - complex(*self._velocity[:ROLL]) * intervals_s)

    def _moves(self, outlook: Outlook, config: PathConfig) -> Float:
        """Return the motion (3, n) at the crop's centre that is to be stabilised, into the due and the later frames."""
        step = self._following.steps(outlook, config)
        step = apply_strength(step, stored_strength(config.strength, self._geometry), np.zeros(len(step)))
        steps, offset = to_complex(step), complex(*self._offset[:ROLL])
        offsets = offset + running_sum(self._coasting(steps[:, 1], outlook.interval_s[outlook.position :]))
        factor, shift = self._turning.steps(steps, offsets).T
        shift = shift + (factor - 1) * offset
        return np.array([shift.real, shift.imag, np.angle(factor)])

    def _corridors(self, outlook: Outlook, config: PathConfig) -> tuple[Corridor | None, Corridor | None, float]:
        """Return the corridors of the shift and of the roll, and the smallest scale at which a subject fits."""
        assert not isinstance(config.max_crop, tuple)
        scale_min = np.array([1 - config.max_crop])
        room_max = np.maximum(self._frame - scale_min[:, None] * self._output, 0)
        free_roll = self._online.control.roll_room * roll_room(room_max, self._output, scale_min)[0]
        framing, framed_scale = self._framing.advance(outlook, config, room_max[0], self._scale or scale_min[0])
        return framing, self._horizon.advance(outlook, config, free_roll), framed_scale

    def _room_for_tilt(self, horizon: Corridor | None) -> float:
        """Return the roll for which the crop must leave room, so that it can level the horizon."""
        if horizon is None:
            return 0.0
        return max(float((np.abs(horizon.middle) - horizon.slack).max()), 0.0) / self._online.control.level_room

    def _move(
        self,
        outlook: Outlook,
        config: PathConfig,
        still: Float,
        scale: Float,
        *,
        corridors: tuple[Corridor | None, Corridor | None],
    ) -> None:
        """Move the crop, given its offsets (3, n) in a still output and its scales (n,) in the known frames."""
        control, (framing, horizon) = self._online.control, corridors
        intervals_s = np.minimum(outlook.interval_s[outlook.position :], INTERVAL_MAX_S)
        interval_s, ahead_s = intervals_s[0], np.cumsum(intervals_s) - intervals_s[0]
        self._age_s += interval_s * bool(outlook.position)
        is_placed = self._is_reframed or config.center
        usable = 1.0 if is_placed else self._zoom.usable_fraction

        # The room of each axis in each known frame, for a roll that goes on evenly.
        upright = shift_room(self._frame, self._output, scale, np.zeros(len(scale)))
        roll_fraction = usable * control.roll_room if horizon is None else control.level_room
        rolls = within_room(horizon, roll_fraction * roll_room(upright, self._output, scale)[None])
        coasting_roll = rolls.limit(still[ROLL:] - self._velocity[ROLL] * (interval_s + ahead_s))[0]
        room = shift_room(self._frame, self._output, scale, coasting_roll).T
        room -= np.minimum(self._reach[:, None], self._online.wobble_reserve_max * room)
        if framing is not None and not is_placed:
            # Removing shake outranks keeping a subject in view: in a narrower corridor, the crop would jerk.
            width_min = np.maximum(self._zoom.shake_travel[:ROLL, None], control.tremor_room)
            framing = within_room(framing, usable * room, width_min)
        shifts = within_room(framing, usable * room, control.tremor_room)
        middle, slack = np.concatenate([shifts.middle, rolls.middle]), np.concatenate([shifts.slack, rolls.slack])
        if not outlook.position:
            self._middle = middle[:, 0]
            still = still + middle[:, :1]

        time_s = np.minimum(SAMPLE_TIMES_S, ahead_s[-1])
        offset, sampled_slack = _at_times(np.array([still - middle, slack]), ahead_s, time_s)
        shift_scale = np.minimum(usable * upright[0], np.inf if framing is None else framing.slack[:, 0])
        move = still[:, 0] - self._offset - (middle[:, 0] - self._middle)
        seen = Observation(
            offset,
            sampled_slack,
            time_s[None],
            np.maximum([*shift_scale, slack[ROLL, 0]], SCALE_MIN)[:, None],
            (move / interval_s * bool(outlook.position))[:, None],
            self._velocity[:, None],
            *np.array([interval_s, self._age_s, _log_smoothness(config), config.tripod])[:, None, None],
        )
        advised, self._state = advise(np, bundled_weights(), seen, self._state)
        wanted = middle[:, :1] + advised

        roll = rolls.limit(wanted[ROLL:])[:, 0]
        room = shift_room(self._frame, self._output, scale[:1], roll).T
        enforced = framing.first() if framing is not None and is_placed else None
        shift = within_room(enforced, usable * room, control.tremor_room).limit(wanted[:ROLL])
        self._offset, self._middle = np.append(shift, roll), middle[:, 0]
        self._used = float((np.abs(shift) / np.maximum(room, SCALE_MIN)).max())
        velocity = (still[:, 0] - self._offset) / interval_s
        self._velocity = velocity if outlook.position else np.zeros(3)


def _log_smoothness(config: PathConfig) -> float:
    assert not isinstance(config.smoothness_s, tuple)
    least = 2**-LOG_SMOOTHNESS_MAX
    return 0.0 if config.tripod else min(float(np.log2(max(config.smoothness_s, least))), LOG_SMOOTHNESS_MAX)


def _at_times(values: Float, known_s: Float, time_s: Float) -> Float:
    """Interpolate rows of values (..., n) at increasing times (n,) linearly, for times (m,) among those."""
    index = np.interp(time_s, known_s, np.arange(len(known_s)))
    before = index.astype(np.intp)
    earlier, later = values.take(before, -1), values.take(before + 1, -1, mode="clip")
    return np.asarray(earlier + (index - before) * (later - earlier))
