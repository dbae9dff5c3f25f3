"""Inspect a run: compute its stages as `stabilize run` does, and write their panels instead of its output."""

from collections.abc import Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Unpack

from stabilize.core import Motion
from stabilize.errors import OutputError, UsageError
from stabilize.files.reading import PathLike
from stabilize.inspection import writers
from stabilize.inspection.flow import FlowRecorder
from stabilize.inspection.observed import Recorders, observe_run
from stabilize.inspection.output_panels import leaves_frame
from stabilize.inspection.request import InspectionRequest
from stabilize.inspection.sheets import ANALYSIS_PANELS, SheetRenderer
from stabilize.inspection.tracks import TrackRecorder
from stabilize.motion.display import displayed
from stabilize.notes.inspection import other_flow_files
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note
from stabilize.pipeline.clocks import open_clock, options_for
from stabilize.pipeline.mask_arrays import takes_mask_arrays
from stabilize.pipeline.plan import RunPlan, plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.sinks import check_components
from stabilize.pipeline.source import Source, inspect_video, with_saved_part, with_saved_projection
from stabilize.pipeline.source_check import solution_for_video
from stabilize.reporting.solution import Solution
from stabilize.runtime import spool
from stabilize.runtime.progress import StageProgress
from stabilize.settings.config import Config
from stabilize.settings.options.calls import takes_options
from stabilize.settings.options.keywords import Options
from stabilize.settings.options.times import seconds_of
from stabilize.storage.input_files import run_inputs
from stabilize.storage.motion_file import check_origin, load_motion
from stabilize.video.analysed_video import check_video
from stabilize.video.decode.interlace_detection import with_saved_rate

IMAGE_FLOW_S = 10.0  # an image keeps only the flow within this time of its frame; longer than any frame interval


@dataclass(frozen=True, slots=True)
class Inspection:
    """What `inspect_run` has written."""

    target: str
    """The video, image or page."""
    panels: tuple[str, ...]
    """The names of its panels."""
    frames: int
    """Number of frames that it shows."""
    start_s: float
    """Time of the first of them in the input."""
    notes: tuple[Note, ...]
    """The warnings and notes of the run, and those of the inspection."""
    flow_files: int = 0
    """Number of .flo files written."""


@takes_options(Options)
@takes_mask_arrays
def inspect_run(
    source: Source,
    target: PathLike,
    config: Config | None = None,
    progress: StageProgress | None = None,
    gyro: PathLike | None = None,
    *,
    show: str | Sequence[str] | None = None,
    at: float | str | None = None,
    panel_size: int | None = None,
    save_flow: PathLike | None = None,
    motion: PathLike | None = None,
    path: PathLike | None = None,
    **options: Unpack[Options],
) -> Inspection:
    """Show what each stage of a run does with a video. This is the equivalent of `stabilize inspect`.

    Args:
        source: Path of the video.
        target: A video file, a .png image of one frame, or a self-contained .html page.
        config: Settings of the run; None for the defaults.
        progress: Called as `progress(stage, done, total)`, with counts of frames.
        gyro: Path of a gyroscope log. None searches for one, as `stabilize_video` does.
        show: The panels in order, from "tracks", "flow", "mesh", "crop", "output", "fill" and "slits". None shows all
            that apply. 360-degree video has no "mesh", "crop" or "fill".
        at: Time of a .png image in the input, in seconds or as on the command line, such as "60f"; None for the middle.
        panel_size: Long side of each panel in pixels; None chooses it from the video.
        save_flow: A folder in which to write the flow of each frame pair as a .flo file.
        motion: A file from `stabilize analyze`, to show instead of a new analysis.
        path: A file from `stabilize solve`, to show instead of a new path. The path settings then have no effect.
        **options: Options of `stabilize run`, such as `flow="dis"`. They override `config`; see `with_options`.

    Returns:
        The `target`, its `panels`, the number of `frames`, the time `start_s` of the first, the run's `notes`, and
            the number of `flow_files`.

    Raises:
        UsageError: An argument is invalid, an output is also an input, or the video is 3-D or is to be retimed.
        InputError: The video cannot be read.
        OutputError: An output cannot be written, or it exists and `overwrite` is not set.
        MotionError: No motion can be estimated, or a saved file belongs to another video.
        GyroError: `gyro` or the lens profile in the settings cannot be read.

    Example:
        ```python
        stabilize.inspect_run("walk.mp4", "walk_tracks.png", show=["tracks", "crop"], at=0.2)
        ```
    """
    config = options_for(source, config, options)
    at_s = None if at is None else seconds_of("--at", str(at), partial(open_clock, source))
    request = InspectionRequest(Path(target), show, at_s, panel_size, None if save_flow is None else Path(save_flow))
    if path is not None and gyro is not None:
        raise UsageError(Message(Option("--gyro"), " has no effect on a saved path: remove one of them"))
    info = inspect_video(source, config)
    request.check_files([motion, path, *run_inputs(info.path, config, gyro)], config.encode.overwrite)
    saved_motion = saved_path = solution = None
    if motion is not None:
        loaded, origin = load_motion(motion)
        check_origin(info.path, origin, Path(motion))
        saved_motion = displayed(loaded, info.video.rotation)
    if path is not None:
        solution, info = solution_for_video(path, info, config)
        saved_path = solution.path
    if (saved := saved_path or saved_motion) is not None:
        info = with_saved_rate(info, config.decode, saved.timeline)
        config = with_saved_part(with_saved_projection(config, saved.geometry), info, saved.timeline)
    plan = plan_run(info, config, RunRequest(gyro=gyro), saved_path)
    return write_inspection(plan, request, progress, motion=saved_motion, solution=solution, title=info.path.name)


