"""`--restore`: sharpen output frames with a video restoration network that also sees their neighbours.

The path warps the neighbours into the view of the output frame, so the network has little left to align.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from threading import Lock

import numpy as np

from stabilize.core import Float32, StablePath
from stabilize.rendering.compose import Composer
from stabilize.rendering.frames.network_view import NetworkView
from stabilize.rendering.frames.rgb import add_difference, frame_to_rgb, rgb_to_frame, signal_levels
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.warp.backends import Warp
from stabilize.settings import Device, RestoreNet
from stabilize.video.frame import Frame

REACH_FRAMES = 2  # before and after a frame


def with_restoration(composer: Composer, name: RestoreNet, device: Device) -> Composer:
    """Wrap a composer so that the named network restores its frames."""
    network, lock = NETWORKS[name](device), Lock()  # one frame at a time: each takes all cores, and much memory

    def fill(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> Float32 | None:
        weights = composer.fill(window, slot, path, out, warp)
        source, last = window.centre.frame, len(window.frames) - 1
        levels = signal_levels(source)
        view = NetworkView(window, slot, path, levels, source.size, frame_to_rgb(out, levels, out.size))
        around = (min(max(window.position + k, 0), last) for k in range(-REACH_FRAMES, REACH_FRAMES + 1))
        frames = [view.picture if i == window.position else view.with_frame(window.frames[i]) for i in around]
        with lock:
            result = network(np.stack(frames))
        add_difference(out, rgb_to_frame(view.picture, levels, out), rgb_to_frame(result, levels, out))
        return weights

    before, after = max(composer.before, REACH_FRAMES), max(composer.after, REACH_FRAMES)
    return replace(composer, fill=fill, before=before, after=after)


def _load_network(name: RestoreNet, device: Device) -> Callable[[Float32], Float32]:
    from stabilize.nets.frame_network import load_frame_network  # imported late: it needs PyTorch

    return load_frame_network(name, device)


NETWORKS: dict[RestoreNet, Callable[[Device], Callable[[Float32], Float32]]] = {
    "edvr": partial(_load_network, "edvr"),
    "sttn": partial(_load_network, "sttn"),
}
