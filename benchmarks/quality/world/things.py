"""Random things that a camera sees besides the world. Lengths are px at a long side of 640."""

from collections.abc import Callable

import cv2
import numpy as np
from numpy.random import Generator
from scipy.ndimage import gaussian_filter

from ...judge import Float, Gray
from .. import near_layers
from ..disturbances import RATE
from ..near_layers import MARGIN_PX, Image, NearLayer, smooth_noise
from .paths import glide, log_uniform, rattle, swing, wander
from .shapes import band, blob, body, detailed, ragged_foreground, rectangle, relief_map, text_page
from .sheet import Sheet

type Thing = Callable[[Gray, Float, Generator], list[Sheet]]
"""thing(texture, camera, rng), where `camera` is the path that anything in the scene shares."""


def _rider(draw: Callable[[Gray, Generator], NearLayer], rattle_max_px: float) -> Thing:
    def rider(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
        layer, inside = draw(texture, rng), np.s_[MARGIN_PX:-MARGIN_PX, MARGIN_PX:-MARGIN_PX]
        amplitude_px = log_uniform(rng, 0.3, rattle_max_px) * (rng.random() < 0.8)
        return [Sheet(layer.luma[inside], layer.opacity[inside], rattle(len(camera), rng, amplitude_px))]

    return rider


def cockpit(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """A large part of a vehicle, around the view or on one side of it."""
    outline = 1 - blob(texture, rng, rng.uniform(0.3, 0.7)) if rng.integers(2) else band(texture, rng, 0.3, 0.65)
    return [Sheet(texture, outline, rattle(len(camera), rng, log_uniform(rng, 0.3, 6) * (rng.random() < 0.7)))]


def dashboard(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """A part of a vehicle on one side of the view, to which the camera is fixed rigidly."""
    return [Sheet(texture, band(texture, rng, 0.08, 0.5), 0 * camera)]


def windscreen(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """A large dashboard, often with a pillar, to which the camera is fixed or nearly fixed."""
    outline = np.maximum(band(texture, rng, 0.2, 0.5), band(texture, rng, 0.03, 0.15) * int(rng.integers(2)))
    luma = detailed(texture, rng) if rng.integers(2) else texture
    return [Sheet(luma, outline, max(rng.uniform(-0.2, 0.15), 0) * camera)]


def page(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """A still frame all around the view, with an image or text. It may as well be the scene around a screen."""
    outline = np.ones(texture.shape, np.float32)
    (top, left), (bottom, right) = (rng.uniform(0.03, 0.24, (2, 2)) * texture.shape).astype(int)
    outline[top:-bottom, left:-right] = 0
    luma = texture if rng.integers(2) else graphics(texture, camera, rng)[0].luma
    return [Sheet(luma, outline, 0 * camera)]


def window(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """The frame of a vehicle's window, which rattles all around the view."""
    path = rattle(len(camera), rng, log_uniform(rng, 0.8, 5))
    return [Sheet(detailed(texture, rng), 1 - rectangle(texture, rng), path)]


def drops(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """Opaque drops on a pane, from a fine spray to large blots."""
    cover = (smooth_noise(texture, log_uniform(rng, 4, 30), rng) > rng.uniform(0.2, 1.4)).astype(np.float32)
    luma = 128 + 60 * smooth_noise(texture, rng.uniform(3, 8), rng)
    return [Sheet(luma, cover, rattle(len(camera), rng, rng.uniform(0, 2.5)))]


def clouds(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """Clouds or stars that drift slowly above a horizon."""
    path = glide(len(camera), rng, log_uniform(rng, 0.15, 2.5))
    return [Sheet(texture, band(texture, rng, 0.4, 0.8), camera + path, camera)]


def logo(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """A few characters that stand still, often translucent."""
    letters = np.zeros_like(texture)
    top, left = (rng.beta(0.4, 0.4, 2) * np.subtract(texture.shape, (20, 60))).astype(int).tolist()
    text = "".join(map(chr, rng.integers(48, 91, rng.integers(4, 20))))
    cv2.putText(letters, text, (left, top + 16), cv2.FONT_HERSHEY_SIMPLEX, rng.uniform(0.4, 0.9), 255, 2, cv2.LINE_AA)
    return [Sheet(np.full_like(texture, 255), letters * np.float32(min(rng.uniform(0.3, 1.5), 1) / 255), 0 * camera)]


def graphics(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """Lines of text that stand still or scroll."""
    letters, size = np.zeros_like(texture), log_uniform(rng, 0.5, 2.5)
    for _ in range(rng.integers(1, 6)):
        origin = int(rng.uniform(-0.1, 0.6) * letters.shape[1]), int(rng.beta(0.5, 0.5) * (len(letters) - 20)) + 20
        text = "".join(map(chr, rng.integers(48, 91, rng.integers(6, 60))))
        cv2.putText(letters, text, origin, cv2.FONT_HERSHEY_SIMPLEX, size, 255, 2, cv2.LINE_AA)
    backing = cv2.dilate(letters, np.ones((rng.choice([2, 15]),) * 2)) * rng.uniform(0.4, 1) / 255
    path = glide(len(camera), rng, log_uniform(rng, 0.7, 5), straight=True) * (rng.random() < 0.55)
    return [Sheet(letters, backing.astype(np.float32), path if rng.random() < 0.7 else path[:, [1, 0, 2, 3]])]


def ticker(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """A band that scrolls along the bottom of the frame, or along the top too."""
    outline = np.zeros(texture.shape, np.float32)
    top, bottom = np.rint(rng.uniform(0.06, 0.18, 2) * len(outline)).astype(int)
    outline[: top * rng.integers(2)] = outline[-bottom:] = 1
    return [Sheet(texture, outline, glide(len(camera), rng, log_uniform(rng, 0.7, 5), straight=True), 0 * camera)]


def banner(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """A still, plain band with a logo along the top or the bottom of the frame."""
    height, width = texture.shape
    outline = np.zeros(texture.shape, np.float32)
    outline[-round(rng.uniform(0.1, 0.3) * height) :] = 1
    luma, level = np.zeros_like(texture), rng.uniform(20, 160)
    text = "".join(map(chr, rng.integers(48, 123, rng.integers(4, 20))))
    cv2.putText(luma, text, (int(rng.uniform(0, 0.6) * width), height - 8), 0, rng.uniform(0.4, 0.9), 1)
    shown = np.asarray(level + log_uniform(rng, 15, 90) * luma, np.float32)
    direction = rng.choice([1, -1])
    return [Sheet(shown[::direction].copy(), outline[::direction].copy(), 0 * camera)]


def snow(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """Flakes at four depths."""
    fall, count = glide(len(camera), rng, log_uniform(rng, 2, 16))[:, [1, 0, 2, 3]] * (1, 1, 0, 0), rng.uniform(25, 220)
    sheets = []
    for nearness in np.linspace(0.55, 1, 4):
        flakes = np.zeros(texture.shape, np.float32)
        for y, x in rng.integers(0, texture.shape, (int(count), 2)).tolist():
            cv2.circle(flakes, (x, y), round(3 * nearness), 1, -1)
        path = camera + nearness * fall + wander(len(camera), rng, rng.uniform(0, 6), 0)
        sheets.append(Sheet(np.full_like(texture, 235), flakes, path))
    return sheets


def moving_object(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """Something that is carried, turns, dances or rocks in the scene."""
    outline = blob(texture, rng, rng.uniform(0.06, 0.5)) if rng.random() < 0.7 else band(texture, rng, 0.15, 0.55)
    sway_px = log_uniform(rng, 4, 50)
    path = camera + wander(len(camera), rng, sway_px, sway_px * rng.uniform(0, 0.1))
    if rng.random() < 0.35:
        return _flexible(texture, outline, path, rng)
    turning = wander(len(camera), rng, log_uniform(rng, 5, 70), 0) * (1, 0.5, 5, 3)
    return [Sheet(texture, outline, path + turning, path, relief_map(texture, rng))]


def subject(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """A face in a selfie, or something that the camera follows."""
    path = rng.uniform(-0.3, 1) * camera + wander(len(camera), rng, log_uniform(rng, 1, 15), log_uniform(rng, 0.3, 5))
    return _flexible(texture, blob(texture, rng, rng.uniform(0.08, 0.45)), path, rng)


def close_person(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """Someone who fills much of the frame, and may hold the camera."""
    sway_px = log_uniform(rng, 3, 30)
    path = rng.choice([0, 0.4, 1]) * camera + wander(len(camera), rng, sway_px, sway_px * log_uniform(rng, 0.02, 0.25))
    y, x = np.indices(texture.shape) / np.array(texture.shape)[:, None, None]
    distance = np.hypot(x - rng.normal(0.5, 0.2), (1 - y) * rng.uniform(0, 0.7))
    return _flexible(
        texture, np.asarray(distance < np.quantile(distance, rng.uniform(0.3, 0.75)), np.float32), path, rng
    )


def train(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """A train, a river or clouds: the texture passes, but its outline belongs to the scene."""
    outline = band(texture, rng, 0.2, 0.75) if rng.random() < 0.6 else blob(texture, rng, rng.uniform(0.2, 0.5))
    if rng.random() < 0.4:
        outline = np.roll(outline, rng.integers(len(outline)), axis=0)
    speed_px = log_uniform(rng, 0.4, 25)
    path = glide(len(camera), rng, speed_px, straight=speed_px > 3)
    rocking = wander(len(camera), rng, rng.uniform(0, 1.5), rng.uniform(0, 0.4)) * rng.integers(2)
    return [Sheet(texture, outline, camera + path + rocking, camera, relief_map(texture, rng))]


def screen(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """A shaky video on a screen or in a page. Before a tripod, it looks just like the view from a rigid cockpit."""
    sway_px = log_uniform(rng, 5, 35)
    video = wander(len(camera), rng, sway_px, sway_px * log_uniform(rng, 0.06, 0.5))
    video += glide(len(camera), rng, rng.uniform(0, 3))
    return [Sheet(texture, blob(texture, rng, rng.uniform(0.1, 0.6)), camera + video, camera, relief_map(texture, rng))]


def vehicle(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """Large objects that cross the frame."""
    path = glide(len(camera), rng, log_uniform(rng, 2, 35), straight=True)
    return [Sheet(texture, blob(texture, rng, rng.uniform(0.15, 0.7)), camera + path)]


def foliage(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """Scattered leaves or fish that sway together."""
    outline = (smooth_noise(texture, rng.uniform(15, 90), rng) > rng.uniform(0.3, 1.4)).astype(np.float32)
    sway_px = log_uniform(rng, 2, 15)
    return _flexible(texture, outline, camera + wander(len(camera), rng, sway_px, sway_px * rng.uniform(0, 0.15)), rng)


def smooth_display(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """A rectangular screen that shows a smooth pan or zoom."""
    count = len(camera)
    video = glide(count, rng, log_uniform(rng, 0.3, 4)) * rng.integers(2)
    if rng.random() < 0.4:
        video += wander(count, rng, log_uniform(rng, 4, 40), 0)
    else:
        video += swing(count, rng, log_uniform(rng, 8, 70), rng.uniform(0.1, 0.5))
    return [Sheet(detailed(texture, rng), rectangle(texture, rng), camera + video, camera)]


def shaky_display(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """A rectangular screen that shows the video of a hand-held camera."""
    sway_px = log_uniform(rng, 3, 35)
    video = wander(len(camera), rng, sway_px, sway_px * log_uniform(rng, 0.08, 0.8))
    video += glide(len(camera), rng, rng.uniform(0, 3)) + rattle(len(camera), rng, rng.uniform(0, 0.4) * sway_px)
    relief = relief_map(texture, rng) if rng.integers(2) else None
    return [Sheet(detailed(texture, rng), rectangle(texture, rng), camera + video, camera, relief)]


def large_object(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """Something rigid that hides much of the scene, and swings or is waved in it."""
    return [Sheet(detailed(texture, rng), body(texture, rng), camera + _waving(len(camera), rng))]


def held_object(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """The same in the hand of whoever films, so that it does not share the scene's shake."""
    return [Sheet(detailed(texture, rng), body(texture, rng), _waving(len(camera), rng))]


def crowd(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """Up to three groups of people in the foreground, who jump or sway to the same beat."""
    outline, luma = ragged_foreground(texture, rng), detailed(texture, rng)
    beats = rng.uniform(0.8, 2.6) * np.arange(len(camera)) / RATE + rng.random()
    sheets: list[Sheet] = []
    for _ in range(rng.integers(1, 4)):
        phase = np.pi * (beats + rng.normal(0, 0.1))
        path = wander(len(camera), rng, rng.uniform(0, 2), 0)
        path[:, 0] += max(rng.uniform(-6, 6), 0) * np.sin(phase)
        path[:, 1] -= log_uniform(rng, 3, 16) * np.abs(np.sin(phase)) ** rng.uniform(1, 2)
        part = outline * (smooth_noise(texture, 60, rng) > 0.3) if sheets else outline
        sheets.append(Sheet(luma, part, camera + path))
    return sheets


def plants(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """Grass or a hedge, through which the wind runs in waves and gusts."""
    count, grid = len(camera), (4, 7)
    cycles = rng.uniform(0.4, 2) * np.arange(count)[:, None, None] / RATE - np.linspace(0, rng.uniform(-1, 1), grid[1])
    gusts = gaussian_filter(rng.standard_normal((count, *grid, 2)), (rng.uniform(3, 8), 1, 1, 0), mode="wrap")
    bend = log_uniform(rng, 0.7, 4) * gusts / gusts.std() * (1, 0.4)
    bend[..., 0] += log_uniform(rng, 1.5, 8) * np.sin(2 * np.pi * (cycles + rng.random()))
    outline = ragged_foreground(texture, rng)[:: rng.choice([1, 1, 1, -1])].copy()
    return [Sheet(detailed(texture, rng), outline, camera, bend=bend.astype(np.float32))]


def caustics(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """Two nets of light that drift over the scene with the swell."""
    count, grain_px, brightness = len(camera), rng.uniform(20, 60), rng.uniform(0.1, 0.45)
    drift = glide(count, rng, rng.uniform(0, 1.5)) + swing(count, rng, log_uniform(rng, 5, 30), rng.uniform(0.2, 0.9))
    sheets = []
    for _ in range(2):
        lines = np.exp(-((smooth_noise(texture, grain_px, rng) / 0.2) ** 2))
        path = camera + drift + wander(count, rng, rng.uniform(2, 12), 0)
        sheets.append(Sheet(np.full_like(texture, 255), np.asarray(brightness * lines, np.float32), path))
    return sheets


def scrolling_page(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """A recording of a screen: text that scrolls in bursts below a toolbar, and often beside a panel."""
    count, (height, width) = len(camera), texture.shape
    outline = np.zeros(texture.shape, np.float32)
    outline[round(rng.uniform(0.1, 0.22) * height) :, round(max(rng.uniform(-0.3, 0.25), 0) * width) :] = 1
    is_scrolling = (np.arange(count) + rng.integers(30)) % rng.integers(8, 30) < rng.integers(2, 8)
    direction = np.where(np.arange(count) < rng.integers(2 * count), 1, -1) * rng.choice([-1, 1])
    path = np.outer(np.cumsum(is_scrolling * direction) * rng.integers(2, 12), (0, 1, 0, 0)).astype(float)
    page = text_page(texture, rng) if rng.random() < 0.7 else texture
    return [Sheet(text_page(texture, rng), 1 - outline, camera), Sheet(page, outline, camera + path, camera)]


def split_screen(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """Another, shakier video in one half of the frame."""
    is_first_half = np.indices(texture.shape)[axis := int(rng.random() < 0.75)] < texture.shape[axis] / 2
    outline = np.asarray(is_first_half == bool(rng.integers(2)), np.float32)
    sway_px = max(float(camera[:, :2].std(axis=0).max()), 3) * rng.uniform(2, 4)
    return [Sheet(texture, outline, wander(len(camera), rng, sway_px, sway_px * rng.uniform(0.2, 0.6)), 0 * camera)]


def moon(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """A black disc that slowly crosses the middle of the scene, and so changes the shape of a bright object there."""
    y, x = np.indices(texture.shape) - np.array(texture.shape)[:, None, None] / 2
    radius_px = rng.uniform(0.1, 0.25) * min(texture.shape)
    centre_x, centre_y = rng.normal(0, 0.8 * radius_px, 2)
    outline = np.asarray((radius_px - np.hypot(x - centre_x, y - centre_y)).clip(0, 1), np.float32)
    return [Sheet(np.zeros_like(texture), outline, camera + glide(len(camera), rng, log_uniform(rng, 0.2, 1.5)))]


def frozen_blocks(texture: Gray, camera: Float, rng: Generator) -> list[Sheet]:
    """Plain areas in which an encoder has left its faint blocks in place."""
    blocks = rng.normal(rng.uniform(40, 200), rng.uniform(0.7, 3), np.array(texture.shape) // 8)
    luma = np.asarray(cv2.resize(blocks, texture.shape[::-1], interpolation=cv2.INTER_NEAREST), np.float32)
    patches = smooth_noise(texture, rng.uniform(60, 160), rng)
    return [Sheet(luma, np.asarray(patches < np.quantile(patches, rng.uniform(0.4, 0.8)), np.float32), 0 * camera)]


def _waving(count: int, rng: Generator) -> Float:
    """Return the path of something that is moved to and fro, regularly or not."""
    if rng.random() < 0.4:
        sway_px = log_uniform(rng, 6, 30)
        return wander(count, rng, sway_px, sway_px * log_uniform(rng, 0.03, 0.4))
    return swing(count, rng, log_uniform(rng, 6, 35), log_uniform(rng, 0.3, 4))


def _flexible(texture: Gray, outline: Image, path: Float, rng: Generator) -> list[Sheet]:
    """Return one rigid sheet, or two parts that move a little differently."""
    if rng.random() < 0.6:
        return [Sheet(texture, outline, path)]
    part = outline * (smooth_noise(texture, 60, rng) > 0)
    return [Sheet(texture, outline, path), Sheet(texture, part, path + wander(len(path), rng, rng.uniform(1, 6), 0.3))]


THINGS: dict[str, tuple[Thing, float, float]] = {
    **{draw.__name__: (draw, 0.0, 0.0) for draw in (caustics, smooth_display, shaky_display, plants, crowd)},
    **{draw.__name__: (draw, 0.0, 0.0) for draw in (large_object, held_object, scrolling_page, split_screen, moon)},
    "screen": (screen, 0.4, 0.0),
    "train": (train, 1.2, 0.15),
    "vehicle": (vehicle, 0.5, 0.2),
    "object": (moving_object, 2.0, 0.2),
    "foliage": (foliage, 0.6, 0.1),
    "subject": (subject, 0.9, 0.7),
    "snow": (snow, 0.6, 0.15),
    "net": (_rider(near_layers.net, 6), 1.2, 0.55),
    "dirty glass": (_rider(near_layers.dirty_glass, 4), 1.4, 0.55),
    "mount": (_rider(near_layers.mount, 14), 1.3, 0.55),
    "cockpit": (cockpit, 0.8, 0.7),
    "graphics": (graphics, 0.8, 0.4),
    **{draw.__name__: (draw, 0.0, 0.0) for draw in (ticker, clouds, close_person, drops, dashboard, page, logo)},
    **{draw.__name__: (draw, 0.0, 0.0) for draw in (windscreen, frozen_blocks, banner, window)},
}
"""From back to front: each thing, its relative frequency, and how often it is put before a recorded camera motion
instead of a generated one. These are the classifier's priors: mounts mostly travel, and trains mostly pass tripods."""

RIDERS = (
    *("net", "dirty glass", "mount", "cockpit", "graphics", "ticker", "drops", "dashboard", "page", "logo"),
    *("held_object", "windscreen", "frozen_blocks", "banner", "window"),
)
