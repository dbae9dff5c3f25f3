"""`--restore`: output frames, sharper by what a network sees in them and in their neighbours.

The neighbours come in the view of the output frame, by the path. So the network has little left to align.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from itertools import product
from threading import Lock

import numpy as np

from stabilize.core import Float32, StablePath
from stabilize.nets.weights import require_network
from stabilize.rendering.backends import Warp
from stabilize.rendering.compose import Composer
from stabilize.rendering.network_view import View
from stabilize.rendering.rgb import as_frame, as_rgb, change, levels_of
from stabilize.rendering.schedule import Slot
from stabilize.rendering.window import Window
from stabilize.settings import Device, RenderConfig, RestoreNet
from stabilize.video.frame import Frame

REACH_FRAMES = 2  # before and after a frame
TILE_PX = 512  # side of what is restored at once: memory grows with its area
OVERLAP_PX = 32  # around it, that the network sees as well


def check_restore(config: RenderConfig) -> None:
    """Raises UsageError where the network of the settings cannot run here."""
    if config.restore is not None:
        require_network(config.restore, config.device)


def restored(composer: Composer, name: RestoreNet, device: Device) -> Composer:
    """The same composer; its frames are restored."""
    network, alone = NETWORKS[name](device), Lock()  # one frame at a time: each takes all cores, and much memory

    def fill(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> Float32 | None:
        weights = composer.fill(window, slot, path, out, warp)
        source, last = window.centre.frame, len(window.frames) - 1
        levels = levels_of(source)
        view = View(window, slot, path, levels, source.size, as_rgb(out, levels, out.size))
        around = (min(max(window.position + k, 0), last) for k in range(-REACH_FRAMES, REACH_FRAMES + 1))
        frames = [view.picture if i == window.position else view.with_frame(window.frames[i]) for i in around]
        with alone:
            made = network(np.stack(frames))
        change(out, as_frame(view.picture, levels, out), as_frame(made, levels, out))
        return weights

    before, after = max(composer.before, REACH_FRAMES), max(composer.after, REACH_FRAMES)
    return replace(composer, fill=fill, before=before, after=after)


def in_tiles(frames: Float32, network: Callable[[Float32], Float32]) -> Float32:
    """The picture (h, w, 3) that a network makes of frames (n, h, w, 3), part by part."""
    made: Float32 = np.empty_like(frames[0])
    for rows, cols in product(*(list(_parts(side)) for side in made.shape[:2])):
        seen = tuple(slice(max(0, part.start - OVERLAP_PX), part.stop + OVERLAP_PX) for part in (rows, cols))
        inner = tuple(slice(p.start - s.start, p.stop - s.start) for p, s in zip((rows, cols), seen, strict=True))
        made[rows, cols] = network(frames[:, *seen])[inner]
    return made


def _parts(length: int) -> Iterator[slice]:
    return (slice(start, min(start + TILE_PX, length)) for start in range(0, length, TILE_PX))


def _network(name: RestoreNet, device: Device) -> Callable[[Float32], Float32]:
    from stabilize.nets.pictures import picture_network  # imported late: it needs PyTorch

    return picture_network(name, device)


NETWORKS: dict[RestoreNet, Callable[[Device], Callable[[Float32], Float32]]] = {
    "edvr": partial(_network, "edvr"),
    "sttn": partial(_network, "sttn"),
}
