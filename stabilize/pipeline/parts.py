"""One long video over many workers: analysed and rendered in parts, and joined without encoding again.

The motion is the same as in one process, and so are the frames that the encoders are handed. Workers need the files by
the same paths; frames never travel.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from concurrent.futures import Executor, Future, as_completed
from contextlib import closing
from itertools import pairwise
from pathlib import Path
from typing import TypeVar

from localfiles.leftovers import temporary_folder
from localfiles.reading import PathLike
from stabilize.config import Config
from stabilize.core import Motion, StablePath
from stabilize.errors import file_errors
from stabilize.gyroscope.stretches import compared_stretches
from stabilize.motion.estimate import estimate_part
from stabilize.motion.observation import FrameMotion
from stabilize.motion.parts import PART_S, WARM_UP_S
from stabilize.motion.records import collect
from stabilize.motion.sources import SOURCES
from stabilize.motion.stream import picture_size
from stabilize.pipeline import analysis
from stabilize.rendering.renderer import FrameRenderer
from stabilize.reporting.solution import Solution
from stabilize.runtime.parallel import prefetch
from stabilize.runtime.progress import StageProgress
from stabilize.settings import RenderConfig
from stabilize.storage.input_files import with_absolute_files
from stabilize.storage.path_file import load_path, save_path
from stabilize.video.decode.open_input import OpenInput
from stabilize.video.encode.plan import OutputPlan, plan_output
from stabilize.video.encode.segments import SegmentWriter, join_segments
from stabilize.video.metadata.side_data import check_flat
from stabilize.video.probe import MediaInfo
from stabilize.video.span import Span

T = TypeVar("T")
SEGMENT_FRAMES_MIN = 250  # each begins with a key frame, which costs some bytes


def analyse_in_parts(
    executor: Executor, source: MediaInfo | OpenInput, config: Config, progress: StageProgress | None, matches: bool
) -> tuple[Motion, tuple[str, ...]]:
    """Like `analysis.measure`."""
    info = source.info if isinstance(source, OpenInput) else source
    count, config = math.ceil(analysis.duration_s(info) / PART_S), with_absolute_files(config)
    if count > 1 and not config.motion.is_undivided and not info.is_part and info.video.stereo is None:
        if not config.motion.flat:
            check_flat(info.path, info.video.marks)
        first_pts = _first_pts(info, config)
        tasks = [executor.submit(_analyse_part, info, config, first_pts, n, count) for n in range(count)]
        parts = _in_order(tasks, "analyse", info.video.frames, progress)
        if not any(is_repaired for _, is_repaired, _ in parts):
            frames = (frame for part, _, _ in parts for frame in part)
            notes = tuple(dict.fromkeys(note for _, _, notes in parts for note in notes))
            return collect(frames, info.video.geometry, info.video.time_base), notes
    return analysis.measure(source, config, progress, matches)


def _first_pts(info: MediaInfo, config: Config) -> int:
    read = analysis.READERS[SOURCES[config.motion.flow].needs.pixels]
    with read(info, picture_size(info.video.geometry, config.motion)) as reader:
        return next(reader)[0]


def _analyse_part(
    info: MediaInfo, config: Config, first_pts: int, number: int, count: int
) -> tuple[list[FrameMotion], bool, tuple[str, ...]]:
    """The motion of a part, whether times were repaired, and warnings."""
    video = info.video
    start = first_pts + math.floor((number * PART_S - WARM_UP_S) / video.time_base) if number else None
    size, read = picture_size(video.geometry, config.motion), analysis.READERS[SOURCES[config.motion.flow].needs.pixels]
    keep = compared_stretches(analysis.duration_s(info))
    is_last = number == count - 1
    with read(info, size, Span(start)) as reader, prefetch(reader, analysis.READ_AHEAD_FRAMES) as pictures:
        frames = estimate_part(
            *(pictures, video.geometry, video.time_base, config.motion, keep),
            first_pts=first_pts,
            number=number,
            is_last=is_last,
            look_ahead_max=analysis.motion_look_ahead(config),
        )
        return frames, bool(reader.report.repaired_pts), reader.report.warnings if is_last else ()


def render_in_segments(  # noqa: PLR0917
    executor: Executor,
    segments: int,
    info: MediaInfo,
    solution: Solution,
    target: PathLike,
    config: Config,
    progress: StageProgress | None,
) -> tuple[str, ...]:
    """Write the output by way of segments, in a folder beside it. Returns warnings."""
    path, frames = solution.path, len(solution.path.timeline)
    config = with_absolute_files(config)
    count = max(1, min(segments, frames // SEGMENT_FRAMES_MIN))
    borders = [frames * i // count for i in range(count + 1)]
    plan = plan_output(info, target, config.encode, FrameRenderer(info, path, config.render).size)
    with file_errors(), temporary_folder(Path(target).absolute().parent) as place:
        saved, files = place / "path.npz", [place / f"{number}.segment" for number in range(count)]
        save_path(path, solution.evidence, saved)
        tasks = [
            executor.submit(_render_part, saved, slice(*ends), file, plan, config)
            for ends, file in zip(pairwise(borders), files, strict=True)
        ]
        warnings = _in_order(tasks, "render", frames, progress)
        joined = join_segments(info, files, target, config.encode, plan.size)
    return tuple(dict.fromkeys((*(note for notes in warnings for note in notes), *joined)))


def _render_part(saved: Path, part: slice, segment: Path, plan: OutputPlan, config: Config) -> tuple[str, ...]:
    return render_part(load_path(saved)[0], part, segment, plan, config.render)


def render_part(
    path: StablePath, part: slice, segment: PathLike, plan: OutputPlan, config: RenderConfig
) -> tuple[str, ...]:
    """Write the frames `part` of the path to a segment of the output that `plan` describes. Returns warnings."""
    renderer = FrameRenderer(plan.info, path, config)
    with SegmentWriter(segment, plan) as writer, closing(renderer.frames(part)) as frames:
        for frame in frames:
            writer.write(frame)
    return renderer.warnings


def _in_order(tasks: Sequence[Future[T]], stage: str, frames: int, progress: StageProgress | None) -> list[T]:
    """The results of all tasks; the others are not begun once one has failed."""
    try:
        for done, task in enumerate(as_completed(tasks), start=1):
            task.result()
            if progress:
                progress(stage, frames * done // len(tasks), frames)
        return [task.result() for task in tasks]
    finally:
        for task in tasks:
            task.cancel()
