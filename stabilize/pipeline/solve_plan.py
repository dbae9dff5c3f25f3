"""Plan the fusion and path stages: decide the output's aspect ratio, and read the lens profile.

`plan` needs only the video. This part needs the motion and the result of the synchronisation, but no video.
"""

from contextlib import nullcontext, suppress
from dataclasses import dataclass

from stabilize.core import Motion
from stabilize.errors import StabilizeError, UsageError
from stabilize.fusion.camera_path import has_perspective
from stabilize.geometry.rotation import CameraRotation, StatedLens
from stabilize.notes.messages import Message, Option
from stabilize.path.solvers import ROTATION_SOLVERS, is_default_or_plugin
from stabilize.pipeline.parameters import DEFAULT_PARAMETERS, Parameters
from stabilize.rendering.warp.size import with_output_aspect
from stabilize.runtime.progress import StageProgress
from stabilize.settings import PathConfig
from stabilize.settings.config import Config
from stabilize.video.probe import MediaInfo


@dataclass(frozen=True, slots=True)
class SolveInputs:
    """What the fusion and path stages start from. They need no `Run`, so a motion can be solved without its video."""

    motion: Motion
    """The visual motion."""
    gyro: CameraRotation | None
    """The rotation from a gyro log that agrees with it."""
    config: Config
    """The user's settings."""
    path_config: PathConfig
    """The path settings in effect, with the aspect ratio of the output."""
    lens: StatedLens
    """The lens that the settings state. It is read only if a stage needs it."""
    progress: StageProgress | None = None
    """Called with the stage, the frames done and their total."""
    video: MediaInfo | None = None
    """The input, for the steps that read frames."""
    parameters: Parameters = DEFAULT_PARAMETERS
    """The tunable thresholds."""

    @property
    def is_stereo(self) -> bool:
        """Whether the video is known to have two views."""
        return self.video is not None and self.video.video.stereo is not None


def plan_solve(  # noqa: PLR0917
    motion: Motion,
    gyro: CameraRotation | None,
    config: Config,
    progress: StageProgress | None = None,
    video: MediaInfo | None = None,
    parameters: Parameters = DEFAULT_PARAMETERS,
) -> SolveInputs:
    """Return the inputs of the fusion stage.

    Raises UsageError if the motion cannot hold a locked view, and GyroError if a lens profile cannot be read.
    """
    if config.motion.reference and motion.has_key_frames is False:
        tripod = Option("--tripod", True)
        reason = "a locked view would drift, because this motion was measured only from frame to frame"
        raise UsageError(Message(f"{reason}: analyse the video again with ", tripod))
    path_config = with_output_aspect(config.held_path, config.render, motion.geometry)
    corrects_with_profile = config.path.lens_correction > 0 and config.gyro.lens is not None
    needs_lens = corrects_with_profile or config.path.solver in ROTATION_SOLVERS
    lens = StatedLens()
    is_stated = config.gyro.lens is not None or config.gyro.focal_px is not None
    is_prior = is_stated and turns_view(config)
    if (needs_lens or is_prior) and gyro is None and not motion.geometry.is_sphere:  # a log brings its own lens
        from stabilize.pipeline.stated_lens import read_stated_lens  # imported late: most runs do not need it

        with nullcontext() if needs_lens else suppress(StabilizeError):  # The footage shows its lens too.
            lens = read_stated_lens(config.gyro, motion, None if video is None else video.path)
    return SolveInputs(motion, gyro, config, path_config, lens, progress, video, parameters)


def turns_view(config: Config) -> bool:
    """Return whether the crop of a whole video turns the view through the lens."""
    return is_default_or_plugin(config.path.solver) and has_perspective(config.fuse, config.path.model)


def check_lens_available(config: Config, *, has_log: bool) -> None:
    """Raise UsageError if lens correction has neither a profile nor a log, which is known before the analysis."""
    if config.path.lens_correction > 0 and config.gyro.lens is None and not has_log:
        from stabilize.fusion.corrected_frames import NO_LENS

        raise UsageError(NO_LENS)
