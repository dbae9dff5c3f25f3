"""The syntax of `--ignore` and `--track-region`: rectangles and mask images, separated by semicolons."""

from __future__ import annotations

from pathlib import Path

from stabilize.settings.schema import SettingError, brief
from stabilize.text.messages import Message, Option
from stabilize.text.rectangles import Rectangle, parse_rectangle

SEPARATOR = ";"
IMAGE_SUFFIXES = (".png", ".jpg", ".jpeg", ".tif", ".tiff")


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
    rectangle = parse_rectangle(text, name, SettingError)
    if rectangle is None:
        raise SettingError(
            Message(
                Option(name),
                f": {brief(text)} is neither a rectangle X,Y,WIDTH,HEIGHT, such as 0,330,220,30 or 0,90%,100%,10%, "
                f"nor a mask image (PNG, JPEG or TIFF); separate regions with '{SEPARATOR}'",
            )
        )
    return rectangle
