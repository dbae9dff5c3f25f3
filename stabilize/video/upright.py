"""Apply the display matrix of a video to its pixels, for outputs that cannot store it."""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from stabilize.video.buffers import new_frame
from stabilize.video.frame import Frame, PixelLayout, Plane, PlaneLayout
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import VideoInfo


@dataclass(frozen=True, slots=True)
class Orientation:
    """A rotation by a multiple of 90 degrees, or its mirror image: a transposition, followed by flips."""

    transposes: bool = False
    flips_x: bool = False
    flips_y: bool = False

    @staticmethod
    def of(video: VideoInfo) -> Orientation:
        """Return what a player does to the frames. It shows the point (x, y) at (a x + c y, b x + d y)."""
        if video.display_matrix is None:
            return AS_STORED
        a, b, _, c, d, *_ = video.display_matrix
        return Orientation(True, c < 0, b < 0) if video.rotation % 180 else Orientation(False, a < 0, d < 0)

    def size(self, size: tuple[int, int]) -> tuple[int, int]:
        """Return the (width, height) of a frame after the rotation, or before it."""
        return (size[1], size[0]) if self.transposes else size

    def apply(self, frame: Frame) -> Frame:
        """Return the frame as it is displayed. Transposed 4:2:2 becomes 4:4:4, which keeps all of its samples."""
        if self == AS_STORED:
            return frame
        across, down = frame.layout.chroma_shifts
        layout = _without_subsampling(frame.layout) if self.transposes and across != down else frame.layout
        out = new_frame(layout, *self.size(frame.size), frame.pts, frame.duration)
        for stored, before, after, target in zip(
            frame.planes, frame.layout.planes, layout.planes, out.planes, strict=True
        ):
            plane = stored if before == after else _repeat_samples(stored, before, frame.size)
            plane = plane.swapaxes(0, 1) if self.transposes else plane
            np.copyto(target, plane[:: -1 if self.flips_y else 1, :: -1 if self.flips_x else 1])
        return replace(out, captions=frame.captions)


AS_STORED = Orientation()


def upright_video(video: VideoInfo) -> VideoInfo:
    """Return the description of a video after its `Orientation` was applied."""
    orientation = Orientation.of(video)
    width, height = orientation.size((video.width, video.height))
    aspect = 1 / video.sample_aspect_ratio if orientation.transposes else video.sample_aspect_ratio
    return replace(video, width=width, height=height, sample_aspect_ratio=aspect, rotation=0, display_matrix=None)


def _without_subsampling(layout: PixelLayout) -> PixelLayout:
    planes = tuple(replace(plane, width_shift=0, height_shift=0) for plane in layout.planes)
    return next(one for one in LAYOUTS.values() if (one.bits, one.planes) == (layout.bits, planes))


def _repeat_samples(plane: Plane, layout: PlaneLayout, size: tuple[int, int]) -> Plane:
    return plane.repeat(1 << layout.height_shift, 0).repeat(1 << layout.width_shift, 1)[: size[1], : size[0]]
