"""Deblurring gives the same frames in a part of a video, as workers and resumed runs render it, as in a whole pass."""

from dataclasses import replace
from pathlib import Path

import av
import numpy as np
import pytest

from stabilize import Config, analyse, solve
from stabilize.config import with_settings
from stabilize.rendering.renderer import FrameRenderer
from stabilize.video.frame import Frame
from stabilize.video.probe import probe
from tests.stabilize.rendering.restore.blurred_scene import Scene

BLURS = [(0, 0), *[(6, 0)] * 7] * 2 + [(0, 0)]  # the sharp frames lie beyond both ends of the middle part
PARTS = slice(0, 4), slice(4, 13), slice(13, len(BLURS))


def write_clip(file: Path) -> Path:
    scene = Scene(BLURS, size=(160, 96))
    with av.open(str(file), "w") as container:
        stream = container.add_stream("ffv1", 30, width=160, height=96, pix_fmt="yuv420p")
        for source in scene.sources:
            samples = np.concatenate(source.frame.planes, axis=None).reshape(-1, 160)
            container.mux(stream.encode(av.VideoFrame.from_ndarray(samples, "yuv420p")))
        container.mux(stream.encode())
    return file


def samples_of(frames: list[Frame]) -> np.ndarray:
    return np.array([np.concatenate(frame.planes, axis=None) for frame in frames])


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["path.border=crop", "path.border=fill", "render.slow=2", "render.scale=2"])
def test_parts_have_the_frames_of_a_whole_pass(tmp_path: Path, setting: str) -> None:
    clip, config = write_clip(tmp_path / "clip.mkv"), with_settings(Config(), ["render.deblur=true", setting])
    info, path = probe(clip), solve(analyse(clip, config), config)
    whole = samples_of(list(FrameRenderer(info, path, config.render).frames()))
    parts = [frame for part in PARTS for frame in FrameRenderer(info, path, config.render).frames(part)]
    np.testing.assert_array_equal(samples_of(parts), whole)

    plain = samples_of(list(FrameRenderer(info, path, replace(config.render, deblur=False)).frames()))
    assert np.square(np.diff(whole.astype(float))).mean() > 1.3 * np.square(np.diff(plain.astype(float))).mean()
