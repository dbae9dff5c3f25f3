"""Interlaced clips of a known scene: each field is what the scene shows at its own moment. PyAV and numpy only."""

from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import numpy as np

SIZE = (96, 64)
FRAMES = 24


def scene(moment: int, size: tuple[int, int] = SIZE) -> np.ndarray:
    """Gray (h, w): a pattern that moves by 3 px from one moment to the next."""
    width, height = size
    row = 128 + 60 * np.sin((np.arange(width) - 3 * moment) / 5) + 20 * np.sin((np.arange(width) - 3 * moment) / 11)
    return np.tile(row, (height, 1)).round().astype(np.uint8)


def woven(number: int, top_first: bool = True, size: tuple[int, int] = SIZE) -> np.ndarray:
    """A frame of the two moments 2n and 2n + 1."""
    first, second = (scene(2 * number + k, size) for k in (0, 1))
    frame = first.copy()
    frame[int(top_first) :: 2] = second[int(top_first) :: 2]
    return frame


def write(
    path: Path,
    *,
    shown: str = "tff",
    flagged: str = "tff",
    codec: str = "libx264",
    size: tuple[int, int] = SIZE,
    frames: int = FRAMES,
    pix_fmt: str = "yuv420p",
    options: dict[str, str] | None = None,
    pts: list[int] | None = None,
) -> Path:
    """Write 25 frames a second. `shown` and `flagged`: tff, bff or prog, what the picture is and what the file says."""
    time_base = Fraction(1, 25)
    with av.open(str(path), "w") as out:
        stream: Any = out.add_stream(
            codec, rate=25, time_base=time_base, options=_options(codec, flagged) | (options or {})
        )
        stream.cctx.width, stream.cctx.height, stream.cctx.pix_fmt = *size, pix_fmt
        graph = av.filter.Graph()
        graph.link_nodes(
            graph.add_buffer(width=size[0], height=size[1], format=av.VideoFormat(pix_fmt), time_base=time_base),
            graph.add("setfield", flagged),
            graph.add("buffersink"),
        ).configure()
        for number in range(frames):
            gray = scene(2 * number, size) if shown == "prog" else woven(number, shown == "tff", size)
            chroma = np.full((size[1] // 2, size[0]), 128, np.uint8)
            frame = av.VideoFrame.from_ndarray(np.concatenate([gray, chroma]), "yuv420p").reformat(format=pix_fmt)
            frame.pts, frame.time_base = pts[number] if pts else number, time_base
            graph.vpush(frame)
            flagged_frame = graph.vpull()
            flagged_frame.pict_type = 0
            out.mux(stream.encode(flagged_frame))
        out.mux(stream.encode(None))
    return path


def _options(codec: str, flagged: str) -> dict[str, str]:
    if codec == "libx264":
        fields = {"tff": "tff=1:", "bff": "bff=1:", "prog": ""}[flagged]
        return {"crf": "4", "x264-params": f"{fields}keyint=6:min-keyint=6:scenecut=0:bframes=2"}
    order = {"flags": "+ildct+ilme", "field_order": {"tff": "tt", "bff": "bb"}[flagged]} if flagged != "prog" else {}
    return {"b": "8M"} | order
