"""The frames and the regions of a video from which the trajectory is estimated."""

from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

import numpy as np
import pytest

import stabilize
from stabilize.core import Motion
from stabilize.errors import MotionError
from stabilize.fusion.depth.structure.video import analysis_images, video_trajectory
from stabilize.settings import MotionConfig
from stabilize.video.decode.reader import read_luma
from stabilize.video.probe import MediaInfo, probe
from stabilize.video.span import Span
from tests.short_clips import write_small

SIZE, FRAMES = (160, 90), 36
pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def clip(tmp_path_factory: pytest.TempPathFactory) -> tuple[MediaInfo, Motion]:
    file = write_small("walk", tmp_path_factory.mktemp("structure") / "walk.mp4", FRAMES, SIZE)
    return probe(file), stabilize.analyse(file)


def test_the_images_are_those_of_the_motion_whatever_part_is_selected(clip: tuple[MediaInfo, Motion]) -> None:
    video, motion = clip
    part = replace(video, span=Span(*motion.timeline.pts[[10, 20]].tolist()))
    with analysis_images(part, motion, MotionConfig()) as images, read_luma(video, SIZE) as whole:
        assert np.array_equal(list(images), [image for _, image in whole])


@pytest.mark.parametrize("frames, size, message", [(2, SIZE, "ends before the motion"), (2, (128, 72), "is 128x72")])
def test_another_video_is_refused(
    clip: tuple[MediaInfo, Motion], tmp_path: Path, frames: int, size: tuple[int, int], message: str
) -> None:
    other = probe(write_small("walk", tmp_path / "other.mp4", frames, size))
    with pytest.raises(MotionError, match=message):
        video_trajectory(other, clip[1], None, MotionConfig())


@pytest.mark.parametrize("ignore", [None, "0,0,80,90"])
def test_no_track_lies_in_an_ignored_region(clip: tuple[MediaInfo, Motion], ignore: str | None) -> None:
    with patch("stabilize.fusion.depth.structure.trajectory.solve_trajectory") as solve:
        video_trajectory(*clip, None, MotionConfig(ignore=ignore))
    tracks = solve.call_args.args[0]
    x = tracks.points[:, ::2].transpose(1, 0, 2)[:, tracks.track >= 0]
    assert x.size > 20 * FRAMES and (x.min() > 0) == (ignore is not None)
