"""No command advises a gyro log to a clip that has one, even if that log is not usable."""

import cv2
import numpy as np
import pytest

from stabilize import analyse
from stabilize.config import Config
from stabilize.pipeline.context import Run
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.route import solve_motion, solve_run
from stabilize.pipeline.stages.sync import synchronise_motion
from stabilize.tuning import clip as tuning
from stabilize.video.probe import probe
from tests.metrics import scenes


def run(video):
    return solve_run(Run(plan_run(video, None, RunRequest()))).solution


def solve(video):
    motion = analyse(video)
    return solve_motion(motion, gyro=synchronise_motion(motion, video), video=probe(video))


def tune(video):
    clip = tuning.Clip(probe(video), Config(), None)
    assert clip.analysis.ended.wait(30)
    return clip.solve(Config(), clip.analysis).solution


@pytest.mark.slow
@pytest.mark.parametrize("has_log", [False, True])
@pytest.mark.parametrize("command", [run, solve, tune])
def test_a_rejected_sidecar_log_is_not_asked_for(command, has_log, tmp_path):
    rng = np.random.default_rng(0)
    texture = cv2.resize(rng.integers(0, 256, (18, 32), np.uint8), (128, 72))
    frames = [np.roll(texture, shift, 1) for shift in range(4)] + [0 * texture] * 16
    video = scenes.write(tmp_path / "clip.mkv", frames, 30)
    if has_log:
        rows = np.column_stack([np.arange(200) / 200, rng.normal(0, 0.3, (200, 3))])
        np.savetxt(tmp_path / "clip.csv", rows, "%.5f", ",", header="t,gx,gy,gz", comments="")
    (warning,) = (note for note in command(video).evidence.notes if "could not be tracked in" in note)
    assert ("gyro" in warning) != has_log
