"""Draw a moving texture in front of the frames of a scene."""

from dataclasses import dataclass

import cv2
import numpy as np

from ...judge import Float, Gray
from ..near_layers import Image
from .paths import affine_maps


@dataclass(frozen=True, slots=True)
class Sheet:
    """A texture that shows inside an outline. Both repeat as mirror images."""

    luma: Gray | Image
    opacity: Image
    path: Float
    outline_path: Float | None = None
    """The path of the outline, if the texture slides through it."""
    relief: Image | None = None
    """(2, h, w) a fixed distortion of the moving texture, which makes its speed vary as on a surface in depth."""
    bend: Image | None = None
    """(n, rows, cols, 2) a displacement of the texture in each frame, on a coarse grid."""

    def over(self, frames: list[Gray]) -> list[Gray]:
        """Return the frames with the sheet in front."""
        shape, luma = frames[0].shape, self.luma.clip(0, 255).astype(np.uint8)
        outline_path = self.path if self.outline_path is None else self.outline_path
        result = []
        pixels = np.dstack(list(np.indices(shape, np.float32)[::-1]))
        all_maps = zip(affine_maps(self.path, shape), affine_maps(outline_path, shape), strict=True)
        for index, (frame, maps) in enumerate(zip(frames, all_maps, strict=True)):
            bent = luma
            if self.bend is not None:
                x, y = cv2.split(pixels + cv2.resize(self.bend[index], shape[::-1]))
                bent = np.asarray(cv2.remap(luma, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REFLECT), np.uint8)
            front, opacity = (
                cv2.warpAffine(np.asarray(image), to_frame, shape[::-1], borderMode=cv2.BORDER_REFLECT)
                for image, to_frame in zip((bent, self.opacity), maps, strict=True)
            )
            if self.relief is not None:
                x, y = self.relief
                front = cv2.remap(front, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
            result.append(np.asarray(cv2.blendLinear(front, frame, opacity, 1 - opacity), np.uint8))
        return result
