"""The bundled STTN and FILM on real clips that they were not trained on, through the renderer."""

from pathlib import Path

import cv2
import numpy as np
import pytest

torch = pytest.importorskip("torch")

from benchmarks.features import interpolation  # noqa: E402
from benchmarks.features.held_out import judge_frames  # noqa: E402
from benchmarks.networks import restoration  # noqa: E402
from benchmarks.peers import CLIPS  # noqa: E402
from stabilize.nets.frame_network import load_frame_network  # noqa: E402
from stabilize.rendering.compose import COMPOSERS  # noqa: E402
from stabilize.rendering.restore.networks import with_restoration  # noqa: E402

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not CLIPS.is_dir(), reason=f"{CLIPS} is absent")]


@pytest.fixture(autouse=True)
def _only_bundled_weights(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    torch.set_num_threads(1)
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))


@pytest.mark.exhaustive
def test_sttn_gains_a_decibel_without_flicker_and_spares_sharp_frames(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr(restoration, "SCORED", slice(7, 10))
    clip, crop = restoration.degrade_clip(CLIPS / "flamingos.avi", tmp_path), COMPOSERS["crop"]
    sttn, truth = with_restoration(crop, "sttn", "cpu"), clip.ground_truth()
    bicubic, made = clip.render(crop), clip.render(sttn)
    assert judge_frames(made, truth).psnr_db > judge_frames(bicubic, truth).psnr_db + 1
    assert restoration.temporal_error(made, truth) < restoration.temporal_error(bicubic, truth)
    assert judge_frames(clip.render(sttn, degraded=False), truth).psnr_db > 40


@pytest.mark.exhaustive
def test_film_follows_motion_about_as_well_as_the_default() -> None:
    frames = interpolation.excerpt(CLIPS / "hippo.mp4")[-7:]
    made = interpolation.blend(frames[::2]), *(interpolation.interpolate(one, frames[::2]) for one in ("flow", "film"))
    blending, flow, film = (interpolation.score(one, frames[1::2]).psnr_db for one in made)
    assert film > blending + 3  # the untrained network blends
    assert film > flow - 0.5

    scene = cv2.cvtColor(frames[0], cv2.COLOR_YUV2RGB_I420)[:192] / np.float32(255)
    pan = np.stack([scene[:, :384], scene[:, 32:416]])  # exactly one pixel of the coarsest scale
    assert np.abs(load_frame_network("film")(pan) - scene[:, 16:400])[:, 32:-32].mean() < 0.01
