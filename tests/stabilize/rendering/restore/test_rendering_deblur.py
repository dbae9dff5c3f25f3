"""Detail for blurred frames, against worlds whose sharp view is known."""

from collections.abc import Callable
from functools import partial

import cv2
import numpy as np
import pytest

from stabilize.rendering.compose import COMPOSERS
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.renderer import output_frames
from stabilize.rendering.restore.deblur import with_deblurring
from stabilize.rendering.warp.backends import open_backend
from stabilize.settings import Border, RenderConfig
from stabilize.video.frame import Frame, PixelLayout
from stabilize.video.pixel_formats import LAYOUTS
from tests.stabilize.rendering.rendering_scene import HEIGHT, WIDTH, YUV, ShiftPath, picture
from tests.stabilize.rendering.restore.blurred_scene import MARGIN, Scene

BLURRED, FRAMES, BLUR_PX = 4, 9, 6
WAVES = np.random.default_rng(5).uniform(-0.8, 0.8, (12, 3))
SHARP = 0, 0
ONE_BLURRED = SHARP, (8, 0), SHARP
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
    plain, sharp = (list(output_frames(sources, path, warp, c)) for c in (composer, with_deblurring(composer)))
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
def test_the_reach_is_the_same_time_at_any_frame_rate(rate_factor: int) -> None:
    reach = with_deblurring(COMPOSERS["crop"], rate_factor).before
    assert reach / (30 * rate_factor) == pytest.approx(1 / 6)
    for distance, is_reached in ((reach, True), (reach + 1, False)):
        scene = Scene([SHARP, *[(8, 0)] * (2 * distance - 1), SHARP], size=(160, 96))
        assert (scene.gain_db(distance, rate_factor=rate_factor) > 6) == is_reached


@pytest.mark.parametrize("blur", [(4, 0), (0, 8), (6, 6), (20, 0)])
def test_blur_of_any_length_and_direction_is_removed_despite_noise(blur: tuple[int, int]) -> None:
    assert Scene([SHARP, blur, SHARP], noise=1).gain_db(1) > 8


@pytest.mark.parametrize("index", [0, 1])
def test_frames_that_are_blurred_in_different_directions_sharpen_each_other(index: int) -> None:
    assert Scene([(6, 0), (0, 6)]).gain_db(index) > 3


@pytest.mark.parametrize("blur", [SHARP, (8, 0)])
def test_equally_sharp_frames_are_unchanged(blur: tuple[int, int]) -> None:
    assert Scene([blur] * 3, noise=1).is_unchanged(1)


def test_the_strength_fades_in() -> None:
    """As a frame gets softer in small steps, the restored fraction of its loss grows from none to most of it."""

    def restored_fraction(softness: float) -> float:
        kernel = np.array([[softness, 1 - 2 * softness, softness]])
        before, after = Scene([SHARP] * 3, after={1: lambda world: cv2.filter2D(world, -1, kernel)}).errors(1)
        return float(1 - np.vdot(before[INNER, INNER], after[INNER, INNER]) / np.square(before[INNER, INNER]).sum())

    fractions = np.array([restored_fraction(softness) for softness in np.linspace(0.03, 0.3, 10)])
    assert fractions[0] == 0
    assert fractions[-1] > 0.7
    assert np.abs(np.diff(fractions)).max() < 0.3


def test_the_sharp_part_of_a_frame_is_unchanged() -> None:
    def blur_left(world: np.ndarray) -> np.ndarray:
        world[:, :200] = cv2.blur(world, (9, 1))[:, :200]
        return world

    scene = Scene([SHARP] * 3, size=(480, 192), after={1: blur_left}, noise=0.5)
    assert scene.gain_db(1, region=np.s_[12:-12, 12:160]) > 8
    for plane, first_sharp in ((0, 320), (1, 160)):
        before, after = scene.errors(1, plane)
        np.testing.assert_array_equal(after[:, first_sharp:], before[:, first_sharp:])


