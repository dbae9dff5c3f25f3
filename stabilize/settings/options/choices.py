"""Turn the values of options into a `Config`, with the same rules and errors for a command and a Python call."""

from __future__ import annotations

import os
import re
import typing
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from functools import cache
from numbers import Integral, Real
from pathlib import Path
from typing import Any

from stabilize.errors import UsageError
from stabilize.settings.config import Config, Entry, entries, load_config, nested, updated, with_preset, with_settings
from stabilize.settings.parsing import parse_clock, parse_option
from stabilize.settings.path import AxisStrength
from stabilize.settings.schema import SettingError, brief, checked
from stabilize.settings.values import X26X_PRESETS, EncoderName

# FFmpeg's -preset and -codec also take values that have options of their own here.
_OTHER_OPTIONS = {
    "preset": ("encoder_preset", X26X_PRESETS),
    "codec": ("encoder", tuple(name for name in typing.get_args(EncoderName) if "_" in name)),
}


def keyword_of(option: str) -> str:
    """Return the Python name of an option: max_crop for --max-crop."""
    return option.lstrip("-").replace("-", "_")


def option_of(keyword: str) -> str:
    """Return the option of a Python name: --max-crop for max_crop."""
    return f"--{keyword.replace('_', '-')}"


@cache
def options() -> dict[str, Entry]:
    """Keyword -> setting, for every setting that has an option."""
    return {keyword_of(entry.extra["option"]): entry for entry in entries() if entry.extra["option"]}


def keyword_for_value(keyword: str, value: object) -> str:
    """Return the keyword that a value belongs to: encoder_preset for preset="veryfast", but usually the given one."""
    other, values = _OTHER_OPTIONS.get(keyword, (keyword, ()))
    return other if isinstance(value, str) and value.lower() in values else keyword


@dataclass(frozen=True, slots=True)
class Choices:
    """Settings from a command line or from keywords. Later ones override earlier ones: preset, file, options, --set."""

    preset: str | None = None
    """Name of a preset."""
    file: Path | None = None
    """TOML file of --config."""
    tripod: bool = False
    """Whether --tripod is given."""
    values: dict[str, Any] = field(default_factory=dict)
    """Values of the options that are given, by keyword."""
    settings: tuple[str, ...] = ()
    """`KEY=VALUE` of each --set."""
    overwrite: bool = False
    """Whether --overwrite is given."""
    defaults: tuple[str, ...] = ()
    """`KEY=VALUE` that the command itself begins with."""
    duration: str | float | None = None
    """Value of --duration."""

    @classmethod
    def of(cls, given: Mapping[str, Any], file: Path | None = None, defaults: tuple[str, ...] = ()) -> Choices:
        """Sort the values of options, by keyword; None is not given. Raises UsageError if two contradict each other."""
        values: dict[str, Any] = {}
        for keyword, value in given.items():
            meant = keyword_for_value(keyword, value)
            if meant != keyword and given.get(meant) is not None:
                raise UsageError(f"{option_of(keyword)} {value} sets {option_of(meant)}, which is given too")
            values |= {} if value is None else {meant: value}
        tripod, full_frame, overwrite = (
            checked(values.pop(flag, False), bool, option_of(flag)) for flag in ("tripod", "full_frame", "overwrite")
        )
        if full_frame and (border := values.setdefault("border", "fill")) != "fill":
            raise UsageError(f"--full-frame means --border fill, so it cannot be combined with --border {border}")
        if "duration" in values and "end" in values:
            raise UsageError("--duration and --end both set the end: remove one of them")
        preset, settings, duration = values.pop("preset", None), values.pop("set", ()), values.pop("duration", None)
        settings = [settings] if isinstance(settings, str) else settings
        if not isinstance(settings, list | tuple) or not all(isinstance(one, str) for one in settings):
            raise UsageError(f"--set takes KEY=VALUE, for example path.smoothness_s=1.5, not {brief(settings)}")
        preset = None if preset is None else str(preset)
        return cls(preset, file, tripod, values, tuple(settings), overwrite, defaults, duration)

    @property
    def named(self) -> frozenset[str]:
        """Names of the settings that the command line itself names."""
        written = (setting.partition("=")[0].strip() for setting in self.settings)
        return frozenset([*(options()[name].name for name in self.values), *written])

    def check_unused(self, *sections: str, reason: str) -> None:
        """Raise UsageError if an option or --set changes a setting of these sections, which have no effect."""
        unused = [
            entry.extra["option"]
            for name, entry in options().items()
            if name in self.values and section_of(entry.name) in sections
        ]
        unused += [f"--set {setting}" for setting in self.settings if section_of(setting.strip()) in sections]
        unused += ["--tripod"] if self.tripod and "path" in sections else []
        if unused:
            raise UsageError(f"{unused[0]} has no effect here: {reason}")

    def resolve(self) -> Config:
        """Return the resulting settings. Raises UsageError for unknown settings and invalid values."""
        return self.applied_to(with_settings(Config(), self.defaults))

    def applied_to(self, config: Config) -> Config:
        """Return a copy of a config with these choices. Raises like `resolve`."""
        config = config if self.preset is None else with_preset(config, self.preset)
        if self.file is not None:
            config = load_config(self.file, config)
        if self.tripod:
            config = with_preset(config, "tripod")
        for name, value in self.values.items():
            config = _with_option(config, options()[name], value)
        config = with_settings(config, self.settings)
        config = config if self.duration is None else _with_duration(config, self.duration)
        return updated(config, {"encode": {"overwrite": True}}) if self.overwrite else config


