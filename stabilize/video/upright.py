"""Apply the display matrix of a video to its pixels, for outputs that cannot store it."""

from dataclasses import dataclass, replace

import numpy as np

from stabilize.files.orientation import PixelOrientation
from stabilize.video.buffers import new_frame
from stabilize.video.frame import Frame, PixelLayout, Plane, PlaneLayout
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import VideoInfo


@dataclass(frozen=True, slots=True)
class Orientation(PixelOrientation):
    """What a player does to the frames of a video."""

    @staticmethod
    def of(video: VideoInfo) -> Orientation:
        """Return the orientation that a video's display matrix states."""
        if video.display_matrix is None:
            return Orientation.from_rotation(-video.rotation)
        return Orientation.from_matrix(video.display_matrix)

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
            np.copyto(target, self.upright(plane))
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
