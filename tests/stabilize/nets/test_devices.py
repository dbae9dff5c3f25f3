"""Devices that are not available here: Metal's version limits and lock, and CUDA on Windows."""

import time
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest

from stabilize.errors import UsageError
from stabilize.nets import devices
from stabilize.nets.devices import device_lock, device_of


@pytest.mark.parametrize(
    "version, training, needed",
    [("2.9.1", False, "2.11"), ("2.11.0", False, None), ("2.12.1", True, "2.13"), ("2.13.0a0+git1", True, None)],
)
def test_metal_needs_a_recent_pytorch(monkeypatch, version, training, needed):
    available = SimpleNamespace(is_available=lambda: True)
    torch = SimpleNamespace(__version__=version, device=str, cuda=available, backends=SimpleNamespace(mps=available))
    monkeypatch.setattr(devices, "torch_for", lambda purpose: torch)
    assert device_of("cuda", training=training) == "cuda"
    if needed is None:
        assert device_of("mps", training=training) == "mps"
    else:
        with pytest.raises(UsageError, match=f"needs PyTorch {needed} .* {version} is installed"):
            device_of("mps", training=training)


@pytest.mark.parametrize(
    "platform, cuda, is_said", [("win32", None, True), ("win32", "12.8", False), ("linux", None, False)]
)
def test_pypis_pytorch_has_no_cuda_on_windows(monkeypatch, platform, cuda, is_said):
    absent = SimpleNamespace(is_available=lambda: False)
    torch = SimpleNamespace(version=SimpleNamespace(cuda=cuda), cuda=absent, backends=SimpleNamespace(mps=absent))
    monkeypatch.setattr(devices, "torch_for", lambda purpose: torch)
    monkeypatch.setattr(devices, "sys", SimpleNamespace(platform=platform))
    with pytest.raises(UsageError, match="'cuda' is not available") as error:
        device_of("cuda")
    assert ("PyPI's PyTorch for Windows has no CUDA" in str(error.value)) == is_said


def test_one_thread_at_a_time_uses_metal():
    inside = []

    def work(number):
        with device_lock(SimpleNamespace(type="mps")):
            inside.append(number)
            time.sleep(0.005)
            count = len(inside)
            inside.remove(number)
        return count

    with ThreadPoolExecutor(4) as pool:
        assert set(pool.map(work, range(8))) == {1}
