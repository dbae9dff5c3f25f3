"""How the two eyes of a stereo video lie in one frame."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from stabilize.video.frame import Frame, Plane


@dataclass(frozen=True, slots=True)
class Packing:
    """Two pictures of the same size in a frame."""

    side_by_side: bool
    """Whether they are beside each other; else one is above the other."""
    right_first: bool = False
    """Whether the right eye's is at the left, or at the top."""
    squeezed: bool = False
    """Whether players stretch each to the size of the whole frame, although the pixel aspect does not say so."""

    @property
    def counts(self) -> tuple[int, int]:
        """Pictures across and down."""
        return (2, 1) if self.side_by_side else (1, 2)

    @property
    def name(self) -> str:
        """Matroska's."""
        places = ("left", "right") if self.side_by_side else ("top", "bottom")
        return "_".join(places[::-1] if self.right_first else places)

    def halves(self, picture: Plane) -> list[Plane]:
        """Views of the left and the right eye's part of a picture (rows, cols, ...)."""
        return np.split(picture, 2, axis=int(self.side_by_side))[:: -1 if self.right_first else 1]

    def eyes(self, frame: Frame) -> list[Frame]:
        """Views of the left and the right eye's part of a frame."""
        return [replace(frame, planes=planes) for planes in zip(*map(self.halves, frame.planes), strict=True)]

    def joined(self, eyes: Sequence[Frame]) -> Frame:
        """The frame of the left and the right eye's."""
        planes = zip(*(eye.planes for eye in eyes[:: -1 if self.right_first else 1]), strict=True)
        return replace(eyes[0], planes=tuple(np.concatenate(both, axis=int(self.side_by_side)) for both in planes))


def packed_size(size: tuple[int, int], packing: Packing | None) -> tuple[int, int]:
    """(width, height) of a frame whose eyes each have a size; of a video with one eye, that size."""
    across, down = packing.counts if packing else (1, 1)
    return size[0] * across, size[1] * down
