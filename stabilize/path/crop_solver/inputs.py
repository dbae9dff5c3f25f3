"""The input of the default solver: the motion to stabilise, the settings, and the timing of the whole video.

A step is the similarity (a, b, x, y) from one frame to the next. In complex form it is the pair (a + ib, x + iy): its
rotation and scale, and its shift. Lengths are in units of half the frame's long side.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.core import CameraPath, Float, FrameGeometry
from stabilize.geometry.capture_time import capture_intervals
from stabilize.geometry.similarity import Complex, to_complex, to_real
from stabilize.geometry.warp import Margin, window_margin
from stabilize.path.coverage import Coverage
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.prepare.framing import Framing, framing_of
from stabilize.path.prepare.subject import with_subject
from stabilize.path.prepare.sweeps import without_sweeps
from stabilize.settings import AxisStrength, PathConfig
from stabilize.settings.keyframes import values_at


@dataclass(frozen=True, slots=True)
class Intent:
    """What the operator intended in each of the m frame pairs of a video."""

    is_held: NDArray[np.bool_]
    """(m,) where the output should stand still."""
    velocity: Float
    """(m, 4) change of the image's log scale, roll, x and y per second. For the scale in holds, see `held_zoom`."""


@dataclass(frozen=True, slots=True)
class SolverInput:
    """Everything that the solver needs for a video of n frames. It is computed once and shared by all shots."""

    camera: CameraPath
    """The motion to stabilise: blended with the subject's, and without sweeps (moves too fast for any crop)."""
    config: PathConfig
    """The user's settings."""
    time_s: Float
    """(n,) time of each frame, in seconds since the first."""
    intervals: Float
    """(n-1,) time between the captures of neighbouring frames, as a multiple of `interval_s`."""
    interval_s: float
    """Median time between frames, in seconds."""
    output_margin: Margin
    """Pixels (x, y) added at each side of the frame to get the output's shape; negative for another aspect ratio."""
    target: Float | None = None
    """(n, 4) crop poses, usually from a network, whose roll and shift the crop should follow."""
    background: CameraPath | None = None
    """The motion of the background alone, without sweeps, if `camera` is an automatic blend with a subject."""
    framing: Framing | None = None
    """Where the crop has to be to show the subject, with the settings `aspect` or `center`."""
    error: Float | None = None
    """(n-1,) standard error of each step; infinite where the step is unknown. None means that all are exact."""
    chosen_smoothness_s: Float | None = None
    """(n,) automatically chosen smoothing time of each frame. If given, it replaces that of the settings."""
    step_with_sweeps: Float | None = None
    """(n-1, 4) the steps of `camera` before the sweeps were subtracted."""
    jitter: Float | None = None
    """(n-1,) acceleration of the tracked points that the camera path does not explain, and no crop can remove."""
    parameters: PathParameters = DEFAULT_PARAMETERS
    """The tunable thresholds."""
    intent: Intent | None = None
    """The intended motion, if it was estimated. `camera` then lacks its roll and shift, instead of the sweeps."""
    coverage: Coverage | None = None
    """What neighbouring frames can fill, if the invented area is limited."""

    @property
    def is_cropped(self) -> bool:
        """Whether the output must stay inside the frame. Otherwise it keeps its scale, and its border is filled."""
        return self.config.output_border == "crop"

    @property
    def holds_view_or_horizon(self) -> bool:
        """Whether tripod mode or horizon levelling is on. Both justify a crop even if it removes no shake."""
        return self.config.tripod or self.config.horizon_deg is not None

    def smoothness_s(self, frames: slice) -> Float:
        """Return the smoothing time (m,) of m frames, in seconds."""
        if self.chosen_smoothness_s is None:
            return values_at(self.config.smoothness_s, self.time_s[frames])
        return self.chosen_smoothness_s[frames]

    def max_crop(self, frames: slice) -> Float:
        """Return the crop limit (m,) of m frames, as a fraction of the width."""
        return values_at(self.config.max_crop, self.time_s[frames])

    def follows_subject(self, frames: slice) -> NDArray[np.bool_]:
        """Return in which of m frames (m,) the crop follows a subject, even if the background then moves more."""
        if self.framing is None:
            return np.zeros(frames.stop - frames.start, bool)
        return self.framing.presence[frames] > 0


