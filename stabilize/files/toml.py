"""Parse untrusted TOML with `tomllib`, after limits of size."""

from __future__ import annotations

import tomllib
from typing import Any

MAX_CHARACTERS = 1 << 16  # `tomllib` needs about 1 kB for each table, and two characters can open one
# Its time and memory grow with the square of a dotted key's length. Long enough for any path of a file.
MAX_LINE_CHARACTERS = 1 << 11


def parse_toml(text: str) -> dict[str, Any]:
    """Parse a TOML document. Raises ValueError for any error."""
    if max(map(len, text.split("\n"))) > MAX_LINE_CHARACTERS:
        raise ValueError(f"a line has more than {MAX_LINE_CHARACTERS} characters")
    if len(text) > MAX_CHARACTERS:
        raise ValueError(f"longer than {MAX_CHARACTERS} characters")
    try:
        return tomllib.loads(text)
    except RecursionError as error:
        raise ValueError("nested too deeply") from error
