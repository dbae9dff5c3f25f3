"""Methods that fill the border of a luma frame: ours, and the baselines under the same camera path."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial

import cv2
import numpy as np

from stabilize.rendering.compose import COMPOSERS, Composer
from stabilize.rendering.frames.matching import FrameMatcher
from stabilize.rendering.renderer import output_frames
from stabilize.rendering.warp.backends import open_backend
from stabilize.settings import RenderConfig
from stabilize.video.decode.reader import read_frames
from stabilize.video.probe import probe

from .held_out import Scene, UInt8, beyond, source_map

Method = Callable[[Scene], Iterator[UInt8]]  # the luma of the output frames, in order
BLUR_SHARE = 0.02  # of the width: sigma of the blurred border
INPAINT_RADIUS_PX = 3.0
REACH_FRAMES = 30  # either way


def composed(scene: Scene, composer: Composer) -> Iterator[UInt8]:
    """By a composer of ours."""
    info = probe(scene.file)
    warp = open_backend(RenderConfig(), info.video.colour.chroma_location)
    with read_frames(info) as frames:
        for frame in output_frames(FrameMatcher(frames, scene.path.timeline, scene.clip), scene.path, warp, composer):
            yield frame.planes[0]


def fill(scene: Scene) -> Iterator[UInt8]:
    """The full-frame mode."""
    return composed(scene, COMPOSERS["fill"])


def extended(scene: Scene, border: int) -> Iterator[UInt8]:
    """By one of OpenCV's borders."""
    for index, luma in enumerate(scene.cut):
        x, y = source_map(scene.path, index, luma.shape)
        yield np.asarray(cv2.remap(luma, x, y, cv2.INTER_CUBIC, borderMode=border))


def blur(scene: Scene) -> Iterator[UInt8]:
    """The outermost pixels repeated, and blurred."""
    for index, luma in enumerate(extended(scene, cv2.BORDER_REPLICATE)):
        soft = cv2.GaussianBlur(luma, (0, 0), BLUR_SHARE * luma.shape[1])
        yield np.where(_missing(scene, index), soft, luma)


def inpaint(scene: Scene) -> Iterator[UInt8]:
    """Telea's method, each frame by itself."""
    for index, luma in enumerate(extended(scene, cv2.BORDER_REPLICATE)):
        missing = _missing(scene, index).astype(np.uint8)
        yield np.asarray(cv2.inpaint(luma, missing, INPAINT_RADIUS_PX, cv2.INPAINT_TELEA))


def keep(scene: Scene) -> Iterator[UInt8]:
    """As vid.stab's crop=keep: what the last output frame showed there stays; the first is laid over itself."""
    last = scene.cut[0]
    for index, luma in enumerate(extended(scene, cv2.BORDER_REPLICATE)):
        last = np.where(_missing(scene, index), last, luma)
        yield last


def nearest(scene: Scene) -> Iterator[UInt8]:
    """Each pixel from the nearest frame that shows it, where the path alone places it: no alignment, hard seams."""
    for index, luma in enumerate(extended(scene, cv2.BORDER_REPLICATE)):
        out, missing = luma.copy(), _missing(scene, index)
        shot = next(shot for shot in scene.path.shots if index < shot.stop)
        around = range(max(shot.start, index - REACH_FRAMES), min(shot.stop, index + REACH_FRAMES + 1))
        for source in sorted(around, key=lambda other: abs(other - index))[1:]:
            if not missing.any():
                break
            place = source_map(scene.path, index, luma.shape, source)
            new = missing & ~beyond(place, luma.shape)
            out[new] = cv2.remap(scene.cut[source], *place, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REPLICATE)[new]
            missing &= ~new
        yield out


def _missing(scene: Scene, index: int) -> np.ndarray:
    shape = scene.cut[index].shape
    return beyond(source_map(scene.path, index, shape), shape)


METHODS: dict[str, Method] = {
    "fill": fill,
    "mirror": partial(extended, border=cv2.BORDER_REFLECT_101),
    "blur": blur,
    "inpaint": inpaint,
    "keep": keep,
    "nearest": nearest,
}
