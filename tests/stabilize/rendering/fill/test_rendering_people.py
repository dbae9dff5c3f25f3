"""A bright person who holds the camera, before a dark world that passes: both are formulas."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize.rendering.compose import filling_composer
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.renderer import output_frames
from stabilize.rendering.warp.backends import open_backend
from stabilize.settings import RenderConfig
from stabilize.video.frame import Frame
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.span import Span
from tests.stabilize.rendering.rendering_scene import TICKS, ShiftPath, picture, world

FRAMES, MIDDLE, BELOW_PX = 7, 3, 8
PERSON, BESIDE = np.s_[-BELOW_PX:, 34:62], np.s_[-BELOW_PX:, np.r_[:20, 76:96]]


class Bright:
    """In the place of the network."""

    def mask(self, rgb: np.ndarray, rotation: int | None) -> np.ndarray:
        return np.asarray(rgb[..., 1] > 0.48, np.float32)


def seen(place: np.ndarray, person_x: float, pts: int = 0) -> Frame:
    def shown(x: np.ndarray, y: np.ndarray) -> np.ndarray:
        u = x - person_x
        cloth = 0.75 + 0.1 * np.sin(u / 3) * np.sin(y / 4) + 0.08 * np.sin(u / 9 + y / 11)
        return np.where((abs(u - 48) < 20) & (y > 14), cloth, 0.5 * world(x, y))

    return picture(tuple(place), pts, LAYOUTS["gray"], shown=shown)


def errors(lower_px: float, walks: bool = True, stretches: bool = False) -> np.ndarray:
    """Of an output that reaches below the middle frame, where the other frames reach so much lower; gray levels."""
    camera = np.column_stack([9.0 * (np.arange(FRAMES) - MIDDLE), lower_px * (np.arange(FRAMES) != MIDDLE)])
    path = ShiftPath(camera, camera, (slice(0, FRAMES),), "fill")
    path = replace(path, wanted=camera * (1, 0) + (0, BELOW_PX))
    sources = [SourceFrame(i, i / 30, seen(at, walks * at[0], TICKS * i)) for i, at in enumerate(camera)]
    warp, part = open_backend(RenderConfig(), "left"), Span(TICKS * MIDDLE, TICKS * MIDDLE + 1)
    (out,) = output_frames(sources, path, warp, filling_composer(stretches=stretches), part=part)
    return np.asarray(np.abs(out.planes[0].astype(float) - seen(path.wanted[MIDDLE], 0).planes[0]))


def use(monkeypatch: pytest.MonkeyPatch, net: Bright | None) -> None:
    monkeypatch.setattr("stabilize.rendering.fill.people.people_net", lambda: net)


def test_person_and_background_each_go_on_by_their_own_motion(monkeypatch: pytest.MonkeyPatch) -> None:
    use(monkeypatch, None)
    as_one = errors(10)
    use(monkeypatch, Bright())
    apart = errors(10)
    assert apart[PERSON].mean() < 3 and apart[BESIDE].mean() < 3
    assert apart[PERSON].mean() < 0.5 * as_one[PERSON].mean()


def test_where_no_frame_shows_either_they_do_not_run_into_each_other(monkeypatch: pytest.MonkeyPatch) -> None:
    use(monkeypatch, None)
    as_one = errors(0)
    use(monkeypatch, Bright())
    apart, outline = errors(0), np.s_[-BELOW_PX:, np.r_[20:36, 60:76]]
    assert apart[outline].mean() < 0.6 * as_one[outline].mean()
    assert apart[-BELOW_PX:].mean() < min(18, as_one[-BELOW_PX:].mean())


def test_a_head_is_not_stretched(monkeypatch: pytest.MonkeyPatch) -> None:
    use(monkeypatch, Bright())
    inpainted = errors(3)
    assert np.abs(errors(3, stretches=True) - inpainted)[PERSON].max() <= 1  # this person has no shoulders
    monkeypatch.setattr("stabilize.rendering.fill.neighbours.stretchable_mask", lambda *_: None)
    assert np.abs(errors(3, stretches=True) - inpainted)[PERSON].max() > 5


def test_what_moves_with_the_background_is_no_layer(monkeypatch: pytest.MonkeyPatch) -> None:
    use(monkeypatch, None)
    as_one = errors(10, walks=False)
    use(monkeypatch, Bright())
    np.testing.assert_array_equal(errors(10, walks=False), as_one)
