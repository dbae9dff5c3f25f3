"""Command line options of the settings, generated from their descriptions; each command has those of its stages."""

import inspect
import typing
from collections.abc import Callable, Collection, Iterable
from copy import copy
from dataclasses import replace
from enum import StrEnum
from functools import cache, partial, wraps
from pathlib import Path
from typing import Annotated, Any

import typer

from stabilize.cli.help import HelpAll, with_default
from stabilize.settings.config import Config, entries
from stabilize.settings.config_file import to_toml
from stabilize.settings.entry import Entry
from stabilize.settings.options.choices import Choices as Choices  # noqa: PLC0414
from stabilize.settings.options.choices import keyword_of, options, section_of
from stabilize.settings.options.times import Clock
from stabilize.settings.overrides import with_settings
from stabilize.settings.presets import PRESETS, preset_values
from stabilize.settings.reference import schema_text
from stabilize.settings.schema import is_plugin_or_file, kinds
from stabilize.terminal.printing import say

MAX_INLINE_CHOICES = 3


def _option(kind: Any, names: str, text: str, **arguments: Any) -> Any:
    option = typer.Option(*names.split(), help=text, show_default=False, case_sensitive=False, **arguments)
    return Annotated[kind | None, option]


@cache
def _annotations(defaults: tuple[str, ...]) -> dict[str, Any]:
    """Parameter name -> annotation, for a command that starts from these `KEY=VALUE` settings."""
    settings = entries(with_settings(Config(), defaults))
    return {keyword_of(entry.extra["option"]): _annotation(entry) for entry in settings if entry.extra["option"]}


def _annotation(entry: Entry) -> Any:
    """Annotation of a parameter for Typer: an enumeration, or text that is checked as a setting later."""
    extra = entry.extra
    names, text = extra["option"], _help_text(entry)
    if typing.get_args(entry.hint)[0] is bool:
        return _option(bool, names, text)
    literal = next((k for k in kinds(entry.hint) if typing.get_origin(k) is typing.Literal), None)
    if literal is None:
        return _option(list[str] if extra["separator"] else str, names, text, metavar=extra["metavar"])
    values = typing.get_args(literal)
    needs_own_parser = any(extra[key] for key in ("plugins", "suffix", "deprecated", "aliases"))
    parser = partial(_parse_choice, values, entry) if needs_own_parser else None
    metavar = extra["metavar"] or ("|".join(values) if len(values) <= MAX_INLINE_CHOICES else "NAME")

    def complete(incomplete: str) -> list[str]:
        return [value for value in values if value.startswith(incomplete) and value not in extra["deprecated"]]

    return _option(_enumeration(values), names, text, parser=parser, metavar=metavar, autocompletion=complete)


def _help_text(entry: Entry) -> str:
    """Return the summary with a default value, then what only --help-all shows: the details, and each choice."""
    extra, default = entry.extra, entry.default_text
    has_value = entry.default is not None and entry.default is not False
    unset = f"Default: {default}." if entry.default is None and default != "none" else ""
    choices = (f"- {value}: {meaning}" for value, meaning in extra["choices"].items())
    summary = with_default(extra["summary"], default) if has_value else extra["summary"]
    return "\n".join(filter(None, [summary, f"{extra['details']} {unset}".strip(), *choices]))


def _parse_choice(names: tuple[str, ...], entry: Entry, text: str) -> str:
    """Accept a built-in name in any letter case, and a file or a plug-in if the setting allows it."""
    extra = entry.extra
    suffix, hidden, name = extra["suffix"], extra["deprecated"], extra["aliases"].get(text.lower(), text.lower())
    if name in names:
        return str(name)
    if is_plugin_or_file(text, entry.hint):
        return text
    accepted = [", ".join(repr(name) for name in names if name not in hidden)]
    if suffix:
        accepted.append(f"a file ({', '.join(suffix)})")
    if extra["plugins"]:
        accepted.append("a plug-in, whose name has a dot")
    raise typer.BadParameter(f"{text!r} is not one of {', or '.join(accepted)}")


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
        "Change a setting by name, such as path.smoothness_s=1.5. Repeatable. docs/reference/settings.md lists them.",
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
        help="Do not crop: fill the borders from nearby frames.\n"
        "The same as --border fill.",
    ),
]
DURATION = _option(str, "--duration", "Length to process, instead of --end.", metavar="TIME")
SHORTHANDS = ("preset", "tripod", "full_frame", "duration")  # options that are not one setting


def with_settings_options(
    *sections: str, defaults: tuple[str, ...] = (), hidden: Collection[str] = ()
) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Decorate a command: it gets the options of these sections of the config, and their values as `choices`.

    A section may also be the name of a single setting.
    `defaults` are `KEY=VALUE` of settings that are others for this command; its help does not show the options of those
    that are `hidden`.
    """
    names = [name for name, entry in options().items() if {section_of(entry.name), entry.name} & {*sections}]

    def decorate(command: Callable[..., None]) -> Callable[..., None]:
        @wraps(command)
        def wrapper(**arguments: Any) -> None:
            given = {name: arguments.pop(name) for name in (*names, *SHORTHANDS) if name in arguments}
            given |= {"set": arguments.pop("settings"), "overwrite": arguments.get("overwrite")}
            choices = Choices.of(given, arguments.pop("config"), defaults)
            choices = replace(choices, open_clock=partial(_open_clock, arguments))
            del arguments["help_all"]  # its callback has handled it
            print_config, print_schema = arguments.pop("print_config"), arguments.pop("print_schema")
            if print_config or print_schema:
                text = to_toml(choices.resolve()) if print_config else schema_text()
                for line in text.splitlines():
                    say(line)
            else:
                command(choices=choices, **arguments)

        parameters = [p for p in inspect.signature(command, eval_str=True).parameters.values() if p.name != "choices"]
        added = {"preset": PRESET} | ({"tripod": TRIPOD} if {"motion", "path"} & {*sections} else {})
        added |= {"full_frame": FULL_FRAME} if "path" in sections else {}
        added |= {"duration": DURATION} if "part" in sections else {}
        added |= {name: _annotations(defaults)[name] for name in names} | COMMON
        unseen = {name for name in names if options()[name].name in hidden}
        unseen |= {"full_frame"} & {*added} if "border" in unseen else set()
        added |= {name: _hidden(added[name]) for name in unseen}
        wrapper.__signature__ = inspect.Signature([*parameters, *_parameters(added)])  # type: ignore[attr-defined]
        wrapper.__annotations__ = {}
        return wrapper

    return decorate


def _open_clock(arguments: dict[str, Any], config: Config) -> Clock | None:
    """Return the clock of the input that the arguments of a command name."""
    from stabilize.cli.inputs import clock_of

    source = arguments.get("source") or arguments.get("video")
    return clock_of(arguments.get("sources") or ([Path(source)] if source else []), arguments.get("motion"), config)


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
