"""A trial solves the problem of the real run on an excerpt, and never makes that run fail."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize.config import Config
from stabilize.errors import SolveError
from stabilize.geometry.crop import IDENTITY
from stabilize.path.coverage import RAYS
from stabilize.path.parameters import DEFAULT_PARAMETERS
from stabilize.path.similarity import SimilarityPath
from stabilize.pipeline.route import solve_motion
from stabilize.reporting.advice import trials
from stabilize.settings import AxisStrength, PathConfig
from tests.stabilize.path.jittering_camera import FRAMES, SHIFT, motion_of
from tests.stabilize.path.shaking_camera import camera_of
from tests.stabilize.path.walking_subject import steps_of

SWAY = np.outer(0.15 * np.sin(np.arange(750) / 5), (0, 1))


def ratios(camera, frame, config):
    path = SimilarityPath(camera, np.tile(IDENTITY, (len(camera.timeline), 1)))
    return trials.shake_ratios(path, frame, config, replace(config, max_crop=0.3), DEFAULT_PARAMETERS)


@pytest.mark.slow
def test_a_trial_without_a_solution_suggests_nothing_and_the_run_goes_on(monkeypatch):
    def fail(*_, **__):
        raise SolveError("no solution")

    motion = motion_of(SHIFT + np.outer(np.diff(0.2 * np.sin(np.arange(FRAMES) / 8)), (0, 1)))
    assert [note.kind for note in solve_motion(motion, Config()).evidence.notes] == ["crop_limit_binds"]
    monkeypatch.setattr(trials, "solve_path", fail)
    assert not solve_motion(motion, Config()).evidence.notes


@pytest.mark.slow
def test_keyframes_keep_their_times_in_a_late_excerpt():
    camera, late_only = camera_of(steps_of(SWAY)), ((11.0, 0.0), (12.0, 1.0))
    keyframed = ratios(camera, 700, PathConfig(strength=AxisStrength(y=late_only)))
    assert keyframed[0] < 0.85
    np.testing.assert_allclose(keyframed, ratios(camera, 700, PathConfig()), rtol=1e-3)


@pytest.mark.slow
def test_frozen_duplicates_are_left_out_as_in_the_real_solve():
    distinct = camera_of(steps_of(SWAY[:120:2]))
    doubled = replace(camera_of(steps_of(np.repeat(SWAY[:120:2], 2, axis=0))), duplicate=np.arange(119) % 2 == 0)
    distinct = replace(distinct, timeline=replace(doubled.timeline, pts=doubled.timeline.pts[::2]))
    np.testing.assert_allclose(ratios(doubled, 0, PathConfig()), ratios(distinct, 0, PathConfig()))


@pytest.mark.slow
def test_a_trial_borrows_as_the_real_solve_does():
    motion = motion_of(SHIFT + np.outer(np.diff(0.15 * np.sin(np.arange(FRAMES) / 3)), (0, 1)))
    motion = replace(motion, edge_change=np.zeros((FRAMES - 1, RAYS), np.uint8))
    path = solve_motion(motion, Config()).path
    assert path.borrows
    assert max(trials.whole_shake_ratios(path, PathConfig(), DEFAULT_PARAMETERS)) < 2  # 38 without strips
