"""What a virtual camera is taught agrees with the authors' own figures, and it learns."""

from dataclasses import fields
from functools import partial
from pathlib import Path

import numpy as np
import pytest
from scipy.spatial.transform import Rotation, Slerp

from tests.recordings import NO_TEST_DATA, TEST_DATA

torch = pytest.importorskip("torch")

from stabilize.nets.path.dvs import Dvs, NarrowNet, is_narrow  # noqa: E402
from stabilize.path.learned.dvs import STEP_S, Flow, poses_between, turns_by_time  # noqa: E402
from stabilize.path.learned.dvs_published import turns_by_frame  # noqa: E402
from stabilize.training import dvs_narrow  # noqa: E402
from stabilize.training.cameras import HANDLINGS, Cameras, camera_maker, make_cameras, noise  # noqa: E402
from stabilize.training.checkpoint_file import write_snapshot  # noqa: E402
from stabilize.training.dvs import RECORDING_STEPS, initial_network, to_recording  # noqa: E402
from stabilize.training.job import TrainingJob  # noqa: E402
from stabilize.training.losses import LOSSES, Rollout  # noqa: E402
from stabilize.training.quaternions import canonical, conjugate, product, rotate  # noqa: E402
from stabilize.training.run import train_network  # noqa: E402
from stabilize.training.task import Entry, Plan, Snapshot, Task  # noqa: E402
from stabilize.training.trainer import train  # noqa: E402
from tests.stabilize.nets.dvs_vectors import by_formula, flow_of  # noqa: E402

VECTORS = TEST_DATA / "nets" / "zoo" / "dvs" / "vectors.npz"
STILL = torch.tensor([0.0, 0.0, 0.0, 1.0])


@pytest.fixture(autouse=True)
def _one_thread() -> None:
    torch.set_num_threads(1)


def random_turns(count: int, seed: int) -> Rotation:
    return Rotation.from_rotvec(np.random.default_rng(seed).normal(0, 1, (count, 3)))


def test_quaternions_are_those_of_scipy() -> None:
    a, b = random_turns(20, 0), random_turns(20, 1)
    vector = np.random.default_rng(2).normal(size=(20, 3))
    qa, qb, v = (torch.tensor(value) for value in (a.as_quat(), b.as_quat(), vector))
    assert (Rotation.from_quat(product(qa, qb).numpy()) * (a * b).inv()).magnitude().max() < 1e-9
    assert (Rotation.from_quat(conjugate(qa).numpy()) * a).magnitude().max() < 1e-9
    np.testing.assert_allclose(rotate(qa, v).numpy(), a.apply(vector), atol=1e-9)


@pytest.fixture(scope="module")
def original() -> tuple[Rollout, np.ndarray]:
    """How the virtual camera of the original's clip turned, and the losses that its authors' program printed."""
    with np.load(VECTORS) as data:
        vectors = dict(data)
    log, frames = vectors["gyro_quats"], vectors["frame_txt"]
    poses = Slerp((log[:, 0] - frames[0, 0]) * 1e-9, Rotation.from_quat(log[:, 1:]))
    time_s = (frames[:, 0] - frames[:, 1] / 2 + frames[:, 3] / 2 - frames[0, 0]) * 1e-9
    network, told = Dvs(by_formula("state_dict"), by_formula("unet")), []

    def next_turn(numbers: np.ndarray, flow: Flow) -> np.ndarray:
        told.append(numbers)
        return network(numbers, flow)

    flows = [partial(flow_of, one) for one in vectors["flow_affine"]]
    virtual = turns_by_frame(poses, time_s, flows, next_turn)[1:]
    seen = torch.tensor((virtual * poses(time_s[1:] - STEP_S).inv()).as_quat(canonical=True))
    around = canonical(torch.tensor(np.array(told[1:])).reshape(-1, 23, 4))  # the first step was told twice
    turn, before = product(seen, conjugate(around[:, 22])), product(around[:, 22], conjugate(around[:, 21]))
    away = product(seen, conjugate(around[:, 10]))
    parts = (turn, before, away, away, around[:, 10], around[:, :21], torch.zeros(len(turn), 2))
    return Rollout(*(part[:, None] for part in parts)), vectors["losses"]


@pytest.mark.skipif(not VECTORS.exists(), reason=NO_TEST_DATA)
@pytest.mark.parametrize("name, column", [("follow", 0), ("angle", 1), ("smooth", 2), ("even", 3), ("visible", 4)])
def test_losses_are_those_of_the_original(original: tuple[Rollout, np.ndarray], name: str, column: int) -> None:
    rollout, expected = original
    for step in range(len(expected)):
        part = Rollout(*(getattr(rollout, field.name)[step : step + 1] for field in fields(Rollout)))
        assert float(LOSSES[name](part)) == pytest.approx(float(expected[step, column]), rel=0.02, abs=1e-5)


