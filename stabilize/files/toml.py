"""Parse untrusted TOML in bounded time and memory.

The time and memory that `tomllib` needs grow with the square of the number of parts in a dotted key, so keys are
measured before the text is parsed.
"""

from __future__ import annotations

import re
import tomllib
from typing import Any

MAX_DEPTH = 20
MAX_CHARACTERS = 1 << 16  # `tomllib` needs about 1 kB for each table, and two characters can open one
# Strings and comments are matched whole, so that the signs in them do not count. Their ends are optional and nothing
# backtracks, which keeps the scan linear for damaged text.
_TOKEN = re.compile(
    "|".join(
        (
            r'"""(?:[^"\\]|\\.|"(?!""))*+"{0,5}',
            r"'''(?:[^']|'(?!''))*+'{0,5}",
            r'"(?:[^"\\\n]|\\.)*+"?',
            r"'[^'\n]*+'?",
            r"#[^\n]*+",
            r"(?P<dot>\.)",
            r"(?P<separator>[=,\n]++)",
        )
    ),
    re.DOTALL,
)
_TOO_DEEP = f"nested deeper than {MAX_DEPTH} levels"


def parse_toml(text: str) -> dict[str, Any]:
    """Parse a TOML document.

    Raises:
        ValueError: The text is not TOML, is nested deeper than `MAX_DEPTH`, or is longer than `MAX_CHARACTERS`.
    """
    _check_dotted_keys(text[:MAX_CHARACTERS])
    if len(text) > MAX_CHARACTERS:
        raise ValueError(f"longer than {MAX_CHARACTERS} characters")
    try:
        document = tomllib.loads(text)
    except RecursionError as error:
        raise ValueError(_TOO_DEEP) from error
    _check_depth(document, 0)
    return document


def _check_dotted_keys(text: str) -> None:
    """Raise ValueError if a key or a table header has more than MAX_DEPTH parts. A value has at most one dot."""
    parts = 1
    for token in _TOKEN.finditer(text):
        if token.lastgroup == "separator":
            parts = 1
        elif token.lastgroup == "dot":
            parts += 1
        if parts > MAX_DEPTH:
            line = text.count("\n", 0, token.start()) + 1
            raise ValueError(f"the key in line {line} is {_TOO_DEEP}")


def _check_depth(value: object, depth: int) -> None:
    """Raise ValueError if headers, keys, inline tables and arrays together are nested deeper than MAX_DEPTH."""
    if depth > MAX_DEPTH:
        raise ValueError(_TOO_DEEP)
    if isinstance(value, dict | list):
        for item in value.values() if isinstance(value, dict) else value:
            _check_depth(item, depth + 1)
