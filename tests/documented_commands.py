"""Find the `stabilize` commands in the code blocks of a page."""

import re
import shlex
from pathlib import Path

from tests.pasted import blocks


def commands(page: Path) -> list[list[str]]:
    """The arguments of each `stabilize` in a code block. A synopsis, with [optional] parts, is not a command."""
    text = "".join(text for kind, text in blocks(page) if kind not in ("python", "toml"))
    found = []
    for line in text.replace("\\\n", " ").splitlines():
        if re.search(r" \[-", line):
            continue
        for call in re.findall(r"(?:^|[$|&;] ) *(?:\.venv/bin/|python -m )?stabilize ([^|&;>]*)", line.split(" #")[0]):
            found.append(shlex.split(call))
    return found
