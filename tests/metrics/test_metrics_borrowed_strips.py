"""An output that shows the true scene beyond its input frame is measured by its warp, and has no black border."""

from pathlib import Path

import numpy as np
import pytest

from stabilize.metrics.judging import judge
from stabilize.metrics.report.moments import worst_moments
from tests.metrics import scenes
from tests.metrics.scenes import SIZE, figure, similarity, walk_cameras

WINDOW = 0.9  # fraction of the input's width and height
STRIP = 0.04  # fraction of the input's width by which the window leaves the right edge, at the peak


@pytest.mark.parametrize("is_black", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_a_borrowed_strip_is_measured_and_told_from_a_black_border(is_black: bool, walk_before: Path, tmp_path: Path):
    cameras, margin = walk_cameras(), (1 - WINDOW) / 2
    shifts = (margin + STRIP) * np.sin(np.linspace(0, np.pi, len(cameras))) ** 2
    beyond = np.maximum(shifts - margin, 0)
    frames = [
        scenes.view(camera @ similarity(dx=shift * SIZE[0], zoom=WINDOW))
        for camera, shift in zip(cameras, shifts, strict=True)
    ]
    for frame, width in zip(frames, is_black * beyond / WINDOW, strict=True):
        frame[:, round((1 - width) * SIZE[0]) :] = 0
    found = judge(scenes.write(tmp_path / "out.mkv", frames), walk_before)

    expected = {
        "visible": WINDOW * (WINDOW - beyond.mean()),
        "empty": beyond.mean() / WINDOW,
        "empty_max": beyond.max() / WINDOW,
        "black_max": is_black * beyond.max() / WINDOW,
        "edge_hits": np.mean(beyond > 0),
        "crop_left": margin + shifts.mean(),
        "crop_right": margin - shifts.mean(),
        "distortion": 1,
    }
    assert {name: figure(found, name) for name in expected} == pytest.approx(expected, abs=0.003)
    assert any("black" in moment.what for moment in worst_moments(found)) == is_black
    assert not any("border" in str(note) for note in found.notes)
