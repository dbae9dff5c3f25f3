"""A parameter that is passed to an entry point of the path reaches the code that uses it."""

from dataclasses import replace
from functools import cache

import numpy as np
import pytest

from stabilize.core import Subject
from stabilize.path.crop_solver.hyperlapse import solve_hyperlapse
from stabilize.path.crop_solver.solve import solve_path
from stabilize.path.crop_solver.target import solve_towards
from stabilize.path.online.solver import solve_outlooks
from stabilize.path.parameters import PathParameters
from stabilize.path.residual import residual_motion
from stabilize.path.rotation.solver import solve_rotation
from stabilize.path.similarity import SimilarityPath
from stabilize.reporting.advice.diagnosis import diagnose
from stabilize.settings import PathConfig
from tests.stabilize.path.jittering_camera import FAULT, FRAMES, motion_of, wrong_gyro
from tests.stabilize.path.outlooks import window_outlooks
from tests.stabilize.path.shaking_camera import camera_of, shaky_steps

# An inner function warns if its caller has not passed the parameters on.
CAMERA = camera_of(shaky_steps(20))
IDENTITY = np.array([1.0, 0, 0, 0])


def with_value(parameters, dotted_name, value):
    name, _, rest = dotted_name.partition(".")
    return replace(parameters, **{name: with_value(getattr(parameters, name), rest, value) if rest else value})


def default_solver(parameters):
    return solve_path(CAMERA, PathConfig(), parameters=parameters).crop_pose


def tripod(parameters):
    return solve_path(CAMERA, PathConfig(tripod=True, max_crop=0.02), parameters=parameters).crop_pose


def reframed_subject(parameters, steady="auto"):
    subject = Subject(shaky_steps(20, 1), np.full((20, 2), 0.3), np.full(20, 0.3), np.ones(19))
    config = PathConfig(aspect="9:16", steady=steady)
    return solve_path(replace(CAMERA, subject=subject), config, parameters=parameters).crop_pose


def held_subject(parameters):
    return reframed_subject(parameters, "subject")


def network_target(parameters):
    target = np.tile([1, 0, 0.05, 0], (20, 1))
    return solve_towards(CAMERA, lambda shot: target, PathConfig(), parameters=parameters).crop_pose


def hyperlapse(parameters):
    return solve_hyperlapse(CAMERA, 3, PathConfig(), parameters=parameters).timeline.pts


def online(parameters):
    def window_camera(frames):
        return camera_of(CAMERA.step[frames.start : frames.stop - 1])

    outlooks = window_outlooks(CAMERA, window_camera, 4)
    return solve_outlooks(CAMERA, outlooks, PathConfig(look_ahead=4), parameters=parameters).crop_pose


def rotation(parameters):
    return solve_rotation(camera_of(shaky_steps(FRAMES)), wrong_gyro()[1], PathConfig(), parameters=parameters).zoom


def centred_path(jump=0.0):
    pose = np.tile(0.8 * IDENTITY, (FRAMES, 1))
    pose[FAULT, 2] = jump
    return SimilarityPath(camera_of(np.tile(IDENTITY, (FRAMES - 1, 1))), pose)


def diagnosis(parameters):
    motion, path = motion_of(), centred_path(0.1)
    return len(
        diagnose(motion, path, residual_motion(motion, path), PathConfig(tripod=True), (), parameters=parameters)
    )


@cache
def default_result(run):
    return run(PathParameters())


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("run", "name", "value"),
    [
        (default_solver, "objective.zoom", 100.0),
        (default_solver, "objective.rounds", 1),
        (default_solver, "objective.velocity.weight", 0.0),
        (tripod, "objective.tripod_speed_weight", 0.0),
        (reframed_subject, "subject.sway_cost", 10.0),
        (held_subject, "subject.acceleration_limit.input_fraction", 0.0),
        (reframed_subject, "framing.head_padding", 0.3),
        (reframed_subject, "framing.head.default_half_size", 0.3),
        (network_target, "objective.target", 0.1),
        (hyperlapse, "hyperlapse.view_speed_weight", 1e4),
        (online, "online.control.roll_room", 0.01),
        (online, "online.zoom.travel_s", 0.01),
        (rotation, "rotation.zoom_fade_s", 0.1),
        (diagnosis, "diagnosis.lock_tolerance", 1.0),
    ],
)
def test_a_parameter_changes_the_result(run, name, value):
    assert not np.array_equal(run(with_value(PathParameters(), name, value)), default_result(run))


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("run", "phrases"),
    [
        (default_solver, ["frames 0-19: retained width"]),
        (tripod, ["no single locked view"]),
        (online, ["look-ahead", "retained width"]),
    ],
)
def test_the_decisions_are_logged_in_a_few_lines(run, phrases, caplog):
    with caplog.at_level("DEBUG", "stabilize.path"):
        result = run(PathParameters())
    lines = [record.getMessage() for record in caplog.records if record.levelname == "INFO"]
    assert len(lines) <= 5
    assert [phrase for phrase in phrases if phrase not in "\n".join(lines)] == []
    np.testing.assert_array_equal(result, default_result(run))
