"""Stabilise a whole clip that is in memory, as a list, a NumPy array or a PyTorch tensor."""

from collections.abc import Collection, Generator
from contextlib import closing
from dataclasses import dataclass, field, replace
from typing import Any, Literal, Unpack

import numpy as np
from numpy.typing import ArrayLike

from stabilize.core import Float, Motion
from stabilize.files.frame_arrays import FrameArrays, to_numpy
from stabilize.files.reading import PathLike
from stabilize.geometry.rotation import CameraRotation
from stabilize.notes.input import narrow_value_range
from stabilize.path.measure import SolvedPath
from stabilize.pipeline.array_input import ArrayInput, GyroInput, array_clock, frame_arrays, open_run
from stabilize.pipeline.mask_arrays import takes_mask_arrays
from stabilize.pipeline.plan import RunPlan
from stabilize.pipeline.route import solve_run
from stabilize.pipeline.stages.render import RenderResult, render_frames
from stabilize.pipeline.writing import report_run
from stabilize.reporting.report import Report
from stabilize.runtime.progress import StageProgress
from stabilize.settings.config import Config
from stabilize.settings.options.calls import apply_options, takes_options
from stabilize.settings.options.keywords import ArrayOptions
from stabilize.video.frame import Frame
from stabilize.video.rgb_planes import COLOUR, planes_to_rgb

WHITE_10_BIT = 1023


@dataclass(frozen=True, slots=True, eq=False)
class StabilizedArray[Frames: Collection[Any]]:
    """The output frames of `stabilize_array`, with the results of each stage."""

    frames: Frames = field(repr=False)
    """The output, with the container, axis order, channel order, dtype and device of the input."""
    time_s: Float = field(repr=False)
    """(n,) timestamp of each output frame, in seconds since the first."""
    report: Report
    """Shake, cropping ratio, gyro synchronisation and warnings. Its `source` and `target` are empty."""
    motion: Motion = field(repr=False)
    """The visual motion, as from `analyse`."""
    rotation: CameraRotation | None = field(repr=False)
    """The camera rotation, as from `gyro_rotation`; None if no gyro data was used."""
    path: SolvedPath = field(repr=False)
    """The stabilised path, as from `solve`."""


@takes_options(ArrayOptions)
@takes_mask_arrays
def stabilize_array[Frames: Collection[Any]](
    frames: Frames,
    config: Config | None = None,
    *,
    fps: float = 30.0,
    time_s: ArrayLike | None = None,
    gyro: GyroInput | None = None,
    ois: PathLike | ArrayLike | None = None,
    ois_in_pixels: bool = False,
    pixels: Literal["rgb", "bgr"] = "rgb",
    progress: StageProgress | None = None,
    **options: Unpack[ArrayOptions],
) -> StabilizedArray[Frames]:
    """Stabilise frames in memory with the same stages and settings as a video file.

    During the call, the system's temporary folder holds an uncompressed copy of the frames.

    Args:
        frames: A list, tuple, NumPy array or PyTorch tensor with time as its first axis. Each frame is (h, w),
            (h, w, c) or (c, h, w) with 1 or 3 channels, of uint8, uint16, or floats from 0 to 1.
        config: Settings; None for the defaults.
        fps: Frame rate of `frames`, in frames per second.
        time_s: (n,) timestamp of each frame in seconds, for a variable frame rate. It replaces `fps`.
        gyro: Samples (m, 4) with the columns t, gx, gy, gz, or (m, 7) with ax, ay, az after them. Units, axes and clock
            offset are found as for a CSV file. A `GyroLog` or the path of a log is also accepted.
        ois: Samples (k, 3) with the columns t, x, y on the clock of `gyro`; the path of an OIS table; or "off".
        ois_in_pixels: Whether an `ois` array is the image shift to the right and down, in pixels of `frames`. Otherwise
            its scale and signs are estimated.
        pixels: The channel order of `frames` and of the output.
        progress: Called as `progress(stage, done, total)`, with counts of frames.
        **options: Options of `stabilize run`, except those of encoding. They override `config`; see `with_options`.

    Returns:
        The output frames in the form of the input, with the report, the motion and the path.

    Raises:
        UsageError: An array has a wrong shape, type or value, or the settings cannot be combined.
        OutputError: The temporary folder is full.
        MotionError: No motion can be estimated.
        SolveError: No path satisfies the crop limit.
        GyroError: The gyro or OIS samples are unusable, or a log or lens profile cannot be read.

    Example:
        ```python
        import av

        with av.open("walk.mp4") as video:
            frames = [frame.to_ndarray(format="rgb24") for frame in video.decode(video=0)]
        result = stabilize.stabilize_array(frames, fps=30)
        print(len(result.frames), result.report.verdict, result.report.warnings)
        ```
    """
    arrays = frame_arrays(frames, "frames", pixels)
    source = ArrayInput(arrays, fps, time_s, gyro, ois, ois_in_pixels)
    config = apply_options(config, options, lambda _: array_clock(source))
    with open_run(source, config, progress) as run:
        solved = solve_run(run)
        rendered: list[RenderResult] = []
        output_frames = render_frames(run, solved.solution.path, on_finished=rendered.append)
        output_time_s, images = [], []
        for frame_time_s, image in frames_to_arrays(output_frames, run.plan, arrays):
            output_time_s.append(frame_time_s)
            images.append(image)
        report = replace(report_run(run, solved.solution, rendered[0], _range_warnings(arrays)), source="")
        return StabilizedArray(
            arrays.collect(images),
            np.array(output_time_s),
            report,
            solved.visual.motion,
            solved.gyro.rotation,
            solved.solution.path,
        )


def _range_warnings(arrays: FrameArrays) -> tuple[str, ...]:
    """Return a warning if uint16 frames use at most their lowest 10 bits."""
    if arrays.dtype_name != "uint16":
        return ()
    maximum = max(int(to_numpy(frame).max()) for frame in arrays.frames)
    return (narrow_value_range(maximum),) if 0 < maximum <= WHITE_10_BIT else ()


def frames_to_arrays(
    frames: Generator[tuple[float, Frame]], plan: RunPlan, arrays: FrameArrays
) -> Generator[tuple[float, Any]]:
    """Yield the timestamp in seconds of each output frame, and its image in the form of the input frames."""
    filters = plan.filters
    with closing(frames):
        for time_s, frame in frames:
            result = frame if filters is None else filters.convert(frame, plan.info.video.layout, COLOUR)
            yield time_s, arrays.from_rgb(planes_to_rgb(result.planes))
