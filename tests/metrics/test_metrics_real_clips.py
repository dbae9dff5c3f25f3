"""Real recordings: the score belongs to the recording, not to its encoding."""

import shutil
import subprocess
from pathlib import Path

import pytest

from stabilize import stabilize_video
from stabilize.metrics.judging import judge

FFMPEG = shutil.which("ffmpeg")
SAME = ("stability", "visible", "empty", "distortion")


def head(clip: Path, folder: Path) -> Path:
    path = folder / f"{clip.stem}_head.mkv"
    encode(clip, path, "-t", "4.5", "-c:v", "ffv1")
    return path


def encode(source: Path, target: Path, *options: str) -> None:
    assert FFMPEG is not None
    command = [FFMPEG, "-v", "error", "-y", "-i", str(source), "-an", "-fps_mode", "passthrough", *options, str(target)]
    subprocess.run(command, check=True)


@pytest.mark.slow
@pytest.mark.skipif(FFMPEG is None, reason="needs ffmpeg")
@pytest.mark.parametrize("clip", ["hippo.mp4", "sculpture.m4v", "walkin.m4v", "dusk.mp4"])
@pytest.mark.exhaustive  # robust/test_robust_stability.py checks this on a generated clip
def test_scores_do_not_depend_on_encoding_or_resolution(clip: str, data: Path, clips: Path) -> None:
    original = head(data / "clips" / clip, clips)
    changed = clips / f"{original.stem}_changed.mkv"
    encode(original, changed, "-vf", "scale=iw/2:ih/2:flags=area", "-c:v", "libx264", "-crf", "18")
    before, after = judge(original, original), judge(changed, original)
    for name in SAME:
        assert after[name].value == pytest.approx(before[name].value, abs=0.01), name


@pytest.mark.slow
def test_a_result_of_gyroflow_gets_all_scores(data: Path) -> None:
    found = judge(data / "edge/pantilt_gyroflow.mp4", data / "gyro/pantilt.mp4")
    assert all(found[key].value is not None for key in (*SAME, "vibration", "shake", "sharpness"))
    assert found["visible"].failures < 0.1 * found["visible"].total and found["distortion"].value > 0.99


@pytest.mark.slow
@pytest.mark.skipif(FFMPEG is None, reason="needs ffmpeg")
def test_metrics_and_run_agree_on_the_area_that_a_lens_correction_retains(data: Path, tmp_path: Path) -> None:
    source, target = tmp_path / "in.mkv", tmp_path / "out.mkv"
    encode(data / "real_gyro/gopro/hero5.mp4", source, "-vf", "scale=480:270", "-c:v", "ffv1")
    lens = data / "telemetry/profiles/hero6_wide_no_eis_16by9.json"
    report = stabilize_video(source, target, lens=lens, lens_correction=1)
    assert judge(target, source)["visible"].value == pytest.approx(report.crop_kept, abs=0.03)
