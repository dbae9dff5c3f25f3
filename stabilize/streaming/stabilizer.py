"""The Python object that a camera's callbacks push frames and gyro samples to."""

import threading
import warnings
from dataclasses import dataclass, replace
from fractions import Fraction
from typing import TYPE_CHECKING, Any, Unpack

import numpy as np
from numpy.typing import ArrayLike

from stabilize.core import Float, UInt8, WarpField
from stabilize.errors import UsageError
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note
from stabilize.path.whole_frame import active_area_field
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.runtime.callers import level_of_caller
from stabilize.settings.config import Config
from stabilize.settings.options.advice import keyword_advice, with_keywords
from stabilize.settings.options.calls import takes_options, with_options
from stabilize.settings.options.keywords import LiveOptions
from stabilize.settings.overrides import with_settings
from stabilize.streaming.ignored import array_settings, without_offline_settings
from stabilize.streaming.images import check_seconds, gray_of_image, image_frame, image_info, nominal_rate
from stabilize.streaming.route import Decision, LiveGyro, LiveRoute, planned_format
from stabilize.streaming.turns import known_lens
from stabilize.video.frame import Frame

if TYPE_CHECKING:
    from stabilize.streaming.pushed_log import PushedLog

TICKS_PER_S = 90_000_000  # of the timestamps; all usual frame intervals are whole numbers of them


@dataclass(frozen=True, slots=True)
class LiveFrame:
    """A frame that `LiveStabilizer` has finished."""

    time_s: float
    """The timestamp with which it was pushed."""
    image: UInt8 | None
    """The stabilised image, with the channels of the input; None if no pixels are rendered."""
    field: WarpField
    """Its warp: `field.source_px` (rows, cols, 2) holds the input pixel (x, y) for each node of a regular grid that
    spans the output from edge to edge. With an `active_area`, the grid leaves out the output's bars."""


