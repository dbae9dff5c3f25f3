"""The compiled kernels give what the libraries give in their place, and touch nothing but their arrays."""

from __future__ import annotations

from dataclasses import astuple, replace

import cv2
import numpy as np
import pytest

from stabilize import kernels
from stabilize.core import WarpField
from stabilize.motion.fitting.homography import WeightedMatches, best_similarity, fit_homography
from stabilize.motion.fitting.mesh import fit_mesh
from stabilize.motion.fitting.models import errors, transfer
from stabilize.motion.layers.subject import _group_motion
from stabilize.motion.parameters import PARAMETERS
from stabilize.motion.sources import PicturePair, PointMatches, prepare
from stabilize.motion.sources.klt import common_shift, klt
from stabilize.motion.tracking.corners import Corners, corners
from stabilize.motion.tracking.levels import combine_levels
from stabilize.motion.tracking.lucas_kanade import contrast_pyramid, track_points
from stabilize.motion.tracking.stored_matches import kept_matches, median_residuals, weighted_matches
from stabilize.motion.tracking.tracks import _clean_matches, continue_tracks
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
@pytest.mark.parametrize("still", [0, 10, 200], ids="{} still".format)
def test_levels_are_combined_as_by_numpy(still):
    rng = np.random.default_rng(5)
    points = rng.uniform(0, 600, (300, 2)).astype(np.float32)
    places = points + (np.arange(300) >= still)[:, None] * (4 + rng.normal(0, 0.3, (5, 300, 2)))
    floor2 = rng.exponential(0.3, (5, 300))
    quality = floor2 + rng.exponential(3, floor2.shape), floor2, rng.uniform(0.3, 1, floor2.shape)
    measured = np.dstack([places, *quality]).astype(np.float32)
    np.testing.assert_allclose(*with_and_without(lambda: combine_levels(points, measured)), atol=1e-3)


@built
@pytest.mark.parametrize(("count", "extent"), [(1, 1.0), (12, 1.0), (500, 1.0), (500, 0.1)])
@pytest.mark.parametrize("terms", [0, 17])
def test_the_homography_is_fitted_as_by_numpy(count, extent, terms):
    rng, pixel = np.random.default_rng(6), 1 / 320
    prev = rng.uniform(-extent, extent, (count, 2)) @ (1, 1j)
    next_ = prev * (1.004 + 0.01j) / (1 + 0.003 * prev.real) + 0.02 + rng.normal(0, 0.1 * pixel, (count, 2)) @ (1, 1j)
    next_[2::3] += 0.03j
    matches = WeightedMatches(prev, next_, (rng.uniform(0.05, 0.3, count) * pixel) ** 2, rng.random(count), pixel)

    def fit():
        start = best_similarity(matches, matches.weight, PARAMETERS)
        hats = np.maximum(1 - np.abs((prev.imag + 1) / 2 * (terms - 1) - np.arange(terms)[:, None]), 0)
        return fit_homography(matches, start, PARAMETERS, *((hats, (1.0, 0.5, 0.2)) if terms else ()))

    compiled, plain = with_and_without(fit)
    assert np.abs(compiled.residual[::3]).max() < 0.5 * pixel
    np.testing.assert_allclose(compiled.H_next_prev, plain.H_next_prev, atol=1e-7)
    np.testing.assert_allclose(compiled.residual, plain.residual, atol=1e-7)
    np.testing.assert_allclose(compiled.term, plain.term, atol=1e-7)
    assert (compiled.variance, compiled.spread) == pytest.approx((plain.variance, plain.spread), rel=1e-4, abs=1e-15)
    np.testing.assert_allclose(*with_and_without(lambda: matches.agreement(plain.residual, pixel)), rtol=1e-12)


@built
@pytest.mark.parametrize("count", [1, 9, 300])
def test_the_similarity_with_the_most_votes_is_chosen_as_by_numpy(count):
    rng, pixel = np.random.default_rng(2), 1 / 320
    prev, is_object = rng.uniform(-1, 1, (count, 2)) @ (1, 1j), np.arange(count) % 3 > 0
    next_ = prev * np.where(is_object, 1.02j**0.02, 1) + 0.03 + rng.normal(0, 0.1 * pixel, (count, 2)) @ (1, 1j)
    matches = WeightedMatches(prev, next_, np.full(count, (0.1 * pixel) ** 2), np.ones(count), pixel)
    compiled, plain = with_and_without(lambda: best_similarity(matches, np.where(is_object, -0.2, 1), PARAMETERS))
    np.testing.assert_allclose(compiled, plain, atol=0.3 * pixel)  # Equal votes may round either way.
    assert np.abs(compiled[~is_object]).max() < pixel


