"""Stage 2, synchronisation: find the gyro logs of a video, and align one of them with the visual motion."""

import time
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING

from stabilize.core import Motion
from stabilize.errors import InputError
from stabilize.files.reading import PathLike
from stabilize.fusion.parameters import FusionParameters
from stabilize.fusion.sync.find import candidate_logs, check_needs_no_log, switched_off_notes
from stabilize.geometry.rotation import CameraRotation
from stabilize.pipeline.analysis import measure_excerpt
from stabilize.pipeline.context import Run
from stabilize.pipeline.parameters import DEFAULT_PARAMETERS
from stabilize.runtime.blas import one_blas_thread
from stabilize.runtime.progress import StageProgress
from stabilize.settings import GyroConfig
from stabilize.video.metadata.stereo import one_eye
from stabilize.video.probe import probe

if TYPE_CHECKING:
    from stabilize.fusion.sync.log_only import AnalyseFrames
    from stabilize.fusion.sync.match import Comparison
    from stabilize.gyro.readers import Candidate


@dataclass(frozen=True, slots=True)
class GyroResult:
    """The result of the synchronisation stage."""

    rotation: CameraRotation | None = None
    """The camera's rotation; None without a log that agrees with the motion."""
    comparison: Comparison | None = None
    """How the logs compare with the motion; None if there are none."""
    notes: tuple[str, ...] = ()
    """Warnings and notes for the user, such as the reason why a log is not used."""
    duration_s: float = 0.0
    """The time that the stage took."""
    has_log: bool = False
    """Whether a log was given or found, even if it was rejected."""


NO_LOG: GyroResult = GyroResult()


def find_gyro_logs(run: Run) -> Iterator[Candidate] | None:
    """Return the logs that may belong to the video, or None. Raises GyroError if a given one cannot be read."""
    if run.read_logs is not None:
        return run.read_logs()
    given = run.plan.request.gyro
    log = None if given is None else Path(given)
    geometry = one_eye(run.info.video).geometry
    return candidate_logs(run.info.path, log, run.config.gyro, run.info.tracks, geometry=geometry)


def synchronise_run(run: Run, motion: Motion, logs: Iterator[Candidate] | None) -> GyroResult:
    """Synchronise the result of `find_gyro_logs` with the motion of a run."""
    if logs is None:
        return GyroResult(notes=switched_off_notes(run.info.path, run.config.gyro))
    config, skipped_s = run.config.gyro, run.start_s(motion.timeline)
    has_check = run.is_log_only and config.check
    analyse = partial(measure_excerpt, run.info, run.config, motion.timeline) if has_check else None
    return synchronise_logs(
        motion, logs, config, run.progress, skipped_s=skipped_s, is_log_only=run.is_log_only, analyse=analyse
    )


@one_blas_thread()
def synchronise_motion(
    motion: Motion,
    video: PathLike | None = None,
    log: PathLike | None = None,
    config: GyroConfig | None = None,
    progress: StageProgress | None = None,
    *,
    parameters: FusionParameters = DEFAULT_PARAMETERS.fusion,
) -> GyroResult:
    """Synchronise the given log, or else that of the video, with a saved motion. The video may no longer exist."""
    config = config or GyroConfig()
    if video is None and log is None:
        check_needs_no_log(config)
        return GyroResult()
    file = Path(video or "")
    logs = candidate_logs(file, None if log is None else Path(log), config, geometry=motion.geometry)
    if logs is None:
        return GyroResult(notes=switched_off_notes(file, config))
    return synchronise_logs(motion, logs, config, progress, skipped_s=_skipped_s(motion, file), parameters=parameters)


def _skipped_s(motion: Motion, video: PathLike) -> float:
    """Return the time from the video's first frame to the motion's. Without the video, its timestamps start at 0."""
    skipped_s = float(int(motion.timeline.pts[0]) * motion.timeline.time_base)
    if skipped_s:
        with suppress(InputError):
            skipped_s -= probe(video).video.start_s
    return max(skipped_s, 0.0)


def synchronise_logs(
    motion: Motion,
    logs: Iterator[Candidate],
    config: GyroConfig,
    progress: StageProgress | None = None,
    *,
    skipped_s: float = 0.0,
    is_log_only: bool = False,
    analyse: AnalyseFrames | None = None,
    parameters: FusionParameters = DEFAULT_PARAMETERS.fusion,
) -> GyroResult:
    """Return the camera's rotation from the first log that fits the visual motion.

    Args:
        motion: The visual motion, with its point matches.
        logs: The candidates, in order of preference.
        config: The gyro settings.
        progress: Called at the start and at the end.
        skipped_s: The time from the first frame of the whole video to that of the motion.
        is_log_only: Whether the motion has no estimates, so that the log is accepted by its known values.
        analyse: Estimates the motion of the excerpts that check those values; None to leave them unchecked.
        parameters: The tunable thresholds.
    """
    start_s = time.perf_counter()
    from stabilize.fusion.sync.log_only import unchecked_rotation  # imported late: most videos have no log
    from stabilize.fusion.sync.synchronised import rotation_from_comparison

    frames = len(motion.timeline)
    if progress:
        progress("gyro", 0, frames)
    comparison = choose_log(
        motion, logs, config, skipped_s=skipped_s, is_log_only=is_log_only, analyse=analyse, parameters=parameters
    )
    rotation: CameraRotation | None
    if is_log_only:
        rotation, notes = unchecked_rotation(motion, comparison, config.nudge_ms, parameters=parameters.log)
    else:
        rotation, notes = rotation_from_comparison(
            motion, comparison, config.nudge_ms, parameters=parameters.log, uncertainty=parameters.uncertainty
        )
    if progress:
        progress("gyro", frames, frames)
    return GyroResult(rotation, comparison, notes, time.perf_counter() - start_s, has_log=True)


def choose_log(
    motion: Motion,
    logs: Iterator[Candidate],
    config: GyroConfig,
    *,
    skipped_s: float,
    is_log_only: bool,
    analyse: AnalyseFrames | None = None,
    parameters: FusionParameters = DEFAULT_PARAMETERS.fusion,
) -> Comparison:
    """Find the log that fits the motion, with its time offset. The arguments are those of `synchronise_logs`."""
    from stabilize.fusion.sync.log_only import assume_first_log  # imported late: most videos have no log
    from stabilize.fusion.sync.match import compare_logs

    choose = partial(assume_first_log, analyse=analyse) if is_log_only else compare_logs
    return choose(
        motion, logs, config, parameters=parameters.log, uncertainty=parameters.uncertainty, skipped_s=skipped_s
    )


def import_gyro_code() -> None:
    """Import what the synchronisation of a log needs, which takes about as long as the synchronisation itself."""
    import_module("scipy.spatial.transform")
    import_module("stabilize.fusion.sync.synchronised")
