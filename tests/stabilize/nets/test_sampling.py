"""Sampling of images by the networks. STABILIZE_TEST_DEVICE names the device."""

import os

import pytest

torch = pytest.importorskip("torch")

from stabilize.nets.sampling import read  # noqa: E402

DEVICE = os.environ.get("STABILIZE_TEST_DEVICE", "cpu")


def test_more_images_are_sampled_than_cudnn_takes_at_once(monkeypatch):
    if DEVICE == "cuda" and not torch.cuda.is_available():
        pytest.skip("PyTorch finds no CUDA device")
    count, grid_sample = 16 * 80 * 60, torch.nn.functional.grid_sample  # RAFT's lookups for 16 pairs of 640x480

    def like_cudnn(images, *arguments, **options):
        assert len(images) < 1 << 16
        return grid_sample(images, *arguments, **options)

    monkeypatch.setattr(torch.nn.functional, "grid_sample", like_cudnn)
    images, at = torch.rand(count, 1, 2, 2, device=DEVICE), torch.rand(count, 1, 1, 2, device=DEVICE)
    at[..., 1] = 0
    expected = torch.lerp(images[:, 0, 0, 0], images[:, 0, 0, 1], at[:, 0, 0, 0])
    torch.testing.assert_close(read(images, at).flatten(), expected)
