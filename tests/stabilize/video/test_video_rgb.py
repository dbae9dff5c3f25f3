"""Conversions to RGB agree with the equations of BT.709."""

import cv2
import numpy as np
import pytest

from stabilize.metrics import video as metrics_video
from stabilize.video.decode.reader import read_frames, read_rgb
from stabilize.video.encode.sequence_writer import ImageSequenceWriter
from stabilize.video.probe import probe
from tests.stabilize.handover.conftest import program

Y, CB, CR = 120, 110, 150
_LUMA, _BLUE, _RED = (Y - 16) / 219, (CB - 128) / 224, (CR - 128) / 224
RGB = 255 * (_LUMA + np.array([1.5748 * _RED, -0.1873 * _BLUE - 0.4681 * _RED, 1.8556 * _BLUE]))
ROUNDING = 0.51


def flat_clip(path, pix_fmt="yuv420p"):
    source = f"color=s=64x64,format=yuv420p,geq={Y}:{CB}:{CR}"
    encoding = "-pix_fmt", pix_fmt, "-colorspace", "bt709", "-c:v", "ffv1"
    program("ffmpeg", "-f", "lavfi", "-i", source, "-frames", 1, *encoding, path)
    return path


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("pix_fmt", "suffix", "tolerance"),
    [
        ("yuv420p", ".png", ROUNDING),
        ("yuv422p", ".tif", ROUNDING),
        ("yuv420p10le", ".png", 0.7),  # FFmpeg's 16-bit white is 255 * 256
        ("yuv420p10le", ".jpg", 1.5),  # JPEG rounds twice more
    ],
)
def test_images_have_the_colour_of_the_video(tmp_path, pix_fmt, suffix, tolerance):
    info = probe(flat_clip(tmp_path / "in.mkv", pix_fmt))
    with read_frames(info) as frames:
        ImageSequenceWriter(tmp_path / f"%d{suffix}", info.video).write(next(frames))
    image = cv2.imread(str(tmp_path / f"1{suffix}"), cv2.IMREAD_UNCHANGED)[..., ::-1]
    assert np.abs(image / np.iinfo(image.dtype).max * 255 - RGB).max() < tolerance


def test_reduced_frames_have_the_colour_of_the_video(tmp_path):
    clip = flat_clip(tmp_path / "in.mkv")
    with read_rgb(clip, (32, 32)) as frames:
        assert np.abs(next(frames)[1] - RGB).max() < ROUNDING
    ((_, image),) = metrics_video.read_rgb(clip, (32, 32))
    assert np.abs(image - RGB).max() < ROUNDING
