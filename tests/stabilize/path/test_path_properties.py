"""Properties of every path: it is finite, inside the frame and reproducible.

A camera that is mirrored, rotated or reversed in time has the mirrored, rotated or reversed path.
"""

from dataclasses import dataclass, replace
from fractions import Fraction

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from scipy.ndimage import gaussian_filter

from stabilize.core import CameraPath, FrameGeometry, Timeline
from stabilize.errors import SolveError
from stabilize.geometry.similarity import compose, inverse, to_complex, to_real
from stabilize.path.crop_solver.solve import solve_path
from stabilize.settings import PathConfig
from tests.stabilize.path.shaking_camera import overshoot

WIDE, SQUARE = FrameGeometry(640, 360), FrameGeometry(360, 360)
NODES = (7, 9)
TOLERANCE_UNITS = 2e-3  # a thousandth of the width


@dataclass(frozen=True)
class Take:
    """A camera path as hypothesis draws it."""

    frames: int
    seed: int
    shake: float
    wobble: float
    cut: int | None
    rolls: bool = True
    """Whether it rolls and zooms as well as shifts."""

    def camera(self, geometry: FrameGeometry = WIDE) -> CameraPath:
        """It walks steadily and shakes on the way; its wobble is smooth over the frame."""
        rng = np.random.default_rng(self.seed)
        n = self.frames
        walked = np.arange(n) / 100
        roll = rng.normal(0, self.shake / 3, n) + walked * rng.normal(0, 0.2)
        scale = np.exp(rng.normal(0, self.shake / 10, n))
        place = rng.normal(0, self.shake, (n, 2)) + np.outer(walked, rng.normal(0, 0.3, 2))
        turn = scale * np.exp(1j * roll) if self.rolls else np.ones(n, complex)
        pose = np.stack([turn, place @ [1, 1j]], axis=1)
        step = to_real(compose(inverse(pose[1:]), pose[:-1]))
        rough = rng.normal(0, 4 * self.wobble, (n, *NODES, 2))
        wobble = gaussian_filter(rough, (0, 1.5, 1.5, 0), mode="nearest").clip(-0.03, 0.03).astype(np.float16)
        cut = None if self.cut is None or not 0 < self.cut < n else self.cut
        shots = (slice(0, n),) if cut is None else (slice(0, cut), slice(cut, n))
        timeline = Timeline(np.arange(n, dtype=np.int64), Fraction(1, 30))
        return CameraPath(timeline, geometry, step, wobble, shots)


def takes(frames_max: int, shake_max: float, **fixed: object) -> st.SearchStrategy[Take]:
    parts = {
        "frames": st.integers(1, frames_max),
        "seed": st.integers(0, 2**32 - 1),
        "shake": st.floats(0, shake_max),
        "wobble": st.sampled_from([0.0, 0.002, 0.006]),
        "cut": st.none() | st.integers(1, frames_max - 1),
    }
    return st.builds(Take, **(parts | {name: st.just(value) for name, value in fixed.items()}))


CONFIGS = st.builds(
    PathConfig,
    smoothness_s=st.floats(0.05, 10),
    max_crop=st.floats(0, 0.5),
    zoom=st.sampled_from(["dynamic", "static"]),
    tripod=st.booleans(),
)


@pytest.mark.slow
@settings(max_examples=15, deadline=None, derandomize=True)
@given(takes(100, 0.3), CONFIGS)
def test_a_path_is_finite_inside_and_reproducible(take: Take, config: PathConfig) -> None:
    camera = take.camera()
    try:
        path = solve_path(camera, config)
    except SolveError:
        return  # the wobble leaves no room
    assert np.isfinite(path.crop_pose).all()
    np.testing.assert_array_equal(solve_path(camera, config).crop_pose, path.crop_pose)
    whole = slice(0, take.frames)
    assert (overshoot(path.camera, path.crop_pose, whole) <= 1e-9).all()


def _poses(camera: CameraPath, config: PathConfig) -> np.ndarray:
    return solve_path(camera, config).crop_pose


SMOOTH = st.builds(PathConfig, smoothness_s=st.floats(0.2, 2))
MIRROR = np.array([1.0, -1, -1, 1])  # of x: roll and shift along x change their signs


@pytest.mark.slow
@settings(max_examples=10, deadline=None, derandomize=True)
@given(takes(120, 0.05, wobble=0.002), SMOOTH)
def test_a_mirrored_camera_has_the_mirrored_path(take: Take, config: PathConfig) -> None:
    camera = take.camera()
    wobble = np.ascontiguousarray(camera.wobble[:, :, ::-1] * np.array([-1, 1], np.float16))
    mirrored = replace(camera, step=camera.step * MIRROR, wobble=wobble)
    np.testing.assert_allclose(_poses(mirrored, config), _poses(camera, config) * MIRROR, atol=TOLERANCE_UNITS)


@settings(max_examples=10, deadline=None, derandomize=True)
@given(takes(120, 0.05, wobble=0.002), SMOOTH)
@pytest.mark.exhaustive
def test_a_rotated_camera_has_the_rotated_path(take: Take, config: PathConfig) -> None:
    """By a quarter turn: x goes to y, and y to -x."""
    camera = take.camera(SQUARE)

    def rotated(poses: np.ndarray) -> np.ndarray:
        return np.column_stack([poses[:, :2], -poses[:, 3], poses[:, 2]])

    rotated_wobble = np.rot90(camera.wobble, -1, axes=(1, 2))
    wobble = np.ascontiguousarray(np.stack([-rotated_wobble[..., 1], rotated_wobble[..., 0]], axis=-1))
    poses = _poses(replace(camera, step=rotated(camera.step), wobble=wobble), config)
    np.testing.assert_allclose(poses, rotated(_poses(camera, config)), atol=TOLERANCE_UNITS)


def _error_of_reversed_path(take: Take, config: PathConfig) -> float:
    """The largest difference of a pose from that of the reversed video, units."""
    camera = take.camera()
    step = to_real(inverse(to_complex(camera.step)))[::-1]
    reverse = replace(camera, step=np.ascontiguousarray(step), wobble=np.ascontiguousarray(camera.wobble[::-1]))
    return float(np.abs(_poses(reverse, config)[::-1] - _poses(camera, config)).max())


@pytest.mark.slow
@settings(max_examples=10, deadline=None, derandomize=True)
@given(takes(120, 0.05, wobble=0.002, cut=None, rolls=False), SMOOTH)
def test_a_reversed_video_has_the_reversed_path(take: Take, config: PathConfig) -> None:
    assert _error_of_reversed_path(take, config) < TOLERANCE_UNITS


@settings(max_examples=10, deadline=None, derandomize=True)
@given(takes(120, 0.05, wobble=0.002, cut=None), SMOOTH)
@pytest.mark.exhaustive
def test_a_reversed_video_with_roll_has_the_reversed_path(take: Take, config: PathConfig) -> None:
    assert _error_of_reversed_path(take, config) < TOLERANCE_UNITS
