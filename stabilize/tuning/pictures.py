"""Small pictures of a video's frames, exactly those asked for: a browser's video element is not frame exact."""

from collections import OrderedDict
from collections.abc import Generator, Iterator
from contextlib import ExitStack, closing
from dataclasses import dataclass
from threading import Lock

import cv2

from stabilize.core import UInt8
from stabilize.core.geometry import NO_BARS
from stabilize.errors import InputError
from stabilize.motion.stream import analysis_size
from stabilize.runtime.parallel import prefetch
from stabilize.settings import RenderConfig
from stabilize.video.buffers import frame_to_ndarray
from stabilize.video.decode.active_area import within
from stabilize.video.decode.reader import read_frames, read_rgb
from stabilize.video.metadata.stereo import one_eye
from stabilize.video.probe import MediaInfo
from stabilize.video.span import Span
from stabilize.video.stereo_packing import packed_size

LONG_SIDE_PX = 720
QUALITY = 82  # of the JPEG pictures, 0 to 100
KEPT_BYTES_MAX = 96 << 20
AHEAD_FRAMES = 24  # made before they are asked for
ON_THE_WAY_S_MAX = 1.0  # read on to a frame that is so near; further away the video is entered anew


@dataclass(frozen=True, slots=True)
class Picture:
    """A frame."""

    pts: int
    """When it is shown."""
    jpeg: bytes
    """Its pixels as stored; players may turn them."""


class Pictures:
    """The frames of a video around the last one that was asked for. Several threads may ask at once.

    They get the LUT and the colour filters of `render`.
    """

    def __init__(self, info: MediaInfo, render: RenderConfig | None = None) -> None:
        info = within(info, NO_BARS)  # the page shows whole frames, to which the coordinates of settings refer
        self.size = analysis_size(one_eye(info.video).geometry, LONG_SIDE_PX)
        """(width, height) in square px."""
        self._info, self._render = info, render or RenderConfig()
        self._near_ticks = ON_THE_WAY_S_MAX / float(info.video.time_base)
        self._lock = Lock()
        self._kept: OrderedDict[int, Picture] = OrderedDict()
        self._bytes = 0
        self._reading = ExitStack()
        self._coming: Iterator[Picture] = iter(())
        self._last: Picture | None = None  # that was read,
        self._since = 0  # and the first frame at any time from here on

    def at(self, pts: int) -> Picture:
        """The first frame at this time or after it. Raises InputError where there is none."""
        with self._lock:
            if pts in self._kept:
                self._kept.move_to_end(pts)
                return self._kept[pts]
            if self._last is None or not self._since <= pts <= self._last.pts + self._near_ticks:
                self._enter(pts)
            while self._last is None or self._last.pts < pts:
                picture = next(self._coming, None)
                if picture is None:
                    raise InputError(f"{self._info.path}: ends before {float(pts * self._info.video.time_base):.2f} s")
                self._keep(picture)
            return self._last

    def close(self) -> None:
        """Close the file."""
        with self._lock:
            self._reading.close()

    def _enter(self, pts: int) -> None:
        self._reading.close()
        self._last, self._since = None, pts
        stereo = self._info.video.stereo
        size = packed_size(self.size, stereo)
        reader = self._reading.enter_context(closing(self._read(size, Span(pts, self._info.span.stop))))
        pictures = (Picture(at, _jpeg(stereo.halves(rgb)[0] if stereo else rgb)) for at, rgb in reader)
        self._coming = self._reading.enter_context(prefetch(pictures, AHEAD_FRAMES))

    def _read(self, size: tuple[int, int], span: Span) -> Generator[tuple[int, UInt8]]:
        """Yield the timestamp and the RGB image of each frame."""
        if not self._render.has_filters:
            with read_rgb(self._info, size, span) as images:
                yield from images
            return
        from stabilize.rendering.filters.stage import FilterStage, colour_settings

        filters = FilterStage(self._info, size, colour_settings(self._render))
        colour = filters.output.video.colour
        with read_frames(self._info, span, (*size, self._info.video.layout)) as frames:
            for frame in filters.apply(frames):
                yield frame.pts, frame_to_ndarray(frame, "rgb24", colour.matrix, colour.range)

    def _keep(self, picture: Picture) -> None:
        if self._last is not None:
            self._since = self._last.pts + 1
        self._last = picture
        if picture.pts not in self._kept:
            self._kept[picture.pts] = picture
            self._bytes += len(picture.jpeg)
        while self._bytes > KEPT_BYTES_MAX:
            self._bytes -= len(self._kept.popitem(last=False)[1].jpeg)


def _jpeg(rgb: UInt8) -> bytes:
    done, data = cv2.imencode(".jpg", cv2.cvtColor(rgb, cv2.COLOR_RGB2BGR), [cv2.IMWRITE_JPEG_QUALITY, QUALITY])
    assert done
    return bytes(data)
