"""Command line options of the settings, generated from their descriptions; each command has those of its stages."""

from __future__ import annotations

import inspect
import re
import typing
from collections.abc import Callable, Collection, Iterable
from copy import copy
from dataclasses import dataclass, field
from enum import StrEnum
from functools import cache, partial, wraps
from pathlib import Path
from typing import Annotated, Any

import typer

from stabilize.cli.help import HelpAll, with_default
from stabilize.config import (
    PRESETS,
    Config,
    Entry,
    entries,
    load_config,
    nested,
    preset_values,
    schema_text,
    to_toml,
    updated,
    with_preset,
    with_settings,
)
from stabilize.errors import UsageError
from stabilize.settings.schema import checked, kinds
from stabilize.settings.toml import parse_value

MAX_INLINE_CHOICES = 3


def _option(kind: Any, names: str, text: str, **arguments: Any) -> Any:
    option = typer.Option(*names.split(), help=text, show_default=False, case_sensitive=False, **arguments)
    return Annotated[kind | None, option]


def _parameter_name(entry: Entry) -> str:
    return str(entry.extra["option"]).lstrip("-").replace("-", "_")


@cache
def options() -> dict[str, Entry]:
    """Parameter name -> setting, for every setting that has an option."""
    return {_parameter_name(entry): entry for entry in entries() if entry.extra["option"]}


@cache
def _annotations(defaults: tuple[str, ...]) -> dict[str, Any]:
    """Parameter name -> annotation, for a command that starts from these `KEY=VALUE` settings."""
    settings = entries(with_settings(Config(), defaults))
    return {_parameter_name(entry): _annotation(entry) for entry in settings if entry.extra["option"]}


def _annotation(entry: Entry) -> Any:
    """Annotation of a parameter for Typer: an enumeration, or text that is checked as a setting later."""
    extra = entry.extra
    names, text = f"{extra['option']} {extra['old_option']}", _help_text(entry)
    if typing.get_args(entry.hint)[0] is bool:
        return _option(bool, names, text)
    literal = next((k for k in kinds(entry.hint) if typing.get_origin(k) is typing.Literal), None)
    if literal is None:
        return _option(list[str] if extra["separator"] else str, names, text, metavar=extra["metavar"])
    values = typing.get_args(literal)
    has_parser = extra["suffix"] or extra["deprecated"]
    parser = partial(_name_or_file, values, extra["suffix"], extra["deprecated"]) if has_parser else None
    metavar = extra["metavar"] or ("|".join(values) if len(values) <= MAX_INLINE_CHOICES else "NAME")

    def complete(incomplete: str) -> list[str]:
        hidden = (*extra["names"], *extra["deprecated"])
        return [value for value in values if value.startswith(incomplete) and value not in hidden]

    return _option(_enumeration(values), names, text, parser=parser, metavar=metavar, autocompletion=complete)


def _help_text(entry: Entry) -> str:
    """Return the summary with a default value, then what only --help-all shows: the details, and each choice."""
    extra, default = entry.extra, entry.default_text
    has_value = entry.default is not None and entry.default is not False
    unset = f"Default: {default}." if entry.default is None and default != "none" else ""
    choices = (f"- {entry.shown(value)}: {meaning}" for value, meaning in extra["choices"].items())
    summary = with_default(extra["summary"], default) if has_value else extra["summary"]
    return "\n".join(filter(None, [summary, f"{extra['details']} {unset}".strip(), *choices]))


def _name_or_file(names: tuple[str, ...], suffix: str, hidden: tuple[str, ...], text: str) -> str:
    if text.lower() in names:
        return text.lower()
    if not (suffix and text.lower().endswith(suffix)):
        shown = ", ".join(repr(name) for name in names if name not in hidden)
        raise typer.BadParameter(f"{text!r} is not one of {shown}{f', or a FILE{suffix}' if suffix else ''}")
    return text


def _enumeration(values: Iterable[str]) -> Any:
    """An enumeration: Typer shows, checks and completes its values."""
    return StrEnum("Choice", {value: value for value in values})


def _presets_text() -> str:
    first, *others, last = PRESETS
    values = {name: ", ".join(preset_values(preset)) or "the defaults" for name, preset in PRESETS.items()}
    described = (f"- {name}: {preset.text} ({values[name]})" for name, preset in PRESETS.items())
    summary = f"{', '.join([f'{first} (default)', *others])} or {last}."
    return "\n".join([summary, "--config, other options and --set override a preset.", *described])


