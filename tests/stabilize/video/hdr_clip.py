"""Write a clip with HDR10 colour tags and metadata."""

from fractions import Fraction
from pathlib import Path
from typing import Any

from tests.stabilize.video.clipmaker import write


def set_colour_tags(_: Any, stream: Any) -> None:
    context = stream.codec_context
    context.color_primaries, context.color_trc, context.colorspace, context.color_range = 9, 16, 9, 1
    context.sample_aspect_ratio = Fraction(4, 3)
    context.options = dict(context.options) | {"chroma_sample_location": "topleft"}


def write_hdr10(path: Path) -> Path:
    display = "master-display=G(13250,34500)B(7500,3000)R(34000,16000)WP(15635,16450)L(10000000,1):max-cll=1000,400"
    return write(
        path,
        codec="libx265",
        pix_fmt="yuv420p10le",
        frames=4,
        setup=set_colour_tags,
        options={"x265-params": f"log-level=none:{display}"},
    )
