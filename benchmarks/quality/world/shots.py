"""Generate and track shots in which one or two things move differently from a real scene."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cache
from itertools import islice

import cv2
import numpy as np
from numpy.random import Generator

from stabilize.geometry.similarity import Complex
from stabilize.geometry.visual_motion import moved_points
from stabilize.motion.sources import SOURCES
from stabilize.motion.tracking.corners import cell_grid
from stabilize.motion.tracking.tracks import follow_views
from stabilize.motion.tracking.view import View, prepare_view, without_pixels

from ...judge import Float, Gray, frames, smooth
from ...scenes import clip_file
from ..disturbances import RATE, Footage
from ..near_layers import smooth_noise
from ..robustness import CLIPS, analyse_encoded, decode, encode
from .paths import RADIUS_PX, affine_maps, camera_path, log_uniform, wander
from .things import RARE_SHOTS, THINGS

FRAMES, RECORDED_FRAMES = 73, 180
RANDOM_SHOTS = 1200  # Later ones cycle through RARE_SHOTS.
WALL_EVERY = 8  # shots
SOURCE_CLIPS = [name for name in CLIPS["tuning"] if name != "plain_wall"]  # That one has a large object of its own.
# Real objects cast shadows, turn in depth and change the exposure. These recordings have some before a calm camera.
CALM_RECORDINGS = ("cup", "static_box", "viewing/freight.mp4", "viewing/camcorder.mp4")
CALM_SCALES = (1.0, 0.87, 0.75, 0.62, 0.5)


@dataclass(frozen=True, slots=True)
class Shot:
    """The tracks of a generated shot, and its ground truth."""

    clip: str
    things: tuple[str, ...]
    views: list[View]
    world_flow: Complex
    """(n-1, cells) displacement of the scene in each cell of the tracking grid, in px."""


def generate_shot(seed: int) -> Shot:
    """Return the shot with this number."""
    rng, clip = np.random.default_rng(seed), SOURCE_CLIPS[seed % len(SOURCE_CLIPS)]
    if seed < RANDOM_SHOTS:
        frequency = np.array([entry[1] for entry in THINGS.values()])
        names = rng.choice(
            list(THINGS), 1 + (rng.random() < 0.2), replace=False, p=frequency / frequency.sum()
        ).tolist()
        film = _recorded_scene if rng.random() < THINGS[names[0]][2] else _generated_scene
        images, camera, flow = (film if seed % WALL_EVERY else _plain_wall)(clip, rng)
    else:
        kind, names = RARE_SHOTS[seed % len(RARE_SHOTS)]
        images, camera, flow = _generated_scene(clip, rng, kind)
    for name in sorted(names, key=list(THINGS).index):
        other = _stills(str(rng.choice(SOURCE_CLIPS)))
        texture = np.asarray(cv2.resize(other[rng.integers(len(other))][::-1], images[0].shape[::-1]), np.uint8)
        for sheet in THINGS[name][0](texture, camera, rng):
            images = sheet.over(images)
    if rng.random() < 0.25:
        images, flow = _reduce(images, flow, rng.uniform(0.5, 0.8))
    if rng.random() < 0.2:
        noise = rng.normal(0, rng.uniform(2, 8), (7, *images[0].shape)).astype(np.int16)
        images = [(image + noise[index % 7]).clip(0, 255).astype(np.uint8) for index, image in enumerate(images)]
    return Shot(clip, tuple(names), _track(images, int(rng.triangular(16, 20, 34))), flow)


def calm_shot(clip: str, scale: float) -> Shot:
    """Return one of the CALM_RECORDINGS at a reduced size. Its world is the layer that is much the slower."""
    images = _frames(clip)[round(40 * (1 - scale)) :]  # Each size is divided into other blocks.
    images, flow = _reduce(images, np.zeros((len(images) - 1, len(_cell_centres(images[0]))), complex), scale)
    return Shot(clip, ("recording",), _track(images, 18), flow)


def _track(images: list[Gray], crf: int) -> list[View]:
    video = encode(replace(Footage.of(images, [], np.zeros(0)), crf=crf), RATE)
    views = follow_views(map(prepare_view, enumerate(decode(video))), SOURCES["klt"])
    return [replace(without_pixels(view), thumbnail=view.thumbnail) for view in views]


def _recorded_scene(clip: str, rng: Generator) -> tuple[list[Gray], Float, Complex]:
    """Return a part of a clip, often with less texture, the path of its shake, and its flow."""
    images, flow = _recording(clip)
    start = rng.integers(len(images) - FRAMES + 1)
    images, flow = images[start : start + FRAMES], flow[start : start + FRAMES - 1]
    if rng.random() < 0.45:
        sigma_px, contrast = log_uniform(rng, 0.5, 4), rng.uniform(0.25, 1)
        images = [
            np.asarray(cv2.GaussianBlur(one, (0, 0), sigma_px) * np.float32(contrast), np.uint8) for one in images
        ]
    lever = _cell_centres(images[0]) - _cell_centres(images[0]).mean()
    shift, turn = flow.mean(axis=1), RADIUS_PX * flow @ lever.conj() / np.vdot(lever, lever)
    path = np.cumsum([np.zeros(4), *np.column_stack([shift.real, shift.imag, turn.imag, turn.real])], axis=0)
    return images, path - smooth(path, 0.5 * RATE), flow


def _generated_scene(clip: str, rng: Generator, kind: str | None = None) -> tuple[list[Gray], Float, Complex]:
    """Film a frame of a clip, often with plain areas like a wall or the sky. Return frames, path and flow."""
    still = _stills(clip)[rng.integers(len(_stills(clip)))]
    if rng.random() < 0.5:
        detail = (3 * smooth_noise(still, rng.uniform(80, 300), rng) + rng.uniform(-4, 1)).clip(rng.uniform(0, 0.2), 1)
        shading = still.mean() + rng.uniform(0.2, 1) * (cv2.GaussianBlur(still, (0, 0), 25) - still.mean())
        still = np.asarray(shading + detail * (still - shading), np.uint8)
    return _film(still, camera_path(FRAMES, rng, kind))


def _plain_wall(clip: str, rng: Generator) -> tuple[list[Gray], Float, Complex]:
    """Film a scene with only a patch of detail, mostly with a camera that is held as still as possible."""
    still, patches = _stills(clip)[0], smooth_noise(_stills(clip)[0], rng.uniform(100, 400), rng)
    detail = (4 * (patches - np.quantile(patches, rng.uniform(0.75, 0.95)))).clip(0.02, rng.uniform(0.2, 1))
    shading = 140 + 0.3 * cv2.GaussianBlur(still, (0, 0), 25)
    braced = wander(FRAMES, rng, log_uniform(rng, 0.5, 5), log_uniform(rng, 0.2, 1.2))
    path = braced if rng.random() < 0.6 else camera_path(FRAMES, rng)
    return _film(np.asarray(shading + detail * (still - shading), np.uint8), path)


def _film(still: Gray, path: Float) -> tuple[list[Gray], Float, Complex]:
    maps = affine_maps(path, still.shape)
    images = [cv2.warpAffine(still, one, still.shape[::-1], borderMode=cv2.BORDER_REFLECT) for one in maps]
    turn, shift = (maps[:, :1, column] + 1j * maps[:, 1:, column] for column in (0, 2))
    centres = _cell_centres(still)
    flow = (centres - shift[:-1]) / turn[:-1] * turn[1:] + shift[1:] - centres
    return [np.asarray(image, np.uint8) for image in images], path, flow


def _reduce(images: list[Gray], flow: Complex, scale: float) -> tuple[list[Gray], Complex]:
    """Return the frames and their flow at a smaller size."""
    height, width = (2 * round(scale * side / 2) for side in images[0].shape)
    fields = flow.view(float).reshape(len(flow), *cell_grid(*images[0].shape), 2)
    fields = np.array([cv2.resize(field, cell_grid(height, width)[::-1]) for field in fields])
    images = [
        np.asarray(cv2.resize(image, (width, height), interpolation=cv2.INTER_AREA), np.uint8) for image in images
    ]
    return images, np.asarray(scale * fields.reshape(len(flow), -1, 2) @ (1, 1j))


@cache
def _frames(clip: str) -> list[Gray]:
    images = islice(frames(clip_file(clip)), RECORDED_FRAMES)
    return [image[: image.shape[0] // 2 * 2, : image.shape[1] // 2 * 2].copy() for image in images]


def _stills(clip: str) -> list[Gray]:
    return _frames(clip)[::10]


@cache
def _recording(clip: str) -> tuple[list[Gray], Complex]:
    """Return the frames of a clip, and the flow that the analysis finds while nothing is in front of the scene."""
    images = _frames(clip)
    motion = analyse_encoded(encode(Footage.of(images, [], np.zeros(0)), RATE))
    centres = motion.geometry.displayed_to_unit(_cell_centres(images[0])[:, None].view(float))
    centres = np.tile(centres, (len(images) - 1, 1, 1))
    flow = moved_points(motion, slice(None), centres) - centres
    return images, np.asarray(flow @ (1, 1j) * motion.geometry.half_long_px)


def _cell_centres(image: Gray) -> Complex:
    grid = cell_grid(*image.shape)
    y, x = (np.indices(grid).reshape(2, -1) + 0.5) * np.divide(image.shape, grid)[:, None]
    return np.asarray(x + 1j * y)
