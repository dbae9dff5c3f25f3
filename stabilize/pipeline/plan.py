"""Plan a run: decide and validate everything that does not need the motion, once, for every entry point."""

import os
from collections.abc import Iterable
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, get_args

from stabilize.core import StablePath
from stabilize.errors import UsageError, file_errors
from stabilize.files import check_files, collisions
from stabilize.motion.layers.moving_regions import MovingRegions, has_moving_regions
from stabilize.motion.layers.regions import excluded_blocks
from stabilize.motion.stream import picture_size
from stabilize.notes.messages import Message, Option
from stabilize.path.crop_solver.chosen_view import check_lock_time
from stabilize.pipeline.preview import is_preview
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.rules import check_rules
from stabilize.pipeline.source import Source, inspect_video, with_frame_count_kept, with_saved_projection
from stabilize.pipeline.sphere_rules import check_sphere_rules
from stabilize.rendering.sphere_output import with_sphere_output
from stabilize.rendering.warp.size import planned_size, planned_source_region, planned_window
from stabilize.settings import Border
from stabilize.settings.config import Config
from stabilize.settings.overrides import with_overwrite
from stabilize.settings.values import Matrix
from stabilize.storage.checkpoints import OUTPUT_STAGE, saved_stages
from stabilize.video.decode.active_area import check_area
from stabilize.video.decode.interlace_detection import with_saved_rate
from stabilize.video.decode.trim import part_of
from stabilize.video.encode.codecs import ENCODERS
from stabilize.video.encode.containers import container_of
from stabilize.video.encode.limits import check_output_length
from stabilize.video.image_sequence import sequence_outputs
from stabilize.video.metadata.projection import check_projection
from stabilize.video.metadata.stereo import one_eye
from stabilize.video.probe import MediaInfo
from stabilize.video.retiming import retimed
from stabilize.video.ycbcr import with_assumed_matrix

if TYPE_CHECKING:
    from stabilize.rendering.filters.stage import FilterStage


@dataclass(frozen=True, slots=True)
class RunPlan:
    """A validated run."""

    config: Config
    """The settings; the frame rate of the output is always in `render.fps`."""
    request: RunRequest
    source: MediaInfo
    """The whole input, as it is read."""
    info: MediaInfo
    """The part of the input that is used."""
    output: MediaInfo
    """That part on the clock of the output: its frame rate, frame count and duration."""
    size: tuple[int, int]
    """(width, height) of the output in stored px, before a path expands or shrinks it."""
    border: Border
    """What the output shows beyond the frame."""
    filters: FilterStage | None = None
    """What follows the warp; `output` and `size` describe its result. For a saved path, only the renderer has it."""
    context: RunPlan | None = None
    """For a preview: the longer run whose path it shows a part of."""


