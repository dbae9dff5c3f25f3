"""The syntax of `--ignore` and `--track-region`: rectangles and mask images, separated by semicolons."""

from __future__ import annotations

import re
from dataclasses import dataclass
from pathlib import Path

from stabilize.settings.schema import SettingError, brief
from stabilize_system.messages import Message, Option

SEPARATOR = ";"
IMAGE_SUFFIXES = (".png", ".jpg", ".jpeg", ".tif", ".tiff")
_LENGTH = r"\s*(\d{1,5}(?:\.\d{1,6})?\s?%?)\s*"
_RECTANGLE = re.compile(",".join([_LENGTH] * 4), re.ASCII)


@dataclass(frozen=True, slots=True)
class Rectangle:
    """A rectangle in the displayed frame."""

    lengths: tuple[str, ...]
    """Left, top, width and height as written: pixels, or percent of the frame's width or height."""

    def __str__(self) -> str:
        return ",".join(self.lengths)

    def in_pixels(self, size: tuple[float, float]) -> tuple[float, ...]:
        """Left, top, width and height in a frame of (width, height) px."""
        return tuple(
            float(text[:-1]) / 100 * side if text.endswith("%") else float(text)
            for text, side in zip(self.lengths, size * 2, strict=True)
        )


def parse_regions(text: str | None, name: str) -> tuple[Rectangle | Path, ...]:
    """The rectangles and mask images that the setting `name` lists. Raises SettingError."""
    return tuple(_region(part, name) for part in split_regions(text))


def split_regions(text: str | None) -> list[str]:
    """The regions of a setting, each as it is written."""
    return [part.strip() for part in (text or "").split(SEPARATOR) if part.strip()]


def regions_in(folder: Path, text: str) -> str:
    """The same regions, with the names of mask images taken as relative to a folder."""
    parts = split_regions(text)
    return SEPARATOR.join(str(folder / part) if part.lower().endswith(IMAGE_SUFFIXES) else part for part in parts)


def _region(text: str, name: str) -> Rectangle | Path:
    if text.lower().endswith(IMAGE_SUFFIXES):
        return Path(text)
    found = _RECTANGLE.fullmatch(text)
    if found is None:
        raise SettingError(
            Message(
                Option(name),
                f": {brief(text)} is neither a rectangle X,Y,WIDTH,HEIGHT, such as 0,330,220,30 or 0,90%,100%,10%, "
                f"nor a mask image (PNG, JPEG or TIFF); separate regions with '{SEPARATOR}'",
            )
        )
    rectangle = Rectangle(found.groups())
    if not all(rectangle.in_pixels((1, 1))[2:]):
        raise SettingError(
            Message(Option(name), f": the rectangle {rectangle} is empty; its last two numbers are width and height")
        )
    if all(not length.endswith("%") and float(length) <= 1 for length in rectangle.lengths):
        percent = ",".join(f"{100 * value:g}%" if value else "0" for value in map(float, rectangle.lengths))
        raise SettingError(
            Message(Option(name), f": the rectangle {rectangle} is in pixels; for fractions use percent: {percent}")
        )
    return rectangle
