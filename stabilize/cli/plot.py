"""The command `plot`: saved paths as a page."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from stabilize.cli.arguments import Overwrite
from stabilize.errors import file_errors
from stabilize_system.terminal import say

Paths = Annotated[
    list[Path],
    typer.Argument(metavar="PATH.npz...", help="Path files from `stabilize solve`.", show_default=False),
]
Page = Annotated[
    Path | None,
    typer.Option(
        "--output",
        "-o",
        metavar="PAGE.html",
        help="Output page (default: named after the first file).",
        show_default=False,
    ),
]


def plot(paths: Paths, output: Page = None, overwrite: Overwrite = False) -> None:
    """Plot saved camera paths on an HTML page: the motion before and after, and the crop at each edge."""
    from stabilize.reporting.path_plot import path_page
    from stabilize.storage.path_file import load_path
    from stabilize_system.writing import check_files, write_text

    target = output or paths[0].with_suffix(".html")
    with file_errors():
        check_files(paths, [target], overwrite)
    loaded = {str(file): load_path(file)[0] for file in paths}
    with file_errors():
        write_text(target, path_page(loaded), paths, overwrite)
    say(target)
