"""Outputs larger than the frame: a camera pans and sways over a world that is a formula. The canvas shows that world in
its place, white in the mask where the frame itself is, gray where others are.
"""

from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pytest

from stabilize import Config, render, stabilize_video
from stabilize.config import with_settings
from stabilize.core import CameraPath, FrameGeometry, Timeline
from stabilize.errors import UsageError
from stabilize.path.expand import expanded
from stabilize.path.similarity import SimilarityPath
from stabilize.rendering.compose import COMPOSERS
from stabilize.rendering.fill.mask import with_masks
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.renderer import output_frames
from stabilize.rendering.warp.backends import open_backend
from stabilize.settings import Border, RenderConfig
from stabilize.video.frame import Frame
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import probe
from tests.stabilize.rendering.rendering_scene import HEIGHT, WIDTH, picture
from tests.stabilize.video import clipmaker

FRAMES, SWAY = 9, (10, 6)  # px to either side of the pan
ANGLE = np.arange(FRAMES) * (np.pi / 2)
PAN = np.arange(FRAMES)[:, None] * (3, 1)
CAMERA = PAN + np.rint(np.stack([np.sin(ANGLE), np.cos(ANGLE)], axis=1)).astype(int) * SWAY  # px


def panned(border: Border) -> SimilarityPath:
    """The output follows the pan, and not the sway."""
    to_units = 2 / WIDTH
    still = np.tile([1.0, 0.0], (FRAMES, 1))
    step = np.concatenate([still[1:], -np.diff(CAMERA, axis=0) * to_units], axis=1)
    timeline = Timeline(np.arange(FRAMES, dtype=np.int64) * 512, Fraction(1, 12800))
    wobble = np.zeros((FRAMES, 10, 17, 2), np.float16)
    camera = CameraPath(timeline, FrameGeometry(WIDTH, HEIGHT), step, wobble, (slice(0, FRAMES),))
    pose = np.concatenate([still, (PAN - CAMERA) * to_units], axis=1)
    return expanded(SimilarityPath(camera, pose, border=border))


def rendered(border: Border, name: str) -> list[tuple[Frame, np.ndarray]]:
    """Frames of the output with their masks."""
    path, masks = panned(border), {}  # type: ignore[var-annotated]
    frames = [picture(tuple(at), 512 * i, LAYOUTS[name]) for i, at in enumerate(CAMERA.tolist())]
    sources = [SourceFrame(i, path.timeline.time_at(i), frame) for i, frame in enumerate(frames)]
    composer = with_masks(COMPOSERS[border], masks)
    shown = list(output_frames(sources, path, open_backend(RenderConfig(), "left"), composer))
    return [(frame, masks[frame.pts].planes[0]) for frame in shown]


def errors(index: int, shown: Frame) -> np.ndarray:
    """How far each luma sample is from the world, as a share of the range; the worst of all planes decides."""
    left, top = PAN[index] - SWAY
    layout, (width, height) = shown.layout, shown.size
    truth = picture((float(left), float(top)), 0, layout, shown.size)
    worst = np.zeros((height, width))
    for plane, true, at in zip(shown.planes, truth.planes, layout.planes, strict=True):
        off = np.abs(plane.astype(float) - true) / layout.max_value
        off = off if off.ndim == 2 else off.max(axis=2)
        full = off.repeat(1 << at.height_shift, axis=0).repeat(1 << at.width_shift, axis=1)
        worst = np.maximum(worst, full[:height, :width])
    return worst


@pytest.mark.slow_after_first
@pytest.mark.parametrize("name", LAYOUTS)
@pytest.mark.ci_cases("yuv440p", "yuvj444p", "yuv422p10le", "yuva420p", "nv12", "p010le", "gray", "yuva444p16le")
def test_the_mask_is_white_exactly_where_the_frame_is(name: str) -> None:
    for index, (shown, mask) in enumerate(rendered("black", name)):
        assert shown.size == (WIDTH + 2 * SWAY[0], HEIGHT + 2 * SWAY[1])
        left, top = CAMERA[index] - PAN[index] + SWAY
        inside = np.zeros_like(mask)
        inside[top : top + HEIGHT, left : left + WIDTH] = 255
        np.testing.assert_array_equal(mask, inside)
        assert errors(index, shown)[mask == 255].max() < 0.01


@pytest.mark.slow
@pytest.mark.parametrize(
    "name",
    [
        *("yuv420p", "p010le"),
        *(pytest.param(name, marks=pytest.mark.slow) for name in ("yuv422p10le", "nv12", "yuva444p12le", "gray")),
    ],
)
@pytest.mark.ci_cases("yuv420p", "p010le", "yuva444p12le")
def test_whatever_is_not_black_in_the_mask_shows_the_world(name: str) -> None:
    results = rendered("fill", name)
    for index in (0, 4, 8):
        shown, mask = results[index]
        off = errors(index, shown)
        assert set(np.unique(mask)) <= {0, 128, 255}
        assert np.mean(mask == 255) > 0.5 and np.mean(mask == 128) > 0.05
        assert np.sqrt(np.mean(off[mask > 0] ** 2)) < 0.01
        assert off[mask > 0].max() < 0.08


def test_masks_are_a_video_with_the_times_and_the_rotation_of_the_output_alone(tmp_path: Path) -> None:
    pts = np.cumsum([0, 512, 512, 1500, 300, 512, 2000, 512, 512])
    clip = clipmaker.write(
        tmp_path / "clip.mp4",
        frames=FRAMES,
        pts=pts.tolist(),
        audio=[{"language": "deu"}],
        setup=lambda _, stream: stream.set_display_rotation(90),
    )
    info, path = probe(clip), panned("mirror")
    camera = replace(path.camera, timeline=Timeline(pts, info.video.time_base), geometry=info.video.geometry)
    target, mask = tmp_path / "out.mp4", tmp_path / "mask.mp4"
    render(info, replace(path, camera=camera), target, mask=mask)
    written, masks = probe(target), probe(mask)
    for video in (written.video, masks.video):
        assert (video.width, video.height) == (WIDTH + 2 * SWAY[0], HEIGHT + 2 * SWAY[1])
        assert video.rotation == info.video.rotation != 0
    assert [track.kind for track in written.tracks] == ["video", "audio"]
    assert [track.kind for track in masks.tracks] == ["video"]
    with av.open(str(mask)) as file, av.open(str(target)) as output:
        decoded = list(file.decode(video=0))
        assert [frame.pts for frame in decoded] == [frame.pts for frame in output.decode(video=0)] == pts.tolist()
    levels = decoded[2].to_ndarray(format="gray")
    assert np.mean(levels == 255) == pytest.approx(WIDTH * HEIGHT / levels.size)
    assert set(np.unique(levels)) == {0, 255}


@pytest.mark.parametrize(
    "border, name, reason",
    [("crop", "mask.webm", ".mkv or .mp4"), ("fill", "mask.webm", ".mkv or .mp4")],
)
def test_masks_that_cannot_be_are_refused(border: Border, name: str, reason: str, tmp_path: Path) -> None:
    info = probe(clipmaker.write(tmp_path / "clip.mp4", frames=2))
    config = with_settings(Config(), [f"path.border={border}"])
    with pytest.raises(UsageError, match=reason):
        stabilize_video(info, tmp_path / "out.mp4", config, mask=tmp_path / name)
