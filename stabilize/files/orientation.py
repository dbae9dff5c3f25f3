"""The eight ways in which a viewer turns or mirrors stored pixels, by an Exif tag or a display matrix."""

import struct
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Self

from numpy.typing import NDArray

# The value of Exif's Orientation -> (transposes, flips_x, flips_y).
_BY_EXIF = {
    2: (False, True, False),
    3: (False, True, True),
    4: (False, False, True),
    5: (True, False, False),
    6: (True, True, False),
    7: (True, True, True),
    8: (True, False, True),
}
_EXIF_BY_ROTATION = {90: 8, 180: 3, 270: 6}  # by counter-clockwise degrees


@dataclass(frozen=True, slots=True)
class PixelOrientation:
    """A rotation by a multiple of 90 degrees, or its mirror image: a transposition, followed by flips."""

    transposes: bool = False
    flips_x: bool = False
    flips_y: bool = False

    @classmethod
    def from_exif(cls, value: int) -> Self:
        """Return the orientation for a value of the Exif tag. Viewers ignore an invalid one."""
        return cls(*_BY_EXIF.get(value, ()))

    @classmethod
    def from_rotation(cls, counter_clockwise_deg: float) -> Self:
        """Return the nearest rotation without mirroring."""
        return cls.from_exif(_EXIF_BY_ROTATION.get(round(counter_clockwise_deg / 90) % 4 * 90, 1))

    @classmethod
    def from_matrix(cls, matrix: Sequence[int]) -> Self:
        """Return the nearest orientation to a display matrix, which shows (x, y) at (a x + c y, b x + d y)."""
        a, b, _, c, d, *_ = matrix
        return cls(True, c < 0, b < 0) if abs(b) > abs(a) else cls(False, a < 0, d < 0)

    @classmethod
    def from_frame(cls, frame: Any, codec: str) -> Self:
        """Return the orientation of a decoded PyAV frame. `codec` is FFmpeg's name of its decoder."""
        # PyAV frees the name of a PNG's ICC profile twice once the frame's side data has been read.
        if codec not in ("png", "apng"):
            with suppress(ValueError):  # PyAV refuses all side data if one kind is newer than itself
                matrix = frame.side_data.get("DISPLAYMATRIX")
                return cls() if matrix is None else cls.from_matrix(struct.unpack("=9i", bytes(matrix)))
        return cls.from_rotation(frame.rotation)

    def size(self, size: tuple[int, int]) -> tuple[int, int]:
        """Return the (width, height) of a frame after the rotation, or before it."""
        return (size[1], size[0]) if self.transposes else size

    def upright(self, pixels: NDArray[Any]) -> NDArray[Any]:
        """Return a view of stored pixels (h, w, ...) as they are displayed."""
        pixels = pixels.swapaxes(0, 1) if self.transposes else pixels
        return pixels[:: -1 if self.flips_y else 1, :: -1 if self.flips_x else 1]


def orientation_in_sequence[T: PixelOrientation](
    own: T, size: tuple[int, int], first: T, first_size: tuple[int, int]
) -> T:
    """Return the orientation with which an image of a stored `size` follows the first image of its sequence.

    That is its own, unless it would make a portrait image of one among landscape images, or the reverse. The tag of a
    camera that points up or down changes at random, while the stored pixels still match those of the first image.
    """
    changes_shape = size == first_size and own.size(size) != first.size(first_size)
    return first if changes_shape else own
