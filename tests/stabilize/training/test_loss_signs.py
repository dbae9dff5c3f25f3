"""Every training loss is positive for a wrong answer, and training would reduce the error of an image.

The tests that train a network see only the weighted sum, in which a negated term of small weight goes unnoticed.
"""

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

torch = pytest.importorskip("torch")

from stabilize.nets.frame_network import KINDS, FrameNetwork  # noqa: E402
from stabilize.training import frame_tasks as picture_tasks  # noqa: E402
from stabilize.training import losses  # noqa: E402
from tests.stabilize.training.small_tasks import TASKS  # noqa: E402


@pytest.fixture(autouse=True)
def _seeded() -> None:
    torch.set_num_threads(1)
    torch.manual_seed(0)


class FirstFrame(torch.nn.Module):
    def forward(self, frames):
        return frames[:, 0]


@pytest.mark.parametrize("name", picture_tasks.LOSSES)
def test_an_image_loss_grows_with_the_error(name):
    true, noise = torch.rand(1, 3, 32, 32), torch.randn(1, 3, 32, 32)
    kind = KINDS["sttn"]
    image_losses = picture_tasks.Losses(
        dict.fromkeys(picture_tasks.LOSSES, 1.0), lambda image: [image], FrameNetwork(kind, FirstFrame())
    )
    batch = true[:, None].expand(-1, kind.frames, -1, -1, -1), true, torch.ones(1, 1, 32, 32)
    error = torch.tensor(0.1, requires_grad=True)
    exact, wrong = (image_losses(image, batch)[name] for image in (true, true + error * noise))
    assert 0 <= exact < 0.002 < wrong
    assert torch.autograd.grad(wrong, error)[0] > 0


@pytest.mark.parametrize("name", TASKS)
def test_every_motion_loss_of_a_random_network_is_positive(name):
    task = TASKS[name]()
    network = task.network()
    with torch.no_grad():
        for weight in network.parameters():  # a last layer of zeros would make the regularisers 0
            weight.add_(0.02 * torch.randn_like(weight))
        found = task.losses(network, task.batch(np.random.default_rng(0)))
    assert {loss for loss, value in found.items() if value > 0} == set(task.weights)


@pytest.mark.parametrize("name", losses.LOSSES)
def test_every_camera_loss_of_an_erratic_camera_is_positive(name):
    rng = np.random.default_rng(0)

    def rotations(*shape):
        quaternions = Rotation.from_rotvec(rng.normal(0, 0.2, (np.prod(shape), 3))).as_quat()
        return torch.tensor(quaternions).reshape(*shape, 4)

    rollout = losses.Rollout(*(rotations(4, 3) for _ in range(5)), rotations(4, 3, 21), torch.zeros(4, 3, 2))
    assert losses.LOSSES[name](rollout) > 0
