"""The syntax of a rectangle in `--ignore` and `--track-region`, which the stabiliser and the metrics share."""

import re
from collections.abc import Callable
from dataclasses import dataclass

from stabilize.notes.messages import Message, Option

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


def parse_rectangle(text: str, name: str, error: Callable[[str], Exception]) -> Rectangle | None:
    """Parse X,Y,WIDTH,HEIGHT for the option `name`; None for other text. Raises `error` for unusable numbers."""
    found = _RECTANGLE.fullmatch(text)
    if found is None:
        return None
    rectangle = Rectangle(found.groups())
    if not all(rectangle.in_pixels((1, 1))[2:]):
        raise error(
            Message(Option(name), f": the rectangle {rectangle} is empty; its last two numbers are width and height")
        )
    if all(not length.endswith("%") and float(length) <= 1 for length in rectangle.lengths):
        percent = ",".join(f"{100 * value:g}%" if value else "0" for value in map(float, rectangle.lengths))
        raise error(
            Message(Option(name), f": the rectangle {rectangle} is in pixels; for fractions use percent: {percent}")
        )
    return rectangle
