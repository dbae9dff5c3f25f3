"""OVS, FILM and STTN do what their papers say; losses and costs are what they are called."""

from pathlib import Path

import numpy as np
import pytest

torch = pytest.importorskip("torch")

from stabilize.errors import InputError, UsageError  # noqa: E402
from stabilize.nets import weights  # noqa: E402
from stabilize.nets.cost import BEYOND_TENSORS, allowed_bytes, memory_of  # noqa: E402
from stabilize.nets.fill.ovs import propagate  # noqa: E402
from stabilize.nets.frame_network import KINDS, FrameNetwork, bisect_interval, load_frame_network  # noqa: E402
from stabilize.nets.interpolation.film import Film, film  # noqa: E402
from stabilize.nets.restoration.sttn import sample_trilinear  # noqa: E402
from stabilize.nets.weights.checkpoints import checkpoint  # noqa: E402
from stabilize.nets.weights.importing import import_file  # noqa: E402
from stabilize.rendering.network_costs import network_costs  # noqa: E402
from stabilize.settings import RenderConfig  # noqa: E402
from stabilize.training.frame_tasks import network_factory  # noqa: E402
from stabilize.training.perceptual import Classifier, gram, laplacian, perceptual  # noqa: E402
from tests.stabilize.training.textured_scene import texture  # noqa: E402


