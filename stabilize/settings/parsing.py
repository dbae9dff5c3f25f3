"""Parse the text of an option into the value of its setting: numbers, times, rates, axes and keyframes."""

import re
import typing
from collections.abc import Callable
from typing import Any

from stabilize.settings.entry import Entry
from stabilize.settings.schema import kinds
from stabilize.settings.toml import parse_value


def parse_option(entry: Entry, text: str) -> Any:
    """Return the value that an option's text stands for. It is not checked yet."""
    if any(str in (kind, *typing.get_args(kind)[:1]) for kind in kinds(entry.hint)):
        return text
    return _PARSERS.get(entry.name, _parse_value)(text)


def _parse_value(text: str) -> Any:
    """A number, a word, or keyframes such as 0:1.5,10:2 (seconds:value)."""
    if ":" not in text:
        return parse_value(text)
    return [[parse_value(part) for part in pair.partition(":")[::2]] for pair in text.split(",")]


def _parse_axes(text: str) -> Any:
    """x=1,y=0:0,2:1,roll=0.5, or one value for all axes. A value is a number or keyframes."""
    if "=" not in text:
        return _parse_value(text)
    parts = [part.partition("=") for part in re.split(r",(?=[^,]*=)", text)]
    return {axis.strip(): _parse_value(value) for axis, _, value in parts}


def parse_clock(text: str) -> Any:
    """Seconds of 83.5, 1:23.5 or 0:01:23.5; any other text as it is, to be refused."""
    parts = text.split(":", 2)
    try:
        return float(sum(float(part) * 60**power for power, part in enumerate(reversed(parts))))
    except ValueError:
        return text


def _parse_rate(text: str) -> Any:
    """A number, or a ratio such as 30000/1001, as FFmpeg writes rates."""
    try:
        frames, seconds = map(float, text.split("/"))
        return frames / seconds
    except (ValueError, ZeroDivisionError):
        return parse_value(text)


_PARSERS: dict[str, Callable[[str], Any]] = {
    "decode.fps": _parse_rate,
    "encode.profile": str,  # 4444 is a name
    "render.fps": _parse_rate,
    "path.strength": _parse_axes,
}
"""Of settings that are written in a way of their own."""
