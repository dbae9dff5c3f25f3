"""The command `plot`: saved paths and motions as a page or an image."""

import os
from pathlib import Path
from typing import Annotated

import typer

from stabilize.cli.arguments import Overwrite
from stabilize.errors import MotionError, file_errors
from stabilize.terminal.printing import say

Paths = Annotated[
    list[Path],
    typer.Argument(metavar="FILE.npz", help="Path files from `solve`, or motion files from `analyze`."),
]
Page = Annotated[
    Path | None,
    typer.Option(
        "--output",
        "-o",
        metavar="OUT",
        help="An .html page, or an image such as .png (default: a page named after the first file).",
    ),
]


def plot(paths: Paths, output: Page = None, overwrite: Overwrite = False) -> None:
    """Plot saved paths and motions as a page or an image: position, velocity, zoom, crop and tracking quality."""
    from stabilize.charts.panels import IMAGE_SUFFIXES
    from stabilize.files.writing import check_files, write_bytes, write_text
    from stabilize.inspection.path_plot import path_image, path_page
    from stabilize.pipeline.saved import load_solution
    from stabilize.storage.archive import is_of_kind
    from stabilize.storage.motion_file import MOTION, load_motion
    from stabilize.storage.path_file import PATH
    from stabilize.terminal.progress import progress

    target = output or paths[0].with_suffix(".html")
    with file_errors():
        check_files(paths, [target], overwrite)
    solved, evidence, motions = {}, {}, {}
    for file in map(str, paths):
        if is_of_kind(file, MOTION):
            motions[file], _ = load_motion(file)
        elif is_of_kind(file, PATH) or file.lower().endswith(".npz") or not os.path.isfile(file):
            solution = load_solution(file, None)  # also explains a damaged or missing file
            solved[file], evidence[file] = solution.path, solution.evidence
        else:
            raise MotionError(
                f"{file}: is not a path or motion file; for a video, save its motion with `stabilize analyze`, "
                "or use `stabilize inspect`"
            )
    with progress(True) as step, file_errors():
        if target.suffix.lower() in IMAGE_SUFFIXES:
            write_bytes(target, path_image(solved, motions, target.suffix, step, evidence=evidence), paths, overwrite)
        else:
            write_text(target, path_page(solved, evidence=evidence, motions=motions, progress=step), paths, overwrite)
    say(target)