@pytest.fixture(autouse=True)
def _alone(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    torch.set_num_threads(1)
    torch.manual_seed(0)


def test_the_sampler_reads_between_frames() -> None:
    frames, flow = torch.rand(1, 5, 3, 6, 8), torch.tensor([2, 1, 3.25])[:, None, None].expand(1, 1, 3, 6, 8)
    expected = (0.75 * frames[:, 3] + 0.25 * frames[:, 4])[..., 1:, 2:]
    torch.testing.assert_close(sample_trilinear(frames, flow)[:, 0, :, :-1, :-2], expected)


def test_flow_is_propagated_along_affinity_and_not_across() -> None:
    values, known, affinity = torch.zeros(1, 1, 2, 12), torch.zeros(1, 1, 2, 12), torch.zeros(1, 9, 2, 12)
    values[0, 0, :, 0], known[..., 0], affinity[:, 3] = torch.tensor([5.0, -2.0]), 1, 1  # each belongs to its left
    assert propagate(values, affinity, known)[0, 0].tolist() == [[5.0] * 12, [-2.0] * 12]


@pytest.mark.parametrize("time", [0.01, 0.25, 1 / 3, 0.5, 0.8, 0.99])
def test_halving_reaches_any_time(time: float) -> None:
    made = bisect_interval(lambda pair: pair.mean(dim=1), torch.tensor([[0.0, 1.0]]), time)
    assert float(made) == pytest.approx(time, abs=1 / 32)


def test_film_moves_both_frames_half_way() -> None:
    network, world = Film(8, False).requires_grad_(False), torch.rand(1, 3, 32, 40)
    flow = torch.tensor([[4.0, 0], [-4, 0]])[..., None, None]
    vars(network.predict_flow)["forward"] = lambda scales: [flow.expand(2, 2, *one.shape[2:]) for one in scales]
    made = network(torch.stack([world[..., 4:36], world[..., :32]], dim=1))
    torch.testing.assert_close(made[..., 2:-2], world[..., 4:32])


@pytest.mark.parametrize("linear", [".0.", "."])
def test_film_accepts_the_tensor_names_of_the_dajes_conversion(linear: str) -> None:
    state = {key: torch.rand_like(tensor) for key, tensor in Film(8, False).state_dict().items()}
    is_linear = {key: "_convs.4" in key or (key.startswith("fuse") and ".0.conv." in key) for key in state}
    theirs = {key.replace(".conv.", linear if is_linear[key] else ".0."): tensor for key, tensor in state.items()}
    torch.testing.assert_close(dict(film(theirs).state_dict()), state)


@pytest.mark.exhaustive
def test_the_names_and_shapes_of_film_make_a_file_of_the_published_size(tmp_path: Path) -> None:
    pytest.importorskip("safetensors.torch").save_file(Film(64, False).half().state_dict(), tmp_path / "film")
    assert (tmp_path / "film").stat().st_size == checkpoint("film").size
    import_file(checkpoint("film"), tmp_path / "film")
    assert load_frame_network("film").of_batch(torch.rand(1, 2, 3, 30, 50)).shape == (1, 3, 30, 50)


@pytest.mark.parametrize(
    "name, shuffle, yuv",
    [
        ("ovs", True, False),
        ("sttn", False, True),
        ("film", True, True),
        ("fusta-small", None, False),
        ("difrint-small", None, True),
    ],
)
def test_a_file_says_how_its_network_was_made(name: str, shuffle: bool | None, yuv: bool, tmp_path: Path) -> None:
    network, kind = network_factory(name, 16, shuffle, yuv)().eval().requires_grad_(False), KINDS[name]
    for parameter in network.parameters():
        parameter.add_(0.01 * torch.randn_like(parameter))
    torch.save(network.state_dict(), tmp_path / "own.pth")
    weights.store(checkpoint(name), tmp_path / "own.pth", exact=False)
    frames = torch.rand(1, kind.frames, kind.channels, 19, 27)
    frames[:, :, 3:4], frames[:, 0, 3:4] = 1, 0
    made = load_frame_network(name).of_batch(frames)
    assert made.shape == (1, 3, 19, 27)
    torch.testing.assert_close(made, FrameNetwork(kind, network).of_batch(frames))


@pytest.mark.slow
def test_with_little_memory_a_network_gives_the_same_in_tiles(monkeypatch: pytest.MonkeyPatch) -> None:
    network, world = network_factory("sttn", 16, None, False)().requires_grad_(False), texture(400) / np.float32(255)
    for parameter in network.parameters():
        parameter.add_(0.02 * torch.randn_like(parameter))
    frames = np.stack([world[:100, x : x + 390] for x in range(5)]).astype(np.float32)
    whole = FrameNetwork(KINDS["sttn"], network)(frames)
    monkeypatch.setenv("STABILIZE_NETWORK_GB", "0.01")
    tiled = FrameNetwork(KINDS["sttn"], network)
    assert tiled.cost((390, 100)).tiles > 1 and np.abs(tiled(frames) - whole).max() < 1 / 255


def test_memory_is_that_of_the_tensors_that_live_together(monkeypatch: pytest.MonkeyPatch) -> None:
    assert memory_of(lambda: torch.ones(1000).exp().view(10, 100).exp().exp()) == BEYOND_TENSORS * 8000
    monkeypatch.setenv("STABILIZE_NETWORK_GB", "much")
    with pytest.raises(UsageError, match="STABILIZE_NETWORK_GB=much"):
        allowed_bytes(torch.device("cpu"))


def test_the_laplacian_loss_counts_each_scale_once() -> None:
    true, stripes = torch.rand(1, 3, 64, 64), 0.1 * (-1.0) ** torch.arange(64)
    assert float(laplacian(true + 0.2, true)) == pytest.approx(0.2, abs=1e-4)
    assert float(laplacian(true + 0.2 + stripes, true)) == pytest.approx(0.3, abs=0.01)


def test_texture_is_the_same_wherever_it_is() -> None:
    features = torch.rand(1, 4, 8, 8)
    moved = features.roll(3, 3)
    assert gram([moved], [features]) < 1e-5 and perceptual([moved], [features]) > 0.3
    assert float(gram([2 * features], [features])) == pytest.approx(3)


def test_a_vgg_is_read_from_its_tensors_alone(tmp_path: Path) -> None:
    layers = torch.nn.Sequential()
    for count in (2, 2, 3, 3, 3):
        for _ in range(count):
            layers.extend([torch.nn.Conv2d(3, 3, 3, padding=1), torch.nn.ReLU()])
        layers.append(torch.nn.MaxPool2d(2))
    torch.save(layers.state_dict(prefix="features."), tmp_path / "vgg.pth")
    normal = torch.randn(1, 3, 32, 32)
    mean, deviation = torch.tensor([[0.485, 0.456, 0.406], [0.229, 0.224, 0.225]])[..., None, None]
    found = Classifier(tmp_path / "vgg.pth")(mean + deviation * normal)
    torch.testing.assert_close(found, [layers[:end](normal) for end in (4, 9, 16, 23)])
    torch.save(layers.state_dict(), tmp_path / "other.pth")
    with pytest.raises(InputError, match="neither a VGG"):
        Classifier(tmp_path / "other.pth")


def test_the_forecast_grows_with_the_picture_until_it_is_tiled(tmp_path: Path) -> None:
    torch.save(network_factory("sttn", 8, None, False)().state_dict(), tmp_path / "own.pth")
    weights.store(checkpoint("sttn"), tmp_path / "own.pth", exact=False)
    config = RenderConfig(restore="sttn", device="cpu")
    small, large = (network_costs(config, size, 1)["sttn"] for size in ((320, 180), (7680, 4320)))
    assert small.tiles == 1 < large.tiles and small.seconds < large.seconds
    assert small.memory_bytes < 1e8 and 1.5e9 < large.memory_bytes < 3.1e9