COMMON: dict[str, Any] = {
    "config": _option(Path, "--config", "Read settings from a TOML file.", metavar="FILE.toml"),
    "settings": _option(
        list[str],
        "--set",
        "Change a setting by name, such as path.smoothness_s=1.5. Repeatable. docs/settings.md lists all settings.",
        metavar="KEY=VALUE",
    ),
    "print_config": Annotated[bool, typer.Option("--print-config", help="Print all settings as TOML and exit.")],
    "print_schema": Annotated[bool, typer.Option("--print-schema", help="Print their JSON schema and exit.")],
    "help_all": HelpAll,
}
PRESET = _option(_enumeration(PRESETS), "--preset", _presets_text(), metavar="NAME")
TRIPOD = Annotated[bool, typer.Option("--tripod", help="Lock the camera in place, as if on a tripod.")]
FULL_FRAME = Annotated[
    bool,
    typer.Option(
        "--full-frame",
        help="Keep the full frame: do not crop, and fill the borders from neighbouring frames.\n"
        "The same as --border fill.",
    ),
]


@dataclass(frozen=True, slots=True)
class Choices:
    """Settings from the command line. Later ones override earlier ones: preset, file, options, --set."""

    preset: str | None = None
    """Name of a preset."""
    file: Path | None = None
    """TOML file of --config."""
    tripod: bool = False
    """Whether --tripod is given."""
    values: dict[str, Any] = field(default_factory=dict)
    """Values of the options that are given, by parameter name."""
    settings: tuple[str, ...] = ()
    """`KEY=VALUE` of each --set."""
    overwrite: bool = False
    """Whether --overwrite is given."""
    defaults: tuple[str, ...] = ()
    """`KEY=VALUE` that the command itself begins with."""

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
            if name in self.values and _section(entry.name) in sections
        ]
        unused += [f"--set {setting}" for setting in self.settings if _section(setting.strip()) in sections]
        unused += ["--tripod"] if self.tripod and "path" in sections else []
        if unused:
            raise UsageError(f"{unused[0]} has no effect here: {reason}")

    def resolve(self) -> Config:
        """Return the resulting settings. Raises UsageError for unknown settings and invalid values."""
        config = with_settings(Config(), self.defaults)
        config = config if self.preset is None else with_preset(config, self.preset)
        if self.file is not None:
            config = load_config(self.file, config)
        if self.tripod:
            config = with_preset(config, "tripod")
        for name, value in self.values.items():
            config = _with_option(config, options()[name], value)
        config = with_settings(config, self.settings)
        return updated(config, {"encode": {"overwrite": True}}) if self.overwrite else config


def _section(name: str) -> str:
    """The section of a setting."""
    return name.partition(".")[0]


def _with_option(config: Config, entry: Entry, text: str | bool | list[str]) -> Config:
    """Apply the value of an option; that of a flag is True. Raises UsageError with the name of the option."""
    option = entry.extra["option"]
    value: Any = entry.extra["separator"].join(text) if isinstance(text, list) else text
    if isinstance(text, str) and not any(str in (kind, *typing.get_args(kind)[:1]) for kind in kinds(entry.hint)):
        value = PARSERS.get(entry.name, _parse_value)(text)
    try:
        if isinstance(text, str) and not isinstance(value, dict) and not _is_auto_smoothness(entry, text):
            checked(value, entry.hint, option, typed=text)
        return typing.cast(Config, updated(config, nested(entry.name, value)))
    except UsageError as error:
        raise UsageError(_with_option_name(str(error), entry)) from error


def _is_auto_smoothness(entry: Entry, text: str) -> bool:
    return entry.name == "path.smoothness_s" and text.lower() == "auto"


def _with_option_name(message: str, entry: Entry) -> str:
    """Make an error begin with an option, instead of the name that the setting has in files and in Python."""
    option, (section, _, name) = entry.extra["option"], entry.name.rpartition(".")
    message = re.sub(rf"^{re.escape(entry.name)}\.", "", message)  # a part of it, such as one axis
    message = re.sub(rf"^({section}\.)?{name}\b", option, message)
    return message if message.startswith("--") else f"{option}: {message}"


def _full_frame(border: str | None) -> str:
    """The border of --full-frame. Raises UsageError where --border says otherwise."""
    if border not in (None, "fill"):
        raise UsageError(f"--full-frame means --border fill, so it cannot be combined with --border {border}")
    return "fill"


