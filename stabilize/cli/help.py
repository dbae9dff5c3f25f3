"""Render the help of every command as compact plain text.

`-h` shows the everyday options, each with the first line of its help. `--help-all` shows all options in full. Of an
option's long names only the first is shown and completed: the others are further spellings.
"""

from __future__ import annotations

import re
import shutil
import textwrap
from collections.abc import Iterable, Iterator
from inspect import cleandoc
from typing import Annotated, Any

import typer

from stabilize.cli.argument_warnings import argument_warnings, takes_value
from stabilize.cli.pages import COMMANDS, OPTION_GROUPS
from stabilize.cli.verbose_commands import VerboseCommand, VerboseGroup
from stabilize.terminal.printing import print_note

HELP_NAMES = {"help_option_names": ["-h", "--help"]}
HELP_ALL = "--help-all"
WIDTH_MIN, WIDTH_MAX = 60, 120
LABEL_WIDTH_MAX = 23  # a longer label gets a line of its own
OWN_GROUP = "Options"
_METAVARS = {"int": "N", "float": "NUMBER", "path": "PATH", "file": "FILE"}
_TYPER_TEXTS = {
    "--install-completion": "Install tab completion for the current shell.",
    "--show-completion": "Print the completion script for the current shell.",
}

Row = tuple[str, str]


def examples(*lines: str) -> str:
    """Return the epilog of a command that lists example command lines."""
    return "\n".join(["Examples:", *(f"  {line}" for line in lines)])


def _print_full_help(context: typer.Context, requested: bool) -> None:
    if requested and not context.resilient_parsing:
        typer.echo(help_page(context, full=True))
        raise typer.Exit()


HelpAll = Annotated[
    bool, typer.Option(HELP_ALL, callback=_print_full_help, is_eager=True, help="Show all options in full and exit.")
]


def help_page(context: Any, *, full: bool) -> str:
    """Return the help of a context's command. A command without `--help-all` always shows everything."""
    command = context.command
    width = min(max(shutil.get_terminal_size().columns, WIDTH_MIN), WIDTH_MAX) - 1
    parameters = [one for one in command.get_params(context) if not one.hidden]
    arguments = [one for one in parameters if one.param_type_name == "argument"]
    options = [one for one in parameters if one.param_type_name == "option"]
    is_large = any(HELP_ALL in one.opts for one in options)
    is_short = is_large and not full
    sections = {"Arguments": [(_argument_name(one), _text(one, is_short)) for one in arguments], **_commands(context)}
    for title, members in _grouped(options, is_large).items():
        is_whole = not is_short or title == OWN_GROUP
        shown = [one for one in members if is_whole or _long_name(one) in COMMANDS[command.name].everyday.split()]
        sections[title] = [(_label(one, context), _text(one, is_short)) for one in shown]
    sections = {title: rows for title, rows in sections.items() if rows}
    labels = [len(label) for rows in sections.values() for label, _ in rows]
    column = max(length for length in labels if length <= LABEL_WIDTH_MAX) + 4
    # A large command needs its input, although the parser does not, for the sake of --print-config.
    names = [_argument_name(one) if one.required or is_large else f"[{_argument_name(one)}]" for one in arguments]
    names += ["COMMAND ..."] if hasattr(command, "list_commands") else []
    parts = [
        " ".join([f"Usage: {context.command_path} [OPTIONS]", *names]),
        _paragraphs(command.help or "", width),
        *("\n".join([f"{title}:", *_table(rows, column, width)]) for title, rows in sections.items()),
        _paragraphs(command.epilog or "", width),
        f"All options: {context.command_path} {HELP_ALL}" if is_short else "",
    ]
    return "\n\n".join(filter(None, parts))


def shown_names(option: Any) -> list[str]:
    """Return the names of an option without its aliases: short names, the first long name, and its negation."""
    long_names = [name for name in option.opts if name.startswith("--")]
    return [*(name for name in option.opts if name not in long_names), *long_names[:1], *option.secondary_opts[:1]]


def _long_name(option: Any) -> str:
    return str(next((name for name in option.opts if name.startswith("--")), option.opts[0]))


def _grouped(options: list[Any], is_large: bool) -> dict[str, list[Any]]:
    """Sort options into `OPTION_GROUPS`. The command's own options, which are in none of them, come first."""
    remaining = {_long_name(one): one for one in options}
    shared = {
        title: [remaining.pop(name) for name in names.split() if name in remaining]
        for title, names in (OPTION_GROUPS.items() if is_large else ())
    }
    return {OWN_GROUP: list(remaining.values())} | shared