@pytest.mark.parametrize("name", sorted(LOSSES))
def test_a_still_camera_beside_a_still_one_costs_nothing(name: str) -> None:
    still = to_recording(Cameras(np.tile([0.0, 0, 0, 1], (3, 40, 1)), np.zeros((3, 40, 2))))
    count = len(still.ahead)
    turn = STILL.expand(count, 3, 4)
    rollout = Rollout(turn, turn, turn, turn, still.ahead[:, :, 10], still.ahead, still.shift)
    assert float(LOSSES[name](rollout)) == pytest.approx(0, abs=1e-6)


def test_cameras_shake_as_they_are_handled() -> None:
    values = noise(np.random.default_rng(0), (4, 500, 3), 0.04, (1.0, 10.0))
    np.testing.assert_allclose(np.sqrt((values**2).mean(axis=1)), 1)
    cameras = make_cameras(np.random.default_rng(1), 40 * len(HANDLINGS), 200, 0.04)
    orientation = Rotation.from_quat(cameras.orientation.reshape(-1, 4))
    turn_deg = np.degrees((orientation[1:] * orientation[:-1].inv()).magnitude().reshape(-1)[:199])
    assert 0 < turn_deg.max() < 30
    assert 1e-5 < np.abs(cameras.shift).std() < 0.05


@pytest.mark.slow
def test_the_loss_falls_on_a_fixed_batch_and_the_acceleration_with_it() -> None:
    batch = tuple(dvs_narrow.make_shots(np.random.default_rng(0), camera_maker([]), 16, 30))
    losses, metric = dvs_narrow.shot_losses, dvs_narrow.remaining_acceleration
    task = Task("dvs", NarrowNet, lambda _: batch, losses, dvs_narrow.LOSS_WEIGHTS, (batch,), metric, "", 1e-2)
    log = train(task, Plan(20)).log
    assert log[-1].losses["total"] < 0.6 * log[1].losses["total"]
    assert log[-1].held_out < 0.8 * log[0].held_out


@pytest.mark.slow
@pytest.mark.parametrize("narrow", [True, False])
def test_a_checkpoint_of_either_layout_resumes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, narrow: bool) -> None:
    monkeypatch.setattr(dvs_narrow, "VALIDATION_STEPS", 20)
    monkeypatch.setattr(dvs_narrow, "SHOT_STEPS", 20)
    network = NarrowNet() if narrow else initial_network(92)
    optimiser = torch.optim.Adam(network.parameters()).state_dict()
    write_snapshot(tmp_path / "a.pth", "dvs", Snapshot(network.state_dict(), optimiser, (Entry(1, 0.0, 9.0, {}),)))
    _, result = train_network(TrainingJob("dvs", tmp_path / "a.pth", steps=2, resume=True), warn=lambda _: None)
    assert result.log[-1].round == 2 and is_narrow(result.weights) == narrow


def test_it_learns_from_recorded_cameras_too() -> None:
    recording = random_turns(RECORDING_STEPS + 5, 3).as_quat()
    made = camera_maker([recording])(np.random.default_rng(0), 4, RECORDING_STEPS)
    windows = [recording[start : start + RECORDING_STEPS] for start in range(6)]
    assert [any((window == one).all() for window in windows) for one in made.orientation] == [True, True, False, False]


@pytest.mark.parametrize("fps", [24, 30, 60])
def test_the_virtual_camera_turns_alike_at_every_frame_rate(fps: int) -> None:
    """With a network that turns half the way towards where the real camera will be .4 s later."""
    times = np.linspace(0, 4, 400)
    real = Rotation.from_rotvec(np.stack([0.1 * np.sin(times), 0.2 * np.cos(2 * times), 0 * times], axis=1))

    def next_turn(told: np.ndarray, _: object) -> np.ndarray:
        rotations = Rotation.from_quat(told.reshape(-1, 4))
        return np.asarray(Rotation.from_rotvec(0.5 * (rotations[20] * rotations[22].inv()).as_rotvec()).as_quat())

    def turned(rate: int) -> Rotation:
        time_s = np.arange(0, 4, 1 / rate)
        found = turns_by_time(poses_between(times, real), time_s, [lambda: np.zeros(0)] * (len(time_s) - 1), next_turn)
        return found[:: rate // 6]

    assert (turned(fps) * turned(120).inv()).magnitude().max() < 2e-3
