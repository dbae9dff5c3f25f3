"""ONNX export of a tiny network. The slow tests export the real ones."""

from __future__ import annotations

import numpy as np
import pytest

torch = pytest.importorskip("torch")
pytest.importorskip("onnx")
onnxruntime = pytest.importorskip("onnxruntime")

from stabilize.nets.export import Exportable, to_onnx  # noqa: E402


class MeanFrame(torch.nn.Module):
    def forward(self, frames):
        return frames.mean(dim=1)


def test_an_exported_network_runs_at_a_size_that_was_not_traced():
    session = onnxruntime.InferenceSession(to_onnx(Exportable(MeanFrame(), "picture", multiple=8)))
    frames = np.random.default_rng(0).random((1, 2, 3, 24, 40), np.float32)
    np.testing.assert_allclose(session.run(["picture"], {"frames": frames})[0], frames.mean(axis=1), atol=1e-6)
    assert session.get_modelmeta().custom_metadata_map == {"multiple": "8"}
