"""Textures of an alpine valley: a ray-cast mountain panorama with a lake, a trail, spruces and grass.

Colours are RGB from 0 to 255, and cards are premultiplied RGBA. The sun stands on the left.
"""

import cv2
import numpy as np
from numpy.typing import ArrayLike

from .textures import Float32, Rng, noise

PANORAMA_TEXELS_PER_RAD = 1400.0
TRAIL_TEXELS_PER_M, TRAIL_HALF_WIDTH_M = 128.0, 0.55
MAP_TEXELS, MAP_M, SHORE_M = 2048, 16000.0, 1500.0  # the height map, and the distance of the far shore
HAZE = np.array([178, 202, 228], np.float32)


def _colour(red: float, green: float, blue: float) -> Float32:
    return np.array([red, green, blue], np.float32)


def _blend(under: ArrayLike, over: Float32, amount: ArrayLike) -> Float32:
    start = np.asarray(under)
    return np.asarray(start + np.clip(np.asarray(amount), 0, 1)[..., None] * (over - start), np.float32)


def _sample(image: Float32, x: ArrayLike, y: ArrayLike) -> Float32:
    map_x, map_y = (np.ascontiguousarray(axis, np.float32) for axis in np.broadcast_arrays(x, y))
    return np.asarray(cv2.remap(image, map_x, map_y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_WRAP), np.float32)


def _heights(rng: Rng) -> Float32:
    """Return a height map in m: ridged multifractal noise that rises from a lake. The camera is at the top centre."""
    size = MAP_TEXELS
    ridges, weight = np.zeros((size, size), np.float32), np.ones((size, size), np.float32)
    for octave in range(8):
        cells = 6 * 2**octave
        field = cv2.resize(rng.standard_normal((cells, cells), np.float32), (size, size), interpolation=cv2.INTER_CUBIC)
        crest = np.exp(-np.abs(field))
        ridges += crest * weight * 0.5**octave
        weight = np.clip(weight * (0.55 + crest), 0, 1)
    z, x = (np.mgrid[:size, :size] * (MAP_M / size)).astype(np.float32)
    x -= MAP_M / 2
    inland = np.clip((np.hypot(1.7 * x, z) - SHORE_M) / 6000, 0, 1)
    valley = 1 - 0.45 * np.exp(-((x / 900) ** 2) - (z / 6000) ** 4)
    return np.asarray(1000 * inland**0.9 * valley * ridges, np.float32)


def _lit_terrain(rng: Rng, heights: Float32) -> Float32:
    """Return the colours of a height map: forest, rock and snow, with cast shadows."""
    size, step_m = MAP_TEXELS, MAP_M / MAP_TEXELS
    along, across = np.gradient(heights, step_m)
    slope, patches, grain = np.hypot(along, across), noise(rng, size, size, 1.1), noise(rng, size, size, 0.2, 1.5)
    green = _blend(_colour(40, 66, 42), _colour(104, 128, 62), 1.5 * patches + (heights - 380) / 160)
    ground = _blend(green, _colour(124, 120, 116), (heights - 560 + 70 * patches) / 100 + 3 * (slope - 0.55))
    ground *= 1 + 0.13 * grain[..., None]
    ground = _blend(ground, _colour(245, 245, 248), (heights - 840 + 90 * patches) / 40 - 8 * (slope - 0.6))
    shadow_m = heights.copy()
    for column in range(1, size):
        shadow_m[:, column] = np.maximum(heights[:, column], shadow_m[:, column - 1] - 0.5 * step_m)
    facing = np.maximum(0.8 * across + 0.28 * along + 0.53, 0) / np.sqrt(1 + slope**2)
    sunlit = facing * np.exp((heights - shadow_m) / 20)
    return np.asarray(ground * (_colour(0.40, 0.47, 0.60) + sunlit[..., None] * _colour(0.85, 0.72, 0.52)), np.float32)


def _sky(rng: Rng, longitude: Float32, latitude: Float32) -> Float32:
    """Return a gradient with a layer of clouds in perspective."""
    sky = _blend(HAZE + 14, _colour(62, 118, 200), (latitude[:, None] / 0.5) ** 0.8 + 0 * longitude)
    reach = 130 / (np.tan(latitude[:, None]) + 0.12)
    clouds, x, y = noise(rng, 1024, 1024, 1.65), reach * np.sin(longitude), reach * np.cos(longitude)
    density = _sample(clouds, x, y)
    cloud = _blend(_colour(252, 250, 246), _colour(176, 186, 206), 0.45 * (_sample(clouds, x - 4, y - 4) - 0.6))
    return _blend(sky, cloud, 1.3 * (density + 0.1))


