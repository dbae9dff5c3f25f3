"""What no neighbour shows: its texture, its motion, its measured area, and the mosaic that avoids it in a hold."""

from dataclasses import replace

import cv2
import numpy as np
import pytest

from stabilize.geometry.fill_reach import fill_reach
from stabilize.rendering.compose import COMPOSERS
from stabilize.rendering.fill.holds import plan_mosaics, with_hold_mosaics
from stabilize.rendering.fill.invented import InventedArea
from stabilize.rendering.fill.shift_map import CELL, grow_shift_map
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.window import sliding_windows
from stabilize.rendering.renderer import output_frames
from stabilize.rendering.stereo import stereo_composer
from stabilize.rendering.warp.backends import open_backend
from stabilize.settings import RenderConfig
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.span import Span
from stabilize.video.stereo_packing import Packing
from tests.stabilize.rendering.rendering_scene import HEIGHT, TICKS, WIDTH, ShiftPath, picture

GRAVEL = 0.5 + 0.2 * cv2.GaussianBlur(np.random.default_rng(0).normal(size=(256, 256)), (0, 0), 0.8)
HOLE_PX = 20
HOLE = np.s_[:, : HOLE_PX - 2]


def gravel(x, y):
    return GRAVEL[np.floor(y).astype(int) % 256, np.floor(x).astype(int) % 256]


def film(path, name="gray", shown=gravel):
    frames = (picture(tuple(at), i * TICKS, LAYOUTS[name], shown=shown) for i, at in enumerate(path.camera))
    return [SourceFrame(i, i / 30, frame) for i, frame in enumerate(frames)]


def render(sources, path, first, count=1, *, composer=COMPOSERS["fill"], workers=1):
    warp, part = open_backend(RenderConfig(), "left"), Span(first * TICKS, (first + count) * TICKS)
    frames = output_frames(sources, path, warp, composer, part=part, workers=workers)
    return np.array([frame.planes[0] for frame in frames], float)


def tilting(frames):
    """The camera moves down by a pixel per frame, and the output looks further left than any frame."""
    camera = np.arange(frames)[:, None] * (0.0, 1.0)
    return ShiftPath(camera, camera - (HOLE_PX, 0), (slice(0, frames),), "fill")


@pytest.mark.slow_after_first
@pytest.mark.parametrize("name", ["yuv420p", "yuv422p10le", "p010le"])
def test_invented_texture_is_as_rough_as_the_scene(name):
    path, layout = tilting(3), LAYOUTS[name]
    (luma,) = render(film(path, name), path, 1)
    energy = np.diff(luma, axis=0) ** 2
    assert 0.6 < energy[HOLE].mean() / energy[:, 2 * HOLE_PX :].mean() < 1.4
    assert luma.max() <= layout.max_value and not (luma % (1 << layout.lsb_shift)).any()


def test_a_blank_area_gets_no_texture_from_elsewhere():
    path = tilting(1)
    (luma,) = render(film(path, shown=lambda x, y: np.where(y < 40, 0.8, gravel(x, y))), path, 0)
    assert np.diff(luma[HOLE][:16]).std() < 0.1 * np.diff(luma[HOLE][48:]).std()


@pytest.mark.slow
def test_texture_moves_with_the_scene_across_a_key_frame():
    path = tilting(61)
    detail = np.diff(render(film(path), path, 27, 7)[..., : HOLE_PX - 2])
    change = detail[1:, :-1] - detail[:-1, 1:]
    assert change.std(axis=(1, 2)).max() < 0.25 * detail.std()


@pytest.mark.slow
def test_a_later_start_and_other_threads_give_the_same_pixels():
    path = tilting(70)
    whole = render(film(path), path, 55, 8, workers=3)
    np.testing.assert_array_equal(render(film(path)[29:], path, 59, 4), whole[4:])


def test_the_invented_area_is_measured_for_rendered_frames():
    path = tilting(3)
    area = InventedArea(path)
    render(film(path), path, 1, composer=area.measure(COMPOSERS["fill"]))
    np.testing.assert_allclose(area.fractions, [np.nan, HOLE_PX / WIDTH, np.nan], atol=0.025)


@pytest.mark.parametrize("size", [(2, 2), (8, 8), (18, 18), (640, 2), (14, 640)])
def test_a_frame_too_small_for_patches_is_still_filled(size):
    frame = picture((0, 0), size=size, shown=lambda x, y: 0 * x + 0.4)
    assert render([SourceFrame(0, 0.0, frame)], tilting(1), 0).max() <= 103


