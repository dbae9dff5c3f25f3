"""`python -m stabilize.metrics`: the commands `judge` and `score`, without the stabiliser."""

from __future__ import annotations

from typing import Any

from stabilize.runtime.import_path import leave_current_folder


def main() -> None:
    """Run the app. A `MetricsError` or a lack of memory becomes one line on stderr and its exit code."""
    from stabilize.metrics.errors import MetricsError, OutputError
    from stabilize.runtime import memory
    from stabilize.terminal import streams
    from stabilize.terminal.printing import complain
    from stabilize.terminal.shell import command_arguments

    outlet = streams.guard()
    code: int | str | None = 0
    try:
        app()(command_arguments(), prog_name="python -m stabilize.metrics")
    except MetricsError as error:
        complain(f"error: {error}")
        code = error.exit_code
    except SystemExit as stop:  # raised by Typer
        if not isinstance(stop.code, int | None):  # a message for stderr
            raise
        code = stop.code or 0
    except Exception as error:
        if not (shortage := memory.memory_shortage(error)):
            raise
        complain(f"error: {shortage}")
        code = memory.EXIT_CODE
    reason = streams.lost(outlet)
    if reason is not None:
        complain(f"error: standard output cannot be written ({reason})")
        code = code or OutputError.exit_code
    raise SystemExit(code)


def app() -> Any:
    """The two commands, as a Typer app."""
    import typer

    from stabilize.metrics.cli import metrics_command
    from stabilize.metrics.dataset.cli import score_command
    from stabilize.terminal.verbose_commands import VerboseCommand, VerboseGroup

    commands = typer.Typer(cls=VerboseGroup, no_args_is_help=True, add_completion=False, pretty_exceptions_enable=False)
    commands.command("judge", cls=VerboseCommand)(metrics_command)
    commands.command("score", cls=VerboseCommand)(score_command)
    return commands


if __name__ == "__main__":
    leave_current_folder()
    main()
