"""The penalties in the objective of the default solver: shake, breathing, horizon tilt and distance from a target.

*Shake* is the distance of the output's path from a smooth path that is optimised together with it. The smooth path has
no constraints, but its acceleration is penalised. Together these two penalties act as a second-order Butterworth
high-pass filter: at a smoothing time of 1 s, oscillations above about 0.45 Hz are penalised, and a steady pan of any
speed is not. *Breathing* is the same measure for the scale of the crop.

A `Difference` is an affine function of the crop poses (a, b, x, y) of a few neighbouring frames, such as the output's
velocity (Grundmann, Kwatra and Essa 2011). A `Term` sums its weighted squares or absolute values. `Difference.times`
multiplies it by a complex factor: after a rotation by minus the crop's roll, its components mean (scale, roll, x, y).
In complex form, a pose or step is the pair (a + ib, x + iy).
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.geometry.crop import half_span
from stabilize.geometry.similarity import Complex, to_complex
from stabilize.path.crop_solver.differences import Difference, Tap, between_paths, differences, distance_from
from stabilize.path.crop_solver.inputs import Intent, SolverInput, held_zoom, steps_to_stabilise
from stabilize.path.crop_solver.interior_point import Term
from stabilize.settings.keyframes import values_at

# Longest smoothing time, in frames. Weights grow with its fourth power, which would make the system ill-conditioned.
SMOOTHING_FRAMES_MAX = 3000
# Index of the smooth path among the two paths that are solved for. The crop has index 0.
SMOOTH_PATH = 1
# Masks that select the components of (scale, roll, x, y) to which a penalty applies.
SCALE = np.array([1.0, 0, 0, 0])
ROLL_AND_SHIFT = np.array([0.0, 1, 1, 1])
SHIFT = np.array([0.0, 0, 1, 1])


def objective_terms(data: SolverInput, frames: slice, shake: Float, zoom: Float, roll: Float) -> tuple[Term, ...]:
    """Return the penalties that apply in every round.

    Args:
        data: The camera path and the settings of the whole video.
        frames: n consecutive frames of one shot.
        shake: (n,) factors for the penalties on the output's roll and shift.
        zoom: (n,) factors for the penalties on the crop's scale.
        roll: (n,) roll of the crop in the previous solution, in radians. The scale is linearised at it.
    """
    camera, config, parameters = data.camera, data.config, data.parameters.objective
    terms = _smoothing_terms(data, frames, shake, zoom, roll)
    if data.intent is not None:
        terms += _intent_terms(data, data.intent, frames, roll)
    if config.horizon_deg is not None and camera.level is not None:
        tilt_limit = np.radians(values_at(config.horizon_deg, data.time_s[frames]))
        terms += _horizon_terms(camera.level[frames], tilt_limit, parameters.horizon)
    if data.target is not None:
        half_short_side = half_span(camera.geometry).min()
        terms.append(_target_term(data.target[frames], parameters.target / half_short_side))
    return tuple(terms)


def _smoothing_terms(data: SolverInput, frames: slice, shake: Float, zoom: Float, roll: Float) -> list[Term]:
    """Return the squared penalties on shake and breathing. The arguments are those of `objective_terms`."""
    parameters = data.parameters.objective
    intervals = data.intervals[frames.start : frames.stop - 1]
    smoothing_frames = np.minimum(data.smoothness_s(frames) / data.interval_s, SMOOTHING_FRAMES_MAX)[:, None]
    shake_weight = shake[:, None] * ROLL_AND_SHIFT * parameters.shake
    zoom_weight = zoom[:, None] * SCALE * parameters.zoom
    zoom_speed_time, zoom_acceleration_time = parameters.zoom_times
    undo_roll = np.exp(-1j * roll)

    distance_from_smooth_path = between_paths(len(roll)).times(undo_roll)
    scale_differences = _scale_differences(intervals, roll)
    zoom_speed = scale_differences[0]
    terms = [
        _squared_term(distance_from_smooth_path, shake_weight + zoom_weight),
        _squared_term(zoom_speed, (zoom_speed_time * smoothing_frames[:-1]) ** 2 * zoom_weight[:-1]),
    ]
    if len(roll) < 3:  # An acceleration needs three frames.
        return terms

    steps = steps_to_stabilise(data, frames)
    inner = slice(1, -1)
    # Use the axes of the crop in the middle one of the three frames. In any others, noise in scale would count as roll.
    to_middle_crop = steps[:-1, 0] * undo_roll[inner]
    acceleration = differences(steps, intervals, orders=2)[1].times(to_middle_crop)
    zoom_acceleration = scale_differences[1]
    stiffness = (parameters.smooth_sigma * smoothing_frames[inner]) ** 4 / 4
    acceleration_factor = (parameters.acceleration_time * smoothing_frames[inner]) ** 4
    zoom_acceleration_factor = (zoom_acceleration_time * smoothing_frames[inner]) ** 4
    return [
        *terms,
        _squared_term(acceleration.on_path(SMOOTH_PATH), stiffness * shake_weight[inner]),
        _squared_term(acceleration, acceleration_factor * shake_weight[inner]),
        _squared_term(zoom_acceleration.on_path(SMOOTH_PATH), stiffness * zoom_weight[inner]),
        _squared_term(zoom_acceleration, zoom_acceleration_factor * zoom_weight[inner]),
    ]


def _intent_terms(data: SolverInput, intent: Intent, frames: slice, roll: Float) -> list[Term]:
    """Return penalties on speed that was not intended. It is most visible, and costs most, where nothing else moves."""
    parameters, pairs = data.parameters.objective, slice(frames.start, frames.stop - 1)
    intervals, speed = data.intervals[pairs], np.linalg.norm(intent.velocity[pairs], axis=1, keepdims=True)
    moving_s, resting_s = parameters.drift_times_s
    squared_drift_time = moving_s**2 + (resting_s**2 - moving_s**2) / (1 + (speed / parameters.resting_speed) ** 4)
    drift = differences(steps_to_stabilise(data, frames), intervals, orders=1)[0].times(np.exp(-1j * roll[:-1]))
    drift_weight = squared_drift_time / data.interval_s**2 * ROLL_AND_SHIFT * parameters.shake

    zoom_visibility = 1 / (1 + (speed / parameters.zoom_masking_speed) ** 2)
    zoom_weight = zoom_visibility * (parameters.visible_zoom_time_s / data.interval_s) ** 2 * SCALE * parameters.zoom
    return [
        _squared_term(drift.on_path(SMOOTH_PATH), drift_weight),
        _squared_term(_scale_differences(intervals, roll)[0], zoom_weight),
        *_hold_terms(data, intent.is_held[pairs], frames),
    ]


def _hold_terms(data: SolverInput, is_held: NDArray[np.bool_], frames: slice) -> list[Term]:
    """Return penalties on the output's speed, including that of its zoom, in the held pairs (n-1,) of n frames."""
    if not is_held.any():
        return []
    pairs = slice(frames.start, frames.stop - 1)
    shift_creep, zoom_creep = data.parameters.holds.creep_accelerations
    creep = np.array([zoom_creep, shift_creep, shift_creep, shift_creep])
    weight = is_held[:, None] / (creep * data.interval_s**2)
    intervals, steps = data.intervals[pairs], steps_to_stabilise(data, frames)
    speed = differences(steps, intervals, orders=1)[0]
    rotation_scale = steps[:, 0] / np.abs(steps[:, 0]) * held_zoom(data, frames)
    roll_and_zoom_speed = differences(np.column_stack([rotation_scale, np.zeros(len(steps))]), intervals, orders=1)[0]
    return [_squared_term(speed, weight * SHIFT), _squared_term(roll_and_zoom_speed, weight * (1 - SHIFT))]