def random_tracks(count, weight_max=1.0):
    """Corners in some cells of a 250x130 frame, and matches of which some are absent, outside or not finite."""
    rng, found = np.random.default_rng(count), corners(texture(130, 250), strength_min=0)
    some = np.sort(rng.choice(len(found.cell), count, replace=False))
    found = replace(found, points=found.points[some], cell=found.cell[some], strength=found.strength[some])
    points = (found.points + rng.normal(0, 8, (count, 2))).astype(np.float32)
    weight, error_px = rng.uniform(-0.2, weight_max, count).clip(0), rng.uniform(0, 1.3, count).round(1)
    points[3::20], error_px[5::20] = np.nan, np.inf
    return found, PointMatches(points, np.float32(weight), np.float32(error_px))


@built
@pytest.mark.parametrize("count", [0, 1, 30, 72])
def test_tracks_are_cleaned_continued_and_weighed_as_by_numpy(count):
    (before, raw), (fresh, _) = random_tracks(count), random_tracks(60)
    matches, plain = with_and_without(lambda: _clean_matches(raw, before, PARAMETERS))
    np.testing.assert_equal(astuple(matches), astuple(plain))
    np.testing.assert_equal(*with_and_without(lambda: astuple(continue_tracks(before, matches, fresh))))
    (compiled, cell), (plain, plain_cell) = with_and_without(lambda: weighted_matches(before, matches))
    for ours, expected in zip((*astuple(compiled), cell), (*astuple(plain), plain_cell), strict=True):
        np.testing.assert_allclose(ours, expected, rtol=1e-12)


@built
@pytest.mark.parametrize(("count", "weight_max"), [(0, 1), (50, 1), (900, 1), (900, 0.31)])
def test_matches_are_selected_and_summarised_as_by_numpy(count, weight_max):
    rng, extent, H = np.random.default_rng(1), (1, 0.52), np.array([[1.01, 0, 0.02], [0, 1, 0], [0.01, 0, 1]])
    points = rng.uniform(0, (249, 129), (count, 2)).astype(np.float32)
    found = Corners(points, np.arange(count), np.float32(rng.integers(0, 9, count) / 100), (30, 30), (250, 130))
    weight = np.float32(rng.uniform(0, weight_max, count))
    matches = PointMatches(np.float32(points + rng.normal(0, 3, points.shape)), weight, weight)
    kept, plain = with_and_without(lambda: kept_matches(found, matches, extent))
    for ours, expected in zip(astuple(kept), astuple(plain), strict=True):
        np.testing.assert_allclose(ours, expected, atol=1e-6)
    np.testing.assert_allclose(*with_and_without(lambda: median_residuals(kept, H, extent)), rtol=1e-3)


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
@pytest.mark.parametrize("count", [0, 1, 37])
def test_points_are_transferred_as_by_numpy(count):
    H = np.array([[1.1, 0.2, -3], [-0.1, 0.9, 2], [0.25, 0, 1]]).T.copy().T
    prev, next_ = np.random.default_rng(0).normal(size=(2, count, 4)).astype(np.float32)[..., ::2]
    prev[:1] = -4, 0  # on the horizon
    np.testing.assert_allclose(*with_and_without(lambda: transfer(H, np.stack([prev, next_]))), rtol=1e-12)
    np.testing.assert_allclose(*with_and_without(lambda: errors(H, prev, next_)), rtol=1e-12)


def test_an_unaligned_homography_is_taken():
    """Those of a fresh analysis are fields of packed records."""
    H = np.zeros(1, [("status", np.uint8), ("H", np.float64, (3, 3))])["H"][0]
    H[:] = np.diag([2, 3, 1])
    assert not H.flags.aligned
    np.testing.assert_array_equal(transfer(H, np.ones((1, 2))), [[2, 3]])


@built
@pytest.mark.parametrize("count", [1, 12, 240])
def test_the_largest_group_is_found_as_by_numpy(count):
    rng = np.random.default_rng(3)
    prev, weight = rng.uniform(-1, 1, (count, 2)), rng.uniform(0, 1, count)
    next_ = prev * 1.01 + rng.choice([0.03, -0.02], (count, 1), p=[0.7, 0.3]) + rng.normal(0, 1e-3, prev.shape)
    next_[1::3] = prev[1::3]  # equal shifts
    np.testing.assert_allclose(
        *with_and_without(lambda: _group_motion(prev, next_, weight, PARAMETERS)), atol=1e-4 / count**3
    )


@built
@pytest.mark.parametrize("half_extent", [(1.0, 0.5625), (0.75, 1.0)])
def test_the_mesh_is_fitted_as_by_numpy(half_extent):
    rng = np.random.default_rng(4)
    points = rng.uniform(-1.05, 1.05, (400, 2)) * half_extent  # some lie outside
    residual, trust = 0.005 * np.sin(3 * points[:, ::-1]) + rng.normal(0, 1e-4, points.shape), rng.uniform(0, 1, 400)
    residual[:20] += 0.03
    compiled, plain = with_and_without(lambda: fit_mesh(points, residual, trust, half_extent, 0.012))
    assert np.abs(plain).max() > 0.003
    np.testing.assert_allclose(compiled, plain, atol=1e-7, rtol=1e-3)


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
