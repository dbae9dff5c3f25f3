"""The command classes, which sort the help into groups. Typer formats it.

`-h` shows the everyday options, each with the first line of its help. `--help-all` shows all options in full.
Typer's plain formatter is used, because loading its panels would double the time of `--help`.
"""

from collections.abc import Iterator
from typing import Annotated, Any

import typer

from stabilize.cli.pages import COMMANDS, OPTION_GROUPS
from stabilize.cli.verbose_commands import VerboseCommand, VerboseGroup

HELP_NAMES = {"help_option_names": ["-h", "--help"]}
HELP_ALL = "--help-all"
LABEL_WIDTH_MAX = 21  # a longer label gets a line of its own


def examples(*lines: str) -> str:
    """Return the epilog of a command that lists example command lines."""
    return "\n".join(["\b", "Examples:", *(f"  {line}" for line in lines)])  # after \b, Typer does not wrap


def with_default(text: str, default: str) -> str:
    """Return a sentence with the default value at its end."""
    return f"{text.removesuffix('.')} (default: {default})."


def _print_full_help(context: typer.Context, requested: bool) -> None:
    if requested and not context.resilient_parsing:
        context.meta[HELP_ALL] = True
        typer.echo(context.get_help())
        raise typer.Exit()


HelpAll = Annotated[
    bool, typer.Option(HELP_ALL, callback=_print_full_help, is_eager=True, help="Show all options in full and exit.")
]


def _long_name(parameter: Any) -> str:
    return str(next((name for name in parameter.opts if name.startswith("--")), parameter.opts[0]))


def _rows(parameters: list[Any], context: Any, is_full: bool) -> Iterator[tuple[str, str]]:
    """Yield the label and the first line of each visible parameter's help; with `is_full`, also its other lines."""
    for label, text in filter(None, (one.get_help_record(context) for one in parameters)):
        summary, *details = text.split("\n")
        yield label.partition(" <list")[0], summary  # Typer names the Python type of repeated arguments
        yield from (("", line) for line in details if is_full)


class Command(VerboseCommand):
    """A command of `stabilize`. One that has settings also understands FFmpeg's spellings of its options."""

    def format_options(self, ctx: Any, formatter: Any) -> None:
        remaining = {_long_name(one): one for one in self.get_params(ctx)}
        has_groups = HELP_ALL in remaining
        is_full = not has_groups or HELP_ALL in ctx.meta
        arguments = [remaining.pop(_long_name(one)) for one in self.params if one.param_type_name == "argument"]
        groups = {}
        for title, names in OPTION_GROUPS.items() if has_groups else ():
            members = {name: remaining.pop(name) for name in names.split() if name in remaining}
            everyday = COMMANDS[str(self.name)].everyday.split()
            groups[title] = [one for name, one in members.items() if is_full or name in everyday]
        for title, parameters in {"Arguments": arguments, "Options": [*remaining.values()], **groups}.items():
            if rows := list(_rows(parameters, ctx, is_full)):
                with formatter.section(title):
                    formatter.write_dl(rows, LABEL_WIDTH_MAX)
        if not is_full:
            formatter.write(f"\nAll options: {ctx.command_path} {HELP_ALL}\n")

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        options: list[Any] = [one for one in self.params if one.param_type_name == "option"]
        takes_value = {
            name: not (one.is_flag or one.count) for one in options for name in one.opts + one.secondary_opts
        }
        if "--set" in takes_value and not ctx.resilient_parsing:  # the latter is tab completion
            # Imported late: it loads the settings, which `stabilize --help` does not need.
            from stabilize.cli.ffmpeg_options import translate

            args = translate(args, takes_value)
        return super().parse_args(ctx, args)


class Group(VerboseGroup):
    """A group of commands. Called without arguments, it prints its help and exits with the code of a usage error."""

    def format_commands(self, ctx: Any, formatter: Any) -> None:
        with formatter.section("Commands"):  # Typer would cut each summary to one line
            formatter.write_dl(
                [(name, one.get_short_help_str(200)) for name, one in self.commands.items() if not one.hidden]
            )

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        if not args and not ctx.resilient_parsing:
            typer.echo(ctx.get_help())
            raise typer.Exit(2)
        if next((word for word in args if not word.startswith("-")), "") == "help":
            args = [*(word for word in args if word != "help"), "--help"]
        return super().parse_args(ctx, args)
