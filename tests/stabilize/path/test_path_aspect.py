"""Outputs of another shape than the frame: a window that has room to move."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from stabilize.config import Config, with_settings
from stabilize.core import FrameGeometry
from stabilize.errors import UsageError
from stabilize.geometry.warp import window_margin
from stabilize.path.crop_solver.solve import solve_path
from stabilize.path.measure import cropping_ratio, shake
from stabilize.rendering.warp.size import planned_size
from stabilize.settings import PathConfig
from stabilize.video.probe import probe
from tests.stabilize.path.shaking_camera import camera_of, field_of_frame, shaky_steps

CLIP = Path(__file__).parents[3] / "samples" / "clips" / "handheld.mp4"


@pytest.mark.parametrize(
    "geometry, aspect, size",
    [
        (FrameGeometry(1920, 1080), 9 / 16, (608, 1080)),
        (FrameGeometry(1920, 1080), 2.39, (1920, 804)),
        (FrameGeometry(1920, 1080, rotation=90), 1.0, (1080, 1080)),
        (FrameGeometry(1920, 1080, rotation=90), 16 / 9, (608, 1080)),
        (FrameGeometry(1440, 1080, pixel_aspect=4 / 3), 1.0, (810, 1080)),
        (FrameGeometry(854, 480), 1.0, (480, 480)),
        (FrameGeometry(1080, 1350), 1.0, (1080, 1080)),
    ],
)
def test_the_window_is_the_largest_of_its_shape(geometry: FrameGeometry, aspect: float, size: tuple[int, int]) -> None:
    x, y = window_margin(geometry, aspect)
    assert (geometry.width + 2 * x, geometry.height + 2 * y) == size
    assert max(x, y) == 0


@pytest.mark.parametrize("zoom", ["dynamic", "static"])
def test_no_pixel_comes_from_outside_the_frame(zoom: str) -> None:
    camera = camera_of(shaky_steps(90, 7, 0.05, 0.02), 0.004)
    path = solve_path(camera, PathConfig(aspect="9:16", zoom=zoom))  # type: ignore[arg-type]
    fields = np.array([field_of_frame(path, index) for index in range(0, 90, 5)])
    assert fields.min() >= 0 and (fields <= [639, 359]).all()


def test_the_width_to_spare_takes_out_sideways_shake_without_a_crop() -> None:
    step = shaky_steps(90, 3, 0.08, 0.0)
    step[:, 3] = 0
    wide, upright = (solve_path(camera_of(step), PathConfig(aspect=aspect)) for aspect in (None, "9:16"))
    assert upright.crop.max() < 0.01 and wide.crop.max() > 0.1
    assert cropping_ratio(upright) == pytest.approx((9 / 16) ** 2, abs=0.01)
    assert shake(upright)[1].shift_percent < 0.1 * shake(upright)[0].shift_percent


@pytest.mark.parametrize(
    "settings, rotation, size",
    [
        (["path.aspect=9:16"], 0, (202, 360)),
        (["render.size=1080x1920"], 0, (1080, 1920)),
        (["render.size=1920x1080"], 90, (1080, 1920)),
        (["path.aspect=1:1", "render.size=x720"], 0, (720, 720)),
        (["path.aspect=1:1", "render.scale=0.5"], 0, (180, 180)),
        (["render.size=1280x720"], 0, (1280, 720)),
    ],
)
def test_the_output_has_the_size_that_is_asked_for(settings: list[str], rotation: int, size: tuple[int, int]) -> None:
    video, config = replace(probe(CLIP).video, width=640, height=360, rotation=rotation), Config()
    config = with_settings(config, settings)
    assert planned_size(video, config.path, config.render) == size


@pytest.mark.parametrize("scale", [1, 0.5, 0.33])
@pytest.mark.parametrize("size", [(854, 480), (1080, 1350), (188, 106), (255, 143), (255, 144), (144, 255)])
def test_a_square_output_is_exactly_square(size: tuple[int, int], scale: float) -> None:
    video = replace(probe(CLIP).video, width=size[0], height=size[1])
    config = with_settings(Config(), ["path.aspect=1:1", f"render.scale={scale}"])
    width, height = planned_size(video, config.path, config.render)
    assert width == height == pytest.approx(scale * min(size), abs=2)


def test_the_rounded_window_of_a_small_clip_has_its_shape() -> None:
    config = with_settings(Config(), ["render.size=180x320"])
    assert planned_size(replace(probe(CLIP).video, width=320, height=180), config.path, config.render) == (180, 320)


@pytest.mark.parametrize("other", ["path.solver=rotation", "path.frame=expand"])
def test_what_keeps_the_shape_of_the_frame_is_refused(other: str) -> None:
    with pytest.raises(UsageError, match="--aspect"):
        _ = with_settings(Config(), ["path.aspect=9:16", other]).path.output_border


def test_a_shape_that_is_none_is_refused_with_an_example() -> None:
    with pytest.raises(UsageError, match="9:16"):
        with_settings(Config(), ["path.aspect=9x16"])
