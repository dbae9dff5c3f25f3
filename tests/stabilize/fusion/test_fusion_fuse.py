"""How picture and gyroscope log are fused: synthetic motions whose parts are known."""

from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest

from stabilize.core import CameraPath, Motion, MotionModel, PairStatus, Timeline
from stabilize.fusion.camera_path import camera_path
from stabilize.fusion.gyro.rotation_fields import RotationFields, rotation_fields
from stabilize.geometry.grid import node_positions
from stabilize.geometry.smoothing import SIGMA_FRAMES_MAX, gaussian_mean, in_frames
from stabilize.runtime import spool
from stabilize.settings import FuseConfig
from tests.stabilize.fusion.shifting_camera import COLS, FRAMES, GEOMETRY, ROWS, FarLens, log, motion, shake


def fields(shift: np.ndarray, known: np.ndarray | None = None) -> RotationFields:
    """What such a log says, of the pairs (n-1,) that it knows."""
    whole = rotation_fields(log(shift), (ROWS, COLS))
    return whole if known is None else replace(whole, known=known)


def steps(path: CameraPath) -> np.ndarray:
    """The shift of each pair, (n-1, 2)."""
    return np.asarray(path.step[:, 2:])


def fused(picture: Motion, turned: RotationFields | None) -> CameraPath:
    return camera_path(picture, FuseConfig(), turned)


@pytest.mark.parametrize(
    "status", [PairStatus.DARK, PairStatus.BLURRED, PairStatus.TEXTURELESS, PairStatus.NO_CONSENSUS]
)
def test_an_unmeasured_pair_follows_the_log(status: PairStatus) -> None:
    turned = shake(np.random.default_rng(1))
    path = fused(motion(np.zeros_like(turned), status), fields(turned))
    np.testing.assert_allclose(steps(path), turned, atol=1e-6)


def test_a_gap_of_the_log_follows_the_picture() -> None:
    turned = shake(np.random.default_rng(2))
    known = np.ones(FRAMES - 1, bool)
    known[30:50] = False
    wrong = turned.copy()
    wrong[30:50] = 0.3  # values in a gap mean nothing
    path = fused(motion(turned), fields(wrong, known))
    np.testing.assert_allclose(steps(path), turned, atol=1e-6)


@pytest.mark.parametrize("size", [0.002, 0.02, 0.2])
def test_a_reliable_image_overrules_the_log(size: float) -> None:
    """By parallax or by an error of the log, of any size."""
    rng = np.random.default_rng(3)
    turned, other = shake(rng), shake(rng, size)
    np.testing.assert_allclose(steps(fused(motion(turned + other), fields(turned))), turned + other, atol=0.02 / 320)


@pytest.mark.parametrize("doubt", ["little support", "faint", "blurred"])
def test_an_uncertain_image_yields_its_noise_to_the_log_and_keeps_its_parallax(doubt: str) -> None:
    rng, weak = np.random.default_rng(5), slice(30, 60)
    turned, noise = shake(rng), np.zeros((FRAMES - 1, 2))
    noise[weak] = rng.normal(0, 0.003, (30, 2))
    sway = 0.01 * np.sin(2 * np.pi * 0.5 * np.arange(FRAMES - 1) / 30)[:, None] * np.ones(2)
    picture = replace(motion(turned + sway + noise), sharpness=np.ones(FRAMES, np.float32))
    picture.coverage[weak] = {"little support": 0.04, "faint": 0.4, "blurred": 0.4}[doubt]
    picture.status[weak] = PairStatus.FAINT if doubt == "faint" else PairStatus.OK
    picture.sharpness[weak] = 0.15 if doubt == "blurred" else 1
    left = (steps(fused(picture, fields(turned))) - turned - sway)[weak]
    assert np.diff(left, axis=0).std() < 0.45 * np.diff(noise[weak], axis=0).std()
    assert np.sqrt(np.mean(left**2)) < 0.7 * noise[weak].std()


