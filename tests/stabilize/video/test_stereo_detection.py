"""An untagged video is 3-D if its halves match, and not if a pattern merely repeats."""

import av
import cv2
import numpy as np
import pytest

import stabilize
from stabilize.pipeline.source import inspect_video
from stabilize.settings import DecodeConfig
from stabilize.settings.config import Config
from stabilize.video.decode.stereo_detection import detect_views
from tests.stabilize.note_kinds import kinds

SCENE = cv2.resize(np.random.default_rng(0).integers(0, 255, (40, 80), np.uint8), (400, 200))
LEFT, RIGHT, BLACK = SCENE[:96, :160], SCENE[:96, 4:164], np.zeros((96, 320), np.uint8)
PAIR, SINGLE = np.hstack([LEFT, RIGHT]), SCENE[:96, :320]


def write(file, images):
    with av.open(str(file), "w") as container:
        stream = container.add_stream("ffv1", rate=30, width=320, height=96)
        for image in images:
            container.mux(stream.encode(av.VideoFrame.from_ndarray(np.ascontiguousarray(image), format="gray")))
        container.mux(stream.encode())
    return file


@pytest.mark.parametrize(
    ("image", "views"),
    [
        (PAIR, "side by side"),
        (np.vstack([LEFT, RIGHT]), "top and bottom"),
        (SINGLE, "single"),
        (np.tile(SCENE[:48, :80], (2, 4)), "single"),
        (np.tile(PAIR[:1], (96, 1)), "single"),
        (np.hstack([LEFT, SCENE[8:104, :160]]), "single"),
        (np.vstack([PAIR[:48], SINGLE[48:]]), "single"),
        (np.hstack([np.vstack([LEFT[:48], RIGHT[:48]]), SINGLE[:, 160:]]), "single"),
        (np.vstack([BLACK[:48], PAIR[48:]]), "side by side"),
        (BLACK, None),
    ],
    ids=["sbs", "tab", "one view", "tiles", "stripes", "other rows", "upper half", "left half", "plain sky", "black"],
)
def test_only_one_twin_in_the_same_rows_is_a_second_view(image, views):
    assert detect_views(image) == views
    assert detect_views(image.astype(np.uint16) << 2, extra_bits=2) == views


@pytest.mark.parametrize(
    ("first", "later", "setting", "is_stereo"),
    [
        (PAIR, PAIR, "auto", True),
        (BLACK, PAIR, "auto", True),
        (PAIR, SINGLE, "auto", False),
        (PAIR, PAIR, "off", False),
    ],
    ids=["throughout", "after black", "only at first", "turned off"],
)
def test_the_layout_must_hold_throughout_and_is_decided_once(tmp_path, first, later, setting, is_stereo):
    config = Config(decode=DecodeConfig(stereo=setting))
    info = inspect_video(write(tmp_path / "in.mkv", [first, *[later] * 8]), config)
    assert (info.video.stereo is not None) == is_stereo
    assert inspect_video(info, config) == info


@pytest.mark.slow
def test_a_run_says_that_it_took_the_halves_for_two_views(tmp_path):
    images = [np.hstack([SCENE[y : y + 96, x : x + 160] for x in (0, 4)]) for y in (0, 2, 1, 3, 0, 2)]
    report = stabilize.stabilize_video(write(tmp_path / "in.mkv", images), tmp_path / "out.mkv")
    assert "stereo_detected" in kinds(report.notes)
    assert not inspect_video(tmp_path / "out.mkv", Config()).video.marks.stereo  # It could be one shot twice.