@pytest.mark.parametrize("size", [(320, 192), (1280, 384)])
def test_a_black_border_stays_black(size: tuple[int, int]) -> None:
    scene = Scene(ONE_BLURRED, size=size, border="black", view_px=(-22, -18))
    plain, deblurred = scene.render(1, deblur=False), scene.render(1)
    for before, after, step in zip(plain.planes, deblurred.planes, (1, 2, 2), strict=True):
        for border in (np.s_[: 14 // step], np.s_[:, : 16 // step]):  # the camera's shift narrows it
            assert np.ptp(before[border]) == 0
            np.testing.assert_array_equal(after[border], before[border])
    assert scene.gain_db(1, region=np.s_[40:-12, 40:-12]) > 8


def _flicker(world: np.ndarray, index: int) -> np.ndarray:
    return world * np.float32([0.7 if index == 1 else 1, 1, 1])


def test_a_change_of_light_is_no_blur() -> None:
    assert Scene([SHARP] * 3, _flicker).is_unchanged(1)


def test_detail_is_given_the_light_of_the_frame() -> None:
    scene = Scene(ONE_BLURRED, _flicker)
    assert scene.gain_db(1) > 10
    assert abs(scene.errors(1)[1][INNER, INNER].mean()) < 0.3


@pytest.mark.parametrize("sigmas", [np.linspace(0.3, 3, 7), [0.1] * 3 + [2] * 4], ids=["pull", "step"])
def test_a_change_of_focus_is_no_blur(sigmas: list[float]) -> None:
    defocus = {index: partial(cv2.GaussianBlur, ksize=(0, 0), sigmaX=sigma) for index, sigma in enumerate(sigmas)}
    scene = Scene([SHARP] * len(sigmas), after=defocus)
    assert all(scene.is_unchanged(index) for index in range(len(sigmas)))


def test_the_colour_of_a_neighbours_light_is_not_copied() -> None:
    scene = Scene(ONE_BLURRED, lambda world, index: world + np.float32([0, 0 if index == 1 else 25, 0]))
    assert abs(scene.errors(1, plane=1)[1].mean()) < 0.3
    assert scene.gain_db(1, plane=1) > -0.1
    assert scene.gain_db(1, plane=2) > 6


@pytest.mark.parametrize("level", [60, 110, 200])
def test_a_thin_pole_that_only_the_neighbours_show_leaves_no_ghost(level: int) -> None:
    """Blur could erase such a pole, so only the blur of its surroundings tells that this one has not."""

    def pole_before_wall(world: np.ndarray, index: int) -> np.ndarray:
        world[:, MARGIN + 130 : MARGIN + 190, 0] = 128
        if index != 1:
            world[:, MARGIN + 160 : MARGIN + 162, 0] = level
        return world

    scene = Scene([SHARP, (4, 0), SHARP], pole_before_wall)
    assert np.abs(scene.errors(1)[1][INNER, 150:172]).max() <= 4
    assert scene.gain_db(1) > 6


def test_an_object_that_only_the_neighbours_show_in_a_plain_area_leaves_no_ghost() -> None:
    """Where the frame is plain, the fitted blur erases anything, so it cannot tell."""

    def branches_before_sky(world: np.ndarray, index: int) -> np.ndarray:
        world[:, MARGIN + 40 : MARGIN + 280, 0] = 220
        if index != 1:
            for left in range(MARGIN + 90, MARGIN + 230, 24):
                world[MARGIN + 40 : MARGIN + 140, left : left + 10, 0] = 120
        return world

    assert np.abs(Scene(ONE_BLURRED, branches_before_sky).errors(1)[1][INNER, 80:240]).max() <= 8


def test_a_faint_line_across_a_strong_edge_leaves_no_ghost() -> None:
    def chin_before_post(world: np.ndarray, index: int) -> np.ndarray:
        world[:, MARGIN + 120 : MARGIN + 200, 0] = 30
        world[:, MARGIN + 150 : MARGIN + 162, 0] = 220
        if index != 1:
            world[MARGIN + 95 : MARGIN + 98, MARGIN + 150 : MARGIN + 162, 0] = 185
        return world

    before, after = Scene(ONE_BLURRED, chin_before_post).errors(1)
    assert (after - before)[95:98, 150:162].min() >= -4  # the line would darken the post by 35


def test_a_moving_object_is_sharpened_where_it_is() -> None:
    def move_object(world: np.ndarray, index: int) -> np.ndarray:
        left = MARGIN + 110 + (0, 5, 7)[index]  # unevenly
        world[MARGIN + 40 : MARGIN + 150, left : left + 100] = world[:110, :100].copy()
        return world

    assert Scene([SHARP, (4, 0), SHARP], move_object).gain_db(1, region=np.s_[65:125, 140:190]) > 8


@pytest.mark.parametrize("pixel_format", ["yuv420p10le", "p010le", "yuva420p"])
def test_samples_stay_valid_and_transparency_is_the_frames_own(pixel_format: str) -> None:
    scene = Scene(ONE_BLURRED, lambda world, _: 4 * world - 384, pixel_format=pixel_format)
    frame, layout = scene.render(1), LAYOUTS[pixel_format]
    assert scene.gain_db(1) > 2
    for plane in frame.planes:
        assert plane.max() <= layout.max_value
        assert not (plane % (1 << layout.lsb_shift)).any()
    if layout.has_alpha:
        np.testing.assert_array_equal(frame.planes[-1], scene.render(1, deblur=False).planes[-1])


def test_detail_below_one_level_of_8_bits_is_restored() -> None:
    assert np.std(Scene(ONE_BLURRED, pixel_format="yuv420p10le").render(1).planes[0] % 4) > 1


@pytest.mark.slow
def test_detail_finer_than_the_working_image_is_restored() -> None:
    def add_stripes(world: np.ndarray, _: int) -> np.ndarray:
        world[..., 0] += 10 * np.cos(2 * np.pi * np.arange(world.shape[1]) / 3)
        return world

    before, after = Scene(ONE_BLURRED, add_stripes, size=(1920, 384)).errors(1)
    stripes = np.cos(2 * np.pi * (np.arange(1920) + MARGIN) / 3)
    missing_before, missing_after = (-2 * np.mean(error * stripes) for error in (before, after))
    assert missing_before > 9
    assert abs(missing_after) < 2.5


@pytest.mark.parametrize("size", [(2, 2), (200, 14), (640, 24), (18, 300), (958, 32)])
def test_tiny_and_narrow_frames_get_no_worse(size: tuple[int, int]) -> None:
    assert Scene(ONE_BLURRED, size=size).gain_db(1, region=np.s_[:, :]) >= 0
