"""The commands `metrics` and `score` without the error boundary, so that a test sees the exception itself."""

import typer

from stabilize.cli.metrics import metrics_command
from stabilize.cli.score import score
from stabilize.cli.verbose_commands import VerboseCommand, VerboseGroup


def app():
    commands = typer.Typer(cls=VerboseGroup, add_completion=False, pretty_exceptions_enable=False)
    commands.command("metrics", cls=VerboseCommand)(metrics_command)
    commands.command("score", cls=VerboseCommand)(score)
    return commands
