"""A duplicate frame moves along the path, unless a followed subject would jump. What still stutters has a note."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize import Parameters
from stabilize.core import Subject
from stabilize.fusion.parameters import DuplicateParameters, FusionParameters
from stabilize.geometry.parameters import SubjectJumpParameters
from stabilize.pipeline.route import solve_motion
from stabilize.pipeline.stages.sync import GyroResult
from stabilize.settings import PathConfig, RenderConfig
from stabilize.settings.config import Config
from tests.stabilize.fusion.shifting_camera import log, motion

pytestmark = pytest.mark.slow

PAIRS, PX, PAN_PX = 60, 1 / 320, 4
DUPLICATE = np.isin(np.arange(PAIRS), [9, 15, 19, 30, 37, 43, 50])
INSERTED = 1.0 - DUPLICATE  # the time between the captures of each pair, in frames
LOST = INSERTED + np.roll(DUPLICATE, 1)


def solve_pan(intervals=INSERTED, subject_px=None, *, with_log=False, config=None, **keywords):
    """Solve an even pan. A small subject moves through the frame by `subject_px` per interval."""
    unit_shift = np.outer(intervals, (PX, 0))
    measured = replace(motion(PAN_PX * unit_shift), duplicate=DUPLICATE.astype(np.float32))
    if subject_px is not None:
        step = np.column_stack([np.ones(PAIRS), np.zeros(PAIRS), subject_px * unit_shift])
        subject = Subject(step, np.zeros((PAIRS + 1, 2)), np.full(PAIRS + 1, 0.03), np.ones(PAIRS))
        measured = replace(measured, subject=subject)
    rotation = replace(log(PAN_PX * unit_shift), capture_s=np.append(0, intervals.cumsum()) / 30)
    return solve_motion(measured, config, GyroResult(rotation if with_log else None), **keywords)


def has_note(solution):
    return any(note.kind == "duplicates_stutter" for note in solution.evidence.notes)


def jerk_px(position):
    return np.abs(np.diff(position, 2, axis=0)).max() / PX


@pytest.mark.parametrize("with_log", [False, True])
@pytest.mark.parametrize("intervals", [INSERTED, LOST], ids=["inserted", "lost"])
def test_the_background_is_even_unless_a_subject_is_followed(intervals, with_log):
    alone, followed = (solve_pan(intervals, subject_px, with_log=with_log) for subject_px in (None, 0))
    assert jerk_px(alone.path.poses()[1][:, 1]) < 0.3 and not has_note(alone)
    assert jerk_px(followed.path.crop_pose) < 0.3 and has_note(followed)
    assert not has_note(followed.as_rendered(RenderConfig(fps=30)))


@pytest.mark.parametrize(
    "subject_px, config, is_frozen",
    [
        (-3 * PAN_PX, Config(), False),
        (-3 * PAN_PX, Config(path=PathConfig(center=True)), True),
        (-3 * PAN_PX, Config(render=RenderConfig(fps=30)), True),
        (0, Config(path=PathConfig(steady="background")), False),
    ],
)
def test_what_is_frozen_depends_on_what_the_output_follows(subject_px, config, is_frozen):
    solution = solve_pan(subject_px=subject_px, config=config)
    assert (solution.path.camera.duplicate is not None) == is_frozen and has_note(solution)


def test_the_online_solver_has_the_note():
    assert has_note(solve_pan(subject_px=0, config=Config(path=PathConfig(solver="online"))))


def test_the_parameters_arrive():
    tolerant = FusionParameters(
        duplicates=DuplicateParameters(jump=SubjectJumpParameters(subject_jump_min=1.0), visible_stutter=1.0)
    )
    solution = solve_pan(subject_px=0, parameters=Parameters(fusion=tolerant))
    assert solution.path.camera.duplicate is None and not has_note(solution)
