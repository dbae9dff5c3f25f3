"""The trainer finds a known filter: alone, resumed, in bfloat16, rounded, and in two processes."""

import os
import socket
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

torch = pytest.importorskip("torch")

from stabilize.errors import InputError, UsageError  # noqa: E402
from stabilize.training.checkpoint_file import read_snapshot, read_weights, write_snapshot  # noqa: E402
from stabilize.training.photometric import census, charbonnier  # noqa: E402
from stabilize.training.task import Plan, Snapshot  # noqa: E402
from stabilize.training.trainer import train  # noqa: E402
from tests.stabilize.training.filter_task import TASK, error, examples, taps  # noqa: E402


@pytest.mark.parametrize("bf16", [False, True])
def test_it_finds_the_filter(bf16: bool) -> None:
    kinds = set()

    def losses(network, batch):
        kinds.add(network(batch[0]).dtype)
        return TASK.losses(network, batch)

    result = train(replace(TASK, losses=losses), Plan(100, bf16=bf16))
    assert taps(result) == pytest.approx([0.5, -1], abs=0.02)
    assert kinds == {torch.bfloat16 if bf16 else torch.float32}
    assert [line.round for line in result.log] == list(range(0, 101, 10))
    assert result.log[-1].held_out < 0.01 * result.log[0].held_out


def test_losses_count_by_their_weights() -> None:
    """Ridge regression with a weight of 1 halves the solution."""
    result = train(replace(TASK, weights={"error": 1.0, "size": 1.0}), Plan(100))
    assert taps(result) == pytest.approx([0.25, -0.5], abs=0.02)


def test_a_resumed_training_ends_as_the_unbroken_one(tmp_path: Path) -> None:
    kept: list[Snapshot] = []
    whole = train(TASK, Plan(20), keep=kept.append)
    write_snapshot(tmp_path / "a.pth", "filter", kept[3])
    resumed = train(TASK, Plan(20), read_snapshot(tmp_path / "a.pth", "filter"))
    assert taps(kept[3]) != taps(resumed) == taps(whole) != taps(train(TASK, Plan(20, seed=1)))
    assert [line.losses for line in resumed.log] == [line.losses for line in whole.log]
    assert train(TASK, Plan(1), read_weights(tmp_path / "a.pth")).log[0].held_out == kept[3].log[-1].held_out
    with pytest.raises(InputError, match="of filter, not of dvs"):
        read_snapshot(tmp_path / "a.pth", "dvs")


def test_it_ends_with_the_round_in_which_the_time_is_over() -> None:
    log = train(TASK, Plan(limit_s=0.1)).log
    assert log[-2].seconds < 0.1 <= log[-1].seconds


def test_weights_that_are_no_numbers_are_never_kept() -> None:
    kept: list[Snapshot] = []
    with pytest.raises(UsageError, match="diverged at step 1"):
        train(replace(TASK, losses=lambda *given: {"error": error(*given) / 0}), Plan(5), keep=kept.append)
    assert not kept


@pytest.mark.slow
def test_it_learns_through_rounding() -> None:
    pytest.importorskip("torchao")
    levels = replace(
        TASK,
        network=lambda: torch.nn.Conv2d(2, 8, 1),
        val_metric=lambda network, batch: torch.tensor(len(network(batch[0]).unique())),
    )
    result = train(levels, Plan(100, int8=True))
    assert result.log[-1].held_out <= 256 < train(levels, Plan(1)).log[-1].held_out
    assert taps(result) == pytest.approx([0.5, -1] * 8, abs=0.03)
    assert set(result.weights) == {"weight", "bias"}


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="the loopback interface has another name")
def test_two_processes_learn_what_one_does_from_both_their_batches() -> None:
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = str(free.getsockname()[1])
    shared = os.environ | {"MASTER_ADDR": "127.0.0.1", "MASTER_PORT": port, "GLOO_SOCKET_IFNAME": "lo"}
    program = (
        "from stabilize.training.task import Plan; from stabilize.training.trainer import train; "
        "from tests.stabilize.training.filter_task import TASK, taps; print(*taps(train(TASK, Plan(12))))"
    )
    processes = [
        subprocess.Popen(
            [sys.executable, "-c", program],
            env=shared | {"RANK": rank, "LOCAL_RANK": rank, "WORLD_SIZE": "2"},
            cwd=Path(__file__).parents[3],
            stdout=subprocess.PIPE,
        )
        for rank in "01"
    ]
    try:
        first, second = ([float(tap) for tap in one.communicate(timeout=90)[0].split()[-2:]] for one in processes)
    finally:
        for one in processes:
            one.kill()
    rounds = iter(range(12))

    def both(_):
        index = next(rounds)
        generators = [np.random.default_rng([0, index, rank]) for rank in (0, 1)]
        for rng in generators:
            rng.integers(1 << 62)  # PyTorch's seed
        return tuple(map(torch.cat, zip(*map(examples, generators), strict=True)))

    assert first == second == pytest.approx(taps(train(replace(TASK, batch=both), Plan(12))), abs=1e-5)
    assert first != pytest.approx(taps(train(TASK, Plan(12))), abs=1e-5)


def test_census_sees_a_shift_and_no_change_of_exposure() -> None:
    picture = torch.tensor(np.random.default_rng(0).uniform(0, 0.7, (1, 3, 24, 24)), dtype=torch.float32)
    assert census(1.2 * picture + 0.1, picture) < 0.01 and census(picture.roll(1, -1), picture) > 0.3
    assert float(charbonnier(picture + 0.1, picture)) == pytest.approx(0.1, abs=1e-4)
    spoilt, mask = picture.clone(), torch.ones(1, 1, 24, 24)
    spoilt[..., :8], mask[..., :11] = 0, 0
    assert census(spoilt, picture, mask) < 1e-6 and charbonnier(spoilt, picture, mask) < 0.002
