"""Analyse a long video with a checkpoint for each part (`motion.parts`). The motion is that of `analysis.measure`."""

from collections import deque
from contextlib import closing
from dataclasses import dataclass, replace
from itertools import dropwhile, takewhile

from stabilize.core import Motion
from stabilize.motion.parts import part_count, warm_up_pts
from stabilize.motion.sources import CLASSICAL_SOURCES
from stabilize.pipeline.analysis import READ_AHEAD_FRAMES, Analyser, analysis_key, duration_s
from stabilize.pipeline.checkpoints.helper_processes import helper_count
from stabilize.pipeline.checkpoints.resume import Workers, by_checkpoint, complete_stage
from stabilize.pipeline.sphere_layout import LayoutCheck
from stabilize.runtime.parallel import prefetch
from stabilize.runtime.progress import FrameProgress, StageProgress
from stabilize.settings.config import Config
from stabilize.storage.checkpoints import CheckpointFolder, Checkpoints, Defects
from stabilize.storage.input_files import with_absolute_files
from stabilize.storage.motion_file import load_motion, save_motion
from stabilize.storage.motion_part import load_motion_part, save_motion_part
from stabilize.video.probe import MediaInfo
from stabilize.video.span import WHOLE

# A damaged header can state any duration, and parts beyond the real end would each get an empty checkpoint.
CHECKPOINTS_MAX, INPUT_BYTES_PER_CHECKPOINT = 1440, 2048


def has_parts(info: MediaInfo) -> bool:
    """Return whether a video is long enough to be analysed with checkpoints."""
    return _checkpoint_count(info) > 1


def _checkpoint_count(info: MediaInfo) -> int:
    """Return the number of checkpoints; the last one holds all parts from its own on."""
    return min(part_count(duration_s(info)), CHECKPOINTS_MAX, 1 + info.size_bytes // INPUT_BYTES_PER_CHECKPOINT)


def measure_in_parts(
    info: MediaInfo,
    config: Config,
    progress: StageProgress | None,
    matches: bool,
    *,
    folder: CheckpointFolder,
    workers: Workers | None = None,
) -> tuple[Motion, tuple[str, ...]]:
    """Measure the motion like `analysis.measure`, but only of the parts that have no checkpoint in the `folder`.

    An analysis that cannot be divided (`MotionConfig.is_undivided`) has one checkpoint, at its end.
    """
    analyser, is_whole = Analyser(info, with_absolute_files(config), matches), config.motion.is_undivided
    layout = LayoutCheck(info, flat=config.motion.flat)
    with analyser.open_reader() as reader:  # here, because the first part may have a checkpoint or go to a worker
        deque(takewhile(lambda _: not layout.is_decided, layout.watch(reader)), maxlen=0)
    key = analysis_key(info, config, matches)
    checkpoints = folder.stage("analyse", key, 1 if is_whole else _checkpoint_count(info))
    task = _AnalysisTask(analyser, checkpoints)
    # Each helper would load its own network, and a plug-in is registered only in this process.
    helpers = helper_count() if config.motion.flow in CLASSICAL_SOURCES else 0
    workers = None if is_whole else workers
    warnings = complete_stage(checkpoints, task, info.video.frames, workers, progress, helpers=helpers)
    if is_whole:
        motion = load_motion(checkpoints.file(0))[0]
    else:
        parts = (load_motion_part(checkpoints.file(number), analyser.geometry) for number in range(checkpoints.count))
        motion = analyser.collect(frame for part in parts for frame in part)
    return motion, (*warnings, *layout.notes, *analyser.warnings(motion))


@dataclass(frozen=True, slots=True)
class _AnalysisTask:
    """A `resume.Task` that analyses parts."""

    analyser: Analyser
    checkpoints: Checkpoints

    def __call__(self, numbers: range, seek: bool, progress: FrameProgress | None) -> tuple[str, ...]:
        analyser, info, video = self.analyser, self.analyser.info, self.analyser.info.video
        with analyser.open_reader() as reader:
            if not numbers:
                deque(reader, maxlen=0)
                return reader.report.warnings
            first_pts = next(reader)[0] if numbers.start else None
        start, skipped, span = None, 0, WHOLE
        if first_pts is not None:
            start = warm_up_pts(numbers.start, first_pts, video.time_base)
            skipped = round((start - first_pts) * video.time_base * video.average_rate)
            if seek:
                span = replace(info.span, start=start if info.span.stop is None else min(start, info.span.stop))
        on_frame = (lambda done: progress(skipped + done)) if progress else None
        with analyser.open_reader(span) as reader, prefetch(reader, READ_AHEAD_FRAMES) as images:
            needed = dropwhile(lambda image: start is not None and image[0] < start, images)
            with closing(analyser.estimate(needed, on_frame, first_pts)) as frames:
                for number, part in by_checkpoint(frames, numbers, self.checkpoints.count):
                    file = self.checkpoints.file(number)
                    if analyser.config.motion.is_undivided:  # a tracked subject revises earlier frames
                        save_motion(analyser.collect(part), file)
                    else:
                        save_motion_part(part, analyser.geometry, file)
                    self.checkpoints.commit(number, Defects(reader.has_defects(), reader.report.repaired_pts > 0))
        return reader.report.warnings
