"""Arrange panels on one image: each has a title above it, and a caption and a legend below."""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

import numpy as np

from stabilize.core import UInt8
from stabilize.inspection.drawing import DOT, LINE_PX, RING, Rgb, blank, draw_markers, draw_wrapped, paste, words
from stabilize.inspection.viewport import Size

GAP_PX = 8
TEXT_WIDTH_PX_MIN = 320  # a narrower image is centred in a panel of this width
CAPTION_LENGTH_PX = 900  # room for the longest caption, summed over its lines
STRIP_PX = LINE_PX  # height of the strip under the heading
SYMBOL_PX = 16
SCREEN_ASPECT = 16 / 9


@dataclass(frozen=True, slots=True)
class Key:
    """An entry of a legend."""

    symbol: Literal["dot", "ring", "line", "area"]
    colour: Rgb
    label: str

    def image(self) -> UInt8:
        """Return the symbol and the label as a piece of a line."""
        symbol, middle = blank(SYMBOL_PX, LINE_PX), LINE_PX // 2
        if self.symbol in ("dot", "ring"):
            centre, colours = np.array([[SYMBOL_PX / 2, middle]]), np.array([self.colour], np.uint8)
            draw_markers(symbol, centre, colours, DOT if self.symbol == "dot" else RING)
        else:
            half_height = 1 if self.symbol == "line" else 6
            symbol[middle - half_height : middle + half_height, : SYMBOL_PX - 4] = self.colour
        return np.hstack([symbol, *words(self.label), blank(GAP_PX // 2, LINE_PX)])


class Sheet:
    """A grid of panels under a heading and a strip. Titles and legends are drawn once.

    Args:
        panels: The title and the legend of each panel.
        image_size: The even size of the largest image of a panel.
    """

    def __init__(self, panels: Sequence[tuple[str, Sequence[Key]]], image_size: Size) -> None:
        self._width, self._image_height = max(image_size[0], TEXT_WIDTH_PX_MIN), image_size[1]
        self._caption_height = LINE_PX * math.ceil(CAPTION_LENGTH_PX / self._width)
        tiles = [self._empty_panel(title, legend) for title, legend in panels]
        columns = _column_count(len(tiles), self._width, max(map(len, tiles)))
        width = GAP_PX + columns * (self._width + GAP_PX)
        self._heading_height = y = LINE_PX * math.ceil(CAPTION_LENGTH_PX / width) + GAP_PX
        y += STRIP_PX + GAP_PX
        self._corners: list[tuple[int, int]] = []
        for first in range(0, len(tiles), columns):
            row = tiles[first : first + columns]
            self._corners += [(GAP_PX + column * (self._width + GAP_PX), y) for column in range(len(row))]
            y += max(map(len, row)) + GAP_PX
        self.size: Size = width, y
        """The size of the whole image, which is even."""
        self._empty = blank(*self.size)
        for tile, corner in zip(tiles, self._corners, strict=True):
            paste(self._empty, tile, *corner)

    def draw(self, heading: str, contents: Sequence[tuple[UInt8, str]]) -> UInt8:
        """Return the sheet with an image and a caption in each panel."""
        sheet = self._empty.copy()
        draw_wrapped(sheet[GAP_PX // 2 : self._heading_height, GAP_PX:], words(heading))
        for (image, caption), (x, y) in zip(contents, self._corners, strict=True):
            panel = sheet[y + LINE_PX :, x : x + self._width]
            paste(panel, image, (self._width - image.shape[1]) // 2, (self._image_height - image.shape[0]) // 2)
            draw_wrapped(panel[self._image_height :][: self._caption_height], words(caption))
        return sheet

    def strip(self, sheet: UInt8) -> UInt8:
        """Return a view of the empty strip in a result of `draw`."""
        return sheet[self._heading_height :][:STRIP_PX, GAP_PX:-GAP_PX]

    def _empty_panel(self, title: str, legend: Sequence[Key]) -> UInt8:
        legend_y = LINE_PX + self._image_height + self._caption_height
        tile = blank(self._width, legend_y + LINE_PX * len(legend))
        draw_wrapped(tile[:LINE_PX], words(title, bold=True))
        legend_height = draw_wrapped(tile[legend_y:], [key.image() for key in legend])
        return tile[: legend_y + legend_height]


def _column_count(panels: int, width: int, height: int) -> int:
    """Return the number of columns with which the panels appear largest on a screen."""

    def screen_width(columns: int) -> float:
        return max(columns * width, math.ceil(panels / columns) * height * SCREEN_ASPECT)

    return min(range(1, panels + 1), key=screen_width)
