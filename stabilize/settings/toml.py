"""Parse and format single values of settings as TOML."""

import re
from contextlib import suppress
from typing import Any

from stabilize.files.toml import parse_toml

BARE_POINT = re.compile(r"(?<![\w.])[+-]?(\d+\.|\.\d+)(?![\w.])")  # .25 and 1., numbers everywhere but in TOML


def parse_value(text: str) -> Any:
    """Parse a value written as in TOML, or with numbers such as .25 and 1.; anything else is a string."""
    for written in (text, BARE_POINT.sub(lambda number: str(float(number[0])), text)):
        with suppress(ValueError):
            table = parse_toml(f"value = {written}")
            return table["value"] if len(table) == 1 else text  # a line break may hide a second setting
    return text


def toml_value(value: Any) -> str:
    """Format one value as TOML, with control characters escaped."""
    import tomli_w

    text = tomli_w.dumps({"value": value}).strip().partition(" = ")[2].replace("\n", "")
    return "".join(c if c.isprintable() else f"\\U{ord(c):08x}" for c in text)
