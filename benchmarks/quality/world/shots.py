"""Shots whose background motion is known: real recordings, and real scenes with things drawn in front of them."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import cache
from itertools import product

import cv2
import numpy as np
from numpy.random import Generator

from stabilize import Config, analyse
from stabilize.config import with_settings
from stabilize.geometry.similarity import Complex
from stabilize.geometry.visual_motion import moved_points
from stabilize.motion.tracking.corners import cell_grid
from stabilize.settings import MotionConfig

from ...judge import Float, Gray, frames, smooth
from ..corpus.clips import cut_of
from ..disturbances import DISTURBANCES, RATE, Footage
from ..near_layers import smooth_noise
from ..robustness import decode, encode
from .paths import RADIUS_PX, affine_maps, camera_path, log_uniform, wander
from .things import (
    ABSTRACT_SHOTS,
    CLOSE_SHOTS,
    HARD_SHOTS,
    OUTLINED_SHOTS,
    RARE_SHOTS,
    RIDERS,
    THINGS,
    VEHICLE_SHOTS,
    VEILED_SHOTS,
    VIBRATING_SHOTS,
)

FRAMES = 73
LARGE_SHOTS = 1400  # Later ones are drawn at about half the size, which is quicker, and half of them are HARD_SHOTS.
FIRST_OUTLINED_SHOT = 4350  # From here on, shots have any size again.
LARGE_OUTLINED_EVERY = 4  # shots
ABSTRACT = "abstract"
RARE_EVERY, WALL_EVERY = 7, 9  # shots
DEGRADATIONS = ("local_light", "blur", "noise", "noise", "row_vibration", "wiper")
# All are tuning clips of the corpus. In the first two groups, the dominant motion is that of the background.
SOURCE_CLIPS = [
    "aquarium",
    "belfry",
    "brickpath",
    "citywalk",
    "cityride",
    "corridor",
    "cutlery",
    "deer",
    "dog",
    "dogwalk",
    "drawers",
    "dune",
    "flamingos",
    "hallway",
    "hippo",
    "housetour",
    "kitchen",
    "lawn",
    "palawan",
    "plaza",
    "roadside",
    "roll",
    "sculpture",
]
OTHER_RECORDINGS = [
    "bigcat",
    "bowling",
    "firetruck",
    "fpv",
    "gig",
    "night",
    "pothole",
    "rotated180",
    "selfie",
    "sheep",
    "snowboard",
    "subway",
    "whip",
]
# Real objects cast shadows, turn in depth and change the exposure. These recordings have some before a calm camera.
CALM_RECORDINGS = ["cup", "static_box", "freight", "camcorder"]
RIGID_RECORDINGS = ["cityride", "corridor", "cutlery", "drawers", "hallway", "housetour", "kitchen", "night", "pothole"]
RECORDED_SHOTS = (
    *product(SOURCE_CLIPS + OTHER_RECORDINGS, (1.0, 0.6)),
    *product(("cityride", "pothole", "firetruck"), (0.85, 0.7, 0.5)),
    *product(CALM_RECORDINGS, (1.0, 0.87, 0.75, 0.62, 0.5)),
)


@dataclass(frozen=True, slots=True)
class Shot:
    """The n frames of a shot, and its ground truth on the tracking grid."""

    clip: str
    things: tuple[str, ...]
    images: list[Gray]
    world_flow: Complex
    """(n-1, cells) displacement of the background, in px."""
    rider_cover: Float
    """(rows, cols) fraction of each cell that was drawn over by things that ride with the camera."""


@dataclass(frozen=True, slots=True)
class Series:
    """Shots that cycle through a list of situations."""

    situations: Sequence[tuple[str, list[str]]]
    """The kind of camera and the things in front of it."""
    is_abstract: bool = False
    """Whether all images are random patterns without compression, as in an animation."""
    is_dim: bool = False
    """Whether the scene is often dark."""
    has_jello: bool = False


# The series by their first shot. Earlier shots are mostly random.
SERIES = {
    3100: Series(CLOSE_SHOTS),
    3450: Series(ABSTRACT_SHOTS, is_abstract=True),
    FIRST_OUTLINED_SHOT: Series(OUTLINED_SHOTS, is_dim=True),
    5190: Series(VEILED_SHOTS),
    5950: Series(VEHICLE_SHOTS),
    6250: Series(VIBRATING_SHOTS, has_jello=True),
}


def _series_of(seed: int) -> Series:
    """Return the series of a shot. That of a random shot has no situations."""
    if begun := [first for first in SERIES if first <= seed]:
        return SERIES[max(begun)]
    return Series(HARD_SHOTS if seed >= LARGE_SHOTS and seed % 2 else ())


def generate_shot(seed: int) -> Shot:
    """Return the shot with this number."""
    rng, clip = np.random.default_rng(seed), SOURCE_CLIPS[seed % len(SOURCE_CLIPS)]
    series = _series_of(seed)
    is_abstract = series.is_abstract
    is_small = seed >= LARGE_SHOTS and not (seed >= FIRST_OUTLINED_SHOT and seed % LARGE_OUTLINED_EVERY == 0)
    if series.situations:
        kind, names = series.situations[seed % len(series.situations)]
        if is_abstract:
            clip, patterns = ABSTRACT, _stills(ABSTRACT)
            images, camera, flow = _film(patterns[rng.integers(len(patterns))], camera_path(FRAMES, rng, kind))
        elif kind == "recorded":
            images, camera, flow = _recorded_scene(clip, rng)
        else:
            images, camera, flow = (_dim_scene if series.is_dim else _generated_scene)(clip, rng, kind)
    elif seed % RARE_EVERY:
        frequency = np.array([entry[1] for entry in THINGS.values()])
        count = 1 + (rng.random() < 0.2)
        names = rng.choice(list(THINGS), count, replace=False, p=frequency / frequency.sum()).tolist()
        film = _recorded_scene if rng.random() < THINGS[names[0]][2] else _generated_scene
        images, camera, flow = (film if seed % WALL_EVERY else _plain_wall)(clip, rng)
    else:
        kind, names = RARE_SHOTS[seed % len(RARE_SHOTS)]
        images, camera, flow = _generated_scene(clip, rng, kind)
    if is_small and not is_abstract:
        scale = rng.uniform(0.45, 0.65)
        (images, flow), camera = _reduce(images, flow, scale), camera * (scale, scale, 1, 1)
    cover = np.zeros(images[0].shape)
    for name in sorted(names, key=list(THINGS).index):
        other = _stills(clip if is_abstract else str(rng.choice(SOURCE_CLIPS)))
        texture = np.asarray(cv2.resize(other[rng.integers(len(other))][::-1], images[0].shape[::-1]), np.uint8)
        for sheet in THINGS[name][0](texture, camera, rng):
            behind, images = images, sheet.over(images)
            if name in RIDERS:
                cover = np.maximum(cover, np.not_equal(np.array(behind[::8]), np.array(images[::8])).mean(axis=0))
    if seed < LARGE_SHOTS and rng.random() < 0.55:
        images, flow = _reduce(images, flow, rng.uniform(0.4, 0.8))
    if series.has_jello or rng.random() < (0.15 if names else 0.7):
        disturb = _jello if series.has_jello else DISTURBANCES[rng.choice(DEGRADATIONS)]
        images, flow = _degrade(images, flow, disturb, rng)
    cover = np.asarray(cv2.resize(cover, cell_grid(*images[0].shape)[::-1], interpolation=cv2.INTER_AREA), float)
    images = images if is_abstract else _compress(images, int(rng.triangular(8, 20, 37)))
    return Shot(clip, tuple(names), images, flow, cover)


def recorded_shot(clip: str, scale: float) -> Shot:
    """Return one of the RECORDED_SHOTS."""
    images, flow = _recording(clip)
    if scale < 1:
        images, flow = _reduce(images, flow, scale)
        images = _compress(images, 20)
    return Shot(clip, ("recording",), images, flow, np.zeros(cell_grid(*images[0].shape)))


def _compress(images: list[Gray], crf: int) -> list[Gray]:
    return decode(encode(replace(Footage.of(images, [], np.zeros(0)), crf=crf), RATE))


def _jello(footage: Footage, rng: Generator) -> Footage:
    """Add the vibration of a motor under a rolling shutter. With about one wave per frame, it resembles two layers."""
    axis = int(rng.random() < 0.8)  # along which the sensor is read
    waves, phase_per_frame = log_uniform(rng, 0.4, 3), rng.uniform(0.6, np.pi) * rng.choice([-1, 1])
    phase_per_px = 2 * np.pi * waves / footage.images[0].shape[1 - axis]
    peak_px = log_uniform(rng, 0.5, 3) * rng.permutation([1, rng.uniform(0, 1)])
    phase = rng.uniform(0, 2 * np.pi, 2)
    return footage.warped(
        lambda points, index: peak_px * np.sin(phase_per_px * points[..., axis, None] + phase_per_frame * index + phase)
    )


def _degrade(
    images: list[Gray], flow: Complex, disturb: Callable[[Footage, Generator], Footage], rng: Generator
) -> tuple[list[Gray], Complex]:
    """Return the frames and their flow with a disturbance."""
    footage = disturb(Footage.of(images, images, np.zeros(0)), rng)
    centres = _cell_centres(images[0])[:, None].view(float)
    for warp in footage.warps:
        flow = flow + np.diff([warp(centres, index) @ (1, 1j) for index in range(len(images))], axis=0)
    return footage.images, flow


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


def _dim_scene(clip: str, rng: Generator, kind: str) -> tuple[list[Gray], Float, Complex]:
    """Film a frame of a clip, half of the time as dark and soft as a stage around a screen."""
    still = _stills(clip)[rng.integers(len(_stills(clip)))]
    if rng.integers(2):
        still = np.asarray(cv2.GaussianBlur(still, (0, 0), log_uniform(rng, 0.7, 4)) * rng.uniform(0.15, 0.8), np.uint8)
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
    return list(frames(cut_of(clip)))


@cache
def _stills(clip: str) -> list[Gray]:
    return [_pattern(np.random.default_rng(seed)) for seed in range(200)] if clip == ABSTRACT else _frames(clip)[::10]


def _pattern(rng: Generator) -> Gray:
    """Return a small image of blotches and flat rectangles."""
    shape = rng.integers((140, 240), (240, 400))
    image = 128 + log_uniform(rng, 4, 40) * smooth_noise(np.empty(shape, np.uint8), log_uniform(rng, 4, 16), rng)
    for top, left, height, width in rng.integers(0, (*shape, 60, 60), (rng.integers(40), 4)):
        image[top : top + height, left : left + width] = rng.uniform(20, 235)
    return np.asarray(image.clip(0, 255), np.uint8)


@cache
def _recording(clip: str) -> tuple[list[Gray], Complex]:
    """Return the frames of a clip, and the flow that the analysis finds while nothing is in front of the scene."""
    images = _frames(clip)
    settings = MotionConfig(overlays="auto" if clip in (*CALM_RECORDINGS, "firetruck") else "off")
    motion = analyse(cut_of(clip), with_settings(Config(motion=settings), ["decode.active_area=off"]))
    centres = motion.geometry.displayed_to_unit(_cell_centres(images[0])[:, None].view(float))
    centres = np.tile(centres, (len(images) - 1, 1, 1))
    flow = moved_points(motion, slice(None), centres) - centres
    return images, np.asarray(flow @ (1, 1j) * motion.geometry.half_long_px)


def _cell_centres(image: Gray) -> Complex:
    grid = cell_grid(*image.shape)
    y, x = (np.indices(grid).reshape(2, -1) + 0.5) * np.divide(image.shape, grid)[:, None]
    return np.asarray(x + 1j * y)
