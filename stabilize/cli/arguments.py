"""The arguments and options of commands that are not settings: files, and how much is printed."""

import os
from pathlib import Path
from typing import Annotated

import typer

from stabilize.errors import OutputError, UsageError

Input = Annotated[Path | None, typer.Argument(metavar="IN", help="The input video.")]
# Outputs are text, because a `Path` drops the slash that marks a new folder.
Output = Annotated[
    str | None,
    typer.Option("--output", "-o", metavar="OUT", help="Output video or folder (default: NAME_stabilized.EXT)."),
]
MotionOutput = Annotated[
    str | None,
    typer.Option("--output", "-o", metavar="OUT", help="Motion file or folder (default: NAME_motion.npz)."),
]
PathOutput = Annotated[
    str | None, typer.Option("--output", "-o", metavar="OUT", help="Path file or folder (default: NAME_path.npz).")
]
SavedMotion = Annotated[
    Path | None, typer.Argument(metavar="MOTION", help="Motion file from `analyze`, or a vid.stab .trf file.")
]
MotionInput = Annotated[
    Path | None,
    typer.Option("--motion", metavar="FILE.npz", help="Motion file from `analyze`, or a vid.stab .trf file."),
]
PathInput = Annotated[
    Path | None,
    typer.Option("--path", metavar="FILE.npz", help="Path file from `solve`, or your own homographies or meshes."),
]
Video = Annotated[
    Path | None,
    typer.Option("--video", metavar="IN", help="The analysed video, to use a gyroscope log beside or inside it."),
]
Gyro = Annotated[
    Path | None,
    typer.Option("--gyro", metavar="LOG", help="Gyroscope log (default: beside or inside the video)."),
]
Mask = Annotated[
    Path | None,
    typer.Option(
        "--mask",
        metavar="FILE",
        help="Also write a mask video: white is the current frame, grey (128) is borrowed or filled from other "
        "frames, and black is synthesised.",
    ),
]
Inverse = Annotated[
    bool,
    typer.Option("--inverse", help="Restore the original camera motion. IN is the video rendered with --path, edited."),
]
NoCheckSource = Annotated[
    bool,
    typer.Option(
        "--no-check-source",
        help="Apply --path to a video of the same frames whose motion cannot be compared, such as a matte.",
    ),
]
Filmed = Annotated[
    Path | None,
    typer.Option("--video", metavar="FILE", help="With --inverse: the original video, to fill in what was cropped."),
]
Scheduler = Annotated[
    str | None,
    typer.Option(
        "--scheduler",
        metavar="ADDRESS",
        help="Run on a Dask cluster: the address of its scheduler, such as tcp://host:8786, or `local`.",
    ),
]
Overwrite = Annotated[bool, typer.Option("--overwrite", "-y", help="Replace an existing output.")]
Quiet = Annotated[bool, typer.Option("--quiet", "-q", help="Print only warnings, notes and errors.")]
Json = Annotated[bool, typer.Option("--json", help="Print the report as JSON, without progress.")]


def require_video(source: Path | None) -> Path:
    """Return the input. It is optional for the parser only because --print-config works without it."""
    if source is None:
        raise UsageError("the input video is missing (IN)")
    return source


def names_file(output: str | None) -> bool:
    """Return whether -o gives a file name. A folder ends with a slash, or exists and is not named like an output."""
    from stabilize.video.encode.containers import CONTAINERS

    if output is None or output.endswith(("/", os.sep)):
        return False
    return output == "-" or not os.path.isdir(output) or Path(output).suffix.lower() in (*CONTAINERS, ".npz")


def output_file(output: str | None, default: Path, *, create: bool = True) -> Path:
    """Return the file that -o names, or the default name in the folder that it names. Raises OutputError.

    With `create`, a missing folder is made.
    """
    if output is None:
        return default
    if names_file(output):
        return Path(output)
    try:
        if create:
            os.makedirs(output, exist_ok=True)
    except OSError as error:
        raise OutputError(f"{output}: the folder cannot be created ({error.strerror})") from error
    return Path(output) / default.name
