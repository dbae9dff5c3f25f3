"""The list of chapters beside a joined video, by which later stages find the original files and their logs."""

import json
import os
from dataclasses import asdict, dataclass
from pathlib import Path

from stabilize.errors import file_errors
from stabilize.files import read_bytes, write_text
from stabilize.files.leftovers import FOLDER_SUFFIX
from stabilize.files.reading import PathLike
from stabilize.notes.note import Note, as_notes

NAME = "chapters.json"
BYTES_MAX = 1 << 24


@dataclass(frozen=True, slots=True)
class JoinedChapter:
    """The place of one file in a joined video."""

    file: str
    """Absolute path."""
    start_s: float
    """Time of its first frame, from the first frame of the joined video."""
    end_s: float
    """Time at which its last frame ends."""


@dataclass(frozen=True, slots=True)
class Manifest:
    """What a joined video was made from. It is empty for any other video."""

    chapters: tuple[JoinedChapter, ...] = ()
    warnings: tuple[str, ...] = ()
    """What joining has lost or changed, for the report."""


def write_manifest(video: Path, manifest: Manifest) -> None:
    """Write the manifest beside a joined video in its temporary folder. Raises OutputError."""
    warnings = [note.record() for note in as_notes(manifest.warnings)]
    with file_errors():
        write_text(video.with_name(NAME), json.dumps(asdict(manifest) | {"warnings": warnings}))


def read_manifest(video: PathLike) -> Manifest:
    """Return the manifest of a video, which is empty unless `join` has made the video."""
    folder = Path(video).parent
    if not folder.name.endswith(FOLDER_SUFFIX) or not os.path.isfile(folder / NAME):
        return Manifest()
    with file_errors():
        saved = json.loads(read_bytes(folder / NAME, BYTES_MAX, "chapter list"))
    warnings = tuple(Note(**entry) for entry in saved["warnings"])
    return Manifest(tuple(JoinedChapter(**entry) for entry in saved["chapters"]), warnings)
