"""Translate FFmpeg's spellings of options, such as -ss and -c:v, before a command parses its arguments."""

import os
import re
from collections.abc import Container, Mapping, Sequence

from stabilize.errors import UsageError
from stabilize.settings.options.choices import keyword_for_value, keyword_of, option_of
from stabilize.terminal.shell import quote

INPUT = "-i"
_OUTPUT = re.compile(r"-[qvy]*o|--output$")  # also after other short options, as in -qo
_LOG_LEVELS = ("quiet", "panic", "fatal", "error", "warning", "info", "verbose", "debug", "trace")  # of FFmpeg's -v
FFMPEG_OPTIONS = {
    "-ss": "--start",
    "-to": "--end",
    "-t": "--duration",
    "-an": "--no-audio",
    "-c:v": "--codec",
    "-codec:v": "--codec",
    "-vcodec": "--codec",
    "-b:v": "--bitrate",
    "-r": "--fps",
    "-s": "--output-size",
    "-crf": "--crf",
    "-preset": "--preset",
    "-pix_fmt": "--pix-fmt",
    "-vf": "--vf",
    "-filter:v": "--vf",
    "-color_primaries": "--color-primaries",
    "-color_trc": "--color-trc",
    "-colorspace": "--colorspace",
    "-color_range": "--color-range",
    "-hwaccel": "--hwaccel",
}


def translate(words: Sequence[str], takes_value: Mapping[str, bool]) -> list[str]:
    """Return a command's arguments in its own spelling. `takes_value` has each name of each of its options.

    Raises UsageError for an option that the command has no equivalent of, and for FFmpeg's output without -o.
    """
    rest, result, bare, has_input = list(words), list[str](), list[str](), False
    while rest and rest[0] != "--":
        word = rest.pop(0)
        name, equals, value = word.partition("=") if word.startswith("--") else (word, "", "")
        option = name if name in takes_value else FFMPEG_OPTIONS.get(name, name)
        if option != name and option not in takes_value:
            raise UsageError(f"{name} means {option}, which this command does not have")
        _check_verbose_option(option, rest[0] if rest else "", takes_value)
        if word == INPUT and rest:
            has_input = True
            result.append(rest.pop(0))
        elif takes_value.get(option) and (equals or rest):
            value = value if equals else rest.pop(0)
            meant = option_of(keyword_for_value(keyword_of(option), value))
            result += [meant if option.startswith("--") and meant in takes_value else option, value]
        else:
            bare += [] if word.startswith("-") else [word]
            result.append(word if equals else option)
    # It is not taken as the output: `-i *.mp4 -y` would replace the second of two videos.
    if has_input and len(bare) == 1 and not any(map(_OUTPUT.match, result)):
        raise UsageError(f"{bare[0]}: if it is the output, write -o {quote(bare[0])}; if it is an input, remove -i")
    return [*result, *rest]


def _check_verbose_option(word: str, next_word: str, known: Container[str]) -> None:
    """Raise UsageError for FFmpeg's `-v LEVEL`, -vn, -vsync and the like, which the parser would read as our -v."""
    if word == "-v" and next_word in _LOG_LEVELS and not os.path.exists(next_word):
        raise UsageError(f"-v takes no log level: remove '{next_word}'; -vv prints more, and --quiet less")
    if word.startswith("-v") and word != "-v" and f"-{word[2]}" not in known:
        raise UsageError(f"No such option: {word}")
