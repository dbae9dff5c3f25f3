"""What neighbours fill in, against a world given by a formula; and how values spread."""

from itertools import islice

import numpy as np
import pytest

from stabilize.core import WarpField
from stabilize.rendering.compose import COMPOSERS
from stabilize.rendering.fill.layers import align_neighbour, alignment_grid, locate_nodes, luma_at_nodes, resample_nodes
from stabilize.rendering.fill.push_pull import push_pull
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.renderer import output_frames
from stabilize.rendering.warp.backends import open_backend
from stabilize.rendering.warp.tiles import OPACITY_MIN, corners_px, covering_tiles, nodes_to_pixels
from stabilize.settings import RenderConfig
from stabilize.video.frame import Frame
from stabilize.video.pixel_formats import LAYOUTS
from tests.stabilize.rendering.rendering_scene import ShiftPath, picture


def test_known_values_stay_and_others_lie_between_them() -> None:
    rng = np.random.default_rng(1)
    values = rng.uniform(10, 20, (37, 53, 2)).astype(np.float32)
    known = (rng.uniform(size=(37, 53)) < 0.1).astype(np.float32)
    filled = push_pull(values, known)
    np.testing.assert_allclose(filled[known > 0], values[known > 0], rtol=1e-5)
    assert values[known > 0].min() <= filled.min() <= filled.max() <= values[known > 0].max() * 1.0001


def test_a_constant_spreads_as_it_is_and_nothing_stays_nothing() -> None:
    known = np.zeros((20, 31), np.float32)
    known[3:5, 7] = 1
    np.testing.assert_allclose(push_pull(np.full((20, 31, 1), 7, np.float32), known), 7, rtol=1e-5)
    assert not push_pull(np.full((20, 31, 1), 7, np.float32), np.zeros((20, 31), np.float32)).any()


def _swaying(shift_px: float) -> ShiftPath:
    """A camera that sways about the place where the output stays."""
    angle = np.arange(13) * (np.pi / 4)
    camera = shift_px * np.stack([np.sin(angle), np.cos(angle)], axis=1)
    return ShiftPath(camera, np.zeros((13, 2)), (slice(0, 13),), "fill")


USUAL = {"yuv420p", "yuv422p10le", "yuva444p", "nv12", "p010le", "gray"}


def _filled(path: ShiftPath, name: str = "yuv420p", count: int | None = None) -> list[Frame]:
    frames = [picture(tuple(shift), 10 * i, LAYOUTS[name]) for i, shift in enumerate(path.camera.tolist())]
    sources = [SourceFrame(i, path.timeline.time_at(i), frame) for i, frame in enumerate(frames)]
    warp = open_backend(RenderConfig(), "left")
    return list(islice(output_frames(sources, path, warp, COMPOSERS["fill"]), count))


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=[] if name == "yuv420p" else pytest.mark.slow, id=name) for name in LAYOUTS]
)
@pytest.mark.ci_cases(
    "yuv420p",
    "yuv440p",
    "yuvj444p",
    "yuv422p10le",
    "yuv444p12le",
    "yuva420p",
    "yuva444p12le",
    "nv12",
    "nv21",
    "p010le",
    "gray",
    "gray16le",
    "yuva444p16le",
)
def test_what_a_neighbour_shows_is_filled_in_every_format(name: str) -> None:
    layout = LAYOUTS[name]
    true, outputs = picture((0, 0), 0, layout), _filled(_swaying(9), name, 7 if name in USUAL else 1)
    for out in outputs[::6]:  # the first has neighbours on one side only
        for shown, plane in zip(out.planes, true.planes, strict=True):
            off = np.abs(shown.astype(float) - plane) / layout.max_value
            assert np.sqrt(np.mean(off**2)) < 0.01
            assert off.max() < 0.06


def test_nothing_is_undefined_where_nobody_looks() -> None:
    """The output lies beyond all frames on one side: there it goes on as its surroundings do."""
    path = ShiftPath(np.zeros((3, 2)), np.tile((-20.0, 0.0), (3, 1)), (slice(0, 3),), "fill")
    luma = _filled(path)[1].planes[0].astype(float) / 255
    assert luma[:, :18].min() > 0.19
    assert luma[:, :18].max() < 0.81
    assert np.abs(np.diff(luma[:, :18], axis=1)).max() < 0.05


