"""The interpolation and restoration networks learn, from examples that hold what they should."""

from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import pytest

torch = pytest.importorskip("torch")

from stabilize.nets.interpolation.film import Film, SmallFilm, film  # noqa: E402
from stabilize.training import degradations, frame_examples  # noqa: E402
from stabilize.training.checkpoint_file import write_snapshot  # noqa: E402
from stabilize.training.datasets import Scene  # noqa: E402
from stabilize.training.flow_losses import pyramid_warp_loss  # noqa: E402
from stabilize.training.job import TrainingJob  # noqa: E402
from stabilize.training.recipes import build_task  # noqa: E402
from stabilize.training.run import train_network  # noqa: E402
from stabilize.training.task import Plan, Task  # noqa: E402
from stabilize.training.trainer import train  # noqa: E402
from tests.stabilize.training.textured_scene import shaken, texture  # noqa: E402


@pytest.fixture(autouse=True)
def _datasets(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Write the datasets `frames` and `pairs` into the current folder."""
    torch.set_num_threads(1)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("stabilize.training.frame_tasks.HELD_OUT_BATCHES", 1)
    world = texture()
    for top in (0, 100):
        names = [*(f"frames/train_sharp/{top}/{i}.png" for i in range(5)), *(f"pairs/{top}_{eye}.png" for eye in "LR")]
        for left, name in enumerate(names):
            Path(name).parent.mkdir(parents=True, exist_ok=True)
            cv2.imwrite(name, world[top : top + 100, left : left + 100])


def small_job(net: str, **options) -> TrainingJob:
    data, side_px = "pairs" if net == "nafssr" else "frames", 64 if net == "film" else 32
    return TrainingJob(net, "own.pth", [data], batch_size=2, patch_size=side_px, device="cpu", **options)


def on_one_batch(job: TrainingJob) -> Task:
    task = build_task(job, print, print, None)
    return replace(task, batch=lambda _: task.held_out[0])


@pytest.mark.slow
@pytest.mark.parametrize("net, int8", [("sttn", False), ("sttn", True), ("film", False), ("nafssr", False)])
@pytest.mark.ci_cases("sttn-False", "film-False", "nafssr-False")
def test_the_loss_falls_on_a_fixed_batch_and_the_error_with_it(net: str, int8: bool, monkeypatch) -> None:
    if int8:
        pytest.importorskip("torchao")
    monkeypatch.setattr("stabilize.training.trainer.ENTRIES", 3)
    log = train(on_one_batch(small_job(net)), Plan(24, int8=int8)).log
    assert log[-1].losses["total"] < 0.95 * log[1].losses["total"]
    assert log[-1].held_out < 0.9 * log[0].held_out
    assert ("flow" in log[-1].losses) == (net != "nafssr")


@pytest.mark.slow
def test_a_narrow_film_of_the_published_layout_resumes() -> None:
    """Earlier versions trained this layout, at a width of 8, and stored no options."""
    task = replace(on_one_batch(small_job("film")), network=lambda: Film(8, False))
    write_snapshot(Path("own.pth"), "film-own", train(task, Plan(1)))
    result = train_network(small_job("film", steps=2, resume=True), warn=print)[1]
    assert [entry.round for entry in result.log] == [0, 1, 2]
    assert type(film(result.weights)) is Film and type(film(SmallFilm(8, True).state_dict())) is SmallFilm


def test_the_warp_loss_is_lowest_for_the_true_flow() -> None:
    world = torch.from_numpy(texture() / np.float32(255)).permute(2, 0, 1)
    pair = torch.stack([world[:, :32, 4:36], world[:, :32, :32]])[None]
    flow = torch.tensor([[4.0, 0], [-4, 0]])[..., None, None].expand(2, 2, 32, 32)
    true, still, reverse = (pyramid_warp_loss([k * flow, k * flow[..., ::2, ::2] / 2], pair) for k in (1, 0, -1))
    assert true < 0.002 and 0.05 < still < reverse


def test_degraded_frames_stay_aligned_with_their_ground_truth(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(degradations, "UNDEGRADED_FRACTION", 0)
    monkeypatch.setattr(degradations, "SKIPPED_FRACTION", 0)
    for seed in range(3):
        example = frame_examples.restore_example(shaken(), np.random.default_rng(seed), 64)
        true, given = example.true[0, ..., 1].copy(), example.given[2, ..., 1].copy()
        shift = cv2.findTransformECC(true, given, np.eye(2, 3, dtype=np.float32), cv2.MOTION_TRANSLATION)[1][:, 2]
        assert np.abs(shift).max() < 0.15 and np.abs(true - given).mean() > 0.004


def test_an_undegraded_frame_is_its_own_ground_truth(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(degradations, "UNDEGRADED_FRACTION", 1)
    example = frame_examples.restore_example(Scene(shaken().sharp[:3]), np.random.default_rng(0), 32)
    np.testing.assert_array_equal(example.given[2], example.true[0])
