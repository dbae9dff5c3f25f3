"""The outputs of a run: a video file, an image sequence or a Y4M pipe, a mask, and a comparison.

Sinks are checked before the analysis and opened after solving, when the size of the output is final.
"""

import logging
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Protocol

from stabilize.core.geometry import NO_BARS
from stabilize.errors import file_errors
from stabilize.files.images import mark_incomplete
from stabilize.files.reading import PathLike
from stabilize.nets.weights import require_network
from stabilize.notes import live as live_notes
from stabilize.path.solvers import check_solver
from stabilize.pipeline.plan import RunPlan, check_outputs
from stabilize.pipeline.request import PIPE
from stabilize.rendering.fill.mask import mask_writer
from stabilize.rendering.renderer import FrameRenderer
from stabilize.rendering.scaling import size_with_margin
from stabilize.rendering.side_by_side import check_side_by_side, write_side_by_side
from stabilize.rendering.warp.backends import open_backend
from stabilize.rendering.warp.size import planned_window, plans_bars, scaled_size, source_region, sphere_output_size
from stabilize.runtime.progress import StageProgress
from stabilize.settings import EncodeConfig, RenderConfig
from stabilize.storage.input_files import run_inputs
from stabilize.video.buffers import crop_frame
from stabilize.video.decode.active_area import within
from stabilize.video.decode.open_input import OpenInput
from stabilize.video.encode.constant_rate import ConstantRateFrames, constant_frame_rate
from stabilize.video.encode.destinations import STANDARD_OUTPUT, Y4M, Destination
from stabilize.video.encode.plan import unused_encoder_warnings
from stabilize.video.encode.sequence_writer import PIX_FMTS, ImageSequenceWriter, stale_image_warnings
from stabilize.video.encode.stream_writer import StreamWriter
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.encode.y4m_writer import Y4mOutput
from stabilize.video.frame import Frame
from stabilize.video.image_sequence import keeps_colour_space
from stabilize.video.stereo_packing import packed_size
from stabilize.video.y4m import Y4mHeader

logger = logging.getLogger(__name__)


class Sink(Protocol):
    """An open output that takes frames of one size with increasing timestamps."""

    @property
    def warnings(self) -> tuple[str, ...]:
        """What was lost or converted so far."""

    def write(self, frame: Frame) -> None:
        """Write a frame. Raises OutputError, or BrokenPipeError if the reader of a pipe has gone."""


def check_files_of(plan: RunPlan) -> None:
    """Apply `check_outputs` to all files of a plan."""
    request, config = plan.request, plan.config
    check_outputs(run_inputs(plan.info.path, config, request.gyro), request, config.encode.overwrite)


def check_sinks(plan: RunPlan, source: OpenInput) -> None:
    """Refuse outputs that cannot be written, and backends and networks that are not installed."""
    request, config, video = plan.request, plan.config, plan.info.video
    assert request.target is not None
    check_files_of(plan)
    if request.is_video_file:
        VideoWriter(replace(source, info=plan.output), request.target, config.encode, plan.size).dry_run()
    elif request.is_sequence:
        ImageSequenceWriter(Path(request.target), video, request.frame_numbers, config.encode.overwrite)
    if request.mask is not None:
        mask_writer(plan.output, request.mask, plan.size, config.encode.overwrite).dry_run()
    if request.compare is not None:
        check_side_by_side(plan.info, request.compare, config.encode)
    check_components(plan)


def check_components(plan: RunPlan) -> None:
    """Refuse a backend, network or solver that is not installed."""
    config = plan.config
    open_backend(config.render, plan.info.video.colour.chroma_location)
    require_networks(config.render)
    check_solver(config.path.solver)


def require_networks(config: RenderConfig) -> None:
    """Raise UsageError if a network of the settings lacks PyTorch, its device or its weights."""
    for name in (config.fill_net, config.restore, config.between):
        if name is not None and name != "flow":
            require_network(name, config.device)


