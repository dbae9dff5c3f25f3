"""The warp field of a video with black bars: that of the active area, and that of the whole frame."""

import warnings
from dataclasses import replace

import cv2
import numpy as np
import pytest

import stabilize
from stabilize.cli.boundary import run
from stabilize.config import Config, with_settings
from stabilize.core.geometry import Bars
from stabilize.path import whole_frame
from stabilize.storage.path_file import load_path
from stabilize.video.decode.reader import read_frames
from tests.released.saved import SAVED

FOLDER = SAVED / "5eb91fd"


@pytest.fixture
def warned():
    """The warnings about the active area, as a new process would give them."""
    whole_frame._warn_once.cache_clear()
    with warnings.catch_warnings(record=True) as given:
        warnings.simplefilter("ignore")
        warnings.simplefilter("always", stabilize.ActiveAreaWarning)
        yield given


def stored_path(name, bars=None):
    path = load_path(FOLDER / f"{name}_path.npz")[0]
    return path if bars is None else path.resized(replace(path.geometry, bars=bars))


@pytest.mark.parametrize("name", ["online", "rotation"])
def test_the_field_of_a_clip_with_bars_warns_once(name, warned):
    stored_path(name).field(0, 0.0)
    assert warned == []
    path = stored_path(name, Bars((0, 20, 0, 24)))
    for frame in range(3):
        path.field(frame, path.timeline.time_at(frame))
    assert [warning.filename for warning in warned] == [__file__]


@pytest.mark.slow
def test_the_package_itself_never_warns_of_the_active_area(warned, tmp_path):
    clip = str(FOLDER / "bars.mp4")
    assert run(["run", clip, "-o", str(tmp_path / "out.mp4"), "--end", "0.3", "--full-frame", "-q"]) == 0
    assert run(["handover", clip, "--path", str(FOLDER / "bars_path.npz"), "-o", str(tmp_path / "a.csv"), "-q"]) == 0
    stabilize.whole_frame_field(stored_path("bars"), 0, 0.0)
    assert warned == []


def at_pixels(field, width, height):
    """Interpolate a field, whose nodes span the output from edge to edge, at every pixel."""
    from scipy.ndimage import map_coordinates

    rows, cols, _ = field.source_px.shape
    y, x = np.mgrid[:height, :width] + 0.5
    at = [y * (rows - 1) / height, x * (cols - 1) / width]
    return np.stack([map_coordinates(field.source_px[..., axis], at, order=1) for axis in (0, 1)], axis=-1)


@pytest.mark.slow
def test_warping_whole_frames_by_the_whole_frame_field_gives_the_rendered_image(tmp_path):
    path, lossless = (
        stored_path("bars"),
        with_settings(Config(), ["encode.codec=ffv1", "render.interpolation=bilinear"]),
    )
    stabilize.render(FOLDER / "bars.mp4", path, tmp_path / "out.mkv", lossless)
    area = path.geometry.bars.slices((160, 130))
    pairs = zip(read_frames(FOLDER / "bars.mp4"), read_frames(tmp_path / "out.mkv"), strict=True)
    for index, (source, rendered) in enumerate(pairs):
        field = stabilize.whole_frame_field(path, index, path.timeline.time_at(index))
        warped = cv2.remap(source.planes[0], at_pixels(field, 160, 130), None, cv2.INTER_LINEAR)
        assert np.abs(warped.astype(int) - rendered.planes[0])[area].mean() < 0.5


@pytest.mark.usefixtures("warned")
@pytest.mark.parametrize(
    "name, bars, size, corner",
    [
        ("lens", Bars((10, 20, 30, 4)), (200, 114), (10, 20)),
        ("rotation", Bars((16, 0, 8, 0)), (184, 90), (16, 0)),
        ("aspect", Bars((10, 20, 30, 4), kept=False), None, (0, 0)),
        ("online", Bars(), (160, 90), (0, 0)),
    ],
)
def test_the_whole_frame_field_is_that_of_the_area_shifted_by_the_bars(name, bars, size, corner):
    path = stored_path(name, bars)
    width, height = 160 + 2 * path.margin[0], 90 + 2 * path.margin[1]
    time_s = path.timeline.time_at(5)
    whole = at_pixels(stabilize.whole_frame_field(path, 5, time_s), *(size or (width, height)))
    expected = at_pixels(path.field(5, time_s), width, height) + bars.sides[:2]
    np.testing.assert_allclose(whole[corner[1] :, corner[0] :][:height, :width], expected, atol=0.02)
