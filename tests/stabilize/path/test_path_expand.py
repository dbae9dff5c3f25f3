"""Outputs that are larger than the frame: every frame is seen whole, and no more room is made than that takes."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize.errors import UsageError
from stabilize.fusion.gyro.lens import UnitFrameLens
from stabilize.geometry.lens_correction import correct_lens
from stabilize.gyro.lens import Lens
from stabilize.path.similarity import SimilarityPath
from stabilize.path.solvers import SOLVERS
from stabilize.settings import PathConfig
from tests.stabilize.path.shaking_camera import HD, camera_of, field_of_frame, shaky_steps

EXPAND = PathConfig(frame="expand")


def cuts(path: SimilarityPath) -> float:
    """How deep an edge of the output runs inside of a frame, source px; negative where none does."""
    deepest = -np.inf
    for index in range(len(path.crop_pose)):
        field = field_of_frame(path, index).astype(float)
        for edge in (field[0], field[-1], field[:, 0], field[:, -1]):
            at = np.linspace(0, len(edge) - 1, 2000)
            points = np.stack([np.interp(at, np.arange(len(edge)), edge[:, k]) for k in (0, 1)], axis=1)
            depth = np.array([320, 180]) - np.abs(points - [319.5, 179.5])
            deepest = max(deepest, float(depth.min(axis=1).max()))
    return deepest


@pytest.mark.slow
@pytest.mark.parametrize("wobble", [0.0, 0.01])
def test_all_frames_are_seen_whole_in_the_smallest_output(wobble: float) -> None:
    path = SOLVERS["least-squares"](camera_of(shaky_steps(80, 4, 0.05, 0.02), wobble), None, None, EXPAND, None)
    assert isinstance(path, SimilarityPath) and path.border == "fill"
    assert cuts(path) < 0.3
    x, y = path.margin
    assert x % 2 == y % 2 == 0
    filled = path.filled.mean() if wobble else path.filled  # A wobble enlarges some frames and shrinks others.
    np.testing.assert_allclose(filled, 1 - 640 * 360 / ((640 + 2 * x) * (360 + 2 * y)), atol=0.002)
    for smaller in ((x - 4, y), (x, y - 4)):
        assert cuts(replace(path, margin=smaller)) > 1


def test_the_larger_output_shows_the_same_in_its_middle() -> None:
    camera = camera_of(shaky_steps(40, 4, 0.05, 0.02))
    larger = SOLVERS["least-squares"](camera, None, None, EXPAND, None)
    assert isinstance(larger, SimilarityPath)
    same = replace(larger, margin=(0, 0))
    x, y = larger.margin
    for index in (0, 17, 39):
        field, inner = field_of_frame(larger, index), field_of_frame(same, index)
        along = (inner[0, -1] - inner[0, 0]) / 640, (inner[-1, 0] - inner[0, 0]) / 360
        np.testing.assert_allclose(field[0, 0], inner[0, 0] - x * along[0] - y * along[1], atol=1e-3)
        np.testing.assert_allclose(field[-1, -1], inner[-1, -1] + x * along[0] + y * along[1], atol=1e-3)


def test_the_output_is_at_most_twice_as_large() -> None:
    camera = camera_of(shaky_steps(60, 4, 0.5, 0.2))
    path = SOLVERS["least-squares"](camera, None, None, replace(EXPAND, max_fill=0.5), None)
    assert path.margin == (320, 180)


def test_a_corrected_lens_is_seen_whole_too() -> None:
    K = np.array([[500.0, 0, 319.5], [0, 500, 179.5], [0, 0, 1]])
    lens = UnitFrameLens(Lens(640, 360, K, "polynomial", (-0.1, 0.01, 0, 0)), HD.half_long_px)
    still = np.tile([1.0, 0, 0, 0], (10, 1))
    correction = correct_lens(lens, HD, 1.0)
    path = SOLVERS["least-squares"](camera_of(still[1:]), None, correction, EXPAND, None)
    assert isinstance(path, SimilarityPath)
    assert min(path.margin) > 0 and cuts(path) < 0.3


def test_a_still_camera_needs_no_margin() -> None:
    path = SOLVERS["least-squares"](camera_of(np.tile([1.0, 0, 0, 0], (9, 1))), None, None, EXPAND, None)
    assert path.margin == (0, 0)


def test_the_border_suits_the_size() -> None:
    assert PathConfig().output_border == "crop"
    assert EXPAND.output_border == "fill"
    assert replace(EXPAND, border="black").output_border == "black"
    for contradiction in (replace(EXPAND, border="crop"), replace(EXPAND, solver="rotation")):
        with pytest.raises(UsageError, match="--frame expand"):
            _ = contradiction.output_border