def mountains(rng: Rng, height: int = 1536, width: int = 2560) -> Float32:
    """Return a panorama of mountains and their reflection in a lake; the horizon is the middle row."""
    heights = _heights(rng)
    longitude = ((np.arange(width) - width / 2) / PANORAMA_TEXELS_PER_RAD).astype(np.float32)
    latitude = ((np.arange(height // 2)[::-1] + 0.5) / PANORAMA_TEXELS_PER_RAD).astype(np.float32)
    distance_m = np.geomspace(SHORE_M / 2, 0.6 * MAP_M, 2400, dtype=np.float32)

    def on_map(image: Float32, range_m: Float32) -> Float32:
        texels = range_m * (MAP_TEXELS / MAP_M)
        return _sample(image, MAP_TEXELS / 2 + texels * np.sin(longitude), texels * np.cos(longitude))

    skyline = np.maximum.accumulate(on_map(heights, distance_m[:, None]) / distance_m[:, None])
    first_hit = np.stack([np.searchsorted(column, np.tan(latitude)) for column in skyline.T], axis=1)
    range_m = distance_m[np.minimum(first_hit, len(distance_m) - 1)]
    land = _blend(on_map(_lit_terrain(rng, heights), range_m), HAZE, 1 - np.exp(-range_m / 15000))
    above = np.where((first_hit < len(distance_m))[..., None], land, _sky(rng, longitude, latitude))
    waves = cv2.resize(noise(rng, height // 2, width // 16, 0.4), (width, height // 2))
    rows = np.arange(height // 2)[:, None]
    mirrored = _sample(above[::-1].copy(), np.arange(width) + waves, np.abs(rows + waves * (1 + rows / 18)))
    lake = _blend(cv2.blur(mirrored, (1, 5)), _colour(92, 156, 186), 0.5 + rows / 500 + 0.06 * waves)
    return np.asarray(np.clip(cv2.GaussianBlur(np.vstack([above, lake]), (0, 0), 0.6), 0, 255), np.float32)


def trail(rng: Rng, length: int = 1024, width: int = 4096) -> Float32:
    """Return a meadow, periodic, with a gravel trail along its middle."""
    patches, grain = noise(rng, length, width, 1.2), noise(rng, length, width, 0.3)
    meadow = _blend(_colour(62, 88, 36), _colour(122, 134, 58), 0.5 + 0.3 * patches) * (1 + 0.16 * grain[..., None])
    gravel = _colour(170, 152, 126) * (1 + 0.07 * patches + 0.08 * grain)[..., None]
    for _ in range(2500):
        x, y, radius = int(rng.normal(width / 2, 50)), int(rng.uniform(0, length)), int(1 + rng.exponential(0.9))
        cv2.circle(gravel, (x + 1, y + 1), radius, (88, 80, 72), -1)
        cv2.circle(gravel, (x, y), radius, (_colour(200, 192, 178) * rng.uniform(0.7, 1.1)).tolist(), -1)
    aside_m = np.abs(np.arange(width, dtype=np.float32) - width / 2) / TRAIL_TEXELS_PER_M
    image = _blend(gravel, meadow, (aside_m - TRAIL_HALF_WIDTH_M) / 0.15 + 0.6 * patches + 0.4 * grain)
    return np.asarray(np.clip(cv2.GaussianBlur(image, (0, 0), 0.6), 0, 255), np.float32)


def _stroke(canvas: Float32, points: list[tuple[float, float]], colour: Float32, thickness: int) -> None:
    cv2.polylines(canvas, [np.rint(points).astype(np.int32)], False, [*colour.tolist(), 255], thickness)


def _halved(canvas: Float32) -> list[Float32]:
    return [np.asarray(cv2.resize(canvas, None, fx=0.5, fy=0.5, interpolation=cv2.INTER_AREA), np.float32)]


def spruce(rng: Rng, height: int = 2048, width: int = 1024) -> list[Float32]:
    """Return a card with a spruce: drooping branches around a trunk, the farthest drawn first."""
    canvas = np.zeros((height, width, 4), np.float32)
    _stroke(canvas, [(width / 2, 0.3 * height), (width / 2, height)], _colour(54, 42, 34), 26)
    for bearing in sorted(rng.uniform(-np.pi, np.pi, 420), key=np.cos):
        down = rng.uniform(0, 1) ** 0.75
        reach = width * (0.01 + 0.4 * down * rng.uniform(0.55, 1.1))
        light = rng.uniform(0.75, 1.15) * (0.75 - 0.45 * np.sin(bearing) + 0.15 * np.cos(bearing))
        for out in rng.uniform(0, 1, int(8 + reach / 3)):
            x = width / 2 + reach * out * np.sin(bearing) + rng.normal(0, 0.035 * reach)
            y = height * (0.01 + 0.85 * down) + reach * (0.75 * out - 0.4 * out**3)
            tip = x + rng.normal(8 * np.sin(bearing), 8), y + rng.uniform(-4, 14 + 30 * down)
            needles = _colour(14, 28, 24) + _colour(66, 82, 26) * light * out**1.5 * rng.uniform(0.6, 1.3)
            _stroke(canvas, [(x, y), tip], needles, 3)
    return _halved(canvas)


def grass(rng: Rng, height: int = 256, width: int = 2048) -> list[Float32]:
    """Return a card with a strip of grass and flowers, which is lower towards its ends."""
    canvas, tufts = np.zeros((height, width, 4), np.float32), noise(rng, 8, width, 1.0, 20)[0]
    dark, dry = _colour(58, 92, 38) * rng.uniform(0.85, 1.15), _colour(156, 160, 88) * rng.uniform(0.85, 1.05)
    for x in rng.uniform(30, width - 30, 3200):
        tall = height * rng.uniform(0.15, 0.65) * (1 + 0.2 * tufts[int(x)]) * np.sin(np.pi * x / width) ** 0.5
        lean, foot = rng.normal(0.1, 0.3) * tall, height - rng.uniform(0, 25)
        blade = [(x + lean * part**2, foot - tall * part) for part in (0, 0.4, 0.7, 1)]
        shade = _blend(dark, dry, np.float32(rng.random() ** 2 + 0.2 * tufts[int(x)]))
        _stroke(canvas, blade[:2], shade * 0.72, 2)
        _stroke(canvas, blade[1:], shade, 2)
        if rng.random() < 0.012:
            petals = _colour(246, 244, 236) if rng.random() < 0.5 else _colour(244, 206, 60)
            _stroke(canvas, [blade[-1], (blade[-1][0] + 3, blade[-1][1])], petals, 8)
    return _halved(canvas)
