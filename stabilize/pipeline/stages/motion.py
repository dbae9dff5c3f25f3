"""Stage 1, motion: `analysis.measure`, wrapped in the motion cache and the checkpoints of a long video."""

import time
from contextlib import nullcontext
from dataclasses import dataclass
from functools import partial

from stabilize.core import Motion
from stabilize.fusion.sync.find import no_log_error
from stabilize.notes.messages import Option
from stabilize.pipeline import networks
from stabilize.pipeline.analysis import measure, unmeasured_motion
from stabilize.pipeline.checkpoints.motion_cache import through_cache
from stabilize.pipeline.checkpoints.parts import has_parts, measure_in_parts
from stabilize.pipeline.context import Run
from stabilize.pipeline.stages.sync import import_gyro_code
from stabilize.runtime.parallel import run_meanwhile
from stabilize.settings.config import Config
from stabilize.video.probe import MediaInfo


@dataclass(frozen=True, slots=True)
class MotionResult:
    """The result of the motion stage."""

    motion: Motion
    """The visual motion of every frame pair."""
    notes: tuple[str, ...] = ()
    """Warnings and notes for the user."""
    duration_s: float = 0.0
    """The time that the stage took."""


def analyse_motion(run: Run, *, has_log: bool) -> MotionResult:
    """Return the visual motion of a run: saved, cached or newly measured. Raises like `analyse`."""
    if run.saved_motion is not None:
        return MotionResult(run.saved_motion)
    if run.is_log_only:
        return _read_timeline_only(run.info, has_log=has_log)

    config = run.config
    download_notes = networks.download_motion_weights(config, run.progress)  # the cache's key includes the weights
    needs_matches = keeps_matches(config, has_log=has_log)
    # The analysis leaves a core idle until its first window of frames is tracked. An executor may fork, and
    # its child would wait forever for an import that was under way.
    imports = run_meanwhile(import_gyro_code) if has_log and run.workers is None else nullcontext()

    start_s = time.perf_counter()
    with imports:
        if run.analysis is not None:
            motion, warnings = run.analysis(run.open_input or run.info, config, run.progress, needs_matches)
        elif run.plan.request.cached:
            motion, warnings = through_cache(run.info, config, needs_matches, partial(_measure, run, needs_matches))
        else:
            motion, warnings = _measure(run, needs_matches)
    duration_s = time.perf_counter() - start_s
    substitution_notes = networks.substitution_notes(config.motion.flow)
    return MotionResult(motion, (*download_notes, *substitution_notes, *warnings), duration_s)


def keeps_matches(config: Config, *, has_log: bool) -> bool:
    """Return whether a later stage needs the matches of the analysis: for a gyro log, or the camera's trajectory."""
    return has_log or (config.fuse.quality == "high" and config.fuse.depth)


def _measure(run: Run, matches: bool) -> tuple[Motion, tuple[str, ...]]:
    """Measure the motion in one pass, or that of a long video in parts, each of which is a checkpoint."""
    if run.checkpoints is None or run.on_frame is not None or not has_parts(run.info):
        return measure(run.open_input or run.info, run.config, run.progress, matches, run.on_frame)
    return measure_in_parts(run.info, run.config, run.progress, matches, folder=run.checkpoints, workers=run.workers)


def _read_timeline_only(info: MediaInfo, *, has_log: bool) -> MotionResult:
    """Return a motion without estimates, for a run that takes all motion from its gyro log."""
    if not has_log:
        raise no_log_error(Option("--flow", "none"))
    start_s = time.perf_counter()
    motion = unmeasured_motion(info)
    return MotionResult(motion, duration_s=time.perf_counter() - start_s)
