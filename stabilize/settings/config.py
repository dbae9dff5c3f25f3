"""All settings of a run: one frozen dataclass per stage, TOML, presets, the tables of docs/settings.md, JSON schema.

Everything is generated from the descriptions in `stabilize.settings`.
"""

from __future__ import annotations

import difflib
import json
import typing
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, fields, is_dataclass, replace
from itertools import groupby
from pathlib import Path
from typing import Any

import msgspec

from stabilize.errors import UsageError
from stabilize.settings import (
    DecodeConfig,
    EncodeConfig,
    FuseConfig,
    GyroConfig,
    MotionConfig,
    PartConfig,
    PathConfig,
    RenderConfig,
)
from stabilize.settings.entry import Entry as Entry  # noqa: PLC0414
from stabilize.settings.schema import KEY_FRAMES_TEXT, Settings, brief, checked, hints, is_described, requirement
from stabilize.settings.toml import MAX_LINE_CHARACTERS, parse_toml, parse_value
from stabilize.settings.toml import toml_value as toml_value  # noqa: PLC0414
from stabilize_aliases.old_names import name_today, positional_fields, takes_old_names
from stabilize_system import ReadError, read_text

MAX_TOML_BYTES = 1 << 20
MAX_NAME_CHARACTERS = 40  # a longer unknown name is not a typo of a setting, and is not compared with them
MAX_DEPTH = 8  # nested tables; the settings themselves need three


@positional_fields("motion gyro fuse path render encode part decode")
@takes_old_names
@dataclass(frozen=True, slots=True, kw_only=True)
class Config:
    """All settings of a run, in one immutable section per stage. The defaults suit a handheld clip.

    Build one directly, or derive one with `with_preset`, `with_settings` or `load_config`. `docs/settings.md`
    describes every setting.

    Attributes:
        motion: Motion estimation.
        gyro: The gyroscope log and the lens.
        fuse: Correction of rolling shutter and other wobble.
        path: Smoothness, crop limit, borders and framing.
        render: Output size, speed and frame interpolation.
        encode: Codec, quality and bit rate.
        part: The time range to process.
        decode: Deinterlacing, stereo layout and black bars.

    Examples:
        >>> Config(path=PathConfig(max_crop=0.1), encode=EncodeConfig(crf=20)).path.max_crop
        0.1
    """

    motion: MotionConfig = field(default_factory=MotionConfig)
    gyro: GyroConfig = field(default_factory=GyroConfig)
    fuse: FuseConfig = field(default_factory=FuseConfig)
    path: PathConfig = field(default_factory=PathConfig)
    render: RenderConfig = field(default_factory=RenderConfig)
    encode: EncodeConfig = field(default_factory=EncodeConfig)
    part: PartConfig = field(default_factory=PartConfig)
    decode: DecodeConfig = field(default_factory=DecodeConfig)

    @property
    def effective_decode(self) -> DecodeConfig:
        """The decode settings, without bar detection if a lens profile is given: that describes the whole frame."""
        detects = self.gyro.lens is not None and self.decode.active_area == "auto"
        return replace(self.decode, active_area="off") if detects else self.decode

    @property
    def held_path(self) -> PathConfig:
        """The path settings in effect: with `motion.subject`, "auto" stabilises on that subject alone."""
        is_pointed_at = self.motion.subject is not None and self.path.steady == "auto"
        return replace(self.path, steady="subject") if is_pointed_at else self.path


@dataclass(frozen=True, slots=True)
class Preset:
    """A named set of settings for one kind of footage."""

    text: str
    """The footage that it suits."""
    changes: Mapping[str, Mapping[str, Any]]
    """Section -> setting -> value."""


_FIXED_TIME = {"smoothness_s": 1.5, "auto_smoothness": False}
# Chosen on clips of each kind: see docs/decisions.md.
PRESETS: dict[str, Preset] = {
    "handheld": Preset("a handheld phone or camera", {}),
    "walk": Preset("walking; a fixed smoothing time, with more crop", {"path": _FIXED_TIME | {"max_crop": 0.25}}),
    "action": Preset("strong shake and fast motion; the largest crop", {"path": _FIXED_TIME | {"max_crop": 0.3}}),
    "drone": Preset(
        "aerial views; the smallest crop, with constant zoom", {"path": {"max_crop": 0.09, "zoom": "static"}}
    ),
    "tripod": Preset("a camera that should not move at all", {"path": {"tripod": True}, "motion": {"reference": True}}),
}


