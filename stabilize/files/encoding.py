"""Which encoding a text has, as people save it: UTF-8, UTF-16 ("Unicode text"), or Windows-1252 ("ANSI")."""

from __future__ import annotations

import math

# The library's names -> the codecs that also remove a byte-order mark. In the order of preference.
CODECS = {"utf_16": "utf-16", "utf_8": "utf-8-sig", "cp1252": "cp1252"}
_NOT_ASCII = bytes(range(128, 256))


def text_encoding(data: bytes, *, is_head: bool = False) -> str:
    """Return the codec of a text; UTF-8 if none fits. With `is_head`, the data may end in the middle of a character.

    The library's ranking is not used: on short tables it takes valid UTF-8, such as `€5.mp4`, for Windows-1252.
    """
    from charset_normalizer import from_bytes  # not needed by a run that reads no text

    whole = data[: len(data) // 2 * 2].rstrip(_NOT_ASCII) if is_head else data
    matches = from_bytes(whole, cp_isolation=list(CODECS), threshold=math.inf, preemptive_behaviour=False)
    fitting = {name for match in matches for name in match.could_be_from_charset}
    return next((codec for name, codec in CODECS.items() if name in fitting), "utf-8")
