"""Pinned overlays against ground truth: the same camera without the overlay, rendered by the same path."""

from dataclasses import dataclass, replace
from functools import cache

import av
import cv2
import numpy as np
import pytest

import stabilize
from stabilize.config import Config, updated
from stabilize.core import FrameGeometry, WarpField, field_nodes
from stabilize.errors import UsageError
from stabilize.pipeline.rules import check_live_settings
from stabilize.rendering.compose import COMPOSERS, Composer, crop
from stabilize.rendering.fill.layers import locate_nodes, node_grid
from stabilize.rendering.fill.selection import find_candidates
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.overlays.pinning import with_pinned_overlays
from stabilize.rendering.renderer import output_frames
from stabilize.rendering.warp.backends import open_backend
from stabilize.settings import RenderConfig
from stabilize.video.frame import Frame
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.span import Span
from tests.short_clips import CLIPS
from tests.stabilize.rendering.rendering_scene import TICKS, ShiftPath

WIDTH, HEIGHT, FRAMES, SHOWN = 240, 136, 28, 14


@dataclass(frozen=True)
class Path(ShiftPath):
    @property
    def geometry(self):
        return FrameGeometry(WIDTH, HEIGHT)

    def field(self, source, time_s):
        nodes = np.dstack(np.meshgrid(field_nodes(4, WIDTH), field_nodes(3, HEIGHT)))
        return WarpField((nodes - self.camera[source]).astype(np.float32))


def shaking(frames=FRAMES, moves_until=FRAMES, border="crop"):
    camera = np.random.default_rng(1).integers(-9, 10, (frames, 2))
    camera[moves_until:] = (6, -7)
    return Path(camera, np.zeros((frames, 2)), (slice(0, frames),), border)


@cache
def world():
    noise = np.random.default_rng(0).integers(60, 190, (30, 48), np.uint8)
    return cv2.resize(noise, (WIDTH + 40, HEIGHT + 40), interpolation=cv2.INTER_CUBIC)


def lettering(text, at=(20, 120), opacity=1.0):
    ink = cv2.putText(np.zeros((HEIGHT, WIDTH), np.uint8), text, at, cv2.FONT_HERSHEY_SIMPLEX, 0.6, 255, 1)
    return ink, opacity * (cv2.dilate(ink, np.ones((3, 3), np.uint8)) > 0)


def panel(_):
    noise = np.random.default_rng(2).integers(20, 200, (24, 40), np.uint8)
    return cv2.resize(noise, (WIDTH, HEIGHT)), np.indices((HEIGHT, WIDTH))[0] >= 100


def nothing(_):
    return 0, 0


OVERLAYS = {
    "running digits": lambda index: lettering(f"12:30:45.{index * 37 % 100:02}"),
    "new subtitle": lambda index: lettering("We walked far" if index < SHOWN else "Look over there"),
    "dashboard": panel,
}


def render(path, overlay, shown=SHOWN, pinned=True, layout="gray"):
    """One output frame in 8-bit levels, and the warnings."""
    layout, sources = LAYOUTS[layout], []
    gain = 1 << (layout.bits - 8)
    for index, (x, y) in enumerate(path.camera + 20):
        levels, alpha = overlay(index)
        image = np.rint(world()[y : y + HEIGHT, x : x + WIDTH] * (1.0 - alpha) + levels * alpha).astype(layout.dtype)
        chroma = [np.full(layout.plane_shape(k, WIDTH, HEIGHT), 128) for k in range(1, len(layout.planes))]
        frame = Frame(index * TICKS, layout, tuple((plane * gain).astype(layout.dtype) for plane in (image, *chroma)))
        sources.append(SourceFrame(index, path.timeline.time_at(index), frame))
    composer = COMPOSERS[path.border]
    if pinned:
        composer = with_pinned_overlays(composer, path, lambda first, last: (one for one in sources[first : last + 1]))
    part = Span(shown * TICKS, shown * TICKS + 1)
    (out,) = output_frames(sources, path, open_backend(RenderConfig(), "left"), composer, part=part)
    return out.planes[0] / gain, composer.warnings()


def assert_pinned(path, overlay, error_left=0.25, **options):
    levels, alpha = overlay(options.get("shown", SHOWN))
    out, warnings = render(path, overlay, **options)
    clean, swinging = (render(path, one, pinned=False, **options)[0] for one in (nothing, overlay))
    copy = (np.abs(swinging - clean) > 10) & (alpha == 0)
    assert np.mean(np.abs(out - levels)[alpha > 0] < 30) > 0.95
    assert np.abs(out - clean)[copy].mean() < error_left * np.abs(swinging - clean)[copy].mean()
    assert np.array_equal(out[20:70, 20:-20], clean[20:70, 20:-20]) and warnings == ()


