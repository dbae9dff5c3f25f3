"""The split of the remaining shake finds known causes, and the depth benchmark reports missed targets."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from benchmarks.depth import measure_real, missed_targets, write_images
from benchmarks.depth_runs import HARD, stabilise
from benchmarks.judge import frames
from benchmarks.residual_models import STAGES, remaining_px, rigid_tracks
from samples import MOTIONS, Gyro

NOISE_PX = 0.05


def tracks_with(cause: str) -> np.ndarray:
    """A forward walk past a wall with nearer things scattered before it, and one cause of acceleration."""
    rng = np.random.default_rng(0)
    xy = rng.uniform((-320, -180), (320, 180), (300, 2))
    nearness = np.where(rng.random((300, 1)) < 0.4, 0.05, rng.uniform(0.1, 0.6, (300, 1)))
    second = {
        "whole frame": (0.5, 0.2) + 0.003 * xy[:, ::-1] * (-1, 1),
        "parallax": nearness * (0, 6),
        "rolling shutter": np.cos(xy[:, 1:] / 60) * (1, 0.3),
        "other smooth": np.sin(xy[:, :1] / 45) * np.sin(xy[:, 1:] / 45) * (1, 1),
        "noise": 0 * xy,
    }[cause] + rng.normal(0, NOISE_PX, xy.shape)
    step = 0.04 * nearness * (xy - (30, -10))
    return np.array([xy - step + second / 2, xy, xy + step + second / 2])


@pytest.mark.parametrize("cause", STAGES[1:])
def test_each_cause_is_removed_mostly_by_its_own_model(cause: str) -> None:
    removed = -np.diff(remaining_px(tracks_with(cause), readout_axis=1))
    assert STAGES[1 + removed.argmax()] == cause


def test_no_model_explains_noise() -> None:
    left = remaining_px(tracks_with("noise"), readout_axis=1)
    np.testing.assert_allclose(left, NOISE_PX * np.sqrt(2 * np.log(2)), rtol=0.1)  # the median of a Rayleigh variable


def test_an_object_that_crosses_the_epipolar_lines_is_not_rigid() -> None:
    tracks = tracks_with("noise")
    moving = (tracks[1, :, 0] > 220) & (np.abs(tracks[1, :, 1]) < 90)
    tracks[2, moving, 1] += 20
    rigid = rigid_tracks(tracks)
    assert rigid[~moving].mean() > 0.95 and rigid[moving].mean() < 0.1


def test_missed_targets_are_named() -> None:
    default = {"acceleration": 1.0, "worst_jerk": 5.0, "view": 0.8, "bend": 0.02, "flex": np.nan}
    good = default | {"acceleration": 0.6, "worst_jerk": 2.5, "view": 0.79, "bend": 0.03}
    pairs = dict.fromkeys(HARD, (default, good))
    assert not list(missed_targets(pairs))
    assert len(list(missed_targets(dict.fromkeys(HARD, (default, default))))) == 2
    pairs["dog"] = default, good | {"view": 0.77, "bend": 0.1, "acceleration": np.nan}
    pairs["near-lane"] = default | {"near_bob": 2.0}, good | {"near_bob": 1.1}
    subjects = [" ".join(line.split()[:2]) for line in missed_targets(pairs)]
    assert subjects == ["hard clips:", "dog: view", "dog: acceleration", "dog: bend", "near-lane: near_bob"]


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