def test_the_log_decides_the_part_of_a_frame_that_has_no_matches() -> None:
    """There the image's homography is extrapolated, and its noise would bend the output."""
    rng = np.random.default_rng(4)
    turned = shake(rng)
    picture = replace(motion(turned, coverage=0.25), match_residual=np.zeros((FRAMES - 1, 6, 8, 2), np.float16))
    picture.match_residual[:, :, 3:] = np.nan
    picture.mesh[:, :, 11:] = rng.normal(0, 0.003, (FRAMES - 1, 1, 1, 2))
    with_log, without = (np.diff(fused(picture, one).wobble.astype(float), 2, axis=0) for one in (fields(turned), None))
    assert with_log.std() < 0.3 * without.std()


def test_no_shutter_is_corrected_where_the_log_has_a_gap() -> None:
    rng = np.random.default_rng(12)
    turned, gap = shake(rng), slice(30, 50)
    lag = np.zeros((FRAMES, 2))
    lag[gap] = 0.05
    camera = log(turned, lag)
    camera.known[gap] = False
    assert np.abs(fused(motion(turned), rotation_fields(camera, (ROWS, COLS))).wobble).max() < 1e-4


def test_the_shutter_goes_into_the_wobble_and_not_into_the_path() -> None:
    """A frame whose rows lag appears bent. The log says how, so none of it stays in the steps."""
    rng = np.random.default_rng(6)
    turned, last_line = shake(rng, 0.01), rng.normal(0, 0.005, (FRAMES, 2))
    lag = np.linspace(-1, 1, ROWS)[None, :, None, None] * last_line[:, None, None]
    bent = motion(turned)
    half_height = 9 / 16
    height = np.linspace(-1, 1, ROWS)[:, None] / (1 + last_line[:-1, 1] / half_height)  # of the nodes, when rectified
    later_lag = (height + turned[:, 1] / half_height)[..., None] * last_line[1:]
    bent.mesh[:] = (later_lag - height[..., None] * last_line[:-1]).swapaxes(0, 1)[:, :, None]
    path = fused(bent, rotation_fields(log(turned, last_line), (ROWS, COLS)))
    np.testing.assert_allclose(steps(path), turned, atol=3e-4)
    np.testing.assert_allclose(path.wobble, np.broadcast_to(lag, path.wobble.shape), atol=2e-3)


class NarrowLens(FarLens):
    """It has no rays in the corners of the frame."""

    def rays(self, points: np.ndarray) -> np.ndarray:
        return np.where(np.linalg.norm(points, axis=-1, keepdims=True) < 0.95, super().rays(points), np.nan)

    def points(self, rays: np.ndarray) -> np.ndarray:
        points = super().points(rays)
        return np.where(np.linalg.norm(points, axis=-1, keepdims=True) < 0.95, points, np.nan)


def test_the_log_of_a_lens_without_rays_in_its_corners_is_used_all_the_same() -> None:
    rng = np.random.default_rng(11)
    turned, lag = shake(rng), rng.normal(0, 0.005, (FRAMES, 2))
    whole = log(turned, lag)
    nothing = motion(np.zeros_like(turned), PairStatus.DARK)
    expected, path = (
        fused(nothing, rotation_fields(camera, (ROWS, COLS))) for camera in (whole, replace(whole, lens=NarrowLens()))
    )
    np.testing.assert_allclose(steps(path), turned, atol=1e-3)
    np.testing.assert_allclose(path.wobble, expected.wobble, atol=5e-3)


@pytest.mark.slow
def test_a_long_video_is_fused_in_parts_as_if_in_one(monkeypatch: pytest.MonkeyPatch) -> None:
    """Chunks leave no seams: whatever depends on neighbouring frames reaches across them."""
    rng = np.random.default_rng(7)
    turned = rng.normal(0, 0.02, (400, 2))
    picture, far = motion(turned + rng.normal(0, 0.004, turned.shape)), fields(turned)
    picture.mesh[:] = rng.normal(0, 1e-3, picture.mesh.shape)
    picture.coverage[:] = rng.uniform(0, 0.5, 400)
    picture.status[rng.random(400) < 0.3] = PairStatus.FAINT
    picture.status[200] = PairStatus.CUT
    whole = fused(picture, far)
    monkeypatch.setattr(spool, "CHUNK_FRAMES", 32)
    parts = fused(picture, far)
    np.testing.assert_allclose(parts.step, whole.step, atol=1e-6)
    np.testing.assert_allclose(parts.wobble, whole.wobble, atol=1e-4)


