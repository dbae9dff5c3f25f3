"""The contract of the stage: one motion and one error per pair, with or without a log, for every solver."""

from dataclasses import replace

import numpy as np
import pytest

import stabilize
from stabilize.core import MotionModel, PairStatus, Timeline
from stabilize.errors import UsageError
from stabilize.fusion.camera_path import camera_path
from stabilize.fusion.gyro.rotation_fields import rotation_fields
from stabilize.path.solvers import SOLVERS, TaskSolver
from stabilize.settings import FuseConfig
from tests.stabilize.fusion.shifting_camera import COLS, ROWS, log, motion

PAIRS, PX = 120, 1 / 320
DUPLICATE = np.arange(PAIRS) % 6 == 3
DARK = np.isin(np.arange(PAIRS), [22, 23, 24, 94, 95, 96])
NOISE = 1.0 * PX


@pytest.fixture(scope="module")
def true_shift():
    """A sway, in a video that repeats every fifth frame."""
    phase = np.cumsum(~DUPLICATE)[:, None] * (0.21, 0.33)
    return 4 * PX * np.sin(phase) * ~DUPLICATE[:, None]


@pytest.fixture(scope="module")
def noisy(true_shift):
    """That sway as a poor image measures it, with two dark gaps."""
    is_noisy = ~DUPLICATE & ~DARK
    noise = np.random.default_rng(0).normal(0, NOISE / np.sqrt(2), (PAIRS, 2))
    measured = motion((true_shift + noise) * is_noisy[:, None])
    return replace(
        measured,
        status=np.where(DARK, PairStatus.DARK, measured.status).astype(np.uint8),
        model=np.where(DARK, MotionModel.NONE, measured.model).astype(np.uint8),
        error=(NOISE * is_noisy).astype(np.float32),
        residual=np.full(PAIRS, 0.5 * PX, np.float32),
        duplicate=DUPLICATE.astype(np.float32),
    )


def log_until(true_shift, frame):
    capture_s = np.append(0, np.cumsum(~DUPLICATE)) / 25
    return replace(log(true_shift), capture_s=capture_s, known=np.arange(PAIRS + 1) < frame)


def fuse(measured, rotation):
    fields = None if rotation is None else rotation_fields(rotation, (ROWS, COLS))
    return camera_path(measured, FuseConfig(), fields)


def rms(differences):
    return np.sqrt(np.mean(np.sum(differences**2, axis=1)))


def test_beyond_the_end_of_a_log_the_motion_and_its_error_are_those_without_a_log(noisy, true_shift):
    without, half = fuse(noisy, None), fuse(noisy, log_until(true_shift, 60))
    np.testing.assert_array_equal(half.error[60:], without.error[60:])
    assert rms(half.step[60:, 2:] - true_shift[60:]) <= 1.02 * rms(without.step[60:, 2:] - true_shift[60:])
    np.testing.assert_allclose(half.step[104:], without.step[104:], atol=0.01 * PX)


def test_a_log_lowers_both_the_stated_and_the_true_error(noisy, true_shift):
    without, with_log = fuse(noisy, None), fuse(noisy, log_until(true_shift, PAIRS + 1))
    assert np.isinf(without.error[DARK]).all()
    assert (with_log.error[~DUPLICATE] < without.error[~DUPLICATE]).all()
    true_error = rms((with_log.step[:, 2:] - true_shift)[~DUPLICATE])
    assert true_error < 0.6 * rms((without.step[:, 2:] - true_shift)[~DUPLICATE])
    # With a log, the stated error is that of the shake. A change between two pairs has the errors of both.
    shake_error = rms(np.diff((with_log.step[:, 2:] - true_shift)[~DUPLICATE], axis=0)) / np.sqrt(2)
    assert shake_error / 2 < np.median(with_log.error[~DUPLICATE]) < 2 * shake_error


def test_a_duplicate_does_not_slow_the_uncertain_steps_beside_it(noisy):
    frozen = camera_path(noisy, FuseConfig(), hold_duplicates=True)
    np.testing.assert_allclose(fuse(noisy, None).step, frozen.step, atol=0.01 * PX)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "group, change",
    [
        ("gaps", {"pan_sigma_s": 0.05}),
        ("blend", {"parallax_memory_s": 0.1}),
        ("uncertainty", {"local_error_ratio": 0.1}),
    ],
)
def test_parameters_of_solve_reach_fusion_and_the_solver(noisy, true_shift, group, change, monkeypatch):
    def capture(task):
        raise InterruptedError(task)

    monkeypatch.setitem(SOLVERS, "test.capture", TaskSolver(capture))
    default, rotation = stabilize.Parameters(), log_until(true_shift, 60)
    fusion = replace(default.fusion, **{group: replace(getattr(default.fusion, group), **change)})
    with pytest.raises(InterruptedError) as caught:
        stabilize.solve(noisy, gyro=rotation, solver="test.capture", parameters=replace(default, fusion=fusion))
    [task] = caught.value.args
    assert task.parameters is default.path
    assert np.abs(task.camera.step - fuse(noisy, rotation).step).max() > 0.01 * PX


def pass_through(camera, rotation, correction, config, progress):
    assert len(camera.timeline) == PAIRS + 1, "a released plug-in gets every frame"
    return SOLVERS["least-squares"](replace(camera), rotation, correction, config, progress)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "plugin, options",
    [
        (pass_through, {}),
        (pass_through, {"tripod": True}),
        (TaskSolver(SOLVERS["least-squares"].solve), {}),
    ],
)
def test_a_plugin_that_calls_the_default_solver_gives_its_path(noisy, plugin, options, monkeypatch):
    monkeypatch.setitem(SOLVERS, "test.through", plugin)
    default, through = stabilize.solve(noisy, **options), stabilize.solve(noisy, solver="test.through", **options)
    np.testing.assert_array_equal(through.crop_pose, default.crop_pose)
    np.testing.assert_array_equal(through.camera.wobble, default.camera.wobble)


def test_a_solver_called_by_a_plugin_gets_what_applies_to_the_camera_that_it_is_given(noisy, monkeypatch):
    tasks = []
    record = TaskSolver(tasks.append)

    def plugin(camera, *rest):
        timeline = Timeline(camera.timeline.pts[:10], camera.timeline.time_base)
        record(camera, *rest)
        shortened = {name: getattr(camera, name)[:9] for name in ("step", "error")}
        record(replace(camera, timeline=timeline, wobble=camera.wobble[:10], shots=(slice(0, 10),), **shortened), *rest)
        raise InterruptedError

    monkeypatch.setitem(SOLVERS, "test.record", plugin)
    with pytest.raises(InterruptedError):
        stabilize.solve(noisy, solver="test.record")
    record(tasks[0].camera, None, None, tasks[0].config, None)
    whole, shortened, afterwards = tasks
    assert len(whole.error) == len(whole.jitter) == len(whole.flow()) == PAIRS
    assert len(shortened.error) == 9
    assert shortened.jitter is shortened.flow is afterwards.jitter is None


def test_wrong_arguments_and_results_are_named(noisy, monkeypatch):
    monkeypatch.setitem(SOLVERS, "test.nothing", lambda *_: None)
    with pytest.raises(UsageError, match=r"test\.nothing"):
        stabilize.solve(noisy, solver="test.nothing")
    with pytest.raises(TypeError, match="PathParameters"):
        stabilize.solve(noisy, parameters=stabilize.Parameters().path)
    with pytest.raises(TypeError, match="gyro_rotation"):
        stabilize.solve(noisy, gyro="log.csv")