def plan_run(source: Source, config: Config | None, request: RunRequest, saved: StablePath | None = None) -> RunPlan:
    """Probe the source and check the settings and the request against it. Nothing is written.

    Args:
        source: A video file, or what `probe` returned for it.
        config: The settings; None for the defaults.
        request: The outputs and the other arguments.
        saved: A solved path that will be rendered; it takes the place of the path settings.

    Raises:
        InputError: The video cannot be read.
        UsageError: An unsupported combination, a value past a limit, or one that does not fit the video.
    """
    config = config or Config()
    config = config if request.frame_numbers else with_output_rate(config)
    if request.replaces_preview and request.target is not None and is_preview(request.target):
        config = with_overwrite(config)
    check_rules(config, request)
    if request.frame_numbers and request.is_sequence:  # each image keeps its number
        config = with_frame_count_kept(config)
    config = config if saved is None else with_saved_projection(config, saved.geometry)
    # A stream can be read only once, so its caller decides how.
    whole = source if isinstance(source, MediaInfo) and request.purpose == "live" else inspect_video(source, config)
    whole = whole if saved is None else with_saved_rate(whole, config.decode, saved.timeline)
    info = replace(part_of(whole, config.part), is_previewed=request.replaces_preview, is_for_showing=request.preview)
    config = _with_encodable_matrix(config, info)
    video, path, render = info.video, config.path, config.render
    if not config.motion.flat:
        check_projection(info)
    check_sphere_rules(config, request, is_sphere=video.projection is not None)
    if saved is None:
        window = planned_window(planned_source_region(video, path, render), path, render)
        border, reshaped = path.output_border, path.frame == "expand" or any(window)
        eye = one_eye(video).geometry
        if path.lock_at_s is not None and info.duration_s:
            check_lock_time(path.lock_at_s, info.duration_s)
        if not config.motion.is_log_only:
            excluded_blocks(eye, picture_size(eye, config.motion), config.motion)  # refuses regions that do not fit
            if has_moving_regions(config.motion):
                MovingRegions(info, eye, config.motion)  # refuses masks of another length or aspect ratio
    else:
        window, border, reshaped = saved.margin, saved.border, any(saved.margin)
        check_area(info, saved.geometry, config.decode, render.remove_bars)
    check_rules(config, request, border=border, stereo=video.stereo is not None, reshaped=reshaped)
    output = replace(with_sphere_output(retimed(info, render), render), hides_content=render.hides_content(window))
    check_output_length(output, video.frames, info.duration_s)
    plan = RunPlan(config, request, whole, info, output, planned_size(video, path, render), border)
    # A saved path decides the size itself, and no analysis delays the renderer's own check.
    is_filtered = render.has_filters and saved is None and request.purpose not in ("handover", "inverse")
    return _with_filters(plan) if is_filtered else plan


def _with_encodable_matrix(config: Config, info: MediaInfo) -> Config:
    """Convert YCbCr to the colour matrix of an encoder that states the same one in every frame."""
    stated = ENCODERS[config.encode.codec].matrix if config.encode.codec else None
    if stated is None or config.render.colorspace is not None:
        return config
    own = with_assumed_matrix(info.video.colour, (info.video.width, info.video.height)).matrix_name
    if own in get_args(Matrix) and own != stated:
        return replace(config, render=replace(config.render, colorspace=stated))
    return config


def _with_filters(plan: RunPlan) -> RunPlan:
    """Read the LUT and try the filters, so that their errors come before the analysis."""
    from stabilize.rendering.filters.stage import FilterStage

    filters = FilterStage(plan.output, plan.size, plan.config.render, masks=plan.request.mask is not None)
    return replace(plan, output=filters.output, size=filters.size, filters=filters)


def with_output_rate(config: Config) -> Config:
    """Return the settings for a video, which has its own frame rate: `decode.fps` then means that of the output."""
    fps = config.decode.fps
    if fps is None:
        return config
    if config.render.fps not in (None, fps):
        raise UsageError(
            Message(
                "for a video input, ",
                Option("--fps"),
                " and ",
                Option("--output-fps"),
                " both set the output frame rate: use only one",
            )
        )
    return replace(config, decode=replace(config.decode, fps=None), render=replace(config.render, fps=fps))


def check_outputs(inputs: Iterable[collisions.File], request: RunRequest, overwrite: bool) -> None:
    """Refuse an output that is an input or another output, that exists, or that cannot be written.

    It needs no video, so commands call it before they read a pipe or convert an image sequence.
    Raises UsageError, OutputError.
    """
    target, outputs = request.target, list[collisions.File]()
    if request.is_pipe:
        outputs = [collisions.STDOUT]
    elif target is not None and request.is_sequence:
        outputs = [*sequence_outputs(Path(target), min(request.frame_numbers, default=1))]
    elif target is not None:
        container_of(target)  # an unknown format is a usage error, whatever lies at that name
        outputs = [target]
    own = [target] if request.replaces_preview and target is not None and is_preview(target) else []
    if request.compare is not None and target is not None and OUTPUT_STAGE in saved_stages(target):
        # Only the comparison may be missing. If the checkpoint proves to be of another run, the writers refuse them.
        own += [file for file in (target, request.mask) if file is not None]
    with file_errors():
        check_files(inputs, [*outputs, request.mask, request.compare], overwrite, replaceable=own)
    if request.is_pipe and os.isatty(1):
        raise UsageError("cannot write video to standard output, which is a terminal: add `| ffplay -`, or use -o FILE")