def _scale_differences(intervals: Float, roll: Float) -> list[Difference]:
    """Return differences whose first components are the speed and the acceleration of the crop's scale.

    They ignore the camera's motion. The crop's `roll` (n,) is compensated, so a crop that only rotates does not zoom.
    """
    roll_steps = np.column_stack([np.exp(1j * np.diff(roll)), np.zeros(len(intervals))])
    return [
        difference.times(np.exp(-1j * roll[: len(difference.offset)]))
        for difference in differences(roll_steps, intervals, orders=2)
    ]


def zooms_too_fast(data: SolverInput, frames: slice, pose: Float) -> NDArray[np.bool_]:
    """Return for each crop pose (n, 4) whether its scale has changed faster than the limit since the previous frame."""
    log_scale = np.log(np.hypot(pose[:, 0], pose[:, 1]))
    speed = np.abs(np.diff(log_scale)) / data.intervals[frames.start : frames.stop - 1]
    return np.append(False, speed > data.parameters.objective.zoom_speed_max * data.interval_s)


def zoom_limit_terms(data: SolverInput, frames: slice, pose: Float) -> tuple[Term, ...]:
    """Return a penalty on the zoom speed beyond its limit, linearised at the previous crop poses (n, 4).

    The sum |speed - limit| + |speed + limit| is constant within the limit, so it does not affect a slower zoom.
    """
    parameters = data.parameters.objective
    rotation_scale = to_complex(pose)[:, 0]
    scale = np.abs(rotation_scale)
    speed_limit = parameters.zoom_speed_max * data.interval_s * (scale[1:] + scale[:-1]) / 2
    speed = _scale_differences(data.intervals[frames.start : frames.stop - 1], np.angle(rotation_scale))[0]
    offset = to_complex(speed_limit[:, None] * SCALE)
    weight = parameters.zoom_limit_s / data.interval_s / 2 * SCALE
    return tuple(Term(replace(speed, offset=sign * offset), weight) for sign in (-1, 1))


