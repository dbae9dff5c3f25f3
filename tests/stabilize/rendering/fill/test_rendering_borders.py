"""What the output shows beyond the frame: by formulas, and in every pixel format."""

from dataclasses import replace
from typing import get_args

import numpy as np
import pytest

from stabilize.rendering.compose import COMPOSERS
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.renderer import output_frames
from stabilize.rendering.warp.backends import BACKENDS, open_backend
from stabilize.settings import Border, RenderConfig
from stabilize.video.buffers import new_frame
from stabilize.video.frame import Frame, PixelLayout
from stabilize.video.pixel_formats import LAYOUTS
from tests.stabilize.rendering.rendering_scene import HEIGHT, WIDTH, ShiftPath, world

LEFT, UP = 20, 12  # px by which the output reaches beyond the frame
YUV = LAYOUTS["yuv420p"]
BORDERS: tuple[Border, ...] = ("black", "mirror", "blur")


def test_every_border_has_a_composer() -> None:
    assert set(COMPOSERS) == set(get_args(Border))


def _picture(layout: PixelLayout) -> Frame:
    """The world as formula, in every plane, its alpha opaque; chroma lies as "left" says."""
    planes = []
    for index, plane in enumerate(layout.planes):
        rows, cols = layout.plane_shape(index, WIDTH, HEIGHT)[:2]
        across, down = 1 << plane.width_shift, 1 << plane.height_shift
        x, y = np.meshgrid(np.arange(cols) * across, np.arange(rows) * down + (down - 1) / 2)
        value = np.ones_like(x, float) if plane.is_alpha else world(x, y)
        samples = np.rint(value * ((1 << layout.bits) - 1)).astype(layout.dtype) << layout.lsb_shift
        planes.append(np.repeat(samples[..., None], 2, axis=2) if plane.channels == 2 else samples)
    return Frame(0, layout, tuple(planes))


def _rendered(
    border: Border, layout: PixelLayout = YUV, shift: tuple[float, float] = (-LEFT, -UP), backend: str = "cpu"
) -> Frame:
    """The picture shown by an output that lies further to the left and up."""
    path = ShiftPath(np.zeros((1, 2)), np.array([shift]), (slice(0, 1),), border)
    config = RenderConfig(interpolation="bicubic", backend=backend)  # type: ignore[arg-type]
    source = SourceFrame(0, 0.0, _picture(layout))
    return next(output_frames([source], path, open_backend(config, "left"), COMPOSERS[border]))


def _levels(frame: Frame, index: int) -> np.ndarray:
    """A plane as shares of its largest sample value."""
    plane = frame.planes[index].astype(float) / frame.layout.max_value
    return plane if plane.ndim == 2 else plane[..., 0]


@pytest.mark.slow_after_first
@pytest.mark.parametrize("border", BORDERS)
@pytest.mark.parametrize("name", LAYOUTS)
def test_the_frame_itself_is_shown_as_without_a_border(name: str, border: Border) -> None:
    layout = LAYOUTS[name]
    out, source = _rendered(border, layout), _picture(layout)
    for index, plane in enumerate(layout.planes):
        left, up = LEFT >> plane.width_shift, UP >> plane.height_shift
        shown, true = _levels(out, index)[up + 2 :, left + 2 :], _levels(source, index)[2:-up, 2:-left]
        np.testing.assert_allclose(shown, true, atol=1.1 / (1 << layout.bits))


@pytest.mark.parametrize("backend", [name for name in BACKENDS if name != "cuda"])
@pytest.mark.parametrize("name", LAYOUTS)
def test_black_is_black_in_every_format(name: str, backend: str) -> None:
    if backend == "torch":
        pytest.importorskip("torch")
    layout = LAYOUTS[name]
    out = _rendered("black", layout, backend=backend)
    for index, plane in enumerate(layout.planes):
        level = 0 if plane.is_alpha else 128 if index else 0 if name.startswith("yuvj") else 16
        beyond = out.planes[index][: (UP >> plane.height_shift) - 2]
        assert (beyond == (level << (layout.bits - 8)) << layout.lsb_shift).all()


def test_black_follows_the_range_of_the_decoded_frame() -> None:
    source = new_frame(YUV, WIDTH, HEIGHT, 0)
    source.buffer.color_range = 2  # AVCOL_RANGE_JPEG
    path = ShiftPath(np.zeros((1, 2)), np.array([[-20.0, 0.0]]), (slice(0, 1),), "black")
    warp = open_backend(RenderConfig(), "left")
    frame = next(output_frames([SourceFrame(0, 0.0, source)], path, warp, COMPOSERS["black"]))
    assert (frame.planes[0][:, :18] == 0).all()


def test_a_mirror_shows_the_frame_backwards() -> None:
    luma = _levels(_rendered("mirror"), 0)
    x, y = np.meshgrid(np.arange(WIDTH) - LEFT, np.arange(HEIGHT) - UP)
    mirrored = world(np.where(x < 0, -1 - x, x), np.where(y < 0, -1 - y, y))
    np.testing.assert_allclose(luma, mirrored, atol=0.01)


def test_a_blurred_border_begins_sharp_and_loses_its_detail() -> None:
    noise = np.random.default_rng(0).integers(60, 200, (HEIGHT, WIDTH), np.uint8)
    gray = Frame(0, LAYOUTS["gray"], (noise,))
    shown = {}
    for border in BORDERS:
        path = ShiftPath(np.zeros((1, 2)), np.array([[-40.0, 0.0]]), (slice(0, 1),), border)
        warp = open_backend(RenderConfig(), "left")
        frame = next(output_frames([SourceFrame(0, 0.0, gray)], path, warp, COMPOSERS[border]))
        shown[border] = frame.planes[0].astype(float)
    np.testing.assert_allclose(shown["mirror"][:, :40], noise[:, 39::-1], atol=1)
    detail = shown["blur"].std(axis=0) / shown["mirror"].std(axis=0)
    assert detail[39] > 0.7 and detail[:30].max() < 0.3


def test_the_edge_lies_between_pixels_where_the_frame_does() -> None:
    """A white frame before black: each column's level is the share of it that the frame covers."""
    white = replace(_picture(YUV), planes=tuple(np.full_like(p, 235) for p in _picture(YUV).planes))
    for part in (0.25, 0.5, 0.75):
        path = ShiftPath(np.zeros((1, 2)), np.array([[-10 - part, 0.0]]), (slice(0, 1),), "black")
        warp = open_backend(RenderConfig(interpolation="bilinear"), "left")
        frame = next(output_frames([SourceFrame(0, 0.0, white)], path, warp, COMPOSERS["black"]))
        luma = (frame.planes[0][5].astype(float) - 16) / (235 - 16)
        assert luma[:30].sum() == pytest.approx(30 - 10 - part, abs=0.02)


def test_a_field_far_off_the_frame_needs_no_memory() -> None:
    assert (_rendered("black", shift=(-1e6, 0.0)).planes[0] == 16).all()
