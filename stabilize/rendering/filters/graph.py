"""Run frames through an FFmpeg filter graph. A short trial finds its errors and the format of its output."""

import os
import re
from collections import deque
from collections.abc import Generator, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import lru_cache
from itertools import chain as concatenate
from itertools import islice
from typing import Any

import av
import av.filter

from stabilize.errors import UsageError
from stabilize.notes.messages import Message, Option
from stabilize.rendering.filters.catalogue import RETIMING_ADVICE, chain_files
from stabilize.rendering.filters.links import append_chain
from stabilize.rendering.filters.syntax import chain_error
from stabilize.runtime.parallel import cores
from stabilize.video.buffers import convert_for_encoder, new_frame, plane_views
from stabilize.video.encode.limits import check_output_size
from stabilize.video.encode.streams import tag_colour
from stabilize.video.ffmpeg_log import REASON_MESSAGES_MAX, captured_log
from stabilize.video.frame import Frame, PixelLayout
from stabilize.video.metadata.colour import FULL_RANGE, UNSPECIFIED, Colour
from stabilize.video.pixel_formats import LAYOUTS

TRIAL_FRAMES = 3
TRIAL_FRAMES_MAX = 140  # for filters that give nothing until their window is full; the longest has 129 frames
TIME_TOLERANCE_S = Fraction(1, 1000)  # a filter with several inputs may round to another time base
_SIZE_ADVICE = Message("choose a smaller size in ", Option("--vf"))
type Conversion = tuple[str, str]  # FFmpeg's names of the pixel formats before and after a scaler
_ROTATIONS = {0: "null", 90: "transpose=clock", 180: "hflip,vflip", 270: "transpose=cclock"}  # by clockwise degrees


@dataclass(frozen=True, slots=True)
class FilterFormat:
    """The properties of frames that a filter can change."""

    size: tuple[int, int]
    """(width, height) in stored px."""
    layout: PixelLayout
    colour: Colour
    pixel_aspect: Fraction


@dataclass(frozen=True, slots=True)
class FilterGraph:
    """A chain and its input. As in the ffmpeg program, the filters see upright frames, and time starts at 0."""

    chain: str
    source: FilterFormat
    rotation: int
    """Clockwise display rotation in degrees."""
    time_base: Fraction
    rate: Fraction
    """Frames per second."""

    def output_format(self) -> FilterFormat:
        """Try the chain, and return the format of its output. Raises UsageError if it fails or changes the timing."""
        return _output_format(
            self, tuple((file.absolute(), os.stat(file).st_mtime_ns) for file in chain_files(self.chain))
        )

    def apply(self, frames: Iterable[Frame], target: FilterFormat, origin: int) -> Generator[Frame]:
        """Yield each frame in the `output_format`. `origin` is the timestamp at which time is 0. Raises UsageError."""
        for (pts, duration), buffer in self.run(frames, _conversion(target), origin):
            if (buffer.width, buffer.height) != target.size:
                raise chain_error("the frame size changes during the video: end the chain with scale=WIDTH:HEIGHT")
            yield Frame(pts, target.layout, plane_views(buffer, target.layout), duration, buffer)

    def run(self, frames: Iterable[Frame], ending: str, origin: int) -> Iterator[tuple[tuple[int, int], Any]]:
        """Yield the timestamp and duration of each frame, with its av.VideoFrame after the chain and the `ending`."""
        pending: deque[tuple[int, int]] = deque()
        graph = self._build(ending)
        for frame in concatenate(frames, [None]):
            if frame is not None:
                pending.append((frame.pts, frame.duration))
            ready = _exchange(graph, frame and self._to_buffer(frame, origin))
            # The output ends with the video, even if a second source is longer or looped.
            for buffer in islice(ready, len(pending) if frame is None else None):
                if not pending or buffer.pts is None:
                    raise chain_error("the chain changes the timing by adding frames: ", RETIMING_ADVICE)
                expected_s = (pending[0][0] - origin) * self.time_base
                if abs(buffer.pts * buffer.time_base - expected_s) > TIME_TOLERANCE_S:
                    raise chain_error(f"the chain changes the timing at {float(expected_s):.2f} s: ", RETIMING_ADVICE)
                yield pending.popleft(), buffer
        if pending:
            raise chain_error("the chain changes the timing by dropping frames: ", RETIMING_ADVICE)

    def conversions(self) -> list[Conversion]:
        """Return the scalers, including those that FFmpeg inserts, in the order of the chain. No frame is allocated.

        Raises UsageError if a filter is set up for frames that are too large.
        """
        with captured_log(av.logging.VERBOSE) as messages, suppress(UsageError):  # the trial explains other errors
            self._build("null")
        log = "".join(text for _, _, text in messages)
        for width, height in re.findall(r"-> w:(\d+) h:(\d+)", log):
            check_output_size((int(width), int(height)), _SIZE_ADVICE)
        return re.findall(r"fmt:(\w+) .* -> .* fmt:(\w+) ", log)

    def losses(self, target: PixelLayout) -> list[str]:
        """Return what a filter drops on the way, although the `target` format could hold it. Raises UsageError."""
        reached = {self.source.layout.name}  # A second source, such as a logo, has its own formats.
        for before, after in self.conversions():
            reached |= {after} if before in reached else set()
        components = [av.VideoFormat(name).components for name in reached]
        bits = min(max(component.bits for component in each) for each in components)
        keeps_alpha = all(any(component.is_alpha for component in each) for each in components)
        losses = [f"all but {bits} bits of depth"] if bits < min(self.source.layout.bits, target.bits) else []
        return losses + ["the transparency"] * (self.source.layout.has_alpha and target.has_alpha and not keeps_alpha)

    def _build(self, ending: str) -> Any:
        source, graph = self.source, av.filter.Graph()
        graph.threads = cores()
        options = (
            f"video_size={source.size[0]}x{source.size[1]}:pix_fmt={source.layout.name}:time_base={self.time_base}:"
            f"frame_rate={self.rate}:pixel_aspect={source.pixel_aspect}:"
            f"colorspace={source.colour.matrix}:range={source.colour.range}"
        )
        # PyAV cannot set the siting or the pixel aspect of a frame.
        tags = f"setparams=chroma_location={source.colour.chroma_location},setsar={source.pixel_aspect}:max=65535"
        try:
            last = graph.add("buffer", options)
            for part in (tags, _ROTATIONS[self.rotation], self.chain, _ROTATIONS[-self.rotation % 360], ending):
                last = append_chain(graph, last, part)
            last.link_to(graph.add("buffersink"))
            graph.configure()
        except av.FFmpegError as error:
            raise _failure(str(error.strerror)) from error
        return graph

    def _to_buffer(self, frame: Frame, origin: int) -> Any:
        buffer, colour = convert_for_encoder(frame, frame.layout.name, False, False), self.source.colour
        buffer.time_base = self.time_base
        buffer.pts, buffer.duration = frame.pts - origin, frame.duration
        tag_colour(buffer, colour, colour.range == FULL_RANGE)
        return buffer


