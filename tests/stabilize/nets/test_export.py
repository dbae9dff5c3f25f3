"""ONNX export of a tiny network. The slow tests export the real ones."""

import numpy as np
import pytest

from stabilize.errors import UsageError

torch = pytest.importorskip("torch")
pytest.importorskip("onnx")
onnxruntime = pytest.importorskip("onnxruntime")

from stabilize.nets.export import Exportable, pattern, to_int8, to_onnx  # noqa: E402


class MeanFrame(torch.nn.Module):
    """Averages two frames, by way of a layer that is wide enough to be quantised."""

    def __init__(self):
        super().__init__()
        self.convolution = torch.nn.Conv2d(6, 64, 1, bias=False)
        self.convolution.weight.data = torch.eye(64, 6)[..., None, None]

    def forward(self, frames):
        features = self.convolution(torch.cat([frames[:, 0], frames[:, 1]], dim=1))
        return (features[:, :3] + features[:, 3:6]) / 2


NETWORK = Exportable(MeanFrame(), "picture", multiple=8)
FRAMES = pattern(NETWORK, (24, 40))  # not the size that is traced


def largest_error(model):
    (image,) = onnxruntime.InferenceSession(model).run(["picture"], {"frames": FRAMES})
    return np.abs(image - FRAMES.mean(axis=1)).max()


def test_an_exported_network_computes_the_same():
    assert largest_error(to_onnx(NETWORK)) < 1e-6


def test_int8_adds_only_rounding_error():
    assert 1e-4 < largest_error(to_int8(to_onnx(NETWORK), [FRAMES])) < 0.01


def test_a_pytorch_without_the_tracing_exporter_gives_a_usage_error(monkeypatch):
    monkeypatch.delattr(torch._C, "_jit_pass_onnx")
    with pytest.raises(UsageError, match="install torch=="):
        to_onnx(NETWORK)
