"""Find the input of a stabilised video by its recorded fingerprint or the default naming, and check its content."""

import os
from collections.abc import Callable, Sequence
from contextlib import closing
from itertools import islice
from pathlib import Path

from stabilize.files.errors import LocalFileError
from stabilize.files.images import folder_entries, is_sequence_folder
from stabilize.files.videos import FINGERPRINT_KEY, FOOTAGE_SUFFIXES, SOURCE_KEY, open_video, source_fingerprint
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
INPUT_SUFFIXES = FOOTAGE_SUFFIXES | {".y4m", ".gif"}
CAMERA_SUFFIXES = {".lrv", ".lrf", ".insv", ".360"}  # of inputs that a folder is not expanded to


def expand_folders(paths: Sequence[Path]) -> list[Path]:
    """Replace each folder of videos by those videos. A folder of numbered images is one video, and stays."""
    expanded = []
    for path in paths:
        entries = folder_entries(path) if os.path.isdir(path) and not is_sequence_folder(path) else []
        named = (file for file in entries if file.suffix.lower() in INPUT_SUFFIXES and not file.name.startswith("."))
        expanded += [file for file in named if file.is_file()] or [path]
    return expanded


def input_candidates(outs: Sequence[Path]) -> list[Path]:
    """Return the files that may be the input of these outputs, starting with those whose fingerprint one records."""
    recorded = [file for out in outs for file in _by_fingerprint(out) or _by_recorded_name(out)]
    namesakes = [file for out in outs for file in _by_default_name(out)]
    distinct: dict[str, Path] = {}
    for file in recorded + namesakes:
        distinct.setdefault(os.path.realpath(file), file)
    return sorted(distinct.values(), key=lambda file: file in outs)  # one output may be the input of another


def recorded_name(video: Path) -> str:
    """Return the name of the input that an output up to 0.8.0 states; empty if it has none or cannot be read.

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


def _searched_folders(out: Path) -> tuple[Path, ...]:
    """Return the output's folder, the current folder, and the one above the output."""
    return out.parent, Path(), Path(os.path.realpath(out)).parent.parent


def _by_fingerprint(out: Path) -> list[Path]:
    """Return the first video with the recorded fingerprint, if any. Those with the output's stem are tried first."""
    fingerprint = _tag(out, FINGERPRINT_KEY)
    if not fingerprint:
        return []
    videos = (file for folder in _searched_folders(out) for file in _videos_in(folder))
    in_order = sorted(videos, key=lambda file: not out.stem.startswith(file.stem))
    return list(islice((file for file in in_order if source_fingerprint(file) == fingerprint), 1))


def _videos_in(folder: Path, own_suffix: str = "") -> list[Path]:
    suffixes = INPUT_SUFFIXES | CAMERA_SUFFIXES | ({own_suffix} - {""})
    try:
        return sorted(file for file in folder.iterdir() if file.suffix.lower() in suffixes and os.path.isfile(file))
    except (OSError, ValueError):  # a folder that cannot be listed has no candidates
        return []


def _by_recorded_name(out: Path) -> list[Path]:
    name = recorded_name(out)
    if not name:
        return []
    files = (folder / name for folder in _searched_folders(out))
    # The results of a batch have the name and the content of their input, but they also record that name.
    return [file for file in files if os.path.isfile(file) and recorded_name(file) != name]


def _by_default_name(out: Path) -> list[Path]:
    """Return the videos `NAME.*` beside `NAME_stabilized.EXT`, starting with the one of the same extension."""
    if not out.stem.endswith(OUTPUT_ENDING):
        return []
    stem, suffix = out.stem.removesuffix(OUTPUT_ENDING), out.suffix.lower()
    videos = [file for file in _videos_in(out.parent, suffix) if file.stem == stem]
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
    if not candidates and (_tag(outs[0], FINGERPRINT_KEY) or recorded_name(outs[0])):
        on_note(Message(f"the input of {outs[0]} was not found; pass it with ", Option("--ref")))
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
