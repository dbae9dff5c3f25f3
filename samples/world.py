"""Scenes: a backdrop at infinity, then textured planes from far to near."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import cache, lru_cache, partial

import numpy as np
from numpy.typing import NDArray

from . import landscape
from .cards import CARDS, GAIT_HZ
from .movers import Mover, movers
from .spec import EYE_HEIGHT_M, ClipSpec
from .textures import SURFACES, Atlas, atlas

type Float = NDArray[np.float64]


@dataclass(frozen=True, slots=True)
class Surface:
    """A rectangle in the world. Its point (s, t) metres lies at origin + axes @ (s, t, 0), axes (3, 3) being right,
    down and normal.

    `half_m` is its half size (infinite for a ground); `textures` are the phases of a moving figure, else one; a card's
    texture spans it once, a periodic one has `texels_per_m`. An opaque surface may have a function instead, which
    draws its texture on demand: that takes up to two seconds, and the ground truth does not need it.
    """

    origin_m: Float
    axes: Float
    half_m: tuple[float, float]
    textures: tuple[Atlas, ...] | Callable[[], Atlas]
    texels_per_m: tuple[float, float]
    mover: Mover | None = None

    def pose(self, t_s: Float) -> tuple[Float, Float]:
        """Return its axes (n, 3, 3) and the position of its centre (n, 3) at (n,) times."""
        if self.mover is None:
            return np.repeat(self.axes[None], len(t_s), axis=0), np.repeat(self.origin_m[None], len(t_s), axis=0)
        R, centre = self.mover.pose(t_s)
        return np.asarray(R @ self.axes), centre

    @property
    def is_opaque(self) -> bool:
        """Whether its texture has no alpha channel."""
        return callable(self.textures) or self.textures[0].image.shape[2] == 3

    def texture_at(self, t_s: float) -> Atlas:
        """Return the texture of the gait phase at a time; figures start at different phases."""
        if callable(self.textures):
            return self.textures()
        turn = GAIT_HZ * t_s + float(self.origin_m[0])
        return self.textures[int(turn * len(self.textures)) % len(self.textures)]


@dataclass(frozen=True, slots=True)
class Backdrop:
    """A texture at infinity: (longitude, latitude) in radians times `texels_per_rad`, from its middle."""

    texture: Atlas
    texels_per_rad: float


@dataclass(frozen=True, slots=True)
class World:
    """`background` is what the truth of homographies is about: the backdrop, or the plane that hides it entirely."""

    backdrop: Backdrop
    surfaces: tuple[Surface, ...]  # painted in this order

    @property
    def single_plane(self) -> Surface | None:
        """The first surface where it is an endless wall in front of the camera, else None: the background is at
        infinity.
        """
        first = self.surfaces[0] if self.surfaces else None
        return first if first and np.isinf(first.half_m).all() and abs(first.axes[2, 2]) > 0.5 else None


@lru_cache(maxsize=24)
def _texture(name: str, seed: int) -> Atlas:
    return atlas(SURFACES[name](np.random.default_rng((seed, 10))))


@lru_cache(maxsize=24)
def _card_textures(name: str, seed: int) -> tuple[Atlas, ...]:
    return tuple(atlas(image, periodic=False) for image in CARDS[name](np.random.default_rng((seed, 11))))


def _axes(yaw_deg: float = 0.0, pitch_deg: float = 0.0) -> Float:
    """Columns right, down, normal of a surface that faces the camera at rest, turned about the vertical, then
    tilted.
    """
    yaw, pitch = np.deg2rad([yaw_deg, pitch_deg])
    turn = np.array([[np.cos(yaw), 0, np.sin(yaw)], [0, 1, 0], [-np.sin(yaw), 0, np.cos(yaw)]])
    tilt = np.array([[1, 0, 0], [0, np.cos(pitch), -np.sin(pitch)], [0, np.sin(pitch), np.cos(pitch)]])
    return np.asarray(turn @ tilt)


def _plane(
    name: str,
    seed: int,
    at: tuple[float, float, float],
    half: tuple[float, float],
    per_m: float,
    *,
    yaw: float = 0.0,
    pitch: float = 0.0,
) -> Surface:
    return Surface(np.array(at, float), _axes(yaw, pitch), half, cache(partial(_texture, name, seed)), (per_m, per_m))


def _card(
    kind: str, seed: int, at: tuple[float, float, float], size: tuple[float, float], mover: Mover | None = None
) -> Surface:
    textures = _card_textures(kind, seed)
    per_m = (textures[0].width / size[0], textures[0].height / size[1])
    return Surface(np.array(at, float), _axes(), (size[0] / 2, size[1] / 2), textures, per_m, mover)


def _standing(kind: str, seed: int, x: float, z: float, size: tuple[float, float]) -> Surface:
    return _card(kind, seed, (x, EYE_HEIGHT_M - size[1] / 2, z), size)


def _ground(seed: int) -> Surface:
    return _plane("paving", seed, (0, EYE_HEIGHT_M, 0), (np.inf, np.inf), 150.0, pitch=90.0)


def _panorama(seed: int) -> Backdrop:
    texture = _texture("panorama", seed)
    return Backdrop(texture, texture.width / (2 * np.pi))


def _muraled(name: str, seed: int, repeats: int) -> Backdrop:
    texture = _texture(name, seed)
    return Backdrop(texture, texture.width * repeats / (2 * np.pi))


def street(spec: ClipSpec, seed: int) -> World:
    """Houses on both sides, trees and signs at the kerb, a house across at the end: parallax at every depth."""
    length = 60.0
    sides = [
        _plane("facade", seed, (-7, EYE_HEIGHT_M - 7, length / 2), (length / 2 + 30, 7), 64.0, yaw=-90),
        _plane("bricks", seed, (7.5, EYE_HEIGHT_M - 5, length / 2), (length / 2 + 30, 5), 90.0, yaw=90),
        _plane("facade", seed + 1, (2, EYE_HEIGHT_M - 4.5, length), (11, 4.5), 64.0),
    ]
    rng = np.random.default_rng((seed, 12))
    kerb = []
    for index, z in enumerate(np.arange(46.0, 4.0, -5.5)):
        kind, size = ("tree", (4.2, 4.2)) if index % 2 else ("sign", (1.2, 2.4))
        side = -1 if index % 4 < 2 else 1
        kerb.append(_standing(kind, seed + index % 3, side * rng.uniform(3.2, 4.6), float(z), size))
    return World(_panorama(seed), (*sides, _ground(seed), *kerb))


def plaza(spec: ClipSpec, seed: int) -> World:
    """An open place under a wide sky: walls, trees and signs at 6 to 40 m."""
    rng = np.random.default_rng((seed, 13))
    walls = [
        _plane(name, seed + index, (x, EYE_HEIGHT_M - h / 2, z), (w / 2, h / 2), per_m, yaw=yaw)
        for index, (name, x, z, w, h, per_m, yaw) in enumerate(
            [("facade", -16, 38, 20, 11, 64, 20), ("facade", 14, 30, 16, 9, 64, -15), ("bricks", 0, 22, 7, 4, 90, 5)]
        )
    ]
    places = [
        ("tree", -6.0, 16.0),
        ("tree", 7.0, 14.0),
        ("sign", 2.5, 11.0),
        ("tree", -11.0, 11.0),
        ("sign", -2.6, 8.0),
    ]
    cards = [
        _standing(kind, seed + index, x + rng.uniform(-0.5, 0.5), z, (4.5, 4.5) if kind == "tree" else (1.2, 2.4))
        for index, (kind, x, z) in enumerate(places)
    ]
    return World(_panorama(seed), (_ground(seed), *walls, *cards))


def _near_objects(seed: int, places: list[tuple[float, float]]) -> list[Surface]:
    """Return a post, a board and a sign in turn at each (x, z), far ones first."""
    rng = np.random.default_rng((seed, 14))
    objects = []
    for index, (x, z) in enumerate(places):
        if index % 3 == 0:
            objects.append(_plane("bricks", seed, (x, EYE_HEIGHT_M - 1.6, z), (0.11, 1.6), 220.0))
        elif index % 3 == 1:
            objects.append(_card("box", seed + index % 2, (x, rng.uniform(0.0, 0.6), z), (0.75, 0.75)))
        else:
            objects.append(_standing("sign", seed + index % 2, x, z, (1.05, 2.1)))
    return sorted(objects, key=lambda surface: -surface.origin_m[2])


def _both_sides(seed: int, offset_m: tuple[float, float], spacing_m: float) -> list[tuple[float, float]]:
    """Return places (x, z) alternately left and right of the first 9 m of a walk along z."""
    rng = np.random.default_rng((seed, 15))
    return [((-1) ** i * rng.uniform(*offset_m), float(z)) for i, z in enumerate(np.arange(2.2, 9.0, spacing_m))]


def _side_wall(name: str, seed: int, x: float, height_m: float) -> Surface:
    at = (x, EYE_HEIGHT_M - height_m / 2, 8.0)
    return _plane(name, seed, at, (10.0, height_m / 2), 150.0, yaw=float(np.copysign(90, x)))


def _far_house(seed: int, z: float) -> Surface:
    return _plane("facade", seed, (0, EYE_HEIGHT_M - 4, z), (22, 4), 64.0)


def lane(spec: ClipSpec, seed: int) -> World:
    """A lane 4 m wide with posts and boards along its walls: depth changes gradually from 1.5 m to 25 m."""
    walls = _side_wall("bricks", seed, -2.0, 4.0), _side_wall("mural", seed, 2.0, 3.0)
    near = _near_objects(seed, _both_sides(seed, (0.95, 1.4), 1.1))
    return World(_panorama(seed), (_ground(seed), _far_house(seed, 25.0), *walls, *near))


def market(spec: ClipSpec, seed: int) -> World:
    """Posts and boards at 1.5 to 9 m on open ground, in front of a house at 24 m: large steps in depth."""
    near = _near_objects(seed, _both_sides(seed, (0.75, 1.7), 0.6))
    return World(_panorama(seed), (_ground(seed), _far_house(seed, 24.0), *near))


def arcade(spec: ClipSpec, seed: int) -> World:
    """A wall 1.6 m to the left; on the right, posts and boards in front of a distant house."""
    places = [(x, z) for x, z in _both_sides(seed, (1.0, 1.6), 0.45) if x > 0]
    surfaces = _ground(seed), _far_house(seed, 30.0), _side_wall("mural", seed, -1.6, 3.5)
    return World(_panorama(seed), (*surfaces, *_near_objects(seed, places)))


def stalls(spec: ClipSpec, seed: int) -> World:
    """For a walk to the right: a row of posts and boards at 2 to 4 m, trees at 8 m and a house at 16 m."""
    rng = np.random.default_rng((seed, 16))
    places = [(float(x), rng.uniform(2.2, 4.0)) for x in np.arange(-1.6, 5.5, 0.85)]
    trees = [_standing("tree", seed, x, 8.0, (4.2, 4.2)) for x in (-2.0, 5.0)]
    return World(_panorama(seed), (_ground(seed), _far_house(seed, 16.0), *trees, *_near_objects(seed, places)))


def valley(spec: ClipSpec, seed: int) -> World:
    """A trail through a meadow with spruces, towards a mountain lake: the scene of the demo."""
    rng = np.random.default_rng((seed, 17))
    shore_m, per_m = 19.0, landscape.TRAIL_TEXELS_PER_M
    backdrop = Backdrop(atlas(landscape.mountains(rng)), landscape.PANORAMA_TEXELS_PER_RAD)
    meadow = (atlas(landscape.trail(rng)),)
    ground = Surface(np.array([0, EYE_HEIGHT_M, 0]), _axes(0, 90), (np.inf, shore_m), meadow, (per_m, per_m))
    spruces, grasses = (
        [atlas(draw(rng)[0], periodic=False) for _ in range(5)] for draw in (landscape.spruce, landscape.grass)
    )

    def standing(textures: list[Atlas], x: float, z: float, width_m: float) -> Surface:
        texture = textures[rng.integers(len(textures))]
        scale = texture.width / width_m
        half_m = width_m / 2, texture.height / scale / 2
        return Surface(np.array([x, EYE_HEIGHT_M - half_m[1], z]), _axes(), half_m, (texture,), (scale, scale))

    left, right = [(-10.4, 18, 3.8), (-8, 17.5, 2.7), (-6.2, 18, 1.5), (-7.4, 13, 3.6)], [(7, 18, 1.8), (8.6, 16, 3)]
    cards = [standing(spruces, *tree) for tree in (*left, *right)]
    for z in np.geomspace(3.5, shore_m, 34):
        for side in (-1, 1):
            places = np.arange(landscape.TRAIL_HALF_WIDTH_M + rng.uniform(1.1, 1.35), 0.8 * z, rng.uniform(1.6, 2.6))
            cards += [standing(grasses, side * x, z + rng.uniform(-0.1, 0.1), rng.uniform(2.6, 3)) for x in places]
    return World(backdrop, (ground, *sorted(cards, key=lambda card: -card.origin_m[2])))


def wall(spec: ClipSpec, seed: int) -> World:
    """One endless painted wall square to the camera at `distance_m`: an exact homography for any camera motion."""
    per_m = 1.2 * spec.lens.f_px / spec.distance_m
    plane = _plane("mural", seed, (0, 0, spec.distance_m), (np.inf, np.inf), per_m)
    return World(_muraled("plain", seed, 4), (plane,))


def house(spec: ClipSpec, seed: int) -> World:
    """The front of an endless house, square to the camera at `distance_m`: an exact homography as with `wall`."""
    plane = _plane("facade", seed, (0, 0, spec.distance_m), (np.inf, np.inf), 85.0)
    return World(_muraled("plain", seed, 4), (plane,))


def sky(spec: ClipSpec, seed: int) -> World:
    """Nothing but soft clouds, all around."""
    return World(_muraled("clouds", seed, 4), ())


def far(spec: ClipSpec, seed: int) -> World:
    """Texture at infinity all around: an exact homography for any rotation, and none for translation."""
    return World(_muraled("mural", seed, 2), ())


def dim(spec: ClipSpec, seed: int) -> World:
    """Almost no texture, at infinity."""
    return World(_muraled("plain", seed, 4), ())


WORLDS: dict[str, Callable[[ClipSpec, int], World]] = {
    "street": street,
    "plaza": plaza,
    "lane": lane,
    "market": market,
    "arcade": arcade,
    "stalls": stalls,
    "valley": valley,
    "wall": wall,
    "house": house,
    "sky": sky,
    "far": far,
    "plain": dim,
}


def _movers(spec: ClipSpec) -> tuple[Surface, ...]:
    """Return the moving objects, far ones first, each with its own texture."""
    cards = sorted(enumerate(movers(spec)), key=lambda numbered: -numbered[1].card.centre_m[2])
    return tuple(_card(m.card.kind, spec.seed + 100 + i, m.card.centre_m, m.card.size_m, m) for i, m in cards)


def shots(spec: ClipSpec) -> list[tuple[float, World]]:
    """Return (start time, world) of every shot; each has its own seed."""
    starts = [(-np.inf, spec.world), *spec.cuts]
    worlds = [WORLDS[name](spec, spec.seed + 1000 * index) for index, (_, name) in enumerate(starts)]
    return [
        (start, World(w.backdrop, (*w.surfaces, *_movers(spec)))) for (start, _), w in zip(starts, worlds, strict=True)
    ]