def write_inspection(
    plan: RunPlan,
    request: InspectionRequest,
    progress: StageProgress | None,
    *,
    motion: Motion | None,
    solution: Solution | None,
    title: str,
) -> Inspection:
    """Inspect a planned run whose files have been checked, from a saved `motion` or `solution` if one is given."""
    saved = motion if solution is None else solution.path
    request.check_run(plan, None if saved is None else saved.timeline)
    if saved is not None:
        check_video(plan.info, saved)
    check_components(plan)
    is_sphere = plan.info.video.geometry.is_sphere
    target, long_side = request.target, request.long_side(plan)
    if request.suffix not in (".png", ".html"):
        writers.sheet_writer(plan.info, target, plan.config.encode, (long_side, long_side)).dry_run()
    with spool.use_folder_of(target), ExitStack() as stack:
        recorders = _open_recorders(plan, request, request.panels(has_fill=False, is_sphere=is_sphere), motion, stack)
        run = observe_run(plan, recorders, motion, solution, progress)
        names = request.panels(has_fill=leaves_frame(run.solution.path), is_sphere=is_sphere)
        sheets = SheetRenderer(run, names, long_side)
        first = int(sheets.indices[0])
        if request.suffix == ".png":
            first, frames = _image_frame(sheets, _image_pts(plan, request)), 1
            writers.write_image(sheets, target, first, progress)
        elif request.suffix == ".html":
            frames = writers.write_html(sheets, target, title, progress)
        else:
            frames = writers.write_video(sheets, target, plan.config.encode, progress)
    notes, flow_count = sheets.notes, 0 if run.recorders is None else run.recorders.flow.file_count
    if request.save_flow is not None and (other_count := len(request.flow_files()) - flow_count) > 0:
        notes += (other_flow_files(request.save_flow, other_count),)
    return Inspection(str(target), tuple(names), frames, sheets.time_s(first), notes, flow_count)


def _open_recorders(
    plan: RunPlan, request: InspectionRequest, names: Sequence[str], motion: Motion | None, stack: ExitStack
) -> Recorders | None:
    """Return the observers of the analysis, which end with the `stack`; None if nothing needs them."""
    if request.save_flow is not None:
        try:
            request.save_flow.mkdir(parents=True, exist_ok=True)
        except OSError as error:
            raise OutputError(f"{request.save_flow}: the folder cannot be created ({error.strerror})") from error
    elif ANALYSIS_PANELS.isdisjoint(names):
        return None
    image_pts, reach_ticks = _image_pts(plan, request), IMAGE_FLOW_S / plan.info.video.time_base

    def keeps_flow(pts: int) -> bool:
        return "flow" in names and (request.suffix != ".png" or abs(pts - image_pts) <= reach_ticks)

    geometry = plan.info.video.geometry if motion is None else motion.geometry
    tracks = stack.enter_context(TrackRecorder(geometry))
    flow = FlowRecorder(plan.info.video, keeps_flow, request.save_flow, plan.config.encode.overwrite)
    return Recorders(tracks, stack.enter_context(closing(flow)))


def _image_pts(plan: RunPlan, request: InspectionRequest) -> int:
    """Return the time that an image shows, in the time base of the video."""
    at_s = plan.config.part.start_s + plan.info.duration_s / 2 if request.at_s is None else request.at_s
    return plan.source.origin + round(at_s / plan.info.video.time_base)


def _image_frame(sheets: SheetRenderer, pts: int) -> int:
    """Return the index of the frame of the selected part that is nearest to a timestamp."""
    nearest = sheets.run.solution.path.timeline.nearest(pts)
    return min(max(nearest, int(sheets.indices[0])), int(sheets.indices[-1]))
