"""Write the OIS-free video: the input with only the shift of optical image stabilisation (OIS) undone."""

from collections.abc import Iterable
from pathlib import Path

from stabilize.core import Motion
from stabilize.errors import UsageError
from stabilize.fusion.gyro.parameters import DEFAULT_LOG_PARAMETERS
from stabilize.fusion.sync.match import Comparison, estimate_unlogged_ois, synced_gyro
from stabilize.fusion.sync.rotation import camera_rotation
from stabilize.gyro.errors import SyncError
from stabilize.gyro.estimate import Match
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import notes_of_kind
from stabilize.pipeline.plan import RunPlan, check_outputs, plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.sinks import check_sinks
from stabilize.pipeline.stages.render import render_path
from stabilize.rendering.ois_free import OisFreePath
from stabilize.runtime.progress import StageProgress
from stabilize.settings import EncodeConfig
from stabilize.settings.config import Config
from stabilize.video.decode.open_input import reopen
from stabilize.video.probe import MediaInfo


def plan_ois_free(info: MediaInfo, target: Path, inputs: Iterable[Path | str], overwrite: bool) -> RunPlan:
    """Check that a video or an image sequence can be written to `target`. Raises UsageError, OutputError."""
    request = RunRequest(target, "render")
    if request.is_pipe:
        raise UsageError(Message(Option("--ois-free"), " cannot write to standard output: give a file name"))
    check_outputs(inputs, request, overwrite)
    plan = plan_run(info, Config(encode=EncodeConfig(overwrite=overwrite)), request)
    with reopen(plan.info) as source:
        check_sinks(plan, source)
    return plan


def write_ois_free(plan: RunPlan, motion: Motion, match: Match, progress: StageProgress | None) -> tuple[str, ...]:
    """Undo the logged shift, or else the one that is estimated from the video, and return messages for the user.

    Raises SyncError if the log does not match the video, or if there is no shift to undo.
    """
    not_written, log = f"{plan.request.target} was not written", match.log
    if not match.sync.accepted:
        problem = f"{not_written}, because {log.source} does not match the video: "
        raise SyncError(Message(problem, match.sync.refusal_text))
    estimated_shift = estimate_unlogged_ois(match, DEFAULT_LOG_PARAMETERS.matching)
    gyro = synced_gyro(Comparison(match=match, estimated_shift=estimated_shift), nudge_ms=0.0)
    if gyro is None or gyro.shift is None:
        raise SyncError(Message(not_written, ". ", _reason_without_shift(match)))
    camera = camera_rotation(motion, gyro)
    notes = []
    if estimated_shift is not None:
        notes.append("the lens shift was estimated from the gyro log and the video, so a part of it remains")
    if uncovered := int((~camera.known).sum()):
        notes.append(
            f"{uncovered} of {len(camera.known)} frames lack gyro or OIS samples, so they may not be free of OIS"
        )
    path = OisFreePath(motion.timeline, motion.geometry, tuple(motion.shots), camera)
    rendered = render_path(plan, path, progress)
    return (*notes, *rendered.notes)


def _reason_without_shift(match: Match) -> Message:
    """Say why a log that matches the video gives no lens shift: its samples were refused, or it has none."""
    if refusals := notes_of_kind(match.notes, "ois_calibration"):
        return Message(refusals[0])
    return Message(
        f"{Path(match.log.source).name} has no usable OIS samples",
        *(Message(" (", warning, ")") for warning in match.log.warnings),
        ", and no lens shift could be estimated from the video; if OIS was on, give its samples with ",
        Option("--ois"),
    )
