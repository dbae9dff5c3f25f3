"""`pwc-small` and `multigrid`: their training data, their learning, their older layouts and their bundled weights."""

from dataclasses import replace
from functools import partial
from pathlib import Path

import cv2
import numpy as np
import pytest
from scipy.ndimage import map_coordinates

from tests.recordings import NO_TEST_DATA

torch = pytest.importorskip("torch")

from benchmarks.networks import flow as benchmark  # noqa: E402
from stabilize.nets.flow import pwc_fine  # noqa: E402
from stabilize.nets.flow.estimator import NETWORKS, FlowEstimator  # noqa: E402
from stabilize.nets.flow.multigrid import MultiGrid  # noqa: E402
from stabilize.nets.flow.pwc_small import PwcSmall  # noqa: E402
from stabilize.nets.sampling import cost_volume  # noqa: E402
from stabilize.training import flow, layered_scenes, meshes  # noqa: E402
from stabilize.training.job import TrainingJob  # noqa: E402
from stabilize.training.run import train_network  # noqa: E402
from stabilize.training.scenes import Pairs  # noqa: E402
from stabilize.training.task import Plan  # noqa: E402
from stabilize.training.trainer import train  # noqa: E402

TASKS = {
    "pwc-small": partial(flow.flow_task, "pwc-small", None, flow.LOSS_WEIGHTS),
    "multigrid": partial(meshes.mesh_task, None, meshes.LOSS_WEIGHTS),
}
needs_data = pytest.mark.skipif(not benchmark.PAIRS.exists(), reason=NO_TEST_DATA)


@pytest.fixture(autouse=True)
def _small_and_uninstalled(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    monkeypatch.setattr("stabilize.training.trainer.ENTRIES", 2)
    for task in (flow, meshes):
        monkeypatch.setattr(task, "HELD_OUT", 1)


def test_the_ground_truth_of_layered_pairs_aligns_background_and_objects(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(layered_scenes, "_degrade", lambda pictures, rng: pictures)
    materials = layered_scenes.Materials(None, range(3))
    batch = layered_scenes.layered_pairs(materials, np.random.default_rng(0), 8, Pairs(96, (2, 6), 2))
    pairs, true, objects = (part.numpy() for part in batch)

    def mismatch(flows: np.ndarray) -> np.ndarray:
        at = np.indices((96, 96)) + flows[:, ::-1]
        moved = [map_coordinates(pair[1], one, order=1, cval=np.nan) for pair, one in zip(pairs, at, strict=True)]
        return np.abs(moved - pairs[:, 0])

    for region in (objects[:, 0] == 0, objects[:, 0] == 1):
        assert np.nanmedian(mismatch(true)[region]) < 0.5 * np.nanmedian(mismatch(true + 0.5)[region])


def test_the_cost_volume_has_the_gradient_of_autograd() -> None:
    torch.manual_seed(0)
    features, gradient = [torch.randn(2, 3, 5, 7, requires_grad=True) for _ in range(2)], torch.randn(2, 25, 5, 7)
    expected = torch.autograd.grad(cost_volume(*features, 2), features, gradient)
    torch.testing.assert_close(torch.autograd.grad(pwc_fine._CostVolume.apply(*features), features, gradient), expected)


@pytest.mark.slow
@pytest.mark.parametrize("name", TASKS)
def test_loss_and_end_point_error_fall_on_a_fixed_batch(name: str) -> None:
    task = TASKS[name]()
    batch = layered_scenes.layered_pairs(
        layered_scenes.Materials(None, range(3)), np.random.default_rng(0), 1, Pairs(128, (2, 3), 0)
    )
    fixed = (*batch[:2], batch[0][:0]) if name == "pwc-small" else batch
    before, half_way, after = train(replace(task, batch=lambda _: fixed, held_out=(batch,)), Plan(14)).log
    assert after.losses["total"] < half_way.losses["total"] and after.held_out < 0.7 * before.held_out


@pytest.mark.parametrize(("name", "layout"), [("pwc-small", PwcSmall), ("multigrid", MultiGrid)])
def test_the_first_layout_still_loads_and_trains(name: str, layout: type, tmp_path: Path) -> None:
    state = layout().state_dict()
    assert type(NETWORKS[name](state)) is layout
    torch.save(state, tmp_path / "old.pth")
    _, result = train_network(TrainingJob(name, tmp_path / "new.pth", steps=1, init=tmp_path / "old.pth"))
    assert result.weights.keys() == state.keys()


@needs_data
@pytest.mark.exhaustive
def test_bundled_pwc_small_is_accurate_on_middlebury() -> None:
    error_px, _ = benchmark.middlebury_errors_px(benchmark.network("pwc-small"))
    assert error_px < 0.36  # 0.33 px; DIS and RAFT-small have 0.40 px


@needs_data
@pytest.mark.exhaustive
def test_bundled_multigrid_aligns_real_frames_better_than_its_untrained_start() -> None:
    pairs = list(benchmark.adjacent_frames(["sculpture", "walkin"]))
    networks = benchmark.network("multigrid"), benchmark.network("multigrid", trained=False)
    trained_db, untrained_db = (np.mean([benchmark.aligned_psnr(one, *pair) for pair in pairs]) for one in networks)
    assert trained_db > untrained_db + 2


@pytest.mark.slow
@needs_data
@pytest.mark.parametrize("name", TASKS)
def test_bundled_weights_follow_a_large_shift_of_blurred_compressed_frames(name: str) -> None:
    photograph = cv2.blur(benchmark.picture(benchmark.PAIRS.with_name("homography") / "graf1.png"), (7, 1))
    views = photograph[100:292, 100:420], photograph[121:313, 55:375]
    frames = [cv2.imdecode(cv2.imencode(".jpg", view, (cv2.IMWRITE_JPEG_QUALITY, 40))[1], 0) for view in views]
    forward, _ = FlowEstimator(name)(*frames)
    assert np.median(np.linalg.norm(forward[21:, :-45] - (45, -21), axis=2)) < 0.3