def open_sinks(plan: RunPlan, renderer: FrameRenderer, source: OpenInput, stack: ExitStack) -> list[Sink]:
    """Open the outputs for the frames of a renderer. They are completed, or removed on an error, with the `stack`."""
    request, encode, output = plan.request, plan.config.encode, renderer.output
    assert request.target is not None
    if request.is_sequence:
        return [_open_images(Path(request.target), plan, renderer, stack)]
    if request.is_pipe:
        if not plan.config.render.has_own_times:
            rate = constant_frame_rate(renderer.path.timeline, output.video.average_rate)
            output = replace(output, video=replace(output.video, average_rate=rate, variable_rate=False))
        pipe = stack.enter_context(_open_pipe(replace(source, info=output), encode, renderer.size))
        return [_ConstantRate(pipe, ConstantRateFrames((), output.video.time_base, output.video.average_rate))]
    writer = stack.enter_context(VideoWriter(replace(source, info=output), request.target, encode, renderer.size))
    if request.mask is None:
        return [writer]
    masks = mask_writer(output, request.mask, writer.plan.used_size, encode.overwrite)
    return [writer, _Masks(stack.enter_context(masks), renderer)]


def open_live_sink(
    target: PathLike | Destination,
    source: OpenInput,
    config: EncodeConfig,
    size: tuple[int, int],
    header: Y4mHeader | None = None,
    *,
    patience_s: float = 10.0,
    is_over: Callable[[], bool] = lambda: False,
) -> Y4mOutput | StreamWriter | VideoWriter:
    """Return a stream for "-" or a destination, or else a recording with all tracks that is kept in any case.

    `header` is that of a Y4M source. The other arguments are those of `StreamWriter`. Raises UsageError for settings
    that do not fit.
    """
    target = STANDARD_OUTPUT if str(target) == PIPE else target
    if not isinstance(target, Destination):
        return VideoWriter(source, target, config, size, recording=True)
    if target.format != Y4M:
        return StreamWriter(source, target, config, size, patience_s=patience_s, is_over=is_over)
    pipe = _open_pipe(source, config, size, header, destination=target, is_over=is_over)
    has_audio = any(track.kind == "audio" for track in source.info.tracks)
    pipe.warnings += (live_notes.audio_left_out(),) if has_audio and not config.no_audio else ()
    return pipe


def _open_images(pattern: Path, plan: RunPlan, renderer: FrameRenderer, stack: ExitStack) -> Sink:
    logger.info("writing the image sequence %s", pattern)
    encode = plan.config.encode
    channels = PIX_FMTS.get(encode.pix_fmt or "")
    writer = ImageSequenceWriter(
        pattern,
        renderer.output.video,
        plan.request.frame_numbers,
        encode.overwrite,
        channels=channels,
        keeps_colour=keeps_colour_space(plan.config.render),
        magnification=_magnification(plan, renderer) if plan.request.images else None,
    )
    writer.warnings += unused_encoder_warnings(
        replace(encode, pix_fmt=None) if channels else encode, "an image sequence"
    )
    with file_errors():
        stack.enter_context(mark_incomplete(pattern, writer.written))
    return _Images(writer, pattern, plan)


def _magnification(plan: RunPlan, renderer: FrameRenderer) -> float | None:
    """Return the length in the output of one input pixel; None if there is no single one."""
    from stabilize.rendering.filters.catalogue import is_colour_only
    from stabilize.rendering.magnification import constant_magnification

    video, render, path = renderer.info.video, plan.config.render, renderer.path
    if render.vf is not None and not is_colour_only(render.vf):
        return None
    width, height = renderer.size
    if video.stereo or plans_bars(video, plan.config.path, render):  # a field spans one eye, or the active area
        width, height = size_with_margin((path.geometry.width, path.geometry.height), path)
    source = source_region(video, with_bars=False)
    return constant_magnification(path, source.width * source.height, width * height)