def entries(config: Any = None, prefix: str = "") -> Iterator[Entry]:
    """Yield every setting of a config, a section, or the defaults. Sub-tables come last, as TOML requires."""
    config = Config() if config is None else config
    for f in sorted(fields(config), key=lambda f: is_dataclass(getattr(config, f.name))):
        value, name = getattr(config, f.name), f"{prefix}{f.name}"
        hint = hints(type(config))[f.name]
        if is_described(hint):
            yield Entry(name, hint, value)
        if is_dataclass(value):
            yield from entries(value, f"{name}.")


def updated(config: Any, changes: Mapping[str, Any], where: str = "") -> Any:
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
    known = hints(type(config))
    settings = [name for name, hint in known.items() if is_dataclass(hint) or is_described(hint)]
    values: dict[str, Any] = {}
    changes = config.with_implied(changes) if isinstance(config, Settings) else changes
    for given, value in changes.items():
        name = f"{where}.{given}" if where else given
        key = given if given in settings else name_today(type(config), given, f"the setting {name}")
        if key is None:
            raise UsageError(_unknown(name, settings))
        current = values.get(key, getattr(config, key))  # a table may be given by its old name and by today's
        if is_dataclass(current) != isinstance(value, Mapping):
            raise UsageError(f"{name} is {_table_text(name, current)}")
        if is_dataclass(current):
            values[key] = updated(current, value, name)
            continue
        values[key] = checked(value, known[key], name)
    return replace(config, **values)


def _table_text(name: str, current: Any) -> str:
    if not is_dataclass(current):
        return "a single setting, not a table of them"
    parts = [f"{name}.{part.name}" for part in fields(current)]
    return f"a table of settings; set one of them: {', '.join(parts)}"


def _unknown(name: str, known: list[str]) -> str:
    similar = _similar_setting(name)
    hint = f"; did you mean {similar}?" if similar else ";"
    return f"unknown setting {brief(name)}{hint} available here: {', '.join(known)}"


def _similar_setting(name: str) -> str:
    """The setting with the most similar name, in this table or another; "" if there is none."""
    if len(name) > MAX_NAME_CHARACTERS:
        return ""
    names = [*(f.name for f in fields(Config)), *(entry.name for entry in entries())]
    full_names = {known.rpartition(".")[2]: known for known in names}
    by_full_name = difflib.get_close_matches(name, names, n=1, cutoff=0.75)
    by_last_part = difflib.get_close_matches(name.rpartition(".")[2], full_names, n=1, cutoff=0.75)
    return by_full_name[0] if by_full_name else full_names[by_last_part[0]] if by_last_part else ""


def load_config(path: str | Path, base: Config | None = None) -> Config:
    """Read settings from a TOML file, as `--config` does.

    Args:
        path: The file. It needs only the settings that it changes.
        base: The settings to start from; None for the defaults.

    Returns:
        A copy of `base` with the file's settings.

    Raises:
        UsageError: If the file cannot be read or is not TOML, or a setting is unknown or invalid.

    Examples:
        ```python
        config = load_config("settings.toml", with_preset(Config(), "walk"))
        ```
    """
    try:
        changes = parse_toml(read_text(path, MAX_TOML_BYTES, "settings file"))
    except ReadError as error:
        raise UsageError(str(error)) from error
    except ValueError as error:
        raise UsageError(f"{path}: not valid TOML ({error})") from error
    return typing.cast(Config, updated(base or Config(), changes))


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
            raise UsageError(f"--set takes KEY=VALUE, for example path.smoothness_s=1.5, not {brief(setting)}")
        if len(setting) > MAX_LINE_CHARACTERS:
            raise UsageError(f"--set {brief(setting)}: longer than {MAX_LINE_CHARACTERS} characters")
        config = _with_setting(config, key.strip(), text.strip())
    return config


def _with_setting(config: Config, key: str, text: str) -> Config:
    value = parse_value(text)
    try:
        return typing.cast(Config, updated(config, nested(key, value)))
    except UsageError:
        if isinstance(value, str):
            raise
        with suppress(UsageError):  # a text that looks like a number, such as the encoder preset 8
            return typing.cast(Config, updated(config, nested(key, text)))
        raise


def nested(key: str, value: Any) -> dict[str, Any]:
    """Nest a value under a dotted key, for `updated`. Raises UsageError if the key has too many parts."""
    if key.count(".") >= MAX_DEPTH:
        raise UsageError(f"unknown setting {brief(key)}; names look like path.smoothness_s")
    for part in reversed(key.split(".")):
        value = {part: value}
    return typing.cast("dict[str, Any]", value)


