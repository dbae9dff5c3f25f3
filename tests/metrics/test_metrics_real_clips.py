"""Real recordings: the score belongs to the recording, not to its encoding."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest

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
