"""Tables on the terminal."""

import sys
from collections.abc import Iterable

from stabilize.terminal.printing import say, wrap_line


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
