"""Apply the values of options to a `Config`, with the same rules and errors for a command and a Python call.

A *setting* is a field of `Config` with a dotted name, such as `path.max_crop`. Its *option* is spelled `--max-crop` on
the command line, and its *keyword* in Python is `max_crop`. An `Entry` describes a setting: `hint` is its annotated
type, and `extra` holds further properties, such as its option.
"""

import os
import typing
from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass, field
from functools import cache, partial
from numbers import Integral, Real
from pathlib import Path
from typing import Any

from stabilize.errors import UsageError
from stabilize.notes.messages import Message, Option
from stabilize.settings.config import Config, entries
from stabilize.settings.config_file import load_config
from stabilize.settings.entry import Entry
from stabilize.settings.options.times import (
    TIME_KEYWORDS,
    Clock,
    OpenClock,
    is_frame_time,
    seconds_from_start,
    seconds_of,
)
from stabilize.settings.overrides import malformed_assignment_error, nested, updated, with_overwrite, with_settings
from stabilize.settings.parsing import parse_option
from stabilize.settings.presets import with_preset
from stabilize.settings.schema import SettingError, checked
from stabilize.settings.strength import AxisStrength
from stabilize.settings.values import X26X_PRESETS, EncoderName

# FFmpeg users write `-preset veryfast` and `-codec h264_nvenc`, but here those values belong to other options.
# Each row maps the keyword that was given to the keyword that is meant, and the values for which that holds.
_REDIRECTED_VALUES = {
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
    """Return the description of every setting that has an option, by its keyword."""
    return {keyword_of(entry.extra["option"]): entry for entry in entries() if entry.extra["option"]}


def keyword_for_value(keyword: str, value: object) -> str:
    """Return the keyword that a value belongs to: encoder_preset for preset="veryfast", but usually the given one."""
    other, values = _REDIRECTED_VALUES.get(keyword, (keyword, ()))
    return other if isinstance(value, str) and value.lower() in values else keyword


@dataclass(frozen=True, slots=True)
class Choices:
    """The options that a user gave on a command line or as keywords, before they are applied to a `Config`.

    They are applied in this order, so that later ones override earlier ones: preset, file, --tripod, single
    options, --set, and finally --duration and --overwrite.
    """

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
    """`KEY=VALUE` for each setting whose default in this command differs from that of `Config`."""
    duration: str | float | None = None
    """Value of --duration."""
    open_clock: OpenClock = lambda _: None
    """For times that are frame numbers or timecodes."""

    @classmethod
    def of(cls, given: Mapping[str, Any], file: Path | None = None, defaults: tuple[str, ...] = ()) -> Choices:
        """Collect the options of a command or a call.

        Args:
            given: The value of each option, by keyword. None means that the option was not given.
            file: The TOML file of --config.
            defaults: The command's own defaults, as `KEY=VALUE` strings.

        Raises:
            UsageError: Two options contradict each other, or a switch or `set` has a value of the wrong type.
        """
        values = _redirect_values(given)
        # The options that do not stand for exactly one setting are taken out of `values`.
        tripod = _pop_switch(values, "tripod")
        full_frame = _pop_switch(values, "full_frame")
        overwrite = _pop_switch(values, "overwrite")
        if full_frame and (border := values.setdefault("border", "fill")) != "fill":
            meaning = Message(Option("--full-frame", True), " means ", Option("--border", "fill"))
            raise UsageError(Message(meaning, ", so it cannot be combined with ", Option("--border", str(border))))
        if "duration" in values and "end" in values:
            raise UsageError(
                Message(Option("--duration"), " and ", Option("--end"), " both set the end: remove one of them")
            )
        preset = str(values.pop("preset")) if "preset" in values else None
        duration = values.pop("duration", None)
        settings = _list_assignments(values.pop("set", ()))
        return cls(preset, file, tripod, values, settings, overwrite, defaults, duration)

    @property
    def named(self) -> frozenset[str]:
        """The dotted names of the settings that were set explicitly, by an option or --set, not by a preset or file."""
        assigned_names = (setting.partition("=")[0].strip() for setting in self.settings)
        return frozenset([*(options()[name].name for name in self.values), *assigned_names])

    def check_unused(self, *sections: str, reason: str) -> None:
        """Raise UsageError if an option or --set changes a setting that the command would ignore.

        Args:
            *sections: The sections of `Config` that the command ignores, such as "path".
            reason: Why it ignores them, for the error message.
        """
        unused = [
            Option(entry.extra["option"])
            for name, entry in options().items()
            if name in self.values and section_of(entry.name) in sections
        ]
        unused += [Option("--set", setting) for setting in self.settings if section_of(setting.strip()) in sections]
        unused += [Option("--tripod", True)] if self.tripod and "path" in sections else []
        if unused:
            raise UsageError(Message(unused[0], " has no effect here: ", reason))

    def resolve(self) -> Config:
        """Apply the options to the command's defaults. Raises UsageError for unknown settings and invalid values."""
        return self.applied_to(with_settings(Config(), self.defaults))

    def applied_to(self, config: Config) -> Config:
        """Return a copy of a config with the options applied. Raises the same errors as `resolve`."""
        config = config if self.preset is None else with_preset(config, self.preset)
        if self.file is not None:
            config = load_config(self.file, config)
        if self.tripod:
            config = with_preset(config, "tripod")
        for name, value in self.values.items():
            config = config if name in TIME_KEYWORDS else _with_option(config, options()[name], value)
        clock = cache(partial(self.open_clock, config))  # the settings have the frame rate of an image sequence
        for name in filter(self.values.__contains__, TIME_KEYWORDS):
            config = _with_option(config, options()[name], _in_seconds(name, self.values[name], config, clock))
        config = with_settings(config, self.settings)
        config = config if self.duration is None else _with_duration(config, self.duration, clock)
        return with_overwrite(config) if self.overwrite else config


def section_of(name: str) -> str:
    """Return the section of a dotted setting name: "path" for "path.max_crop"."""
    return name.partition(".")[0]


def _redirect_values(given: Mapping[str, Any]) -> dict[str, Any]:
    """Return the values that are not None, each under the keyword that it belongs to (see `keyword_for_value`)."""
    values = {}
    for keyword, value in given.items():
        intended = keyword_for_value(keyword, value)
        if intended != keyword and given.get(intended) is not None:
            option = Option(option_of(keyword), value)
            raise UsageError(Message(option, " sets ", Option(option_of(intended)), ", which is given too"))
        if value is not None:
            values[intended] = value
    return values


def _pop_switch(values: dict[str, Any], keyword: str) -> bool:
    """Remove a boolean option from `values`, and return whether it is on. Raises UsageError for another type."""
    return bool(checked(values.pop(keyword, False), bool, option_of(keyword)))


def _list_assignments(given: object) -> tuple[str, ...]:
    """Return the `KEY=VALUE` strings of the option `set`, which takes one or several. Raises UsageError otherwise."""
    assignments = [given] if isinstance(given, str) else given
    if not isinstance(assignments, list | tuple) or not all(isinstance(item, str) for item in assignments):
        raise malformed_assignment_error(given)
    return tuple(assignments)


def _with_option(config: Config, entry: Entry, given: Any) -> Config:
    """Return a copy of a config in which one setting has the value that was given for its option.

    `given` is text as on the command line, or a Python value. Raises UsageError, with the name of the option.
    """
    given = _to_builtin_types(given)
    text = given if isinstance(given, str) else None
    separator = entry.extra["separator"]  # a repeatable option stores all its values in one string
    if separator and getattr(given, "ndim", 0):
        raise SettingError(
            Message(
                Option(entry.extra["option"]),
                ": an array of masks cannot be stored in the settings or used for live video; pass it to "
                "stabilize_video, stabilize_array, stabilize_frames or analyse, or save it as images",
            )
        )
    if separator and isinstance(given, list) and all(isinstance(part, str) for part in given):
        given = separator.join(given)
    value = given if text is None else parse_option(entry, text)
    if isinstance(entry.default, AxisStrength) and not isinstance(value, dict):
        value = dict.fromkeys(asdict(entry.default), value)  # a single strength applies to every axis
    try:
        if not isinstance(value, dict) and not _is_auto_smoothness(entry, text or ""):
            # `updated` validates the value too, but this error quotes it as the user typed it.
            checked(value, entry.hint, entry.extra["option"], typed=text)
        return updated(config, nested(entry.name, value))
    except UsageError as error:
        raise SettingError(_start_with_option(Message(error), entry)) from error


def _to_builtin_types(value: Any) -> Any:
    """Return a Python caller's value in built-in types: paths as text, and NumPy's numbers or fractions as numbers."""
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    if isinstance(value, list | tuple):
        return [_to_builtin_types(part) for part in value]
    if isinstance(value, AxisStrength):
        return asdict(value)
    if isinstance(value, Real) and not isinstance(value, bool):
        return int(value) if isinstance(value, Integral) else float(value)
    return value


def _in_seconds(keyword: str, given: Any, config: Config, clock: Callable[[], Clock | None]) -> Any:
    """Return the value of one of `TIME_KEYWORDS` with its time in seconds. Raises UsageError."""
    option, start_s = option_of(keyword), config.part.start_s
    if keyword == "subject" and is_frame_time(given):
        place, _, text = given.rpartition("@")
        return f"{place}@{seconds_from_start(option, text, clock, start_s):.6f}"
    if keyword == "lock_at" and is_frame_time(given):
        return seconds_from_start(option, given, clock, start_s)
    return seconds_of(option, given, clock) if isinstance(given, str) and keyword != "subject" else given


def _with_duration(config: Config, given: str | float, clock: Callable[[], Clock | None]) -> Config:
    """Return a copy of a config whose time range (`part`) ends the given duration after its start."""
    end, start_s, text = options()["end"], config.part.start_s, given if isinstance(given, str) else None
    length_s = _to_builtin_types(given) if text is None else seconds_of("--duration", text, clock, start_s)
    return _with_option(config, end, start_s + checked(length_s, end.hint, "--duration", typed=text))


def _is_auto_smoothness(entry: Entry, text: str) -> bool:
    """Return whether this is `--smoothness auto`. That is no value of the setting: it turns on `auto_smoothness`."""
    return entry.name == "path.smoothness_s" and text.lower() == "auto"


def _start_with_option(message: Message, entry: Entry) -> Message:
    """Make the message about a setting start with the option that the user gave, instead of the setting's name."""
    option = Option(entry.extra["option"])
    subject, *rest = message.parts
    if not isinstance(subject, Option):
        return Message(option, ": ", message)
    if subject.flag.startswith("--"):
        return message
    field_name = entry.name.rpartition(".")[2]
    if subject.flag in (entry.name, field_name):
        return Message(option, *rest)
    component = subject.removeprefix(f"{entry.name}.")  # such as the axis "x" of "path.strength.x"
    return Message(option, f": {component}", *rest)
