"""What a network makes is shown around the frame and nowhere else, and it sees frames where the output shows them."""

from collections.abc import Callable

import numpy as np
import pytest

from stabilize import Config
from stabilize.core import Float32
from stabilize.errors import UsageError
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.rules import check_rules
from stabilize.pipeline.sinks import require_networks
from stabilize.rendering.compose import COMPOSERS
from stabilize.rendering.fill import networks as network_fill
from stabilize.rendering.fill.networks import with_fill_network
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.network_view import NetworkView
from stabilize.rendering.frames.rgb import frame_to_rgb, rgb_to_frame, signal_levels
from stabilize.rendering.renderer import output_frames
from stabilize.rendering.warp.backends import open_backend
from stabilize.settings import RenderConfig
from stabilize.video.buffers import frame_to_ndarray, new_frame
from stabilize.video.frame import Frame
from stabilize.video.pixel_formats import LAYOUTS
from tests.stabilize.rendering.rendering_scene import ShiftPath, picture, world

BT709, LIMITED, FULL = 1, 1, 2  # FFmpeg's numbers
FORMATS = ("yuv420p", "yuvj420p", "yuv422p10le", "yuva444p", "nv12", "p010le", "gray")
SHIFT_PX = 9


@pytest.mark.parametrize("name", [name for name in FORMATS if name in LAYOUTS])
def test_a_frame_comes_back_from_rgb_as_it_was(name: str) -> None:
    frame = picture((0, 0), 0, LAYOUTS[name], shown=lambda x, y: 0.4 + 0.2 * world(x, y))  # colours that RGB has
    levels = signal_levels(frame)
    back = rgb_to_frame(frame_to_rgb(frame, levels, frame.size), levels, frame)
    for new, old in zip(back.planes, frame.planes, strict=True):
        assert np.abs(new.astype(float) - old).mean() < 0.01 * frame.layout.max_value


@pytest.mark.parametrize("name", ["nv12", "nv21"])
def test_interleaved_chroma_is_read_and_written_in_its_order(name: str) -> None:
    frame = new_frame(LAYOUTS[name], 32, 16, 0)
    frame.planes[0][:], frame.planes[1][:] = 120, (100, 150)
    levels, expected = signal_levels(frame), frame_to_ndarray(frame, "rgb24", BT709, LIMITED)
    np.testing.assert_allclose(frame_to_rgb(frame, levels, frame.size) * 255, expected, atol=1.5)
    np.testing.assert_allclose(
        rgb_to_frame(np.float32(expected / 255), levels, frame).planes[1], frame.planes[1], atol=1
    )


@pytest.mark.parametrize("name, colour_range", [("yuv420p", LIMITED), ("yuvj420p", FULL)])
def test_colours_are_those_that_ffmpeg_sees(name: str, colour_range: int) -> None:
    frame = new_frame(LAYOUTS[name], 32, 16, 0)
    for plane, level in zip(frame.planes, (120, 100, 150), strict=True):
        plane[:] = level
    found = frame_to_rgb(frame, signal_levels(frame), (32, 16))
    expected = frame_to_ndarray(frame, "rgb24", BT709, colour_range)
    np.testing.assert_allclose(found * 255, expected, atol=1.5)


def _outputs(complete: Callable[[NetworkView], Float32] | None, monkeypatch: pytest.MonkeyPatch) -> list[Frame]:
    """Of a camera that sways about the place where the output stays."""
    angle = np.arange(5) * (np.pi / 2)
    camera = SHIFT_PX * np.stack([np.sin(angle), np.cos(angle)], axis=1)
    path = ShiftPath(camera, np.zeros((5, 2)), (slice(0, 5),), "fill")
    composer = COMPOSERS["fill"]
    if complete is not None:
        monkeypatch.setitem(network_fill.NETWORKS, "difrint", lambda device: complete)
        composer = with_fill_network(composer, "difrint", "cpu")
    frames = [picture(tuple(shift), 10 * i, LAYOUTS["yuv420p"]) for i, shift in enumerate(path.camera.tolist())]
    sources = [SourceFrame(i, path.timeline.time_at(i), frame) for i, frame in enumerate(frames)]
    return list(output_frames(sources, path, open_backend(RenderConfig(), "left"), composer))


@pytest.mark.slow
def test_the_network_is_seen_around_the_frame_only(monkeypatch: pytest.MonkeyPatch) -> None:
    usual = _outputs(None, monkeypatch)
    filled = _outputs(lambda view: np.ones_like(view.picture), monkeypatch)
    for before, after in zip(usual, filled, strict=True):
        changed = before.planes[0] != after.planes[0]
        inner = np.s_[3 * SHIFT_PX : -3 * SHIFT_PX, 3 * SHIFT_PX : -3 * SHIFT_PX]
        assert changed.any() and not changed[inner].any()
        assert np.abs(after.planes[0][changed].max().astype(int) - 235) <= 1  # white


@pytest.mark.slow
def test_a_network_sees_frames_where_the_output_shows_them(monkeypatch: pytest.MonkeyPatch) -> None:
    off = []

    def complete(view: NetworkView) -> Float32:
        for source in view.window.frames:
            again = view.with_frame(source)
            off.append(float(np.abs(again - view.picture)[SHIFT_PX:-SHIFT_PX, SHIFT_PX:-SHIFT_PX].mean()))
        return view.picture

    _outputs(complete, monkeypatch)
    assert len(off) == 25 and max(off) < 0.02


def test_settings_that_cannot_work_are_refused() -> None:
    check_rules(Config(), RunRequest(), border="crop")
    with pytest.raises(UsageError, match="--border fill"):
        check_rules(Config(render=RenderConfig(fill_net="fusta")), RunRequest(), border="crop")


@pytest.mark.parametrize("name", network_fill.NETWORKS)
def test_without_weights_the_command_that_gets_them_is_named(
    name: str, tmp_path: object, monkeypatch: pytest.MonkeyPatch
) -> None:
    pytest.importorskip("torch")
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path))
    monkeypatch.setattr("stabilize.nets.weights.locations.BUNDLED_FOLDER", tmp_path)
    with pytest.raises(UsageError, match=f"weights import {name} FILE"):
        require_networks(RenderConfig(fill_net=name))  # type: ignore[arg-type]


@pytest.mark.slow
def test_the_neighbours_that_a_small_network_gets_show_what_is_missing(monkeypatch: pytest.MonkeyPatch) -> None:
    def mean_of_all(layers: Float32) -> Float32:
        seen = layers[..., 3:4]
        assert seen[0].mean() < 0.95 and seen.max(axis=0).mean() > 0.99
        return np.asarray((layers[..., :3] * seen).sum(axis=0) / seen.sum(axis=0).clip(1))

    true = picture((0, 0), 0, LAYOUTS["yuv420p"]).planes[0].astype(int)
    for frame in _outputs(lambda view: network_fill.fill_from_layers(mean_of_all, 4, view), monkeypatch):
        assert np.abs(frame.planes[0] - true).mean() < 1