def test_a_frame_that_shows_everything_stays_as_it_is() -> None:
    path = ShiftPath(np.zeros((3, 2)), np.zeros((3, 2)), (slice(0, 3),), "fill")
    for shown, plane in zip(_filled(path)[1].planes, picture((0, 0)).planes, strict=True):
        np.testing.assert_array_equal(shown, plane)


@pytest.mark.slow
def test_near_frames_that_show_next_to_nothing_do_not_hide_a_far_one() -> None:
    """All but the last frame look away, and see a corner of it at the most."""
    camera = np.tile((76.0, 62.0), (31, 1))
    camera[5], camera[30] = (0, 0), (-12, 0)
    wanted = np.tile((-12.0, 0.0), (31, 1))
    shown = _filled(ShiftPath(camera, wanted, (slice(0, 31),), "fill"))[5].planes[0]
    off = np.abs(shown.astype(float) - picture((-12, 0)).planes[0]) / 255
    assert np.sqrt(np.mean(off**2)) < 0.01


@pytest.mark.parametrize("size", [(1920, 1080), (333, 187), (20, 10)])
@pytest.mark.parametrize("density", [0.0, 0.002, 0.05, 1.0])
def test_tiles_cover_every_visible_pixel_once(size: tuple[int, int], density: float) -> None:
    share = (np.random.default_rng(2).uniform(size=(37, 61)) < density).astype(np.float32)
    covered = np.zeros(size[::-1], np.uint8)
    for tile in covering_tiles(share, size):
        covered[tile.y, tile.x] += 1
    assert covered.max() == share.max()
    assert covered[nodes_to_pixels(share[..., None], size)[..., 0] > OPACITY_MIN].all()


def test_a_thin_border_takes_few_tiles_and_little_area() -> None:
    share = np.ones((136, 241), np.float32)
    share[4:-4, 4:-4] = 0
    found = list(covering_tiles(share, (1920, 1080)))
    assert len(found) <= 6
    assert sum((tile.x.stop - tile.x.start) * (tile.y.stop - tile.y.start) for tile in found) < 0.13 * 1920 * 1080


@pytest.mark.parametrize("size", [(480, 272), (272, 480), (640, 64), (64, 640)])
def test_a_misplaced_neighbour_is_aligned_up_to_the_edge_of_the_output(size: tuple[int, int]) -> None:
    """The field is wrong by 3 px along the long side, whatever the aspect ratio and the number of nodes."""
    error_px = np.float32([3, 0] if size[0] > size[1] else [0, 3])
    y, x = np.indices(size[::-1])
    plane = (128 + 40 * np.sin(x / 9 + y / 23) + 40 * np.sin(y / 8 - x / 17)).astype(np.uint8)
    source, grid = SourceFrame(0, 0.0, Frame(0, LAYOUTS["gray"], (plane,))), alignment_grid(size)
    own = locate_nodes(source, WarpField(corners_px(size)), grid)
    moved, fit = align_neighbour(
        locate_nodes(source, WarpField(resample_nodes(corners_px(size), (73, 129)) + error_px), grid),
        own,
        luma_at_nodes(own),
    )
    off_px = np.linalg.norm(moved.source_px - own.source_px, axis=2)
    assert np.median(off_px) < 0.5
    assert off_px.max() < 3
    assert fit.min() > 0.9


@pytest.mark.parametrize("size", [(640, 2), (2, 640), (640, 14), (2, 2)])
def test_a_frame_thinner_than_a_block_of_nodes_is_not_displaced(size: tuple[int, int]) -> None:
    source = SourceFrame(0, 0.0, Frame(0, LAYOUTS["gray"], (np.full(size[::-1], 90, np.uint8),)))
    own = locate_nodes(source, WarpField(corners_px(size)), alignment_grid(size))
    np.testing.assert_allclose(align_neighbour(own, own, luma_at_nodes(own))[0].source_px, own.source_px, atol=0.01)
