"""Render a long video in segments, each of them a checkpoint, and join them without encoding again.

The encoder gets the same frames as in one pass, but starts each segment with a key frame.
"""

import logging
import shutil
from bisect import bisect_right
from collections.abc import Callable
from contextlib import ExitStack, closing
from dataclasses import dataclass, replace
from fractions import Fraction
from itertools import accumulate
from pathlib import Path

import numpy as np

from stabilize.core import Float32, StablePath
from stabilize.errors import file_errors
from stabilize.files.leftovers import temporary_folder
from stabilize.notes.note import Note
from stabilize.pipeline.checkpoints.resume import Workers, by_checkpoint, complete_stage
from stabilize.pipeline.plan import RunPlan
from stabilize.rendering.renderer import FrameRenderer
from stabilize.reporting.solution import Solution
from stabilize.runtime.progress import FrameProgress, StageProgress
from stabilize.settings import RenderConfig
from stabilize.storage.checkpoints import CheckpointFolder, Checkpoints, Defects
from stabilize.storage.input_files import fingerprint_inputs, with_absolute_files
from stabilize.storage.keys import result_key
from stabilize.video.descriptions import log_encoding
from stabilize.video.encode.mux import output_errors
from stabilize.video.encode.output_plan import OutputPlan
from stabilize.video.encode.plan import plan_output
from stabilize.video.encode.segments import SegmentFile, SegmentWriter, join_segments
from stabilize.video.probe import MediaInfo

logger = logging.getLogger(__name__)

ONE_PASS_S = 60.0  # of output, up to which one process writes it directly
SEGMENT_S = 30.0  # of output, at most; the last segment may be half as long again
JOIN_ROOM = 1.25  # size of the output relative to its segments: it also has the other tracks
GOP_FRAMES = 250  # of x264 and x265: segments of whole groups of pictures need no extra key frames


@dataclass(frozen=True, slots=True)
class Segments:
    """How an output is divided."""

    borders: tuple[int, ...]
    """Index on the path's timeline at which each segment starts, and the length of the timeline."""
    length: int
    """Output frames in each segment but the last; approximate with frame interpolation."""
    digest: str
    """Hash of the path."""