@pytest.mark.slow
@pytest.mark.parametrize("name", OVERLAYS)
def test_the_overlay_keeps_its_place_and_its_copy_shows_the_scene(name):
    path = shaking()
    path.camera[SHOWN] = (5, -9)
    assert_pinned(path, OVERLAYS[name])


@pytest.mark.slow
def test_ten_bits_and_a_filled_border():
    path = shaking(border="fill")
    path.camera[SHOWN] = (5, -9)
    assert_pinned(path, OVERLAYS["running digits"], layout="yuv420p10le")


@pytest.mark.slow
def test_a_pause_longer_than_the_window_keeps_the_text():
    # No neighbour shows the scene behind the text, so it is interpolated and has no texture.
    assert_pinned(shaking(70, moves_until=20), OVERLAYS["running digits"], error_left=0.4, shown=69)


@pytest.mark.slow
def test_neighbours_offer_a_filled_border_only_their_scene(monkeypatch):
    offered = []

    def look(window, slot, path, out, warp):
        own = locate_nodes(window.centre, path.field(SHOWN, slot.time_s), node_grid(out.size))
        offered.extend(find_candidates(window, slot, path, own))
        crop(window, slot, path, out, warp)

    monkeypatch.setitem(COMPOSERS, "fill", Composer(look))
    render(shaking(border="fill"), panel)
    assert len(offered) > 10
    assert all(one.mask[:90].all() and not one.mask[100:].any() for one in offered)


@pytest.mark.slow
def test_a_scaled_file_keeps_its_text_in_place(tmp_path):
    ink, alpha = lettering("12:30:45")
    with av.open(str(tmp_path / "in.mkv"), "w") as file:
        stream = file.add_stream("ffv1", 30, width=2 * WIDTH, height=2 * HEIGHT, pix_fmt="yuv420p")
        for x, y in shaking().camera // 2 + 20:
            image = np.where(alpha, ink, world()[y : y + HEIGHT, x : x + WIDTH]).repeat(2, 0).repeat(2, 1)
            file.mux(stream.encode(av.VideoFrame.from_ndarray(image, "gray")))
        file.mux(stream.encode())
    config = updated(PINNING, {"render": {"scale": 0.5}})
    stabilize.stabilize_video(tmp_path / "in.mkv", tmp_path / "out.mp4", config)
    with av.open(str(tmp_path / "out.mp4")) as file:
        errors = [np.abs(frame.to_ndarray(format="gray") - 1.0 * ink)[alpha > 0] for frame in file.decode(video=0)]
    assert len(errors) == FRAMES and np.mean(errors, axis=1).max() < 20


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("path", "overlay", "kind"),
    [
        (shaking(), nothing, "no_overlay"),
        (shaking(moves_until=0), OVERLAYS["running digits"], "no_overlay"),
        (shaking(), lambda _: lettering("NEWS 24", opacity=0.25), "faint_overlay"),
    ],
    ids=["no overlay", "tripod", "faint logo"],
)
def test_what_is_not_pinned_is_unchanged_and_reported(path, overlay, kind):
    out, (warning,) = render(path, overlay)
    assert np.array_equal(out, render(path, overlay, pinned=False)[0]) and warning.kind == kind


PINNING = replace(Config(), render=RenderConfig(pin_overlays=True))


@pytest.mark.parametrize(
    ("settings", "named"),
    [
        ({"path": {"aspect": "9:16"}}, "aspect"),
        ({"path": {"frame": "expand"}}, "frame=.expand"),
        ({"render": {"slow": 2}}, "slow"),
        ({"decode": {"stereo": "sbs"}}, "stereo"),
    ],
)
def test_conflicts_are_refused_before_the_analysis(settings, named, tmp_path):
    stages = []
    with pytest.raises(UsageError, match=f"pin_overlays=True is not possible with .*{named}"):
        config = updated(PINNING, settings)
        stabilize.stabilize_video(CLIPS / "handheld.mp4", tmp_path / "out.mp4", config, lambda *at: stages.append(at))
    assert stages == [] and list(tmp_path.iterdir()) == []


def test_live_video_is_refused():
    with pytest.raises(UsageError, match="--pin-overlays is not possible with live video"):
        check_live_settings(replace(PINNING, path=replace(PINNING.path, solver="online")))
