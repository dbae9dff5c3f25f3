"""What the path solver minimises: shake as the eye sees it, the crop's breathing, and the lean of the horizon.

Shake is the distance of the output's path from a smooth path, which is solved for with it: that one may go anywhere,
but its acceleration costs. Together the two are Butterworth's high-pass of second order, banded: swings quicker than
some 0.4 Hz count, and a pan, however fast, is no shake. The differences are those of Grundmann, Kwatra, Essa 2011, with
zoom as a variable.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial

import numpy as np
from numpy.typing import NDArray

from stabilize.core import CameraPath, Float, FrameGeometry
from stabilize.fields.similarity import Complex, to_complex, to_real
from stabilize.fields.warp import Margin, window_margin
from stabilize.path.capture_time import capture_intervals
from stabilize.path.crop import half_span
from stabilize.path.differences import Difference, Tap, between_paths, differences
from stabilize.path.framing import Framing, framing_of
from stabilize.path.interior_point import Term
from stabilize.path.keyframes import values_at
from stabilize.path.subject import with_subject
from stabilize.path.sweeps import without_sweeps
from stabilize.settings import AxisStrength, PathConfig

HORIZON_FRAMES_MAX = 3000  # of smoothing: the weights grow with its fourth power
# Per frame and in units, against a reward of 1 for the whole width. Of equally steady settings these keep most of the
# picture; .1 more jitter brings .01 more view, whichever is changed (docs/decisions.md, "The path").
SHAKE_CURVATURE = (130.0, 520.0, 130.0, 130.0)  # for zoom, roll, x and y: of the distance from the smooth path
ZOOM_CURVATURE = 750.0  # of the distance of the crop's own scale from its smooth one, whatever the camera's zoom does
SMOOTH_SIGMA = 0.5  # smoothing horizons: of the Gaussian that is as smooth as the smooth path
ACCELERATION_TIME = 0.23  # smoothing horizons within which an acceleration of the output costs what its distance does
ZOOM_SPEED_TIME = 0.1  # the same of its speed: without, some clips zoom by 5 % a second
ZOOM_ACCELERATION_TIME = 0.12  # the same of the crop's scale: without, it jumps in frames that need a tighter crop
ZOOM_SPEED_MAX = 0.037  # of the crop's scale in a second
ZOOM_LIMIT_S = 3.0  # what is zoomed faster costs as much as losing that width for so long
DRIFT_TIME = 1.0  # smoothing horizons within which the speed of a short shot costs what its distance does
DRIFT_HORIZON_MAX_S = 1.0  # a shot of twice as long shows its swings, however smooth the path is to be
DRIFT_UNITS = 0.1  # from the first frame to the last, beyond which it is a pan: holding it takes 5 % of the width
# Per frame and radian of lean: more than any crop that levels it costs, so that only the frame's edge stops it.
HORIZON_WEIGHT = 10.0
TARGET_WEIGHT = 2.0  # of the distance from a target: twice what following it costs of the view: only the edge stops it
TRIPOD_WEIGHT = 3.3  # of the first difference in tripod mode, for a time of one frame
WEIGHT_MIN = 1e-6  # the solver needs weights above 0
ZOOM, PATH, SHIFT = np.array([[1.0, 0, 0, 0], [0, 1, 1, 1], [0, 0, 1, 1]])  # what a penalty is of


@dataclass(frozen=True, slots=True)
class SolverInput:
    """A camera path, the settings, and the times of the whole video, computed once rather than for every shot."""

    camera: CameraPath
    """Of n frames, without the sweeps that no crop can follow."""
    config: PathConfig
    """Settings of the path."""
    time_s: Float
    """(n,) time of each frame, seconds since the first."""
    intervals: Float
    """(n-1,) between the captures of frames, in units of the median interval."""
    interval_s: float
    """Median time between frames, seconds."""
    window: Margin
    """(x, y) px by which the output is smaller than the frame at each side, below 0: it has a shape of its own."""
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
    swept: NDArray[np.bool_] | None = None
    """(n-1,) the steps from which a sweep was taken out."""

    def smoothness_s(self, frames: slice) -> Float:
        """Return the smoothing time (n,) at some frames."""
        if self.chosen_s is None:
            return values_at(self.config.smoothness_s, self.time_s[frames])
        return self.chosen_s[frames]

    def max_crop(self, frames: slice) -> Float:
        """The share of the width (n,) that may be cropped from each frame."""
        return values_at(self.config.max_crop, self.time_s[frames])

    def follows(self, frames: slice) -> NDArray[np.bool_]:
        """In which frames (n,) the window goes with a subject, even where the background then moves more."""
        return np.zeros(frames.stop - frames.start, bool) if self.framing is None else self.framing.presence[frames] > 0


def solver_input(camera: CameraPath, config: PathConfig, *, whole_shots: bool = True) -> SolverInput:
    """The input of the solver for all shots of a video or, if not `whole_shots`, for a window of live video."""
    timeline = camera.timeline
    intervals = capture_intervals(camera)
    followed = partial(without_sweeps, intervals=intervals, whole_shots=whole_shots)
    held = with_subject(camera, config)
    steadied = followed(held)
    window = window_margin(camera.geometry, config.width_over_height)
    background = followed(camera) if camera.subject is not None and config.steady == "auto" else None
    times = timeline.time_s, intervals, timeline.interval_s
    framing = framing_of(camera, config, window)
    swept = np.asarray(~np.isclose(steadied.step, held.step).all(axis=1))
    return SolverInput(steadied, config, *times, window, background=background, framing=framing, swept=swept)


def objective_terms(data: SolverInput, frames: slice, shake: Float, zoom: Float, roll: Float) -> tuple[Term, ...]:
    """Penalties over some frames of one shot, and the lean where a horizon is set.

    `shake` and `zoom` (n,) multiply the penalties of the output's shake and of the crop's breathing. The crop's scale
    is measured along a `roll` (n,), that of the solution before: a crop that turns does not zoom. In tripod mode the
    path's speed has a weight that outweighs all others.
    """
    camera, config, time_s = data.camera, data.config, data.time_s[frames]
    pairs = slice(frames.start, frames.stop - 1)
    steps = _wanted_steps(data, frames)
    of_path = differences(steps, data.intervals[pairs], orders=2)
    of_crop, upright = _own_differences(data.intervals[pairs], roll), np.exp(-1j * roll)
    horizon_frames = np.minimum(data.smoothness_s(frames) / data.interval_s, HORIZON_FRAMES_MAX)
    of_shake = shake[:, None] * PATH * SHAKE_CURVATURE
    of_zoom = zoom[:, None] * ZOOM * ZOOM_CURVATURE
    terms = [_squares(between_paths(len(time_s)).times(upright), of_shake + of_zoom)]
    slow = (ZOOM_SPEED_TIME * horizon_frames[:-1, None]) ** 2
    terms.append(_squares(of_crop[0], slow * of_zoom[:-1]))
    if len(time_s) > 2:
        inner = slice(1, -1)
        smooth = (SMOOTH_SIGMA * horizon_frames[inner, None]) ** 4 / 4
        # Along the axes of the middle frame's crop: along any others, noise of the zoom would count as roll.
        acceleration = of_path[1].times(steps[:-1, 0] * upright[inner])
        terms += [
            _squares(acceleration.on_path(1), smooth * of_shake[inner]),
            _squares(acceleration, (ACCELERATION_TIME * horizon_frames[inner, None]) ** 4 * of_shake[inner]),
            _squares(of_crop[1].on_path(1), smooth * of_zoom[inner]),
            _squares(of_crop[1], (ZOOM_ACCELERATION_TIME * horizon_frames[inner, None]) ** 4 * of_zoom[inner]),
        ]
    if config.tripod:
        terms.append(Term(of_path[0], np.tile(TRIPOD_WEIGHT * horizon_frames[:-1, None], (1, 4))))
    if config.horizon_deg is not None and camera.level is not None:
        terms += _horizon_terms(camera.level[frames], np.radians(values_at(config.horizon_deg, time_s)))
    if data.target is not None:
        terms.append(_target_term(data.target[frames], half_span(camera.geometry)))
    return tuple(terms)


def _own_differences(intervals: Float, roll: Float) -> list[Difference]:
    """First and second ones of the crop by itself, along its `roll` (n,): their first column is that of its scale."""
    turning = np.column_stack([np.exp(1j * np.diff(roll)), np.zeros(len(intervals))])
    return [one.times(np.exp(-1j * roll[: len(one.offset)])) for one in differences(turning, intervals, orders=2)]


def zoom_limit_terms(data: SolverInput, frames: slice, pose: Float) -> tuple[Term, ...]:
    """How much faster than ZOOM_SPEED_MAX the crop zooms, near the poses (n, 4) of a solution; none if that does not.

    |speed - limit| + |speed + limit| is constant within the limit, so a path that keeps to it stays as it is.
    """
    intervals, turn = data.intervals[frames.start : frames.stop - 1], to_complex(pose)[:, 0]
    scale = np.abs(turn)
    limit = ZOOM_SPEED_MAX * data.interval_s * (scale[1:] + scale[:-1]) / 2
    if (np.abs(np.diff(scale)) <= limit * intervals).all():
        return ()
    speed, offset = _own_differences(intervals, np.angle(turn))[0], to_complex(limit[:, None] * ZOOM)
    weight = np.tile(np.maximum(ZOOM_LIMIT_S / data.interval_s / 2 * ZOOM, WEIGHT_MIN), (len(limit), 1))
    return tuple(Term(replace(speed, offset=sign * offset), weight) for sign in (-1, 1))


def drift_terms(data: SolverInput, frames: slice) -> tuple[Term, ...]:
    """The speed of the output in a shot that ends before a swing does; none for a longer one, or a part of a shot.

    There half a swing is as smooth as a pan. It is told from one by how little it moves the picture.
    """
    pairs = slice(frames.start, frames.stop - 1)
    horizon_s = min(float(data.smoothness_s(frames).mean()), DRIFT_HORIZON_MAX_S)
    shortness = min(2 - data.intervals[pairs].sum() * data.interval_s / horizon_s, 1)
    if shortness <= 0 or frames not in data.camera.shots:
        return ()
    steps = _wanted_steps(data, frames)
    halfway = np.sqrt(steps[:, 0])  # between the axes of both frames
    drift = abs((steps[:, 1] / halfway).sum())
    weight = shortness * (DRIFT_TIME * horizon_s / data.interval_s) ** 2 / (1 + (drift / DRIFT_UNITS) ** 6)
    speed = differences(steps, data.intervals[pairs], orders=1)[0].times(halfway)
    return (_squares(speed, np.tile(weight * SHIFT * SHAKE_CURVATURE, (len(steps), 1))),)


def _wanted_steps(data: SolverInput, frames: slice) -> Complex:
    """The share of the steps (n-1, 2) between some frames that is to be steadied."""
    pairs, strength = slice(frames.start, frames.stop - 1), stored_strength(data.config.strength, data.camera.geometry)
    return to_complex(scaled(data.camera.step[pairs], strength, data.time_s[pairs]))


def _target_term(target: Float, span: Float) -> Term:
    """How far the crop is turned and shifted from target poses (n, 4)."""
    turn, shift = to_complex(target).T
    back = turn.conj() / np.abs(turn)
    offset = np.stack([np.zeros_like(back), -back * shift], axis=1)
    weight = np.maximum(TARGET_WEIGHT / span.min() * PATH, WEIGHT_MIN)
    return Term(Difference(back[None], offset, (Tap(0),)), np.tile(weight, (len(target), 1)))


def towards(target: Float, curvature: Float) -> Term:
    """Squares of the distance of the crop from target poses (m, 4), in the first m frames."""
    return _squares(Difference(np.ones((1, len(target)), complex), -to_complex(target), (Tap(0),)), curvature)


def _squares(difference: Difference, curvature: Float) -> Term:
    return Term(difference, np.maximum(curvature, WEIGHT_MIN), squared=True)


def stored_strength(strength: AxisStrength, geometry: FrameGeometry) -> AxisStrength:
    """Strengths for the axes of the stored picture, from those for the displayed picture."""
    return AxisStrength(strength.y, strength.x, strength.roll) if geometry.lies_on_its_side else strength


def scaled(step: Float, strength: AxisStrength, time_s: Float) -> Float:
    """The share of steps or poses (n, 4) that is wanted, by axis; zoom is left whole."""
    if strength == AxisStrength():
        return step
    x, y, roll = (values_at(share, time_s) for share in (strength.x, strength.y, strength.roll))
    z = np.exp(1j * np.angle(to_complex(step)[:, 0]) * roll) * np.abs(to_complex(step)[:, 0])
    w = step[:, 2] * x + 1j * step[:, 3] * y
    return to_real(np.stack([z, w], axis=1))


def _horizon_terms(level: Float, limit: Float) -> list[Term]:
    """The lean r beyond a limit (n,), radians: |r| for a limit of 0, else (|r - limit| + |r + limit|) / 2.

    The latter is constant within the limit. Frames whose level (n,) is NaN have no such term.
    """
    offsets = (-limit, limit) if limit.any() else (limit,)
    weight = np.full((len(level), 4), WEIGHT_MIN)
    weight[np.isfinite(level), 1] = HORIZON_WEIGHT / len(offsets)
    upright = np.nan_to_num(level)
    zero = np.zeros((len(level), 2), complex)
    return [Term(Difference(np.exp(-1j * (upright + offset))[None], zero, (Tap(0),)), weight) for offset in offsets]