def _parse_value(text: str) -> Any:
    """A number, a word, or keyframes such as 0:1.5,10:2 (seconds:value)."""
    if ":" not in text:
        return parse_value(text)
    return [[parse_value(part) for part in pair.partition(":")[::2]] for pair in text.split(",")]


def _parse_axes(text: str) -> dict[str, Any]:
    """x=1,y=1,roll=0.5, or one number for all axes."""
    parts = [part.partition("=") for part in text.split(",")]
    if len(parts) == 1 and not parts[0][1]:
        return dict.fromkeys(("x", "y", "roll"), parse_value(text))
    return {axis.strip(): parse_value(value) for axis, _, value in parts}


def parse_clock(text: str) -> Any:
    """Seconds of 83.5, 1:23.5 or 0:01:23.5; any other text as it is, to be refused."""
    parts = text.split(":")
    try:
        return float(sum(float(part) * 60**power for power, part in enumerate(reversed(parts))))
    except ValueError:
        return text


def _parse_rate(text: str) -> Any:
    """A number, or a ratio such as 30000/1001, as FFmpeg writes rates."""
    try:
        frames, seconds = map(float, text.split("/"))
        return frames / seconds
    except (ValueError, ZeroDivisionError):
        return parse_value(text)


PARSERS: dict[str, Callable[[str], Any]] = {
    "decode.fps": _parse_rate,
    "render.fps": _parse_rate,
    "path.strength": _parse_axes,
    "part.start_s": parse_clock,
    "part.end_s": parse_clock,
}
"""Of settings that are written in a way of their own."""


def with_settings_options(
    *sections: str, defaults: tuple[str, ...] = (), hidden: Collection[str] = ()
) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Decorate a command: it gets the options of these sections of the config, and their values as `choices`.

    A section may also be the name of a single setting.
    `defaults` are `KEY=VALUE` of settings that are others for this command; its help does not show the options of those
    that are `hidden`.
    """
    names = [name for name, entry in options().items() if {_section(entry.name), entry.name} & {*sections}]

    def decorate(command: Callable[..., None]) -> Callable[..., None]:
        @wraps(command)
        def wrapper(**arguments: Any) -> None:
            values = {name: arguments.pop(name) for name in names}
            if arguments.pop("full_frame", False):
                values["border"] = _full_frame(values["border"])
            choices = Choices(
                preset=arguments.pop("preset"),
                file=arguments.pop("config"),
                tripod=arguments.pop("tripod", False),
                values={name: value for name, value in values.items() if value is not None},
                settings=tuple(arguments.pop("settings") or ()),
                overwrite=arguments.get("overwrite", False),
                defaults=defaults,
            )
            del arguments["help_all"]  # its callback has handled it
            print_config, print_schema = arguments.pop("print_config"), arguments.pop("print_schema")
            if print_config:
                _print(to_toml(choices.resolve()))
            elif print_schema:
                _print(schema_text())
            else:
                command(choices=choices, **arguments)

        parameters = [p for p in inspect.signature(command, eval_str=True).parameters.values() if p.name != "choices"]
        added = {"preset": PRESET} | ({"tripod": TRIPOD} if {"motion", "path"} & {*sections} else {})
        added |= {"full_frame": FULL_FRAME} if "path" in sections else {}
        added |= {name: _annotations(defaults)[name] for name in names} | COMMON
        unseen = {name for name in names if options()[name].name in hidden}
        unseen |= {"full_frame"} & {*added} if "border" in unseen else set()
        added |= {name: _hidden(added[name]) for name in unseen}
        wrapper.__signature__ = inspect.Signature([*parameters, *_parameters(added)])  # type: ignore[attr-defined]
        wrapper.__annotations__ = {}
        return wrapper

    return decorate


def _hidden(annotation: Any) -> Any:
    """The same option, without a place in the help."""
    kind, option = typing.get_args(annotation)
    shown = copy(option)
    shown.hidden = True
    return Annotated[kind, shown]


def _parameters(annotations: dict[str, Any]) -> list[inspect.Parameter]:
    kind = inspect.Parameter.KEYWORD_ONLY
    return [
        inspect.Parameter(name, kind, default=False if typing.get_args(a)[0] is bool else None, annotation=a)
        for name, a in annotations.items()
    ]


def _print(text: str) -> None:
    from localfiles.terminal import say

    for line in text.splitlines():
        say(line)