def section_of(name: str) -> str:
    """Return the section of a dotted setting name."""
    return name.partition(".")[0]


def _with_option(config: Config, entry: Entry, given: Any) -> Config:
    """Apply the value of an option; that of a flag is True. Raises UsageError with the name of the option."""
    given = _plain(given)
    text = given if isinstance(given, str) else None
    if entry.extra["separator"] and isinstance(given, list) and all(isinstance(part, str) for part in given):
        given = entry.extra["separator"].join(given)
    value = given if text is None else parse_option(entry, text)
    if isinstance(entry.default, AxisStrength) and not isinstance(value, dict):
        value = dict.fromkeys(asdict(entry.default), value)
    try:
        if not isinstance(value, dict) and not _is_auto_smoothness(entry, text or ""):
            checked(value, entry.hint, entry.extra["option"], typed=text)
        return typing.cast(Config, updated(config, nested(entry.name, value)))
    except UsageError as error:
        raise SettingError(_with_option_name(str(error), entry)) from error


def _plain(value: Any) -> Any:
    """Return a Python caller's value in built-in types: paths as text, and NumPy's numbers or fractions as numbers."""
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    if isinstance(value, list | tuple):
        return [_plain(part) for part in value]
    if isinstance(value, AxisStrength):
        return asdict(value)
    if isinstance(value, Real) and not isinstance(value, bool):
        return int(value) if isinstance(value, Integral) else float(value)
    return value


def _with_duration(config: Config, given: str | float) -> Config:
    """Set the end of the part, counted from its start."""
    value = parse_clock(given) if isinstance(given, str) else _plain(given)
    duration_s = checked(value, options()["end"].hint, "--duration", typed=given if isinstance(given, str) else None)
    return _with_option(config, options()["end"], config.part.start_s + duration_s)


def _is_auto_smoothness(entry: Entry, text: str) -> bool:
    return entry.name == "path.smoothness_s" and text.lower() == "auto"


def _with_option_name(message: str, entry: Entry) -> str:
    """Make an error begin with an option, instead of the name that the setting has in files and in Python."""
    option, (section, _, name) = entry.extra["option"], entry.name.rpartition(".")
    message = re.sub(rf"^{re.escape(entry.name)}\.", "", message)  # a part of it, such as one axis
    message = re.sub(rf"^({section}\.)?{name}\b", option, message)
    return message if message.startswith("--") else f"{option}: {message}"
