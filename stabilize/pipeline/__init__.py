"""The three stages: analyse (video -> Motion), solve (Motion -> StablePath), render (path -> video); and all in a row.

A video is given by its path, or by the `MediaInfo` that `probe` returned for it. No process-wide state is changed. The
stages process whole frames in parallel and are fastest when OpenCV uses no threads of its own; that is left to the
program (`cv2.setNumThreads(1)`, as in the command line).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from localfiles.reading import PathLike
from stabilize.config import Config
from stabilize.core import Motion, StablePath
from stabilize.errors import UsageError
from stabilize.fields.rotation import CameraRotation
from stabilize.gyroscope.find import candidate_logs
from stabilize.gyroscope.horizon import horizon_notes
from stabilize.gyroscope.stretches import compared_stretches
from stabilize.motion.display import displayed, takes_rotation
from stabilize.motion.estimate import estimate_motion
from stabilize.motion.records import Heard
from stabilize.motion.sources import SOURCES, further_sources
from stabilize.motion.stream import picture_size
from stabilize.motion.tracker import lost_notes
from stabilize.path.framing import center_notes
from stabilize.path.keyframes import values_at
from stabilize.path.measure import SolvedPath, evidence
from stabilize.path.residual import residual_motion
from stabilize.path.solvers import ROTATION_SOLVERS
from stabilize.path.subject import subject_shake
from stabilize.pipeline.advice import advice
from stabilize.pipeline.online import frames_ahead
from stabilize.pipeline.preflight import check_output, planned_output, protect_inputs
from stabilize.pipeline.solving import checked_path
from stabilize.rendering.run import render_video
from stabilize.reporting.report import Report
from stabilize.reporting.solution import Solution, timed
from stabilize.runtime import heap, spool
from stabilize.runtime.parallel import prefetch
from stabilize.runtime.progress import StageProgress
from stabilize.video.decode.active_area import area_notes, check_area, with_bars
from stabilize.video.decode.interlace_detection import with_interlacing
from stabilize.video.decode.open_input import OpenInput, reopen
from stabilize.video.decode.reader import read_luma, read_rgb
from stabilize.video.decode.trim import part_of
from stabilize.video.metadata.side_data import check_flat
from stabilize.video.metadata.stereo import one_eye, with_stereo
from stabilize.video.probe import MediaInfo, probe
from stabilize.video.retiming import retimed
from stabilize.video.stereo_packing import packed_size

if TYPE_CHECKING:
    from gyro.readers import Candidate

Source = PathLike | MediaInfo
Analysis = Callable[["MediaInfo | OpenInput", Config, StageProgress | None, bool], tuple[Motion, tuple[str, ...]]]
"""Like `measure`."""
Rendering = Callable[[MediaInfo, Solution, PathLike, Config, "StageProgress | None"], tuple[str, ...]]
"""Writes a solved video; returns warnings."""
READERS = {"gray": read_luma, "rgb": read_rgb}
READ_AHEAD_FRAMES = 16  # decoded before the analysis needs them
NO_SUBJECT = "--subject has no effect: a hyperlapse, and solvers that turn a camera, hold the background"


def analyse(source: Source, config: Config | None = None, progress: StageProgress | None = None) -> Motion:
    """Measure the motion of a video.

    Raises InputError if it cannot be read, MotionError if no motion can be measured.
    """
    config = config or Config()
    return measure(used_video(source, config), config, progress)[0]


def used_video(source: Source, config: Config) -> MediaInfo:
    """What is in a video, the part of it that is used, and how its pictures are read. Raises InputError, UsageError."""
    info = source if isinstance(source, MediaInfo) else probe(source)
    return part_of(decided(info, config), config.part)


def decided(info: MediaInfo, config: Config) -> MediaInfo:
    """Return the whole video with its interlacing, stereo layout and active area decided. Raises UsageError."""
    decode = config.effective_decode
    return with_bars(with_stereo(with_interlacing(info, decode), decode), decode, config.part)


def measure(
    source: MediaInfo | OpenInput,
    config: Config,
    progress: StageProgress | None = None,
    matches: bool = True,
    heard: Heard | None = None,
) -> tuple[Motion, tuple[str, ...]]:
    """Measure the motion of a video; also returns warnings about damage in the file. Raises like `analyse`.

    Without `matches` the motion cannot be synchronised with a gyroscope log later. `heard` hears of each frame as its
    motion becomes final.
    """
    info = source.info if isinstance(source, OpenInput) else source
    video, stereo = one_eye(info.video), info.video.stereo
    if not config.motion.flat:
        check_flat(info.path, video.marks)
    read = READERS[SOURCES[config.motion.flow].needs.pixels]
    size = packed_size(picture_size(video.geometry, config.motion), stereo)
    keep = compared_stretches(duration_s(info)) if matches else None
    with read(source, size) as reader, prefetch(reader, READ_AHEAD_FRAMES) as frames:
        report = (lambda done: progress("analyse", done, video.frames)) if progress else None
        most, form = motion_look_ahead(config), (video.geometry, video.time_base, config.motion)
        motion = estimate_motion(
            frames, *form, progress=report, keep=keep, look_ahead_max=most, heard=heard, eyes=stereo
        )
        _, absent = further_sources(config.motion.flow, config.motion.device)
        return motion, (*reader.report.warnings, *absent, *spool.memory_warning(motion.mesh))


def motion_look_ahead(config: Config) -> int | None:
    """How many frames the motion of one may wait for; None: as many as help.

    The online solver is to be judged with what it would have known of the motion, too.
    """
    return frames_ahead(config) if config.path.solver == "online" else None


def duration_s(info: MediaInfo) -> float:
    """Approximate duration of the video track; 0 if the file does not state it."""
    video = info.video
    return float(video.frames / video.average_rate) if video.frames and video.average_rate else info.duration_s


@takes_rotation
def solve(
    motion: Motion,
    config: Config | None = None,
    progress: StageProgress | None = None,
    gyro: CameraRotation | None = None,
    video: MediaInfo | None = None,
) -> SolvedPath:
    """Compute the smooth path for a motion, with the rotation of a gyroscope log (`rotation_of`) if there is one.

    Where the subject, the log or the mesh would cause a jerk that the input does not have, it is left out, and the
    path's notes say so. Only the solvers "stabnet" and "xu2018" need the `video`.

    Raises SolveError if no path fits the crop, UsageError if the solver needs a log that covers more of the video, or
    an unknown lens is to be corrected, GyroError if the lens profile of the settings is needed and cannot be read.
    """
    return checked_path(motion, gyro, config or Config(), progress, video)[0]


def _require_lens(config: Config) -> None:
    """Raises UsageError where a lens is to be corrected that the settings do not name."""
    if config.path.lens_correction > 0 and config.gyro.lens is None:
        from stabilize.gyroscope.corrected import NO_LENS

        raise UsageError(NO_LENS)


def rotation_of(
    source: PathLike,
    motion: Motion,
    log: PathLike | None = None,
    config: Config | None = None,
    progress: StageProgress | None = None,
) -> tuple[CameraRotation | None, tuple[str, ...]]:
    """Rotation of the camera from a gyroscope log: `log`, else one beside the video, else one inside it.

    Returns None if there is none or it does not agree with the visual motion, and notes for the user. Raises GyroError
    if `log` or the lens profile of the settings cannot be read.
    """
    config = config or Config()
    logs = candidate_logs(Path(source), None if log is None else Path(log), config.gyro)
    rotation, notes = _by_logs(motion, logs, config, progress)
    return rotation, (*notes, *horizon_notes(config.path, rotation))


def _by_logs(
    motion: Motion, logs: Iterator[Candidate] | None, config: Config, progress: StageProgress | None
) -> tuple[CameraRotation | None, tuple[str, ...]]:
    if logs is None:
        return None, ()
    from stabilize.gyroscope.synchronised import synchronised_rotation  # imported late: most videos have no log

    return synchronised_rotation(motion, logs, config.gyro, progress)


def render(
    source: Source,
    path: StablePath,
    target: PathLike,
    config: Config | None = None,
    progress: StageProgress | None = None,
    *,
    mask: PathLike | None = None,
) -> tuple[str, ...]:
    """Write the stabilised video; everything else in the file is kept. Returns warnings.

    `mask` is a second video, of what the output shows of the input: white is the frame itself, gray (128) other frames,
    black is made up. Decoding, warping and encoding run in parallel. Raises MotionError if the path belongs to another
    video.
    """
    config = config or Config()
    info = used_video(source, config)
    protect_inputs(info, target, config, mask)
    check_area(info, path.geometry, config.decode, config.render.remove_bars)
    shown = retimed(info, config.render)
    total = len(path.timeline) if shown is info else shown.video.frames
    frame_progress = (lambda done: progress("render", min(done, total), total)) if progress else None
    return render_video(info, path, target, config.render, config.encode, mask=mask, progress=frame_progress)


def stabilize_video(
    source: Source,
    target: PathLike,
    config: Config | None = None,
    progress: StageProgress | None = None,
    gyro: PathLike | None = None,
    *,
    mask: PathLike | None = None,
    analysis: Analysis | None = None,
    rendering: Rendering | None = None,
) -> Report:
    """Analyse, solve and render. `gyro` is a gyroscope log; without it, one beside or inside the video is used.

    A log is used only if it agrees with the visual motion. `mask` is a second output: see `render`.
    `analysis` takes the place of `measure`, `rendering` that of `render`.

    Refused before any work is done: an output that is one of the inputs, a target that exists (unless the config allows
    to overwrite it), settings that its container does not allow, a `gyro` that cannot be read, a lens to correct that
    nothing tells, and a backend that is not installed.

    Several threads of a process may each call this function. OpenCV's threads are left as they are; it is faster
    without them (`cv2.setNumThreads(1)`).
    """
    config = config or Config()
    info = used_video(source, config)
    protect_inputs(info, target, config, mask, gyro)
    with spool.use_folder_of(target):
        with reopen(info) as video:
            check_output(video, target, config, mask, config.path.output_border)
            solution = _solved(video, config, progress, gyro, analysis)
        heap.trim()
        return _rendered(info, solution, target, config, progress, mask, rendering)


def solve_video(
    source: Source,
    config: Config | None = None,
    progress: StageProgress | None = None,
    gyro: PathLike | None = None,
    analysis: Analysis | None = None,
) -> tuple[MediaInfo, Solution]:
    """Analyse and solve, like `stabilize_video`: what `rendering.run.steady_frames` yields pictures of."""
    config = config or Config()
    info = used_video(source, config)
    planned_output(info, config)
    with reopen(info) as video:
        return info, _solved(video, config, progress, gyro, analysis)


def stabilize_path(
    source: Source,
    solution: Solution,
    target: PathLike,
    config: Config | None = None,
    progress: StageProgress | None = None,
    *,
    mask: PathLike | None = None,
) -> Report:
    """Like `stabilize_video`, with a path that was solved before: only render."""
    config = config or Config()
    info = used_video(source, config)
    protect_inputs(info, target, config, mask)
    with reopen(info) as video:
        check_output(video, target, config, mask, solution.path.border)
    with spool.use_folder_of(target):
        return _rendered(info, solution, target, config, progress, mask)


def solve_motion(
    motion: Motion,
    config: Config | None = None,
    *,
    video: PathLike | None = None,
    gyro: PathLike | None = None,
    progress: StageProgress | None = None,
) -> Solution:
    """Like `solve`, including the gyroscope log and the evidence for a report: what `stabilize solve` saves.

    The log is `gyro`, or the one beside or inside `video`; without either, no log is used.
    """
    config = config or Config()
    logs = None
    if video is not None and motion.geometry.rotation is None:
        motion = displayed(motion, probe(video).video.rotation)
    if gyro is not None or video is not None:
        log = None if gyro is None else Path(gyro)
        logs = candidate_logs(Path(video if video is not None else ""), log, config.gyro)
    return _solution(motion, logs, config, progress, None if video is None else used_video(video, config))


def _solved(
    video: OpenInput, config: Config, progress: StageProgress | None, gyro: PathLike | None, analysis: Analysis | None
) -> Solution:
    info = video.info
    logs = candidate_logs(info.path, None if gyro is None else Path(gyro), config.gyro, info.tracks)
    if logs is None:
        _require_lens(config)
    seconds: dict[str, float] = {}
    with timed(seconds, "analyse"):
        motion, notes = (analysis or measure)(video, config, progress, logs is not None)
    return _solution(motion, logs, config, progress, info).after(seconds, notes)


def _solution(
    motion: Motion,
    logs: Iterator[Candidate] | None,
    config: Config,
    progress: StageProgress | None,
    video: MediaInfo | None,
) -> Solution:
    seconds: dict[str, float] = {}
    with timed(seconds, "gyro"):
        rotation, notes = _by_logs(motion, logs, config, progress)
    return solve_with(motion, rotation, config, progress, video).after(seconds, notes)


def solve_with(
    motion: Motion,
    rotation: CameraRotation | None,
    config: Config,
    progress: StageProgress | None = None,
    video: MediaInfo | None = None,
) -> Solution:
    """Like `solve`, with the evidence for a report. `rotation` is what `rotation_of` found. Raises like `solve`."""
    seconds: dict[str, float] = {}
    notes = horizon_notes(config.path, rotation)
    if config.motion.subject_point is not None:
        unused = config.path.solver in ROTATION_SOLVERS or config.render.hyperlapse is not None
        backwards = motion_look_ahead(config) is None
        notes += (NO_SUBJECT,) if unused else lost_notes(motion, config.motion.subject_point, backwards)
    with timed(seconds, "solve"):
        path, used = checked_path(motion, rotation, config, progress, video)
        residual = None if config.render.hyperlapse else residual_motion(motion, path)
        notes += () if residual is None else advice(motion, rotation, config, path, residual)
    notes += center_notes(path, config.path, config.render.hyperlapse is not None)
    notes += () if config.render.remove_bars else area_notes(path.geometry)
    max_crop = values_at(config.path.max_crop, path.timeline.time_s)
    support = 1.0 if rotation is not None else motion.support
    subject = subject_shake(path)
    facts = evidence(path, max_crop, motion.unmeasured, rotation is not None, notes, support, subject, residual)
    fraction = 0.0 if used.rotation is None else float(used.rotation.in_use.mean())
    return Solution(path, replace(facts, gyro_fraction=fraction), seconds)


def _rendered(  # noqa: PLR0917
    info: MediaInfo,
    solution: Solution,
    target: PathLike,
    config: Config,
    progress: StageProgress | None,
    mask: PathLike | None,
    rendering: Rendering | None = None,
) -> Report:
    seconds: dict[str, float] = {}
    with timed(seconds, "render"):
        if rendering is not None:
            notes = rendering(info, solution, target, config, progress)
        else:
            notes = render(info, solution.path, target, config, progress, mask=mask)
    return solution.report(info, target, seconds, notes, mask)
