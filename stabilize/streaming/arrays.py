"""Stabilisation that yields NumPy arrays instead of writing a file."""

import os
import warnings
from collections.abc import Callable, Iterable, Iterator, Sequence, Sized
from contextlib import closing
from dataclasses import replace
from itertools import chain
from typing import Any, Literal, NamedTuple, Unpack, cast

import numpy as np
from numpy.typing import ArrayLike

from stabilize.core import Float, UInt8
from stabilize.errors import UsageError
from stabilize.files.frame_arrays import SIDE_MIN_PX, is_tensor
from stabilize.files.reading import PathLike
from stabilize.notes import live as live_notes
from stabilize.pipeline.array_input import ArrayInput, GyroInput, frame_arrays, is_in_memory, open_run
from stabilize.pipeline.clocks import even_clock, open_clock
from stabilize.pipeline.context import Run
from stabilize.pipeline.mask_arrays import takes_mask_arrays
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.route import solve_run
from stabilize.pipeline.stages.render import render_frames
from stabilize.runtime.callers import level_of_caller
from stabilize.runtime.parallel import prefetch
from stabilize.settings import RenderConfig
from stabilize.settings.config import Config
from stabilize.settings.options.calls import apply_options, takes_options, with_options
from stabilize.settings.options.keywords import ArrayOptions, LiveOptions
from stabilize.streaming.ignored import (
    sequence_settings,
    without_idle_networks,
)
from stabilize.streaming.images import image_frame, image_info, is_live_image, nominal_rate
from stabilize.streaming.sequences import frames_to_arrays
from stabilize.streaming.stabilizer import LiveStabilizer
from stabilize.video.buffers import frame_to_ndarray
from stabilize.video.frame import Frame
from stabilize.video.frame_clock import FrameClock
from stabilize.video.probe import MediaInfo
from stabilize.video.upright import Orientation

FORMATS = {"rgb": "rgb24", "bgr": "bgr24", "gray": "gray"}
LOOK_AHEAD_MAX = 300  # frames
type Pixels = Literal["rgb", "bgr", "gray", "native"]


class StabilizedFrame(NamedTuple):
    """An output frame and its timestamp. It unpacks as `time_s, image`."""

    time_s: float
    """Seconds since the first output frame."""
    picture: Any
    """(h, w, 3) or (h, w) uint8 image with the display rotation applied; a tuple of planes for "native" pixels.

    For a source in memory, it has the layout and type of the input frames.
    """

    @property
    def image(self) -> Any:
        """The same as `picture`."""
        return self.picture


