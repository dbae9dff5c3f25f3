"""OVS: its chained flow, its sharpness at any frame size, its training, and the weights of earlier versions."""

from functools import partial
from pathlib import Path

import cv2
import numpy as np
import pytest

from tests.recordings import NO_TEST_DATA

torch = pytest.importorskip("torch")

from benchmarks.features import held_out  # noqa: E402
from benchmarks.features.render import render_luma  # noqa: E402
from benchmarks.networks.fill import fill_methods  # noqa: E402
from benchmarks.peers import CLIPS  # noqa: E402
from stabilize.nets.fill.ovs import Ovs, _shared_error, blend_layers, ovs  # noqa: E402
from stabilize.nets.frame_network import KINDS, FrameNetwork  # noqa: E402
from stabilize.rendering.fill import networks as network_fill  # noqa: E402
from stabilize.rendering.fill.residual_flow import build_flow_layers  # noqa: E402
from stabilize.rendering.frames.matching import SourceFrame  # noqa: E402
from stabilize.rendering.renderer import output_frames  # noqa: E402
from stabilize.rendering.warp.backends import open_backend  # noqa: E402
from stabilize.settings import RenderConfig  # noqa: E402
from stabilize.training.datasets import ImageDataset, Scene  # noqa: E402
from stabilize.training.fill_losses import gradient_energy_loss, log_mse_loss  # noqa: E402
from stabilize.training.fill_recipe import fill_recipe  # noqa: E402
from stabilize.training.frame_tasks import LOSSES, Losses, frame_task, network_factory  # noqa: E402
from stabilize.video.pixel_formats import LAYOUTS  # noqa: E402
from tests.stabilize.rendering.rendering_scene import ShiftPath, picture  # noqa: E402
from tests.stabilize.training.textured_scene import texture  # noqa: E402

EDGE_PX, STEPS = 48, (1, -2)


