"""Checks that refuse a run before any work is done."""

from __future__ import annotations

from dataclasses import replace

from localfiles import check_distinct
from localfiles.reading import PathLike
from stabilize.config import Config
from stabilize.errors import file_errors
from stabilize.path.solvers import check_solver
from stabilize.rendering.backends import open_backend
from stabilize.rendering.mask import check_mask
from stabilize.rendering.pin import check_pinning
from stabilize.rendering.run import check_networks
from stabilize.rendering.size import planned_size, planned_window
from stabilize.settings import Border
from stabilize.storage.input_files import run_inputs
from stabilize.video.decode.open_input import OpenInput
from stabilize.video.encode.limits import check_output_length
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.probe import MediaInfo
from stabilize.video.retiming import retimed


def protect_inputs(
    info: MediaInfo, target: PathLike, config: Config, mask: PathLike | None, gyro: PathLike | None = None
) -> None:
    """Raise UsageError if the output or the mask is a file that the run reads, or if both are the same file."""
    with file_errors():
        check_distinct(run_inputs(info.path, config, gyro), [target, mask])


def planned_output(info: MediaInfo, config: Config) -> tuple[tuple[int, int], MediaInfo]:
    """Return the output's size and clock for the used part of a video. Raises UsageError past their limits."""
    reshaped = config.path.frame == "expand" or any(planned_window(info.video, config.path, config.render))
    check_pinning(config.render, info.video, reshaped)
    shown = retimed(info, config.render)
    check_output_length(shown, info.video.frames, info.duration_s)
    return planned_size(info.video, config.path, config.render), shown


def check_output(video: OpenInput, target: PathLike, config: Config, mask: PathLike | None, border: Border) -> None:
    """Refuse outputs that cannot be written and a backend that is not installed."""
    size, shown = planned_output(video.info, config)
    VideoWriter(replace(video, info=shown), target, config.encode, size).dry_run()
    if mask is not None:
        check_mask(video.info, mask, border, config.encode.overwrite)
    open_backend(config.render, video.info.video.colour.chroma_location)
    check_networks(config.render, border, video.info.video)
    check_solver(config.path.solver)
