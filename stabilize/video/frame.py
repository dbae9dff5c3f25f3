"""A decoded frame in its native pixel format, and descriptions of pixel formats."""

from dataclasses import dataclass, field, replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

type Plane = NDArray[Any]  # uint8 or uint16, (rows, cols) or (rows, cols, 2) for interleaved chroma


@dataclass(frozen=True, slots=True)
class PlaneLayout:
    """One plane of a pixel format."""

    width_shift: int
    """log2 of the horizontal subsampling."""
    height_shift: int
    """log2 of the vertical subsampling."""
    channels: int = 1
    """Number of channels; 2: interleaved chroma (NV12)."""
    is_alpha: bool = False
    """Whether it holds transparency: 0 is transparent; always full range."""


@dataclass(frozen=True, slots=True)
class PixelLayout:
    """A native planar pixel format."""

    name: str
    """FFmpeg's name."""
    bits: int
    """Bit depth; samples of more than 8 bits are uint16."""
    planes: tuple[PlaneLayout, ...]
    """Planes, luma first."""
    lsb_shift: int = 0
    """Number of unused low bits of a sample (P010: 6)."""

    @property
    def has_alpha(self) -> bool:
        """Whether the last plane holds transparency."""
        return self.planes[-1].is_alpha

    @property
    def chroma_shifts(self) -> tuple[int, int]:
        """log2 of the horizontal and the vertical subsampling of chroma; 0 without chroma."""
        if len(self.planes) == 1:
            return 0, 0
        return self.planes[1].width_shift, self.planes[1].height_shift

    @property
    def neutral(self) -> int:
        """The sample value in the middle of the range, which is gray in chroma."""
        return 1 << self.bits + self.lsb_shift - 1

    @property
    def component_order(self) -> list[int]:
        """The indices of Y, Cb and Cr in the order in which they are stored."""
        return [0, 2, 1] if self.name == "nv21" else [0, 1, 2]

    @property
    def dtype(self) -> np.dtype[Any]:
        """Type of the samples."""
        return np.dtype(np.uint8 if self.bits <= 8 else np.uint16)

    @property
    def max_value(self) -> int:
        """Largest sample value."""
        return ((1 << self.bits) - 1) << self.lsb_shift

    def plane_shape(self, index: int, width: int, height: int) -> tuple[int, ...]:
        """Return the shape of plane `index` of a `width` x `height` frame. Subsampled sizes round up, as in FFmpeg."""
        plane = self.planes[index]
        rows, cols = -(-height >> plane.height_shift), -(-width >> plane.width_shift)
        return (rows, cols) if plane.channels == 1 else (rows, cols, plane.channels)

    def plane_shapes(self, width: int, height: int) -> list[tuple[int, ...]]:
        """Return the `plane_shape` of each plane."""
        return [self.plane_shape(index, width, height) for index in range(len(self.planes))]


@dataclass(frozen=True, slots=True)
class Frame:
    """A video frame."""

    pts: int
    """Presentation time in the track's time base."""
    layout: PixelLayout
    """Pixel format."""
    planes: tuple[Plane, ...]
    """Planes in the order of `layout`. Those of a decoded frame are read-only views of the decoder's memory."""
    duration: int = 0
    """In the track's time base; 0: unknown."""
    buffer: Any = field(default=None, repr=False, compare=False)
    """The av.VideoFrame behind the planes, or None. The encoder uses it instead of a copy of the planes."""
    captions: bytes = field(default=b"", repr=False)
    """The closed captions that are sent with the frame: `cc_data` of ATSC A/53, three bytes for each entry."""

    @property
    def size(self) -> tuple[int, int]:
        """(width, height) in luma pixels."""
        return self.planes[0].shape[1], self.planes[0].shape[0]

    def region(self, rows: slice, cols: slice) -> Frame:
        """Return a part of the frame as views of its planes. The slices are in luma pixels, and have both ends."""
        planes = (
            plane[_subsampled(rows, part.height_shift), _subsampled(cols, part.width_shift)]
            for plane, part in zip(self.planes, self.layout.planes, strict=True)
        )
        return replace(self, planes=tuple(planes))


def _subsampled(pixels: slice, shift: int) -> slice:
    return slice(pixels.start >> shift, -(-pixels.stop >> shift))
