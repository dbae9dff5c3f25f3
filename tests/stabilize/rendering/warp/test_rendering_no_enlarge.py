"""With --no-upscale the output is as large as what the crop keeps, pixel for pixel."""

from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest

from stabilize.config import Config, with_settings
from stabilize.core import CameraPath, FrameGeometry, Timeline
from stabilize.errors import UsageError
from stabilize.path.similarity import SimilarityPath
from stabilize.pipeline import render
from stabilize.rendering.warp.size import scaled_size
from stabilize.video.decode.reader import read_frames
from stabilize.video.probe import probe
from tests.stabilize.video.clipmaker import write

FRAMES, SIZE = 6, (160, 96)
KEPT = ["render.no_enlarge=true", "encode.codec=ffv1"]


def cropped(path: Path, shares: list[float]) -> SimilarityPath:
    """A camera that stands, of whose frames the middle is kept."""
    timeline = Timeline(np.array([frame.pts for frame in read_frames(path)], np.int64), probe(path).video.time_base)
    steps, still = np.tile([1.0, 0, 0, 0], (FRAMES - 1, 1)), np.zeros((FRAMES, 2, 2, 2), np.float16)
    camera = CameraPath(timeline, FrameGeometry(*SIZE), steps, still, (slice(0, FRAMES),))
    return SimilarityPath(camera, np.array([[share, 0, 0, 0] for share in shares]))


@pytest.fixture(scope="module")
def clip(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return write(tmp_path_factory.mktemp("kept") / "in.mkv", frames=FRAMES, size=SIZE, time_base=Fraction(1, 1000))


def test_a_constant_crop_cuts_and_changes_no_pixel(clip: Path, tmp_path: Path) -> None:
    target = tmp_path / "out.mkv"
    render(clip, cropped(clip, [0.75] * FRAMES), target, with_settings(Config(), KEPT))
    assert (probe(target).video.width, probe(target).video.height) == (120, 72)
    for before, after in zip(read_frames(clip), read_frames(target), strict=True):
        assert (before.planes[0][12:84, 20:140] == after.planes[0]).all()


def test_the_closest_crop_sets_the_size_and_the_others_shrink(clip: Path, tmp_path: Path) -> None:
    target = tmp_path / "out.mkv"
    render(clip, cropped(clip, [1.0, 0.9, 0.8, 0.75, 0.8, 1.0]), target, with_settings(Config(), KEPT))
    frames = [np.asarray(frame.planes[0], float) for frame in read_frames(target)]
    assert {frame.shape for frame in frames} == {(72, 120)}
    whole = np.asarray(next(read_frames(clip)).planes[0], float)
    assert abs(frames[0][:, :3].mean() - whole[:, :4].mean()) < 3, "a frame without a crop is seen to its edge"


def test_sizes_that_contradict_it_are_refused(clip: Path) -> None:
    video, config = probe(clip).video, with_settings(Config(), KEPT).render
    for other in (replace(config, scale=2.0), replace(config, size="1280x")):
        with pytest.raises(UsageError, match="--no-upscale"):
            scaled_size(video, other)
    assert scaled_size(video, replace(config, scale=0.5)) == (80, 48)
