"""The syntax of `--ignore` and `--track-region`: rectangles and masks, separated by semicolons."""

import os
from pathlib import Path

from stabilize.notes.messages import Message, Option
from stabilize.notes.rectangles import Rectangle, parse_rectangle
from stabilize.settings.schema import SettingError, brief

SEPARATOR = ";"
IMAGE_SUFFIXES = (".png", ".jpg", ".jpeg", ".tif", ".tiff", ".bmp", ".pgm", ".ppm", ".webp", ".dpx", ".jp2")
VIDEO_SUFFIXES = (".mp4", ".m4v", ".mov", ".mkv", ".webm", ".avi", ".mxf", ".ts", ".nut", ".y4m", ".gif")


def is_mask(region: str) -> bool:
    """Return whether a region names an image, a pattern or folder of images, or a video."""
    return region.lower().endswith(IMAGE_SUFFIXES + VIDEO_SUFFIXES) or os.path.isdir(region)


def parse_regions(text: str | None, name: str) -> tuple[Rectangle | Path, ...]:
    """The rectangles and masks that the setting `name` lists. Raises SettingError."""
    return tuple(_region(part, name) for part in split_regions(text))


def split_regions(text: str | None) -> list[str]:
    """The regions of a setting, each as it is written."""
    return [part.strip() for part in (text or "").split(SEPARATOR) if part.strip()]


def regions_in(folder: Path, text: str) -> str:
    """The same regions, with the names of masks taken as relative to a folder."""
    parts = split_regions(text)
    return SEPARATOR.join(str(folder / part) if is_mask(str(folder / part)) else part for part in parts)


def _region(text: str, name: str) -> Rectangle | Path:
    if is_mask(text):
        return Path(text)
    rectangle = parse_rectangle(text, name, SettingError)
    if rectangle is None:
        raise SettingError(
            Message(
                Option(name),
                f": {brief(text)} is neither a rectangle X,Y,WIDTH,HEIGHT, such as 0,330,220,30 or 0,90%,100%,10%, "
                f"nor a mask image, a mask video or an existing folder of masks; separate regions with '{SEPARATOR}'",
            )
        )
    return rectangle