def solver_input(camera: CameraPath, config: PathConfig, *, parameters: PathParameters) -> SolverInput:
    """Prepare a video for the solver: estimate capture times, blend in the subject, remove sweeps, plan the framing."""
    intervals = capture_intervals(camera, parameters.capture_time)
    blended = with_subject(camera, config, parameters=parameters.subject)
    background = None
    if camera.subject is not None and config.steady == "auto":
        background = without_sweeps(camera, intervals, parameters=parameters.sweeps)
    output_margin = window_margin(camera.geometry, config.width_over_height)
    return SolverInput(
        camera=without_sweeps(blended, intervals, parameters=parameters.sweeps),
        config=config,
        time_s=camera.timeline.time_s,
        intervals=intervals,
        interval_s=camera.timeline.interval_s,
        output_margin=output_margin,
        background=background,
        framing=framing_of(camera, config, output_margin, parameters=parameters.framing),
        step_with_sweeps=blended.step,
        parameters=parameters,
    )


def held_zoom(data: SolverInput, frames: slice) -> Float:
    """Return the factors (m-1,) by which the crop must grow between m frames to keep the size of a held view.

    A standing operator also sways forwards and backwards. The crop follows only the smoothed scale, because the errors
    of single steps would become breathing.
    """
    pairs = slice(frames.start, frames.stop - 1)
    if data.intent is None or not data.is_cropped or data.config.zoom == "static":
        return np.ones(pairs.stop - pairs.start)
    zoom_speed = data.intent.velocity[pairs, 0] * data.intent.is_held[pairs]
    return np.asarray(np.exp(zoom_speed * data.intervals[pairs] * data.interval_s))


def find_sweep_pairs(data: SolverInput, frames: slice) -> NDArray[np.bool_]:
    """Return from which of the steps (m-1,) between m frames a sweep was subtracted."""
    pairs = slice(frames.start, frames.stop - 1)
    if data.step_with_sweeps is None:
        return np.zeros(pairs.stop - pairs.start, bool)
    return np.asarray(~np.isclose(data.camera.step[pairs], data.step_with_sweeps[pairs]).all(axis=1))


def steps_to_stabilise(data: SolverInput, frames: slice, *, with_sweeps: bool = False) -> Complex:
    """Return the complex steps (m-1, 2) between m frames, reduced by the user's strength for each axis.

    The solver does not see the rest of the motion, which therefore stays in the output.
    """
    pairs = slice(frames.start, frames.stop - 1)
    strength = stored_strength(data.config.strength, data.camera.geometry)
    step = data.step_with_sweeps if with_sweeps and data.step_with_sweeps is not None else data.camera.step
    return to_complex(apply_strength(step[pairs], strength, data.time_s[pairs]))


def stored_strength(strength: AxisStrength, geometry: FrameGeometry) -> AxisStrength:
    """Convert strengths from displayed to stored axes: x and y swap if players rotate the video by 90 degrees."""
    return AxisStrength(strength.y, strength.x, strength.roll) if geometry.lies_on_its_side else strength


def apply_strength(step: Float, strength: AxisStrength, time_s: Float) -> Float:
    """Multiply the x, y and roll of steps or poses (m, 4) by their strengths at the times (m,). The scale is kept."""
    if strength == AxisStrength():
        return step
    x_strength, y_strength, roll_strength = (
        values_at(axis, time_s) for axis in (strength.x, strength.y, strength.roll)
    )
    rotation_scale = to_complex(step)[:, 0]
    rotation_scale = np.exp(1j * np.angle(rotation_scale) * roll_strength) * np.abs(rotation_scale)
    shift = step[:, 2] * x_strength + 1j * step[:, 3] * y_strength
    return to_real(np.stack([rotation_scale, shift], axis=1))