def _with_local_motion(rng: np.random.Generator) -> Motion:
    picture = motion(shake(rng))
    picture.mesh[:] = rng.normal(0, 1e-3, picture.mesh.shape)
    return picture


@pytest.mark.slow_after_first
@pytest.mark.parametrize("time_base", [Fraction(1, 2**31), Fraction(1, 10**9), Fraction(2**31)], ids=str)
@pytest.mark.parametrize("widest", [1, 10**9])
def test_any_valid_clock_has_a_camera_path(time_base: Fraction, widest: int) -> None:
    """RuntimeWarnings are errors in all tests; windows are no longer than the longest that a film can need."""
    rng = np.random.default_rng(8)
    steps = np.exp(rng.uniform(0, np.log(widest), FRAMES - 1)).astype(np.int64) + 1
    picture = replace(_with_local_motion(rng), timeline=Timeline(np.concatenate([[0], np.cumsum(steps)]), time_base))
    path = fused(picture, fields(shake(rng)))
    assert np.isfinite(path.step).all() and np.abs(path.wobble).max() <= FuseConfig().wobble_limit * 1.01


def test_a_clock_that_runs_too_fast_is_read_as_30_frames_per_second() -> None:
    picture = _with_local_motion(np.random.default_rng(9))
    fast = replace(picture, timeline=Timeline(picture.timeline.pts, Fraction(1, 10**9)))
    np.testing.assert_array_equal(fused(fast, None).wobble, fused(picture, None).wobble)


def test_a_kernel_is_of_bounded_length() -> None:
    assert in_frames(0.3, 1 / 30) == pytest.approx(9)
    assert in_frames(5.0, 1e-9) == SIGMA_FRAMES_MAX
    ramp = np.arange(50.0)[:, None]
    mean = gaussian_mean(ramp, in_frames(5.0, 1e-9))
    np.testing.assert_allclose(mean, 24.5, atol=0.5)  # of both end values, repeated


def test_a_step_that_no_camera_can_make_is_bridged() -> None:
    """A mesh or a log that moves every point to the centre is invalid: the path is interpolated there."""
    rng = np.random.default_rng(10)
    nodes = node_positions(ROWS, COLS, GEOMETRY.half_extent)
    collapsed = _with_local_motion(rng)
    collapsed.H_next_prev[:, :2, 2] = [0.01, 0]
    collapsed.mesh[40] = -nodes
    path = fused(collapsed, None)
    np.testing.assert_allclose(path.step[40], [1, 0, 0.01, 0], atol=2e-3)
    jumping = log(shake(rng))
    jumping.orientation[41] += 0.1  # rad: a hundred units
    jumping.line_turn[42] += 0.1
    path = fused(motion(shake(rng)), rotation_fields(jumping, (ROWS, COLS)))
    np.testing.assert_allclose(path.step[40:42, :2], [[1, 0], [1, 0]], atol=1e-3)
    assert np.abs(path.step).max() < 2 and np.abs(path.wobble).max() < 4


def test_a_tripod_rests_where_a_pan_would_be_continued() -> None:
    pan = motion(np.tile([0.01, 0], (FRAMES - 1, 1)))
    pan.status[40:54], pan.model[40:54] = PairStatus.TEXTURELESS, MotionModel.NONE
    continued, resting = (camera_path(pan, FuseConfig(), tripod=one).step[40:54, 2] for one in (False, True))
    assert continued == pytest.approx(0.01)
    assert resting == pytest.approx(0)
