"""Solve and render a clip in this process, for comparing luma with a ground truth."""

from collections.abc import Iterator
from pathlib import Path

from stabilize import Config, analyse, solve
from stabilize.config import with_settings
from stabilize.core import StablePath, UInt8
from stabilize.rendering.compose import Composer
from stabilize.rendering.frames.matching import FrameMatcher
from stabilize.rendering.renderer import FrameRenderer, output_frames
from stabilize.rendering.warp.backends import open_backend
from stabilize.settings import RenderConfig
from stabilize.video.decode.reader import read_frames
from stabilize.video.frame import Frame
from stabilize.video.probe import probe
from stabilize.video.span import Span


def solve_clip(file: Path, *settings: str) -> StablePath:
    """Analyse a clip and solve its path, with settings of the form SECTION.NAME=VALUE."""
    config = with_settings(Config(), settings)
    return solve(analyse(file, config), config)


def render_luma(
    file: Path, path: StablePath, composer: Composer, part: slice | None = None, size: tuple[int, int] | None = None
) -> list[UInt8]:
    """Return the luma of the output frames, or of a `part` of them that ends before the last one."""
    info, pts = probe(file), path.timeline.pts
    span = Span(int(pts[part.start]), int(pts[part.stop])) if part else Span()
    warp = open_backend(RenderConfig(interpolation="bicubic"), info.video.colour.chroma_location)
    with read_frames(info) as frames:
        sources = FrameMatcher(frames, path.timeline, file.name)
        return [frame.planes[0] for frame in output_frames(sources, path, warp, composer, part=span, size=size)]


def render_with_masks(file: Path, path: StablePath) -> tuple[list[UInt8], list[UInt8]]:
    """Return the luma of the output frames as a run renders them, and their masks as `--mask` writes them."""
    renderer = FrameRenderer(probe(file), path, RenderConfig(interpolation="bicubic"), masks=True)
    frames = list(renderer.frames())
    return [frame.planes[0] for frame in frames], [renderer.pop_mask(frame.pts).planes[0] for frame in frames]


def frames_with_masks(file: Path, path: StablePath) -> Iterator[tuple[Frame, UInt8]]:
    """Yield the output frames as a default run renders them, each with its mask, without keeping them."""
    renderer = FrameRenderer(probe(file), path, RenderConfig(), masks=True)
    for frame in renderer.frames():
        yield frame, renderer.pop_mask(frame.pts).planes[0]
