"""The input of the default solver: the motion to stabilise, the settings, and the timing of the whole video.

A step is the similarity (a, b, x, y) from one frame to the next. In complex form it is the pair (a + ib, x + iy): its
rotation and scale, and its shift. Lengths are in units of half the frame's long side.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import CameraPath, Float, Float16, FrameGeometry
from stabilize.geometry.capture_time import capture_intervals
from stabilize.geometry.similarity import Complex, complex_points, to_complex, to_real
from stabilize.geometry.smoothing import in_frames, mirrored_mean
from stabilize.geometry.turn import subject_turns
from stabilize.geometry.warp import Margin, window_margin
from stabilize.path.coverage import Coverage
from stabilize.path.crop_solver.room import Room, room_of
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.prepare.framing import Framing, framing_of
from stabilize.path.prepare.pan_roll import without_pan_roll
from stabilize.path.prepare.subject import with_subject
from stabilize.settings import AxisStrength, PathConfig
from stabilize.settings.keyframes import values_at


@dataclass(frozen=True, slots=True)
class SolverInput:
    """Everything that the solver needs for a video of n frames. It is computed once and shared by all shots."""

    camera: CameraPath
    """The motion to stabilise: the background's, blended with the subject's."""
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
    room: Room
    """Where the window may be."""
    target: Float | None = None
    """(n, 4) crop poses, usually from a network, whose roll and shift the crop should follow."""
    framing: Framing | None = None
    """Where the crop has to be to show the subject, or to centre it."""
    error: Float | None = None
    """(n-1,) standard error of each step; infinite where the step is unknown. None means that all are exact."""
    followed_shift: Float | None = None
    """(n-1, 4) what following a subject has added to each step; None if none is followed."""
    parameters: PathParameters = DEFAULT_PARAMETERS
    """The tunable thresholds."""
    coverage: Coverage | None = None
    """What neighbouring frames can fill, if the invented area is limited."""
    strips: Callable[[slice], Float] | None = None
    """Computes the `strip_depths` of some frames of a shot, if the crop may borrow."""
    whole_wobble: Float16 | None = None
    """The camera's wobble, if that of `camera` is relaxed at the frame's edges."""
    chosen_frame: int | None = None
    """Index of the frame to which its shot is registered, with the setting `lock_at_s`."""

    @property
    def levels_horizon(self) -> bool:
        """Whether a level horizon is requested, and a log shows where it is."""
        return self.config.horizon_deg is not None and self.camera.level is not None


def solver_input(camera: CameraPath, config: PathConfig, *, parameters: PathParameters) -> SolverInput:
    """Prepare a video for the solver: estimate capture times, blend in the subject, and plan the framing."""
    panning = _with_subject_turns(camera)
    if not config.tripod:  # A locked view has to undo every roll.
        panning = without_pan_roll(panning, parameters=parameters.pan_roll)
    blended = with_subject(panning, config, parameters=parameters.subject)
    followed_shift = None if blended is panning else blended.step - panning.step
    output_margin = window_margin(camera.geometry, config.width_over_height)
    framing = framing_of(camera, config, output_margin, blended.step, parameters=parameters.framing)
    if framing is not None and any(output_margin):
        blended = _sliding_to_subject(blended, framing, parameters.framing.slide_sigma_s)
    return SolverInput(
        camera=blended,
        config=config,
        time_s=camera.timeline.time_s,
        intervals=capture_intervals(camera),
        interval_s=camera.timeline.interval_s,
        output_margin=output_margin,
        room=room_of(camera, config, output_margin, parameters.objective),
        framing=framing,
        followed_shift=followed_shift,
        parameters=parameters,
    )


def _with_subject_turns(camera: CameraPath) -> CameraPath:
    """Express the subject's steps like the camera's, so that the difference is the subject's own motion."""
    if camera.lens is None or camera.subject is None:
        return camera
    step = subject_turns(camera.subject.step, camera.subject.centre[:-1], camera.step, camera.lens[1:])
    return replace(camera, subject=replace(camera.subject, step=step))


def _sliding_to_subject(camera: CameraPath, framing: Framing, sigma_s: float) -> CameraPath:
    """Let a reframed window slide to the subject's box, because so large a turn would cost much of its height."""
    if camera.lens is None:
        return camera
    sigma = in_frames(sigma_s, camera.timeline.interval_s)
    slide = np.concatenate([mirrored_mean(framing.middle[shot], sigma) for shot in camera.shots])
    return replace(camera, lens=replace(camera.lens, slide=complex_points(slide)))


def steps_to_stabilise(data: SolverInput, frames: slice) -> Complex:
    """Return the complex steps (m-1, 2) between m frames, reduced by the user's strength for each axis.

    The solver does not see the rest of the motion, which therefore stays in the output.
    """
    pairs = slice(frames.start, frames.stop - 1)
    strength = stored_strength(data.config.strength, data.camera.geometry)
    return to_complex(apply_strength(data.camera.step[pairs], strength, data.time_s[pairs]))


def stored_strength(strength: AxisStrength, geometry: FrameGeometry) -> AxisStrength:
    """Convert strengths from displayed to stored axes: x and y swap if players rotate the video by 90 degrees."""
    return AxisStrength(strength.y, strength.x, strength.roll) if geometry.lies_on_its_side else strength


def apply_strength(step: Float, strength: AxisStrength, time_s: Float) -> Float:
    """Multiply the x, y and roll of steps or poses (m, 4) by their strengths at the times (m,). The scale is kept."""
    if (strength.x, strength.y, strength.roll) == (1, 1, 1):
        return step
    x_strength, y_strength, roll_strength = (
        values_at(axis, time_s) for axis in (strength.x, strength.y, strength.roll)
    )
    rotation_scale = to_complex(step)[:, 0]
    rotation_scale = np.exp(1j * np.angle(rotation_scale) * roll_strength) * np.abs(rotation_scale)
    shift = step[:, 2] * x_strength + 1j * step[:, 3] * y_strength
    return to_real(np.stack([rotation_scale, shift], axis=1))
