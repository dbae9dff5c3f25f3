"""An output frame and its neighbouring source frames as RGB inputs of a network."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import cv2
import numpy as np

from stabilize.core import Float32, StablePath
from stabilize.nets.devices import device_lock, device_of
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.rgb import Levels, frame_to_rgb
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.warp.sampling import inside_image, remap_image, rescale_px
from stabilize.rendering.warp.tiles import nodes_to_pixels
from stabilize.settings import Device


@dataclass(frozen=True, slots=True)
class NetworkView:
    """An output frame at a network's resolution, with access to the source frames around it."""

    window: Window
    slot: Slot
    path: StablePath
    levels: Levels
    size: tuple[int, int]
    """(width, height) to which source frames are scaled."""
    picture: Float32
    """(h, w, 3) the output without the network; it exceeds `size` by the path's margin."""

    def frame(self, source: SourceFrame) -> Float32:
        """Return a source frame as RGB (h, w, 3), scaled to `size`."""
        return frame_to_rgb(source.frame, self.levels, self.size)

    def source_px(self, source: SourceFrame) -> Float32:
        """Return the position (h, w, 2) of each output pixel in the scaled source frame."""
        field = self.path.field(source.index, self.slot.time_s)
        return rescale_px(nodes_to_pixels(field.source_px, self.picture.shape[1::-1]), source.frame.size, self.size)

    def shown(self, source: SourceFrame) -> Float32:
        """Warp a source frame to the output. Return (h, w, 4): RGB, and a mask that is 1 where it is valid."""
        source_px = self.source_px(source)
        warped = remap_image(self.frame(source), source_px, cv2.INTER_CUBIC)
        return np.asarray(np.dstack([warped.clip(0, 1), inside_image(source_px, self.size)]), np.float32)

    def with_frame(self, source: SourceFrame) -> Float32:
        """Return the output (h, w, 3) with the valid pixels of a warped source frame pasted over it."""
        warped = self.shown(source)
        return np.where(warped[..., 3:] > 0, warped[..., :3], self.picture)


def run_network(network: Any, device: Device, inputs: Sequence[Sequence[Float32]], *options: int) -> Float32:
    """Run a network and return its RGB image (h, w, 3).

    Each element of `inputs` becomes one argument: a batch of images or flow fields (h, w, channels).
    """
    import torch

    torch_device = device_of(device)
    with device_lock(torch_device), torch.inference_mode():
        batches = [torch.from_numpy(np.stack(arrays)).to(torch_device).permute(0, 3, 1, 2) for arrays in inputs]
        return np.asarray(network(*batches, *options)[0].clamp(0, 1).permute(1, 2, 0).cpu().numpy())
