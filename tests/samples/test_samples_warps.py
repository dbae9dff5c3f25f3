"""The benchmark of `--quality high` scores the warp fields that the output was rendered with."""

from dataclasses import replace

import numpy as np
import pytest

from benchmarks.judge import frames
from benchmarks.quality.depth import stabilise
from samples import MOTIONS, write_clip


@pytest.mark.slow
def test_the_recorded_warps_are_those_of_the_output(small, tmp_path) -> None:
    source, output = tmp_path / "input.mp4", tmp_path / "output.mp4"
    write_clip(replace(small, height=180, duration_s=0.4, motion=MOTIONS["strong"]), source, files=False)
    warps, size = stabilise(source, output, "--max-crop", "0.1")
    assert 0.8 < np.median(warps.source_area_px()) / np.prod(size) < 0.99
    points = np.random.default_rng(0).integers(0, (320, 180), (400, 2))
    x, y = warps.to_source(0, points.astype(float)).round().astype(int).clip(0, (319, 179)).T
    shown = next(frames(output))[2 * points[:, 1], 2 * points[:, 0]]
    assert np.corrcoef(shown, next(frames(source))[2 * y, 2 * x])[0, 1] > 0.9
