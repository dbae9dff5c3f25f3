"""Black bars are found to the pixel, and dark scenes are not taken for bars."""

import cv2
import numpy as np
import pytest

from stabilize.core.geometry import Bars, FrameGeometry
from stabilize.video.decode.bar_detection import detect_bars, may_have_bars

WIDTH, HEIGHT = 320, 180


def scene(seed):
    noise = cv2.GaussianBlur(np.random.default_rng(seed).normal(size=(HEIGHT, WIDTH)), (0, 0), 6)
    return 130 + 25 * noise / noise.std()


def barred(sides, black=16, count=6):
    left, top, right, bottom = sides
    frames = np.full((count, HEIGHT, WIDTH), float(black))
    area = np.s_[top : HEIGHT - bottom, left : WIDTH - right]
    for seed, frame in enumerate(frames):
        frame[area] = scene(seed)[area]
    return frames


def detected(frames):
    return detect_bars(np.rint(frame).clip(0, 255).astype(np.uint8) for frame in frames)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("sides", [(0, 22, 0, 22), (40, 0, 40, 0), (109, 0, 110, 0), (120, 50, 121, 51), (5, 1, 9, 3)])
@pytest.mark.parametrize(("black", "noise"), [(0, 0), (16, 0), (16, 5), (30, 2)])
def test_bars_are_found_to_the_pixel(sides, black, noise):
    frames = barred(sides, black)
    found = detected(frames + np.random.default_rng(0).normal(0, noise, frames.shape))
    assert tuple(np.subtract(found.sides, found.rim)) == sides
    assert max(found.rim) <= (2 if noise else 0)


@pytest.mark.parametrize("extra_bits", [0, 2, 8])
@pytest.mark.parametrize("sides", [(0, 0, 0, 0), (4, 0, 0, 0), (0, 4, 0, 0), (0, 0, 4, 0), (0, 0, 0, 4)])
def test_one_frame_rules_out_bars_only_if_it_has_none(sides, extra_bits):
    luma = barred(sides, count=1)[0].astype(np.uint16) << extra_bits
    assert may_have_bars(luma, extra_bits) == any(sides)


def test_a_soft_edge_lies_outside_the_area():
    frames = [cv2.GaussianBlur(frame, (0, 0), 1) for frame in barred((40, 0, 40, 0))]
    found = detected(frames)
    assert 41 <= found.sides[0] == found.sides[2] <= 43
    assert found.sides[0] - found.rim[0] in (39, 40)


def test_subtitles_and_a_logo_may_lie_in_a_bar():
    frames = barred((0, 36, 0, 36)).astype(np.uint8)
    for frame in frames:
        cv2.putText(frame, "A subtitle across the whole bar", (15, 168), cv2.FONT_HERSHEY_SIMPLEX, 0.6, 235, 2)
        frame[6:26, 270:310] = 200
    assert detected(frames).sides == (0, 36, 0, 36)


def test_bars_are_found_through_a_fade_and_beside_a_black_sky():
    frames = 16 + (barred((0, 20, 0, 20)) - 16) * np.linspace(0, 1, 6)[:, None, None]
    for number, frame in enumerate(frames):
        frame[: 50 + 7 * number] = 16
    assert detected(frames).sides == (0, 20, 0, 20)


