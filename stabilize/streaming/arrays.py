"""Stabilisation that yields NumPy arrays instead of writing a file."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from fractions import Fraction
from itertools import chain
from typing import Any, Literal, NamedTuple, Unpack

import cv2
import numpy as np

from stabilize.core import Float, FrameGeometry, UInt8
from stabilize.errors import UsageError
from stabilize.pipeline.clip import Clip
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import Request
from stabilize.settings.config import Config
from stabilize.settings.options.calls import takes_options, with_options
from stabilize.settings.options.keywords import FrameOptions, LiveOptions
from stabilize.settings.overrides import with_settings
from stabilize.streaming.frames import planned_frames
from stabilize.streaming.ignored import array_settings, without_idle_networks, without_offline_settings
from stabilize.streaming.sources import raw_info
from stabilize.video.buffers import frame_to_ndarray
from stabilize.video.decode.active_area import given_bars, within
from stabilize.video.frame import Frame, PixelLayout, PlaneLayout
from stabilize.video.probe import MediaInfo
from stabilize.video.y4m import Y4mHeader
from stabilize_aliases.old_names import keep_old_names, takes_old_keywords
from stabilize_system.reading import PathLike

LAYOUTS = {channels: PixelLayout(f"array{channels}", 8, (PlaneLayout(0, 0, channels),)) for channels in (1, 3)}
FORMATS = {"rgb": "rgb24", "bgr": "bgr24", "gray": "gray"}
LOOK_AHEAD_MAX = 300  # frames
Pixels = Literal["rgb", "bgr", "gray", "native"]


class StabilizedFrame(NamedTuple):
    """An output frame and its timestamp. It unpacks as `time_s, image`."""

    time_s: float
    """Seconds since the first output frame."""
    picture: Any
    """(h, w, 3) or (h, w) uint8 image with the display rotation applied; a tuple of planes for "native" pixels."""

    @property
    def image(self) -> Any:
        """The same as `picture`."""
        return self.picture


@takes_old_keywords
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
            its buffer.
        config: Settings; None for the defaults. `path.aspect`, `render.scale` and `render.size` set the output size.
            Retiming, restoration, lens correction, horizon lock and the choice of solver are ignored with a
            `UserWarning`.
        look_ahead: Maximum number of later frames that each output frame waits for, 0 to 300. Smaller values reduce the
            latency and leave more shake.
        fps: Frame rate of `frames`, in frames per second.
        rotations: Gyroscope data, one item per frame: the rotation vector (3,) since the previous frame, in radians
            about the camera's axes (x right, y down, z forward), or None where it is unknown. This needs the focal
            length, `gyro.focal_px`.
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
    config = with_settings(without_offline_settings(with_options(config, **options)), [f"path.look_ahead={look_ahead}"])
    if not 0 < fps < np.inf:
        raise UsageError(f"fps must be above 0, not {fps}: give the nominal rate if the camera reports none")
    if rotations is not None and config.gyro.focal_px is None:
        raise UsageError("gyroscope rotations need the focal length: give it in pixels as `focal` (gyro.focal_px)")
    known: dict[int, Float | None] = {}
    rest = _frames(frames, rotations, known)
    if (first := next(rest, None)) is None:
        return
    rate = 1 / Fraction(1 / fps).limit_denominator(1_000_000)
    info = raw_info(Y4mHeader(b"", first.layout, FrameGeometry(*first.size), rate, "left"))
    info = within(info, given_bars(config.decode, info.video.geometry, first.layout))
    plan = plan_run(info, array_settings(config), Request(purpose="live"))
    plan, turn_of = replace(plan, config=config), None if rotations is None else known.pop
    for frame in planned_frames(plan, chain([first], rest), fixed_size=False, gray=_gray, turn_of=turn_of):
        yield frame.planes[0]


@takes_options(FrameOptions)
def stabilize_frames(
    source: PathLike | Iterable[UInt8],
    config: Config | None = None,
    *,
    gyro: PathLike | None = None,
    pixels: Pixels = "rgb",
    fps: float = 30.0,
    **options: Unpack[FrameOptions],
) -> Iterator[StabilizedFrame]:
    """Stabilise a video and yield its frames as arrays, without writing a file.

    A file is analysed completely before the first frame is yielded. `steady_frames` is an older name of this function.

    Args:
        source: Path of a video, or an iterable of uint8 images. Images are stabilised by `live` with one second of
            look-ahead and keep their channel order.
        config: Settings; None for the defaults. An interpolator or fill network that has nothing to do is ignored with
            a `UserWarning`.
        gyro: Path of a gyroscope log, as in `stabilize_video`. Only for a video file.
        pixels: "rgb" or "bgr" for shape (h, w, 3), "gray" for (h, w), or "native" for a tuple of planes in the video's
            own pixel format and stored orientation. Only for a video file.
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
    config = with_options(config, **options)
    if not isinstance(source, str | bytes | os.PathLike):
        if gyro is not None or pixels not in ("rgb", "native"):
            raise UsageError("the arguments gyro and pixels need a video file as the source")
        look_ahead = min(round(fps), LOOK_AHEAD_MAX) if options.get("look_ahead") is None else config.path.look_ahead
        for number, picture in enumerate(live(source, config, look_ahead=look_ahead, fps=fps)):
            yield StabilizedFrame(number / fps, picture)
        return
    config = without_idle_networks(config)
    clip = Clip(plan_run(os.fsdecode(source), config, Request(gyro=gyro)))
    convert = _converter(clip.info, pixels)
    for time_s, frame in clip.frames():
        yield StabilizedFrame(time_s, convert(frame))


steady_frames, SteadyPicture = stabilize_frames, StabilizedFrame  # their names in earlier releases


def _converter(info: MediaInfo, pixels: Pixels) -> Callable[[Frame], Any]:
    if pixels == "native":
        return lambda frame: frame.planes
    if pixels not in FORMATS:
        raise UsageError(f"pixels must be {', '.join(FORMATS)} or native, not {pixels!r:.40}")
    name, video = FORMATS[pixels], info.video
    colour, quarter_turns = video.colour, -video.rotation // 90
    return lambda frame: np.rot90(frame_to_ndarray(frame, name, colour.matrix, colour.range), quarter_turns)


def _frames(
    frames: Iterable[UInt8], turns: Iterable[Float | None] | None, known: dict[int, Float | None]
) -> Iterator[Frame]:
    """Pictures as frames; what the gyroscope says of each is put into `known`."""
    of_each = None if turns is None else iter(turns)
    for number, picture in enumerate(frames):
        if of_each is not None:
            known[number] = next(of_each, None)
        channels = picture.shape[2] if picture.ndim == 3 else 1
        if picture.dtype != np.uint8 or picture.ndim not in (2, 3) or channels not in LAYOUTS:
            raise UsageError(
                f"frames must be uint8 arrays of shape (h, w) or (h, w, 3), not {picture.dtype} of shape "
                f"{picture.shape}"
            )
        yield Frame(number, LAYOUTS[channels], (picture.copy(),))  # a camera may reuse its memory


def _gray(frame: Frame, size: tuple[int, int]) -> UInt8:
    picture = frame.planes[0]
    small = cv2.resize(picture, size, interpolation=cv2.INTER_AREA)
    return np.asarray(small if small.ndim == 2 else cv2.cvtColor(small, cv2.COLOR_RGB2GRAY), np.uint8)


keep_old_names(__name__)
