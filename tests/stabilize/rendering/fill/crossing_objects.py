"""Clips in which an object crosses the edge of a shaking frame, and what an ideal stabiliser would show."""

from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import FrameGeometry, WarpField, field_nodes
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.video.frame import Frame
from tests.stabilize.rendering.rendering_scene import TICKS, YUV, ShiftPath

WIDTH, HEIGHT, MARGIN = 480, 270, 40
BLUE, DARK_GRAY = (90, 190, 100), (25, 128, 128)  # Y, U and V


class WidePath(ShiftPath):
    @property
    def geometry(self):
        return FrameGeometry(WIDTH, HEIGHT)

    def field(self, source, time_s):
        nodes = np.stack(np.meshgrid(field_nodes(4, WIDTH), field_nodes(3, HEIGHT)), axis=-1)
        return WarpField((nodes - self.camera[source]).astype(np.float32))


@dataclass(frozen=True)
class Crossing:
    path: WidePath
    sources: list[SourceFrame]
    truth: np.ndarray
    """(n, h, w, 3) the output of a camera that does not shake."""
    objects: np.ndarray
    """(n, h, w) where the object is in it."""
    is_border: np.ndarray
    """(n, h, w) what the shaking camera has missed."""


def crossing(speed_px, width_px=16, angle_deg=70, colour=BLUE, *, frames=24, seed=0):
    """A pole sweeps through the view, and turns a little, while the camera sways by up to 5 % of the width."""
    rng, shape = np.random.default_rng(seed), (HEIGHT + 2 * MARGIN, WIDTH + 2 * MARGIN)
    noise = rng.normal(size=(*shape, 3)).astype(np.float32)
    texture = sum(sigma * cv2.GaussianBlur(noise, (0, 0), sigma) for sigma in (1, 3, 9))
    world = (130, 120, 124) + texture * (35, 6, 6)
    number = np.arange(frames)
    camera = np.rint(np.column_stack([20 * np.sin(0.6 * number + seed), 24 * np.sin(0.8 * number + 1)])).astype(int)
    y, x = np.indices(shape) - np.array(shape)[:, None, None] / 2
    stable = np.s_[MARGIN:-MARGIN, MARGIN:-MARGIN]
    sources, truth, objects, is_border = [], [], [], []
    for index, (right, down) in enumerate(camera):
        angle = np.radians(angle_deg + 0.02 * speed_px * (index - frames / 2))
        position = 110 * np.sin(speed_px * (index - frames / 2) / 110)
        cover = np.clip(width_px / 2 - np.abs(x * np.sin(angle) + y * np.cos(angle) - position), 0, 1)
        scene = (world + cover[..., None] * (colour - world)).clip(0, 255).round().astype(np.uint8)
        filmed = np.s_[MARGIN + down : MARGIN + down + HEIGHT, MARGIN + right : MARGIN + right + WIDTH]
        planes = scene[filmed][..., 0], scene[filmed][::2, ::2, 1], scene[filmed][::2, ::2, 2]
        frame = Frame(index * TICKS, YUV, tuple(map(np.ascontiguousarray, planes)), TICKS)
        missed = np.ones(shape, bool)
        missed[filmed] = False
        sources.append(SourceFrame(index, index / 30, frame))
        truth.append(scene[stable])
        objects.append(cover[stable] > 0.5)
        is_border.append(missed[stable])
    path = WidePath(camera.astype(float), np.zeros((frames, 2)), (slice(0, frames),), "fill")
    return Crossing(path, sources, np.array(truth), np.array(objects), np.array(is_border))


def as_image(frame):
    """Return Y, U and V (h, w, 3) of an output frame."""
    return np.dstack([cv2.resize(plane, (WIDTH, HEIGHT)) for plane in frame.planes])


def reaches_the_edge(clip, images, colour=BLUE):
    """For each frame in which the object leaves through a border, whether the output's edge shows it within 4 px."""
    is_edge = np.ones((HEIGHT, WIDTH), bool)
    is_edge[2:-2, 2:-2] = False
    reached = []
    for image, objects, is_border in zip(images, clip.objects, clip.is_border, strict=True):
        is_deep = cv2.erode(is_border.view(np.uint8), np.ones((9, 9), np.uint8)) > 0
        if (expected := objects & is_edge & is_deep).sum() >= 10:
            shows_object = np.abs(image.astype(int) - colour).max(axis=2) < 25
            is_near = cv2.dilate((shows_object & is_edge).view(np.uint8), np.ones((9, 9), np.uint8))
            reached.append(is_near[expected].mean() > 0.5)
    return reached
