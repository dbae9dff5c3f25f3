"""Objects that cross the edge of a frame reach the edge of the output, and nothing else changes."""

import cv2
import numpy as np
import pytest

from stabilize.rendering.compose import filling_composer
from stabilize.rendering.fill import people
from stabilize.rendering.fill.contours import find_roots
from stabilize.rendering.fill.mask import OWN, SYNTHETIC, with_masks
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.renderer import output_frames
from stabilize.rendering.warp.backends import open_backend
from stabilize.reporting.invented import invented_notes
from stabilize.settings import PathConfig, RenderConfig
from stabilize.video.span import Span
from tests.stabilize.rendering.fill.crossing_objects import BLUE, DARK_GRAY, as_image, crossing, reaches_the_edge
from tests.stabilize.rendering.rendering_scene import TICKS, picture


def render(clip, *, stretches=True, first=0, workers=1):
    masks = {}
    composer, warp = with_masks(filling_composer(stretches=stretches), masks), open_backend(RenderConfig(), "left")
    frames = list(output_frames(clip.sources, clip.path, warp, composer, part=Span(first * TICKS), workers=workers))
    return np.array([as_image(frame) for frame in frames]), np.array([masks[frame.pts].planes[0] for frame in frames])


@pytest.mark.slow
@pytest.mark.parametrize("speed_px", [3, 8, 18, 40])
def test_objects_reach_the_edge_in_nine_of_ten_frames(speed_px):
    reached = []
    for width_px, angle_deg, colour in (14, 65, BLUE), (10, 105, DARK_GRAY), (60, 135, BLUE), (24, 12, DARK_GRAY):
        clip = crossing(speed_px, width_px, angle_deg, colour, seed=100 + width_px)
        reached += reaches_the_edge(clip, render(clip)[0], colour)
    assert len(reached) > 60 and np.mean(reached) >= 0.9


def test_a_stretch_moves_no_recorded_pixel_and_is_marked_as_invented():
    clip = crossing(35, frames=8)
    (plain, _), (stretched, masks) = render(clip, stretches=False), render(clip)
    assert np.mean(reaches_the_edge(clip, plain)) < 0.6 < np.mean(reaches_the_edge(clip, stretched))
    change = np.abs(stretched[..., 0].astype(int) - plain[..., 0])
    assert change[masks == OWN].max() <= 3
    assert (masks[change > 20] == SYNTHETIC).mean() > 0.9
    distance_px = np.array([cv2.distanceTransform((~one).view(np.uint8), cv2.DIST_L2, 3) for one in clip.objects])
    assert (change[distance_px > 60] > 3).mean() < 0.003
    np.testing.assert_array_equal(render(clip, first=5, workers=2)[0], stretched[5:])


def test_a_still_scene_is_not_stretched():
    clip = crossing(0, frames=8)
    np.testing.assert_array_equal(render(clip)[0], render(clip, stretches=False)[0])


@pytest.mark.parametrize("slope", [-1.0, 0.0, 0.5])
@pytest.mark.parametrize("node", [(160, -15), (160, 254), (-15, 120), (334, 120)])
def test_a_root_lies_on_the_contour_through_its_node(node, slope):
    direction = np.array((slope, 1.0) if node[0] == 160 else (1.0, slope))

    def stripes(x, y):
        return 0.5 + 0.3 * np.sin((x * direction[1] - y * direction[0]) / 6)

    source = SourceFrame(0, 0.0, picture((0, 0), size=(320, 240), shown=stripes))
    roots = find_roots(source, np.array([node], np.float32), np.ones_like(source.overview))
    expected = node + direction * roots.depth_px[0] * (1 if min(node) < 0 else -1)
    assert 15 <= roots.depth_px[0] <= 16
    np.testing.assert_allclose(roots.edge_px[0], expected, atol=1.5)


@pytest.mark.parametrize("rotation", [0, 90, 180])
def test_of_a_person_only_the_body_at_the_bottom_is_stretched(rotation, monkeypatch):
    upright = np.zeros((140, 240), np.float32)
    upright[:60, 100:140] = upright[60:, 60:180] = upright[:, :25] = 1  # head, body, and half a face at the side
    monkeypatch.setattr(people, "people_net", object)
    monkeypatch.setattr(people, "_probability", lambda *_: np.rot90(upright, rotation // 90))
    allowed = np.rot90(people.stretchable_mask(None, rotation), -rotation // 90)
    assert not allowed[:60, 100:140].any() and not allowed[:, :25].any()
    assert allowed[120:, 40:].all() and allowed[:, 200:].all()


@pytest.mark.parametrize(
    ("exceeding", "settings", "warns"),
    [
        (10, {}, False),
        (11, {}, True),
        (50, {"max_invented": 0.06}, False),
        (50, {"tripod": True}, False),
        (50, {"frame": "expand"}, False),
    ],
)
def test_a_run_warns_if_more_than_a_tenth_of_its_frames_invent_too_much(exceeding, settings, warns):
    invented = np.repeat(np.float32([0.05, 0.01, np.nan]), [exceeding, 100 - exceeding, 200])
    notes = invented_notes(invented, PathConfig(border="fill", **settings))
    assert [note.kind for note in notes] == ["too_much_invented"] * warns
