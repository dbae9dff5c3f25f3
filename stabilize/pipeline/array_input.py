"""Make a `Run` of frames, gyro samples and OIS samples that are in memory.

Like an image sequence, they become temporary files: an uncompressed video and CSV tables. Every stage, and the readers'
detection of units and defects, therefore treats them exactly like a recording.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import ArrayLike

from stabilize.core import Float
from stabilize.errors import OutputError, UsageError
from stabilize.files import raise_as, write_text
from stabilize.files.frame_arrays import FPS_MAX, FPS_MIN, FrameArrays, check_fps, check_frames, to_numpy, write_video
from stabilize.files.leftovers import temporary_folder
from stabilize.files.reading import PathLike
from stabilize.fusion.sync.find import with_tables
from stabilize.gyro.log import GyroLog
from stabilize.pipeline.clocks import even_clock
from stabilize.pipeline.context import Run
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.sinks import check_components
from stabilize.pipeline.source import with_frame_count_kept
from stabilize.runtime.progress import StageProgress
from stabilize.settings.config import Config
from stabilize.settings.options.calls import with_options
from stabilize.video.frame_clock import FrameClock, clock_of_times
from stabilize.video.image_sequence import exact_rate
from stabilize.video.probe import MediaInfo, probe
from stabilize.video.rgb_planes import COLOUR, PIX_FMT, rgb_to_planes

type GyroInput = PathLike | ArrayLike | GyroLog

MICROSECOND = Fraction(1, 1_000_000)
MEDIAN_INTERVAL_MAX_S = 2.0  # between frames; timestamps with longer intervals are not in seconds
ROUNDING_MAX_INTERVALS = 0.1  # resolution that timestamps need, as a fraction of the interval between samples
GYRO_HEADERS = ("t,gx,gy,gz", "t,gx,gy,gz,ax,ay,az")
OIS_HEADER, OIS_HEADER_PX = "t,ois_x,ois_y", "t,ois_x_px,ois_y_px"

array_errors = partial(raise_as, read=UsageError, same_file=UsageError, write=OutputError)
"""Context manager: a bad array is a bad argument, where a bad file would be an InputError."""


@dataclass(frozen=True, slots=True)
class ArrayInput:
    """A recording in memory. `stabilize_array` describes the fields."""

    arrays: FrameArrays
    fps: float
    time_s: Any = None
    gyro: Any = None
    ois: Any = None
    ois_in_pixels: bool = False


@contextmanager
def open_run(source: ArrayInput, config: Config, progress: StageProgress | None = None) -> Iterator[Run]:
    """Yield the planned run, and remove its files afterwards. Raises UsageError, OutputError and GyroError."""
    with array_errors(), temporary_folder() as folder:
        gyro, ois, log = source.gyro, source.ois, None
        if isinstance(gyro, GyroLog):
            log = _check_log(gyro)
            gyro = None
        elif is_in_memory(gyro):
            gyro = _write_table(gyro, folder / "gyro", GYRO_HEADERS)
        if is_in_memory(ois):
            ois = _write_table(ois, folder / "ois", (OIS_HEADER_PX if source.ois_in_pixels else OIS_HEADER,))
        config = with_frame_count_kept(with_options(config, ois=ois))
        plan = plan_run(_write_frames(source, folder / "frames"), config, RunRequest(gyro=gyro))
        check_components(plan)
        read_logs = None
        if log is not None and config.gyro.use != "off":
            from stabilize.gyro.readers import Candidate

            read_logs = partial(with_tables, [Candidate(log)], config.gyro)
        yield Run(plan, progress, read_logs=read_logs)


def frame_arrays(frames: object, name: str, pixels: str) -> FrameArrays:
    """Check the frames of the named argument, and their channel order. Raises UsageError."""
    if pixels not in ("rgb", "bgr"):
        raise UsageError(f"pixels is the channel order of the frames: it must be rgb or bgr, not {pixels!r:.40}")
    with array_errors():
        return check_frames(frames, name, is_bgr=pixels == "bgr")


def array_clock(source: ArrayInput) -> FrameClock:
    """Return the clock of frames in memory. Raises UsageError."""
    with array_errors():
        clock = even_clock(len(source.arrays.frames), check_fps(source.fps))
    if source.time_s is None:
        return clock
    time_s = np.array(_frame_pts(source.time_s, len(source.arrays.frames))) * float(MICROSECOND)
    return clock_of_times(time_s, clock.rate if len(time_s) < 2 else exact_rate((len(time_s) - 1) / time_s[-1]))


def is_in_memory(value: object) -> bool:
    """Return whether an argument holds data, instead of a file name or None."""
    return value is not None and not isinstance(value, str | bytes | os.PathLike)


def _write_frames(source: ArrayInput, file: Path) -> MediaInfo:
    """Write the frames as a video, and return its description."""
    count = len(source.arrays.frames)
    if source.time_s is None:
        time_base, pts = 1 / exact_rate(check_fps(source.fps)), list(range(count))
    else:
        time_base, pts = MICROSECOND, _frame_pts(source.time_s, count)
    write_video(file, map(rgb_to_planes, source.arrays.rgb_frames()), PIX_FMT, time_base, pts, container="nut")
    # The container states no frame count, and its duration leaves out the last frame.
    info = probe(file)
    rate = (count - 1) / (pts[-1] * time_base) if count > 1 else exact_rate(check_fps(source.fps))
    video = replace(info.video, frames=count, average_rate=rate.limit_denominator(1001), colour=COLOUR)
    return replace(info, video=video, duration_s=float(count / rate))


def _frame_pts(values: Any, count: int) -> list[int]:
    """Convert the frames' timestamps in seconds to microseconds since the first."""
    time_s = _finite_numbers(values, "time_s")
    if time_s.shape != (count,):
        raise UsageError(f"time_s has the shape {time_s.shape}: give one timestamp for each of the {count} frames")
    intervals_s = np.diff(time_s)
    if count > 1 and np.median(intervals_s) > MEDIAN_INTERVAL_MAX_S:
        raise UsageError(f"time_s increases by {np.median(intervals_s):.3g} per frame: convert it to seconds")
    if len(bad := np.flatnonzero((intervals_s < 1 / FPS_MAX) | (intervals_s > 1 / FPS_MIN))):
        raise UsageError(
            f"time_s[{bad[0] + 1}] is {intervals_s[bad[0]]:.3g} s after the previous frame: "
            f"the timestamps must increase by {1 / FPS_MAX:g} to {1 / FPS_MIN:g} s"
        )
    return [round(elapsed_s / MICROSECOND) for elapsed_s in (time_s - time_s[0]).tolist()]


