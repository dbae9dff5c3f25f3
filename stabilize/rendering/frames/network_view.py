"""Output frames and those around them in RGB, as networks see them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import cv2
import numpy as np

from stabilize.core import Float32, StablePath
from stabilize.nets.devices import device_lock, device_of
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.rgb import Levels, as_rgb
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.warp.tiles import nodes_to_pixels
from stabilize.settings import Device


@dataclass(frozen=True, slots=True)
class View:
    """An output frame as a network sees it, and the frames around it."""

    window: Window
    slot: Slot
    path: StablePath
    levels: Levels
    size: tuple[int, int]
    """(width, height) at which source frames are looked at."""
    picture: Float32
    """(h, w, 3) the output as it is without the network, larger than that by the path's margin."""

    def frame(self, source: SourceFrame) -> Float32:
        """(h, w, 3) a source frame."""
        return as_rgb(source.frame, self.levels, self.size)

    def source_px(self, source: SourceFrame) -> Float32:
        """(h, w, 2) where each pixel of the output is found in it."""
        scale = np.array(self.size, np.float32) / np.array(source.frame.size, np.float32)
        places = nodes_to_pixels(self.path.field(source.index, self.slot.time_s).source_px, self.picture.shape[1::-1])
        return np.asarray((places + np.float32(0.5)) * scale - np.float32(0.5), np.float32)

    def shown(self, source: SourceFrame) -> Float32:
        """(h, w, 4) what a frame shows of the output, and 1 where it shows anything."""
        x, y = np.moveaxis(self.source_px(source), 2, 0)
        seen = (x >= 0) & (x <= self.size[0] - 1) & (y >= 0) & (y <= self.size[1] - 1)
        shown = cv2.remap(self.frame(source), x, y, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REPLICATE)
        return np.asarray(np.dstack([shown.clip(0, 1), seen]), np.float32)

    def with_frame(self, source: SourceFrame) -> Float32:
        """(h, w, 3) the same, over what there is."""
        shown = self.shown(source)
        return np.where(shown[..., 3:] > 0, shown[..., :3], self.picture)


def run(network: Any, device: Device, inputs: Sequence[Sequence[Float32]], *options: int) -> Float32:
    """The picture (h, w, 3) that a network makes of pictures and fields (h, w, channels), several of each kind."""
    import torch

    place = device_of(device)
    with device_lock(place), torch.inference_mode():
        batches = [torch.from_numpy(np.stack(kind)).to(place).permute(0, 3, 1, 2) for kind in inputs]
        return np.asarray(network(*batches, *options)[0].clamp(0, 1).permute(1, 2, 0).cpu().numpy())
