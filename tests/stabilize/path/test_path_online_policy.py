"""The online solver's trained policy: its symmetry, what it gains, and its agreement with training and export."""

import numpy as np
import pytest
from scipy.ndimage import gaussian_filter1d

from stabilize.cli.boundary import run_process
from stabilize.path.online.policy import SAMPLE_TIMES_S, STATE_SIZE, Observation, advise, bundled_weights
from tests.stabilize.path.online_solving import FPS, PX, along_x, solved


def walking_pan(seed, fps=FPS, seconds=5):
    """Return the positions (n, 3) of a camera that swings from side to side, with footsteps and tremor."""
    rng, time_s = np.random.default_rng(seed), np.arange(seconds * fps) / fps
    hz = np.exp(rng.uniform(np.log(0.7), np.log(7), (12, 3)))
    shake = (np.sin(2 * np.pi * hz * time_s[:, None, None] + rng.uniform(0, 7, hz.shape)) / hz).sum(axis=1)
    return along_x(0.6 * np.sin(1.3 * time_s + seed)) + shake * (0.008, 0.008, 0.003)


def vibration(position, fps=FPS):
    inner = slice(fps // 3, -fps // 3)
    return np.linalg.norm((position - gaussian_filter1d(position, 0.1 * fps, axis=0))[inner].std(axis=0))


@pytest.mark.parametrize("mirror", [(-1, 1, -1), (1, -1, -1)])
def test_mirrored_motion_gets_the_mirrored_crop(mirror):
    position = walking_pan(0, seconds=1)
    direct, mirrored = (solved(one, 3, zoom="static")[1] for one in (position, position * mirror))
    np.testing.assert_allclose(mirrored, direct * mirror, atol=1e-9)


def test_a_still_camera_gets_a_centred_crop():
    assert not solved(np.zeros((20, 3)), 3, zoom="static")[0].crop_pose[:, 1:].any()


@pytest.mark.slow
def test_each_added_frame_of_look_ahead_lowers_the_acceleration():
    positions = [walking_pan(seed) for seed in range(4)]

    def acceleration(look_ahead):
        outputs = (solved(position, look_ahead, zoom="static")[1] for position in positions)
        return np.mean([np.log(np.linalg.norm(np.diff(output, 2, axis=0))) for output in outputs])

    assert (np.diff([acceleration(look_ahead) for look_ahead in range(1, 11)]) < 0).all()


@pytest.mark.slow
def test_without_look_ahead_a_pan_keeps_room_for_the_tremor():
    position = walking_pan(1) - along_x(0.6 * np.sin(1.3 * np.arange(150) / FPS + 1) - np.arange(150) / FPS / 2)
    assert vibration(solved(position, 0, zoom="static")[1][FPS:]) < 0.3 * vibration(position[FPS:])


@pytest.mark.slow
@pytest.mark.parametrize("ahead_s", [0, 0.5])
def test_the_result_hardly_depends_on_the_frame_rate(ahead_s):
    def remaining(fps):
        """Return the output's vibration and its travel."""
        output = solved(walking_pan(1, fps), round(ahead_s * fps) + 1, fps, zoom="static")[1]
        return vibration(output, fps), np.abs(np.diff(output[:, 0])).sum()

    np.testing.assert_allclose([remaining(fps) for fps in (24, 60, 120)], [remaining(30)] * 3, rtol=0.2)


@pytest.mark.slow
def test_a_short_smoothing_time_follows_the_camera_more_closely():
    offsets = [
        np.abs(solved(walking_pan(3) / 4, 10, zoom="static", smoothness_s=seconds)[0].crop_pose[:, 2:]).mean()
        for seconds in (0.125, 0.35, 1)
    ]
    assert offsets[0] < 0.8 * offsets[1] and offsets[1] < 0.9 * offsets[2]


@pytest.mark.slow
@pytest.mark.parametrize("look_ahead", [0, 6])
def test_training_simulates_what_the_solver_does(look_ahead):
    torch = pytest.importorskip("torch")
    from pretraining.online.simulation import Episodes, first_state, simulate

    position, count = walking_pan(4), 60
    step = torch.tensor(np.pad(np.diff(position, axis=0), ((1, 0), (0, 1))), dtype=torch.float32)[None]
    zero, ahead, crop = torch.zeros(1), torch.tensor([max(look_ahead - 1, 0)]), torch.full(step.shape[:2], 0.2)
    span = torch.tensor([[1, 0.5625]])
    episodes = Episodes(step, step[..., :3], zero + 1 / FPS, zero, ahead, crop, span, zero, zero)
    weights = {name: torch.tensor(one, dtype=torch.float32) for name, one in bundled_weights().items()}
    simulated = simulate(weights, episodes, first_state(1), count)[1].offset[0, :2, 0].numpy()
    np.testing.assert_allclose(
        solved(position, look_ahead, zoom="static")[0].crop_pose[count - 1, 2:], simulated, atol=1 / PX
    )


@pytest.mark.slow
def test_the_exported_policy_carries_its_state_like_the_solvers(tmp_path):
    pytest.importorskip("torch")
    onnxruntime = pytest.importorskip("onnxruntime")
    assert run_process(["export", "online", "-o", str(tmp_path / "policy.onnx"), "--opset", "13", "-q"]) == 0
    session, rng = onnxruntime.InferenceSession(tmp_path / "policy.onnx"), np.random.default_rng(0)
    exported_state = state = np.zeros((3, STATE_SIZE), np.float32)
    for frame in range(20):
        offset, velocities = rng.normal(0, 0.08, (3, len(SAMPLE_TIMES_S))), rng.normal(0, 0.1, (2, 3, 1))
        scalars = np.array([1 / 60, frame / 60, -1, 0])[:, None, None]
        arrays = offset, 0 * offset + 0.1, SAMPLE_TIMES_S[None], np.full((3, 1), 0.1), *velocities, *scalars
        seen = Observation(*(one.astype(np.float32) for one in arrays))
        exported, exported_state = session.run(None, {"state": exported_state, **seen._asdict()})
        expected, state = advise(np, bundled_weights(), seen, state)
        np.testing.assert_allclose(exported, expected, atol=1e-4)


def driven_offsets(step, pan, frames_ahead, shake, room):
    """Return the offsets of a crop that `step(state, observation)` advises, driven as the manual describes."""
    position = shake * gaussian_filter1d(np.random.default_rng(0).normal(size=(110, 3)), 1.5, axis=0)
    position = position * (0.02, 0.02, 0.006) + along_x(pan * (np.arange(110) - 10).clip(0) / FPS)
    time_s = np.minimum(SAMPLE_TIMES_S, frames_ahead / FPS)
    rooms = np.maximum(room * np.array([[1], [0.55], [0.25]]), 0.002)
    state, offsets, velocity = np.zeros((3, STATE_SIZE)), [np.zeros((3, 1))], np.zeros((3, 1))
    for frame in range(30):
        last = position[max(frame - 1, 0), :, None]
        ahead = np.array([np.interp(frame + time_s * FPS, np.arange(110), axis) for axis in position.T])
        still, scalars = offsets[-1] + ahead - last, np.array([1 / FPS, frame / FPS, 0, 0])[:, None, None]
        seen = still, rooms + 0 * still, time_s[None], rooms, (ahead[:, :1] - last) * FPS, velocity, *scalars
        advised, state = step(state, Observation(*seen))
        assert np.isfinite(advised).all() and np.isfinite(state).all()
        offsets.append(advised.clip(-rooms, rooms))
        velocity = (still[:, :1] - offsets[-1]) * FPS * (frame > 0)
    return offsets


@pytest.fixture(scope="module")
def half_precision_step():
    """The exported policy with every operation in float16, which is the default of Core ML and QNN."""
    pytest.importorskip("torch")
    pytest.importorskip("onnxruntime")
    onnx = pytest.importorskip("onnx")
    from onnx.reference import ReferenceEvaluator  # ONNX Runtime would compute in float32 on a CPU
    from onnxruntime.transformers.float16 import convert_float_to_float16
    from onnxruntime.transformers.onnx_model import OnnxModel

    from stabilize.training.export_policy import policy_to_onnx

    model = onnx.load_from_string(policy_to_onnx()[0])
    half = OnnxModel(convert_float_to_float16(model, keep_io_types=True, op_block_list=[], max_finite_val=65504.0))
    half.topological_sort()
    evaluator = ReferenceEvaluator(half.model)

    def step(state, seen):
        inputs = {name: one.astype(np.float32) for name, one in {"state": state, **seen._asdict()}.items()}
        with np.errstate(over="ignore"):  # in a negative exponent, whose power is 0 either way
            return evaluator.run(None, inputs)

    return step


@pytest.mark.slow
@pytest.mark.parametrize(
    "case",  # the pan in units per second, the look-ahead in frames, the amount of shake, and the room
    [(0, 9, 4, 0.2), (0.5, 0, 1, 0.2), (1, 29, 1, 0.2), (2, 60, 1, 0.2), (2, 0, 1, 0.01), (2, 60, 1, 0.002)],
    ids=str,
)
def test_the_exported_policy_gives_the_same_crop_in_float16(case, half_precision_step):
    expected = driven_offsets(lambda state, seen: advise(np, bundled_weights(), seen, state), *case)
    np.testing.assert_allclose(driven_offsets(half_precision_step, *case), expected, atol=1 / PX)
