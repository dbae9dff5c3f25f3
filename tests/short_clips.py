"""The beginning of a clip as a clip of its own, or its pictures made small: where no true motion is asked for."""

from collections.abc import Iterator
from itertools import islice
from pathlib import Path

import av
import numpy as np
from av.video.reformatter import VideoReformatter

CLIPS = Path(__file__).parents[1] / "samples" / "clips"
SMALL = (256, 144)  # at which the committed clips still agree with their logs
TWO_SECONDS = 61  # packets of the committed clips: as many as there are whole groups of B-frames


def copy_start(source: Path, target: Path, packets: int = TWO_SECONDS, rotation: int = 0) -> Path:
    """Copy the first frames without encoding them again, with a display rotation in degrees."""
    with av.open(str(source)) as clip, av.open(str(target), "w") as out:
        stream = out.add_stream_from_template(clip.streams.video[0])
        if rotation:
            stream.set_display_rotation(-rotation)
        for packet in islice(clip.demux(video=0), packets):
            packet.stream = stream
            out.mux(packet)
    return target


def small_pictures(name: str | Path, count: int, size: tuple[int, int]) -> Iterator[np.ndarray]:
    """The first RGB pictures of a committed clip or a file, at `size` (width, height)."""
    reformatter = VideoReformatter()  # a frame would prepare its own, which takes ten times as long as scaling
    with av.open(str(name if isinstance(name, Path) else CLIPS / f"{name}.mp4")) as clip:
        for frame in islice(clip.decode(video=0), count):
            yield reformatter.reformat(frame, *size, "rgb24", interpolation="AREA").to_ndarray()


def write_small(name: str | Path, target: Path, count: int, size: tuple[int, int]) -> Path:
    """The same pictures as a clip of 30 frames a second."""
    with av.open(str(target), "w") as out:
        stream = out.add_stream("libx264", rate=30, options={"crf": "18", "preset": "veryfast"})
        stream.cctx.width, stream.cctx.height, stream.cctx.pix_fmt = *size, "yuv420p"
        for picture in small_pictures(name, count, size):
            out.mux(stream.encode(av.VideoFrame.from_ndarray(picture)))
        out.mux(stream.encode(None))
    return target