class LiveStabilizer:
    """Stabilise frames that are pushed one by one, with or without a gyroscope.

    Frames and samples may be pushed in any interleaving, and from different threads. Pushing samples only stores them,
    so it never waits for a frame's work. A frame is returned when `look_ahead - 1` later frames have arrived with their
    samples, and at the latest when `look_ahead` have.

    Args:
        config: Settings; None for the defaults. Those that `live` ignores are ignored here too.
        look_ahead: Maximum number of later frames that each output frame waits for, 0 to 300.
        fps: Nominal frame rate, in frames per second.
        size: (width, height) of the frames in pixels, for `push_timestamp`.
        render: Whether to warp the pixels. If it is false, only warp fields are returned.
        **options: Options of `stabilize live`. A gyroscope needs a camera profile as `lens`, or `focal` and
            `gyro_axes`. With `flow="none"` no image is analysed, and the `readout` is needed too.

    Raises:
        UsageError: A setting is not possible with live video. LUTs and filters need `live`.

    Example:
        ```python
        import numpy as np

        camera = {"focal": 520, "gyro_axes": "XYZ", "readout": 20}
        stabilizer = stabilize.LiveStabilizer(look_ahead=3, size=(640, 360), flow="none", **camera)
        for number in range(30):
            time_s = number / 30 + np.arange(8) / 240
            stabilizer.push_gyro(time_s, np.outer(np.sin(20 * time_s), [0.1, 0.2, 0]))
            for frame in stabilizer.push_timestamp(number / 30):
                print(frame.time_s, frame.field.source_px.shape)
        print(len(stabilizer.finish()))
        ```
    """

    @takes_options(LiveOptions)
    def __init__(
        self,
        config: Config | None = None,
        *,
        look_ahead: int = 30,
        fps: float = 30.0,
        size: tuple[int, int] | None = None,
        render: bool = True,
        **options: Unpack[LiveOptions],
    ) -> None:
        config = without_offline_settings(with_options(config, **options))
        self._config = config = with_settings(config, [f"path.look_ahead={look_ahead}"])
        if config.render.has_filters:
            raise UsageError(
                "LiveStabilizer applies no LUT or filters: apply them to its images, or use stabilize.live"
            )
        self.notes: list[Note] = []
        """What has happened to the gyroscope's samples so far. Each is also issued as a `UserWarning`."""
        self._rate, self._size, self._renders = nominal_rate(fps), size, render
        self._log: PushedLog | None = None
        if config.gyro.use != "off" and (config.gyro.lens is not None or config.gyro.axes is not None):
            from stabilize.streaming import pushed_log  # loaded on demand: most cameras have no gyroscope

            self._log = pushed_log.PushedLog(config.gyro)
        self._lock = threading.Lock()  # of everything but the samples
        self._route: LiveRoute | None = None
        self._gyro: LiveGyro | None = None
        self._times_s: dict[int, float] = {}  # of the frames that have not been returned, by pts
        self._first_s, self._last_s, self._last_pts, self._count = 0.0, 0.0, -1, 0
        self._rotation: Float | None = None
        self._has_rotations = self._is_finished = False

    @property
    def gyro_start_s(self) -> float | None:
        """Seconds from the first gyro sample to the middle of the first frame, by the current synchronisation.

        It follows the drift of the clocks, and is None while the gyroscope is not in use or once its clock has
        restarted.
        """
        with self._lock:
            return None if self._gyro is None else self._gyro.log.start_s

    def push_gyro(self, time_s: ArrayLike, rates: ArrayLike) -> None:
        """Add one gyro sample, or several.

        Args:
            time_s: A timestamp in seconds, or (n,) of them. Samples that are out of order or not finite are skipped.
            rates: (3,) or (n, 3) angular rates about the sensor's own axes, in rad/s unless `gyro_units` is given.

        Raises:
            UsageError: The shapes do not match, or the options do not describe the camera.
        """
        self._samples().add_rates(time_s, rates)

    def push_ois(self, time_s: ArrayLike, shift: ArrayLike) -> None:
        """Add one sample of optical image stabilisation, or several.

        Args:
            time_s: A timestamp in seconds on the gyroscope's clock, or (n,) of them.
            shift: (2,) or (n, 2) shift of the image to the right and down in pixels, or in the lens's own unit if the
                camera profile has the scale of that.

        Raises:
            UsageError: The shapes do not match, or the options do not describe the camera.
        """
        self._samples().add_ois(time_s, shift)

    def push_rotation(self, rotation: ArrayLike | None) -> None:
        """Give the rotation into the next frame, in place of gyro samples. Call it before every frame, or never.

        Args:
            rotation: (3,) rotation vector since the previous frame, in radians about the camera's axes (x right, y
                down, z forward); None where it is unknown.
        """
        with self._lock:
            self._rotation = None if rotation is None else np.array(rotation, np.float64)
            self._has_rotations = True

    def push_frame(
        self, image: UInt8, time_s: float | None = None, exposure_s: float | None = None, *, copy: bool = True
    ) -> list[LiveFrame]:
        """Add a frame, and return those that are ready.

        Args:
            image: uint8 of shape (h, w) or (h, w, 3), in RGB or BGR order.
            time_s: When its first line began to be exposed, in seconds on the gyroscope's clock. Another clock will
                do if the image is tracked or `gyro_start` is given. None counts the frames at the rate `fps`.
            exposure_s: Its exposure time in seconds; None for that of the options or the profile.
            copy: Whether to copy the image. Without a copy, its buffer must not change until the frame is returned.

        Returns:
            The finished frames in their order; usually one, and none at first.

        Raises:
            UsageError: The image has another shape or type, or the timestamp does not increase.
            GyroError: The profile cannot be read, or a value of the camera is missing.
        """
        with self._lock, keyword_advice():
            frame = image_frame(image, self._count, copy=copy and self._renders)
            return self._push(frame, time_s, exposure_s)

    def push_timestamp(self, time_s: float, exposure_s: float | None = None) -> list[LiveFrame]:
        """Add a frame without its pixels, and return the warp fields that are ready. See `push_frame`.

        Raises:
            UsageError: The stabiliser was not made with `flow="none"` and a `size`.
        """
        if self._size is None or not self._config.motion.is_log_only:
            raise UsageError('push_timestamp needs LiveStabilizer(size=(width, height), flow="none")')
        with self._lock, keyword_advice():
            self._renders = False
            blank = np.broadcast_to(np.uint8(0), self._size[::-1])
            return self._push(image_frame(blank, self._count, copy=False), time_s, exposure_s)

    def ready(self) -> list[LiveFrame]:
        """Return the frames that only waited for samples which have now arrived. The next push returns them too."""
        with self._lock:
            return [] if self._route is None else self._results(self._route, self._route.ready())

    def finish(self) -> list[LiveFrame]:
        """End the video, and return all frames that still wait."""
        with self._lock:
            self._is_finished = True
            return [] if self._route is None else self._results(self._route, self._route.finish())

    def _samples(self) -> PushedLog:
        if self._log is None:
            needed = Option("--lens"), ", or ", Option("--focal"), " and ", Option("--gyro-axes")
            raise UsageError(with_keywords(Message("gyro and OIS samples need a camera profile as ", *needed)))
        return self._log

    def _push(self, frame: Frame, time_s: float | None, exposure_s: float | None) -> list[LiveFrame]:
        if self._is_finished:
            raise UsageError("the video has been finished: make a new LiveStabilizer for another one")
        is_counted = time_s is None
        time_s = float(self._count / self._rate if time_s is None else time_s)
        check_seconds(time_s)
        first_s = self._first_s if self._count else time_s
        pts = round((time_s - first_s) * TICKS_PER_S) if np.isfinite(time_s) else -1
        if pts <= self._last_pts:
            before = f" after {self._last_s}" if self._count else ""
            raise UsageError(f"the timestamps of frames must be finite and increase, but got {time_s}{before}")
        if self._log is not None:
            self._log.stamp_frame(time_s, exposure_s, is_counted=is_counted)
        route = self._route = self._route or self._open(frame)
        self._first_s, self._last_s, self._last_pts, self._count = first_s, time_s, pts, self._count + 1
        self._times_s[pts] = time_s
        arrival = route.prepare(replace(frame, pts=pts), is_rendered=self._renders)
        decisions, self._rotation = route.decide(route.track(arrival)), None
        return self._results(route, decisions)

    def _open(self, first: Frame) -> LiveRoute:
        config = self._config
        plan = plan_run(image_info(first, self._rate, config), array_settings(config), RunRequest(purpose="live"))
        form = planned_format(replace(plan, config=config), fixed_size=False, gray=gray_of_image)
        form, geometry = replace(form, time_base=Fraction(1, TICKS_PER_S)), plan.info.video.geometry
        if self._has_rotations:
            if known_lens(config.gyro, geometry) is None:
                needed = (
                    "give it in pixels as ",
                    Option("--focal"),
                    " (gyro.focal_px), or a profile as ",
                    Option("--lens"),
                )
                raise UsageError(Message("gyroscope rotations need the focal length: ", *needed))
            return LiveRoute(form, turn_of=lambda _: self._rotation)
        has_image = not config.motion.is_log_only
        if self._log is not None:
            self._gyro = self._log.start(geometry, float(1 / self._rate), has_image=has_image, say=self._say)
        elif not has_image:
            raise UsageError(
                Message(Option("--flow", "none"), " needs a gyroscope, and its profile as ", Option("--lens"))
            )
        return LiveRoute(form, gyro=self._gyro)

    def _results(self, route: LiveRoute, decisions: list[Decision]) -> list[LiveFrame]:
        def field(decision: Decision) -> WarpField:
            left_and_top = np.array(decision.path.geometry.bars.sides[:2], np.float32)
            return WarpField(active_area_field(decision.path, 0, 0.0).source_px + left_and_top)

        def image(decision: Decision) -> Any:
            return route.render(decision).planes[0] if self._renders and decision.arrival.area.planes else None

        return [LiveFrame(self._times_s.pop(one.arrival.area.pts), image(one), field(one)) for one in decisions]

    def _say(self, note: Note) -> None:
        self.notes.append(note)
        warnings.warn(with_keywords(note), UserWarning, stacklevel=level_of_caller())
