"""A still world that a shaking camera films with an open shutter, so that each frame's sharp version is known."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property

import cv2
import numpy as np

from stabilize.core import WarpField
from stabilize.rendering.compose import COMPOSERS
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.window import Window
from stabilize.rendering.restore.deblur import with_deblurring
from stabilize.rendering.retiming.schedule import source_schedule
from stabilize.rendering.warp.backends import open_backend
from stabilize.settings import Border, RenderConfig
from stabilize.video.frame import Frame
from stabilize.video.pixel_formats import LAYOUTS

MARGIN = 24
type Edit = Callable[[np.ndarray, int], np.ndarray]
"""edit(world, index): the world (rows, cols, 3) of Y, Cb and Cr in 8-bit levels, as it is in a frame."""


def patches(shape: tuple[int, int], seed: int, sigma: float, contrast: float) -> np.ndarray:
    """Return random patches with sharp outlines, around mid-gray."""
    noise = cv2.GaussianBlur(np.random.default_rng(seed).standard_normal(shape, np.float32), (0, 0), sigma)
    return cv2.GaussianBlur(128 + contrast * np.sign(noise), (0, 0), 0.7)


@dataclass(frozen=True)
class Scene:
    """The camera shakes by whole chroma samples, and the path holds it still."""

    blurs: Sequence[tuple[int, int]]
    """The extent (x, y) of each frame's linear blur, in px."""
    edit: Edit = lambda world, index: world
    size: tuple[int, int] = (320, 192)
    pixel_format: str = "yuv420p"
    noise: float = 0.0
    after: Mapping[int, Callable[[np.ndarray], np.ndarray]] = field(default_factory=dict)
    """What happens to some frames after their exposure."""
    border: Border = "crop"
    view_px: tuple[int, int] = (0, 0)
    """The shift (x, y) of the output's view from the camera's mean view."""

    @cached_property
    def _world(self) -> np.ndarray:
        shape = self.size[1] + 2 * MARGIN, self.size[0] + 2 * MARGIN
        return np.dstack([patches(shape, 0, 2, 40), patches(shape, 1, 3, 20), patches(shape, 2, 3, 20)])

    @cached_property
    def _camera(self) -> np.ndarray:
        return 2 * np.random.default_rng(3).integers(-2, 3, (len(self.blurs), 2))

    def field(self, source: int, time_s: float) -> WarpField:
        corners = np.dstack(np.meshgrid(*((-0.5, side - 0.5) for side in self.size)))
        return WarpField((corners + self.view_px - self._camera[source]).astype(np.float32))

    def _frame(self, world: np.ndarray, shift: Sequence[int], pts: int) -> Frame:
        layout, (left, top) = LAYOUTS[self.pixel_format], np.add(shift, MARGIN)
        view = world[top : top + self.size[1], left : left + self.size[0]]
        codes = np.rint(view.clip(0, 255) * (((1 << layout.bits) - 1) / 255)).astype(layout.dtype) << layout.lsb_shift
        planes = []
        for index, plane in enumerate(layout.planes):
            channels = np.s_[1:] if plane.channels == 2 else index % 3  # alpha repeats the luma
            planes.append(codes[:: 1 << plane.height_shift, :: 1 << plane.width_shift, channels].copy())
        return Frame(pts, layout, tuple(planes))

    @cached_property
    def sources(self) -> tuple[SourceFrame, ...]:
        """The recorded frames."""
        frames = []
        for index, blur in enumerate(self.blurs):
            shutter = np.zeros((abs(blur[1]) + 1, abs(blur[0]) + 1), np.float32)
            cv2.line(shutter, (0, 0), (abs(blur[0]), abs(blur[1])), 1)
            world = cv2.filter2D(self.edit(self._world.copy(), index), -1, shutter / shutter.sum())
            world = self.after[index](world) if index in self.after else world
            if self.noise:
                world += self.noise * np.random.default_rng(index).standard_normal(world.shape, np.float32)
            frames.append(SourceFrame(index, index / 30, self._frame(world, self._camera[index], index)))
        return tuple(frames)

    def truth(self, index: int) -> Frame:
        """Return an output frame without blur."""
        return self._frame(self.edit(self._world.copy(), index), self.view_px, index)

    def render(self, index: int, *, deblur: bool = True, rate_factor: float = 1.0) -> Frame:
        """Return an output frame."""
        composer = with_deblurring(COMPOSERS[self.border], rate_factor) if deblur else COMPOSERS[self.border]
        source = self.sources[index]
        out = Frame(index, source.frame.layout, tuple(np.empty_like(plane) for plane in source.frame.planes))
        (slot,) = source_schedule(source, None)
        composer.fill(Window(self.sources, index, None), slot, self, out, open_backend(RenderConfig(), "topleft"))
        return out

    def errors(self, index: int, plane: int = 0, **options: float) -> tuple[np.ndarray, np.ndarray]:
        """Return a plane's differences from the truth without and with deblurring, in 8-bit levels."""
        true = self.truth(index)
        frames = self.render(index, deblur=False), self.render(index, **options)
        level = true.layout.max_value / 255
        before, after = ((frame.planes[plane].astype(float) - true.planes[plane]) / level for frame in frames)
        return before, after

    def gain_db(
        self, index: int, plane: int = 0, region: tuple[slice, slice] = np.s_[12:-12, 12:-12], **options: float
    ) -> float:
        """Return by how much deblurring raises the PSNR of a region."""
        before, after = (np.mean(error[region] ** 2) + 1e-3 for error in self.errors(index, plane, **options))
        return float(10 * np.log10(before / after))

    def is_unchanged(self, index: int) -> bool:
        """Return whether deblurring leaves a frame bit-identical."""
        return all(map(np.array_equal, self.render(index).planes, self.render(index, deblur=False).planes, strict=True))
