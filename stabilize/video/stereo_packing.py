"""The stereo layout: how the views of both eyes are packed into one frame."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from stabilize.video.frame import Frame, Plane


@dataclass(frozen=True, slots=True)
class Packing:
    """Two views of the same size in one frame."""

    side_by_side: bool
    """Whether the views are side by side; otherwise they are top and bottom."""
    right_first: bool = False
    """Whether the right view is at the left or at the top."""
    squeezed: bool = False
    """Whether players stretch each to the size of the whole frame, although the pixel aspect does not say so."""
    is_detected: bool = False
    """Whether only the frames suggest it. They may as well show one shot twice, so the output is not tagged as 3-D."""

    @property
    def counts(self) -> tuple[int, int]:
        """Number of views horizontally and vertically."""
        return (2, 1) if self.side_by_side else (1, 2)

    @property
    def name(self) -> str:
        """Matroska's name of the layout."""
        places = ("left", "right") if self.side_by_side else ("top", "bottom")
        return "_".join(places[::-1] if self.right_first else places)

    def halves(self, picture: Plane) -> list[Plane]:
        """Return the left and the right view of an image (rows, cols, ...), without a copy."""
        return np.split(picture, 2, axis=int(self.side_by_side))[:: -1 if self.right_first else 1]

    def eyes(self, frame: Frame) -> list[Frame]:
        """Return the left and the right view of a frame, without a copy."""
        return [replace(frame, planes=planes) for planes in zip(*map(self.halves, frame.planes), strict=True)]

    def joined(self, eyes: Sequence[Frame]) -> Frame:
        """Pack the left and the right view into one frame."""
        planes = zip(*(eye.planes for eye in eyes[:: -1 if self.right_first else 1]), strict=True)
        return replace(eyes[0], planes=tuple(np.concatenate(both, axis=int(self.side_by_side)) for both in planes))


def packed_size(size: tuple[int, int], packing: Packing | None) -> tuple[int, int]:
    """Return the (width, height) of a frame whose views each have this size; for a mono video, that size."""
    across, down = packing.counts if packing else (1, 1)
    return size[0] * across, size[1] * down
