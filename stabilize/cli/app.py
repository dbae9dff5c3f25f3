"""The command line application. A command is imported and built only when it is called."""

import os
from difflib import get_close_matches
from functools import cache
from importlib import import_module
from itertools import groupby, pairwise
from typing import Annotated, Any

import typer

from stabilize import __version__
from stabilize.cli.help import HELP_NAMES, Command, Group, examples
from stabilize.cli.pages import COMMANDS
from stabilize.terminal.shell import quote

NAMES = {spelling: name for name, page in COMMANDS.items() for spelling in (name, *page.aliases)}
"""Every accepted spelling of a command -> its name in `COMMANDS`."""
SYNONYMS = {"stabilize": "run", "stabilise": "run", "analysis": "analyze", "judge": "metrics", "probe": "info"}
EPILOG = (
    "`stabilize COMMAND -h` shows the options of a command, with examples.\n\n"
    "Exit codes: 0 success; 1 invalid gyroscope log; 2 invalid usage or settings; 3 unreadable input; "
    "4 unwritable output; 5 no usable motion, or motion of another video; 6 no path fits the crop limit; "
    "7 some clips of a batch failed; 8 the cluster's scheduler does not respond; 9 not enough memory; "
    "70 internal error; 129, 130, 143 stopped by SIGHUP, Ctrl-C, SIGTERM."
)


class LazyGroup(Group):
    """A group that lists `COMMANDS` without importing them."""

    def list_commands(self, ctx: Any) -> list[str]:
        return list(NAMES)

    def get_command(self, ctx: Any, cmd_name: str) -> Any:
        if cmd_name in NAMES:
            return Command(cmd_name, help=COMMANDS[NAMES[cmd_name]].summary, hidden=cmd_name not in COMMANDS)
        return None

    def format_commands(self, ctx: Any, formatter: Any) -> None:
        for title, pages in groupby(COMMANDS.items(), lambda item: item[1].group):
            with formatter.section(title):
                formatter.write_dl([(", ".join([name, *page.aliases]), page.summary) for name, page in pages])

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        if len(args) > 1 and args[0] == "-i" and not ctx.resilient_parsing:  # as FFmpeg is called
            ctx.fail(f"a command is missing; to stabilise a video: stabilize run {quote(args[1])}")
        return super().parse_args(ctx, args)

    def resolve_command(self, ctx: Any, args: list[str]) -> Any:
        if args[:1] == ["export"] and _names_video(args):  # `export` itself takes a network
            args = ["handover", *args[1:]]
        if args and args[0] in NAMES:
            return args[0], _load(args[0]), args[1:]
        if args and not args[0].startswith("-"):
            ctx.fail(f"no such command: {args[0]}{_suggestion(args[0])}")
        return super().resolve_command(ctx, args)


def _names_video(words: list[str]) -> bool:
    """Return whether a video is among the arguments of `export`, other than as the value of one of its options."""
    arguments = (word for before, word in pairwise(words) if before not in ("--clip", "--output", "-o"))
    suffixes = {os.path.splitext(word)[1].lower() for word in arguments if not word.startswith("-")} - {""}
    if not suffixes:
        return False
    from stabilize.batches.jobs import VIDEO_SUFFIXES

    return bool(suffixes & VIDEO_SUFFIXES)


def _suggestion(word: str) -> str:
    """For an unknown command: a similar one, or `run` if it is the name of a file."""
    if os.path.isfile(word) or os.path.splitext(word)[1]:
        return f"; to stabilise a video: stabilize run {quote(word)}"
    similar = get_close_matches(word.lower(), [*NAMES, *SYNONYMS], n=1)
    return f"; did you mean: stabilize {SYNONYMS.get(similar[0], similar[0])}" if similar else ""


@cache
def _load(name: str) -> Any:
    page = COMMANDS[NAMES[name]]
    module, _, attribute = page.target.partition(":")
    target = getattr(import_module(module), attribute)
    if isinstance(target, typer.Typer):
        target.info.cls = Group
        for registered in target.registered_commands:
            registered.cls = Command
        return typer.main.get_group(target)
    app = typer.Typer(add_completion=False)
    epilog = examples(*page.examples) if page.examples else None
    app.command(NAMES[name], cls=Command, epilog=epilog, context_settings=HELP_NAMES)(target)
    return typer.main.get_command(app)


def _print_version(requested: bool) -> None:
    if requested:
        from stabilize.cli.capabilities import capability_rows
        from stabilize.cli.text import say_table

        say_table(f"stabilize {__version__}", capability_rows())
        raise typer.Exit()


def _root(
    version: Annotated[
        bool,
        typer.Option(
            "--version", callback=_print_version, is_eager=True, help="Print the version, kernels, OpenCV and encoders."
        ),
    ] = False,
    debug: Annotated[
        bool, typer.Option("--debug", help="Print the traceback of an error. Works after a command too.")
    ] = False,
) -> None:
    """Stabilise shaky video."""


@cache
def command() -> Any:
    """Build the application; returns the click command."""
    app = typer.Typer(cls=LazyGroup, epilog=EPILOG, context_settings=HELP_NAMES)
    app.callback()(_root)
    return typer.main.get_command(app)
