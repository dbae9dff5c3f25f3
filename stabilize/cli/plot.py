"""The command `plot`: saved paths and motions as a page."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from stabilize.cli.arguments import Overwrite
from stabilize.errors import file_errors
from stabilize_system.terminal import say

Paths = Annotated[
    list[Path],
    typer.Argument(
        metavar="FILE.npz...", help="Path files from `solve`, or motion files from `analyze`.", show_default=False
    ),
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
    """Plot saved paths and motions on an HTML page: position, velocity, zoom, crop and tracking quality."""
    from stabilize.cli.progress import progress
    from stabilize.inspection.path_plot import path_page
    from stabilize.storage.archive import is_of_kind
    from stabilize.storage.motion_file import MOTION, load_motion
    from stabilize.storage.path_file import load_path
    from stabilize_system.writing import check_files, write_text

    target = output or paths[0].with_suffix(".html")
    with file_errors():
        check_files(paths, [target], overwrite)
    solved, evidence, motions = {}, {}, {}
    for file in map(str, paths):
        if is_of_kind(file, MOTION):
            motions[file], _ = load_motion(file)
        else:
            solved[file], evidence[file], _ = load_path(file)
    with progress(True) as step:
        page = path_page(solved, evidence=evidence, motions=motions, progress=step)
    with file_errors():
        write_text(target, page, paths, overwrite)
    say(target)
