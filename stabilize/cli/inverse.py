"""`render --inverse`, which restores the original camera motion in an edited video."""

from pathlib import Path

from stabilize.cli.inputs import Input
from stabilize.cli.summary import show_warnings
from stabilize.errors import UsageError
from stabilize.handover.inverse import render_inverse
from stabilize.notes.note import notes_json
from stabilize.pipeline.own_warps import holds_warps
from stabilize.pipeline.saved import load_solution
from stabilize.pipeline.source_check import solution_for_video
from stabilize.settings.config import Config
from stabilize.storage.motion_file import fingerprint
from stabilize.terminal.printing import say, say_json
from stabilize.terminal.progress import progress
from stabilize.video.decode.interlace_detection import with_interlacing
from stabilize.video.probe import probe


def run_inverse(
    edited: Input, file: Path, video: Path | None, target: Path, config: Config, *, quiet: bool, as_json: bool
) -> None:
    """Undo the path saved in `file` on the edited video, and print the result. `video` is the original, if given."""
    info, original = probe(edited.file), None
    if video is None:
        path = load_solution(file, info.path).path
    else:
        solution, original = solution_for_video(file, with_interlacing(probe(video), config.decode), config)
        path = solution.path
    if not holds_warps(file) and path.timeline.source == fingerprint(info.path):
        raise UsageError(f"{edited.name}: is the original; give --inverse the stabilised video, and this as --video")
    with progress(not (quiet or as_json)) as step:
        frames, warnings = render_inverse(info, path, target, config, original=original, progress=step)
    warnings = (*edited.warnings, *warnings)
    if as_json:
        source = edited.argument or edited.name
        say_json({"source": str(source), "target": str(target), "frames": frames} | notes_json(warnings))
        return
    if not quiet:
        say(f"{target}: restored the original camera motion in {frames} frames")
    show_warnings(warnings)