def test_a_shift_map_continues_stripes_from_usable_samples_only():
    usable = np.pad(np.ones((40, 40), bool), 12)
    stripes = np.float32(np.indices(usable.shape)[0] % 6 < 3)
    shifts = grow_shift_map((stripes * usable)[..., None], usable).repeat(CELL, 0).repeat(CELL, 1)
    y, x = np.indices(usable.shape) + shifts.transpose(2, 0, 1)
    assert usable[y, x].all() and not shifts[usable].any()
    assert (stripes[y, x] == stripes)[12:-12].mean() > 0.95


@pytest.mark.slow
def test_a_hold_is_filled_from_a_darker_frame_beyond_the_window():
    camera = (np.arange(80)[:, None] > 5) * (HOLE_PX, 0.0) - (4, 0)
    path = ShiftPath(camera, 0 * camera, (slice(0, 80),), "fill")
    sources = film(path, shown=lambda x, y: gravel(x, y) - 0.05)[:6] + film(path)[6:]
    composer = with_hold_mosaics(COMPOSERS["fill"], path, lambda first, last: (one for one in sources[first:]))
    (luma,) = render(sources, path, 70, composer=composer)
    assert np.abs(luma - picture((0, 0), shown=gravel).planes[0])[HOLE].mean() < 4
    assert not plan_mosaics(tilting(80), range(80))

    packing = Packing(side_by_side=True)
    pairs = [replace(one, frame=packing.joined([one.frame] * 2)) for one in sources]
    both_eyes = stereo_composer([COMPOSERS["fill"]] * 2, packing)
    composer = with_hold_mosaics(both_eyes, path, lambda first, last: (one for one in pairs[first:]))
    assert np.abs(render(pairs, path, 70, composer=composer) - np.tile(luma, 2)).mean() < 0.2


@pytest.mark.slow_after_first
@pytest.mark.parametrize("name", ["yuv420p", "yuva420p", "nv12", "p010le"])
def test_a_neighbour_under_another_light_takes_the_colour_of_the_frame(name):
    camera, layout = np.array([(HOLE_PX, 0.0), (-4, 0)]), LAYOUTS[name]
    path = ShiftPath(camera, 0 * camera, (slice(0, 2),), "fill")
    sources = film(path, name)
    np.atleast_3d(sources[1].frame.planes[1])[..., 0] += (layout.max_value + (1 << layout.lsb_shift)) // 8
    out, _ = output_frames(sources, path, open_backend(RenderConfig(), "left"), COMPOSERS["fill"])
    for plane, truth in zip(out.planes, picture((0, 0), 0, layout, shown=gravel).planes, strict=True):
        assert np.abs(plane - truth.astype(float))[:, : HOLE_PX // 2].mean() < 0.025 * layout.max_value


def test_a_body_whose_fur_moves_does_not_vanish_from_the_border():
    """Beside a still background, the neighbours resemble the frame only in part where it shows the animal."""
    camera = np.array([(-4, 0.0)] * 3 + [(HOLE_PX, 0)] + [(-4, 0)] * 3)
    path = ShiftPath(camera, 0 * camera, (slice(0, len(camera)),), "fill")

    def scene(index):
        def shown(x, y):
            fur = 2.0 * (gravel(x + 31 * index, y + 57 * index) - 0.5)
            return gravel(x, y) + (y > HEIGHT / 3) * (fur - 0.3 * (x < HOLE_PX - 6))

        return shown

    sources = [film(path, shown=scene(index))[index] for index in range(len(camera))]
    body = np.s_[2 * HEIGHT // 3 :, : HOLE_PX - 8]
    truth = picture((0, 0), 0, LAYOUTS["gray"], shown=scene(3)).planes[0]
    assert render(sources, path, 3)[0][body].mean() == pytest.approx(truth[body].mean(), abs=20)


@pytest.mark.parametrize("rate_hz", [30, 60, 240])
def test_a_window_has_all_neighbours_and_few_other_earlier_frames(rate_hz):
    reach, frame, shots = fill_reach(1 / rate_hz), picture((0, 0)), (slice(0, 43), slice(43, 400))
    sources = (SourceFrame(i, i / rate_hz, frame) for i in range(400))
    for window in sliding_windows(sources, shots, 8, reach.after, reach):
        index = window.centre.index
        shot = shots[index >= 43]
        needed = {min(max(index + offset, shot.start), shot.stop - 1) for offset in reach.offsets(index)}
        assert needed <= {source.index for source in window.frames} and window.position <= 15


def test_a_neighbour_is_used_up_to_its_edge_unless_that_is_dark():
    camera = np.array([(HOLE_PX, 0.0), (5, 0)])
    path = ShiftPath(camera, 0 * camera, (slice(0, 2),), "fill")
    clean, dark = film(path), film(path)
    assert np.abs(render(clean, path, 0)[0, :, 6] - clean[1].frame.planes[0][:, 1]).mean() < 3
    for source in dark:
        source.frame.planes[0][:, 0] = 0
    assert render(dark, path, 0)[0].mean(axis=0).min() > 100
