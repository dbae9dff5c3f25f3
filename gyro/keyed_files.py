"""Parse files that map keys to values, as calibration tools write them: YAML, JSON and OpenCV's XML.

Files are untrusted, and the caller bounds their size.
"""

import json
import re
from contextlib import suppress
from typing import Any

import yaml
from defusedxml import ElementTree

from stabilize.gyro.errors import LogError

type Value = float | str | list[Value] | dict[str, Value] | None
"""What a key maps to. Every number is a float."""

MAX_YAML_CHARACTERS = 1 << 20  # PyYAML needs up to 12 s for as many
_YAML_DIRECTIVE = re.compile(r"\A\s*%YAML[^\n]*")  # OpenCV writes "%YAML:1.0", which no YAML parser accepts


def parse_keys(text: str) -> dict[str, Value]:
    """Parse YAML, JSON or OpenCV's XML, whichever the first character says it is. Raises LogError."""
    kind, parse = {"{": ("JSON", _parse_json), "<": ("XML", _parse_xml)}.get(text.lstrip()[:1], ("YAML", _parse_yaml))
    try:
        keys = parse(text)
    except RecursionError as error:
        raise LogError(f"its {kind} is nested too deeply") from error
    except (yaml.YAMLError, ElementTree.ParseError, ValueError, OverflowError) as error:
        raise LogError(f"not valid {kind} ({' '.join(str(error).split())})") from error
    if not isinstance(keys, dict):
        raise LogError(f"its {kind} does not map keys to values")
    return keys


def _parse_json(text: str) -> Any:
    return json.loads(text, parse_int=float)


def _parse_xml(text: str) -> Any:
    return _element_value(ElementTree.fromstring(text, forbid_dtd=True))


def _element_value(element: Any) -> Value:
    """An element with children is a mapping. One without is a number, a list of numbers or text."""
    if len(element):
        return {child.tag: _element_value(child) for child in element}
    words = (element.text or "").split()
    try:
        numbers: list[Value] = [float(word) for word in words]
    except ValueError:
        return " ".join(words)
    return numbers[0] if len(numbers) == 1 else numbers


def _parse_yaml(text: str) -> Any:
    if len(text) > MAX_YAML_CHARACTERS:
        raise LogError(f"too large for a calibration file (more than {MAX_YAML_CHARACTERS >> 20} MiB of YAML)")
    return yaml.load(_YAML_DIRECTIVE.sub("", text), Loader=_Loader)


class _Loader(yaml.BaseLoader):
    """PyYAML's loader that ignores tags, with numbers and without aliases.

    `safe_load` refuses OpenCV's matrices, reads 1e-05 as text, and lets a few aliases stand for billions of values.
    """

    def construct_object(self, node: Any, deep: bool = False) -> Any:
        if node in self.constructed_objects:
            raise ValueError("aliases are not supported")
        value = super().construct_object(node, deep)
        with suppress(TypeError, ValueError):
            return float(value)
        return value
