"""Shots whose background motion is known: real recordings, and real scenes with things drawn in front of them."""

import zlib
from collections.abc import Callable
from dataclasses import dataclass
from fractions import Fraction
from functools import cache, partial
from itertools import product

import av
import cv2
import numpy as np
from numpy.random import Generator

from benchmarks.judge import Float, Gray, frames, smooth
from benchmarks.quality.corpus.clips import cut_of
from benchmarks.quality.disturbances import DISTURBANCES, RATE, Footage
from benchmarks.quality.near_layers import smooth_noise
from benchmarks.quality.world.paths import RADIUS_PX, affine_maps, camera_path, log_uniform, wander
from benchmarks.quality.world.things import RIDERS, THINGS
from pretraining.layers.series import SERIES, Series
from stabilize import Config, analyse
from stabilize.config import with_settings
from stabilize.geometry.similarity import Complex
from stabilize.geometry.visual_motion import moved_points
from stabilize.motion.tracking.corners import cell_grid
from stabilize.settings import MotionConfig

type Filmed = tuple[list[Gray], Float, Complex]
"""The frames of a scene, the path of its shake, and its flow."""

FRAMES = 73
FULL_SIZE_FRACTION = 0.15  # of the generated shots. The others have about half the size, which is three times as fast.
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
TRIPOD_RECORDINGS = ["cup", "static_box"]
LOGOS = {"firetruck": "75%,88%,25%,12%"}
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


def generate_shot(series_name: str, number: int) -> Shot:
    """Return a shot of one of the SERIES. It depends on nothing but these two arguments."""
    series, rng = SERIES[series_name], np.random.default_rng([zlib.crc32(series_name.encode()), number])
    clip = str(rng.choice(SOURCE_CLIPS))
    kind, names = series.situations[number % len(series.situations)] if series.situations else _draw_situation(rng)
    images, camera, flow = _film_scene(series, clip, kind, rng)

    cover = np.zeros(images[0].shape)
    for name in sorted(names, key=list(THINGS).index):
        texture = _pattern(rng) if series.scene == "abstract" else _draw_still(str(rng.choice(SOURCE_CLIPS)), rng)
        texture = np.asarray(cv2.resize(texture[::-1], images[0].shape[::-1]), np.uint8)
        for sheet in THINGS[name][0](texture, camera, rng):
            behind, images = images, sheet.over(images)
            if name in RIDERS:
                cover = np.maximum(cover, np.not_equal(np.array(behind[::8]), np.array(images[::8])).mean(axis=0))
    cover = np.asarray(cv2.resize(cover, cell_grid(*images[0].shape)[::-1], interpolation=cv2.INTER_AREA), float)

    if series.jello_rad or rng.random() < (0.15 if names else 0.7):
        disturb = partial(_jello, series.jello_rad) if series.jello_rad else DISTURBANCES[rng.choice(DEGRADATIONS)]
        images, flow = _degrade(images, flow, disturb, rng)
    if series.scene != "abstract":
        images = _compress(images, int(rng.triangular(8, 21, 38)))
    return Shot(clip, tuple(names), images, flow, cover)


def _draw_situation(rng: Generator) -> tuple[str | None, list[str]]:
    """Return one or two things by their frequencies, and "recorded" or None for any generated camera."""
    frequency = np.array([entry[1] for entry in THINGS.values()])
    count = 1 + (rng.random() < 0.2)
    names = rng.choice(list(THINGS), count, replace=False, p=frequency / frequency.sum()).tolist()
    return "recorded" if rng.random() < THINGS[names[0]][2] else None, names


def _film_scene(series: Series, clip: str, kind: str | None, rng: Generator) -> Filmed:
    """Return what a kind of camera records before anything is drawn in front of it."""
    if series.scene == "abstract":
        return _film(_pattern(rng), camera_path(FRAMES, rng, kind))
    scale = 1.0 if rng.random() < FULL_SIZE_FRACTION else rng.uniform(0.45, 0.65)
    if kind == "recorded" and series.scene != "wall":
        return _recorded_scene(clip, scale, rng)
    still = _draw_still(clip, rng)
    match series.scene:
        case "wall":  # mostly with a camera that is held as still as possible
            braced = wander(FRAMES, rng, log_uniform(rng, 0.5, 5), log_uniform(rng, 0.2, 1.2))
            still, path = _plain_wall(still, rng), braced if rng.random() < 0.6 else camera_path(FRAMES, rng)
        case scene:
            edit = {"clip": _with_plain_areas, "dim": _dim, "sky": _sky, "night sky": _night_sky}[scene]
            still = edit(still, rng)
            path = np.zeros((FRAMES, 4)) if kind == "fixed" else camera_path(FRAMES, rng, kind)
    return _film(_resize(still, scale), path * (scale, scale, 1, 1))