@takes_options(LiveOptions)
def live(
    frames: Iterable[UInt8],
    config: Config | None = None,
    *,
    look_ahead: int = 30,
    fps: float = 30.0,
    rotations: Iterable[Float | None] | None = None,
    **options: Unpack[LiveOptions],
) -> Iterator[UInt8]:
    """Stabilise frames as they arrive, from a webcam or any other iterable.

    Args:
        frames: uint8 images of shape (h, w) or (h, w, 3), in RGB or BGR order. Each is copied, so the source may reuse
            its buffer. A LUT and FFmpeg filters need RGB order.
        config: Settings; None for the defaults. `path.aspect`, `render.scale` and `render.size` set the output size.
            Retiming, restoration, lens correction, horizon lock and the choice of solver are ignored with a
            `UserWarning`.
        look_ahead: Maximum number of later frames that each output frame waits for, 0 to 300. Smaller values reduce the
            latency and leave more shake.
        fps: Frame rate of `frames`, in frames per second.
        rotations: Gyroscope data, one item per frame: the rotation vector (3,) since the previous frame, in radians
            about the camera's axes (x right, y down, z forward), or None where it is unknown. This needs the option
            `focal`, or else `lens`. For raw gyro samples, use `LiveStabilizer`.
        **options: Options of `stabilize live`, such as `max_crop=0.1`. They override `config`; see `with_options`.

    Yields:
        One stabilised uint8 image per input frame, with the same channels.

    Raises:
        UsageError: A frame has another shape or type, the focal length for `rotations` is missing, or the settings
            ask for an uncropped frame, high quality or pinned overlays.

    Example:
        ```python
        import cv2

        def read_frames(capture):
            while (frame := capture.read()[1]) is not None:
                yield frame

        for frame in stabilize.live(read_frames(cv2.VideoCapture("walk.mp4")), look_ahead=10):
            print(frame.shape)
        ```
    """
    config = with_options(config, **options)
    lens = config.gyro.lens if config.gyro.focal_px is None else None
    config = replace(config, gyro=replace(config.gyro, use="off", lens=lens))  # there are no raw samples
    stabilizer = LiveStabilizer(replace(config, render=config.render.without_filters()), look_ahead=look_ahead, fps=fps)

    def arrivals() -> Iterator[tuple[UInt8, Float | None]]:
        of_each = iter(() if rotations is None else rotations)
        for number, image in enumerate(frames):
            yield image_frame(image, number, copy=True).planes[0], next(of_each, None)

    def stabilised() -> Iterator[UInt8]:
        with prefetch(arrivals(), 1, wait=False) as arrived:  # so that a camera is read during the work
            for image, rotation in arrived:
                if rotations is not None:
                    stabilizer.push_rotation(rotation)
                yield from (cast(UInt8, one.image) for one in stabilizer.push_frame(image, copy=False))
        yield from (cast(UInt8, one.image) for one in stabilizer.finish())

    yield from _filtered(stabilised(), fps, config.render) if config.render.has_filters else stabilised()


def _filtered(images: Iterable[UInt8], fps: float, config: RenderConfig) -> Iterator[UInt8]:
    from stabilize.streaming.filtered_images import as_yuv, filter_images

    frames = (image_frame(image, number, copy=False) for number, image in enumerate(images))
    if (first := next(frames, None)) is not None:
        info = as_yuv(image_info(first, nominal_rate(fps), Config()))
        yield from filter_images(chain([first], frames), info, config)


@takes_options(ArrayOptions)
@takes_mask_arrays
def stabilize_frames(
    source: PathLike | Iterable[Any],
    config: Config | None = None,
    *,
    gyro: GyroInput | None = None,
    ois: PathLike | ArrayLike | None = None,
    pixels: Pixels = "rgb",
    fps: float = 30.0,
    **options: Unpack[ArrayOptions],
) -> Iterator[StabilizedFrame]:
    """Stabilise a video and yield its frames as arrays, without writing a file.

    A file or a sequence is analysed completely before the first frame is yielded. An iterator is stabilised by `live`
    with one second of look-ahead, and so is a sequence if a look-ahead or the online solver is set.

    Frames in memory give one output frame each, and the settings that `live` ignores are ignored for all of them, with
    a `UserWarning`. `stabilize_array` applies every setting, and also returns the report and the path.

    Args:
        source: Path of a video; a sequence of frames as for `stabilize_array`; or an iterator of uint8 images. Frames
            in memory keep their layout and channel order.
        config: Settings; None for the defaults. An interpolator or fill network that has nothing to do is ignored with
            a `UserWarning`.
        gyro: Path of a gyroscope log, as in `stabilize_video`. A sequence also takes samples; see `stabilize_array`.
        ois: Path of an OIS table, or "off". A sequence also takes samples.
        pixels: "rgb" or "bgr" for shape (h, w, 3), "gray" for (h, w), or "native" for a tuple of planes in the video's
            own pixel format and stored orientation. For a sequence, "bgr" states the order of its channels.
        fps: Frame rate of an iterable `source`, in frames per second.
        **options: Options of `stabilize run`, except those of encoding. They override `config`; see `with_options`.

    Yields:
        The timestamp and image of each output frame.

    Raises:
        UsageError: `pixels` is unknown, or an argument or setting does not fit the source.
        InputError: The video cannot be read.
        MotionError: No motion can be estimated.
        SolveError: No path satisfies the crop limit.
        GyroError: `gyro` or the lens profile in the settings cannot be read.

    Example:
        ```python
        for time_s, image in stabilize.stabilize_frames("walk.mp4", pixels="bgr"):
            print(time_s, image.shape)
        ```
    """
    config = apply_options(config, options, lambda _: _clock_of(source, fps))
    if not isinstance(source, str | bytes | os.PathLike):
        has_look_ahead = options.get("look_ahead") is not None
        if not has_look_ahead and _runs_offline(source, config):
            arrays = frame_arrays(source, "source", "rgb" if pixels == "native" else pixels)
            yield from _sequence_frames(ArrayInput(arrays, fps, gyro=gyro, ois=ois), config)
            return
        if gyro is not None or ois is not None or pixels not in ("rgb", "native"):
            raise UsageError(
                "the arguments gyro, ois and pixels are not possible with live video in stabilize_frames: push the "
                "frames and samples to a stabilize.LiveStabilizer, or pass a list of frames to stabilize_array"
            )
        look_ahead = config.path.look_ahead if has_look_ahead else min(round(fps), LOOK_AHEAD_MAX)
        for number, picture in enumerate(live(cast("Iterable[Any]", source), config, look_ahead=look_ahead, fps=fps)):
            yield StabilizedFrame(number / fps, picture)
        return
    if is_in_memory(gyro) or is_in_memory(ois):
        raise UsageError("gyro and OIS samples in memory need frames in memory: for a video file, give their paths")
    config = without_idle_networks(with_options(config, ois=cast("PathLike | None", ois)))
    run = Run(plan_run(os.fsdecode(source), config, RunRequest(gyro=cast("PathLike | None", gyro))))
    convert = _converter(run.plan.output, pixels)
    path = solve_run(run).solution.path
    for time_s, frame in render_frames(run, path):
        yield StabilizedFrame(time_s, convert(frame))


