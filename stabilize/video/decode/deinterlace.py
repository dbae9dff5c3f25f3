"""Deinterlace video with FFmpeg's bwdif filter.

The filter needs both neighbours of a frame, so reading a range begins one frame earlier.
"""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from fractions import Fraction
from typing import Any, Literal

import av
import av.filter

type Order = Literal["auto", "tff", "bff"]


@dataclass(frozen=True, slots=True)
class Interlacing:
    """Whether and how a video is deinterlaced."""

    made_whole: bool = False
    """Whether the frames are deinterlaced."""
    per_field: bool = False
    """Whether each field becomes a frame, which doubles the frame rate and halves the time base."""
    order: Order = "auto"
    """Which field is shown first: tff the top one, bff the bottom one, auto whichever each frame names."""
    note: str = ""
    """The `Note` for the user; "" if there is nothing to say."""

    @property
    def ticks(self) -> int:
        """Ticks of the output timestamps in one tick of the track."""
        return 2 if self.per_field else 1


def deinterlace_frames(
    frames: Iterator[tuple[int, Any]], time_base: Fraction, interlacing: Interlacing
) -> Iterator[tuple[int, Any]]:
    """Yield progressive (pts, av.VideoFrame) for interlaced frames of one format with increasing pts.

    Each output frame depends on its input frame and both neighbours; the very first has no previous one.
    """
    mode = "send_field" if interlacing.per_field else "send_frame"
    halves = 2 // interlacing.ticks  # the filter counts in half the time base of its input
    filters = {"bwdif": f"mode={mode}:parity={interlacing.order}:deint=all"}
    if interlacing.per_field:  # both fields get the captions of their frame, which would double every character
        filters["sidedata"] = "mode=delete:type=A53_CC:enable=mod(n,2)"
    for frame in filter_frames(frames, time_base, filters):
        frame.duration = (frame.duration or 0) // halves
        yield frame.pts // halves, frame


def filter_frames(
    frames: Iterable[tuple[int, Any]], time_base: Fraction, filters: Mapping[str, str | None]
) -> Iterator[Any]:
    """Pass (pts, av.VideoFrame) through FFmpeg's `filters`, given with their options. The pixel format is kept."""
    graph: Any = None
    for pts, frame in frames:
        if graph is None:
            graph = av.filter.Graph()
            graph.link_nodes(
                graph.add_buffer(width=frame.width, height=frame.height, format=frame.format, time_base=time_base),
                *(graph.add(name, options) for name, options in filters.items()),
                graph.add("format", f"pix_fmts={frame.format.name}"),  # bwdif has no formats with interleaved chroma
                graph.add("buffersink"),
            ).configure()
        frame.pts, frame.time_base = pts, time_base
        graph.vpush(frame)
        yield from pull_frames(graph)
    if graph is not None:
        graph.vpush(None)
        yield from pull_frames(graph)


def pull_frames(graph: Any) -> Iterator[Any]:
    """Yield the frames that a filter graph has ready."""
    with suppress(av.BlockingIOError, av.EOFError):
        while True:
            yield graph.vpull()