def with_preset(config: Config, name: str) -> Config:
    """Return a copy of a config with the settings of a preset, as `--preset` does.

    Args:
        config: The settings to start from. Those that the preset does not name are kept.
        name: A key of `PRESETS`: "handheld", "walk", "action", "drone" or "tripod".

    Returns:
        The changed settings.

    Raises:
        UsageError: If there is no such preset.

    Examples:
        >>> with_preset(Config(), "walk").path.max_crop
        0.25
    """
    if name.lower() not in PRESETS:
        raise UsageError(f"unknown preset {brief(name)}; available: {', '.join(PRESETS)}")
    return typing.cast(Config, updated(config, PRESETS[name.lower()].changes))


def with_overwrite(config: Config) -> Config:
    """Return a copy of a config that may replace an existing output, as `--overwrite` does.

    Examples:
        >>> with_overwrite(Config()).encode.overwrite
        True
    """
    return replace(config, encode=replace(config.encode, overwrite=True))


def to_toml(config: Config | Settings, prefix: str = "") -> str:
    """Format settings as TOML, as `--print-config` does. `load_config` reads the result back.

    Args:
        config: A `Config`, or one section such as `config.path`, which gives the body of its table.
        prefix: For a section, the name of its table.

    Returns:
        Every setting on a line of its own. Settings that are None become comments.

    Examples:
        >>> "max_crop = 0.2" in to_toml(Config())
        True
    """
    lines = []
    for entry in entries(config, f"{prefix}." if prefix else ""):
        table, _, name = entry.name.rpartition(".")
        if is_dataclass(entry.default):
            continue
        if table != prefix and f"[{table}]" not in lines:
            lines += ["", f"[{table}]"]
        if entry.default is None:
            lines.append(f"# {name} is not set: {entry.extra['none']}")
        else:
            shown = entry.shown(entry.default)
            lines.append(f"{name} = {toml_value(entry.default)}" + (f"  # {shown}" if shown != entry.default else ""))
    return "\n".join(lines).strip() + "\n"


def json_schema() -> dict[str, Any]:
    """Return the JSON schema of `Config`, with the type, range, default, unit and description of every setting.

    Examples:
        >>> json_schema()["$defs"]["PathConfig"]["properties"]["max_crop"]["default"]
        0.2
    """
    return msgspec.json.schema(Config)


def settings_table() -> str:
    """Return all settings as Markdown, with a heading and a table for each section."""
    lines = []
    for section, members in groupby(entries(), lambda entry: entry.name.partition(".")[0]):
        lines += ["", f"## {section}", "", "| Setting | Option | Description | Values | Default |", "| --- " * 5 + "|"]
        for entry in members:
            option = f"`{entry.extra['option']}`" if entry.extra["option"] else ""
            is_listed = entry.extra["choices"] or is_dataclass(entry.default)
            values = "" if is_listed else requirement(entry.hint).replace(KEY_FRAMES_TEXT, "keyframes")
            values = values.removesuffix(" without control characters")
            lines.append(f"| `{entry.name}` | {option} | {entry.text} | {values} | {entry.default_text} |")
    return "\n".join(lines[1:]) + "\n"


def presets_table() -> str:
    """Return all presets as a Markdown table."""
    lines = ["| Preset | Suits | Settings |", "| --- | --- | --- |"]
    for name, preset in PRESETS.items():
        lines.append(f"| `{name}` | {preset.text} | {', '.join(preset_values(preset)) or 'the defaults'} |")
    return "\n".join(lines) + "\n"


def preset_values(preset: Preset) -> list[str]:
    """Return the settings of a preset as `KEY=VALUE` strings, such as path.max_crop=0.25."""
    return [
        f"{section}.{name}={toml_value(value)}"
        for section, values in preset.changes.items()
        for name, value in values.items()
    ]


def schema_text() -> str:
    """Return `json_schema` as JSON text, as `--print-schema` prints it."""
    return json.dumps(json_schema(), indent=1) + "\n"


PAGE = """# Settings

Set any setting by name with `--set path.smoothness_s=1.5`, in a TOML file for `--config`, or in Python. Most also have
an option. Later sources override earlier ones: defaults, `--preset`, `--config`, options, `--set`.
`stabilize run --print-config` prints the result as TOML. Choices, such as `high`, are case-insensitive.

Keyframes vary a setting over time. Write them as `--smoothness 0:1,10:2.5` or, in TOML, as
`smoothness_s = [[0, 1], [10, 2.5]]`. Times are seconds since the first processed frame. Values are interpolated
linearly, except that `render.speed` eases in and out.

<!-- Generated by `make settings`. -->

{settings}
## Presets

{presets}"""


def settings_page() -> str:
    """Return the text of docs/settings.md."""
    return PAGE.format(settings=settings_table(), presets=presets_table())