def _open_pipe(
    source: OpenInput,
    config: EncodeConfig,
    size: tuple[int, int],
    header: Y4mHeader | None = None,
    *,
    destination: Destination = STANDARD_OUTPUT,
    is_over: Callable[[], bool] = lambda: False,
) -> Y4mOutput:
    logger.info("writing uncompressed Y4M to %s", destination.name)
    pipe = Y4mOutput(source, size, header, destination, is_over)
    pipe.warnings += unused_encoder_warnings(config, "a pipe, which carries uncompressed Y4M")
    return pipe


def write_comparison(plan: RunPlan, progress: StageProgress | None) -> None:
    """Write the input beside the finished output, so that the comparison also shows the loss by encoding."""
    request, path, render, video = plan.request, plan.config.path, plan.config.render, plan.info.video
    assert request.target is not None and request.compare is not None
    with_bars = plans_bars(video, path, render)
    eye = source_region(video, with_bars)
    if video.projection is not None:
        size = sphere_output_size(video, render)
    else:
        size = packed_size(scaled_size(eye, render, planned_window(eye, path, render)), video.stereo)
    if plan.filters is not None and plan.filters.input_size != plan.size:  # fill the half, in the output's pixel aspect
        aspect = 1 if render.view else video.sample_aspect_ratio
        width = size[0] * float(aspect / plan.output.video.sample_aspect_ratio)
        scale = min(plan.size[0] / width, plan.size[1] / size[1])
        size = round(width * scale), round(size[1] * scale)
    report = (lambda done: progress("compare", min(done, video.frames), video.frames)) if progress else None
    info = within(plan.info, NO_BARS) if with_bars else plan.info
    write_side_by_side(info, request.target, request.compare, plan.config.encode, size, report, render)


@dataclass(frozen=True, slots=True)
class _Images:
    """Write an image sequence, and warn of the older images that remain among its files."""

    writer: ImageSequenceWriter
    pattern: Path
    plan: RunPlan

    @property
    def warnings(self) -> tuple[str, ...]:
        inputs = run_inputs(None, self.plan.config, self.plan.request.gyro)
        stale = stale_image_warnings(self.pattern, self.writer.written, inputs)
        return (*self.writer.warnings, *self.writer.metadata_notes, *stale)

    def write(self, frame: Frame) -> None:
        self.writer.write(frame, self._input_number(frame), self._input_image(frame))

    def _input_image(self, frame: Frame) -> Path | None:
        """Return the input image that is nearest in time to a frame; None for a video."""
        images, source, output = self.plan.request.images, self.plan.source.video, self.plan.output
        if not images:
            return None
        time_s = output.pace.filmed(frame.pts * output.video.time_base)
        frames_per_image = source.interlacing.ticks if source.interlacing else 1
        index = round(time_s * source.average_rate) // frames_per_image
        return images[min(max(index, 0), len(images) - 1)]

    def _input_number(self, frame: Frame) -> int | None:
        """Return the number of the input image that a frame shows; None for a video, and for retimed frames."""
        numbers, video = self.plan.request.frame_numbers, self.plan.source.video
        is_field_rate = video.frames > len(numbers)  # deinterlacing has made two frames of each image
        if not numbers or is_field_rate or self.plan.config.render.has_own_times:
            return None
        return numbers[round(frame.pts * video.time_base * video.average_rate)]


@dataclass(frozen=True, slots=True)
class _ConstantRate:
    """Repeat or drop frames for a sink that has no timestamps."""

    sink: Sink
    clock: ConstantRateFrames

    @property
    def warnings(self) -> tuple[str, ...]:
        return (*self.sink.warnings, *self.clock.warnings)

    def write(self, frame: Frame) -> None:
        for due in self.clock.feed(frame):
            self.sink.write(due)


@dataclass(frozen=True, slots=True)
class _Masks:
    """Write the mask of each frame instead of the frame."""

    writer: VideoWriter
    renderer: FrameRenderer
    warnings: tuple[str, ...] = ()

    def write(self, frame: Frame) -> None:
        self.writer.write(crop_frame(self.renderer.pop_mask(frame.pts), self.writer.plan.size))
