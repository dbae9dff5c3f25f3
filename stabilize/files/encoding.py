"""Which encoding a text has, as people save it: UTF-8, UTF-16 ("Unicode text"), or Windows-1252 ("ANSI")."""

import math

# The library's names -> the codecs that also remove a byte-order mark. In the order of preference.
CODECS = {"utf_16": "utf-16", "utf_8": "utf-8-sig", "cp1252": "cp1252"}
# Tried only for a known phrase, because nearly any bytes fit them. Latin-1 stands for the other one-byte code pages.
FURTHER_CODECS = ("gbk", "cp932", "cp949", "cp950", "latin_1")
_NOT_ASCII = bytes(range(128, 256))


def text_encoding(data: bytes, *, is_head: bool = False, expected: str = "") -> str:
    """Return the codec of a text; UTF-8 if none fits. With `is_head`, the data may end in the middle of a character.

    A text that is not Unicode gets the code page in which it contains the `expected` phrase, if there is one.

    The library's ranking is not used: on short tables it takes valid UTF-8, such as `€5.mp4`, for Windows-1252.
    """
    from charset_normalizer import from_bytes  # not needed by a run that reads no text

    whole = data[: len(data) // 2 * 2].rstrip(_NOT_ASCII) if is_head else data
    codecs = CODECS | {name: name for name in FURTHER_CODECS if expected}
    matches = from_bytes(whole, cp_isolation=list(codecs), threshold=math.inf, preemptive_behaviour=False)
    fitting_names = {name for match in matches for name in match.could_be_from_charset}
    fitting = [codec for name, codec in codecs.items() if name in fitting_names]
    usual = next((codec for codec in fitting if codec in CODECS.values()), "utf-8")
    if usual in ("utf-16", "utf-8-sig") or not expected:
        return usual
    return next((codec for codec in fitting if expected in whole.decode(codec, "replace")), usual)
