"""Derive a `Config` from another by overriding settings, given as nested dictionaries or as `KEY=VALUE` strings.

A setting has a dotted name such as `path.max_crop`. As in TOML, a group of settings such as `path` is called a table.
Every new value is converted to the type of its setting and validated (`schema.checked`).
"""

import difflib
import typing
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import fields, is_dataclass, replace
from typing import TYPE_CHECKING, Any

from stabilize.errors import UsageError
from stabilize.notes.messages import Message, Option
from stabilize.settings.config import Config, entries
from stabilize.settings.schema import Settings, brief, checked, hints
from stabilize.settings.toml import parse_value

if TYPE_CHECKING:
    from _typeshed import DataclassInstance


MAX_NAME_CHARACTERS = 40  # a longer unknown name is not a misspelled setting, so no similar one is searched for
MAX_LINE_CHARACTERS = 1 << 11  # of one `--set`; long enough for any path of a file
MAX_DEPTH = 8  # limit on the number of components of a dotted name; the real settings have at most three
_SIMILARITY_MIN = 0.75  # `difflib` ratio from which an unknown name counts as a misspelling of a known one


def updated[Table: "DataclassInstance"](config: Table, changes: Mapping[str, Any], where: str = "") -> Table:
    """Return a copy of a config with changes given as nested dictionaries.

    Args:
        config: A `Config` or one of its sections. It is not modified.
        changes: New values, nested like a TOML file.
        where: The section's name, for error messages.

    Returns:
        An object of the same class as `config`.

    Raises:
        UsageError: If a key is unknown, or a value has the wrong type or is out of range.

    Examples:
        >>> updated(Config(), {"path": {"zoom": "static"}}).path.zoom
        'static'
    """
    field_types = hints(type(config))
    if isinstance(config, Settings):
        changes = config.with_implied(changes)  # for example, a smoothing time turns automatic smoothing off
    new_values: dict[str, Any] = {}
    for key, value in changes.items():
        dotted_name = f"{where}.{key}" if where else key
        if key not in field_types:
            raise UsageError(_unknown_setting_message(dotted_name, list(field_types)))
        current = getattr(config, key)
        if is_dataclass(current) != isinstance(value, Mapping):
            raise UsageError(_wrong_nesting_message(dotted_name, current))
        if isinstance(value, Mapping):
            new_values[key] = updated(current, value, dotted_name)
        else:
            new_values[key] = checked(value, field_types[key], dotted_name)
    return replace(config, **new_values)


def _wrong_nesting_message(name: str, current: Any) -> Message:
    """Explain that a table was given for a single setting, or a single value for a table."""
    if not is_dataclass(current):
        return Message(Option(name), " is a single setting, not a table of them")
    members = ", ".join(f"{name}.{member.name}" for member in fields(current))
    return Message(Option(name), f" is a table of settings; set one of them: {members}")


def _unknown_setting_message(name: str, valid_keys: list[str]) -> str:
    """Explain that a setting does not exist, suggest a similar one, and list the keys of its table."""
    similar = _find_similar_setting(name)
    hint = f"; did you mean {similar}?" if similar else ";"
    return f"unknown setting {brief(name)}{hint} available here: {', '.join(valid_keys)}"


def _find_similar_setting(name: str) -> str:
    """Return the dotted name of the setting or section that a misspelled name is closest to; "" if none is close."""
    if len(name) > MAX_NAME_CHARACTERS:
        return ""
    dotted_names = [*(section.name for section in fields(Config)), *(entry.name for entry in entries())]
    if matches := difflib.get_close_matches(name, dotted_names, n=1, cutoff=_SIMILARITY_MIN):
        return matches[0]
    # The user may have put the setting into the wrong section, so compare the last components alone.
    by_field_name = {dotted.rpartition(".")[2]: dotted for dotted in dotted_names}
    matches = difflib.get_close_matches(name.rpartition(".")[2], by_field_name, n=1, cutoff=_SIMILARITY_MIN)
    return by_field_name[matches[0]] if matches else ""


def with_settings(config: Config, settings: Iterable[str]) -> Config:
    """Return a copy of a config with settings given as `KEY=VALUE` strings, as `--set` does.

    Args:
        config: The settings to start from. They are not modified.
        settings: Strings such as "path.max_crop=0.1", applied in order. Values are written as in TOML, but strings
            need no quotes.

    Returns:
        The changed settings.

    Raises:
        UsageError: If a setting is unknown or its value is invalid.

    Examples:
        >>> with_settings(Config(), ["path.max_crop=0.1", "encode.codec=hevc"]).encode.codec
        'hevc'
    """
    for setting in settings:
        key, equals, text = setting.partition("=")
        if not equals or not key.strip():
            raise malformed_assignment_error(setting)
        if len(setting) > MAX_LINE_CHARACTERS:
            raise UsageError(
                Message(Option("--set", brief(setting)), f": longer than {MAX_LINE_CHARACTERS} characters")
            )
        config = _with_setting(config, key.strip(), text.strip())
    return config


def malformed_assignment_error(given: object) -> UsageError:
    """Return the error for a value of `--set` that is not a `KEY=VALUE` string."""
    return UsageError(
        Message(Option("--set"), f" takes KEY=VALUE, for example path.smoothness_s=1.5, not {brief(given)}")
    )


def _with_setting(config: Config, key: str, text: str) -> Config:
    """Apply one assignment. Its text is parsed as a TOML value; if the setting refuses that, it is used as a string."""
    value = parse_value(text)
    try:
        return updated(config, nested(key, value))
    except UsageError:
        if isinstance(value, str):
            raise
        with suppress(UsageError):  # a text that looks like a number, such as the encoder preset 8
            return updated(config, nested(key, text))
        raise


def nested(key: str, value: Any) -> dict[str, Any]:
    """Turn a dotted key and a value into the changes for `updated`: ("path.zoom", x) gives {"path": {"zoom": x}}.

    Raises UsageError if the key has too many components.
    """
    if key.count(".") >= MAX_DEPTH:
        raise UsageError(f"unknown setting {brief(key)}; names look like path.smoothness_s")
    for part in reversed(key.split(".")):
        value = {part: value}
    return typing.cast("dict[str, Any]", value)


def with_overwrite(config: Config) -> Config:
    """Return a copy of a config that may replace an existing output, as `--overwrite` does.

    Examples:
        >>> with_overwrite(Config()).encode.overwrite
        True
    """
    return replace(config, encode=replace(config.encode, overwrite=True))
