"""Disturbances with random parameters, applied to the luma of a real clip. Lengths are px at a long side of 640.

Each one records what it does to the scene's geometry, so that the tracks of the clean clip remain the ground truth.
Times count the frames of the recording, so a disturbance stays the same when frames are interpolated between them.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import wraps
from itertools import pairwise

import cv2
import numpy as np
from numpy.random import Generator
from numpy.typing import NDArray

from ..judge import Float, Gray
from ..scenes import OVERLAYS
from .near_layers import NearLayer, dirty_glass, mount, net, wiper

type Warp = Callable[[NDArray[np.floating], int], NDArray[np.floating]]
"""warp(points (..., 2), index): the displacement of points in a frame of the clean clip."""
RATE = 30
HIDDEN_FROM = 0.8  # fraction of the frame


@dataclass(frozen=True, slots=True)
class Footage:
    """A disturbed clip, and how it relates to the n frames of the clean one."""

    images: list[Gray]
    other: list[Gray]
    """The frames of an unrelated clip of the same size, as material."""
    camera_px: Float
    """(n, 2) position of the scene in each frame. Objects that are added to the scene shake with it."""
    frame: NDArray[np.intp]
    """(n,) index of the image that first shows each clean frame."""
    hidden: NDArray[np.bool_]
    """(n,) whether the scene is covered or blended with another."""
    absent: NDArray[np.bool_]
    """(n,) whether the frame belongs to another shot."""
    warps: tuple[Warp, ...] = ()
    crf: int = 18
    factor: int = 1
    """Number of clean frames for each frame of the recording."""

    @classmethod
    def of(cls, images: list[Gray], other: list[Gray], camera_px: Float, factor: int = 1) -> Footage:
        """Return an undisturbed clip."""
        count = len(images)
        hidden, absent = np.zeros((2, count), bool)
        return cls(images, other, camera_px, np.arange(count), hidden, absent, factor=factor)

    @property
    def time(self) -> Float:
        """The time (n,) of each clean frame, in frames of the recording."""
        return np.arange(len(self.frame)) / self.factor

    @property
    def duration(self) -> int:
        """The number of frames of the recording."""
        return len(self.frame[:: self.factor])

    def edited(self, edit: Callable[[NDArray[np.float32], int], NDArray[np.floating]]) -> Footage:
        """Return the clip with `edit(image, index)` applied to each image."""
        edits = (edit(image.astype(np.float32), index) for index, image in enumerate(self.images))
        return replace(self, images=[np.rint(image).clip(0, 255).astype(np.uint8) for image in edits])

    def warped(self, warp: Warp) -> Footage:
        """Return the clip with each point moved by a small, smooth displacement."""
        pixels = np.dstack(self.grid)

        def edit(image: NDArray[np.float32], index: int) -> NDArray[np.float32]:
            source = pixels - warp(pixels - warp(pixels, index), index)  # two fixed-point steps invert it
            # OpenCV's cubic kernel shifts the image by up to 0.03 px, and its Lanczos remap rounds the coordinates.
            double = cv2.resize(image, None, fx=2, fy=2, interpolation=cv2.INTER_LANCZOS4)
            x, y = cv2.split(2 * source.astype(np.float32) + 0.5)
            return np.asarray(cv2.remap(double, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE), np.float32)

        return replace(self.edited(edit), warps=(*self.warps, warp))

    @property
    def grid(self) -> tuple[NDArray[np.float32], NDArray[np.float32]]:
        """The coordinates x and y (h, w) of the pixels."""
        indices: NDArray[np.float32] = np.indices(self.images[0].shape, np.float32)
        return indices[1, ...], indices[0, ...]


def interpolate_frames(images: list[Gray], factor: int) -> list[Gray]:
    """Insert `factor` - 1 frames into each pair, by blending both frames along their optical flow."""
    if factor == 1:
        return images
    dis = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
    pixels = np.moveaxis(np.indices(images[0].shape, np.float32)[::-1], 0, -1)

    def sample(image: Gray, offset: NDArray[np.floating]) -> Gray:
        x, y = cv2.split(pixels + offset)
        return np.asarray(cv2.remap(image, x, y, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REPLICATE), np.uint8)

    result = images[:1]
    for before, after in pairwise(map(np.ascontiguousarray, images)):
        flow = np.asarray(dis.calc(before, after, np.empty(0, np.float32)), np.float32)
        for phase in (index / factor for index in range(1, factor)):
            blend = (1 - phase) * sample(before, -phase * flow) + phase * sample(after, (1 - phase) * flow)
            result.append(np.rint(blend).astype(np.uint8))
        result.append(after)
    return result


def bump(clip: Footage, rng: Generator) -> Footage:
    """A knock: the camera rings at 3 to 9 Hz, and comes back to rest within a second or two."""
    time_s = np.maximum(clip.time - rng.integers(15, 35), 0)[:, None] / RATE
    ringing = np.sin(2 * np.pi * rng.uniform(3, 9, 2) * time_s) * np.exp(-time_s / rng.uniform(0.15, 0.4))
    shift = (ringing * rng.uniform(2, 9, 2)).astype(np.float32)
    return replace(clip.warped(lambda _, index: shift[index]), camera_px=clip.camera_px + shift)


def row_vibration(clip: Footage, rng: Generator) -> Footage:
    """A motor under a rolling shutter: 1 to 3 waves per frame, of 0.7 to 2 px."""
    waves, step, angle = rng.uniform(1, 3), rng.uniform(1.5, 3), rng.uniform(-0.5, 0.5)
    peak = (rng.uniform(0.7, 2) * np.array([np.cos(angle), np.sin(angle)])).astype(np.float32)
    per_row = 2 * np.pi * waves / len(clip.images[0])
    return clip.warped(lambda points, index: np.sin(per_row * points[..., 1:] + step * index / clip.factor) * peak)


def occluder(clip: Footage, rng: Generator) -> Footage:
    """A textured vehicle, 0.3 to 1.3 frames wide, crosses in front of the scene."""
    height, width = clip.images[0].shape
    length, top = round(rng.uniform(0.3, 1.3) * width), rng.choice([-40, rng.uniform(0, 0.3) * height])
    body = cv2.resize(clip.other[0], (length, height + 80)).astype(np.float32)
    speed = rng.uniform(18, 45) * rng.choice([-1, 1]) / clip.factor
    index = np.arange(len(clip.images))
    at = np.column_stack([(width - length) / 2 + speed * (index - index.mean()), np.full(len(index), top)])
    at += clip.camera_px - clip.camera_px[len(index) // 2]
    covered = np.zeros(len(index))

    def edit(image: NDArray[np.float32], index: int) -> NDArray[np.float32]:
        place = np.c_[np.eye(2), at[index]]
        layer, alpha = (cv2.warpAffine(one, place, (width, height)) for one in (body, np.ones_like(body)))
        covered[index] = alpha.mean()
        return np.asarray(layer + (1 - alpha) * image)

    edited = clip.edited(edit)
    return replace(edited, hidden=clip.hidden | (covered > HIDDEN_FROM))


def particles(clip: Footage, rng: Generator) -> Footage:
    """100 to 700 flakes fall at various depths."""
    count, size = int(rng.integers(100, 700)), np.array(clip.images[0].shape[::-1])
    start, near = rng.random((count, 2)) * size, rng.uniform(0.5, 1, (count, 1))
    velocity = near * (rng.uniform(-4, 4), rng.uniform(4, 16)) + rng.normal(0, rng.uniform(0, 1), (count, 2))

    def edit(image: NDArray[np.float32], index: int) -> NDArray[np.float32]:
        flakes = np.zeros(image.shape, np.uint8)
        places = (start + velocity * clip.time[index] + clip.camera_px[index]) % size
        for (x, y), radius in zip(places, 3 * near[:, 0], strict=True):
            cv2.circle(flakes, (round(16 * x), round(16 * y)), round(16 * radius), 255, -1, cv2.LINE_AA, 4)
        return np.asarray(image + (235 - image) * (flakes / np.float32(255)))

    return clip.edited(edit)


def local_light(clip: Footage, rng: Generator) -> Footage:
    """Rolling bands from mains flicker, or two or three spotlights that move and switch."""
    x, y = clip.grid
    if rng.random() < 0.5:
        depth, per_row, step = rng.uniform(0.08, 0.25), rng.uniform(8, 30) / len(y), rng.uniform(0.8, 3) / clip.factor
        return clip.edited(lambda image, index: image * (1 - depth + depth * np.sin(per_row * y[:, :1] + step * index)))
    ambient, beams = rng.uniform(0.15, 0.5), rng.random((rng.integers(2, 4), 5))

    def edit(image: NDArray[np.float32], index: int) -> NDArray[np.float32]:
        light, time = np.full_like(image, ambient), clip.time[index]
        for slope, width, period, sweep, phase in beams.tolist():
            if (time / (4 + 12 * period) + phase) % 1 < 0.5:
                centre = x.shape[1] * (0.5 + 0.35 * float(np.sin(time * (0.05 + 0.15 * sweep) + 6 * phase)))
                light += 0.8 * np.exp(-(((x - centre + (2 * slope - 1) * (y - len(y) / 2)) / (60 + 60 * width)) ** 2))
        return image * light

    return clip.edited(edit)


def exposure_steps(clip: Footage, rng: Generator) -> Footage:
    """The exposure jumps by up to 1.5 stops, a few times; one of them may be a flash of a single frame."""
    count = clip.duration
    steps = np.sort(rng.integers(5, count - 5, rng.integers(2, 6)))
    stops = rng.uniform(-1, 0.5, len(steps) + 1)[np.searchsorted(steps, np.arange(count))]
    stops[rng.integers(5, count - 5)] += rng.choice([0, 1.2])
    return clip.edited(lambda image, index: image * float(2 ** stops[index // clip.factor]))


def blur(clip: Footage, rng: Generator) -> Footage:
    """The focus hunts: the blur swells to a sigma of 2 to 6 px and fades."""
    sigma, middle, length = rng.uniform(2, 6), rng.uniform(0.3, 0.7) * clip.duration, rng.uniform(4, 20)
    sigmas = np.maximum(sigma * np.exp(-(((clip.time - middle) / length) ** 2)), 0.1)
    return clip.edited(lambda image, index: np.asarray(cv2.GaussianBlur(image, (0, 0), sigmas[index])))


def noise(clip: Footage, rng: Generator) -> Footage:
    """Low light: 25 to 100 % of the signal, and noise of 3 to 10 gray levels."""
    gain, sigma = rng.uniform(0.25, 1), rng.uniform(3, 10)
    return clip.edited(lambda image, _: gain * image + sigma * rng.standard_normal(image.shape, np.float32))


def overlay(clip: Footage, rng: Generator) -> Footage:
    """Text, a logo, a display, a dashboard or dirt."""
    draw = list(OVERLAYS.values())[rng.integers(len(OVERLAYS))]
    drawn = (draw(np.dstack([image] * 3), index // clip.factor) for index, image in enumerate(clip.images))
    return replace(clip, images=[image[..., 1].copy() for image in drawn])


def transition(clip: Footage, rng: Generator) -> Footage:
    """A dissolve or a wipe of 6 to 20 frames, from or to another shot."""
    progress = ((clip.time - rng.integers(8, 14)) / rng.integers(6, 21)).clip(0, 1)
    own = progress[:: rng.choice([-1, 1])]
    across, is_wipe = clip.grid[0] / clip.images[0].shape[1], rng.random() < 0.5

    def edit(image: NDArray[np.float32], index: int) -> NDArray[np.float32]:
        weight = across < own[index] if is_wipe else np.float32(own[index])
        return np.asarray(weight * image + (1 - weight) * clip.other[index], np.float32)

    return replace(clip.edited(edit), hidden=clip.hidden | (own < 1), absent=clip.absent | (own < 0.5))


def duplicates(clip: Footage, rng: Generator) -> Footage:
    """Frames are repeated regularly, as from 24 or 25 to 30 fps, or at random, as by a recorder that stalls."""
    index = np.arange(len(clip.images))
    is_regular = rng.random() < 0.6
    repeats = 1 + (index % rng.integers(4, 6) == 2 if is_regular else rng.random(len(index)) < 0.1)
    images = [clip.images[source] for source in np.repeat(index, repeats)]
    return replace(clip, images=images, frame=np.cumsum(repeats) - repeats)


def compression(clip: Footage, rng: Generator) -> Footage:
    """H.264 at a CRF of 32 to 40."""
    return replace(clip, crf=int(rng.integers(32, 41)))


type Disturbance = Callable[[Footage, Generator], Footage]


def _in_front(make_layer: Callable[[Gray, Generator], NearLayer]) -> Disturbance:
    """Return the disturbance that puts a near layer in front of the scene."""

    @wraps(make_layer)
    def disturb(clip: Footage, rng: Generator) -> Footage:
        layer = make_layer(clip.other[0], rng)
        return clip.edited(lambda image, index: layer.over(image, clip.time[index] / RATE))

    return disturb


DISTURBANCES: dict[str, Disturbance] = {
    one.__name__: one
    for one in (
        *(bump, occluder, particles),  # in the scene
        *map(_in_front, (net, wiper, dirty_glass, mount)),  # riding with the camera
        *(local_light, row_vibration, exposure_steps, blur, noise),  # in the light, the lens and the sensor
        *(overlay, transition, duplicates, compression),  # afterwards
    )
}
"""In the order in which they apply."""