def _commands(context: Any) -> dict[str, list[Row]]:
    group = context.command
    sections: dict[str, list[Row]] = {}
    for name in group.list_commands(context) if hasattr(group, "list_commands") else ():
        command = group.get_command(context, name)
        page = COMMANDS.get(name) if context.parent is None else None
        if not command.hidden:
            summary = " ".join(cleandoc(command.help or "").partition("\n\n")[0].split())
            label = ", ".join([name, *page.aliases]) if page else name
            sections.setdefault(page.group if page else "Commands", []).append((label, summary))
    return sections


def _argument_name(argument: Any) -> str:
    return str(argument.metavar or argument.name.upper() + "..." * (argument.nargs != 1))


def _label(option: Any, context: Any) -> str:
    names = ", ".join(shown_names(option))
    if not takes_value(option):
        return names
    if option.metavar:
        return f"{names} {option.metavar}"
    kind = option.get_help_record(context)[0].rpartition(option.opts[-1])[2]  # such as `<int range>` or `<a|b>`
    if choices := re.search(r"[\w.-]+(\|[\w.-]+)+", kind):
        return f"{names} {choices[0]}"
    return f"{names} {next((shown for word, shown in _METAVARS.items() if word in kind.lower()), 'TEXT')}"


def _text(parameter: Any, is_short: bool) -> str:
    summary, _, details = (_TYPER_TEXTS.get(parameter.opts[0]) or parameter.help or "").partition("\n")
    default = parameter.default
    if isinstance(default, bool):
        default = (parameter.opts if default else parameter.secondary_opts)[0] if parameter.secondary_opts else None
    if parameter.show_default and default is not None:
        summary = with_default(summary, str(default))
    if parameter.required and parameter.param_type_name == "option":
        summary += " Required."
    return summary if is_short or not details else f"{summary}\n{details}"


def with_default(text: str, default: str) -> str:
    """Return a sentence with the default value at its end."""
    return f"{text.removesuffix('.')} (default: {default})."


def _table(rows: Iterable[Row], column: int, width: int) -> Iterator[str]:
    """Yield two columns of wrapped text. Every line of a text starts a new line."""
    for label, text in rows:
        lines = [line for part in text.splitlines() for line in _wrap(part, width - column)] or [""]
        if len(label) + 4 > column:
            yield f"  {label}"
        else:
            yield f"  {label:<{column - 2}}{lines.pop(0)}".rstrip()
        yield from (" " * column + line for line in lines if line)


def _wrap(text: str, width: int) -> list[str]:
    hanging = "  " if text.startswith("- ") else ""
    return textwrap.wrap(text, width, subsequent_indent=hanging, break_on_hyphens=False, break_long_words=False)


def _paragraphs(text: str, width: int) -> str:
    """Wrap each paragraph again, except those with indented lines, such as examples."""
    paragraphs = (text if text.startswith("Examples:") else cleandoc(text)).split("\n\n")
    return "\n\n".join(one if re.search("^ ", one, re.M) else "\n".join(_wrap(one, width)) for one in paragraphs)


def _options_by_name(command: Any) -> dict[str, Any]:
    options = (one for one in command.params if one.param_type_name == "option")
    return {name: one for one in options for name in (*one.opts, *one.secondary_opts)}


class _PlainHelp:
    """Replaces Typer's help, whose boxes leave little room for text, and keeps aliases out of the completion."""

    def format_help(self, ctx: Any, formatter: Any) -> None:
        formatter.write(help_page(ctx, full=False))

    def shell_complete(self, ctx: Any, incomplete: str) -> list[Any]:
        aliases = {name for name, one in _options_by_name(ctx.command).items() if name not in shown_names(one)}
        return [item for item in super().shell_complete(ctx, incomplete) if item.value not in aliases]  # type: ignore[misc]


class Command(_PlainHelp, VerboseCommand):
    """A command of `stabilize`. One that has settings also understands FFmpeg's spellings of its options."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        if ctx.resilient_parsing:  # tab completion
            return super().parse_args(ctx, args)
        by_name = _options_by_name(self)
        typed_words = tuple(args)  # the parser consumes its list
        if "--set" in by_name:
            # Imported late: it loads the settings, which `stabilize --help` does not need.
            from stabilize.cli.ffmpeg_options import FFMPEG_OPTIONS, translate

            args = translate(args, {name: takes_value(one) for name, one in by_name.items()})
            by_name = {alias: by_name[name] for alias, name in FFMPEG_OPTIONS.items() if name in by_name} | by_name
        remaining = super().parse_args(ctx, args)
        for warning in argument_warnings(typed_words, by_name):
            print_note(warning, "warning")
        return remaining


class Group(_PlainHelp, VerboseGroup):
    """A group of commands. Called without arguments, it prints its help and exits with the code of a usage error."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        if not args and not ctx.resilient_parsing:
            typer.echo(ctx.get_help())
            raise typer.Exit(2)
        if next((word for word in args if not word.startswith("-")), "") == "help":
            args = [*(word for word in args if word != "help"), "--help"]
        return super().parse_args(ctx, args)
