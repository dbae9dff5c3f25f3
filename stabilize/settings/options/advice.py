"""Spell the options in an error message as keyword arguments, for callers of the Python functions.

Errors name their options as data (`stabilize.notes.messages`). By default they read as on the command line, such as
`--border fill`. When an error leaves a public function, that becomes `border="fill"`.
"""

from collections.abc import Iterator
from contextlib import contextmanager

from stabilize.errors import StabilizeError
from stabilize.notes.messages import Message, Option
from stabilize.settings.options.choices import keyword_of
from stabilize.settings.options.keywords import Options

# Options that name a file. In Python they are ordinary parameters of the functions, so `Options` does not list them.
FILE_KEYWORDS = ("gyro", "mask", "video")


@contextmanager
def keyword_advice() -> Iterator[None]:
    """Spell the options as keyword arguments in any error of this library that the block raises."""
    try:
        yield
    except StabilizeError as error:
        if error.args and isinstance(error.args[0], Message):
            error.args = (with_keywords(error.args[0]), *error.args[1:])
        raise


def with_keywords(message: str) -> str:
    """Return a `Message` with its options spelled as keyword arguments. Plain text is not changed."""
    return Message(message).spell_options(_spell_as_keyword)


def _spell_as_keyword(option: Option) -> str:
    """Return overwrite=True for --overwrite, border="fill" for --border fill, and `crf` for --crf without a value.

    The name of a setting, and an option that only the command line has, are returned unchanged.
    """
    if option.flag == "--no-check-source":
        return "check_source=False"
    keyword = keyword_of(option.flag)
    has_keyword = option.flag.startswith("--") and (keyword in Options.__annotations__ or keyword in FILE_KEYWORDS)
    if not has_keyword:
        return option
    if option.value is None:
        return f"`{keyword}`"
    if not isinstance(option.value, str) or _is_decimal_number(option.value):
        return f"{keyword}={option.value}"
    is_quoted = option.value.startswith("'") and option.value.endswith("'")  # as `repr` shows a user's value
    text = option.value[1:-1] if is_quoted else option.value
    return f'{keyword}="{text}"'


def _is_decimal_number(text: str) -> bool:
    """Return whether a text is a number such as 20 or -0.5, which Python code writes without quotes."""
    return text.removeprefix("-").replace(".", "", 1).isdecimal()
