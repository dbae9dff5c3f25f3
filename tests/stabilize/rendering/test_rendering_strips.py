"""The strips that a crop borrows, against a world that is given by a formula."""

import numpy as np
import pytest

from stabilize.core import WarpField, field_nodes
from stabilize.rendering.compose import COMPOSERS, with_fields
from stabilize.rendering.fill.mask import NEIGHBOURS, OWN, SYNTHETIC, with_masks
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.renderer import output_frames
from stabilize.rendering.strips.borrowing import borrowing_composer
from stabilize.rendering.warp.backends import open_backend
from stabilize.settings import RenderConfig
from stabilize.video.pixel_formats import LAYOUTS
from tests.stabilize.rendering.rendering_scene import BASE, HEIGHT, TICKS, WIDTH, YUV, ShiftPath, filmed, picture, world

JOLTED = 2  # the frame in which the camera is off
BORROWING = borrowing_composer(float(TICKS * BASE))


def jolt(shift, shots=(slice(0, 5),)):
    """Return a path whose output stands still, like the camera in all frames but one."""
    camera = np.zeros((5, 2))
    camera[JOLTED] = shift
    return ShiftPath(camera, np.zeros((5, 2)), shots)


def render(path, *, layout=YUV, shown=world, others=world, composer=None, workers=1):
    """Return the jolted output frame and its mask. It shows the world `shown`, and the other frames `others`."""
    sources, masks = [], {}
    for index, shift in enumerate(path.camera.tolist()):
        frame = picture(tuple(shift), 10 * index, layout, shown=shown if index == JOLTED else others)
        sources.append(SourceFrame(index, path.timeline.time_at(index), frame))
    composer, warp = with_masks(composer or BORROWING, masks), open_backend(RenderConfig(), "left")
    out = list(output_frames(sources, path, warp, composer, workers=workers))[JOLTED]
    return out, masks[out.pts].planes[0]


def largest_error(frame):
    truth = picture((0, 0), 0, frame.layout)
    errors = (np.abs(shown.astype(float) - true).max() for shown, true in zip(frame.planes, truth.planes, strict=True))
    return max(errors) / frame.layout.max_value


@pytest.mark.parametrize("shift", [(6, 0), (-6, 0), (0, 4), (0, -4), (5.3, -3.6)])
def test_a_strip_shows_the_world_on_every_side(shift):
    assert largest_error(render(jolt(shift), composer=COMPOSERS["crop"])[0]) > 0.04
    assert largest_error(render(jolt(shift))[0]) < 0.03  # a chroma sample on the seam stays the frame's own


@pytest.mark.parametrize("name", ["yuv422p10le", "yuv440p", "yuv444p12le", "nv12", "p010le", "gray", "gray16le"])
def test_a_strip_shows_the_world_in_other_formats(name):
    assert largest_error(render(jolt((6, -4)), layout=LAYOUTS[name])[0]) < 0.025


@pytest.mark.parametrize(
    "others",
    [lambda x, y: world(x, y - 2), lambda x, y: world(x, y) + 0.06],
    ids=["misaligned", "brighter and tinted"],
)
def test_a_neighbour_is_fitted_to_the_frame(others):
    assert largest_error(render(jolt((0, 4)), others=others)[0]) < 0.03


def test_no_pixel_inside_the_frame_changes():
    path = jolt((6, -4))
    (borrowed, mask), (plain, _) = (
        render(path, others=lambda x, y: world(x, y) + 0.03),
        render(path, composer=COMPOSERS["crop"]),
    )
    for scale, shown, own in zip((1, 2, 2), borrowed.planes, plain.planes, strict=True):
        inside = np.s_[: (HEIGHT - 4) // scale, 6 // scale :]
        np.testing.assert_array_equal(shown[inside], own[inside])
    y, x = np.indices((HEIGHT, WIDTH))
    assert (mask[(x < 6) | (y >= HEIGHT - 4)] == NEIGHBOURS).all()
    assert (mask[(x > 6) & (y < HEIGHT - 5)] == OWN).all()


@pytest.mark.parametrize("shift", [(20, 12), (-22, 18)])
def test_no_pixel_in_the_corner_of_a_large_frame_changes(shift):
    """There, the nodes of a strip are several pixels apart."""
    width, height = size = 1920, 160
    nodes = np.dstack(np.meshgrid(field_nodes(2, width), field_nodes(2, height))).astype(np.float32)
    path = with_fields(jolt(shift), lambda index, time_s: WarpField(nodes - np.float32(shift) * (index == JOLTED)))
    frames = [picture(shift if index == JOLTED else (0, 0), 10 * index, size=size) for index in range(5)]
    frames[JOLTED].planes[0][::2, ::2] += 8  # what no neighbour shows
    sources = [SourceFrame(index, path.timeline.time_at(index), frame) for index, frame in enumerate(frames)]
    borrowed, plain = (
        list(output_frames(sources, path, open_backend(RenderConfig(), "left"), composer))[JOLTED].planes[0]
        for composer in (BORROWING, COMPOSERS["crop"])
    )
    y, x = np.indices((height, width)) - np.reshape(shift[::-1], (2, 1, 1))
    is_inside = (x >= 0) & (x < width) & (y >= 0) & (y < height)
    np.testing.assert_array_equal(borrowed[is_inside], plain[is_inside])
    assert (borrowed != plain).any()


def test_another_scene_is_rejected_for_the_stretched_edge():
    def stripes(x, y):
        return np.where(y // 3 % 2, 0.0, 1.0) + 0 * x

    out, mask = render(jolt((6, 0)), others=stripes)
    assert largest_error(out) < 0.2  # a stripe would be off by more
    assert (mask[:, :4] == SYNTHETIC).all()


def test_a_neighbour_that_differs_less_than_the_stretched_edge_would_is_kept():
    def railings(contrast):
        return lambda x, y: world(0, y) + contrast * np.sin(x)

    _, mask = render(jolt((6, 0)), shown=railings(0.35), others=railings(0.1))
    assert (mask[:, :6] == NEIGHBOURS).all()


def test_the_corner_between_two_wide_strips_is_borrowed():
    out, mask = render(jolt((16, 16)))
    assert (mask[:16, :16] == NEIGHBOURS).all()
    assert largest_error(out) < 0.03


def test_nothing_comes_from_across_a_cut():
    out, mask = render(jolt((6, 0), (slice(0, JOLTED), slice(JOLTED, JOLTED + 1), slice(JOLTED + 1, 5))))
    assert (mask[:, :4] == SYNTHETIC).all()
    assert largest_error(out) > 0.05


def test_the_result_does_not_depend_on_the_threads():
    one, four = (render(jolt((5.3, -3.6)), workers=workers)[0] for workers in (1, 4))
    assert all(map(np.array_equal, one.planes, four.planes, strict=True))


@pytest.mark.parametrize("lines", [1, 2, 3])
def test_a_dark_rim_does_not_become_a_line_across_the_output(lines):
    camera = np.array([[0, -6], [0, -6], [0, 5], [0, -6], [0, -6]], float)
    path = ShiftPath(camera, np.zeros((5, 2)), (slice(0, 5),))
    sources = filmed(path)
    for source in sources:
        source.frame.planes[0][:lines] = 0
    out = list(output_frames(sources, path, open_backend(RenderConfig(), "left"), BORROWING))[JOLTED]
    assert largest_error(out) < 0.025
