"""The bundled image networks improve a photograph that is degraded in a known way. No test data is needed."""

import av
import cv2
import numpy as np
import pytest

torch = pytest.importorskip("torch")

from stabilize.nets.fill.ovs import TwoBandOvs, blend_layers  # noqa: E402
from stabilize.nets.frame_network import load_frame_network  # noqa: E402
from stabilize.rendering.fill.residual_flow import build_flow_layers  # noqa: E402
from tests.short_clips import CLIPS  # noqa: E402

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _only_bundled_weights(tmp_path, monkeypatch):
    torch.set_num_threads(1)
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))


@pytest.fixture(scope="module")
def photo():
    """A part (192, 300, 3) of the demo clip's first frame, from 0 to 1."""
    with av.open(CLIPS.parent / "demo.mp4") as video:
        return next(video.decode(video=0)).to_ndarray(format="rgb24")[100:292, 100:400] / np.float32(255)


def psnr_db(image, truth):
    return -10 * np.log10(np.mean(np.square(image - truth)))


def test_film_finds_the_middle_of_a_pan(photo):
    pan, middle = np.stack([photo[:, :256], photo[:, 32:288]]), photo[:, 16:272]
    inner = np.s_[:, 32:-32]  # what both frames show
    assert psnr_db(load_frame_network("film")(pan)[inner], middle[inner]) > 40
    assert psnr_db(pan.mean(axis=0)[inner], middle[inner]) < 30  # the untrained network blends


def test_sttn_restores_soft_frames_and_spares_sharp_ones(photo):
    network, sharp = load_frame_network("sttn"), photo[:128, :192]
    cropped = cv2.resize(cv2.GaussianBlur(sharp, (0, 0), 0.8), None, fx=0.75, fy=0.75, interpolation=cv2.INTER_AREA)
    soft = cv2.resize(cropped, (192, 128), interpolation=cv2.INTER_CUBIC)
    noise = np.random.default_rng(0).normal(0, 1 / 255, (network.kind.frames, *soft.shape))
    assert psnr_db(network((soft + noise).astype(np.float32)), sharp) > psnr_db(soft, sharp) + 1
    assert psnr_db(network(np.stack([sharp] * network.kind.frames)), sharp) > 40


def test_ovs_fills_a_border_from_its_sharp_neighbours(photo):
    steps, truth, border = (1, -1, 2, -2, 3, -3), photo[:96, :128], np.s_[:, 96:]
    views = np.stack([np.dstack([truth, np.ones_like(truth[..., 0])])] * (1 + len(steps)))
    views[0][border] = 0
    views[1, ..., :3] = cv2.blur(truth, (7, 1))
    layers = build_flow_layers(views, steps, chained=True)
    networks = load_frame_network("ovs").network, TwoBandOvs(8, False)
    trained, untrained = (psnr_db(blend_layers(one, layers)[0][border], truth[border]) for one in networks)
    assert trained > untrained + 1