def _write_table(values: Any, file: Path, headers: tuple[str, ...]) -> Path:
    """Write samples with all their digits, under the header that fits. The file is named after the argument."""
    table, header = _check_table(values, file.name, headers)
    rows = (",".join(map(repr, row.tolist())) for row in table)
    write_text(file, "\n".join([header, *rows, ""]), overwrite=False)
    return file


def _check_table(values: Any, name: str, headers: tuple[str, ...]) -> tuple[Float, str]:
    """Return samples as float64, and the header with as many columns. Raises UsageError."""
    table = _finite_numbers(values, name)
    header_by_width = {header.count(",") + 1: header for header in headers}
    if table.ndim != 2 or len(table) < 2 or table.shape[1] not in header_by_width:
        expected = " or ".join(f"(n, {width}) with the columns {header}" for width, header in header_by_width.items())
        raise UsageError(f"{name} has the shape {table.shape}: give two or more samples as {expected}")
    # The order of the rows is left to the readers: real logs have late and repeated samples.
    stamps = to_numpy(values)[:, 0]
    mean_interval = np.ptp(table[:, 0]) / (len(table) - 1)
    is_narrow_float = stamps.dtype in (np.float16, np.float32)
    if is_narrow_float and np.spacing(np.abs(stamps).max()) > ROUNDING_MAX_INTERVALS * mean_interval:
        raise UsageError(f"the timestamps of {name} are too large for {stamps.dtype}: load the samples as float64")
    return table, header_by_width[table.shape[1]]


def _check_log(log: GyroLog) -> GyroLog:
    """Check a log that the caller may have built without a reader. Raises UsageError."""
    _check_table(np.column_stack([log.time_s, log.gyro_rad_s]), "gyro", GYRO_HEADERS)
    if (ois := log.raw_ois) is not None:
        if np.shape(ois.position) != (*np.shape(ois.time_s), 2):
            raise UsageError(f"gyro.raw_ois.position has the shape {np.shape(ois.position)}: give (x, y) per timestamp")
        _check_table(np.column_stack([ois.time_s, ois.position]), "gyro.raw_ois", (OIS_HEADER,))
        if np.any(np.diff(ois.time_s) <= 0):
            raise UsageError("gyro.raw_ois.time_s must increase strictly: sort the samples, or pass them as `ois`")
    return log


def _finite_numbers(values: Any, name: str) -> Float:
    """Return an argument as a float64 array. Raises UsageError if it holds anything but finite numbers."""
    try:
        numbers = np.atleast_1d(to_numpy(values).astype(np.float64, casting="same_kind"))
    except (TypeError, ValueError) as error:
        raise UsageError(f"{name} must be one array of numbers; join separate columns with np.column_stack") from error
    if len(bad := np.argwhere(~np.isfinite(numbers))):
        raise UsageError(f"{name}[{bad[0, 0]}] contains NaN or infinity: remove or replace it")
    return numbers