def _clock_of(source: PathLike | Iterable[Any], fps: float) -> FrameClock | None:
    if isinstance(source, str | bytes | os.PathLike):
        return open_clock(os.fsdecode(source))
    return even_clock(len(source), float(nominal_rate(fps))) if isinstance(source, Sized) else None


def _runs_offline(frames: Any, config: Config) -> bool:
    """Return whether frames in memory get the offline pipeline. Warns of a sequence that only `live` can process."""
    is_sequence = isinstance(frames, Sequence | np.ndarray) or is_tensor(frames)
    if not is_sequence or config.path.solver == "online" or config.path.look_ahead != Config().path.look_ahead:
        return False
    if not all(map(is_live_image, frames)):
        return True
    shapes = {frame.shape for frame in frames}
    if len(shapes) > 1 or any(min(shape[:2]) < SIDE_MIN_PX for shape in shapes):
        warnings.warn(live_notes.sequence_runs_live(SIDE_MIN_PX), UserWarning, stacklevel=level_of_caller())
        return False
    return bool(shapes)  # `live` yields nothing for an empty sequence


def _sequence_frames(source: ArrayInput, config: Config) -> Iterator[StabilizedFrame]:
    """Stabilise a sequence offline, with the timestamps and shapes that an iterator of its frames would get."""
    first = source.arrays.first
    drops_channel_axis = is_live_image(first) and first.shape[2:] == (1,)
    with open_run(source, sequence_settings(config)) as run:
        frames = render_frames(run, solve_run(run).solution.path)
        with closing(frames_to_arrays(frames, run.plan, source.arrays)) as images:
            for number, (_, image) in enumerate(images):
                yield StabilizedFrame(number / source.fps, image[..., 0] if drops_channel_axis else image)


def _converter(info: MediaInfo, pixels: Pixels) -> Callable[[Frame], Any]:
    if pixels == "native":
        return lambda frame: frame.planes
    if pixels not in FORMATS:
        raise UsageError(f"pixels must be {', '.join(FORMATS)} or native, not {pixels!r:.40}")
    name, video = FORMATS[pixels], info.video
    colour, orientation = video.colour, Orientation.of(video)
    return lambda frame: orientation.upright(frame_to_ndarray(frame, name, colour.matrix, colour.range))
