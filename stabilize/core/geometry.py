"""The geometry of a frame: its size, its display rotation, its black bars, and the unit frame of its active area.

*Stored* pixels are those that the decoder returns, before the display rotation and the pixel aspect ratio are applied.
"""

from dataclasses import dataclass, replace
from typing import Literal

import numpy as np

from stabilize.core.arrays import Float
from stabilize.core.checks import require

type Sides = tuple[int, int, int, int]  # px at the left, top, right and bottom
type Projection = Literal["equirect"]
SIDE_PX_MAX = 1 << 16  # largest width or height of a frame
QUARTER_TURNS_DEG = (0, 90, 180, 270)
ASPECT_MAX = 1e10  # largest pixel aspect ratio; it allows every ratio of two 32-bit integers
AREA_PX_MIN = 32  # smallest width or height of an active area


def turned_sides(sides: Sides, rotation_deg: int) -> Sides:
    """Return the sides of a frame after a clockwise rotation by a multiple of 90 degrees."""
    left, top, right, bottom = (sides[(side - rotation_deg // 90) % 4] for side in range(4))
    return left, top, right, bottom


@dataclass(frozen=True, slots=True)
class Bars:
    """The black bars around the active area of a stored frame. An instance without bars is false."""

    sides: Sides = (0, 0, 0, 0)
    """Thickness of the left, top, right and bottom bar, in stored pixels."""
    rim: Sides = (0, 0, 0, 0)
    """How many of those px, next to the area, show the image in the output: a soft edge, thin padding or half of a
    chroma sample."""
    kept: bool = True
    """Whether the bars can be put back around the output. False if the output has another aspect ratio."""

    def __post_init__(self) -> None:
        values = (*self.sides, *self.rim)
        valid = len(self.sides) == len(self.rim) == 4 and all(isinstance(px, int) for px in values)
        valid = valid and all(0 <= rim <= side <= SIDE_PX_MAX for side, rim in zip(self.sides, self.rim, strict=True))
        require(valid, "bars must be four whole numbers of pixels, and no rim may be wider than its bar")
        require(isinstance(self.kept, bool), "kept must be true or false")

    def __bool__(self) -> bool:
        return any(self.sides)

    @property
    def has_black(self) -> bool:
        """Whether any bar is more than a rim."""
        return self.sides != self.rim

    def inner_size(self, size: tuple[int, int]) -> tuple[int, int]:
        """Return (width, height) of the active area of a frame of this size."""
        left, top, right, bottom = self.sides
        return size[0] - left - right, size[1] - top - bottom

    def slices(self, size: tuple[int, int]) -> tuple[slice, slice]:
        """Return the rows and the columns of the active area of a frame (width, height)."""
        left, top, right, bottom = self.sides
        return slice(top, size[1] - bottom), slice(left, size[0] - right)


NO_BARS = Bars()


@dataclass(frozen=True, slots=True)
class FrameGeometry:
    """The size and orientation of a frame, and its unit frame.

    The *unit frame* is the coordinate system of all motion and paths. Its origin is the centre of the stored frame, x
    points right, y points down, and 1 is half the long side. In a video with black bars, sizes and coordinates refer to
    the active area between the bars.
    """

    width: int
    """Width in stored pixels."""
    height: int
    """Height in stored pixels."""
    pixel_aspect: float = 1.0
    """Pixel aspect ratio: the width of a pixel divided by its height."""
    rotation: int | None = 0
    """Display rotation in degrees clockwise; None if an old file does not record it."""
    bars: Bars = NO_BARS
    """The black bars around the active area."""
    projection: Projection | None = None
    """How the frame shows a sphere; None for flat video."""

    def __post_init__(self) -> None:
        require(self.projection in (None, "equirect"), "projection must be equirect, if there is one")
        for name in ("width", "height"):
            side = getattr(self, name)
            fits = isinstance(side, int) and 0 < side <= SIDE_PX_MAX
            require(fits, f"{name} must be a whole number of pixels, 1 to {SIDE_PX_MAX}")
        require(isinstance(self.pixel_aspect, int | float), "pixel_aspect must be a number")
        require(1 / ASPECT_MAX <= self.pixel_aspect <= ASPECT_MAX, "pixel_aspect must be positive and finite")
        valid = self.rotation is None or (isinstance(self.rotation, int) and self.rotation in QUARTER_TURNS_DEG)
        require(valid, f"rotation must be one of {', '.join(map(str, QUARTER_TURNS_DEG))} degrees")
        whole = self.width + sum(self.bars.sides[0::2]), self.height + sum(self.bars.sides[1::2])
        require(max(whole) <= SIDE_PX_MAX, f"a frame with its bars must be at most {SIDE_PX_MAX} pixels a side")

    @property
    def is_sphere(self) -> bool:
        """Whether the frames are those of 360-degree video."""
        return self.projection is not None

    @property
    def whole(self) -> FrameGeometry:
        """The whole frame, bars included."""
        left, top, right, bottom = self.bars.sides
        return replace(self, width=self.width + left + right, height=self.height + top + bottom, bars=NO_BARS)

    def inside(self, bars: Bars) -> FrameGeometry:
        """Return the active area that these bars leave of the whole frame."""
        whole = self.whole
        width, height = bars.inner_size((whole.width, whole.height))
        return replace(self, width=width, height=height, bars=bars)

    @property
    def active_area(self) -> tuple[int, int, int, int]:
        """(x, y, width, height) in the whole frame after the display rotation, as `--active-area` takes it."""
        x, y, _, _ = turned_sides(self.bars.sides, self.rotation or 0)
        return (x, y, self.height, self.width) if self.lies_on_its_side else (x, y, self.width, self.height)

    @property
    def displayed_size(self) -> tuple[float, float]:
        """(width, height) of the whole frame as a player shows it: rotated, in square pixels, bars included."""
        whole = self.whole
        width = whole.width * self.pixel_aspect
        return (whole.height, width) if self.lies_on_its_side else (width, whole.height)

    def displayed_to_unit(self, xy_px: Float) -> Float:
        """Map pixel coordinates (..., 2) of the whole frame as a player shows it to the unit frame.

        Points in a bar lie beyond `half_extent`.
        """
        x, y = np.moveaxis(np.asarray(xy_px, np.float64) + 0.5 - np.array(self.displayed_size) / 2, -1, 0)
        for _ in range((self.rotation or 0) // 90):
            x, y = y, -x
        left, top, right, bottom = self.bars.sides
        from_centre = x + (right - left) / 2 * self.pixel_aspect, y + (bottom - top) / 2
        return np.asarray(np.stack(from_centre, axis=-1) / self.half_long_px)

    @property
    def lies_on_its_side(self) -> bool:
        """Whether the display rotation swaps rows and columns."""
        return (self.rotation or 0) % 180 != 0

    @property
    def half_long_px(self) -> float:
        """Half the long side, in square pixels that are as high as a stored pixel."""
        return max(self.width * self.pixel_aspect, self.height) / 2

    @property
    def half_extent(self) -> tuple[float, float]:
        """Half width and half height in units, from pixel edge to pixel edge; the larger is 1."""
        return self.width * self.pixel_aspect / 2 / self.half_long_px, self.height / 2 / self.half_long_px

    def to_unit(self, xy_px: Float) -> Float:
        """Convert stored pixel coordinates (..., 2) to the unit frame."""
        centre = np.array([(self.width - 1) / 2, (self.height - 1) / 2])
        return np.asarray((xy_px - centre) * np.array([self.pixel_aspect, 1.0]) / self.half_long_px)

    def to_px(self, xy_unit: Float) -> Float:
        """Convert unit-frame coordinates (..., 2) to stored pixel coordinates."""
        centre = np.array([(self.width - 1) / 2, (self.height - 1) / 2])
        return np.asarray(xy_unit * self.half_long_px / np.array([self.pixel_aspect, 1.0]) + centre)

    @property
    def T_px_unit(self) -> Float:
        """The affine map unit -> stored pixels as a 3x3 matrix."""
        half = self.half_long_px
        return np.array(
            [[half / self.pixel_aspect, 0, (self.width - 1) / 2], [0, half, (self.height - 1) / 2], [0, 0, 1.0]]
        )
