"""Parse untrusted TOML with `tomllib`, after limits of size."""

import tomllib
from typing import Any

MAX_CHARACTERS = 1 << 16  # `tomllib` needs about 1 kB for each table, and two characters can open one
MAX_LINE_DOTS = 1 << 10  # its time and memory grow with the square of the number of parts in a dotted key


def parse_toml(text: str, max_characters: int = MAX_CHARACTERS) -> dict[str, Any]:
    """Parse a TOML document. Raises ValueError for any error."""
    if max(line.count(".") for line in text.split("\n")) > MAX_LINE_DOTS:
        raise ValueError(f"a line has more than {MAX_LINE_DOTS} dots; break a long list into several lines")
    if len(text) > max_characters:
        raise ValueError(f"longer than {max_characters} characters")
    try:
        return tomllib.loads(text)
    except RecursionError as error:
        raise ValueError("nested too deeply") from error
