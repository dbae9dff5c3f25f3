"""Detail for blurred frames, against a world given by a formula."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np
import pytest

from stabilize.rendering.compose import COMPOSERS
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.renderer import output_frames
from stabilize.rendering.restore.deblur import find_sharp_neighbours, with_deblurring
from stabilize.rendering.warp.backends import open_backend
from stabilize.settings import Border, RenderConfig
from stabilize.video.frame import Frame, PixelLayout
from stabilize.video.pixel_formats import LAYOUTS
from tests.stabilize.rendering.rendering_scene import HEIGHT, WIDTH, YUV, ShiftPath, picture

BLURRED, FRAMES, BLUR_PX = 4, 9, 6
WAVES = np.random.default_rng(5).uniform(-0.8, 0.8, (12, 3))
INNER = slice(8, -8)  # what all frames show


def textured(x: np.ndarray, y: np.ndarray) -> np.ndarray:
    """A world with detail, 0.1 to 0.9."""
    waves = [np.cos(across * x + down * y + 9 * at) for across, down, at in WAVES]
    return np.asarray(np.clip(0.5 + 0.06 * np.sum(waves, axis=0), 0.1, 0.9))


def with_ball(x: np.ndarray, y: np.ndarray) -> np.ndarray:
    """The same world behind a ball."""
    return np.where(np.hypot(x - WIDTH / 2, y - HEIGHT / 2) < 7, 0.95, textured(x, y))


def _blurred(shift: tuple[float, float], pts: int, layout: PixelLayout) -> Frame:
    """As an open shutter sees the world while the camera moves to the right."""
    seen = [
        picture((shift[0] + t, shift[1]), pts, layout, shown=textured) for t in np.linspace(-0.5, 0.5, 17) * BLUR_PX
    ]
    unit = 1 << layout.lsb_shift
    planes = [
        np.rint(np.mean(same, axis=0) / unit) * unit for same in zip(*(frame.planes for frame in seen), strict=True)
    ]
    return Frame(pts, layout, tuple(plane.astype(layout.dtype) for plane in planes), seen[0].duration)


def _outputs(
    border: Border = "crop",
    layout: PixelLayout = YUV,
    before: Callable[[np.ndarray, np.ndarray], np.ndarray] = textured,
) -> tuple[list[Frame], list[Frame]]:
    """All frames without and with detail from others, of a shaking camera.

    `before` is what the frame before the blurred one sees.
    """
    camera = np.random.default_rng(3).uniform(-2, 2, (FRAMES, 2))
    path = ShiftPath(camera, np.zeros((FRAMES, 2)), (slice(0, FRAMES),), border)
    frames = [picture(tuple(c), 10 * i, layout, shown=textured) for i, c in enumerate(camera.tolist())]
    frames[BLURRED - 1] = picture(tuple(camera[BLURRED - 1]), 10 * (BLURRED - 1), layout, shown=before)
    frames[BLURRED] = _blurred(tuple(camera[BLURRED]), 10 * BLURRED, layout)
    sources = [SourceFrame(i, path.timeline.time_at(i), frame) for i, frame in enumerate(frames)]
    warp, composer = open_backend(RenderConfig(), "left"), COMPOSERS[border]
    plain, sharp = (list(output_frames(sources, path, warp, c)) for c in (composer, with_deblurring(composer, FRAMES)))
    return plain, sharp


def _errors(frame: Frame) -> list[float]:
    """RMS of each plane from the truth, as a share of its range."""
    true = picture((0, 0), 0, frame.layout, shown=textured)
    pairs = [(a[INNER, INNER].astype(float), b[INNER, INNER]) for a, b in zip(frame.planes, true.planes, strict=True)]
    return [float(np.sqrt(np.mean((a - b) ** 2))) / frame.layout.max_value for a, b in pairs]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("border", "name"),
    [
        *((border, "yuv420p") for border in COMPOSERS),
        *(("crop", name) for name in ("yuv422p10le", "p010le", "nv12", "gray")),
    ],
)
@pytest.mark.ci_cases("fill-yuv420p", "crop-p010le")
def test_a_blurred_frame_comes_close_to_the_truth_and_sharp_ones_stay(border: Border, name: str) -> None:
    plain, sharp = _outputs(border, LAYOUTS[name])
    for before, after in zip(_errors(plain[BLURRED]), _errors(sharp[BLURRED]), strict=True):
        assert after < 0.55 * before
    for index in set(range(FRAMES)) - {BLURRED}:
        for a, b in zip(plain[index].planes, sharp[index].planes, strict=True):
            np.testing.assert_array_equal(a, b)


@pytest.mark.slow
def test_what_only_one_neighbour_shows_does_not_appear() -> None:
    """A ball 100 levels brighter than what is behind it; half of that would be its ghost."""
    outputs = _outputs(before=with_ball)
    around = slice(HEIGHT // 2 - 10, HEIGHT // 2 + 10), slice(WIDTH // 2 - 10, WIDTH // 2 + 10)
    true = picture((0, 0), shown=textured).planes[0][around].astype(float)
    plain, sharp = (np.abs(frames[BLURRED].planes[0][around] - true).max() for frames in outputs)
    assert sharp < plain + 5
    assert _errors(outputs[1][BLURRED])[0] < 0.7 * _errors(outputs[0][BLURRED])[0]


@pytest.mark.parametrize("rate_factor", [1, 4])
def test_the_same_moments_are_chosen_at_any_frame_rate(rate_factor: int) -> None:
    reach = with_deblurring(COMPOSERS["crop"], FRAMES, rate_factor).before
    energies = np.where(np.abs(np.arange(-reach, reach + 1)) < 3 * rate_factor, 1.0, 3.0)  # blurred for 0.2 s
    assert find_sharp_neighbours(energies, reach, rate_factor) == (rate_factor, reach, 7 * rate_factor)
