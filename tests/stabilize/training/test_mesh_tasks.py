"""The tasks of xu2018 and yu2020 reduce the true error, and older xu2018 weights keep working."""

from pathlib import Path

import cv2
import numpy as np
import pytest
from scipy.ndimage import gaussian_filter1d

torch = pytest.importorskip("torch")

from stabilize.nets.path.xu2018 import Xu2018, affine_parameters, affine_warps, xu2018  # noqa: E402
from stabilize.training import xu2018 as xu_task  # noqa: E402
from stabilize.training import yu2020 as yu_task  # noqa: E402
from stabilize.training.checkpoint_file import write_snapshot  # noqa: E402
from stabilize.training.job import TrainingJob  # noqa: E402
from stabilize.training.mesh_motion import residual_shake  # noqa: E402
from stabilize.training.run import train_network  # noqa: E402
from stabilize.training.shots import Footage  # noqa: E402
from stabilize.training.task import Entry, Snapshot  # noqa: E402
from tests.stabilize.nets.formula import weights_by_formula  # noqa: E402

SCENE = cv2.resize(np.random.default_rng(0).uniform(0, 255, (12, 12)), (96, 96))
SHOT = np.repeat(np.tile(SCENE, (2, 2)).astype(np.uint8)[None, ..., None], 3, axis=3)
OLD_SHAPES = {  # of version 0.3.0
    "mix": [5],
    "pyramid.layers.0.weight": [16, 1, 4, 4],
    "pyramid.layers.2.weight": [16, 16, 4, 4],
    "pyramid.layers.4.weight": [16, 16, 3, 3],
    **{
        f"decoder.layers.{layer}.{name}": shape
        for layer, inputs, outputs in ((0, 25, 32), (2, 32, 32), (4, 32, 16), (6, 16, 3))
        for name, shape in (("weight", [outputs, inputs, 3, 3]), ("bias", [outputs]))
    },
}


@pytest.fixture(autouse=True)
def _small(monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in {"FRAMES": 12, "PATHS": 8, "EXAMPLES": 1, "HELD_OUT": 1}.items():
        monkeypatch.setattr(xu_task, name, value)
    monkeypatch.setattr(yu_task, "FRAMES", 12)
    torch.set_num_threads(1)
    torch.manual_seed(0)


def fit(task, steps: int, true_error) -> tuple[np.ndarray, np.ndarray]:
    """Return the loss and the true error on one batch, before and after training on it."""
    net, batch, found = task.network(), task.batch(np.random.default_rng(0)), []
    optimiser = torch.optim.Adam(net.parameters(), task.learning_rate)
    for step in range(steps):
        loss = sum(task.weights[name] * value for name, value in task.losses(net, batch).items())
        if step in (0, steps - 1):
            with torch.no_grad():
                found.append([float(loss), *true_error(net, batch)])
        optimiser.zero_grad()
        loss.backward()
        optimiser.step()
    return np.array(found[0]), np.array(found[1])


def test_the_loss_of_yu2020_falls_and_the_acceleration_with_it() -> None:
    def acceleration(net, batch) -> list[float]:
        left = batch[0][:, :, :11] - yu_task._slide(net, batch[0])[0].diff(dim=2)
        return [float(left.diff(dim=2).std())]

    before, after = fit(yu_task.warp_task(None, yu_task.LOSS_WEIGHTS), 40, acceleration)
    assert (after < 0.7 * before).all()


def test_the_loss_of_xu2018_falls_and_the_alignment_error_and_the_acceleration_with_it() -> None:
    def errors(net, batch) -> list[float]:
        warps = xu_task._roll_out(net, *batch[:3])
        return [
            float(xu_task._last_frame(net, batch, warps).error_px().mean()),
            float((batch[0] - warps).diff(2).std()),
        ]

    before, after = fit(xu_task.xu2018_task(Footage([SHOT], [SHOT]), xu_task.LOSS_WEIGHTS), 25, errors)
    assert (after < 0.85 * before).all()


def test_a_steady_pan_is_no_shake() -> None:
    shake = torch.tensor(gaussian_filter1d(np.random.default_rng(0).normal(size=(2, 3, 60)), 1))
    pan = torch.arange(60.0)
    assert residual_shake(shake + pan, 0.25 * shake - pan) == pytest.approx(0.25)


def test_the_affine_parameters_are_translation_roll_zoom_stretch_and_shear() -> None:
    warp = torch.tensor([[1 + 4 + 5, -3 + 6, 1], [3 + 6, 1 + 4 - 5, 2], [0, 0, 1.0]])
    assert torch.equal(affine_parameters(warp), torch.arange(1.0, 7))
    assert torch.equal(affine_warps(torch.arange(1.0, 7)), warp)


def test_xu2018_weights_with_the_linear_filter_give_the_released_result() -> None:
    state = weights_by_formula(OLD_SHAPES) | {"mix": torch.tensor([0.1, 0.4, 0.2, 0.1, 0.05])}
    frames = [torch.tensor(SCENE[i : i + 48, 2 * i : 2 * i + 64]).float() for i in range(5)]
    released = [[0.75, -0.214216, -0.107977], [0.178819, 0.801108, -0.188124]]  # by the code of version 0.3.0
    np.testing.assert_allclose(list(xu2018(state).follow(frames))[-1][:2], released, atol=1e-4)


def test_a_training_of_xu2018_with_the_linear_filter_resumes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(xu_task, "textures", lambda footage: Footage([SHOT], [SHOT]))
    old = xu_task.WithDiscriminator()
    assert list(Xu2018().state_dict()) == list(OLD_SHAPES)  # the optimiser's state is stored in this order
    optimiser = torch.optim.Adam(old.parameters()).state_dict()
    write_snapshot(tmp_path / "a.pth", "xu2018", Snapshot(old.state_dict(), optimiser, (Entry(1, 1.0, 1.0, {}),)))
    result = train_network(TrainingJob("xu2018", tmp_path / "a.pth", steps=2, resume=True), warn=lambda _: None)[1]
    assert result.log[-1].round == 2 and result.weights["mix"].any()
