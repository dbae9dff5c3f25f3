"""Find the input of a stabilised video by its recorded name or the default naming, and check its content."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from contextlib import closing
from pathlib import Path

from stabilize.files.errors import LocalFileError
from stabilize.files.images import folder_entries, is_sequence_folder
from stabilize.files.videos import FINGERPRINT_KEY, SOURCE_KEY, open_video, source_fingerprint
from stabilize.metrics.dataset.layout import SUFFIXES
from stabilize.metrics.errors import MismatchError, UsageError, VideoReadError
from stabilize.metrics.inputs.footage import Footage
from stabilize.metrics.inputs.matching import find_timing
from stabilize.metrics.inputs.storage import undo_storage
from stabilize.metrics.sphere.footage import SphereFootage
from stabilize.metrics.sphere.projection import choose_sphere, is_untagged_sphere
from stabilize.metrics.video import probe
from stabilize.notes.messages import Message, Option

OUTPUT_ENDING = "_stabilized"
NAME_LENGTH_MAX = 255  # the limit of common file systems
INPUT_SUFFIXES = SUFFIXES | {".m2ts", ".mxf", ".flv", ".ogv", ".dv", ".vob", ".y4m", ".gif"}


def expand_folders(paths: Sequence[Path]) -> list[Path]:
    """Replace each folder of videos by those videos. A folder of numbered images is one video, and stays."""
    expanded = []
    for path in paths:
        entries = folder_entries(path) if os.path.isdir(path) and not is_sequence_folder(path) else []
        named = (file for file in entries if file.suffix.lower() in INPUT_SUFFIXES and not file.name.startswith("."))
        expanded += [file for file in named if file.is_file()] or [path]
    return expanded


def input_candidates(outs: Sequence[Path]) -> list[Path]:
    """Return the files that may be the input of these outputs, starting with those whose name an output records."""
    recorded = [file for out in outs for file in _by_recorded_name(out)]
    namesakes = [file for out in outs for file in _by_default_name(out)]
    distinct: dict[str, Path] = {}
    for file in recorded + namesakes:
        distinct.setdefault(os.path.realpath(file), file)
    return sorted(distinct.values(), key=lambda file: file in outs)  # one output may be the input of another


def recorded_name(video: Path) -> str:
    """Return the name of the input that a video's metadata states; empty if it has none or cannot be read.

    The tag is untrusted, so a path or an address is ignored.
    """
    name = _tag(video, SOURCE_KEY)
    is_file_name = Path(name).name == name and name != os.pardir and len(name) <= NAME_LENGTH_MAX
    return name if is_file_name else ""


def _tag(video: Path, name: str) -> str:
    try:
        with open_video(video) as container:
            return next((str(text) for key, text in container.metadata.items() if key.lower() == name), "")
    except LocalFileError:
        return ""


def _by_recorded_name(out: Path) -> list[Path]:
    """Return the files with the recorded name beside the output, in the current folder, and above the output."""
    name = recorded_name(out)
    if not name:
        return []
    files = (folder / name for folder in (out.parent, Path(), Path(os.path.realpath(out)).parent.parent))
    # The results of a batch have the name and the content of their input, but they also record that name.
    return [file for file in files if os.path.isfile(file) and recorded_name(file) != name]


def _by_default_name(out: Path) -> list[Path]:
    """Return the videos `NAME.*` beside `NAME_stabilized.EXT`, starting with the one of the same extension."""
    if not out.stem.endswith(OUTPUT_ENDING):
        return []
    stem, suffix = out.stem.removesuffix(OUTPUT_ENDING), out.suffix.lower()
    try:
        namesakes = sorted(file for file in out.parent.iterdir() if file.stem == stem and file.is_file())
    except (OSError, ValueError):  # a folder that cannot be listed has no candidates
        return []
    videos = [file for file in namesakes if file.suffix.lower() in INPUT_SUFFIXES | {suffix}]
    return sorted(videos, key=lambda file: file.suffix.lower() != suffix)


def choose_input(
    outs: Sequence[Path],
    candidates: Sequence[Path],
    on_note: Callable[[str], None],
    projection: str = "auto",
    *,
    flat: bool = False,
) -> Path | None:
    """Return the candidate that matches every output, or None. Each decision goes to `on_note`.

    Raises `UsageError` if different files match. Copies of one file count once.
    """
    matching: dict[str, Path] = {}
    for candidate in candidates:
        if (fingerprint := source_fingerprint(candidate)) in matching:
            continue
        if reason := _rejection(outs, candidate, fingerprint, projection, flat):
            on_note(f"{candidate} is not used as the input: {reason}")
        else:
            matching[fingerprint] = candidate
    if len(matching) > 1:
        names = " or ".join(map(str, matching.values()))
        raise UsageError(Message(f"the input may be {names}; name it with ", Option("--ref")))
    for candidate in matching.values():
        on_note(f"using {candidate} as the input")
        return candidate
    if not candidates and (name := recorded_name(outs[0])):
        on_note(Message(f"the input {name!r} of {outs[0]} was not found; pass it with ", Option("--ref")))
    return None


def _rejection(outs: Sequence[Path], candidate: Path, fingerprint: str, projection: str, flat: bool) -> str:
    """Return why a video is not the input of these outputs; empty if it is. An unreadable output is an error."""
    for info in map(probe, outs):
        if _tag(info.path, FINGERPRINT_KEY) not in ("", fingerprint) and info.path != candidate:
            return f"it is not the file that {info.path} was made from"
        try:
            footage = SphereFootage if choose_sphere([*outs, candidate], projection, flat=flat) else Footage
            with closing(footage(info)) as output, closing(footage(probe(candidate))) as source:
                if footage is Footage and not flat and is_untagged_sphere(source) and not is_untagged_sphere(output):
                    return f"it looks like a 360-degree sphere, and {info.path} does not"
                if footage is Footage:
                    undo_storage(source)
                    undo_storage(output, source)
                find_timing(output.small, source.small)
        except MismatchError:
            as_spheres = " as a 360-degree sphere" * (footage is SphereFootage)
            return f"its content does not match {info.path}{as_spheres}"
        except VideoReadError as error:
            return str(error)
    return ""
