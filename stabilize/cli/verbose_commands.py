"""Typer commands and groups that have the option `-v`, which may stand before or after a command's name."""

from functools import cache
from typing import Any

import typer
from typer.core import TyperCommand, TyperGroup

_VERBOSITY = "stabilize.verbosity"  # key of the number of -v in `Context.meta`, which a group and its commands share
_PLAIN_HELP: dict[str, Any] = {"rich_markup_mode": None}


class VerboseCommand(TyperCommand):
    """A command that prints log records on standard error if it, or a group above it, was given `-v`."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs | _PLAIN_HELP)
        self.params.append(_verbose_option())

    def invoke(self, ctx: Any) -> Any:
        if not ctx.meta.get(_VERBOSITY):
            return super().invoke(ctx)
        from stabilize.runtime.log_records import log_to_stderr  # imported late: the help does not need `logging`

        with log_to_stderr(ctx.meta[_VERBOSITY]):
            return super().invoke(ctx)


class VerboseGroup(TyperGroup):
    """A group that accepts `-v` on behalf of its commands."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs | _PLAIN_HELP)
        self.params.append(_verbose_option())


def _add_verbosity(context: typer.Context, count: int) -> None:
    context.meta[_VERBOSITY] = context.meta.get(_VERBOSITY, 0) + count


@cache
def _verbose_option() -> Any:
    """Return the parser's object for `-v`. Typer's public API builds options only from the parameters of a function."""
    text = "Log each stage's decisions; -vv adds details."
    option = typer.Option(
        0, "--verbose", "-v", count=True, expose_value=False, show_default=False, callback=_add_verbosity, help=text
    )
    app = typer.Typer(add_completion=False)

    @app.command()
    def declare(verbose: int = option) -> None:
        """Declare the option. This command never runs."""

    return typer.main.get_command(app).params[0]
