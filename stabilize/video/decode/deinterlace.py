"""Interlaced video: whole pictures made of fields, by FFmpeg's filter bwdif.

A picture needs the frames beside its own, so reading a part begins one frame earlier.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from fractions import Fraction
from typing import Any, Literal

import av

Order = Literal["auto", "tff", "bff"]


@dataclass(frozen=True, slots=True)
class Interlacing:
    """What becomes of the fields of a video."""

    made_whole: bool = False
    """Whether each frame is a mix of two moments that are taken apart."""
    per_field: bool = False
    """Whether each field becomes a picture: twice as many as frames, in half the time base of the track."""
    order: Order = "auto"
    """Which field is shown first: tff the top one, bff the bottom one, auto whichever each frame names."""
    note: str = ""
    """For the user."""

    @property
    def ticks(self) -> int:
        """Ticks of the pictures' times in one of the track."""
        return 2 if self.per_field else 1


def whole_pictures(
    frames: Iterator[tuple[int, Any]], time_base: Fraction, interlacing: Interlacing
) -> Iterator[tuple[int, Any]]:
    """Pictures (pts, av.VideoFrame) of frames with increasing pts, all in one format.

    A picture depends on its own frame and those before and after; the first of all lacks the one before.
    """
    graph: Any = None
    for pts, frame in frames:
        graph = graph or _graph(frame, time_base, interlacing)
        frame.pts, frame.time_base = pts, time_base
        graph.vpush(frame)
        yield from _pictures(graph, interlacing)
    if graph is not None:
        graph.vpush(None)
        yield from _pictures(graph, interlacing)


def _graph(frame: Any, time_base: Fraction, interlacing: Interlacing) -> Any:
    graph = av.filter.Graph()
    mode = "send_field" if interlacing.per_field else "send_frame"
    graph.link_nodes(
        graph.add_buffer(width=frame.width, height=frame.height, format=frame.format, time_base=time_base),
        graph.add("bwdif", f"mode={mode}:parity={interlacing.order}:deint=all"),
        graph.add("format", f"pix_fmts={frame.format.name}"),  # it has no formats with interleaved chroma
        graph.add("buffersink"),
    ).configure()
    return graph


def ready(graph: Any) -> Iterator[Any]:
    """The frames that can be taken out of a graph."""
    with suppress(av.BlockingIOError, av.EOFError):
        while True:
            yield graph.vpull()


def _pictures(graph: Any, interlacing: Interlacing) -> Iterator[tuple[int, Any]]:
    """Those that are ready; the filter counts in half the time base of its input."""
    halves = 2 // interlacing.ticks
    for picture in ready(graph):
        picture.duration = (picture.duration or 0) // halves
        yield picture.pts // halves, picture