def recorded_shot(clip: str, scale: float) -> Shot:
    """Return one of the RECORDED_SHOTS."""
    images, flow = _recording(clip)
    if scale < 1:
        images, flow = _reduce(images, flow, scale)
        images = _compress(images, 20)
    return Shot(clip, ("recording",), images, flow, np.zeros(cell_grid(*images[0].shape)))


def _compress(images: list[Gray], crf: int) -> list[Gray]:
    """Return the frames after H.264. Slower settings would double the time of a shot, for similar artefacts."""
    encoder, decoder = av.CodecContext.create("libx264", "w"), av.CodecContext.create("h264", "r")
    height, width = images[0].shape
    encoder.height, encoder.width, encoder.pix_fmt, encoder.framerate = height, width, "yuv420p", Fraction(RATE)
    encoder.thread_count = decoder.thread_count = 1
    encoder.options = {"preset": "superfast", "crf": str(crf), "x264-params": "cabac=0:cpu-independent=1"}
    chroma = np.full((height // 2, width), 128, np.uint8)
    pictures = [av.VideoFrame.from_ndarray(np.vstack([image, chroma]), "yuv420p") for image in images]
    packets = [packet for picture in (*pictures, None) for packet in encoder.encode(picture)]
    decoded = (frame for packet in (*packets, None) for frame in decoder.decode(packet))
    return [np.array(frame.to_ndarray()[:height], np.uint8) for frame in decoded]


def _jello(phases_rad: tuple[float, float], footage: Footage, rng: Generator) -> Footage:
    """Add the vibration of a motor under a rolling shutter. With about one wave per frame, it resembles two layers."""
    axis = int(rng.random() < 0.8)  # along which the sensor is read
    waves, phase_per_frame = log_uniform(rng, 0.4, 3), rng.uniform(*phases_rad) * rng.choice([-1, 1])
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


def _recorded_scene(clip: str, scale: float, rng: Generator) -> Filmed:
    """Return a part of a clip, often with less texture."""
    images, flow = _recording(clip)
    start = rng.integers(len(images) - FRAMES + 1)
    images, flow = _reduce(images[start : start + FRAMES], flow[start : start + FRAMES - 1], scale)
    if rng.random() < 0.45:
        sigma_px, contrast = scale * log_uniform(rng, 0.5, 4), rng.uniform(0.25, 1)
        images = [
            np.asarray(cv2.GaussianBlur(one, (0, 0), sigma_px) * np.float32(contrast), np.uint8) for one in images
        ]
    lever = _cell_centres(images[0]) - _cell_centres(images[0]).mean()
    shift, turn = flow.mean(axis=1), RADIUS_PX * flow @ lever.conj() / np.vdot(lever, lever)
    path = np.cumsum([np.zeros(4), *np.column_stack([shift.real, shift.imag, turn.imag, turn.real])], axis=0)
    return images, path - smooth(path, 0.5 * RATE), flow


def _with_plain_areas(still: Gray, rng: Generator) -> Gray:
    """Return the image, half of the time with plain areas like a wall or the sky."""
    if rng.integers(2):
        return still
    detail = (3 * smooth_noise(still, rng.uniform(80, 300), rng) + rng.uniform(-4, 1)).clip(rng.uniform(0, 0.2), 1)
    shading = still.mean() + rng.uniform(0.2, 1) * (cv2.GaussianBlur(still, (0, 0), 25) - still.mean())
    return np.asarray(shading + detail * (still - shading), np.uint8)


def _dim(still: Gray, rng: Generator) -> Gray:
    """Return the image, half of the time as dark and soft as a stage around a screen."""
    if rng.integers(2):
        return still
    return np.asarray(cv2.GaussianBlur(still, (0, 0), log_uniform(rng, 0.7, 4)) * rng.uniform(0.15, 0.8), np.uint8)


def _plain_wall(still: Gray, rng: Generator) -> Gray:
    """Return the image with only a patch of its detail."""
    patches = smooth_noise(still, rng.uniform(100, 400), rng)
    detail = (4 * (patches - np.quantile(patches, rng.uniform(0.75, 0.95)))).clip(0.02, rng.uniform(0.2, 1))
    shading = 140 + 0.3 * cv2.GaussianBlur(still, (0, 0), 25)
    return np.asarray(shading + detail * (still - shading), np.uint8)


def _sky(like: Gray, rng: Generator) -> Gray:
    """Return a plain sky with one small object, which consists of a few bars."""
    height, width = like.shape
    sky_level = rng.uniform(0, 230)
    gradient = rng.uniform(0, 20) * np.linspace(0, 1, height)[:, None]
    image = np.asarray(sky_level + gradient + np.zeros(width), np.uint8)
    centre = rng.uniform(0.3, 0.7, 2) * (width, height)
    for _ in range(rng.integers(1, 4)):
        bar = cv2.boxPoints((centre.tolist(), rng.uniform((20, 6), (120, 30)).tolist(), rng.uniform(0, 180)))
        cv2.fillConvexPoly(image, np.rint(bar).astype(np.int32), (sky_level + rng.uniform(70, 186)) % 256, cv2.LINE_AA)
    return image


def _night_sky(like: Gray, rng: Generator) -> Gray:
    """Return a bright disc in the middle of a black image."""
    height, width = like.shape
    radius_px = round(rng.uniform(0.1, 0.25) * min(height, width))
    disc = cv2.circle(np.zeros_like(like), (width // 2, height // 2), radius_px, rng.uniform(120, 255), -1, cv2.LINE_AA)
    return np.asarray(disc, np.uint8)


def _film(still: Gray, path: Float) -> Filmed:
    maps = affine_maps(path, still.shape)
    images = [cv2.warpAffine(still, one, still.shape[::-1], borderMode=cv2.BORDER_REFLECT) for one in maps]
    turn, shift = (maps[:, :1, column] + 1j * maps[:, 1:, column] for column in (0, 2))
    centres = _cell_centres(still)
    flow = (centres - shift[:-1]) / turn[:-1] * turn[1:] + shift[1:] - centres
    return [np.asarray(image, np.uint8) for image in images], path, flow


def _reduce(images: list[Gray], flow: Complex, scale: float) -> tuple[list[Gray], Complex]:
    """Return the frames and their flow at a smaller size."""
    images, grid = [_resize(image, scale) for image in images], cell_grid(*images[0].shape)
    fields = flow.view(float).reshape(len(flow), *grid, 2)
    fields = np.array([cv2.resize(field, cell_grid(*images[0].shape)[::-1]) for field in fields])
    return images, np.asarray(scale * fields.reshape(len(flow), -1, 2) @ (1, 1j))


def _resize(image: Gray, scale: float) -> Gray:
    height, width = (2 * round(scale * side / 2) for side in image.shape)
    return np.asarray(cv2.resize(image, (width, height), interpolation=cv2.INTER_AREA), np.uint8)


@cache
def _frames(clip: str) -> list[Gray]:
    return list(frames(cut_of(clip)))


def _draw_still(clip: str, rng: Generator) -> Gray:
    return _frames(clip)[rng.integers(len(_frames(clip)))]


def _pattern(rng: Generator) -> Gray:
    """Return a small image of blotches and flat rectangles."""
    shape = rng.integers((140, 240), (240, 400))
    image = 128 + log_uniform(rng, 4, 40) * smooth_noise(np.empty(shape, np.uint8), log_uniform(rng, 4, 16), rng)
    for top, left, height, width in rng.integers(0, (*shape, 60, 60), (rng.integers(40), 4)):
        image[top : top + height, left : left + width] = rng.uniform(20, 235)
    return np.asarray(image.clip(0, 255), np.uint8)


@cache
def _recording(clip: str) -> tuple[list[Gray], Complex]:
    """Return the frames of a clip, and the flow that the analysis finds without a classifier."""
    images = _frames(clip)
    if clip in TRIPOD_RECORDINGS:
        return images, np.zeros((len(images) - 1, len(_cell_centres(images[0]))), complex)
    settings = MotionConfig(overlays="off", ignore=LOGOS.get(clip))
    motion = analyse(cut_of(clip), with_settings(Config(motion=settings), ["decode.active_area=off"]))
    centres = motion.geometry.displayed_to_unit(_cell_centres(images[0])[:, None].view(float))
    centres = np.tile(centres, (len(images) - 1, 1, 1))
    flow = moved_points(motion, slice(None), centres) - centres
    return images, np.asarray(flow @ (1, 1j) * motion.geometry.half_long_px)


def _cell_centres(image: Gray) -> Complex:
    grid = cell_grid(*image.shape)
    y, x = (np.indices(grid).reshape(2, -1) + 0.5) * np.divide(image.shape, grid)[:, None]
    return np.asarray(x + 1j * y)
