"""Reword an error for a Python caller: the library's messages name flags, and the caller writes keywords."""

from __future__ import annotations

import re
import typing
from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from stabilize.errors import StabilizeError
from stabilize.settings.options.choices import keyword_of, options
from stabilize.settings.options.keywords import Options
from stabilize.settings.schema import kinds
from stabilize_gyro.errors import GyroError

FILE_KEYWORDS = ("gyro", "mask", "video")  # arguments of the functions that are options of the commands too
_SHELL_COMMAND = r"`stabilize [^`]*`"
_OPTION = r"(?<![^\s(])(?P<option>--[a-z]+(?:-[a-z0-9]+)*)(?![\w./-]\w)(?: (?P<word>\S*[^\s,;:.)]))?"
_NUMBER = re.compile(r"-?\d+(\.\d+)?")
_VALUE = re.compile(r".*[\d=].*|\w+(,\w+)+|auto|off|input")  # any other word continues the sentence


@contextmanager
def keyword_advice(names: Iterable[str] = ()) -> Iterator[None]:
    """Reword the errors of the block. `names` are the caller's own texts, such as paths, which stay as they are."""
    try:
        yield
    except (StabilizeError, GyroError) as error:
        if error.args and isinstance(error.args[0], str):
            error.args = (with_keywords(error.args[0], names), *error.args[1:])
        raise


def with_keywords(message: str, names: Iterable[str] = ()) -> str:
    """Return a message with overwrite=True for --overwrite, border="fill" for --border fill, and `crf` for --crf."""
    kept = [_SHELL_COMMAND, *(re.escape(name) for name in names if "--" in name)]
    return re.sub("|".join([*kept, _OPTION]), _as_keyword, message)


def _as_keyword(found: re.Match[str]) -> str:
    keyword, word = keyword_of(found["option"] or ""), found["word"] or ""
    hint = Options.__annotations__.get(keyword)
    if hint is None and keyword not in FILE_KEYWORDS:
        return found[0]
    rest, value = f" {with_keywords(word)}".rstrip(), word.strip("'")
    if hint == bool | None and word != "must":  # "--center must be true or false" advises no value
        return f"{keyword}=True{rest}"
    if not (_VALUE.fullmatch(value) or value in _choices(keyword)):
        return f"`{keyword}`{rest}"
    return f"{keyword}={value}" if _NUMBER.fullmatch(value) else f'{keyword}="{value}"'


def _choices(keyword: str) -> list[str]:
    hint = options()[keyword].hint if keyword in options() else Options.__annotations__.get(keyword)
    return [name for kind in kinds(hint) if typing.get_origin(kind) is typing.Literal for name in typing.get_args(kind)]
