"""What the benchmarks of the frame networks share: rendering, table rows and a page of frames."""

from __future__ import annotations

import base64
from collections.abc import Iterable
from html import escape
from pathlib import Path
from time import process_time

import cv2

from stabilize.core import StablePath
from stabilize.errors import UsageError
from stabilize.nets.weights import require_weights
from stabilize.rendering.compose import Composer
from stabilize.rendering.frames.matching import FrameMatcher
from stabilize.rendering.renderer import output_frames
from stabilize.rendering.warp.backends import open_backend
from stabilize.settings import RenderConfig
from stabilize.video.decode.reader import read_frames
from stabilize.video.probe import probe
from stabilize.video.span import Span

from ..features.held_out import UInt8


def print_row(*cells: str) -> None:
    print("|", " | ".join(cells), "|", flush=True)


def render_luma(
    file: Path, path: StablePath, composer: Composer, part: slice, size: tuple[int, int] | None = None
) -> tuple[list[UInt8], float]:
    """The luma of some output frames, and the processor's seconds for each."""
    info, span = probe(file), Span(int(path.timeline.pts[part.start]), int(path.timeline.pts[part.stop]))
    warp = open_backend(RenderConfig(interpolation="bicubic"), info.video.colour.chroma_location)
    with read_frames(info) as frames:
        sources = list(FrameMatcher(frames, path.timeline, file.name))
    start_s = process_time()
    made = [frame.planes[0] for frame in output_frames(sources, path, warp, composer, part=span, size=size)]
    return made, (process_time() - start_s) / len(made)


def page_section(title: str, pictures: dict[str, UInt8]) -> str:
    coded = {name: base64.b64encode(cv2.imencode(".png", one)[1].data).decode() for name, one in pictures.items()}
    figures = (
        f'<figure><img alt="" src="data:image/png;base64,{data}"><figcaption>{escape(name)}</figcaption></figure>'
        for name, data in coded.items()
    )
    return f"<h2>{escape(title)}</h2><div>{''.join(figures)}</div>"


def write_page(file: Path, title: str, sections: Iterable[str]) -> None:
    style = "body{font:15px sans-serif}div{display:grid;grid:auto/repeat(4,1fr);gap:8px}figure,img{margin:0;width:100%}"
    head = f'<!doctype html><html lang="en"><meta charset="utf-8"><title>{title}</title><style>{style}</style>'
    file.write_text("\n".join([head, f"<h1>{title}, luma</h1>", *sections]), "utf-8")
    print(file)


def has_weights(name: str) -> bool:
    try:
        require_weights(name)
    except UsageError:
        print(f"{name}: skipped, because its weights are not installed")
        return False
    return True