def skyline(number):
    frame, roofs = scene(number), 60 + 25 * np.sin(np.arange(WIDTH) // 16 * 2.0)
    return np.where(np.arange(HEIGHT)[:, None] < roofs, 16, frame)


def moving_wall(number):
    return np.where(np.arange(WIDTH) < 60 + 4 * number, 16, scene(number))


def shadow(number):
    return 16 + (scene(number) - 16) * np.clip((np.arange(WIDTH) - 40) / 60, 0, 1)


def fade(number):
    return 16 + (scene(number) - 16) * number / 20


def bars_at_first(number):
    return barred((40, 0, 40, 0))[number] if number < 5 else scene(number)


def dark_monitor(number):
    """A still, grainy screen with a straight edge, between a lighter wall and a darker desk."""
    frame, rows = scene(number), np.arange(HEIGHT)[:, None]
    shading = np.select([rows < 45, rows < 140], [44, 32], 20)
    frame[:, :60] = shading + np.random.default_rng(number).normal(0, 5, (HEIGHT, 60))
    return frame


def black(_):
    return np.full((HEIGHT, WIDTH), 16.0)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("frame", [skyline, moving_wall, shadow, fade, bars_at_first, dark_monitor, black])
def test_darkness_is_not_a_bar(frame):
    assert not detected(map(frame, range(6)))


SHAKE = [(0, 0), (3, 1), (-2, 0), (2, 2), (-3, 1), (1, 0)]


def shaking(image):
    return np.array([np.roll(image, shift, (1, 0))[4:] for shift in SHAKE]).astype(np.uint8)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(("turns", "bar", "stars"), [(0, 0, 150), (1, 0, 150), (2, 0, 3), (0, 20, 150)])
def test_stars_over_a_level_horizon_are_not_a_bar(turns, bar, stars):
    image = scene(0)
    image[:100] = 16
    for x, y in np.random.default_rng(0).integers(10, (WIDTH - 10, 85), (stars, 2)).tolist():
        cv2.circle(image, (x, y), 1, 200, -1)
    frames = np.pad(shaking(image), ((0, 0), (bar, bar), (0, 0)), constant_values=16)
    assert detected(np.rot90(frames, turns, (1, 2))).sides == (0, bar, 0, bar)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(("speed", "changes"), [(0, False), (3, False), (0, True)], ids=["logo", "ticker", "subtitles"])
def test_text_in_a_bar_does_not_shake_with_the_scene(speed, changes):
    frames = shaking(scene(0))
    frames[:, -40:] = 16
    for number, frame in enumerate(frames):
        text = "Some words in the bar"[number * changes :]
        cv2.putText(frame, text, (60 - speed * number, 163), cv2.FONT_HERSHEY_SIMPLEX, 0.5, 235)
    assert detected(frames).sides == (0, 0, 0, 40)


def test_one_frame_without_bars_ends_the_search():
    frames = iter([scene(seed) for seed in range(3)])
    assert not detected(frames)
    assert len(list(frames)) == 2


@pytest.mark.parametrize("rotation", [0, 90, 180, 270])
def test_displayed_pixels_map_to_the_unit_frame_of_the_area(rotation):
    geometry = FrameGeometry(WIDTH, HEIGHT, rotation=rotation).inside(Bars((40, 10, 20, 4)))
    stored = np.zeros((HEIGHT, WIDTH))
    stored[10:-4, 40:-20], stored[33, 70] = 1, 2
    displayed = np.rot90(stored, -rotation // 90)
    unit = geometry.displayed_to_unit(np.argwhere(displayed == 2)[0, ::-1])
    np.testing.assert_allclose(geometry.to_px(unit), (70 - 40, 33 - 10))
    assert geometry.active_area == cv2.boundingRect(displayed.astype(np.uint8).copy())


def test_the_black_around_a_shaking_box_is_not_a_bar():
    image = np.full((HEIGHT, WIDTH), 16)
    image[50:130, 100:220] = 235
    assert not detected(shaking(image))


def test_the_blanking_of_a_tape_may_jitter():
    frames = [barred((8 + number % 3, 0, 0, 0))[number] for number in range(6)]
    assert detected(frames).sides == (10, 0, 0, 0)


def test_a_dark_wall_beside_a_pillarbox_does_not_move_its_edge():
    frames = barred((40, 0, 40, 0))
    frames[:2, :, :55] = frames[1:3, :, -62:] = 16
    assert detected(frames).sides == (40, 0, 40, 0)


def test_a_subtitle_under_a_dark_scene_does_not_move_the_edge():
    frames = barred((0, 0, 0, 30))
    frames[:2, 120:] = 16
    frames[:2, 155:163, 40:280] = np.where(np.arange(240) % 8 < 6, 235, 16)
    assert detected(frames).sides == (0, 0, 0, 30)


def test_the_gate_of_a_windowboxed_film_may_weave():
    frames = [np.roll(frame, number % 3 - 1, (0, 1)) for number, frame in enumerate(barred((60, 30, 60, 30)))]
    assert detected(frames).sides == (61, 31, 61, 31)


def test_the_black_around_a_shaking_photograph_is_not_a_bar():
    image = barred((100, 50, 100, 50), count=1)[0]
    assert not detected(np.roll(image, shift, (0, 1)) for shift in (-6, 5, 0, -5, 6, 2))


@pytest.mark.slow_after_first
@pytest.mark.parametrize("is_plain", [False, True], ids=["photograph", "rectangle"])
def test_a_large_image_that_shakes_by_a_pixel_has_no_bars(is_plain):
    image = barred((20, 15, 20, 15), count=1)[0]
    image = np.where(image > 16, 200, 16) if is_plain else image
    assert not detected(np.roll(image, shift, (0, 1)) for shift in ((1, 1), (-1, 1), (0, -1), (1, 0), (-1, 1)))


def test_an_edge_that_jitters_before_a_shaking_scene_ends_a_bar():
    frames = shaking(scene(0))
    for number, frame in enumerate(frames):
        frame[:, : 8 + number % 3] = 16
    assert detected(frames).sides == (10, 0, 0, 0)
