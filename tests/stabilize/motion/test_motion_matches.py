"""The bookkeeping of matches, the mesh and the row term, against plain loops and known motion."""

import numpy as np
import pytest

from stabilize.core import MATCH_PARTS
from stabilize.geometry.grid import node_positions, sample
from stabilize.motion.fitting.homography import WeightedMatches, best_similarity, fit_homography
from stabilize.motion.fitting.mesh import fit_mesh
from stabilize.motion.fitting.models import transfer
from stabilize.motion.observation import PairMatches
from stabilize.motion.parameters import PARAMETERS
from stabilize.motion.sources import PointMatches
from stabilize.motion.tracking.corners import Corners
from stabilize.motion.tracking.stored_matches import KEPT_MAX, kept_matches, median_residuals
from stabilize.motion.tracking.tracks import continue_tracks

SIZE, EXTENT, PIXEL = (240, 120), (1.0, 0.5), 1 / 320


def random_corners(count):
    rng = np.random.default_rng(count)
    points = rng.uniform(5, np.subtract(SIZE, 6), (count, 2)).astype(np.float32)
    return Corners(points, np.arange(count), rng.random(count, np.float32), (6, 12), SIZE)


def parts_of(points):
    """Return the row and the column (k, 2) of the part of each point in units."""
    return ((points / EXTENT + 1)[:, ::-1] / 2 * MATCH_PARTS).astype(int)


@pytest.mark.parametrize("count", [0, 1, 72])
def test_the_most_precise_match_in_a_cell_continues_its_track(count):
    before, rng = random_corners(count), np.random.default_rng(0)
    weight, error_px = np.float32(rng.random(count) > 0.2), np.float32(rng.choice([0.1, 0.2, 0.3, 9], count))
    found = continue_tracks(before, PointMatches(before.points, weight, error_px), random_corners(0))
    expected = {}
    for index in np.argsort(error_px, kind="stable"):
        if weight[index] and error_px[index] < 9:
            expected.setdefault(int(before.points[index] // 20 @ (1, 12)), index)
    assert found.origin is not None
    assert {cell: found.origin[cell] for cell in found.cell} == expected
    np.testing.assert_array_equal(found.points, before.points[found.origin[found.cell]])


@pytest.mark.parametrize("count", [0, 50, 900])
def test_the_strongest_matches_of_each_part_are_kept(count):
    corners, ones = random_corners(count), np.ones(count, np.float32)
    kept = kept_matches(corners, PointMatches(corners.points + np.float32([3, -3]), ones, ones), EXTENT)
    parts, expected = parts_of((corners.points / SIZE * 2 - 1) * EXTENT), []
    for part in np.ndindex(MATCH_PARTS):
        members = np.flatnonzero((parts == part).all(axis=1))
        expected += sorted(members, key=lambda index: -corners.strength[index])[: KEPT_MAX // np.prod(MATCH_PARTS)]
    np.testing.assert_allclose(kept.prev_unit, corners.to_unit(corners.points)[sorted(expected)], atol=1e-6)
    np.testing.assert_allclose(kept.next_unit, kept.prev_unit + np.array([0.025, -0.025]), atol=1e-6)


@pytest.mark.parametrize("count", [0, 9, 240])
def test_each_part_gets_the_median_of_its_residuals(count):
    rng, H = np.random.default_rng(0), np.array([[1.01, 0, 0.02], [0, 1, 0], [0.01, 0, 1]])
    prev, residual = rng.uniform(-1, 1, (count, 2)) * EXTENT, rng.standard_cauchy((count, 2)) / 10
    matches = PairMatches(np.float32(prev), np.float32(transfer(H, prev) + residual), np.ones(count, np.float32))
    medians = median_residuals(matches, H, EXTENT)
    for part in np.ndindex(MATCH_PARTS):
        members = np.sort(residual[(parts_of(prev) == part).all(axis=1)], axis=0)
        expected = members[len(members) // 2] if len(members) else np.nan
        np.testing.assert_allclose(medians[part], expected, rtol=1e-3, atol=1e-6)


@pytest.mark.parametrize("count", [1, 9, 300])
def test_negative_votes_reject_the_motion_of_the_majority(count):
    prev, is_object = np.random.default_rng(2).uniform(-1, 1, (count, 2)) @ (1, 1j), np.arange(count) % 3 > 0
    next_ = prev * np.where(is_object, 1.02j**0.02, 1) + 0.03
    matches = WeightedMatches(prev, next_, np.full(count, (0.1 * PIXEL) ** 2), np.ones(count), PIXEL)
    residual = best_similarity(matches, np.where(is_object, -0.2, 1), PARAMETERS)
    assert np.abs(residual[~is_object]).max() < 0.1 * PIXEL


def test_basis_functions_are_fitted_along_with_the_homography():
    prev, term = np.random.default_rng(6).uniform(-1, 1, (500, 2)) @ (1, 1j), np.array([1 - 2j, 0.5j]) * PIXEL
    basis = np.array([np.sin(9 * prev.imag), np.cos(14 * prev.imag)])
    next_ = prev * (1.004 + 0.01j) + 0.02 + term @ basis
    matches = WeightedMatches(prev, next_, np.full(500, (0.1 * PIXEL) ** 2), np.ones(500), PIXEL)
    fit = fit_homography(matches, term @ basis, PARAMETERS, basis, (4.0, 2.0, 1.0))
    np.testing.assert_allclose(fit.term, term, atol=0.05 * PIXEL)
    np.testing.assert_allclose(fit.H_next_prev, [[1.004, -0.01, 0.02], [0.01, 1.004, 0], [0, 0, 1]], atol=1e-4)


@pytest.mark.parametrize("half_extent", [(1.0, 0.5625), (0.75, 1.0)])
def test_the_mesh_follows_smooth_motion_and_not_its_outliers(half_extent):
    points = np.random.default_rng(4).uniform(-1, 1, (2000, 2)) * half_extent
    motion = 0.005 * np.sin(2 * points[:, ::-1])
    mesh = fit_mesh(points, motion + 0.05 * (np.arange(2000) < 200)[:, None], np.ones(2000), half_extent, 0.012)
    assert np.abs(sample(mesh[None], points, half_extent)[0] - motion).mean() < 3e-4


def test_each_grid_is_sampled_at_its_own_points_and_clamped_at_its_edges():
    points, gain = np.random.default_rng(0).uniform(-1.2, 1.2, (3, 50, 2)), np.array([1.0, -2, 3])[:, None, None]
    sampled = sample(node_positions(4, 7, EXTENT) * gain[..., None], points, EXTENT)
    np.testing.assert_allclose(sampled, gain * points.clip(np.negative(EXTENT), EXTENT), atol=1e-12)


def test_an_unaligned_homography_is_taken():
    """Those of a fresh analysis are fields of packed records."""
    H = np.zeros(1, [("status", np.uint8), ("H", np.float64, (3, 3))])["H"][0]
    H[:] = np.diag([2, 3, 1])
    assert not H.flags.aligned
    np.testing.assert_array_equal(transfer(H, np.ones((1, 2))), [[2, 3]])
