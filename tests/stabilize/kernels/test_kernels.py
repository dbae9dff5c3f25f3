"""The compiled kernels give what the libraries give in their place, and touch nothing but their arrays."""

from dataclasses import replace

import cv2
import numpy as np
import pytest

from stabilize import kernels
from stabilize.core import WarpField
from stabilize.geometry import banded
from stabilize.motion.sources import PicturePair, prepare
from stabilize.motion.sources.klt import common_shift, klt
from stabilize.motion.tracking.corners import corners
from stabilize.motion.tracking.lucas_kanade import contrast_pyramid, track_points
from stabilize.rendering.filters.colour_transform import ColourTransform
from stabilize.rendering.filters.cube import Lut, Table
from stabilize.rendering.warp.cpu_backend import CpuWarp
from stabilize.rendering.warp.tiles import warp_and_blend
from stabilize.settings import RenderConfig
from stabilize.video.decode.downscale import downscale_plane
from stabilize.video.frame import Frame
from stabilize.video.metadata.colour import Colour
from stabilize.video.pixel_formats import LAYOUTS
from tests.stabilize.kernels.fallbacks import built, with_and_without


def texture(height, width):
    noise = np.random.default_rng(0).normal(size=(height, width))
    octaves = sum(sigma * cv2.GaussianBlur(noise, (0, 0), sigma) for sigma in (1.5, 4, 10))
    return np.clip(128 + 60 * np.asarray(octaves), 0, 255).astype(np.uint8)


@built
@pytest.mark.parametrize("size", [(16, 1), (17, 5), (301, 47)])
@pytest.mark.parametrize(
    ("scale", "roll", "rough_px"), [(1, 0, 0), (0.8, 0.02, 0), (1.2, -0.5, 1), (1, 1.57, 0), (1, 3, 0), (4, 0, 60)]
)
@pytest.mark.parametrize(("name", "share_max"), [("gray", 0.03), ("gray10le", 0.05)])  # levels are four times as fine
def test_the_warp_is_within_a_code_value_of_opencv(size, scale, roll, rough_px, *, name, share_max):
    rng, (width, height), gray = np.random.default_rng(1), size, LAYOUTS[name]
    source = rng.choice(np.array([0, gray.max_value, 90], gray.dtype), (height, width))[::-1]  # overshoots most
    nodes = np.linspace(-width, width, 9) / 2 + 0.5j * np.linspace(-height, height, 5)[:, None]
    nodes = nodes * scale * np.exp(1j * roll) + complex(width - 1, height - 1) / 2
    field = WarpField((np.dstack([nodes.real, nodes.imag]) + rng.normal(0, rough_px, (5, 9, 2))).astype(np.float32))

    def warped():
        around = np.full((height + 2, width + 32), 7, gray.dtype)
        CpuWarp(RenderConfig(), "left")(Frame(0, gray, (source,)), field, Frame(0, gray, (around[1:-1, 16:-16],)))
        return around.astype(int)

    compiled, plain = with_and_without(warped)
    assert np.abs(compiled - plain).max() <= 1 and np.mean(compiled != plain) < share_max


@built
@pytest.mark.parametrize("nodes", [(2, 2), (19, 33), (70, 400)])  # the last are denser than the chroma samples
@pytest.mark.parametrize("name", ["yuv420p", "yuv420p10le"])
def test_a_crop_is_warped_as_by_opencv_with_any_number_of_nodes(nodes, name):
    rng, layout = np.random.default_rng(1), LAYOUTS[name]
    shapes = (62, 298), (31, 149), (31, 149)
    source = Frame(0, layout, tuple(rng.integers(layout.max_value, size=one, dtype=layout.dtype) for one in shapes))
    y, x = np.meshgrid(np.linspace(5, 55, nodes[0]), np.linspace(0, 297, nodes[1]), indexing="ij")
    field = WarpField(np.dstack([x + y / 100, y + 4 * np.sin(x / 40)]).astype(np.float32))

    def warped():
        out = Frame(0, layout, tuple(np.zeros_like(plane) for plane in source.planes))
        CpuWarp(RenderConfig(), "left")(source, field, out)
        return np.concatenate(out.planes, axis=None).astype(int)

    compiled, plain = with_and_without(warped)
    assert np.abs(compiled - plain).max() <= 1 and np.mean(compiled != plain) < 0.05


@built
@pytest.mark.parametrize(("scale", "roll"), [(0.8, 0.02), (1.2, -0.5), (4, 0)])
@pytest.mark.parametrize("name", ["gray", "gray10le"])
def test_the_bilinear_warp_is_within_a_code_value_of_opencv(scale, roll, name):
    gray = LAYOUTS[name]
    source = Frame(0, gray, (np.random.default_rng(1).integers(gray.max_value + 1, size=(47, 301), dtype=gray.dtype),))
    nodes = (np.linspace(-150, 150, 9) + 1j * np.linspace(-23, 23, 5)[:, None]) * scale * np.exp(1j * roll) + 150 + 23j
    field = WarpField(np.dstack([nodes.real, nodes.imag]).astype(np.float32))

    def warped():
        out = Frame(0, gray, (np.zeros_like(source.planes[0]),))
        CpuWarp(RenderConfig(interpolation="bilinear"), "left")(source, field, out)
        return out.planes[0].astype(int)

    compiled, plain = with_and_without(warped)
    assert np.abs(compiled - plain).max() <= 1 and np.mean(compiled != plain) < 0.05


