"""The networks that are trained here: their geometry is right, their examples are true, and they learn."""

import cv2
import numpy as np
import pytest

torch = pytest.importorskip("torch")

from stabilize.nets.flow.multigrid import contextual_correlation  # noqa: E402
from stabilize.nets.homography import fitted_homography, homography_flow  # noqa: E402
from stabilize.training import (  # noqa: E402
    flow,
    meshes,
    xu2018,
)
from stabilize.training import yu2020 as warp_fields  # noqa: E402
from stabilize.training.task import Plan  # noqa: E402
from stabilize.training.trainer import train  # noqa: E402
from tests.stabilize.training.small_tasks import BLOBS, TASKS  # noqa: E402


@pytest.fixture(autouse=True)
def _short_log(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("stabilize.training.trainer.ENTRIES", 1)  # each entry evaluates the held-out examples
    for task in (flow, meshes, xu2018):
        monkeypatch.setattr(task, "HELD_OUT", 16)
    for task in (xu2018, warp_fields):
        monkeypatch.setattr(task, "FRAMES", 8)


def test_a_homography_is_found_in_a_flow_of_which_a_part_moves_otherwise() -> None:
    home = np.indices((24, 40), np.float32)[::-1].transpose(1, 2, 0).copy()
    moved = cv2.perspectiveTransform(home, np.array([[1.02, 0.03, 1], [-0.02, 0.99, -2], [1e-3, -1e-3, 1]]))
    true = torch.tensor(moved - home).permute(2, 0, 1)[None]
    seen, weight = true.clone(), torch.ones(1, 1, 24, 40)
    seen[..., 5:15, 10:25] += 3
    assert (homography_flow(fitted_homography(seen, weight), true) - true).abs().max() < 0.02
    assert torch.equal(fitted_homography(seen, 0 * weight)[0], torch.eye(3))


def test_contextual_correlation_finds_a_shift_of_half_the_picture() -> None:
    first = torch.tensor(np.random.default_rng(0).normal(size=(1, 8, 12, 16)), dtype=torch.float32)
    found = contextual_correlation(first, first.roll((2, 8), (2, 3)))[0, :, 1:9, 1:7]
    assert (found - torch.tensor([8, 2])[:, None, None]).abs().max() < 0.01


def test_a_mesh_may_bend_only_where_the_depth_changes() -> None:
    step = torch.zeros(1, 1, 33, 33)
    step[..., 18:] = 1
    torn = torch.cat([0 * step, 4 * step], dim=1)
    assert meshes.bending(torn, step) < 1e-6 and meshes.bending(torn, 0 * step) > 0.01


def test_without_truth_the_true_flow_costs_least() -> None:
    pair = torch.tensor(np.stack([BLOBS[:64, 3:67, 0], BLOBS[:64, :64, 0]]))[None].float()
    right = torch.tensor([1.0, 0])[:, None, None].expand(1, 2, 64, 64)
    assert np.argmin([flow.unsupervised_losses(pair, x * right, -x * right)["census"] for x in range(6)]) == 3
    assert flow.visible(3 * right, -3 * right).all() and not flow.visible(3 * right, 0 * right).any()


@pytest.mark.parametrize("loss", ["adversarial", "discriminator"])
def test_generator_and_discriminator_learn_from_their_own_losses_alone(loss: str) -> None:
    task = TASKS["xu2018"]()
    net = task.network()
    task.losses(net, task.batch(np.random.default_rng(0)))[loss].backward()
    for name, weight in net.named_parameters():
        assert (weight.grad is not None) == (name.startswith("discriminator") == (loss == "discriminator"))


@pytest.mark.slow
@pytest.mark.parametrize("name", TASKS)
@pytest.mark.ci_cases("yu2020")
def test_bfloat16_gives_nearly_the_same_losses(name: str) -> None:
    exact, rough = (train(TASKS[name](), Plan(1, bf16=bf16)).log[-1].losses["total"] for bf16 in (False, True))
    assert rough != exact and rough == pytest.approx(exact, rel=0.05)
