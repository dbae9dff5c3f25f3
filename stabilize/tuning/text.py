"""File names and commands as text for the page, which the user edits, sends back or copies to a shell."""

import os
import re
import sys
from collections.abc import Iterable

from stabilize.terminal.shell import quote

# Control characters, line separators, direction overrides, and the surrogates that stand for invalid bytes. Unlike on
# a terminal, everything else stays: names contain no-break spaces, ideographic spaces and joined emoji.
_UNSAFE = re.compile(r"[\x00-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069\ud800-\udfff]")


def page_text(text: object) -> str:
    """Return text that JSON can hold and that cannot disturb the page; unsafe characters become escapes."""
    return _UNSAFE.sub(lambda found: found[0].encode("unicode_escape").decode(), str(text))


def shell_command(words: Iterable[str]) -> str:
    """Join words for this system's shell. Unsafe characters get `$'...'` quoting, which keeps their exact bytes."""
    if sys.platform == "win32":  # whose shells have no such quoting
        return " ".join(quote(page_text(word)) for word in words)
    return " ".join(_byte_quoted(word) if _UNSAFE.search(word) else quote(word) for word in words)


def _byte_quoted(word: str) -> str:
    plain = set(range(0x20, 0x7F)) - set(b"'\\")
    return "$'" + "".join(chr(byte) if byte in plain else f"\\{byte:03o}" for byte in os.fsencode(word)) + "'"
