"""What a network that restores is given, and where its answer goes."""

import sys
from types import SimpleNamespace

import numpy as np
import pytest

from stabilize.rendering.compose import COMPOSERS
from stabilize.rendering.renderer import output_frames
from stabilize.rendering.restore import networks as restore
from stabilize.rendering.warp.backends import open_backend
from stabilize.settings import RenderConfig
from tests.stabilize.rendering.rendering_scene import filmed, shaky


def test_the_network_sees_five_frames_that_stand_still(monkeypatch: pytest.MonkeyPatch) -> None:
    seen = []

    def network(frames: np.ndarray) -> np.ndarray:
        seen.append(frames)
        return np.asarray(frames[2])

    path, warp = shaky(5), open_backend(RenderConfig(), "left")
    loader = SimpleNamespace(load_frame_network=lambda name, device: network)  # the real module needs PyTorch
    monkeypatch.setitem(sys.modules, "stabilize.nets.frame_network", loader)
    composer = restore.with_restoration(COMPOSERS["crop"], "edvr", "cpu")
    usual = list(output_frames(filmed(path), path, warp, COMPOSERS["crop"]))
    found = list(output_frames(filmed(path), path, warp, composer))
    inner = np.s_[:, 12:-12, 12:-12]
    for frames in seen:
        assert frames.shape[0] == 5 and np.abs(frames[inner] - frames[2][inner[1:]]).mean() < 0.02
    for before, after in zip(usual, found, strict=True):  # the middle frame as an answer leaves all as it was
        assert all((a == b).all() for a, b in zip(before.planes, after.planes, strict=True))
