"""The route of a run: all entry points pass through the same stages, and rendering starts without their results."""

import weakref

import numpy as np
import pytest

import stabilize
from stabilize import pipeline
from stabilize.errors import MotionError
from stabilize.pipeline.analysis import measure
from tests.short_clips import write_small

pytestmark = pytest.mark.slow
FRAMES = 12


@pytest.fixture(scope="module")
def video(tmp_path_factory):
    return write_small("walk", tmp_path_factory.mktemp("route") / "walk.mp4", FRAMES, (160, 96))


def test_a_whole_run_and_the_single_steps_give_the_same_path(video, tmp_path):
    rendered = []

    def keep_path(info, solution, *_):
        rendered.append(solution.path)
        return ()

    report = stabilize.stabilize_video(video, tmp_path / "out.mp4", rendering=keep_path)
    assert list(report.seconds) == ["analyse", "gyro", "solve", "render"]
    for path in (stabilize.solve(stabilize.analyse(video)), pipeline.solve_video(video)[1].path):
        np.testing.assert_array_equal(path.crop_pose, rendered[0].crop_pose)
        np.testing.assert_array_equal(path.camera.wobble, rendered[0].camera.wobble)


def test_the_motion_and_its_decoder_are_freed_before_rendering(video, tmp_path):
    seen = {}

    def analysis(source, *arguments):
        motion, warnings = measure(source, *arguments)
        seen.update(mesh=weakref.ref(motion.mesh), container=source.container)
        return motion, warnings

    def rendering(*_):
        assert seen["mesh"]() is None
        assert not seen["container"].streams
        return ("rendered",)

    report = stabilize.stabilize_video(video, tmp_path / "out.mp4", analysis=analysis, rendering=rendering)
    assert "rendered" in report.warnings


def test_solve_explains_an_argument_of_the_wrong_kind(video):
    motion = stabilize.analyse(video)
    with pytest.raises(TypeError, match="rotation"):
        stabilize.solve(motion, gyro=stabilize.gyro_rotation(video, motion))
    with pytest.raises(MotionError, match="analyse"):
        stabilize.solve(video)
