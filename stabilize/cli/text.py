"""Tables on the terminal."""

from __future__ import annotations

import shutil
import sys
import textwrap
from collections.abc import Iterable
from typing import TextIO

from stabilize.terminal.printing import say
from stabilize.text.escaping import clean


def say_table(title: str, rows: Iterable[tuple[str, str]]) -> None:
    """Print two columns under a title. A label that repeats the one above is not printed."""
    rows = list(rows)
    width = max((len(label) for label, _ in rows), default=0)
    say(title)
    previous = None
    for label, value in rows:
        for line in wrap_line(f"  {'' if label == previous else label:<{width}}  ", value, sys.stdout):
            say(line)
        previous = label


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
