"""`--uncropped` shows the path of a cropped run without its zoom."""

import cv2
import numpy as np
import pytest

import stabilize
from stabilize.errors import UsageError
from stabilize.video.decode.reader import read_frames
from tests.short_clips import write_small

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    return write_small("handheld", tmp_path_factory.mktemp("uncropped") / "in.mp4", 12, (192, 108))


@pytest.mark.parametrize("solver", ["least-squares", "rotation"])
@pytest.mark.ci_cases("least-squares")
def test_zooming_into_the_uncropped_video_gives_the_cropped_one(solver, clip, tmp_path):
    videos = []
    for uncropped in (False, True):
        target = tmp_path / f"{uncropped}.mkv"
        report = stabilize.stabilize_video(
            clip, target, solver=solver, zoom="static", codec="ffv1", uncropped=uncropped
        )
        assert report.uncropped == ("uncropped" in report.verdict) == uncropped
        videos.append(np.array([frame.planes[0].astype(np.float32) for frame in read_frames(target)]))
    cropped, wide = videos
    zoom = cv2.getRotationMatrix2D((95.5, 53.5), 0, report.cropping_ratio**-0.5)
    zoomed = np.array([cv2.warpAffine(frame, zoom, (192, 108), flags=cv2.INTER_CUBIC) for frame in wide])
    assert np.abs(zoomed - cropped).mean() < 0.25 * np.abs(wide - cropped).mean()
    assert (wide <= 16).mean() > (cropped <= 16).mean() + 0.002


@pytest.mark.parametrize("options", [{"border": "fill"}, {"no_upscale": True}])
def test_options_that_contradict_it_are_refused(options, clip, tmp_path):
    with pytest.raises(UsageError, match="uncropped"):
        stabilize.stabilize_video(clip, tmp_path / "out.mp4", uncropped=True, **options)
