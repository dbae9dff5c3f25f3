"""Which encoding a text has, as people save it: UTF-8, UTF-16 ("Unicode text"), or Windows-1252 ("ANSI")."""

from __future__ import annotations

import codecs

UTF_16_NULS_MIN = 1 / 8  # share of the bytes of a text in UTF-16 without a mark: half in English, fewer elsewhere


def text_encoding(head: bytes) -> str | None:
    """Return Python's name of a text's encoding, from its first bytes or all of them; None for binary data.

    Decoding removes a byte-order mark. What is neither UTF-8 nor UTF-16 is taken for Windows-1252, which has no
    character for a few bytes. A large file is read by `io.TextIOWrapper(file, text_encoding(head), errors="replace")`,
    which knows all kinds of line ends.
    """
    if head.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return "utf-16"
    nuls = head[::2].count(0), head[1::2].count(0)  # every other byte of a Latin letter is 0
    if any(nuls):
        is_utf_16 = min(nuls) == 0 and max(nuls) > UTF_16_NULS_MIN * len(head)
        return ("utf-16-be" if nuls[0] else "utf-16-le") if is_utf_16 else None
    try:
        codecs.getincrementaldecoder("utf-8")().decode(head)  # the head may end in the middle of a character
    except UnicodeDecodeError:
        return "cp1252"
    return "utf-8-sig"