def plan_segments(plan: RunPlan, path: StablePath, workers: Workers | None) -> Segments | None:
    """Divide the output of a run into segments; None if it is written in one pass."""
    timeline, pace, rate = path.timeline, plan.output.pace, plan.output.video.average_rate
    if not plan.request.is_video_file or plan.request.mask is not None:
        logger.info("rendering in one pass: only a video file without a mask can be joined from segments")
        return None
    if notes := one_pass_notes(plan.config.render):
        logger.info("rendering in one pass: %s", notes[0].message)
        return None
    first_s, last_s = (pace.shown(int(pts) * timeline.time_base) for pts in timeline.pts[[0, -1]])
    is_resampled = plan.config.render.has_new_pictures
    frames = round((last_s - first_s) * rate) + 1 if is_resampled else len(timeline)
    if workers is None and frames <= ONE_PASS_S * rate:
        logger.info("rendering %d frames in one pass: an output of up to %g s needs no checkpoints", frames, ONE_PASS_S)
        return None
    from stabilize.storage.path_file import path_digest  # imported late: it loads SciPy

    if (digest := path_digest(path)) is None:
        logger.info("rendering in one pass: this type of path cannot be saved in a checkpoint")
        return None
    length = max(1, int(SEGMENT_S * rate))
    length -= length % GOP_FRAMES if length > GOP_FRAMES else 0
    if workers is not None:
        length = min(length, max(GOP_FRAMES, frames // workers.count))
    starts = list(range(length, frames - length // 2, length))
    if is_resampled:
        input_s = [pace.filmed(first_s + (start - Fraction(1, 2)) / rate) for start in starts]
        starts = np.searchsorted(timeline.pts, [float(time_s / timeline.time_base) for time_s in input_s]).tolist()
    return Segments(tuple(sorted({0, *starts, len(timeline)})), length, digest)


def one_pass_notes(config: RenderConfig) -> tuple[Note, ...]:
    """Return a note if the FFmpeg filters rule out segments."""
    if config.vf is None:
        return ()
    from stabilize.notes.filters import filter_needs_one_pass
    from stabilize.rendering.filters.catalogue import sequential_filter

    name = sequential_filter(config.vf)
    return () if name is None else (filter_needs_one_pass(name),)


def render_in_segments(
    plan: RunPlan,
    path: StablePath,
    segments: Segments,
    folder: CheckpointFolder,
    *,
    frames: int,
    progress: StageProgress | None = None,
    workers: tuple[Workers, Solution] | None = None,
    on_invented: Callable[[Float32], None] | None = None,
) -> tuple[int, tuple[str, ...]]:
    """Render the segments that have no checkpoint in the `folder`, and join all of them to the output.

    Args:
        plan: The run.
        path: The solved path.
        segments: Result of `plan_segments`.
        folder: For the checkpoints.
        frames: Expected number of output frames, for `progress`.
        progress: Called with the stage, the frames done and their total.
        workers: Those that render, and the solution with the `path`, which they read from a temporary file.
        on_invented: Called with the `InventedArea.fractions` of all segments, including those of earlier runs.

    Returns:
        The number of frames written, and the warnings.
    """
    info, config, target = plan.info, with_absolute_files(plan.config), plan.request.target
    assert target is not None
    renderer = FrameRenderer(info, path, config.render)
    output = plan_output(renderer.output, target, config.encode, renderer.size)
    log_encoding(output, config.encode)
    # `--encoder auto` may choose differently in the next run, and a new driver may write other stream headers.
    encoding = output.encoding.encoder.library, output.encoding.options, output.encoding.extradata
    key = result_key(info, fingerprint_inputs(config, ["render", "encode"]), segments, encoding, output.info.origin)
    checkpoints = folder.stage("render", key, len(segments.borders) - 1)
    task = _RenderTask(info, path, config.render, output, segments, checkpoints)
    with ExitStack() as stack:
        if workers is not None:
            from stabilize.storage.path_file import save_path

            with file_errors():
                saved = stack.enter_context(temporary_folder(checkpoints.folder)) / "path.npz"
            save_path(workers[1].path, workers[1].evidence, saved)
            task = replace(task, path=saved)
        warnings = complete_stage(checkpoints, task, frames, workers and workers[0], progress)
    if on_invented is not None:
        measured = [np.array(checkpoints.measurements(number), np.float32) for number in range(checkpoints.count)]
        on_invented(np.concatenate(measured))
    files = [SegmentFile(checkpoints.file(number)) for number in range(checkpoints.count)]
    copied = _after_copy(files, checkpoints.folder, progress)
    form = renderer.output, files, target, config.encode, renderer.size
    joined = join_segments(*form, check_order=False, on_segment=copied)
    return sum(len(file.times) for file in files), tuple(dict.fromkeys((*warnings, *renderer.warnings, *joined)))


def _after_copy(
    files: list[SegmentFile], folder: Path, progress: StageProgress | None
) -> Callable[[SegmentFile], None]:
    """Return the step after each segment of the join: report it, and delete it if the disk cannot hold all twice."""
    sizes, free = [file.path.stat().st_size for file in files], shutil.disk_usage(folder).free
    # With too little room even for that, the join fails and every segment is kept for the next attempt.
    deletes = JOIN_ROOM * max(sizes) < free < JOIN_ROOM * sum(sizes)
    frames = [len(file.times) for file in files]
    done = accumulate(frames)

    def copied(file: SegmentFile) -> None:
        if deletes:
            with output_errors(folder):
                file.path.unlink()
        if progress:
            progress("mux", next(done), sum(frames))

    return copied


@dataclass(frozen=True, slots=True)
class _RenderTask:
    """A `resume.Task` that renders and encodes segments."""

    info: MediaInfo
    path: StablePath | Path
    config: RenderConfig
    output: OutputPlan
    segments: Segments
    checkpoints: Checkpoints

    def __call__(self, numbers: range, seek: bool, progress: FrameProgress | None) -> tuple[str, ...]:
        from stabilize.storage.path_file import load_path

        path = load_path(self.path)[0] if isinstance(self.path, Path) else self.path
        renderer, borders = FrameRenderer(self.info, path, self.config), self.segments.borders
        starts_pts, done = path.timeline.pts[list(borders[1:-1])].tolist(), numbers.start * self.segments.length
        part = slice(borders[numbers.start], borders[numbers.stop])
        with closing(renderer.frames_with_source(part, seek=seek)) as frames:
            numbered = ((bisect_right(starts_pts, source_pts), frame) for source_pts, frame in frames)
            for number, segment in by_checkpoint(numbered, numbers, self.checkpoints.count):
                with SegmentWriter(self.checkpoints.file(number), self.output) as writer:
                    for frame in segment:
                        writer.write(frame)
                        done += 1
                        if progress:
                            progress(done)
                invented = renderer.invented.fractions[borders[number] : borders[number + 1]]
                self.checkpoints.commit(number, Defects(*renderer.input_defects()), invented.tolist())
        return renderer.warnings
