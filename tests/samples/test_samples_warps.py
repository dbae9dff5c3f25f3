"""The benchmark of `--quality high` scores the warp fields that the output was rendered with."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from benchmarks.judge import frames
from benchmarks.quality.depth import measure_real, write_images
from benchmarks.quality.depth_runs import stabilise
from samples import MOTIONS, Gyro


@pytest.mark.slow
def test_the_recorded_warps_are_those_of_the_output(small, tmp_path) -> None:
    spec = replace(small, height=180, duration_s=0.4, motion=MOTIONS["strong"], gyro=Gyro())
    run = stabilise(spec, ["--max-crop", "0.1"], tmp_path, reuse=True)
    assert stabilise(spec, ["--max-crop", "0.1"], tmp_path, reuse=True).processor_s == run.processor_s
    assert 0.8 < measure_real(run)["view"] < 0.99
    points = np.random.default_rng(0).integers(0, (320, 180), (400, 2))
    x, y = run.warps.to_source(0, points.astype(float)).round().astype(int).clip(0, (319, 179)).T
    shown = next(frames(run.output))[2 * points[:, 1], 2 * points[:, 0]]
    assert np.corrcoef(shown, run.input_frames()[0][2 * y, 2 * x])[0, 1] > 0.9
    write_images("small", (run, run), tmp_path / "images")
    assert len(list((tmp_path / "images").glob("small-*.png"))) == 2