def drift_terms(data: SolverInput, frames: slice) -> tuple[Term, ...]:
    """Return a penalty on the output's squared speed if the frames are a whole, very short shot; otherwise nothing.

    Such a shot may contain only half a period of a slow back-and-forth motion. That is as smooth as a pan, so the
    penalty on shake misses it. Only the distance travelled tells the two apart, so the weight falls steeply with it.
    """
    parameters = data.parameters.objective
    intervals = data.intervals[frames.start : frames.stop - 1]
    smoothing_s = min(float(data.smoothness_s(frames).mean()), parameters.short_shot_s / 2)
    duration_s = intervals.sum() * data.interval_s
    shortness = min(2 - duration_s / smoothing_s, 1)  # 1 up to one smoothing time, and 0 at two
    if shortness <= 0 or frames not in data.camera.shots:
        return ()
    steps = steps_to_stabilise(data, frames)
    half_rotation = np.sqrt(steps[:, 0])  # gives axes halfway between those of a pair's two frames
    travel = abs((steps[:, 1] / half_rotation).sum())
    pan_attenuation = 1 + (travel / parameters.short_pan_distance) ** 6
    weight = shortness * (smoothing_s / data.interval_s) ** 2 / pan_attenuation
    velocity = differences(steps, intervals, orders=1)[0].times(half_rotation)
    return (_squared_term(velocity, weight * SHIFT * parameters.shake),)


def _horizon_terms(level_roll: Float, tilt_limit: Float, weight_per_radian: float) -> list[Term]:
    """Return a penalty on the tilt of the horizon beyond a limit (n,), in radians.

    The tilt is the crop's roll minus `level_roll` (n,), which is NaN in frames without a known horizon. The penalty
    (|tilt - limit| + |tilt + limit|) / 2 is constant within the limit. A limit of 0 needs only the term |tilt|.
    """
    bounds = (-tilt_limit, tilt_limit) if tilt_limit.any() else (tilt_limit,)
    weight = np.zeros((len(level_roll), 4))
    weight[np.isfinite(level_roll), 1] = weight_per_radian / len(bounds)
    no_offset = np.zeros((len(level_roll), 2), complex)
    rotations = (np.exp(-1j * (np.nan_to_num(level_roll) + bound)) for bound in bounds)
    return [Term(_rotated_pose(rotation, no_offset), weight) for rotation in rotations]


def _target_term(target: Float, weight: float) -> Term:
    """Return a penalty on the absolute roll and shift of the crop relative to target poses (n, 4)."""
    rotation_scale, shift = to_complex(target).T
    undo_roll = rotation_scale.conj() / np.abs(rotation_scale)
    offset = np.stack([np.zeros_like(undo_roll), -undo_roll * shift], axis=1)
    return Term(_rotated_pose(undo_roll, offset), weight * ROLL_AND_SHIFT)


def _rotated_pose(rotation: Complex, offset: Complex) -> Difference:
    """Return the function that multiplies each frame's crop pose by `rotation` (n,) and adds `offset` (n, 2)."""
    return Difference(rotation[None], offset, (Tap(frames_ahead=0),))


def squared_distance_term(target: Float, weight: Float) -> Term:
    """Return a penalty on the squared distance of the first m crop poses from target poses (m, 4)."""
    return _squared_term(distance_from(target), weight)


def _squared_term(difference: Difference, weight: Float) -> Term:
    """Return the penalty weight * difference**2 / 2, summed over frames and components."""
    return Term(difference, weight, squared=True)
