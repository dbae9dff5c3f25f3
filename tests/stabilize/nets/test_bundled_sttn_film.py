"""The bundled STTN and FILM on real clips that they were not trained on, through the renderer."""

from __future__ import annotations

from pathlib import Path

import pytest

torch = pytest.importorskip("torch")

from benchmarks import restoration  # noqa: E402
from benchmarks.peers import CLIPS  # noqa: E402
from stabilize.rendering.compose import COMPOSERS  # noqa: E402
from stabilize.rendering.restore import restored  # noqa: E402

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not CLIPS.is_dir(), reason=f"{CLIPS} is absent")]


@pytest.fixture(autouse=True)
def _only_bundled_weights(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    torch.set_num_threads(1)
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    monkeypatch.setattr("benchmarks.paths.WORK", tmp_path)


def test_sttn_gains_a_decibel_without_flicker_and_spares_sharp_frames(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr(restoration, "SCORED", slice(7, 10))
    clip, crop = restoration.degrade_clip(CLIPS / "flamingos.avi", tmp_path), COMPOSERS["crop"]
    sttn, truth = restored(crop, "sttn", "cpu"), clip.ground_truth()
    bicubic, made = clip.render(crop), clip.render(sttn)
    assert restoration.score(made, truth).psnr_db > restoration.score(bicubic, truth).psnr_db + 1
    assert restoration.temporal_error(made, truth) < restoration.temporal_error(bicubic, truth)
    assert restoration.score(clip.render(sttn, degraded=False), truth).psnr_db > 40