@built
@pytest.mark.parametrize("size", [(32, 6), (298, 62), (322, 90)])
@pytest.mark.parametrize(("nodes", "opacity_nodes"), [((2, 2), (9, 31)), ((9, 31), (9, 31)), ((5, 7), (70, 400))])
@pytest.mark.parametrize("name", ["yuv420p", "yuv420p10le"])
def test_a_frame_is_blended_in_one_pass_as_by_tiles(size, nodes, opacity_nodes, name):
    rng, layout = np.random.default_rng(1), LAYOUTS[name]
    shapes = [layout.plane_shape(index, *size) for index in range(3)]
    source, below = (
        tuple(rng.integers(layout.max_value, size=one, dtype=layout.dtype) for one in shapes) for _ in range(2)
    )
    y, x = np.meshgrid(
        *(np.linspace(-3, side + 2, n) for side, n in zip(size[::-1], nodes, strict=True)), indexing="ij"
    )
    source_px = np.dstack([x + y / 50, y - x / 40]).astype(np.float32)
    opacity = np.zeros(opacity_nodes, np.float32)
    opacity[: opacity_nodes[0] // 3, : opacity_nodes[1] // 3], opacity[-4:, -1] = 0.7, 1

    def blended():
        around = [np.pad(plane, 16) for plane in below]
        out = Frame(0, layout, tuple(plane[16:-16, 16:-16] for plane in around))
        warp_and_blend(Frame(0, layout, source), source_px, opacity, out, CpuWarp(RenderConfig(), "center"))
        return np.concatenate(around, axis=None).astype(int)

    compiled, plain = with_and_without(blended)
    assert np.abs(compiled - plain).max() <= 1 and np.mean(compiled != plain) < 0.01
    assert (compiled != np.concatenate([np.pad(plane, 16) for plane in below], axis=None)).any()


@built
@pytest.mark.parametrize("shape", [(24, 24), (97, 131), (180, 320)])
def test_corners_are_those_of_opencv(shape):
    compiled, plain = with_and_without(lambda: corners(texture(*shape)))
    np.testing.assert_array_equal(compiled.points, plain.points)
    np.testing.assert_allclose(compiled.strength, plain.strength, rtol=1e-3)


@built
@pytest.mark.parametrize("shift", [(0, 0), (0.3, -0.6), (-5.25, 3.5), (21.7, 9.1)])
def test_points_are_followed_to_where_they_went_as_by_numpy(shift):
    scene = texture(240, 380)
    first, moved = scene[30:-30, 30:-30], np.column_stack([np.eye(2), np.subtract(shift, 30)])
    second = np.asarray(cv2.warpAffine(scene, moved, (320, 180)), np.uint8)
    pair = PicturePair(prepare(first), prepare(second), corners(first).points)
    compiled, plain = with_and_without(lambda: klt(pair))
    both = compiled.weight * plain.weight > 0
    assert both.mean() > 0.7 and np.mean(np.abs(compiled.weight - plain.weight) > 0.05) < 0.03
    assert np.quantile(np.abs(compiled.points - plain.points)[both], 0.95) < 0.01
    assert np.median(np.abs(compiled.points - pair.points - shift)[both]) < 0.05


@built
def test_points_that_are_nowhere_are_not_found():
    pyramid, brightness = contrast_pyramid(texture(100, 100)), np.full(5, 100, np.float32)
    points = np.full((5, 2), 30, np.float32)
    nowhere = np.array([[np.nan, 5], [5, -1e9], [-200, 5], [5, 1e30], [30, 30]], np.float32)
    with np.errstate(all="ignore"):
        results = with_and_without(lambda: track_points(pyramid, pyramid, points, nowhere, brightness))
    for _, weight, _ in (*results, track_points(pyramid, pyramid, nowhere, points, brightness)):
        assert not weight[:4].any() and weight[4] > 0


@built
@pytest.mark.parametrize("shape", [(2, 16), (9, 31), (21, 21), (45, 83), (217, 231), (360, 640)])
def test_the_local_contrast_is_that_of_opencv(shape):
    gray = np.random.default_rng(0).choice(np.array([0, 90, 255], np.uint8), shape)
    for compiled, plain in zip(*with_and_without(lambda: contrast_pyramid(gray)), strict=True):
        np.testing.assert_allclose(compiled, plain, atol=1)


@built
@pytest.mark.parametrize(
    "out", [np.zeros((32, 31), "f"), np.zeros((32, 32), "d"), np.zeros((32, 64), "f")[:, ::2], np.zeros(1024, "f")]
)
def test_arrays_that_do_not_fit_are_refused(out):
    with pytest.raises(ValueError, match="type or shape"):
        kernels.compiled.strongest_corners(texture(32, 32), out, np.zeros((32, 32), np.intc), 3)


@built
@pytest.mark.parametrize("side", [1, 2, 3, 4, 5, 6, 10, 16, 17])
def test_means_of_blocks_are_those_of_opencv(side):
    plane = np.random.default_rng(0).integers(256, size=(9 * side, 40 * side), dtype=np.uint8)[::-1, : 37 * side]
    plane[:side] = 255
    np.testing.assert_array_equal(*with_and_without(lambda: downscale_plane(plane, (37, 9))))


@built
@pytest.mark.parametrize("dtype", [np.uint8, np.uint16])
@pytest.mark.parametrize("size", [(160, 90), (80, 121), (213, 119), (71, 40), (1, 1), (220, 60)])
def test_means_of_areas_are_those_of_opencv(dtype, size):
    white = np.iinfo(dtype).max
    plane = np.random.default_rng(0).integers(white + 1, size=(121, 230), dtype=dtype)[::-1, 3:216]
    plane[:10] = white
    compiled, plain = with_and_without(lambda: downscale_plane(plane, size).astype(int))
    assert np.abs(compiled - plain).max() <= 1
    if size[0] <= plane.shape[1]:  # the exact means, up to rounding and the precision of float32
        down, across = (
            np.eye(old).repeat(new, axis=0).reshape(new, old, old).mean(axis=1)
            for old, new in zip(plane.shape, size[::-1], strict=True)
        )
        assert np.abs(compiled - down @ plane @ across.T).max() < 0.5 + 4 * white * np.finfo(np.float32).eps


@built
@pytest.mark.parametrize(("height", "size"), [(1, 3), (4, 4), (9, 5), (26, 70)])
def test_banded_systems_are_solved_as_by_lapack(height, size):
    rng = np.random.default_rng(0)
    band, right = rng.normal(size=(height, size)), rng.normal(size=(2, size))
    band[0] += 4 * height
    np.testing.assert_allclose(*with_and_without(lambda: banded.solve(banded.factorise(band.copy()), right)))

    def refuse():
        with pytest.raises(np.linalg.LinAlgError):
            banded.factorise(-band)

    with_and_without(refuse)


@built
@pytest.mark.parametrize("tables", ["", "curves", "cube", "curves cube"])
@pytest.mark.parametrize(
    ("pix_fmt", "siting"),
    [
        ("yuv420p", "left"),
        ("yuv420p10le", "top"),
        ("yuv422p", "center"),
        ("yuv440p", "bottom"),
        ("yuv444p12le", "left"),
    ],
)
def test_a_lut_gives_the_samples_of_numpy(pix_fmt, siting, tables):
    rng, layout, domain = np.random.default_rng(0), LAYOUTS[pix_fmt], np.array([[-0.2, 0, 0.1], [1, 1.2, 0.9]])
    rows = {"curves": 5, "cube": 5**3}
    lut = Lut(
        **{name: Table(np.float32(rng.uniform(-0.1, 1.1, (rows[name], 3))), 5, domain) for name in tables.split()}
    )
    planes = tuple(rng.integers(0, 1 << layout.bits, layout.plane_shape(i, 257, 7), layout.dtype) for i in range(3))
    transform = ColourTransform(layout, Colour(2, 2, 9, 1, siting), Colour(2, 2, 1, 2, siting), lut)
    for compiled, library in zip(*with_and_without(lambda: transform(Frame(0, layout, planes)).planes), strict=True):
        difference = np.abs(compiled.astype(int) - library)
        assert difference.max() <= 1 and difference.mean() < 0.05


@pytest.mark.parametrize("shape", [(360, 640), (640, 360), (350, 640), (90, 160)])
def test_the_global_shift_has_no_bias(shape):
    scene = texture(shape[0] + 16, shape[1] + 24)
    first, second = prepare(scene[16:, :-24].copy()), prepare(scene[:-16, 24:].copy())
    np.testing.assert_allclose(common_shift(first, first), 0, atol=0.01)
    np.testing.assert_allclose(common_shift(first, second), (-24, 16), atol=2)


@built
def test_aligned_frames_need_no_coarse_levels():
    scene = texture(240, 320)
    moved = np.asarray(cv2.warpAffine(scene, np.array([[1, 0, 1.3], [0, 1, -0.6]]), (320, 240)), np.uint8)
    pair = PicturePair(prepare(scene), prepare(moved), corners(scene, strength_min=0).points, is_aligned=True)
    expected = klt(replace(pair, is_aligned=False))
    for matches in with_and_without(lambda: klt(pair)):
        found = (expected.weight > 0) & (matches.weight > 0)
        assert found.sum() > 0.97 * np.count_nonzero(expected.weight)
        deviation = np.hypot(*(matches.points - expected.points).T) / expected.error_px
        assert np.quantile(deviation[found], 0.9) < 0.5
