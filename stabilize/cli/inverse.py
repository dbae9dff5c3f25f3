"""`render --inverse`: the shake is put back."""

from __future__ import annotations

from pathlib import Path

from localfiles.terminal import say, say_json
from stabilize.cli.inputs import Input
from stabilize.cli.options import Choices
from stabilize.cli.progress import progress
from stabilize.cli.saved import check_origin
from stabilize.cli.summary import show_warnings
from stabilize.errors import UsageError
from stabilize.handover.inverse import render_inverse
from stabilize.pipeline import used_video
from stabilize.runtime.parallel import prepare_process
from stabilize.storage.motion_file import fingerprint
from stabilize.storage.path_file import load_path
from stabilize.video.decode.interlace_detection import with_interlacing
from stabilize.video.probe import probe

USED = {"render.interpolation", "render.backend", "render.device"}  # of the settings of rendering


def shake_again(
    edited: Input, file: Path, video: Path | None, target: Path, *, choices: Choices, quiet: bool, as_json: bool
) -> None:
    """Write the edited video with the shake that the path in `file` has removed from `video`."""
    if unused := sorted(name for name in choices.named - USED if name.startswith("render.")):
        raise UsageError(f"{unused[0]} has no effect with --inverse, which makes frames like the filmed ones")
    config, (path, _, origin) = choices.resolve(), load_path(file)
    info, filmed = used_video(edited.file, config), None
    if origin == fingerprint(info.path):
        raise UsageError(f"{edited.name}: is the video as filmed; --inverse takes the steady one, and this as --video")
    if video is not None:
        filmed = with_interlacing(probe(video), config.decode)
        check_origin(video, origin, file)
    prepare_process()
    with progress(not (quiet or as_json)) as step:
        frames, warnings = render_inverse(info, path, target, config, filmed=filmed, progress=step)
    if as_json:
        say_json({"source": str(edited.name), "target": str(target), "frames": frames, "warnings": warnings})
        return
    if not quiet:
        say(f"{target}: {frames} frames move as they were filmed")
    show_warnings(warnings)
