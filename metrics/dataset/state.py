"""Finished clips: one JSON file per clip, written atomically, identified by content and settings."""

import hashlib
import json
from pathlib import Path
from typing import Annotated, Any

import msgspec

from stabilize.files import ReadError, local_file, read_text, write_text
from stabilize.files.errors import reason
from stabilize.files.fingerprints import size_and_hash
from stabilize.files.image_names import ImageSequence
from stabilize.files.images import sequence_at
from stabilize.metrics.dataset.layout import Job
from stabilize.metrics.errors import VideoReadError, file_errors
from stabilize.metrics.model import SCHEMA, VERSION

MAX_CLIP_FILE_BYTES = 1 << 20  # typical files have some kilobytes
_Number = Annotated[float, msgspec.Meta(gt=-1e300, lt=1e300)]  # finite, and small enough to be summed
_Count = Annotated[int, msgspec.Meta(ge=-(2**53), le=2**53)]  # exact as a float


class _Score(msgspec.Struct, forbid_unknown_fields=True):
    value: _Number | None
    input: _Number | None
    unit: str
    better: str
    failures: _Count
    total: _Count
    note: str
    uncertainty: _Number | None = None  # scores before version 11 lack the uncertainties
    input_uncertainty: _Number | None = None


class _Video(msgspec.Struct, forbid_unknown_fields=True):
    path: str
    width: _Count
    height: _Count
    fps: _Number | None
    frames: _Count
    duration_s: _Number | None


class _Judgement(msgspec.Struct, forbid_unknown_fields=True):
    """The structure of `Judgement.as_dict`. A stored result must have it, as it is passed on to tables and JSON."""

    schema: int | str
    version: int | str
    mode: int | str
    out: _Video
    ref: _Video | None
    scores: dict[str, _Score]
    says: list[str]
    note_kinds: tuple[str, ...] = ()  # scores before version 12 lack them


def fingerprint(job: Job, mode: str) -> str:
    """Hash the content of the job's files, the mode and the score version. Raises `VideoReadError`."""
    digest = hashlib.sha256(f"{SCHEMA} {VERSION} {mode}".encode())
    if mode != "robust":  # earlier releases stored these without the retained area and the check of the protocol
        digest.update(b"protocol")
    with file_errors():
        for video in filter(None, (job.ref, job.out, job.clock)):
            images = sequence_at(video)
            digest.update(_describe_sequence(images, job.fps) if images else _hash_video(video))
    return digest.hexdigest()[:32]


def _describe_sequence(images: ImageSequence, fps: float | None) -> bytes:
    """Return all that the scores and notes of a sequence depend on. Raises ReadError."""
    return repr((fps, images.missing, images.incomplete_marker is not None, *map(size_and_hash, images.files))).encode()


def _hash_video(path: Path) -> bytes:
    try:
        with local_file(path).open("rb") as file:
            return hashlib.file_digest(file, "sha256").digest()
    except OSError as error:
        raise VideoReadError(f"{path}: cannot be read ({reason(error)})") from error


def load(folder: Path, key: str) -> dict[str, Any] | None:
    """Return the stored judgement; None if there is none or the file is not valid."""
    try:
        stored: dict[str, Any] = json.loads(read_text(folder / f"{key}.json", MAX_CLIP_FILE_BYTES, "finished clip"))
        msgspec.convert(stored, _Judgement)
    except (ReadError, ValueError, RecursionError, msgspec.ValidationError):
        return None
    return stored


def store(folder: Path, key: str, judgement: dict[str, Any], inputs: tuple[Path, ...]) -> None:
    """Store a finished clip. Raises `OutputError`."""
    with file_errors():
        write_text(folder / f"{key}.json", json.dumps(judgement, allow_nan=False), inputs, overwrite=True)
