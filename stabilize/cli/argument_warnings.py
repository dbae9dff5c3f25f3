"""Warn about command lines that are valid, but do not mean what they would in FFmpeg.

FFmpeg applies an option to the file that follows it. Here the order has no meaning, and the last value of a repeated
option wins. These checks never change how a command line is parsed.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

INPUT = "-i"
# FFmpeg uses every occurrence of these options. Repeating any other one is a common way to override a default.
PER_FILE_OPTIONS = ("--start", "--end", "--duration", "--fps", "--output", "--out")
CHAINED_OPTIONS = ("--lut", "--vf")  # a second one looks as if it were applied after the first
TRIM_OPTIONS = ("-ss", "-to", "-t")
FORMAT_OPTIONS = ("-s", "-pix_fmt", "-c:v", "-codec:v", "-vcodec")
_SEQUENCE_PATTERN = re.compile(r"%\d*d")


@dataclass(frozen=True, slots=True)
class _Occurrence:
    """An option with a value on the command line."""

    word: str
    """The word as it was typed, which may include the value, as in `-oout.mp4`."""
    name: str
    """The spelling of the option, such as `-o`."""
    value: str


def argument_warnings(words: Sequence[str], options: Mapping[str, Any]) -> Iterator[str]:
    """Yield the warnings about a command's arguments. `options` maps every spelling to the parser's option."""
    given = list(_occurrences(words, options))
    for one in given:
        intended = "-" + one.word.partition("=")[0]
        if one.word != one.name and intended in options:
            yield f"{one.word} is read as {one.name} {one.value}; if you meant {intended}, write it with two dashes"
    for option in dict.fromkeys(options[name] for name in (*PER_FILE_OPTIONS, *CHAINED_OPTIONS) if name in options):
        repeats = [one for one in given if options.get(one.name) is option]
        if len(repeats) > 1 and not option.multiple:
            *ignored, used = (f"{one.name} {one.value}" for one in repeats)
            yield f"{used} is used, and is not combined with the earlier {' and '.join(ignored)}: give the option once"
    yield from _position_warnings(given)


def takes_value(option: Any) -> bool:
    """Return whether an option of the parser is followed by a value, unlike a switch or a counter such as -v."""
    return not (option.is_flag or option.count)


def _occurrences(words: Sequence[str], options: Mapping[str, Any]) -> Iterator[_Occurrence]:
    """Yield the options that have a value, including each `-i FILE`."""
    remaining = iter(words)
    for word in remaining:
        if word == "--":
            return
        name, attached_value = _split_option(word, options)
        if name == INPUT or (name in options and takes_value(options[name])):
            yield _Occurrence(word, name, attached_value or next(remaining, ""))


def _split_option(word: str, options: Mapping[str, Any]) -> tuple[str, str]:
    """Split `--output=FILE`, `-oFILE` or `-qoFILE` into the name of the option and the attached value."""
    if word.startswith("--"):
        name, _, value = word.partition("=")
        return name, value
    if word.startswith("-") and word not in options:
        for value_start, letter in enumerate(word[1:], start=2):
            name = f"-{letter}"
            if name not in options or takes_value(options[name]):
                return name, word[value_start:]
    return word, ""


def _position_warnings(given: Sequence[_Occurrence]) -> Iterator[str]:
    """Yield a warning for each of FFmpeg's spellings to which its position around `-i` gives another meaning there."""
    inputs = [index for index, one in enumerate(given) if one.name == INPUT]
    if not inputs:
        return
    before = {one.name: one.value for one in given[: inputs[-1]]}
    after = {one.name: one.value for one in given[inputs[-1] :]}
    if len(inputs) > 1 and (trims := [name for name in TRIM_OPTIONS if name in before]):
        yield (
            f"every input is trimmed by {' and '.join(trims)}, whereas FFmpeg trims only the next one; "
            "for different ranges, run one command per input"
        )
    if _has_late_start(before) and "-to" in after:
        yield "-to is a time of the input, whereas FFmpeg counts it from an -ss before -i; for a length, use -t"
    if _has_late_start(after) and "-t" in before:
        yield "-t counts from -ss, whereas FFmpeg counts a -t before -i from 0; for FFmpeg's result, use -to"
    source = given[inputs[-1]].value
    is_sequence = _SEQUENCE_PATTERN.search(source) is not None and not os.path.isfile(source)
    if "-r" in before and (os.path.isfile(source) or source == "-"):  # for images and cameras it means the same
        yield "-r keeps the speed of a video, whereas FFmpeg's -r before -i changes it; to change it, use --speed"
    if "-r" in after and is_sequence:
        yield "-r sets the rate of the images, whereas FFmpeg's -r after -i converts it; use --output-fps for that"
    for name in FORMAT_OPTIONS:
        if name in before and name not in after:
            yield f"{name} applies to the output, whereas before -i FFmpeg applies it to the input; put it after -i"


def _has_late_start(values: Mapping[str, str]) -> bool:
    """Return whether -ss is given with a time other than zero."""
    return re.search("[1-9]", values.get("-ss", "")) is not None