def _exchange(graph: Any, buffer: Any) -> Iterator[Any]:
    """Push a frame, or None at the end, and yield the frames that are ready."""
    try:
        graph.vpush(buffer)
        while True:
            yield graph.vpull()
    except av.error.BlockingIOError:
        return
    except av.error.EOFError:
        if buffer is not None:
            raise chain_error("the chain changes the timing by ending early: ", RETIMING_ADVICE) from None
    except av.FFmpegError as error:
        raise _failure(str(error.strerror)) from error


def _failure(reason: str) -> UsageError:
    return chain_error(f"FFmpeg cannot run the chain ({reason}): check the options of its filters")


def _conversion(target: FilterFormat) -> str:
    """Return the filter that makes FFmpeg deliver a pixel format, matrix and range."""
    colour = target.colour
    range_name = ("unknown", "tv", "pc")[colour.range]
    return f"format=pix_fmts={target.layout.name}:color_spaces={colour.matrix_name}:color_ranges={range_name}"


@lru_cache(maxsize=8)  # the plan, the renderer and each edit in `tune` ask for it
def _output_format(graph: FilterGraph, file_times: object) -> FilterFormat:
    """Keep the input's pixel format, matrix and range, unless the chain asks for others.

    Otherwise one filter that works in RGB would turn a 4:2:0 video into 4:4:4, which few players decode.
    """
    source = graph.source
    graph.conversions()  # refuses huge frames
    buffer, pixel_aspect = _trial(graph)
    size = buffer.width, buffer.height
    check_output_size(size, _SIZE_ADVICE)
    # Filters that combine frames, such as tmix and hstack, forget the tags without changing the colour space.
    primaries = _specified(buffer.color_primaries, source.colour.primaries)
    transfer = _specified(buffer.color_trc, source.colour.transfer)
    layout, colour = source.layout, replace(source.colour, primaries=primaries, transfer=transfer)
    own_layout = LAYOUTS.get(buffer.format.name)
    if own_layout is not None and len(own_layout.planes) > 1:
        if re.search(rf"\b{own_layout.name.removesuffix('le')}(le)?\b", graph.chain):
            layout = own_layout
        matrix = _specified(buffer.colorspace, colour.matrix)
        colour = replace(colour, matrix=matrix, range=buffer.color_range or colour.range)
    if colour.range != FULL_RANGE:
        layout = LAYOUTS[layout.name.replace("yuvj", "yuv")]
    return FilterFormat(size, layout, colour, pixel_aspect)


def _specified(tag: int, fallback: int) -> int:
    return fallback if tag == UNSPECIFIED else tag


def _trial(graph: FilterGraph) -> tuple[Any, Fraction]:
    """Filter some grey frames. Returns the last av.VideoFrame, and its pixel aspect, which only the log tells."""
    layout, step = graph.source.layout, max(1, round(1 / (graph.rate * graph.time_base)))
    grey = new_frame(layout, *graph.source.size, 0, step)
    for plane in grey.planes:
        plane[:] = layout.neutral
    results: deque[Any] = deque(maxlen=1)
    numbers = (number for number in range(TRIAL_FRAMES_MAX) if number < TRIAL_FRAMES or not results)
    with captured_log(av.logging.INFO) as messages:
        try:
            for _, buffer in graph.run((replace(grey, pts=n * step) for n in numbers), "showinfo=checksum=0", 0):
                results.append(buffer)
        except UsageError as error:
            causes = (
                f"{name}: {text.strip().rstrip('.')}" for level, name, text in messages if level <= av.logging.ERROR
            )
            reason = "; ".join(list(dict.fromkeys(causes))[:REASON_MESSAGES_MAX])
            if reason and isinstance(error.__cause__, av.FFmpegError):
                raise _failure(reason) from error
            raise
    aspects = re.findall(r" sar:([1-9]\d*/[1-9]\d*) ", "".join(text for _, _, text in messages))
    return results[0], Fraction(aspects[-1]) if aspects else graph.source.pixel_aspect