@pytest.fixture(autouse=True)
def _alone(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    torch.set_num_threads(1)
    torch.manual_seed(0)


def views_with_a_step() -> np.ndarray:
    """A frame that ends at EDGE_PX, and two neighbours; beyond that edge, the second is 3 px lower than the first."""
    world = texture() / np.float32(255)
    views = np.stack([np.dstack([world[8:88, :112], np.ones((80, 112))])] * 3).astype(np.float32)
    views[0, :, EDGE_PX:, 3], views[2, :, EDGE_PX:, :3] = 0, world[5:85, EDGE_PX:112]
    return views


def test_chained_flow_aligns_the_neighbours_beyond_the_frame() -> None:
    direct, chained = (
        build_flow_layers(views_with_a_step(), STEPS, chained=one)[2, 16:-16, 72:] for one in (False, True)
    )
    assert np.abs(direct[..., 5]).max() < 1 and np.abs(chained[..., 5] - 3).mean() < 0.2
    assert (chained[..., 7] == -2).all()


def test_the_error_that_all_neighbours_share_is_told_from_motion() -> None:
    step = torch.tensor([1.0, 3, -4, 8]).view(1, 4, 1, 1, 1)
    error, velocity = torch.tensor([[2.0, -1], [0.5, 3]]).view(2, 1, 1, 2, 1, 1)
    found = _shared_error(error + step * velocity, torch.full_like(step, 100), step)
    torch.testing.assert_close(found, error, atol=0.02, rtol=0)


@pytest.mark.parametrize("name", ["yuv420p", "p010le"])
def test_a_frame_above_the_working_size_keeps_its_detail(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def fine(x: np.ndarray, y: np.ndarray) -> np.ndarray:
        return 0.5 + 0.05 * np.sin(x / 7) + 0.05 * np.cos(y / 6) + 0.05 * np.sin(2 * x) * np.sin(2 * y)

    monkeypatch.setattr(network_fill, "LONG_SIDE_PX", 48)  # half of the frame's size
    camera = np.array([[-12.0, 0], [12, 0], [-12, 0]])
    path = ShiftPath(camera, np.zeros((3, 2)), (slice(0, 3),), "fill")
    frames = [picture(tuple(shift), 10 * i, LAYOUTS[name], shown=fine) for i, shift in enumerate(camera.tolist())]
    sources = [SourceFrame(i, path.timeline.time_at(i), frame) for i, frame in enumerate(frames)]
    made = list(output_frames(sources, path, open_backend(RenderConfig(), "left"), fill_methods([])["ovs, untrained"]))
    true, border = picture((0, 0), 0, LAYOUTS[name], shown=fine), np.s_[4:-4, 1:9]
    error = (made[1].planes[0].astype(float) - true.planes[0])[border] / LAYOUTS[name].max_value
    assert error.std() < 0.25 * 0.025  # a quarter of the fine pattern, which the working size cannot hold


def test_the_losses_see_blur_but_not_a_shift_and_weigh_examples_equally() -> None:
    world = texture() / np.float32(255)
    soft = cv2.GaussianBlur(world, (0, 0), 2)
    true, moved, blurred = (
        torch.from_numpy(one[:64, x : x + 64]).permute(2, 0, 1)[None] for one, x in ((world, 0), (world, 1), (soft, 0))
    )
    mask = torch.ones_like(true[:, :1])
    assert gradient_energy_loss(moved, true, mask) < 0.1 * gradient_energy_loss(blurred, true, mask)
    small, middle, large = (float(log_mse_loss(true + error, true, mask)) for error in (0.1, 0.2, 0.4))
    assert middle - small == pytest.approx(large - middle, abs=0.01)


@pytest.mark.slow
def test_the_loss_and_the_error_fall_on_a_fixed_batch(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("stabilize.training.frame_tasks.HELD_OUT_BATCHES", 1)
    world, recipe = texture(), fill_recipe("ovs")
    scenes = [Scene(np.stack([cv2.resize(world[k : 160 - k, k : 160 - k], (128, 128)) for k in range(7)]))]
    weights = dict.fromkeys(LOSSES, 0.0) | dict(recipe.losses)
    data = ImageDataset("zoom", scenes, scenes)
    build = network_factory("ovs", 8, None, False)
    task = frame_task("ovs", build, data, recipe.draw, Losses(weights), batch=2, side_px=48)
    network, batch, log = task.network(), task.held_out[0], []
    optimiser = torch.optim.Adam(network.parameters(), 5e-3)
    for _ in range(20):
        total = sum(weights[name] * loss for name, loss in task.losses(network, batch).items())
        with torch.no_grad():
            log.append((total.item(), float(task.val_metric(network, batch))))
        optimiser.zero_grad()
        total.backward()
        optimiser.step()
    assert (np.array(log[-1]) < 0.85 * np.array(log[0])).all()


def earlier_network() -> Ovs:
    network = Ovs(16, False).requires_grad_(False)
    for parameter in network.parameters():
        parameter.copy_(0.05 * torch.arange(parameter.numel()).square().remainder(101).sin().view_as(parameter))
    return network


def test_weights_of_earlier_versions_give_the_same_fill() -> None:
    layers = torch.from_numpy(build_flow_layers(views_with_a_step(), STEPS)).permute(0, 3, 1, 2)[None]
    made = ovs(earlier_network().state_dict())(layers)
    released = [0.3792, 0.4371, 0.7061, 0.4513, 0.6187]  # computed by the version before two-band blending
    np.testing.assert_allclose(made[0, 1, 40, 52::12], released, atol=2e-3)


def test_weights_of_earlier_versions_are_trained_further_and_teach() -> None:
    state = earlier_network().state_dict()
    network_factory("ovs", None, None, False, start=state)().load_state_dict(state)
    assert not fill_recipe("ovs", state).chained

    teacher, views = FrameNetwork(KINDS["ovs"], earlier_network()), views_with_a_step()[[0, 1, 1]]
    views[2, ..., :3] *= 0.8  # so that the weights by distance matter
    direct = build_flow_layers(views, STEPS)
    with_steps = np.concatenate([direct[..., :7], build_flow_layers(views, STEPS, chained=True)[..., 7:]], axis=3)
    adapted = fill_recipe("ovs").adapt(teacher)
    given = (torch.from_numpy(one).permute(0, 3, 1, 2)[None] for one in (with_steps, direct))
    torch.testing.assert_close(adapted.of_batch(next(given)), teacher.of_batch(next(given)))


@pytest.mark.parametrize("yuv", [False, True])
def test_the_renderer_gets_the_image_that_is_trained(yuv: bool) -> None:
    network = network_factory("ovs", 8, None, yuv)().requires_grad_(False)
    for parameter in network.parameters():
        parameter.add_(0.02 * torch.randn_like(parameter))
    layers = build_flow_layers(views_with_a_step()[:, :70, :90], STEPS, chained=True)
    trained = FrameNetwork(KINDS["ovs"], network).of_batch(torch.from_numpy(layers).permute(0, 3, 1, 2)[None])
    np.testing.assert_allclose(blend_layers(network, layers)[0], trained[0].permute(1, 2, 0), atol=1e-4)


@pytest.mark.skipif(not CLIPS.exists(), reason=NO_TEST_DATA)
@pytest.mark.exhaustive
def test_the_bundled_weights_fill_a_real_clip_well(tmp_path: Path) -> None:
    scene, scored = held_out.open_scene(CLIPS / "corridor.mp4", 60, tmp_path), slice(14, 20)
    rendered = partial(render_luma, scene.file, scene.path, part=scored)
    default, untrained, trained = (
        held_out.judge(rendered(method), scene.truth[scored]) for method in fill_methods(["ovs"]).values()
    )
    assert trained.psnr_db > default.psnr_db + 1 and trained.psnr_db > untrained.psnr_db + 0.1
    assert 0.85 < trained.gradient < 1.15 and trained.flicker < max(default.flicker, 0) + 0.5
