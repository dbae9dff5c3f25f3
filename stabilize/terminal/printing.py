"""Print lines and JSON. Write failures are handled by `streams`."""

import json
import math
import shutil
import sys
import textwrap
from collections.abc import Mapping
from typing import Any, TextIO

from stabilize.notes.escaping import clean
from stabilize.notes.note import Severity


def say(line: object) -> None:
    """Print a line on stdout; control characters are shown as escapes."""
    print(clean(line), flush=True)


def complain(line: object) -> None:
    """Print a line on stderr, like `say`."""
    print(clean(line), file=sys.stderr, flush=True)


def print_note(text: str, severity: Severity = "note") -> None:
    """Print a warning or note on stderr, after its severity."""
    print_wrapped(text, f"{severity}: ")


def print_wrapped(text: str, label: str = "") -> None:
    """Print a text on stderr, wrapped like `wrap_line`."""
    for line in wrap_line(label, text, sys.stderr):
        complain(line)


def wrap_line(label: str, text: str, stream: TextIO | None) -> list[str]:
    """Wrap a text to the terminal, with a hanging indent. In a file or a pipe it stays one line, for searching."""
    if not text or stream is None or not stream.isatty():
        return [label + text]
    return textwrap.wrap(
        clean(text),
        shutil.get_terminal_size().columns,
        initial_indent=label,
        subsequent_indent=" " * (len(label) + 2),
        break_long_words=False,  # file names and options can still be copied
        break_on_hyphens=False,
    )


def say_json(value: Any) -> None:
    """Print a value as ASCII JSON on stdout: no control characters of files; NaN and infinity become null."""
    for line in json.dumps(_json_safe(value), indent=1, ensure_ascii=True, allow_nan=False, default=str).split("\n"):
        say(line)


def _json_safe(value: Any) -> Any:
    """Replace numbers that JSON cannot represent by None, recursively."""
    if isinstance(value, Mapping):
        return {str(key): _json_safe(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_json_safe(item) for item in value]
    return None if isinstance(value, float) and not math.isfinite(value) else value
