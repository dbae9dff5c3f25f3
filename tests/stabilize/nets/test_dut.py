"""DUT's smoother on long paths; what the original says of short ones is in test_zoo.py."""

import pytest

torch = pytest.importorskip("torch")

from stabilize.nets.path import dut  # noqa: E402


def test_a_long_path_is_smoothed_in_parts_as_in_one(monkeypatch: pytest.MonkeyPatch) -> None:
    torch.set_num_threads(1)
    torch.manual_seed(1)
    network = dut.Smoother().eval().requires_grad_(False)
    path = torch.randn(2, 30, 5, 7).cumsum(dim=1)
    whole = network.smoothed(path)
    monkeypatch.setattr(dut, "PART_FRAMES", 8)
    assert (network.smoothed(path) - whole).abs().max() < 1e-4
    assert (network.smoothed(path, every=3) - whole[..., ::3, ::3]).abs().max() < 1e-4
